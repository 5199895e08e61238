//! Clients that append numbers to lists, follow redirects, and keep a ledger of confirmed writes.

use base::Instant;
use std::collections::BTreeMap;

pub const KEYS: usize = 16;

/// Appends `number` to the list of `key`. Each number is written at most once, so a repeated or lost write is visible
/// in the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Write {
    pub key: usize,
    pub number: u64,
}

impl Write {
    pub fn command(self) -> Vec<u8> {
        format!("RPUSH key{} {}\r\n", self.key, self.number).into_bytes()
    }
}

#[derive(Default)]
pub struct Client {
    /// Machine that owns a key, as far as this client knows.
    pub owners: BTreeMap<usize, usize>,
    /// Open connections by machine.
    pub connections: BTreeMap<usize, usize>,
    /// The pending write, its connection, and the time at which it was sent.
    pub request: Option<(Write, usize, Instant)>,
    /// Confirmed writes.
    pub ledger: Vec<Write>,
    /// Number of the client's current timer. Events of earlier timers are ignored.
    pub timer: u64,
    reply: Vec<u8>,
}

pub enum Reply {
    Confirmed,
    /// Another machine owns the key.
    Moved,
    Refused,
}

impl Client {
    /// Handles received bytes. Returns the reply if it is complete.
    pub fn receive(&mut self, connection: usize, bytes: &[u8]) -> Option<(Write, Reply)> {
        let (write, _, _) = self.request.filter(|(_, expected, _)| *expected == connection)?;
        self.reply.extend_from_slice(bytes);
        let line = self.reply.strip_suffix(b"\r\n")?;
        let line = String::from_utf8(line.to_vec()).expect("text");
        self.reply.clear();
        self.request = None;
        if line.starts_with(':') {
            self.ledger.push(write);
            return Some((write, Reply::Confirmed));
        }
        self.owners.remove(&write.key);
        let address = line.strip_prefix("-MOVED ").and_then(|rest| rest.split_once(" 10.0.0."));
        let Some((_, address)) = address else { return Some((write, Reply::Refused)) };
        let (machine, _) = address.split_once(':').expect("an address with port");
        let machine = machine.parse::<usize>().expect("the last part of an address") - 1;
        self.owners.insert(write.key, machine);
        Some((write, Reply::Moved))
    }

    /// Removes a closed connection. The outcome of a pending write on this connection stays unknown.
    pub fn close(&mut self, connection: usize) {
        self.connections.retain(|_, other| *other != connection);
        if let Some((write, _, _)) = self.request.take_if(|(_, used, _)| *used == connection) {
            self.owners.remove(&write.key);
            self.reply.clear();
        }
    }
}
