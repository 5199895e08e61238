//! Delivery of packets to machines and clients.

use crate::{
    network::{Connection, End, Packet, Port},
    world::{Event, World},
};
use base::Duration;
use std::hash::Hash;
use testkit::RETRANSMISSION;

const LATENCY_MAX: Duration = Duration::from_millis(2);

impl World {
    /// Creates a connection end for the current process of a machine, or for a client. `node` counts the machines
    /// first, then the clients.
    fn end(&self, node: usize) -> End {
        let generation = self.machines.get(node).map_or(0, |machine| machine.generation);
        End { node, generation }
    }

    /// Opens a connection. [`Packet::Open`] or [`Packet::Close`] follows.
    pub fn connect(&mut self, node: usize, target: usize, port: Port) -> usize {
        let ends = [self.end(node), End { node: target, generation: 0 }];
        self.connections.push(Connection::new(port, ends));
        let connection = self.connections.len() - 1;
        self.send(connection, 1, Packet::Open);
        connection
    }

    /// Sends a packet to an end of a connection.
    pub fn send(&mut self, connection: usize, end: usize, packet: Packet) {
        let delay = Duration::from_micros(100) + self.random(LATENCY_MAX);
        let arrival = self.connections[connection].packets[end].send(self.now.after(delay), packet);
        self.schedule(arrival, Event::Deliver { connection, end });
    }

    /// Sends a packet to the other end.
    pub fn send_from(&mut self, node: usize, connection: usize, packet: Packet) {
        let end = usize::from(self.connections[connection].ends[0].node == node);
        self.send(connection, end, packet);
    }

    pub fn deliver(&mut self, connection: usize, end: usize) {
        let Connection { port, ends, is_closed, .. } = self.connections[connection];
        let (receiver, sender) = (ends[end], ends[1 - end]);
        let retry = Event::Deliver { connection, end };
        if is_closed {
            return;
        }
        if self.cuts.between(receiver.node, sender.node) {
            return self.schedule(self.now.after(RETRANSMISSION), retry);
        }
        let Some(machine) = self.machines.get(receiver.node) else {
            if let Some(packet) = self.take_packet(connection, end) {
                self.deliver_to_client(receiver.node - self.machines.len(), connection, packet);
            }
            return;
        };
        if port == Port::Bus && machine.bus_stopped_until > self.now {
            return self.schedule(machine.bus_stopped_until, retry);
        }
        if machine.is_off {
            return self.schedule(self.now.after(RETRANSMISSION), retry);
        }
        let is_new = end == 1 && receiver.generation == 0;
        if machine.process.is_none() || !is_new && machine.generation != receiver.generation {
            self.refuse(connection, end);
            return;
        }
        self.connections[connection].ends[end].generation = machine.generation;
        let Some(packet) = self.take_packet(connection, end) else { return };
        match port {
            Port::Bus => self.deliver_to_bus(receiver.node, connection, end, packet),
            Port::Store => {
                let is_accepted = matches!(packet, Packet::Open) && end == 1;
                let process = self.machines[receiver.node].process.as_mut().expect("it runs");
                process.inbox.push_back((connection, packet));
                if is_accepted {
                    self.send(connection, 0, Packet::Open);
                }
                self.wake_store(receiver.node);
            }
        }
    }

    /// Drops a packet whose receiving process no longer exists, and replies with `Packet::Close`.
    fn refuse(&mut self, connection: usize, end: usize) {
        let packet = self.connections[connection].packets[end].receive();
        if !matches!(packet, Some(Packet::Close) | None) {
            self.send(connection, 1 - end, Packet::Close);
        }
    }

    fn take_packet(&mut self, connection: usize, end: usize) -> Option<Packet> {
        let connection = &mut self.connections[connection];
        let packet = connection.packets[end].receive()?;
        connection.is_closed |= matches!(packet, Packet::Close);
        (self.now, &packet).hash(&mut self.trace);
        Some(packet)
    }

    /// Starts the process of a machine.
    pub fn start(&mut self, machine: usize) {
        self.machines[machine].start(self.now);
        self.carry_out(machine);
        self.wake_store(machine);
    }

    /// Ends the process of a machine. Its connections are closed, unless the power has failed.
    pub fn kill(&mut self, machine: usize, is_power_failure: bool) {
        self.machines[machine].kill(is_power_failure);
        if is_power_failure {
            return;
        }
        let generation = self.machines[machine].generation;
        for connection in 0..self.connections.len() {
            let Connection { ends, is_closed, .. } = self.connections[connection];
            let dead = End { node: machine, generation };
            if let Some(end) = ends.iter().position(|end| *end == dead).filter(|_| !is_closed) {
                self.send(connection, 1 - end, Packet::Close);
            }
        }
    }
}
