//! Connection from a replica to its primary.

use mio::{Interest, Registry, Token, Waker, net::TcpStream};
use std::{
    io::{self, ErrorKind, Read, Write},
    net::ToSocketAddrs,
    sync::{Arc, mpsc},
    time::Duration,
};
use store::{LinkRequest, Store};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(in super::super) struct PrimarySocket {
    /// Result of the thread that resolves the host name and connects.
    connecting: Option<mpsc::Receiver<io::Result<std::net::TcpStream>>>,
    socket: Option<TcpStream>,
    /// Output that the socket has not accepted yet.
    unsent: Vec<u8>,
    /// Whether the socket may have unread data.
    pub is_readable: bool,
}

impl PrimarySocket {
    /// Opens and closes the connection as the store requests, reads once, and sends the output.
    pub fn serve(
        &mut self,
        clients: &mut Store,
        buffer: &mut [u8],
        registry: &Registry,
        token: Token,
        waker: &Arc<Waker>,
    ) {
        // The store's requests come first: if it has switched to another primary, it must not read
        // from the old connection.
        self.follow_requests(clients, waker);
        self.open(clients, registry, token);
        if self.is_readable && !clients.must_not_receive_stream() {
            self.read(clients, buffer);
            self.follow_requests(clients, waker);
        }
        clients.take_link_output(&mut self.unsent);
        if let Err(error) = self.send() {
            clients.end_link(&error.to_string());
        }
    }

    fn follow_requests(&mut self, clients: &mut Store, waker: &Arc<Waker>) {
        while let Some(request) = clients.take_link_request() {
            // Dropping the receiver also drops the result of an earlier attempt.
            *self = Self::default();
            if let LinkRequest::Connect(host, port) = request {
                match connect(host, port, waker.clone()) {
                    Ok(result) => self.connecting = Some(result),
                    Err(error) => clients.end_link(&error.to_string()),
                }
            }
        }
    }

    /// Begins to use a connection that the thread has opened.
    fn open(&mut self, clients: &mut Store, registry: &Registry, token: Token) {
        let Some(result) = &self.connecting else { return };
        let result = match result.try_recv() {
            Ok(result) => result,
            Err(mpsc::TryRecvError::Empty) => return,
            Err(mpsc::TryRecvError::Disconnected) => Err(io::Error::other("a bug in Trine")),
        };
        self.connecting = None;
        let opened = result.and_then(|socket| {
            socket.set_nonblocking(true)?;
            socket.set_nodelay(true)?;
            let mut socket = TcpStream::from_std(socket);
            registry.register(&mut socket, token, Interest::READABLE | Interest::WRITABLE)?;
            Ok(socket)
        });
        match opened {
            Ok(socket) => {
                self.socket = Some(socket);
                clients.open_link();
            }
            Err(error) => clients.end_link(&error.to_string()),
        }
    }

    fn read(&mut self, clients: &mut Store, buffer: &mut [u8]) {
        let Some(socket) = &mut self.socket else { return self.is_readable = false };
        match socket.read(buffer) {
            Ok(0) => clients.end_link("it has closed the connection"),
            Ok(length) => clients.receive_from_primary(&buffer[..length]),
            Err(error) if error.kind() == ErrorKind::WouldBlock => self.is_readable = false,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => clients.end_link(&error.to_string()),
        }
    }

    fn send(&mut self) -> io::Result<()> {
        let Some(socket) = &mut self.socket else { return Ok(()) };
        while !self.unsent.is_empty() {
            match socket.write(&self.unsent) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(length) => drop(self.unsent.drain(..length)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

/// Connects on a thread of its own, because the resolution of a name can take seconds.
fn connect(
    host: String,
    port: u16,
    waker: Arc<Waker>,
) -> io::Result<mpsc::Receiver<io::Result<std::net::TcpStream>>> {
    let (sender, result) = mpsc::channel();
    let connect = move || {
        let mut last = io::Error::other("the host has no address");
        for address in (host.as_str(), port).to_socket_addrs()? {
            match std::net::TcpStream::connect_timeout(&address, CONNECT_TIMEOUT) {
                Ok(socket) => return Ok(socket),
                Err(error) => last = error,
            }
        }
        Err(last)
    };
    std::thread::Builder::new().name("store-connect".to_owned()).spawn(move || {
        // Sending fails if the store has meanwhile switched to another primary, or stopped
        // replicating.
        let _ = sender.send(connect());
        let _ = waker.wake();
    })?;
    Ok(result)
}
