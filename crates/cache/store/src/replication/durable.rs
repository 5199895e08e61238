//! `WAIT` and `WAITAOF`: how far the own disk and the disks of the replicas have come.

use super::ReplicaState;
use crate::{Store, state::StoreState};

/// Bytes of the log since the start of the store.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogProgress {
    pub end: u64,
    pub written: u64,
    pub durable: u64,
}

/// The part of its primary's stream that a replica has on disk.
#[derive(Debug, Default)]
pub(super) struct DurableOffset {
    pub offset: Option<u64>,
    /// A position of the log that is not durable yet, with the offset of the stream there.
    next: Option<(u64, u64)>,
}

/// How far a change has come on its way to the own disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LogStage {
    /// It survives the end of the process.
    Written,
    /// It survives a power failure.
    Durable,
}

impl LogProgress {
    fn at(self, stage: LogStage) -> u64 {
        match stage {
            LogStage::Written => self.written,
            LogStage::Durable => self.durable,
        }
    }
}

impl StoreState {
    /// Number of replicas that have the stream on disk up to an offset.
    pub(crate) fn durable_replicas(&self, offset: u64) -> usize {
        let online =
            self.replication.replicas.values().filter(|it| it.state == ReplicaState::Online);
        online.filter(|it| it.durable_offset >= Some(offset)).count()
    }

    /// Whether the log has reached `stage` up to `end`, or else with all writes so far.
    pub(crate) fn has_logged(&self, stage: LogStage, end: Option<u64>) -> bool {
        let has_news = self.keyspace.log_len() > 0 || !self.replication.taken.is_empty();
        let is_enough = |log: LogProgress| {
            end.or((!has_news).then_some(log.end)).is_some_and(|end| end <= log.at(stage))
        };
        self.replication.log.is_some_and(is_enough)
    }
}

impl Store {
    /// Called after the log of a turn is written. `log` is `None` while nothing can become durable. Returns the stage
    /// for which a client has begun to wait.
    pub(crate) fn follow_disk(&mut self, log: Option<LogProgress>) -> Option<LogStage> {
        let replication = &mut self.state.replication;
        let log = log.filter(|_| !replication.replaces_files);
        let before = std::mem::replace(&mut replication.log, log);
        let reached = |log: Option<LogProgress>| log.map(|it| (it.written, it.durable));
        replication.has_offsets |= reached(before) != reached(log) && !replication.waits.is_empty();
        let LogProgress { end, durable, .. } = log?;
        if let Some(link) = replication.link.as_mut().filter(|link| link.is_online()) {
            let (position, offset) =
                *link.durable.next.get_or_insert((end, replication.backlog.end));
            if position <= durable {
                let offset = if end <= durable { replication.backlog.end } else { offset };
                link.durable = DurableOffset { offset: Some(offset), next: None };
            }
        }
        let mut wanted = None;
        for wait in replication.waits.iter_mut().filter(|wait| wait.log_end.is_none()) {
            wait.log_end = Some(end);
            replication.has_offsets = true;
            wanted = wanted.max(Some(wait.stage));
        }
        wanted
    }
}
