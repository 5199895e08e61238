//! A bus on real sockets, in one thread.

use base::{Instant, Now, Rng};
use slots::{Bus, FrameReader, LinkId, NodeAddress, Output, Publication, Settings, StoreReport};
use std::collections::BTreeMap;
use std::io::{ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const CONNECT_TIMEOUT: Duration = Duration::from_millis(200);

pub struct Process {
    pub bus: Bus,
    pub bus_port: u16,
    /// Messages for subscribers.
    pub published: Vec<Publication>,
    offset: u64,
    listener: TcpListener,
    /// Port for clients. A real replica connects to it, but gets no answer.
    _clients: TcpListener,
    sockets: BTreeMap<LinkId, (TcpStream, FrameReader)>,
    start: std::time::Instant,
}

impl Process {
    pub fn start(seed: u8) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        listener.set_nonblocking(true).unwrap();
        let bus_port = listener.local_addr().unwrap().port();
        let clients = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let port = clients.local_addr().unwrap().port();
        let announce = NodeAddress { ip: None, port, plain_port: 0, bus_port };
        let mut settings = Settings::new(announce);
        settings.node_timeout = Duration::from_secs(2);
        let start = std::time::Instant::now();
        let bus = Bus::new(settings, None, now(start), Rng::from_seed([seed; 32]));
        Self {
            bus,
            bus_port,
            published: Vec::new(),
            offset: 1,
            listener,
            _clients: clients,
            sockets: BTreeMap::new(),
            start,
        }
    }

    pub fn now(&self) -> Now {
        now(self.start)
    }

    /// Handles everything that has arrived.
    pub fn turn(&mut self) {
        while let Ok((stream, peer)) = self.listener.accept() {
            let local = stream.local_addr().unwrap();
            let link = self.bus.link_accepted(self.now(), peer.ip(), local.ip());
            self.add(link, stream);
        }
        for link in self.sockets.keys().copied().collect::<Vec<_>>() {
            self.read(link);
        }
        let now = self.now();
        if self.bus.deadline() <= now.instant {
            self.copy_offset();
            let contact = Some(now.instant);
            self.bus.report(
                now,
                StoreReport { offset: self.offset, primary_contact: contact, paused_until: None },
            );
            self.bus.tick(now);
        }
        self.carry_out();
    }

    /// Pretends to have copied all data of the primary.
    fn copy_offset(&mut self) {
        let map = self.bus.slot_map();
        let primary = map.owners.iter().find(|owner| Some(owner.primary.id) == map.primary);
        self.offset = primary.map_or(self.offset, |owner| owner.primary.offset);
    }

    pub fn carry_out(&mut self) {
        while let Some(output) = self.bus.poll() {
            match output {
                Output::Connect { link, address } => self.connect(link, address),
                Output::Disconnect(link) => drop(self.sockets.remove(&link)),
                Output::Send { link, frame } => {
                    let socket = self.sockets.get_mut(&link);
                    if socket.is_none_or(|(stream, _)| stream.write_all(&frame).is_err()) {
                        self.close(link);
                    }
                }
                Output::Publish { publication, .. } => self.published.push(publication),
                Output::Log(_, text) => println!("{} {text}", self.now().instant),
                _ => {}
            }
        }
    }

    fn connect(&mut self, link: LinkId, address: SocketAddr) {
        match TcpStream::connect_timeout(&address, CONNECT_TIMEOUT) {
            Ok(stream) => {
                self.add(link, stream);
                self.bus.link_opened(self.now(), link);
            }
            Err(_) => self.bus.link_closed(self.now(), link),
        }
    }

    fn add(&mut self, link: LinkId, stream: TcpStream) {
        stream.set_nonblocking(true).unwrap();
        stream.set_nodelay(true).unwrap();
        self.sockets.insert(link, (stream, FrameReader::default()));
    }

    fn read(&mut self, link: LinkId) {
        let Some((stream, reader)) = self.sockets.get_mut(&link) else { return };
        let mut buffer = [0; 16384];
        match stream.read(&mut buffer) {
            Ok(0) => return self.close(link),
            Ok(length) => reader.push(&buffer[..length]),
            Err(error) if error.kind() == ErrorKind::WouldBlock => return,
            Err(_) => return self.close(link),
        }
        while let Some((_, reader)) = self.sockets.get_mut(&link) {
            let Some(message) = reader.next_message().expect("real servers send valid messages")
            else {
                break;
            };
            self.bus.receive(self.now(), link, message);
            self.carry_out();
        }
    }

    fn close(&mut self, link: LinkId) {
        self.sockets.remove(&link);
        self.bus.link_closed(self.now(), link);
    }
}

fn now(start: std::time::Instant) -> Now {
    let unix = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    let instant = Instant::from_nanos(start.elapsed().as_nanos() as u64);
    Now { instant, unix_ms: unix.as_millis() as u64 }
}
