//! The thread of a store. A *turn* is one iteration of its event loop, with the same steps as in the server. The thread
//! can be suspended before any step.

use crate::{
    network::{Packet, Port},
    planted::PlantedBug,
    process::Mail,
    world::{Event, World},
};
use base::{Duration, Instant};
use keyspace::ClientId;
use store::{FullSync, LinkRequest};

/// Maximum duration of a step.
const STEP_TIME_MAX: Duration = Duration::from_micros(100);
/// Maximum interval between two parts of the RDB snapshot in a full sync.
const PART_INTERVAL_MAX: Duration = Duration::from_millis(200);
/// Number of parts in which a full sync sends the RDB snapshot.
const FILE_PARTS: usize = 8;
const NEVER: Instant = Instant::from_nanos(u64::MAX);

/// A part of a turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    /// Reads the clock and the messages of the bus.
    Begin,
    /// Runs the commands from clients and from the primary's replication stream.
    Receive,
    /// Writes the log, and passes it to the replicas.
    Write,
    /// Checks the write lease again.
    Confirm,
    /// Sends the replies.
    Send,
}

impl World {
    /// Schedules a turn, unless a turn is in progress.
    pub fn wake_store(&mut self, machine: usize) {
        let time = self.now.after(self.random(STEP_TIME_MAX));
        if self.process(machine).next_turn.is_none_or(|next| next > time) {
            self.begin_turn_at(machine, time);
        }
    }

    fn begin_turn_at(&mut self, machine: usize, time: Instant) {
        if self.process(machine).is_in_turn {
            return;
        }
        self.process(machine).next_turn = Some(time);
        let generation = self.machines[machine].generation;
        self.schedule(time, Event::Turn { machine, generation, step: Step::Begin });
    }

    pub fn turn(&mut self, machine: usize, generation: u64, step: Step) {
        let (now, state) = (self.now, &mut self.machines[machine]);
        let Some(process) = state.process.as_mut().filter(|_| state.generation == generation)
        else {
            return;
        };
        if step == Step::Begin && (process.is_in_turn || process.next_turn != Some(now)) {
            return;
        }
        // From `Step::Write` on, a planned pause is postponed to a turn with input, because it would test nothing in an
        // idle turn.
        let is_affected = step < Step::Write || process.has_input;
        let stop = state.stops_at.take_if(|(point, _)| *point == step && is_affected);
        if let Some((_, duration)) = stop {
            if self.bug == Some(PlantedBug::ClockStopsInPause) {
                process.boot = process.boot.after(duration);
            }
            state.stop(now, duration);
        }
        let resumed = state.store_stopped_until;
        if resumed > now {
            if step == Step::Begin {
                self.process(machine).next_turn = Some(resumed);
            }
            return self.schedule(resumed, Event::Turn { machine, generation, step });
        }
        self.process(machine).is_in_turn = true;
        let next = match step {
            Step::Begin => {
                self.begin_turn(machine);
                Step::Receive
            }
            Step::Receive => {
                self.receive(machine);
                Step::Write
            }
            Step::Write => {
                self.write_log(machine);
                Step::Confirm
            }
            Step::Confirm => {
                self.confirm_writes(machine);
                Step::Send
            }
            Step::Send => return self.end_turn(machine),
        };
        let time = now.after(self.random(STEP_TIME_MAX));
        self.schedule(time, Event::Turn { machine, generation, step: next });
    }

    fn begin_turn(&mut self, machine: usize) {
        let now = self.now;
        let process = self.process(machine);
        process.clients.begin_turn(process.clock(now));
        (process.turn_began, process.has_input) = (process.clock(now).instant, false);
        while let Some(mail) = process.mail.pop_front() {
            match mail {
                Mail::Bus(output) => {
                    process.has_new_stream |= output == slots::Output::Lead;
                    process.clients.follow_bus(output);
                }
                Mail::Report => process.clients.report_to_cluster(),
            }
        }
    }

    fn receive(&mut self, machine: usize) {
        while let Some((connection, packet)) = self.process(machine).inbox.pop_front() {
            let process = self.process(machine);
            process.has_input = true;
            let is_primary = process.primary == Some(connection);
            let client = process.connections.get(&connection).copied();
            match (packet, client) {
                (Packet::Open, _) if is_primary => process.clients.open_link(),
                (Packet::Bytes(bytes), _) if is_primary => {
                    process.clients.receive_from_primary(&bytes);
                }
                (Packet::Close, _) if is_primary => {
                    process.primary = None;
                    process.clients.end_link("it has closed the connection");
                }
                (Packet::Open, None) => {
                    let client = process.clients.connect("10.0.0.99:1", "10.0.0.1:6379");
                    process.connections.insert(connection, client);
                }
                (Packet::Bytes(bytes), Some(client)) => process.clients.receive(client, &bytes),
                (Packet::Close, Some(client)) => {
                    process.connections.remove(&connection);
                    process.transfers.remove(&client);
                    process.clients.disconnect(client);
                }
                // This process has already closed the connection.
                _ => {}
            }
        }
        self.process(machine).run_order();
        self.carry_out(machine);
        self.serve_primary(machine);
    }

    /// Opens or closes the connection to the primary at the store's request, and sends the store's output on it.
    fn serve_primary(&mut self, machine: usize) {
        while let Some(request) = self.process(machine).clients.take_link_request() {
            if let Some(connection) = self.process(machine).primary.take() {
                self.send_from(machine, connection, Packet::Close);
            }
            if let LinkRequest::Connect(host, _) = request {
                let target = host.strip_prefix("10.0.0.").and_then(|last| last.parse().ok());
                let target: usize = target.expect("the address of a machine");
                let connection = self.connect(machine, target - 1, Port::Store);
                self.process(machine).primary = Some(connection);
            }
        }
        let mut output = Vec::new();
        self.process(machine).clients.take_link_output(&mut output);
        if let Some(connection) = self.process(machine).primary.filter(|_| !output.is_empty()) {
            self.send_from(machine, connection, Packet::Bytes(output));
        }
    }

    fn write_log(&mut self, machine: usize) {
        let state = &mut self.machines[machine];
        let process = state.process.as_mut().expect("the process runs");
        process.ask_stream();
        let written = state.disk.write(&mut process.clients, self.bug);
        if process.has_new_stream {
            process.written = written;
        } else if let Some(offset) = written {
            state.disk.position.offset = offset;
        }
        self.begin_files(machine);
    }

    /// Creates the RDB snapshot for each replica that begins a full sync.
    fn begin_files(&mut self, machine: usize) {
        let process = self.process(machine);
        while let Some(FullSync { client, mut snapshot, mark }) = process.clients.begin_full_sync()
        {
            let file: Vec<u8> = std::iter::from_fn(|| snapshot.next_part()).flatten().collect();
            let parts = file.chunks(file.len().div_ceil(FILE_PARTS)).map(<[u8]>::to_vec);
            process.transfers.insert(client, parts.chain([mark.into_bytes()]).collect());
        }
    }

    fn confirm_writes(&mut self, machine: usize) {
        let (now, is_unchecked) = (self.now, self.has(PlantedBug::LeaseUncheckedAfterPause));
        let process = self.process(machine);
        let clock = if is_unchecked { process.turn_began } else { process.clock(now).instant };
        process.clients.confirm_writes(clock);
        process.confirmed_at = now;
    }

    fn end_turn(&mut self, machine: usize) {
        let state = &mut self.machines[machine];
        let process = state.process.as_mut().expect("the process runs");
        let outputs = process.read_outputs(&mut state.disk);
        if let Some(former) = process.former.take() {
            let content = process.content();
            self.laws.check_stream(machine, &state.disk.position, former, &content);
        }
        for (client, output) in outputs {
            self.send_output(machine, client, output);
        }
        self.send_files(machine);
        let process = self.process(machine);
        process.is_in_turn = false;
        let deadline = process.clients.deadline().map(|time| process.true_time(time));
        let has_work = !process.mail.is_empty() || !process.inbox.is_empty();
        let has_files = !process.transfers.is_empty();
        process.next_turn = None;
        let mut time = if has_work { self.now } else { deadline.unwrap_or(NEVER).max(self.now) };
        if has_files {
            time = time.min(self.now.after(self.random(PART_INTERVAL_MAX)));
        }
        // The virtual time must advance, even if the store has a deadline in the past.
        let earliest = self.now.after(Duration::from_micros(1));
        self.begin_turn_at(machine, time.max(earliest));
    }

    fn send_output(&mut self, machine: usize, client: ClientId, output: Vec<u8>) {
        let process = self.process(machine);
        let found = process.connections.iter().find(|(_, known)| **known == client);
        let Some(connection) = found.map(|(connection, _)| *connection) else { return };
        if output.is_empty() {
            process.connections.remove(&connection);
            process.transfers.remove(&client);
            process.clients.disconnect(client);
            return self.send_from(machine, connection, Packet::Close);
        }
        let is_lost = self.has(PlantedBug::StreamPartLost)
            && self.process(machine).clients.is_replica(client)
            && output.starts_with(b"*")
            && self.rng.below(100) == 0;
        let is_first = self.process(machine).new_replicas.remove(&client);
        if is_lost || is_first && self.has(PlantedBug::FullSyncMissesWrites) {
            return;
        }
        if is_first && self.has(PlantedBug::FullSyncRepeatsWrites) {
            self.send_from(machine, connection, Packet::Bytes(output.clone()));
        }
        // The write counts as confirmed, even if the client no longer waits for the reply.
        let write = self.connections[connection].write.filter(|_| output.starts_with(b":"));
        if let Some(write) = write {
            let confirmed_at = self.process(machine).confirmed_at;
            let position = &self.machines[machine].disk.position;
            self.laws.confirm(write, machine, position, confirmed_at);
        }
        self.send_from(machine, connection, Packet::Bytes(output));
    }

    /// Sends the next part of the RDB snapshot to each replica in a full sync.
    fn send_files(&mut self, machine: usize) {
        let process = self.process(machine);
        let mut parts = Vec::new();
        process.transfers.retain(|client, file| {
            parts.extend(file.pop_front().map(|part| (*client, part)));
            if file.is_empty() {
                process.clients.end_full_sync(*client);
            }
            !file.is_empty()
        });
        for (client, part) in parts {
            self.send_output(machine, client, part);
            let process = self.process(machine);
            if !process.transfers.contains_key(&client) {
                process.new_replicas.insert(client);
            }
        }
    }
}
