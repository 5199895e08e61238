//! Requests and timers of the clients.

use crate::{
    client::{KEYS, Reply, Write},
    network::{Packet, Port},
    world::{Event, World},
};
use base::Duration;

/// Time after which a client stops waiting for a reply.
const TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum interval between two writes of a client.
const INTERVAL_MAX: Duration = Duration::from_millis(40);

impl World {
    /// Wakes a client after `delay`. Replaces the client's previous timer.
    pub fn set_timer(&mut self, client: usize, delay: Duration) {
        self.clients[client].timer += 1;
        let timer = self.clients[client].timer;
        self.schedule(self.now.after(delay), Event::Client { client, timer });
    }

    pub fn wake_client(&mut self, client: usize, timer: u64) {
        if self.clients[client].timer != timer {
            return;
        }
        if let Some((_, connection, _)) = self.clients[client].request {
            self.clients[client].close(connection);
            self.send_from(self.machines.len() + client, connection, Packet::Close);
        }
        if self.has_ended {
            return;
        }
        self.last_write += 1;
        let key = self.rng.below(KEYS as u64) as usize;
        self.request(client, Write { key, number: self.last_write });
    }

    /// Sends a write to the machine that owns its key, or to a random machine if the client does not know the owner.
    fn request(&mut self, client: usize, write: Write) {
        let any = self.rng.below(self.machines.len() as u64) as usize;
        let target = self.clients[client].owners.get(&write.key).copied().unwrap_or(any);
        let connection = match self.clients[client].connections.get(&target) {
            Some(connection) => *connection,
            None => {
                let connection = self.connect(self.machines.len() + client, target, Port::Store);
                self.clients[client].connections.insert(target, connection);
                connection
            }
        };
        self.clients[client].request = Some((write, connection, self.now));
        self.connections[connection].write = Some(write);
        self.send(connection, 1, Packet::Bytes(write.command()));
        self.set_timer(client, TIMEOUT);
    }

    pub fn deliver_to_client(&mut self, client: usize, connection: usize, packet: Packet) {
        let bytes = match packet {
            Packet::Open => return,
            Packet::Bytes(bytes) => bytes,
            Packet::Close => {
                let waits =
                    self.clients[client].request.is_some_and(|(_, used, _)| used == connection);
                self.clients[client].close(connection);
                if waits {
                    self.set_timer(client, INTERVAL_MAX);
                }
                return;
            }
        };
        let Some((write, reply)) = self.clients[client].receive(connection, &bytes) else { return };
        match reply {
            Reply::Moved => self.request(client, write),
            Reply::Confirmed | Reply::Refused => {
                let pause = self.random(INTERVAL_MAX);
                self.set_timer(client, pause);
            }
        }
    }
}
