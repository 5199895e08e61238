//! A store in memory, with virtual time.

use super::Server;
use base::{Duration, Now, Rng};
use keyspace::ClientId;
use std::collections::BTreeMap;
use store::{Facts, Input, Output, Setup, StoreHost};

pub struct Trine {
    store: StoreHost,
    ids: BTreeMap<char, ClientId>,
    now: Now,
    received: BTreeMap<char, Vec<u8>>,
}

impl Trine {
    pub fn new() -> Self {
        let now = Now::START.after(Duration::from_secs(1_700_000_000));
        let facts = Facts {
            port: 7010,
            redis_version: "7.4.0",
            version: "0.1.0",
            answers_as_cluster: true,
            ..Facts::default()
        };
        let store =
            StoreHost::new(now, Rng::from_seed([1; 32]), Setup { facts, ..Setup::default() });
        Self { store, ids: BTreeMap::new(), now, received: BTreeMap::new() }
    }

    fn turn(&mut self, input: Input<'_>) {
        self.store.step(self.now, input);
        while let Some(output) = self.store.poll(self.now.instant) {
            let (client, bytes) = match &output {
                Output::Send(client, reply) => (client, reply.bytes()),
                Output::Close(client) => (client, &[][..]),
                _ => continue,
            };
            let name = self.ids.iter().find(|(_, id)| *id == client).map(|(name, _)| *name);
            self.received.entry(name.unwrap_or('?')).or_default().extend(bytes);
        }
    }
}

impl Server for Trine {
    fn send(&mut self, client: char, line: &str) {
        let connect = || self.store.connect(self.now, "127.0.0.1:50000", "127.0.0.1:7010");
        let id = *self.ids.entry(client).or_insert_with(connect);
        self.turn(Input::Received(id, format!("{line}\r\n").as_bytes()));
        // Runs further turns, because even a Lua script that takes a few milliseconds needs several
        // turns.
        for _ in 0..10 {
            if self.store.status().is_busy {
                self.turn(Input::Wake);
            }
        }
    }

    fn receive(&mut self) -> BTreeMap<char, Vec<u8>> {
        std::mem::take(&mut self.received)
    }

    /// Advances the time in small steps, like a thread that wakes up regularly.
    fn advance(&mut self, time: Duration) {
        let end = self.now.after(time);
        while self.now.instant < end.instant {
            self.now = self.now.after(Duration::from_millis(10));
            self.turn(Input::Wake);
        }
    }
}
