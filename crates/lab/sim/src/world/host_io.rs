//! Events at a machine: starts, incoming messages, jobs of the disk and of worker threads,
//! deadlines, and the outputs of the host.

use crate::{
    clients::{ClientInput, payload},
    history::Event,
    world::{
        ClientMessage, LinkId, MachineEvent, QueuedEvent, Tapped, World, machine::DiskRun,
        network::Endpoint,
    },
};
use base::{Duration, Instant};
use edge::Login;
use host::{
    Arrival, Chunk, DiskDone, DiskLane, Host, QueuedJob, Sending, StartError, StreamId, Work,
};
use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::Arc,
    task::{Poll, Waker},
};

/// Delay of timers on a real machine, minimum and maximum.
const TIMER_LATE: (Duration, Duration) = (Duration::ZERO, Duration::from_micros(1_000));

impl World {
    pub(crate) fn start(&mut self, machine: usize) {
        if self.machines[machine].running.is_some() {
            return;
        }
        match self.machines[machine].start_host(self.now) {
            Ok(()) => {
                self.machines[machine].is_down = false;
                self.record(Event::Up { machine });
                self.start_stores(machine);
            }
            Err(_) if self.machines[machine].power_lost() => self.lose_power(machine),
            Err(StartError::Disk(error)) if self.is_expected(machine, &error) => {
                self.trace.line(self.now, format_args!("m{machine} cannot start: {error}"));
                self.machines[machine].crash(storage::Survivors::All);
                let at = self.now.after(self.random_duration(self.settings.restart));
                self.queue.push(at, QueuedEvent::Machine(machine, MachineEvent::Start));
            }
            Err(error) if self.may_be_damaged(machine) => {
                self.trace.line(self.now, format_args!("m{machine} cannot start: {error}"));
                self.machines[machine].crash(storage::Survivors::All);
                self.restore_disk(machine);
            }
            Err(error) => {
                let text = format!("the host of m{machine} could not start: {error}");
                self.trace.line(self.now, format_args!("{text}"));
                if !self.machines[machine].damage_expected {
                    self.violations.push(text);
                }
            }
        }
    }

    /// Whether the injected faults explain this disk error.
    fn is_expected(&self, machine: usize, error: &storage::Error) -> bool {
        match error {
            storage::Error::Full { .. } => true,
            storage::Error::SyncFailed { .. } => self.machines[machine].halt_expected,
            storage::Error::Corrupt { .. }
            | storage::Error::Damaged { .. }
            | storage::Error::InUse { .. }
            | storage::Error::Outdated
            | storage::Error::Unfinished
            | storage::Error::NotEmpty { .. }
            | storage::Error::Version { .. }
            | storage::Error::Piece { .. }
            | storage::Error::Io { .. } => false,
        }
    }

    /// Host that runs on the machine; `None` if it has stopped or restarted since the start
    /// numbered `generation`.
    pub(crate) fn running_host(&self, machine: usize, generation: u64) -> Option<Arc<Host>> {
        self.machines[machine]
            .host()
            .filter(|_| self.machines[machine].generation == generation)
            .cloned()
    }

    pub(crate) fn wake(&mut self, machine: usize, generation: u64, deadline: Instant) {
        let Some(host) = self.running_host(machine, generation) else { return };
        let running = self.machines[machine].running.as_mut().expect("it has a host");
        if running.wake_for != Some(deadline) {
            return;
        }
        running.wake_for = None;
        self.trace.line(self.now, format_args!("m{machine} wakes"));
        host.wake(self.machines[machine].now(self.now));
    }

    pub(crate) fn run_disk_jobs(
        &mut self,
        machine: usize,
        generation: u64,
        lane: DiskLane,
        jobs: Vec<QueuedJob>,
        took: Duration,
    ) {
        if self.running_host(machine, generation).is_none() {
            return;
        }
        let hung_until = self.machines[machine].disk_hung_until;
        if hung_until > self.now {
            let run = MachineEvent::DiskRun { generation, lane, jobs, took };
            return self.queue.push(hung_until, QueuedEvent::Machine(machine, run));
        }
        let before = self.machines[machine].disk.operations();
        let run = self.machines[machine].run_disk(lane, jobs);
        let operations = self.machines[machine].disk.operations() - before;
        match run {
            DiskRun::Done(done) => {
                let at = self.now.after(took);
                self.trace
                    .line(self.now, format_args!("m{machine} disk does {operations} operations"));
                let done = MachineEvent::DiskDone { generation, lane, done, last: true };
                self.queue.push(at, QueuedEvent::Machine(machine, done));
            }
            DiskRun::PowerLost => self.lose_power(machine),
        }
    }

    pub(crate) fn disk_done(
        &mut self,
        machine: usize,
        generation: u64,
        lane: DiskLane,
        done: Vec<DiskDone>,
        last: bool,
    ) {
        let Some(host) = self.running_host(machine, generation) else { return };
        if last {
            self.machines[machine].running.as_mut().expect("it has a host").disk_busy
                [lane as usize] = false;
        }
        self.trace.line(self.now, format_args!("m{machine} disk done {}", describe_results(&done)));
        host.disk_done(self.machines[machine].now(self.now), lane, done);
    }

    pub(crate) fn work_done(&mut self, machine: usize, generation: u64, work: Work) {
        let Some(host) = self.running_host(machine, generation) else { return };
        self.trace.line(self.now, format_args!("m{machine} work done {work:?}"));
        host.work_done(self.machines[machine].now(self.now), work.run());
    }

    pub(crate) fn receive(&mut self, machine: usize, id: LinkId, message: ClientMessage) {
        let Some(link) = self.client_links.get(&id) else { return };
        let (client, connection) = (link.client, link.connection);
        let now = self.machines[machine].now(self.now);
        match message {
            ClientMessage::Open => match self.machines[machine]
                .host()
                .filter(|host| host.lifecycle.halted().is_none())
                .cloned()
            {
                None => self.send_to_client(id, ClientInput::Closed),
                Some(host) => {
                    let (from, to) = (client_address(client, id), machine_address(machine, 9848));
                    let connection = host.connections.open(now, from, to, Login::Open);
                    self.trace
                        .line(self.now, format_args!("m{machine} opens {connection} of c{client}"));
                    let generation = self.machines[machine].generation;
                    let link = self.client_links.get_mut(&id).expect("just looked up");
                    (link.connection, link.generation) = (Some(connection), generation);
                    self.send_to_client(id, ClientInput::Connected);
                }
            },
            ClientMessage::Arrival(arrival) => {
                let generation = link.generation;
                let (Some(host), Some(connection)) =
                    (self.running_host(machine, generation), connection)
                else {
                    return self.send_to_client(id, ClientInput::Closed);
                };
                self.trace.line(
                    self.now,
                    format_args!("m{machine} <= c{client} {}", describe_arrival(&arrival)),
                );
                if let Arrival::Http { call, .. } = *arrival {
                    self.with_reader(id, |reader, now| reader.arrived(now, call));
                }
                host.deliver(now, connection, *arrival);
            }
            ClientMessage::Close => {
                let generation = link.generation;
                self.client_links.remove(&id);
                if let (Some(host), Some(connection)) =
                    (self.running_host(machine, generation), connection)
                {
                    self.trace.line(self.now, format_args!("m{machine} loses c{client}"));
                    host.close(now, connection, "closed by the client");
                }
            }
        }
    }

    /// Sends to a client. Messages of one connection keep their order.
    pub(crate) fn send_to_client(&mut self, id: LinkId, input: ClientInput) {
        let Some(link) = self.client_links.get(&id) else { return };
        let latency = self.latency(Endpoint::Machine(link.machine), Endpoint::Client(link.client));
        let link = self.client_links.get_mut(&id).expect("just looked up");
        let at = self.now.after(latency).max(link.last_arrival_at_client);
        link.last_arrival_at_client = at;
        self.queue.push(at, QueuedEvent::ToClient { link: id, input });
    }

    /// Processes all outputs of a host after an event.
    pub(crate) fn process_host_outputs(&mut self, machine: usize) {
        let Some(host) = self.machines[machine].host().cloned() else { return };
        self.audit_sessions(machine);
        if let Some(halt) = host.lifecycle.halted() {
            return self.handle_halt(machine, halt.reason);
        }
        self.tap.report(Tapped::NodeRan(machine));
        self.answer_calls(machine, &host);
        self.observe(machine, &host);
        self.audit_views(machine, &host);
        self.audit_invariants(machine, |_| host.check_invariants());
        self.record_ready(machine, &host);
        self.deliver_replies(machine, &host);
        self.transmit_datagrams(machine, &host);
        self.process_peer_outputs(machine, &host);
        self.pass_accounts(machine, &host);
        self.pass_orders(machine, &host);
        for lane in DiskLane::ALL {
            self.take_disk_jobs(machine, lane, &host);
        }
        while let Some(work) = host.work.take() {
            let at = self.now.after(self.random_duration(self.settings.work));
            let generation = self.machines[machine].generation;
            self.queue.push(
                at,
                QueuedEvent::Machine(machine, MachineEvent::WorkDone { generation, work }),
            );
        }
        for check in host.checks.take() {
            self.start_check(machine, &check);
        }
        self.schedule_wake(machine, &host);
    }

    pub(crate) fn checked(&mut self, machine: usize, generation: u64, id: u64, healthy: bool) {
        if let Some(host) = self.running_host(machine, generation) {
            host.checked(self.machines[machine].now(self.now), id, healthy);
        }
    }

    fn record_ready(&mut self, machine: usize, host: &Arc<Host>) {
        let running = self.machines[machine].running.as_mut().expect("it has a host");
        if !running.ready && host.lifecycle.is_ready() {
            running.ready = true;
            self.record(Event::Ready { machine });
            self.scan(machine, host);
        }
    }

    fn handle_halt(&mut self, machine: usize, reason: String) {
        // The host may stop by itself only after a failed fsync, on a damaged disk, or if another
        // node has lost its disk during the bootstrap. No fault excuses a panic.
        let has_panicked = reason.contains("broken invariant");
        let failed =
            self.machines[machine].halt_expected && reason.contains("could not be made durable");
        let damage_found = !failed && self.may_be_damaged(machine) && !has_panicked;
        let abandoned = reason.contains("lost its data") && self.has_lost_founder(machine);
        let removed = self.machines[machine].removal_expected && reason.contains("removed");
        let refused = self.machines[machine].refusal_expected && reason.contains("cache settings");
        let is_expected = failed
            || refused
            || damage_found
            || abandoned
            || removed
            || self.machines[machine].damage_expected;
        if has_panicked || !is_expected {
            self.violations.push(format!("the host of m{machine} halted: {reason}"));
        }
        self.record(Event::Halted { machine, reason });
        // Messages that were sent before the halt still arrive.
        self.kill_process(machine);
        if damage_found {
            self.restore_disk(machine);
        }
    }

    /// Whether another machine got an empty disk while this machine has never been ready. A
    /// bootstrap that included the lost node id cannot complete, so the other nodes of that
    /// bootstrap take new ids and restart.
    fn has_lost_founder(&self, machine: usize) -> bool {
        let events = || self.history.iter().map(|(_, event)| event);
        let was_ready = events()
            .any(|event| matches!(event, Event::Ready { machine: ready } if *ready == machine));
        let founder_lost = events().any(
            |event| matches!(event, Event::DiskReplaced { machine: other } if *other != machine),
        );
        founder_lost && !was_ready
    }

    fn deliver_replies(&mut self, machine: usize, host: &Arc<Host>) {
        let generation = self.machines[machine].generation;
        let open: Vec<_> = self
            .client_links
            .iter()
            .filter(|(_, link)| link.machine == machine && link.generation == generation)
            .filter_map(|(id, link)| Some((*id, link.connection?)))
            .collect();
        let now = self.machines[machine].now(self.now);
        for (id, connection) in open {
            while let Some(sending) = host.connections.take_sending(connection) {
                match sending {
                    Sending::Unary { call, payload, .. } => {
                        self.send_to_client(id, ClientInput::Unary { call, payload });
                    }
                    Sending::Http { call, response, .. } => {
                        self.with_reader(id, |reader, now| reader.answered(now, call, &response));
                        self.send_to_client(id, ClientInput::Http { call, response });
                    }
                    Sending::Events { .. } | Sending::Store(_) => {
                        unreachable!("no simulated SDK requests events or uses the cache")
                    }
                    Sending::Close | Sending::Abort => {
                        let client = self.client_links[&id].client;
                        self.trace.line(self.now, format_args!("m{machine} closes c{client}"));
                        self.record_lost_connection(id);
                        self.send_to_client(id, ClientInput::Closed);
                        host.close(now, connection, "closed by the session");
                        self.client_links.get_mut(&id).expect("it is open").connection = None;
                    }
                }
            }
            let waker = Waker::noop();
            while let Poll::Ready(Some(chunk)) =
                host.poll_stream(now, connection, StreamId::Grpc, waker)
            {
                match chunk {
                    Chunk::Payload(payload) => {
                        if payload::kind(&payload) == "ConnectResetRequest" {
                            let client = self.client_links[&id].client;
                            self.record(Event::AskedToMove { client, machine });
                        }
                        self.send_to_client(id, ClientInput::Stream(payload))
                    }
                    // The connection closes next.
                    Chunk::Success => {}
                    Chunk::Bytes(_) => unreachable!("the gRPC stream carries payloads"),
                }
            }
        }
    }

    /// Schedules the queued jobs of a disk worker, unless it is busy.
    fn take_disk_jobs(&mut self, machine: usize, lane: DiskLane, host: &Arc<Host>) {
        let running = self.machines[machine].running.as_mut().expect("it has a host");
        if running.disk_busy[lane as usize] {
            return;
        }
        let jobs = host.disk.take(lane);
        if jobs.is_empty() {
            return;
        }
        running.disk_busy[lane as usize] = true;
        let generation = self.machines[machine].generation;
        let early = self.machines[machine].early_results(&jobs);
        if !early.is_empty() {
            let done = MachineEvent::DiskDone { generation, lane, done: early, last: false };
            self.queue.push(self.now, QueuedEvent::Machine(machine, done));
        }
        // The disk time has two parts, so that a crash can occur before the jobs run, or between
        // the jobs and the delivery of their results.
        let mut wait = self.disk_time(machine) / 2;
        if jobs.iter().any(|job| matches!(job, QueuedJob::Node(node::DiskJob::Checkpoint))) {
            wait += self.random_duration(self.settings.checkpoint);
        }
        let took = self.disk_time(machine) / 2;
        if let Some(duration) = self.machines[machine].disk_time {
            self.record(Event::DiskStalled { machine, duration });
        }
        let run = MachineEvent::DiskRun { generation, lane, jobs, took };
        self.queue.push(self.now.after(wait), QueuedEvent::Machine(machine, run));
    }

    /// Draws the time for one batch of disk jobs.
    pub(crate) fn disk_time(&mut self, machine: usize) -> Duration {
        self.machines[machine].disk_time.unwrap_or_else(|| self.random_duration(self.settings.disk))
    }

    fn schedule_wake(&mut self, machine: usize, host: &Arc<Host>) {
        let deadline = host.timers.deadline();
        let running = self.machines[machine].running.as_mut().expect("it has a host");
        if deadline == running.wake_for {
            return;
        }
        running.wake_for = deadline;
        if let Some(deadline) = deadline {
            let late = self.random_duration(TIMER_LATE);
            let at = self.machines[machine].world_time(deadline).max(self.now).after(late);
            let generation = self.machines[machine].generation;
            self.queue.push(
                at,
                QueuedEvent::Machine(machine, MachineEvent::Wake { generation, deadline }),
            );
        }
    }
}

pub(crate) fn machine_address(machine: usize, port: u16) -> SocketAddr {
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 1, 0, machine as u8 + 1)), port)
}

/// Address of a client. Each connection has its own port.
fn client_address(client: usize, link: LinkId) -> SocketAddr {
    let ip = Ipv4Addr::new(10, 0, client as u8, 1);
    SocketAddr::new(ip.into(), 40_000 + (link % 20_000) as u16)
}

fn describe_arrival(arrival: &Arrival) -> String {
    match arrival {
        Arrival::Http { call, request, .. } => {
            format!("{} {} {}", call.0, request.method(), request.uri())
        }
        Arrival::Unary { call, payload, .. } => format!("{} {}", call.0, payload::shown(payload)),
        Arrival::StreamOpened => "opens its stream".to_owned(),
        Arrival::StreamPayload(payload) => format!("~ {}", payload::shown(payload)),
        Arrival::StreamClosed => "ends its stream".to_owned(),
        Arrival::Dropped(call) => format!("{} dropped", call.0),
        Arrival::CacheAccount(_) | Arrival::WatchAccess => "asks for accounts".to_owned(),
    }
}

fn describe_results(done: &[DiskDone]) -> String {
    let descriptions: Vec<String> = done
        .iter()
        .map(|done| match done {
            DiskDone::Persisted(id) => format!("persisted {id:?}"),
            DiskDone::Appended(bytes) => format!("appended {bytes} bytes"),
            DiskDone::Next(job) => format!("passed on to {:?}", job.lane()),
            DiskDone::Expired(index) => format!("expired {index}"),
            DiskDone::IdentityKept => "identity kept".to_owned(),
            DiskDone::Snapshot(done) => format!("{done:?}"),
            DiskDone::Backup(opened) => format!("{opened:?}"),
            DiskDone::Checkpointed(index) => format!("checkpointed {index}"),
            DiskDone::Loaded { id, rows } => {
                format!("loaded {id}: {:?}", rows.as_ref().map(Vec::len))
            }
            DiskDone::Piece { rows, next } => {
                format!("{} rows of the tables, last {}", rows.len(), next.is_none())
            }
            DiskDone::WarmStartBroken => "warm-start snapshot broken".to_owned(),
            DiskDone::Full(full) => format!("full {full}"),
            DiskDone::Failed(why) => format!("failed: {why}"),
        })
        .collect();
    descriptions.join(", ")
}
