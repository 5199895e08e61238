//! A cluster in virtual time.

use super::faults::Milestone;
use super::host::{Host, NODE_TIMEOUT};
use super::laws::Laws;
use super::network::{Connection, End};
use base::{Duration, Instant, Now, Rng};
use slots::{
    Body, Bus, Command, CommandError, FailoverMode, Keys, LinkId, Message, Output, Publication,
    ReplicaLogin, SLOTS, SlotSet, StoreId,
};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash};
use std::net::SocketAddr;
use testkit::{Cuts, EventQueue, RETRANSMISSION};

#[derive(Clone, Copy, Debug)]
enum Event {
    Tick { host: usize, generation: u64 },
    Connect { connection: usize, address: SocketAddr },
    Deliver { connection: usize, end: usize },
    Close { connection: usize, end: usize },
    Mend { from: usize, to: usize },
}

/// All hosts, the network and the virtual time.
pub struct World {
    pub now: Instant,
    pub hosts: Vec<Host>,
    pub node_timeout: Duration,
    pub cuts: Cuts,
    /// Additional latency from one host to another.
    pub delays: BTreeMap<(usize, usize), Duration>,
    /// Directions in which the answers to pings are held, while the sender's own connection works.
    pub held_answers: BTreeSet<(usize, usize)>,
    /// Directions in which the sender's own connection is held, while its answers arrive.
    pub held_requests: BTreeSet<(usize, usize)>,
    pub laws: Laws,
    pub rng: Rng,
    connections: Vec<Connection>,
    events: EventQueue<Event>,
    pub trace: DefaultHasher,
    /// Whether some messages are changed on their way.
    pub forge: bool,
    /// The latest step of a failover, at which a fault can be aimed.
    pub milestone: Option<Milestone>,
    /// A milestone on its way to a host holds its direction for this time.
    pub traps: BTreeMap<(Milestone, usize), Duration>,
    /// Size of all frames that the hosts have sent.
    pub bytes_sent: usize,
}

impl World {
    pub fn new(seed: u64, hosts: usize) -> Self {
        Self::with_node_timeout(seed, hosts, NODE_TIMEOUT)
    }

    pub fn with_node_timeout(seed: u64, hosts: usize, node_timeout: Duration) -> Self {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&seed.to_le_bytes());
        let mut rng = Rng::from_seed(bytes);
        let hosts = (0..hosts).map(|index| Host::new(index, rng.fork())).collect();
        let mut world = Self {
            now: Instant::from_nanos(1_000_000_000),
            hosts,
            node_timeout,
            cuts: Cuts::default(),
            delays: BTreeMap::new(),
            held_answers: BTreeSet::new(),
            held_requests: BTreeSet::new(),
            laws: Laws::default(),
            rng,
            connections: Vec::new(),
            events: EventQueue::default(),
            trace: DefaultHasher::new(),
            forge: false,
            milestone: None,
            traps: BTreeMap::new(),
            bytes_sent: 0,
        };
        (0..world.hosts.len()).for_each(|host| world.start(host));
        world
    }

    pub fn bus(&self, host: usize) -> &Bus {
        self.hosts[host].bus.as_ref().expect("the process runs")
    }

    pub fn id(&self, host: usize) -> StoreId {
        self.bus(host).id()
    }

    pub fn start(&mut self, host: usize) {
        self.hosts[host].start(self.now, self.node_timeout);
        self.laws.premises.note_start(host, self.now);
        let generation = self.hosts[host].generation;
        self.schedule(Duration::ZERO, Event::Tick { host, generation });
        self.carry_out(host);
    }

    /// Ends a process. The other ends of its connections notice it unless the machine lost power.
    pub fn kill(&mut self, host: usize, power_failure: bool) {
        self.hosts[host].kill(power_failure);
        for connection in 0..self.connections.len() {
            for end in 0..2 {
                let ends = self.connections[connection].ends;
                if !power_failure && ends[1 - end].host == host && ends[end].link.is_some() {
                    self.schedule(Duration::from_millis(1), Event::Close { connection, end });
                }
            }
        }
    }

    pub fn run(&mut self, host: usize, command: Command) -> Result<bool, CommandError> {
        if let Command::Failover(mode) = command {
            self.hosts[host].is_forced = mode != FailoverMode::Coordinated;
            self.hosts[host].attempted = self.now;
        }
        self.laws.premises.note_command(&command);
        let result = self.step(host, |bus, now| bus.run(now, command, Keys::default()));
        result.expect("the process runs")
    }

    /// Passes the addresses of all machines to a bus, as its node does.
    pub fn search(&mut self, host: usize) {
        let machines: Vec<_> = self.hosts.iter().map(|host| host.ip).collect();
        self.step(host, |bus, now| bus.search(now, &machines));
    }

    pub fn publish(&mut self, host: usize, sharded: bool) {
        let publication = Publication { channel: b"news".into(), message: b"hello".into() };
        self.step(host, |bus, now| bus.publish(now, publication, sharded));
    }

    /// Lets time pass.
    pub fn pass(&mut self, duration: Duration) {
        self.pass_unless(duration, |_| false);
    }

    /// Lets time pass, but stops after the first event at which `condition` holds.
    pub fn pass_unless(&mut self, duration: Duration, condition: impl Fn(&Self) -> bool) {
        let end = self.now.after(duration);
        while let Some((time, event)) = self.events.pop_until(end) {
            self.now = time;
            self.handle(event);
            if condition(self) {
                return;
            }
        }
        self.now = end;
    }

    /// Handles events until `condition` holds. Returns how long that took.
    pub fn pass_until(&mut self, limit: Duration, condition: impl Fn(&Self) -> bool) -> Duration {
        let start = self.now;
        while !condition(self) {
            let waited = self.now.since(start);
            assert!(waited < limit, "not within {limit:?}: {}", self.describe());
            let (time, event) = self.events.pop().expect("ticks never end");
            self.now = time;
            self.handle(event);
        }
        self.now.since(start)
    }

    pub fn describe(&self) -> String {
        let nodes = |host: &Host| {
            let bus = host.bus.as_ref()?;
            let lines = bus.nodes().iter().map(|node| format!("    {node}\n")).collect::<String>();
            Some(format!("  {} {:?}\n{lines}", host.ip, bus.info()))
        };
        self.hosts.iter().filter_map(nodes).collect()
    }

    fn schedule(&mut self, delay: Duration, event: Event) {
        self.events.schedule(self.now.after(delay), event);
    }

    fn latency(&mut self) -> Duration {
        Duration::from_micros(100 + self.rng.below(2000))
    }

    fn delay(&self, from: usize, to: usize) -> Duration {
        self.delays.get(&(from, to)).copied().unwrap_or_default()
    }

    /// Ends all cuts and delays.
    pub fn heal(&mut self) {
        self.cuts.heal();
        self.delays.clear();
        self.held_answers.clear();
        self.held_requests.clear();
    }

    fn handle(&mut self, event: Event) {
        let host = match event {
            Event::Mend { from, to } => return self.cuts.mend(from, to),
            Event::Tick { host, .. } => host,
            Event::Connect { connection, .. } => self.connections[connection].ends[0].host,
            Event::Deliver { connection, end } | Event::Close { connection, end } => {
                self.connections[connection].ends[end].host
            }
        };
        if let Some(until) = self.hosts[host].stopped_until {
            if until > self.now {
                return self.events.schedule(until, event);
            }
            self.hosts[host].stopped_until = None;
        }
        match event {
            Event::Tick { host, generation } => self.tick(host, generation),
            Event::Connect { connection, address } => self.connect(connection, address),
            Event::Deliver { connection, end } => self.deliver(connection, end),
            Event::Close { connection, end } => self.close(connection, end),
            Event::Mend { .. } => unreachable!("it needs no host"),
        }
    }

    fn tick(&mut self, host: usize, generation: u64) {
        if self.hosts[host].generation != generation || self.hosts[host].bus.is_none() {
            return;
        }
        // The store continues to write while its report is in transit.
        let report = self.hosts[host].report();
        let works = !self.hosts[host].store_hangs;
        if works {
            self.replicate(host);
        }
        self.step(host, |bus, now| {
            if works {
                bus.report(now, report);
            }
            bus.tick(now);
        });
        self.hosts[host].check_slot_map();
        let clock = self.hosts[host].clock(self.now).instant;
        let delay = self.bus(host).deadline().since(clock);
        self.schedule(delay, Event::Tick { host, generation });
    }

    /// Continues the replication stream of a replica. On a primary, executes a write.
    fn replicate(&mut self, index: usize) {
        let host = &mut self.hosts[index];
        let Some(primary) = host.following else {
            return host.write(self.now);
        };
        let found = (0..self.hosts.len()).find(|other| {
            let host = &self.hosts[*other];
            host.bus.as_ref().is_some_and(|bus| bus.id() == primary) && host.stopped_until.is_none()
        });
        let Some(other) = found else { return };
        let login = ReplicaLogin { id: Some(self.id(index)), ip: None, port: 0 };
        let logs_in =
            self.hosts[index].knows_password && self.hosts[index].logged_in != Some(primary);
        if logs_in && !self.cuts.between(index, other) {
            self.hosts[index].logged_in = Some(primary);
            self.step(other, |bus, now| bus.replica_logged_in(now, login));
        }
        let part = (self.now.after(self.delay(other, index)), self.hosts[other].offset);
        self.hosts[index].stream.push_back(part);
        if !self.cuts.holds(other, index) && !self.hosts[index].is_stream_down {
            self.hosts[index].read_stream(self.now);
        }
    }

    /// Calls the bus of a host, and carries out its outputs.
    fn step<T>(&mut self, host: usize, call: impl FnOnce(&mut Bus, Now) -> T) -> Option<T> {
        let now = self.hosts[host].clock(self.now);
        let result = call(self.hosts[host].bus.as_mut()?, now);
        self.carry_out(host);
        Some(result)
    }

    fn carry_out(&mut self, host: usize) {
        while let Some(output) = self.hosts[host].bus.as_mut().and_then(Bus::poll) {
            match output {
                Output::Connect { link, address } => {
                    let generation = self.hosts[host].generation;
                    let end = End { host, generation, link: Some(link) };
                    let other = End { host: usize::MAX, generation: 0, link: None };
                    self.connections.push(Connection::new([end, other]));
                    let delay = self.latency();
                    let connection = self.connections.len() - 1;
                    self.schedule(delay, Event::Connect { connection, address });
                }
                Output::Disconnect(link) => self.disconnect(host, link),
                Output::Send { link, frame } => self.send(host, link, frame.to_vec()),
                Output::Log(_, text) => {
                    self.log(format_args!("{host}: {text}"));
                    self.hosts[host].log.push(text);
                }
                output => {
                    if let (Output::Lead, Some(bus), false) =
                        (&output, &self.hosts[host].bus, self.forge)
                    {
                        self.laws.check_winner(bus);
                        Laws::check_handover(&self.hosts, host);
                    }
                    if output == Output::Lead {
                        self.hosts[host].promoted = Some(self.now);
                        self.laws.premises.promotions += 1;
                    } else if output == Output::SlotMapChanged {
                        self.laws.premises.note_suspicions(&self.hosts, host);
                    }
                    self.hosts[host].carry_out(output);
                }
            }
        }
        self.hosts[host].note_lease(self.now);
        if !self.forge {
            self.laws.check_leases(&self.hosts, host, self.now);
        }
    }

    fn find(&self, host: usize, link: LinkId) -> Option<(usize, usize)> {
        let generation = self.hosts[host].generation;
        let wanted = End { host, generation, link: Some(link) };
        let found = |(index, connection): (usize, &Connection)| {
            let end = connection.ends.iter().position(|end| *end == wanted)?;
            (!connection.closed).then_some((index, end))
        };
        self.connections.iter().enumerate().rev().find_map(found)
    }

    fn send(&mut self, host: usize, link: LinkId, frame: Vec<u8>) {
        let Some((index, end)) = self.find(host, link) else { return };
        let receiver = self.connections[index].ends[1 - end].host;
        if !self.forge {
            self.laws.check_vote(&frame, receiver);
        }
        let is_from_winner = self.hosts[host].promoted == Some(self.now);
        if let Some(milestone) = Milestone::of_frame(&frame, is_from_winner) {
            self.reach(milestone, host, receiver);
        }
        self.bytes_sent += frame.len();
        let earliest = self.now.after(self.latency() + self.delay(host, receiver));
        let arrival = self.connections[index].frames[1 - end].send(earliest, frame);
        self.events.schedule(arrival, Event::Deliver { connection: index, end: 1 - end });
    }

    /// Notes a milestone, and springs its trap.
    fn reach(&mut self, milestone: Milestone, from: usize, to: usize) {
        self.milestone = Some(milestone);
        if let Some(&time) = self.traps.get(&(milestone, to))
            && !self.cuts.holds(from, to)
        {
            self.log(format_args!("trap holds {milestone:?} from {from} to {to} for {time:?}"));
            self.cuts.hold(from, to);
            self.schedule(time, Event::Mend { from, to });
        }
    }

    fn disconnect(&mut self, host: usize, link: LinkId) {
        let Some((connection, end)) = self.find(host, link) else { return };
        if self.connections[connection].ends[1 - end].link.is_none() {
            self.connections[connection].closed = true;
        } else {
            let delay = self.latency();
            self.schedule(delay, Event::Close { connection, end: 1 - end });
        }
    }

    fn connect(&mut self, connection: usize, address: SocketAddr) {
        let end = self.connections[connection].ends[0];
        let target = self.hosts.iter().position(|host| host.address() == address);
        let gone =
            self.hosts[end.host].generation != end.generation || self.hosts[end.host].bus.is_none();
        if gone || self.connections[connection].closed {
            return;
        }
        let is_silent = |target| {
            self.cuts.between(end.host, target) || self.hosts[target].stopped_until.is_some()
        };
        if target.is_some_and(is_silent) {
            return self.schedule(Duration::from_secs(1), Event::Connect { connection, address });
        }
        let link = end.link.expect("the opening end is known");
        let Some(target) = target.filter(|target| self.hosts[*target].bus.is_some()) else {
            self.step(end.host, |bus, now| bus.link_closed(now, link));
            return;
        };
        let (peer, local) = (self.hosts[end.host].ip, self.hosts[target].ip);
        let accepted = self.step(target, |bus, now| bus.link_accepted(now, peer, local));
        let generation = self.hosts[target].generation;
        self.connections[connection].ends[1] = End { host: target, generation, link: accepted };
        self.step(end.host, |bus, now| bus.link_opened(now, link));
    }

    fn deliver(&mut self, index: usize, end: usize) {
        let connection = &self.connections[index];
        let (receiver, sender) = (connection.ends[end], connection.ends[1 - end]);
        if !self.has_frames(index, end) {
            return;
        }
        let held = if end == 0 { &self.held_answers } else { &self.held_requests };
        if held.contains(&(sender.host, receiver.host))
            || self.cuts.holds(sender.host, receiver.host)
        {
            return self.schedule(RETRANSMISSION, Event::Deliver { connection: index, end });
        }
        self.deliver_frame(index, end);
    }

    /// Whether frames are on their way to an end whose process has not been replaced.
    fn has_frames(&self, index: usize, end: usize) -> bool {
        let connection = &self.connections[index];
        let receiver = connection.ends[end];
        !connection.closed
            && !connection.frames[end].is_empty()
            && self.hosts[receiver.host].generation == receiver.generation
    }

    /// Delivers the next `count` frames of each connection in one direction, even if it is cut.
    pub fn release(&mut self, from: usize, to: usize, count: usize) {
        for index in 0..self.connections.len() {
            let hosts = self.connections[index].ends.map(|end| end.host);
            let Some(end) = (0..2).find(|end| hosts[*end] == to && hosts[1 - end] == from) else {
                continue;
            };
            for _ in 0..count {
                if self.has_frames(index, end) && self.hosts[to].stopped_until.is_none() {
                    self.deliver_frame(index, end);
                }
            }
        }
    }

    fn deliver_frame(&mut self, index: usize, end: usize) {
        let receiver = self.connections[index].ends[end];
        let sender = self.connections[index].ends[1 - end];
        let Some(mut frame) = self.connections[index].frames[end].receive() else { return };
        (self.now, &frame).hash(&mut self.trace);
        if self.forge {
            self.change(&mut frame);
        }
        let Ok(message) = Message::decode(&frame) else { return };
        let link = receiver.link.expect("the connection is open");
        if message.body == Body::ManualFailoverStart {
            self.laws.premises.note_pause(&self.hosts, receiver.host, self.now);
        }
        let direction = (sender.host, receiver.host);
        self.laws.premises.note_message(&self.hosts, direction, self.now, self.node_timeout);
        self.step(receiver.host, |bus, now| bus.receive(now, link, message));
    }

    /// Changes the type, an epoch, an id, a slot or a flag in every fourth message.
    fn change(&mut self, frame: &mut [u8]) {
        if self.rng.below(4) > 0 {
            return;
        }
        let ids: Vec<StoreId> = (0..self.hosts.len()).map(|host| self.id(host)).collect();
        let id = ids[self.rng.below(ids.len() as u64) as usize].digits();
        let value = self.rng.below(256) as u8;
        match self.rng.below(7) {
            0 => frame[13] = value % 12,
            1 => frame[23] = value,
            2 => frame[31] = value,
            3 => frame[40..80].copy_from_slice(&id),
            4 => frame[2128..2168].copy_from_slice(&id),
            5 => frame[80 + self.rng.below(2048) as usize] = value,
            _ => frame[2251] = value,
        }
    }

    fn close(&mut self, index: usize, end: usize) {
        let connection = &self.connections[index];
        let (host, other) = (connection.ends[end], connection.ends[1 - end]);
        if connection.closed {
            return;
        }
        // TCP delivers the end of a connection after its data.
        if self.has_frames(index, end) || self.cuts.holds(other.host, host.host) {
            return self.schedule(RETRANSMISSION, Event::Close { connection: index, end });
        }
        self.connections[index].closed = true;
        let is_current = self.hosts[host.host].generation == host.generation;
        if let Some(link) = host.link.filter(|_| is_current) {
            self.step(host.host, |bus, now| bus.link_closed(now, link));
        }
    }

    /// Forms a cluster of `primaries` primaries with equal shares of the slots. All remaining hosts
    /// become replicas.
    pub fn form_cluster(&mut self, primaries: usize) {
        let mut shares = vec![SLOTS / primaries; primaries];
        shares[primaries - 1] += SLOTS % primaries;
        self.form_cluster_with(&shares);
    }

    /// Like `form_cluster`, with the given number of slots for each primary.
    pub fn form_cluster_with(&mut self, shares: &[usize]) {
        let primaries = shares.len();
        let mut free = 0..SLOTS as u16;
        for (host, share) in shares.iter().enumerate() {
            let slots: SlotSet = free.by_ref().take(*share).collect();
            self.run(host, Command::AddSlots(slots)).unwrap();
            self.run(host, Command::SetConfigEpoch(host as u64 + 1)).unwrap();
        }
        (1..self.hosts.len()).for_each(|host| self.meet(0, host));
        let all = self.hosts.len();
        self.pass_until(Duration::from_secs(20), |world| {
            (0..all).all(|host| {
                let nodes = world.bus(host).nodes();
                nodes.len() == all && nodes.iter().all(|node| node.connected)
            })
        });
        for host in primaries..all {
            let primary = self.id((host - primaries) % primaries);
            self.run(host, Command::Replicate(primary)).unwrap();
        }
        self.pass_until(self.node_timeout * 5, World::is_settled);
        self.pass(self.node_timeout);
        self.laws.premises.reset();
    }

    /// Whether all running stores agree on roles and slots, and serve clients.
    pub fn is_settled(&self) -> bool {
        let mut views = self.hosts.iter().filter_map(|host| host.bus.as_ref()).map(|bus| {
            let nodes = bus.nodes().into_iter();
            let facts = nodes.map(|node| (node.id, node.primary, node.slots, node.config_epoch));
            (bus.info().cluster_ok, facts.collect::<Vec<_>>())
        });
        let first = views.next().expect("a process runs");
        first.0 && views.all(|view| view == first)
    }
}

/// Decodes a frame. Returns `None` if the message is not a vote.
pub fn vote(frame: &[u8]) -> Option<Message> {
    let message = Message::decode(frame).expect("own messages are valid");
    matches!(message.body, Body::FailoverAuthAck).then_some(message)
}
