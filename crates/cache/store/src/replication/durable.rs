//! `WAIT`, `WAITAOF` and commits: how far the own disk and the disks of the replicas have come.

use super::{ReplicaState, Replication};
use crate::role::RoleState;
use base::Instant;
use keyspace::Keyspace;
use std::collections::VecDeque;

/// Maximum number of turns whose offsets a replica remembers until their fsync. Further ones are
/// confirmed together.
const UNSYNCED_TURNS_MAX: usize = 1024;

/// Bytes of the log since the start of the store.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogProgress {
    pub end: u64,
    pub durable: u64,
}

/// The part of its primary's stream that a replica has on disk.
#[derive(Debug, Default)]
pub(super) struct DurableOffset {
    pub offset: Option<u64>,
    /// Positions of the log that are not durable yet, each with the offset of the stream there.
    /// Oldest first.
    unsynced: VecDeque<(u64, u64)>,
}

impl DurableOffset {
    /// Notes that the log ends at this offset of the stream. Returns whether the durable offset has
    /// changed.
    fn advance(&mut self, log: LogProgress, offset: u64) -> bool {
        if self.unsynced.back() != Some(&(log.end, offset)) {
            self.unsynced.truncate(UNSYNCED_TURNS_MAX - 1);
            self.unsynced.push_back((log.end, offset));
        }
        let before = self.offset;
        while let Some(&(position, offset)) = self.unsynced.front()
            && position <= log.durable
        {
            self.offset = Some(offset);
            self.unsynced.pop_front();
        }
        self.offset != before
    }
}

impl Replication {
    /// Number of replicas that have the stream on disk up to an offset.
    pub(crate) fn durable_replicas(&self, offset: u64) -> usize {
        let online = self.replicas.values().filter(|it| it.state == ReplicaState::Online);
        online.filter(|it| it.durable_offset >= Some(offset)).count()
    }

    /// Whether the log is durable up to `end`, or else with all writes so far.
    pub(crate) fn is_durable(&self, end: Option<u64>, keyspace: &Keyspace) -> bool {
        let has_news = keyspace.log_len() > 0 || !self.taken.is_empty();
        let is_enough = |log: LogProgress| {
            end.or((!has_news).then_some(log.end)).is_some_and(|end| end <= log.durable)
        };
        self.log.is_some_and(is_enough)
    }

    /// Called after the log of a turn is written. `log` is `None` while nothing can become durable.
    /// Returns whether a client has begun to wait for a sync.
    pub(crate) fn note_log_progress(
        &mut self,
        log: Option<LogProgress>,
        role: &mut RoleState,
        is_linearizable: bool,
        now: Instant,
    ) -> bool {
        let log = log.filter(|_| !self.replaces_files);
        let before = std::mem::replace(&mut self.log, log);
        let reached = |log: Option<LogProgress>| log.map(|it| it.durable);
        self.has_offsets |= reached(before) != reached(log) && !self.waits.is_empty();
        let Some(log) = log else { return false };
        if let Some(link) = role.link_mut().filter(|link| link.is_online()) {
            let has_advanced = link.durable.advance(log, self.backlog.end);
            if has_advanced && is_linearizable {
                link.send_offset(self.backlog.end, now);
            }
        }
        let mut wants_sync = false;
        for wait in self.waits.iter_mut().filter(|wait| wait.log_end.is_none()) {
            wait.log_end = Some(log.end);
            self.has_offsets = true;
            wants_sync |= wait.needs_own_disk;
        }
        wants_sync
    }
}
