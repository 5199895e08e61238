//! Invariants that must hold in every run.

use crate::{
    client::{KEYS, Write},
    machine::{Content, Position},
    process::Former,
};
use base::Instant;
use slots::{Body, Message, NodesFile};
use std::collections::{BTreeMap, BTreeSet};

/// A write that a store has confirmed.
struct Confirmed {
    write: Write,
    machine: usize,
    time: Instant,
    /// End of the replication stream after the write.
    position: Position,
}

#[derive(Default)]
pub struct Laws {
    /// Time of the latest promotion of each machine. The first primaries have none.
    pub promotions: BTreeMap<usize, Instant>,
    /// Machine that has confirmed the latest write of each key, and when.
    writers: BTreeMap<usize, (usize, Instant)>,
    /// Number of promotions that an operator has ordered without pausing the primary (`FORCE`, `TAKEOVER`).
    pub forced_failovers: usize,
    /// Writes that a replaced store has confirmed after a forced failover.
    pub contradictions: usize,
    confirmed: Vec<Confirmed>,
    /// Maps the id of each replication stream to its predecessor, with the offset at which the predecessor ended.
    former: BTreeMap<String, Former>,
}

impl Laws {
    /// Records a confirmed write, and checks that only one store at a time confirms writes of its key. Once a promoted
    /// store has confirmed a write, the former primary must not confirm any further write of that key.
    pub fn confirm(&mut self, write: Write, machine: usize, position: &Position, time: Instant) {
        let (previous, previous_time) =
            self.writers.get(&write.key).copied().unwrap_or((machine, Instant::START));
        // Confirmations can arrive out of order, because a store can be suspended between its lease check and its
        // reply.
        if time >= previous_time {
            let promotion = |machine| self.promotions.get(&machine).copied();
            let is_replaced = previous != machine && promotion(machine) <= promotion(previous);
            assert!(
                !is_replaced || self.forced_failovers > 0,
                "{time}: machine {machine} confirms {write:?}, although machine {previous} has replaced it"
            );
            self.contradictions += usize::from(is_replaced);
            self.writers.insert(write.key, (machine, time));
        }
        self.confirmed.push(Confirmed { write, machine, time, position: position.clone() });
    }

    /// Checks that a vote is durable before it is sent, so that a restarted store cannot vote again in the same epoch.
    pub fn check_vote(&self, frame: &[u8], nodes_file: &str) {
        // Skips all messages except votes without decoding them. Bytes 12 and 13 contain the message type.
        if frame[12..14] != [0, 6] {
            return;
        }
        let vote = Message::decode(frame).expect("own messages are valid");
        assert_eq!(vote.body, Body::FailoverAuthAck);
        let file = NodesFile::parse(nodes_file.as_bytes()).expect("own nodes file");
        let epoch = vote.header.current_epoch;
        assert!(file.last_vote_epoch >= epoch, "the vote in epoch {epoch} is not durable");
    }

    /// Checks the keys of a store after a synchronization with its primary, a restart from its files, or a promotion.
    pub fn check_stream(
        &mut self,
        machine: usize,
        position: &Position,
        former: Former,
        content: &Content,
    ) {
        if former.position.stream != position.stream {
            self.former.entry(position.stream.clone()).or_insert(former);
        }
        self.check_content(machine, position, content);
    }

    /// Checks that a store has all confirmed writes up to its position, and no write twice. Returns the number of
    /// confirmed writes that the store does not have.
    pub fn check_content(&self, machine: usize, position: &Position, content: &Content) -> usize {
        let mut found = BTreeSet::new();
        for (key, numbers) in content {
            for number in numbers {
                assert!(found.insert(*number), "machine {machine}: {number} is twice in key{key}");
            }
        }
        let missing = self.confirmed.iter().filter(|it| !found.contains(&it.write.number));
        for Confirmed { write, position: end, .. } in missing.clone() {
            assert!(
                !self.includes(position, end),
                "machine {machine} at {position:?} has lost {write:?} at {end:?}"
            );
        }
        missing.count()
    }

    /// Whether the changes up to `position` include all changes up to `other`.
    fn includes(&self, position: &Position, other: &Position) -> bool {
        let (mut stream, mut offset) = (&position.stream, position.offset);
        while *stream != other.stream {
            let Some(former) = self.former.get(stream) else { return false };
            let end = former.position.offset;
            offset = if former.is_continued { offset.min(end) } else { end };
            stream = &former.position.stream;
        }
        other.offset <= offset
    }

    pub fn all_keys_written_since(&self, start: Instant) -> bool {
        self.writers.len() == KEYS && self.writers.values().all(|(_, time)| *time > start)
    }

    /// Machines that have confirmed writes after `start`.
    pub fn writers_since(&self, start: Instant) -> BTreeSet<usize> {
        self.confirmed.iter().filter(|it| it.time > start).map(|it| it.machine).collect()
    }

    pub fn confirmed(&self) -> usize {
        self.confirmed.len()
    }
}
