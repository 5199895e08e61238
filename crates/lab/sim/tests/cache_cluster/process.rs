//! The process of a store: the thread of the store, and the task of its cluster bus.

use crate::{
    client::KEYS,
    machine::{Content, Disk, Position, unix_ms},
    network::Packet,
};
use base::{Instant, Now};
use keyspace::{Caller, ClientId, OwnedArguments, Rights, command};
use slots::{LinkId, Output};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    convert::Infallible,
    sync::Arc,
};
use store::{ClusterBus, Store};

/// A message from the task of the bus to the thread of the store.
#[derive(Clone, Debug)]
pub enum Mail {
    Bus(Output),
    Report,
}

/// Predecessor of a replication stream, with the position at which the new stream begins.
#[derive(Clone, Debug)]
pub struct Former {
    pub position: Position,
    /// Whether the new stream continues the offsets of its predecessor. False after a restart that loads the keys from
    /// disk.
    pub is_continued: bool,
}

pub struct Process {
    pub boot: Instant,
    pub bus: Arc<ClusterBus>,
    /// Time of the next tick of the bus.
    pub next_tick: Option<Instant>,
    pub next_report: Instant,
    /// Connections of the bus.
    pub links: BTreeMap<LinkId, usize>,
    pub clients: Store,
    /// Connection on which the test sends `INFO replication`.
    admin: ClientId,
    /// Connection of an operator. `order` is the next command to send on it.
    operator: ClientId,
    pub order: Option<&'static str>,
    pub mail: VecDeque<Mail>,
    /// Packets in the sockets of the store.
    pub inbox: VecDeque<(usize, Packet)>,
    pub connections: BTreeMap<usize, ClientId>,
    /// Connection to the primary.
    pub primary: Option<usize>,
    /// Unsent parts of the RDB snapshot for each replica in a full sync.
    pub transfers: BTreeMap<ClientId, VecDeque<Vec<u8>>>,
    /// Start time of the next turn, or of the turn in progress.
    pub next_turn: Option<Instant>,
    pub is_in_turn: bool,
    /// Whether clients or the primary have sent something in this turn.
    pub has_input: bool,
    /// Time of the clock at the beginning of the turn.
    pub turn_began: Instant,
    /// Replicas that have received their RDB snapshot, but not yet the later writes. Only planted bugs use this set.
    pub new_replicas: BTreeSet<ClientId>,
    /// Time of the last check of the write lease at the end of a turn.
    pub confirmed_at: Instant,
    /// Whether the id of the replication stream may have changed.
    pub has_new_stream: bool,
    /// Replication offset of the keys on disk. Kept here until the id of the stream is known.
    pub written: Option<u64>,
    pub former: Option<Former>,
}

impl Process {
    pub fn new(now: Instant, bus: Arc<ClusterBus>, mut clients: Store) -> Self {
        let [admin, operator] = [1, 2].map(|_| clients.connect("127.0.0.1:1", "127.0.0.1:6379"));
        Self {
            boot: now,
            bus,
            next_tick: None,
            next_report: Instant::START,
            links: BTreeMap::new(),
            clients,
            admin,
            operator,
            order: None,
            mail: VecDeque::new(),
            inbox: VecDeque::new(),
            connections: BTreeMap::new(),
            primary: None,
            transfers: BTreeMap::new(),
            next_turn: None,
            is_in_turn: false,
            has_input: false,
            turn_began: now,
            new_replicas: BTreeSet::new(),
            confirmed_at: now,
            has_new_stream: true,
            written: None,
            former: None,
        }
    }

    /// Clocks of this process at the simulation time `now`.
    pub fn clock(&self, now: Instant) -> Now {
        Now {
            instant: Instant::from_nanos(now.since(self.boot).as_nanos() as u64),
            unix_ms: unix_ms(now),
        }
    }

    /// Simulation time at which the clock of this process shows `time`.
    pub fn true_time(&self, time: Instant) -> Instant {
        self.boot.after(time.since(Instant::START))
    }

    /// Runs the command of the operator.
    pub fn run_order(&mut self) {
        if let Some(order) = self.order.take() {
            self.clients.receive(self.operator, order.as_bytes());
        }
    }

    /// Requests the id of the replication stream if it may have changed.
    pub fn ask_stream(&mut self) {
        while self.clients.take_replication_event().is_some() {
            self.has_new_stream = true;
        }
        if self.has_new_stream {
            self.clients.receive(self.admin, b"INFO replication\r\n");
        }
    }

    /// Takes the replies of this turn. An empty reply closes the connection.
    pub fn read_outputs(&mut self, disk: &mut Disk) -> Vec<(ClientId, Vec<u8>)> {
        let mut outputs = Vec::new();
        let mut info = Vec::new();
        while let Some((client, output)) = self.clients.take_output() {
            if client == self.admin {
                info.extend_from_slice(output);
            } else {
                outputs.push((client, output.to_vec()));
            }
        }
        if !info.is_empty() {
            self.read_info(&String::from_utf8(info).expect("text"), disk);
        }
        outputs
    }

    fn read_info(&mut self, info: &str, disk: &mut Disk) {
        let field = |name| info.lines().find_map(|line| line.strip_prefix(name)).expect("a field");
        let Some(offset) = self.written.take() else { return };
        let position = Position { stream: field("master_replid:").to_owned(), offset };
        let previous = std::mem::replace(&mut disk.position, position);
        self.former = Some(match field("second_repl_offset:").parse::<u64>() {
            Ok(next) => {
                let stream = field("master_replid2:").to_owned();
                Former { position: Position { stream, offset: next - 1 }, is_continued: true }
            }
            Err(_) => Former { position: previous, is_continued: false },
        });
        self.has_new_stream = false;
    }

    /// Reads all lists without a connection.
    pub fn content(&mut self) -> Content {
        let mut content = Content::new();
        let read = |store: &mut keyspace::Keyspace| {
            for key in 0..KEYS {
                let name = format!("key{key}");
                let args: OwnedArguments =
                    [&b"lrange"[..], name.as_bytes(), b"0", b"-1"].into_iter().collect();
                let (args, command) = (args.borrow(), command::find(b"lrange").expect("known"));
                let at = store.locate_first(command, args);
                let mut reply = Vec::new();
                let caller = Caller::new(ClientId(0), Rights::all());
                store.run(command, args, at, &caller, &mut reply);
                let reply = String::from_utf8(reply).expect("text");
                let numbers = reply.lines().skip(2).step_by(2);
                content
                    .insert(key, numbers.map(|number| number.parse().expect("a number")).collect());
            }
            Ok::<_, Infallible>((1, 1))
        };
        self.clients.load(read).expect("no error");
        content
    }
}
