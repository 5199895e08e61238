//! Simulates the server's task that connects the cluster bus of a store to the network, the disk and the store.

use crate::{
    machine::{NODE_TIMEOUT, address},
    network::{Packet, Port},
    planted::PlantedBug,
    process::{Mail, Process},
    world::{Event, World},
};
use base::Now;
use slots::{Bus, Message, Output};

impl World {
    pub fn process(&mut self, machine: usize) -> &mut Process {
        self.machines[machine].process.as_mut().expect("the process runs")
    }

    pub fn tick(&mut self, machine: usize, generation: u64) {
        let (now, state) = (self.now, &mut self.machines[machine]);
        let Some(process) = state.process.as_mut().filter(|_| state.generation == generation)
        else {
            return;
        };
        if process.next_tick != Some(now) {
            return;
        }
        if state.bus_stopped_until > now {
            let resumed = state.bus_stopped_until;
            process.next_tick = Some(resumed);
            return self.schedule(resumed, Event::Tick { machine, generation });
        }
        let clock = process.clock(now);
        process.bus.tick(clock);
        process.next_tick = None;
        let is_urgent = process.bus.step(|bus| bus.needs_report());
        if process.next_report <= clock.instant || is_urgent {
            process.next_report = clock.instant.after(NODE_TIMEOUT / 8);
            process.mail.push_back(Mail::Report);
            self.wake_store(machine);
        }
        self.carry_out(machine);
    }

    /// Passes an event to the bus of a machine.
    fn step_bus<R>(&mut self, machine: usize, step: impl FnOnce(&mut Bus, Now) -> R) -> R {
        let now = self.now;
        let process = self.process(machine);
        let clock = process.clock(now);
        let result = process.bus.step(|bus| step(bus, clock));
        self.carry_out(machine);
        result
    }

    /// Carries out all outputs of a bus in order.
    pub fn carry_out(&mut self, machine: usize) {
        loop {
            let pending = self.process(machine).bus.take_outputs();
            if pending.outputs.is_empty() {
                if self.process(machine).bus.carried_out(pending.commands) {
                    self.wake_store(machine);
                }
                break;
            }
            for output in pending.outputs {
                self.carry_out_one(machine, output);
            }
        }
        let (now, generation) = (self.now, self.machines[machine].generation);
        let process = self.process(machine);
        let deadline = process.true_time(process.bus.step(|bus| bus.deadline())).max(now);
        if process.next_tick != Some(deadline) {
            process.next_tick = Some(deadline);
            self.schedule(deadline, Event::Tick { machine, generation });
        }
    }

    fn carry_out_one(&mut self, machine: usize, output: Output) {
        match output {
            Output::Save { text, sync } => {
                let is_late = self.has(PlantedBug::VoteNotDurable);
                let disk = &mut self.machines[machine].disk;
                if sync && !is_late {
                    disk.nodes.clone_from(&text);
                }
                disk.nodes_cached = text;
            }
            Output::Connect { link, address: target } => {
                let target = (0..self.machines.len()).find(|other| address(*other) == target.ip());
                let target = target.expect("all announced addresses exist");
                let connection = self.connect(machine, target, Port::Bus);
                self.process(machine).links.insert(link, connection);
            }
            Output::Disconnect(link) => {
                if let Some(connection) = self.process(machine).links.remove(&link) {
                    self.send_from(machine, connection, Packet::Close);
                }
            }
            Output::Send { link, frame } => {
                if let Some(connection) = self.process(machine).links.get(&link).copied() {
                    self.laws.check_vote(&frame, &self.machines[machine].disk.nodes);
                    let frame = self.falsify(machine, &frame);
                    self.send_from(machine, connection, Packet::Bytes(frame));
                }
            }
            Output::Log(_, text) => self.log(format_args!("{machine}: {text}")),
            for_store => {
                if for_store == Output::Lead {
                    self.laws.promotions.insert(machine, self.now);
                }
                if self.is_lost(&for_store) {
                    return;
                }
                if for_store == Output::SlotMapChanged {
                    self.process(machine).bus.publish_slot_map();
                }
                self.process(machine).mail.push_back(Mail::Bus(for_store));
                self.wake_store(machine);
            }
        }
    }

    pub fn deliver_to_bus(
        &mut self,
        machine: usize,
        connection: usize,
        end: usize,
        packet: Packet,
    ) {
        let links = &self.process(machine).links;
        let link = links.iter().find(|(_, known)| **known == connection).map(|(link, _)| *link);
        match (packet, link) {
            (Packet::Open, None) if end == 1 => {
                let peer = address(self.connections[connection].ends[0].node);
                let now = self.now;
                let process = self.process(machine);
                let clock = process.clock(now);
                let link = process.bus.step(|bus| bus.link_accepted(clock, peer, address(machine)));
                process.links.insert(link, connection);
                self.carry_out(machine);
                self.send(connection, 0, Packet::Open);
            }
            (Packet::Open, Some(link)) => {
                self.step_bus(machine, |bus, now| bus.link_opened(now, link))
            }
            (Packet::Bytes(frame), Some(link)) => {
                let message = Message::decode(&frame).expect("own messages are valid");
                self.step_bus(machine, |bus, now| bus.receive(now, link, message));
            }
            (Packet::Close, Some(link)) => {
                self.process(machine).links.remove(&link);
                self.step_bus(machine, |bus, now| bus.link_closed(now, link));
            }
            // This end has already closed the connection.
            (_, None) => {}
        }
    }
}
