//! `WAITAOF`: how far the own disk and the disks of the replicas have come.

use super::ReplicaState;
use crate::{Store, state::StoreState};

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
    /// A position of the log that is not durable yet, with the offset of the stream there.
    next: Option<(u64, u64)>,
}

/// What a client in `WAITAOF` needs of the own disk.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DiskWait {
    pub is_needed: bool,
    /// Position of the log after its writes. `None` until the end of the turn.
    pub end: Option<u64>,
}

impl StoreState {
    /// Number of replicas that have the stream on disk up to an offset.
    pub(crate) fn durable_replicas(&self, offset: u64) -> usize {
        let online =
            self.replication.replicas.values().filter(|it| it.state == ReplicaState::Online);
        online.filter(|it| it.durable_offset >= Some(offset)).count()
    }

    /// Whether the log is durable up to `end`, or else with all writes so far.
    pub(crate) fn is_durable(&self, end: Option<u64>) -> bool {
        let has_news = self.keyspace.log_len() > 0 || !self.replication.taken.is_empty();
        let is_enough = |log: LogProgress| {
            end.or((!has_news).then_some(log.end)).is_some_and(|end| end <= log.durable)
        };
        self.replication.log.is_some_and(is_enough)
    }
}

impl Store {
    /// Called after the log of a turn is written. `log` is `None` while nothing can become durable. Returns whether a
    /// client has begun to wait for the disk.
    pub(crate) fn follow_disk(&mut self, log: Option<LogProgress>) -> bool {
        let replication = &mut self.state.replication;
        let log = log.filter(|_| !replication.replaces_files);
        let before = std::mem::replace(&mut replication.log, log);
        let Some(LogProgress { end, durable }) = log else { return false };
        if let Some(link) = replication.link.as_mut().filter(|link| link.is_online()) {
            let (position, offset) =
                *link.durable.next.get_or_insert((end, replication.backlog.end));
            if position <= durable {
                let offset = if end <= durable { replication.backlog.end } else { offset };
                link.durable = DurableOffset { offset: Some(offset), next: None };
            }
        }
        let mut wants_sync = false;
        for wait in replication.waits.iter_mut().filter_map(|wait| wait.disk.as_mut()) {
            wants_sync |= wait.end.is_none() && wait.is_needed;
            replication.has_offsets |=
                wait.end.is_none() || before.is_none_or(|it| it.durable < durable);
            wait.end.get_or_insert(end);
        }
        wants_sync
    }
}
