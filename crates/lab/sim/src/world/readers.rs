//! Readers with named consistency levels. The world shows them both ends of a request at the host,
//! because the time in the network counts for neither budget nor staleness.

use crate::{
    clients::{Client, Reader, Servers},
    world::{LinkId, World},
};
use base::{Duration, Instant};

impl World {
    /// Adds a reader of the keys of all config clients so far. `pause` is the mean time between two
    /// reads.
    pub(crate) fn add_reader(&mut self, pause: Duration) {
        let (index, machines) = (self.clients.len(), self.machines.len());
        let (servers, keys) = (Servers::new(machines, index), self.keys.iter().cloned().collect());
        let reader = Reader::new(self.now, self.rng.fork(), servers, keys, pause);
        self.add_at(index % machines, Client::Reader(Box::new(reader)));
    }

    /// Calls the client of a connection, if it is a reader.
    pub(super) fn with_reader(&mut self, link: LinkId, f: impl FnOnce(&mut Reader, Instant)) {
        let Some(index) = self.client_links.get(&link).map(|link| link.client) else { return };
        if matches!(self.clients[index].client, Client::Reader(_)) {
            self.with_client(index, |client, now| {
                if let Client::Reader(reader) = client {
                    f(reader, now);
                }
            });
        }
    }
}
