//! The last part of the replication stream, for replicas that were disconnected for a short time.

use std::collections::VecDeque;

/// Default of `repl-backlog-size`, as in Redis.
const BYTES_MAX: usize = 1 << 20;

#[derive(Debug)]
pub(crate) struct Backlog {
    /// Whether the stream is recorded. False until the store has had a replica or a primary.
    pub is_active: bool,
    /// Offset of the end of the stream.
    pub end: u64,
    pub bytes_max: usize,
    bytes: VecDeque<u8>,
}

impl Default for Backlog {
    fn default() -> Self {
        Self { is_active: false, end: 0, bytes_max: BYTES_MAX, bytes: VecDeque::new() }
    }
}

impl Backlog {
    /// Offset of the oldest byte in the backlog.
    pub fn start(&self) -> u64 {
        self.end - self.bytes.len() as u64
    }

    pub fn push(&mut self, bytes: &[u8]) {
        self.end += bytes.len() as u64;
        let kept = &bytes[bytes.len().saturating_sub(self.bytes_max)..];
        let excess = (self.bytes.len() + kept.len()).saturating_sub(self.bytes_max);
        self.bytes.drain(..excess);
        self.bytes.extend(kept);
    }

    /// Discards the backlog, and starts recording a new stream at `offset`.
    pub fn restart(&mut self, offset: u64) {
        self.bytes.clear();
        self.end = offset;
        self.is_active = true;
    }

    /// Appends all bytes from `offset` onward to `output`. Returns false if `offset` is outside the backlog.
    pub fn copy_from(&self, offset: u64, output: &mut Vec<u8>) -> bool {
        if !self.is_active || !(self.start()..=self.end).contains(&offset) {
            return false;
        }
        let (first, second) = self.bytes.as_slices();
        let skipped = (offset - self.start()) as usize;
        output.extend_from_slice(first.get(skipped..).unwrap_or_default());
        output.extend_from_slice(&second[skipped.saturating_sub(first.len())..]);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backlog_keeps_the_end_of_the_stream() {
        let mut backlog = Backlog { bytes_max: 10, ..Backlog::default() };
        backlog.restart(100);
        let mut stream = Vec::new();
        for number in 0..50_u8 {
            let part = vec![number; usize::from(number % 14)];
            backlog.push(&part);
            stream.extend_from_slice(&part);
            for length in 0..=stream.len() {
                let mut copy = Vec::new();
                let is_known = backlog.copy_from(100 + (stream.len() - length) as u64, &mut copy);
                assert_eq!(is_known, length <= 10);
                assert!(!is_known || copy == stream[stream.len() - length..]);
            }
        }
        assert!(!backlog.copy_from(backlog.end + 1, &mut Vec::new()));
    }
}
