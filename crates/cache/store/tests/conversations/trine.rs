//! A store in memory, with virtual time.

use super::Server;
use base::{Duration, Now, Rng};
use keyspace::ClientId;
use std::collections::BTreeMap;
use store::{Facts, Store};

pub struct Trine {
    clients: Store,
    ids: BTreeMap<char, ClientId>,
    now: Now,
    received: BTreeMap<char, Vec<u8>>,
}

impl Trine {
    pub fn new() -> Self {
        let now = Now::START.after(Duration::from_secs(1_700_000_000));
        Self {
            clients: Store::new(now, Rng::from_seed([1; 32]), facts()),
            ids: BTreeMap::new(),
            now,
            received: BTreeMap::new(),
        }
    }

    fn collect(&mut self) {
        while let Some((client, output)) = self.clients.take_output() {
            let name = self.ids.iter().find(|(_, id)| **id == client).map(|(name, _)| *name);
            self.received.entry(name.unwrap_or('?')).or_default().extend(output);
        }
    }
}

impl Server for Trine {
    fn send(&mut self, client: char, line: &str) {
        self.clients.begin_turn(self.now);
        let id = *self
            .ids
            .entry(client)
            .or_insert_with(|| self.clients.connect("127.0.0.1:50000", "127.0.0.1:7010"));
        self.clients.receive(id, format!("{line}\r\n").as_bytes());
        self.collect();
        // Runs further turns, because even a Lua script that takes a few milliseconds needs several turns.
        for _ in 0..10 {
            if self.clients.is_running_script() {
                self.clients.begin_turn(self.now);
                self.collect();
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
            self.clients.begin_turn(self.now);
            self.collect();
        }
    }
}

fn facts() -> Facts {
    Facts {
        port: 7010,
        run_id: "0123456789".repeat(4),
        redis_version: "7.0.15",
        version: "0.1.0",
        process_id: 1,
        login: false,
    }
}
