//! UDP between a machine and its clients. Datagrams can be lost or reordered.

use crate::{
    clients::UDP_PORT,
    world::{ClientEntry, MachineEvent, QueuedEvent, World, network::Endpoint},
};
use bytes::Bytes;
use host::{Datagram, Host};
use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::Arc,
};

/// One in this many datagrams is lost.
const LOST_ONE_IN: u64 = 8;

impl World {
    /// Sends the host's datagrams to its subscribers.
    pub(crate) fn transmit_datagrams(&mut self, machine: usize, host: &Arc<Host>) {
        while let Some(Datagram { to, bytes }) = host.udp.take_datagram() {
            let IpAddr::V4(ip) = to.ip() else { continue };
            let client = usize::from(ip.octets()[2]);
            let event = QueuedEvent::DatagramToClient { machine, client, bytes };
            self.transmit(Endpoint::Machine(machine), Endpoint::Client(client), event);
        }
    }

    pub(crate) fn send_datagram(&mut self, client: usize, bytes: Bytes) {
        let ip = Ipv4Addr::new(10, 0, client as u8, 1);
        let from = SocketAddr::new(ip.into(), UDP_PORT);
        let machine = self.clients[client].machine;
        let event = QueuedEvent::Machine(machine, MachineEvent::Datagram { from, bytes });
        self.transmit(Endpoint::Client(client), Endpoint::Machine(machine), event);
    }

    fn transmit(&mut self, from: Endpoint, to: Endpoint, event: QueuedEvent) {
        if self.rng.below(LOST_ONE_IN) > 0 && self.network.passes(from, to) {
            let at = self.now.after(self.latency(from, to));
            self.queue.push(at, event);
        }
    }

    pub(crate) fn receive_datagram(&mut self, machine: usize, from: SocketAddr, bytes: Bytes) {
        if let Some(host) = self.machines[machine].host().cloned() {
            let text = String::from_utf8_lossy(&bytes);
            self.trace.line(self.now, format_args!("m{machine} <= {from} {text}"));
            host.datagram(self.machines[machine].now(self.now), from, bytes);
        }
    }

    pub(crate) fn deliver_datagram(&mut self, machine: usize, client: usize, bytes: &Bytes) {
        // A client accepts datagrams only from the machine that it currently uses.
        let listens = |entry: &ClientEntry| entry.alive && entry.machine == machine;
        if self.clients.get(client).is_some_and(listens) {
            let length = bytes.len();
            self.trace.line(self.now, format_args!("c{client} <~ a datagram of {length} bytes"));
            self.with_client(client, |client, now| client.datagram(now, bytes));
        }
    }
}
