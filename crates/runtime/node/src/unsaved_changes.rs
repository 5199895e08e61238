//! Tracks the changes that a continuous backup has not saved yet.
//!
//! Only the saved log index is replicated. Each node notes in memory when it applied the changes,
//! so this costs no disk write and compares no clocks. A node cannot know the history of the state
//! that it loads at its start or from a snapshot, and counts that as one change. The backup's next
//! report covers it.

use crate::planes::Command;
use base::{Duration, Instant, LogIndex};
use std::collections::VecDeque;

/// Changes within this time share a batch. An age can be too high by as much.
const BATCH_TIME: Duration = Duration::from_secs(5);
/// Maximum number of batches. Beyond it, the two oldest are merged, which never lowers an age.
const BATCHES_MAX: usize = 256;

#[derive(Clone, Copy, Debug)]
struct Batch {
    began: Instant,
    last: LogIndex,
}

#[derive(Debug)]
pub(crate) struct UnsavedChanges {
    /// Oldest first, and never empty.
    batches: VecDeque<Batch>,
}

impl UnsavedChanges {
    pub(crate) fn new(now: Instant, applied: LogIndex) -> Self {
        Self { batches: [Batch { began: now, last: applied }].into() }
    }

    pub(crate) fn last(&self) -> LogIndex {
        self.batches.back().expect("there is always a batch").last
    }

    pub(crate) fn add(&mut self, now: Instant, index: LogIndex, saved: LogIndex) {
        while self.batches.front().is_some_and(|batch| batch.last <= saved) {
            self.batches.pop_front();
        }
        match self.batches.back_mut() {
            Some(batch) if now.since(batch.began) < BATCH_TIME => batch.last = index,
            _ => self.batches.push_back(Batch { began: now, last: index }),
        }
        if self.batches.len() > BATCHES_MAX {
            self.batches[1].began = self.batches[0].began;
            self.batches.pop_front();
        }
    }

    pub(crate) fn oldest_after(&self, saved: LogIndex) -> Option<Instant> {
        self.batches.iter().find(|batch| batch.last > saved).map(|batch| batch.began)
    }
}

impl Command {
    /// Whether the rows that this command writes call for a new backup. Those that a backup itself
    /// causes must not, and neither do those that [`crate::is_backed_up`] leaves out.
    pub(crate) fn needs_backup(&self) -> bool {
        match self {
            Self::Config(_) | Self::Naming(_) | Self::Lock(_) => true,
            Self::Access(command) => !matches!(command.change.resource(), access::Resource::Backup),
            Self::Cluster(_) => self.finalizes(),
            Self::Shards(_) | Self::Audit(_) | Self::Webhooks(_) => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minute(number: u64) -> Instant {
        Instant::START.after(Duration::from_secs(60 * number))
    }

    #[test]
    fn age_begins_at_the_first_change_after_the_backup() {
        let mut changes = UnsavedChanges::new(minute(0), LogIndex(5));
        changes.add(minute(10), LogIndex(7), LogIndex(0));
        changes.add(minute(20), LogIndex(9), LogIndex(0));
        let oldest = [4, 5, 8, 9].map(|saved| changes.oldest_after(LogIndex(saved)));
        assert_eq!(oldest, [Some(minute(0)), Some(minute(10)), Some(minute(20)), None]);
    }

    #[test]
    fn long_outage_keeps_its_age_in_bounded_memory() {
        let mut changes = UnsavedChanges::new(minute(0), LogIndex(0));
        for number in 1..=1_000 {
            changes.add(minute(number), LogIndex(number), LogIndex(3));
        }
        assert_eq!(changes.batches.len(), BATCHES_MAX);
        assert_eq!(changes.oldest_after(LogIndex(3)), Some(minute(4)));
        assert_eq!(changes.oldest_after(LogIndex(998)), Some(minute(999)));
        assert_eq!(changes.last(), LogIndex(1_000));
    }
}
