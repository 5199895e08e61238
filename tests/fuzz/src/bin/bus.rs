//! The cluster bus of a cache, as the member of a cluster: records (see [`fuzz::records`]) with
//! messages of other members, frames of strangers, events of connections, and time. Also nodes
//! files.
#![no_main]
#![forbid(unsafe_code)]

use base::{Duration, Now, Rng};
use fuzz::records;
use slots::{
    Body, Bus, FrameReader, Gossip, GossipEntry, Header, LinkId, Message, MessageFlags,
    NodeAddress, NodeFlags, NodesFile, Output, Publication, Settings, SlotSet, SlotUpdate, StoreId,
    StoreReport,
};
use std::net::{IpAddr, Ipv4Addr};

const LOCAL: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let mut world = World::new();
    for (kind, content) in records(data) {
        let mut input = Input(content);
        match kind % 6 {
            0 => world.receive_bytes(content),
            1 => world.receive(input.message()),
            2 => world.pass_time(Duration::from_millis(100 * u64::from(input.byte()))),
            3 => world.change_link(input.byte()),
            4 => world.report(u64::from(input.byte())),
            _ => read_nodes_file(content),
        }
        world.check();
    }
});

/// One store in a cluster with others.
struct World {
    bus: Bus,
    now: Now,
    /// Connections that are or were open.
    links: Vec<LinkId>,
    link: LinkId,
}

impl World {
    fn new() -> Self {
        let now = Now::START.after(Duration::from_secs(1_700_000_000));
        let lines = ["master - 0 0 1 connected 0-5460", "master - 0 0 2 connected 5461-10922"];
        let mut text = String::new();
        for (number, line) in lines.into_iter().enumerate() {
            let (id, myself) = (id(number as u8), if number == 0 { "myself," } else { "" });
            text +=
                &format!("{id} 127.0.0.1:{port}@1{port} {myself}{line}\n", port = 7000 + number);
        }
        text += "vars currentEpoch 2 lastVoteEpoch 0\n";
        let file = NodesFile::parse(text.as_bytes()).expect("a valid file");
        let address = NodeAddress { ip: Some(LOCAL), port: 7000, plain_port: 0, bus_port: 17000 };
        let mut bus = Bus::new(Settings::new(address), Some(&file), now, Rng::from_seed([9; 32]));
        let link = bus.link_accepted(now, LOCAL, LOCAL);
        Self { bus, now, links: vec![link], link }
    }

    fn receive_bytes(&mut self, bytes: &[u8]) {
        let mut reader = FrameReader::default();
        reader.push(bytes);
        while let Ok(Some(message)) = reader.next_message() {
            self.receive(message);
        }
    }

    fn receive(&mut self, message: Message) {
        let frame = message.encode();
        let decoded = Message::decode(&frame).map(|message| message.encode());
        assert!(decoded.as_ref() == Ok(&frame), "{message:?} becomes {decoded:?}");
        self.bus.receive(self.now, self.link, message);
    }

    fn pass_time(&mut self, duration: Duration) {
        self.now = self.now.after(duration);
        if self.bus.deadline() <= self.now.instant {
            self.bus.tick(self.now);
        }
    }

    /// Opens or closes a connection, or selects the one for the next messages.
    fn change_link(&mut self, choice: u8) {
        let link = self.links[usize::from(choice / 4) % self.links.len()];
        match choice % 4 {
            0 => self.links.push(self.bus.link_accepted(self.now, LOCAL, LOCAL)),
            1 => self.bus.link_opened(self.now, link),
            2 => self.bus.link_closed(self.now, link),
            _ => self.link = link,
        }
    }

    fn report(&mut self, offset: u64) {
        let primary_contact = Some(self.now.instant);
        let report = StoreReport { offset, primary_contact, paused_until: None };
        self.bus.report(self.now, report);
    }

    /// Checks all outputs, and that no slot has two owners.
    fn check(&mut self) {
        while let Some(output) = self.bus.poll() {
            match output {
                Output::Save { text, .. } => {
                    let file =
                        NodesFile::parse(text.as_bytes()).expect("the bus writes valid files");
                    assert_eq!(file.to_string(), text);
                }
                Output::Send { frame, .. } => {
                    Message::decode(&frame).expect("the bus sends valid messages");
                }
                Output::Connect { link, .. } => self.links.push(link),
                _ => {}
            }
        }
        let map = self.bus.slot_map();
        let mut owned = SlotSet::default();
        for owner in &map.owners {
            assert!((&owned & &owner.slots).is_empty(), "two owners: {map:?}");
            owned = &owned | &owner.slots;
        }
    }
}

/// A file that is accepted is written as it was read, and a store can start with it.
fn read_nodes_file(text: &[u8]) {
    let Ok(file) = NodesFile::parse(text) else { return };
    assert_eq!(NodesFile::parse(file.to_string().as_bytes()).as_ref(), Ok(&file));
    let settings = Settings::new(NodeAddress::default());
    let mut bus = Bus::new(settings, Some(&file), Now::START, Rng::from_seed([9; 32]));
    bus.tick(Now::START.after(Duration::from_secs(1)));
}

/// Id of a member. Number 0 is the store itself.
fn id(number: u8) -> StoreId {
    StoreId::random(&mut Rng::from_seed([number % 8 + 1; 32]))
}

/// Values from the input, or zeros after its end.
struct Input<'a>(&'a [u8]);

impl Input<'_> {
    fn byte(&mut self) -> u8 {
        let Some((byte, rest)) = self.0.split_first() else { return 0 };
        self.0 = rest;
        *byte
    }

    fn id(&mut self) -> StoreId {
        id(self.byte())
    }

    fn slots(&mut self) -> SlotSet {
        let first = u16::from(self.byte()) * 64;
        (first..first + u16::from(self.byte() % 64)).collect()
    }

    fn address(&mut self) -> NodeAddress {
        let port = 7000 + u16::from(self.byte() % 8);
        let ip = (port < 7007).then_some(LOCAL);
        NodeAddress { ip, port, plain_port: 0, bus_port: 10_000 + port }
    }

    fn message(&mut self) -> Message {
        let body = self.byte();
        let header = Header {
            current_epoch: self.byte().into(),
            config_epoch: self.byte().into(),
            offset: self.byte().into(),
            sender: self.id(),
            slots: self.slots(),
            primary: Some(self.byte()).filter(|number| *number > 0).map(id),
            address: self.address(),
            flags: NodeFlags(self.byte().into()),
            cluster_ok: true,
            message_flags: MessageFlags([self.byte() & 3, 0, self.byte()]),
        };
        Message { header, body: self.body(body) }
    }

    fn body(&mut self, kind: u8) -> Body {
        match kind % 10 {
            0 => Body::Ping(self.gossip()),
            1 => Body::Pong(self.gossip()),
            2 => Body::Meet(self.gossip()),
            3 => Body::Fail(self.id()),
            4 => Body::FailoverAuthRequest,
            5 => Body::FailoverAuthAck,
            6 => Body::ManualFailoverStart,
            7 => {
                let (config_epoch, owner) = (self.byte().into(), self.id());
                Body::Update(SlotUpdate { config_epoch, owner, slots: self.slots() })
            }
            kind => {
                let publication =
                    Publication { channel: self.0.to_vec(), message: self.0.to_vec() };
                if kind == 8 { Body::Publish(publication) } else { Body::PublishShard(publication) }
            }
        }
    }

    fn gossip(&mut self) -> Gossip {
        let mut entries = Vec::new();
        while !self.0.is_empty() {
            entries.push(GossipEntry {
                id: self.id(),
                ping_sent: self.byte().into(),
                pong_received: self.byte().into(),
                address: self.address(),
                flags: NodeFlags(self.byte().into()),
            });
        }
        Gossip { entries, extensions: Vec::new() }
    }
}
