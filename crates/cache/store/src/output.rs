//! The output of one turn. All connections share one buffer, so idle ones need none.

use crate::Part;
use base::{Budget, Reservation};
use keyspace::{ClientId, SMALL_REPLY_BYTES_MAX};
use std::{collections::VecDeque, mem, ops::Range, rc::Rc};

/// Maximum capacity that the output buffer keeps between turns, in bytes. A larger buffer is
/// shrunk.
const OUTPUT_KEPT_BYTES: usize = 16 * 1024 * 1024;

/// Output for one connection.
pub(crate) enum Outgoing {
    /// A range of the turn's buffer. Clients that receive the same bytes get equal ranges.
    Range(Range<usize>),
    /// Bytes for a replica, or for the target of a move.
    Part(Rc<Part>),
}

#[derive(Default)]
pub(crate) struct TurnOutput {
    bytes: Vec<u8>,
    /// Size of `bytes` in the output budget, unless it is small.
    room: Option<Reservation>,
    /// The output of each client, in order.
    queue: VecDeque<(ClientId, Outgoing)>,
}

impl TurnOutput {
    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The place to append output, which [`Self::send`] then assigns to clients.
    pub fn buffer(&mut self) -> &mut Vec<u8> {
        &mut self.bytes
    }

    /// Discards the output of this turn, and returns its room to the output budget.
    pub fn clear(&mut self) {
        self.bytes.clear();
        self.bytes.shrink_to(OUTPUT_KEPT_BYTES);
        self.room = None;
        self.queue.clear();
    }

    /// Sends a part of the buffer to a client, unless the part is empty.
    pub fn send(&mut self, client: ClientId, range: Range<usize>, budget: &Budget) {
        if !range.is_empty() {
            self.queue.push_back((client, Outgoing::Range(range)));
        }
        if self.bytes.len() > SMALL_REPLY_BYTES_MAX {
            self.room.get_or_insert_with(|| budget.count(0)).resize(self.bytes.len());
        }
    }

    /// Turns a reply that fills most of a very large buffer into a part. It would otherwise be
    /// copied, because no socket accepts it at once. Earlier ranges stay valid, but later ones
    /// move, so this must precede [`Self::pop`].
    pub fn detach_long_reply(&mut self, budget: &Budget) {
        if self.bytes.len() <= OUTPUT_KEPT_BYTES {
            return;
        }
        let long = self.queue.iter().find_map(|(_, outgoing)| match outgoing {
            Outgoing::Range(range) if range.len() > self.bytes.len() / 2 => Some(range.clone()),
            Outgoing::Range(_) | Outgoing::Part(_) => None,
        });
        let Some(long) = long else { return };
        let others = [&self.bytes[..long.start], &self.bytes[long.end..]].concat();
        let mut bytes = mem::replace(&mut self.bytes, others);
        bytes.truncate(long.end);
        bytes.drain(..long.start);
        self.room = Some(budget.count(self.bytes.len()));
        let part = Part::for_clients(bytes, budget);
        for (_, outgoing) in &mut self.queue {
            match outgoing {
                Outgoing::Range(range) if *range == long => {
                    *outgoing = Outgoing::Part(Rc::clone(&part));
                }
                Outgoing::Range(range) if range.end > long.start => {
                    assert!(range.start >= long.end, "ranges are equal or disjoint");
                    *range = range.start - long.len()..range.end - long.len();
                }
                Outgoing::Range(_) | Outgoing::Part(_) => {}
            }
        }
    }

    /// Sends bytes that do not count against the output budget.
    pub fn send_to_replica(&mut self, client: ClientId, bytes: Vec<u8>) {
        if !bytes.is_empty() {
            self.send_part(client, Part::for_replicas(bytes));
        }
    }

    /// Sends bytes without copying them.
    pub fn send_part(&mut self, client: ClientId, part: Rc<Part>) {
        self.queue.push_back((client, Outgoing::Part(part)));
    }

    /// Discards this turn's replies to `clients`, and closes their connections.
    pub fn drop_replies(&mut self, clients: &[ClientId]) {
        self.queue.retain(|(client, _)| !clients.contains(client));
        clients.iter().for_each(|client| self.close(*client));
    }

    /// Closes a connection after its earlier output is sent. An empty range stands for that.
    pub fn close(&mut self, client: ClientId) {
        self.queue.push_back((client, Outgoing::Range(0..0)));
    }

    pub fn pop(&mut self) -> Option<(ClientId, Outgoing)> {
        self.queue.pop_front()
    }
}
