//! The last part of the replication stream: for replicas that are behind, or were disconnected for
//! a short time.
//!
//! It is the only copy. Connections share its full blocks, so a replica takes at most two blocks of
//! memory of its own.

use crate::Part;
use std::{collections::VecDeque, mem, rc::Rc};

/// Default of `repl-backlog-size`, as in Redis.
const BYTES_MAX: usize = 1 << 20;
/// In a shard, the backlog takes this part of the memory limit, so that a replica can restart under
/// load without a full sync.
const MEMORY_SHARE: usize = 16;
const SCALED_BYTES_MAX: usize = 64 << 20;
const BLOCK_BYTES: usize = 64 << 10;

#[derive(Debug)]
pub(crate) struct Backlog {
    /// Whether the stream is recorded. False until the store has had a replica or a primary.
    pub(super) is_active: bool,
    /// Offset of the end of the stream.
    pub(super) end: u64,
    /// Size that is kept for replicas that reconnect.
    bytes_max: usize,
    /// Whether an operator or a client has chosen that size.
    is_size_chosen: bool,
    /// Each has `BLOCK_BYTES`.
    blocks: VecDeque<Rc<Part>>,
    /// The bytes after the last full block.
    tail: Vec<u8>,
}

impl Default for Backlog {
    fn default() -> Self {
        Self {
            is_active: false,
            end: 0,
            bytes_max: BYTES_MAX,
            is_size_chosen: false,
            blocks: VecDeque::new(),
            tail: Vec::new(),
        }
    }
}

impl Backlog {
    pub fn is_active(&self) -> bool {
        self.is_active
    }

    pub fn bytes_max(&self) -> usize {
        self.bytes_max
    }

    /// `CONFIG SET repl-backlog-size`
    pub fn choose_size(&mut self, bytes: usize) {
        self.bytes_max = bytes;
        self.is_size_chosen = true;
    }

    /// Derives the size from the memory limit, unless it was chosen.
    pub fn scale_to(&mut self, memory_limit: Option<usize>) {
        if !self.is_size_chosen {
            let share = memory_limit.unwrap_or(usize::MAX) / MEMORY_SHARE;
            self.bytes_max = share.clamp(BYTES_MAX, SCALED_BYTES_MAX);
        }
    }

    /// Size of the part at which replicas can reconnect.
    pub fn bytes(&self) -> u64 {
        self.end - self.start()
    }

    /// Lowest offset at which a replica can reconnect.
    pub fn start(&self) -> u64 {
        self.first_kept().max(self.end.saturating_sub(self.bytes_max as u64))
    }

    fn first_kept(&self) -> u64 {
        self.end - (self.blocks.len() * BLOCK_BYTES + self.tail.len()) as u64
    }

    /// Whether a replica can reconnect at `offset`.
    pub fn contains(&self, offset: u64) -> bool {
        self.is_active && (self.start()..=self.end).contains(&offset)
    }

    /// Appends bytes to the stream.
    pub fn push(&mut self, mut bytes: &[u8]) {
        self.end += bytes.len() as u64;
        while let Some((first, rest)) = bytes.split_at_checked(BLOCK_BYTES - self.tail.len()) {
            self.tail.extend_from_slice(first);
            let block = mem::replace(&mut self.tail, Vec::with_capacity(BLOCK_BYTES));
            self.blocks.push_back(Part::for_replicas(block));
            bytes = rest;
        }
        self.tail.extend_from_slice(bytes);
    }

    /// Frees old blocks, except those with bytes from the offset `needed` on.
    pub fn trim(&mut self, needed: u64) {
        let unused = self.start().min(needed) - self.first_kept();
        self.blocks.drain(..unused as usize / BLOCK_BYTES);
    }

    /// Discards the backlog, and starts recording a new stream at `offset`.
    pub(super) fn restart(&mut self, offset: u64) {
        *self = Self {
            is_active: true,
            end: offset,
            bytes_max: self.bytes_max,
            is_size_chosen: self.is_size_chosen,
            ..Self::default()
        };
    }

    /// The bytes from `offset` to the end of its block.
    pub fn part_at(&self, offset: u64) -> Rc<Part> {
        assert!((self.first_kept()..self.end).contains(&offset), "the backlog keeps unsent bytes");
        let position = (offset - self.first_kept()) as usize;
        let skipped = position % BLOCK_BYTES;
        match self.blocks.get(position / BLOCK_BYTES) {
            Some(block) if skipped == 0 => Rc::clone(block),
            Some(block) => Part::for_replicas(block.bytes()[skipped..].to_vec()),
            None => Part::for_replicas(self.tail[skipped..].to_vec()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backlog_keeps_its_size_and_what_a_replica_needs() {
        let mut backlog = Backlog { bytes_max: 10, ..Backlog::default() };
        backlog.restart(100);
        let mut stream = Vec::new();
        for (number, length) in [11, BLOCK_BYTES - 11, 0, 3 * BLOCK_BYTES + 1, 7].iter().enumerate()
        {
            let bytes: Vec<u8> = (0..*length).map(|it| (it % 251 + number) as u8).collect();
            backlog.push(&bytes);
            stream.extend_from_slice(&bytes);
            let needed = stream.len() / 2;
            backlog.trim(100 + needed as u64);
            let mut copy = stream[..needed].to_vec();
            while copy.len() < stream.len() {
                copy.extend_from_slice(backlog.part_at(100 + copy.len() as u64).bytes());
            }
            assert!(copy == stream);
            assert!(backlog.contains(backlog.end - 10) && !backlog.contains(backlog.end - 11));
        }
        assert!(!backlog.contains(backlog.end + 1));
        backlog.trim(backlog.end);
        assert_eq!(backlog.blocks.len(), 1);
    }
}
