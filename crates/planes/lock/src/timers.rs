//! Timers of leases and waiters. Every node keeps them, and the leader acts on them.

use base::{Instant, LogIndex};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TimerKey {
    Lease(Arc<str>),
    Waiter(Arc<str>, LogIndex),
}

/// One timer for each lease, and one for each waiter.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timers {
    at: BTreeMap<TimerKey, Instant>,
    order: BTreeSet<(Instant, TimerKey)>,
}

impl Timers {
    pub(crate) fn set(&mut self, due: TimerKey, at: Instant) {
        self.unset(&due);
        self.at.insert(due.clone(), at);
        self.order.insert((at, due));
    }

    pub(crate) fn unset(&mut self, due: &TimerKey) {
        if let Some(at) = self.at.remove(due) {
            self.order.remove(&(at, due.clone()));
        }
    }

    pub(crate) fn clear(&mut self) {
        *self = Self::default();
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.order.first().map(|(at, _)| *at)
    }

    /// Returns up to `limit` expired timers, oldest first. They remain until they are replaced or
    /// removed.
    pub(crate) fn expired(&self, now: Instant, limit: usize) -> Vec<TimerKey> {
        let due = self.order.iter().take_while(|(at, _)| *at <= now);
        due.take(limit).map(|(_, due)| due.clone()).collect()
    }

    pub(crate) fn len(&self) -> usize {
        self.at.len()
    }
}
