//! The thread of a store. A turn takes two events, so that the machine can be suspended between
//! commands and replies.

use super::{
    Suspension,
    laws::Content,
    links::{End, Packet, Port},
    process::{StoreEvent, Thread},
};
use crate::{Fault, Tapped, world::World};
use base::{Duration, Instant, Now};
use host::Arrival;
use keyspace::ClientId;
use std::{mem, net::SocketAddr};
use store::{Input, LinkRequest, Notice, Output, ReplicationEvent, Source, ToNode};

/// Maximum time until a woken thread runs, and between the two halves of a turn.
const STEP_TIME_MAX: Duration = Duration::from_micros(100);
/// After a suspension, the bus resumes this much later than the store.
const BUS_DELAY: Duration = Duration::from_millis(100);
/// A socket accepts a snapshot in this many packets, so that faults can hit a full sync.
const SNAPSHOT_PACKETS: usize = 8;
const SNAPSHOT_INTERVAL_MAX: Duration = Duration::from_millis(200);
/// The socket is full for one in this many other outputs.
const CONGESTION_ODDS: u64 = 200;

impl World {
    pub(super) fn wake_store(&mut self, store: usize) {
        let delay = self.random_up_to(STEP_TIME_MAX);
        self.run_in(store, Thread::Store, delay);
    }

    pub(super) fn mail(&mut self, store: usize, input: Input<'static>) {
        self.process(store).mail.push_back(input);
        self.wake_store(store);
    }

    pub(super) fn run_turn(&mut self, store: usize) {
        let Some(has_input) = self.process(store).turn.take() else {
            let has_input = self.read_inputs(store);
            self.process(store).turn = Some(has_input);
            self.suspend_if(store, has_input, Suspension::BeforeConfirmation);
            return self.wake_store(store);
        };
        self.carry_out_turn(store);
        self.suspend_if(store, has_input, Suspension::AfterConfirmation);
        let process = self.process(store);
        let has_input = !process.reports.is_empty()
            || !process.mail.is_empty() && process.host.wants(Source::Mail)
            || !(process.inbox.is_empty() && process.commands.is_empty())
                && process.host.wants(Source::Clients)
            || !process.primary_inbox.is_empty() && process.host.wants(Source::Primary);
        let deadline = if has_input { Some(Instant::START) } else { process.host.deadline() };
        self.run_at(store, Thread::Store, deadline);
        // A command may have changed the bus.
        if self.process(store).bus.is_some() {
            self.carry_out_bus(store);
        } else {
            self.tap.report(Tapped::StoreRan(store));
        }
        if self.cache.layout.login {
            self.process_host_outputs(self.cache.stores[store].machine);
        }
    }

    fn suspend_if(&mut self, store: usize, has_input: bool, moment: Suspension) {
        let is_due = |(planned, _): &mut (Suspension, _)| has_input && *planned == moment;
        let Some((_, duration)) = self.process(store).suspension.take_if(is_due) else { return };
        if !self.cache.layout.counts_suspension {
            self.process(store).missed += duration;
        }
        // The worst case: the bus would end the lease if it ran first.
        let bus_resumes = self.now.after(duration + BUS_DELAY);
        self.process(store).hangs.insert(Thread::Bus, bus_resumes);
        self.inject(self.cache.stores[store].machine, Fault::Pause(duration));
    }

    /// Returns whether a client of the cache has sent something.
    fn read_inputs(&mut self, store: usize) -> bool {
        let (now, local) = (self.store_now(store), self.cache.layout.address(store).to_string());
        let process = self.process(store);
        process.host.step(now, Input::Wake);
        while process.host.wants(Source::Mail)
            && let Some(input) = process.mail.pop_front()
        {
            process.host.step(now, input);
        }
        while process.host.wants(Source::Primary)
            && let Some(packet) = process.primary_inbox.pop_front()
        {
            let input = match &packet {
                Packet::Open => Input::PrimaryOpened,
                Packet::Bytes(bytes) => Input::FromPrimary(bytes),
                Packet::Close => Input::PrimaryClosed("it has closed the connection".to_owned()),
            };
            process.host.step(now, input);
        }
        while process.host.wants(Source::Clients)
            && let Some(command) = process.commands.pop()
        {
            let operator = process.host.connect(now, "10.2.0.1:1", &local);
            process.host.step(now, Input::Received(operator, command.as_bytes()));
        }
        let mut has_input = false;
        while self.process(store).host.wants(Source::Clients)
            && let Some((link, packet)) = self.process(store).inbox.pop_front()
        {
            has_input |= matches!(&packet, Packet::Bytes(bytes) if bytes.starts_with(b"RPUSH"));
            self.read_client(store, (now, &local), link, packet);
        }
        let process = self.process(store);
        for report in mem::take(&mut process.reports) {
            process.host.step(now, Input::Disk(report));
        }
        has_input
    }

    fn read_client(&mut self, store: usize, (now, local): (Now, &str), link: u64, packet: Packet) {
        let replica = self.dialing_store(link);
        let is_relayed = self.cache.links.get(&link).is_some_and(|it| it.port == Port::Relay);
        let process = self.process(store);
        match (packet, process.clients.get(&link).copied()) {
            (Packet::Open, _) if is_relayed => {
                let Some(client) = process.host.connect_relayed(now, "10.0.0.99:1", local) else {
                    return self.send_packet(link, 0, Packet::Close);
                };
                process.clients.insert(link, client);
            }
            (Packet::Open, _) => {
                let client = match replica {
                    Some(replica) => process.host.connect_store(now, replica, "10.0.0.99:1"),
                    None => process.host.connect(now, "10.0.0.99:1", local),
                };
                process.clients.insert(link, client);
            }
            (Packet::Bytes(bytes), Some(client)) => {
                process.host.step(now, Input::Received(client, &bytes))
            }
            (Packet::Close, Some(client)) => process.host.step(now, Input::Ended(client)),
            // This end has already closed the connection.
            (_, None) => {}
        }
    }

    fn carry_out_turn(&mut self, store: usize) {
        let now = self.store_now(store).instant;
        while self.carry_out_next(store, now).is_some() {}
        self.note_new_shard(store);
        let process = self.cache.stores[store].process.as_ref().expect("the store runs");
        let content = || Content::of(&process.host);
        let result = self.cache.laws.end_turn(store, process.host.probe(), content);
        self.check_law(result);
        self.check_lease(store);
        self.audit_invariants(self.cache.stores[store].machine, |world| {
            world.process(store).host.check_invariants();
        });
    }

    fn carry_out_next(&mut self, store: usize, now: Instant) -> Option<()> {
        let is_announced = self.cache.layout.auto.is_some();
        match self.process(store).host.poll(now)? {
            Output::Send(client, reply) => {
                let bytes = reply.bytes().to_vec();
                self.send_reply(store, client, bytes);
            }
            Output::Close(client) => self.write_socket(store, client, Packet::Close, STEP_TIME_MAX),
            Output::Abort(client) => {
                self.process(store).unsent.remove(&client);
                self.write_socket(store, client, Packet::Close, STEP_TIME_MAX);
            }
            Output::Primary(request) => self.follow_primary(store, request),
            Output::ToPrimary(bytes) => {
                if let Some(link) = self.process(store).primary {
                    self.send_packet(link, 1, Packet::Bytes(bytes));
                }
            }
            Output::Account(request) => {
                let remote = request.address.parse().expect("an address");
                self.ask_node(store, remote, Arrival::CacheAccount(request));
            }
            Output::Audit(audited) => self.audit_store(store, audited),
            Output::Node(_) if !is_announced => {}
            Output::Node(mail) => {
                if let ToNode::Report(report) = &mail {
                    self.note_idle_store(store, report);
                }
                self.process(store).to_node.push_back(mail);
                let delay = self.random_up_to(STEP_TIME_MAX);
                self.run_in(store, Thread::Bus, delay);
            }
            Output::StartDisk(worker) => self.process(store).worker = Some(worker),
            Output::Disk(job) => self.queue_store_job(store, job),
            Output::Encode(encoding) => {
                let delay = self.random_duration(self.settings.work) + self.cache.layout.copy_time;
                self.plan_store(store, delay, StoreEvent::Encode(encoding));
            }
            Output::Notice(notice) => self.take_notice(store, &notice),
            Output::Restart => {
                self.trace.line(self.now, format_args!("s{store} reloads its files"));
                self.run_store_disk(store);
                self.cache.laws.end_process(store);
                self.start_store(store);
            }
            Output::Failed(error) => self.refuse_files(store, &error),
            Output::Rejected(_) => {}
            Output::Anonymous(_) | Output::Reply(..) | Output::Migrate(_) => {
                unreachable!("nobody has asked for it")
            }
        }
        Some(())
    }

    fn audit_store(&self, store: usize, audited: store::Audited) {
        let machine = &self.machines[self.cache.stores[store].machine];
        let host = machine.host().expect("a store runs beside its node");
        host.auditor.record_store(machine.now(self.now), audited);
    }

    pub(super) fn take_notice(&mut self, store: usize, notice: &Notice) {
        self.trace.line(self.now, format_args!("s{store} {notice:?}"));
        // The replica repairs itself, so no later comparison would find the difference.
        if let Notice::Replication(ReplicationEvent::Diverged { reason, .. }) = notice {
            self.check_law(Err(format!("position: store {store} has diverged: {reason}")));
        }
        let (is_loaded, persist) =
            (matches!(notice, Notice::Loaded { .. }), self.cache.layout.persist);
        if is_loaded || matches!(notice, Notice::Replication(ReplicationEvent::Synced { .. })) {
            let content = Content::of(&self.process(store).host);
            let result = self.cache.laws.check_positions(store, &content);
            self.check_law(result);
            if is_loaded {
                let result = self.cache.laws.check_restart(store, &content, persist);
                self.check_law(result);
            }
        }
    }

    fn follow_primary(&mut self, store: usize, request: LinkRequest) {
        self.process(store).primary_inbox.clear();
        if let Some(link) = self.process(store).primary.take() {
            self.send_packet(link, 1, Packet::Close);
        }
        let port =
            if let LinkRequest::ConnectStore(_) = request { Port::Peer } else { Port::Clients };
        let target = match request {
            LinkRequest::Close => return,
            LinkRequest::Connect(host, port) => Some(
                self.cache.layout.store_at(SocketAddr::new(host.parse().expect("an IP"), port)),
            ),
            LinkRequest::ConnectStore(name) => self.store_named(name),
        };
        match target {
            Some(target) => {
                self.process(store).primary = Some(self.dial_store(End::Store(store), target, port))
            }
            None => self.process(store).primary_inbox.push_back(Packet::Close),
        }
    }

    fn send_reply(&mut self, store: usize, client: ClientId, bytes: Vec<u8>) {
        // The first turn of a primary may acknowledge a write.
        self.check_lease(store);
        // The write counts as acknowledged, even if its client no longer waits for the reply.
        let write = self.link_of(store, client).and_then(|link| self.cache.links.get(&link)?.write);
        if let (Some(write), Some(length)) = (write, super::clients::acknowledged_length(&bytes)) {
            let process = self.cache.stores[store].process.as_ref().expect("the store runs");
            let result =
                self.cache.laws.acknowledge(self.now, store, process.host.probe(), write, length);
            self.check_law(result);
        }
        let is_snapshot = bytes.starts_with(b"REDIS");
        if (is_snapshot || self.rng.below(CONGESTION_ODDS) == 0)
            && !self.process(store).unsent.contains_key(&client)
        {
            let now = self.store_now(store);
            self.process(store).unsent.insert(client, Default::default());
            self.process(store).host.step(now, Input::Sent { client, is_all: false });
            self.plan_store(store, STEP_TIME_MAX, StoreEvent::Writable(client));
        }
        let packets = if is_snapshot { SNAPSHOT_PACKETS } else { 1 };
        // Only a snapshot is slow. The output behind it must be able to catch up.
        let delay_max = if is_snapshot { SNAPSHOT_INTERVAL_MAX } else { STEP_TIME_MAX };
        for packet in bytes.chunks(bytes.len().div_ceil(packets)) {
            self.write_socket(store, client, Packet::Bytes(packet.to_vec()), delay_max);
        }
    }

    fn link_of(&mut self, store: usize, client: ClientId) -> Option<u64> {
        self.process(store)
            .clients
            .iter()
            .find(|(_, known)| **known == client)
            .map(|(link, _)| *link)
    }

    /// In a congested socket, the packet leaves up to `delay_max` after the one before it.
    fn write_socket(
        &mut self,
        store: usize,
        client: ClientId,
        packet: Packet,
        delay_max: Duration,
    ) {
        match self.process(store).unsent.get_mut(&client) {
            Some(unsent) => unsent.push_back((packet, delay_max)),
            None => self.leave_socket(store, client, packet),
        }
    }

    fn leave_socket(&mut self, store: usize, client: ClientId, packet: Packet) {
        let Some(link) = self.link_of(store, client) else { return };
        if let Packet::Close = packet {
            let now = self.store_now(store);
            self.process(store).clients.remove(&link);
            self.process(store).host.step(now, Input::Closed { client, is_too_slow: false });
        }
        self.send_packet(link, 0, packet);
    }

    /// Sends the next packet that waits for a socket.
    pub(super) fn send_rest(&mut self, store: usize, client: ClientId) {
        let now = self.store_now(store);
        let Some(mut unsent) = self.process(store).unsent.remove(&client) else { return };
        let (packet, is_all) = (unsent.pop_front(), unsent.is_empty());
        self.process(store).host.step(now, Input::Sent { client, is_all });
        packet.into_iter().for_each(|(packet, _)| self.leave_socket(store, client, packet));
        if !is_all {
            let (_, delay_max) = unsent[0];
            let delay = self.random_up_to(delay_max);
            self.process(store).unsent.insert(client, unsent);
            self.plan_store(store, delay, StoreEvent::Writable(client));
        }
        self.wake_store(store);
    }
}
