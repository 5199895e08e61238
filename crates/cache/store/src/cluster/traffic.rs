//! Unsent messages of the cluster bus.

use slots::LinkId;
use std::{
    collections::BTreeMap,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

/// Maximum total size of the unsent messages of one connection. If the limit is exceeded, the
/// connection is closed and reopened.
const UNSENT_BYTES_MAX: usize = 64 << 20;

/// Sizes of the messages that connections of the cluster bus have not sent yet.
#[derive(Debug, Default)]
pub struct LinkTraffic {
    unsent: Mutex<BTreeMap<LinkId, usize>>,
    over_limit: AtomicU64,
}

impl LinkTraffic {
    fn unsent(&self) -> MutexGuard<'_, BTreeMap<LinkId, usize>> {
        self.unsent.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds the size of a new message to the unsent bytes of `link`. Returns false if the sum
    /// exceeds `UNSENT_BYTES_MAX`; the connection must then be closed.
    pub(crate) fn add(&self, link: LinkId, bytes: usize) -> bool {
        let mut unsent = self.unsent();
        let size = unsent.entry(link).or_default();
        *size += bytes;
        let is_allowed = *size <= UNSENT_BYTES_MAX;
        if !is_allowed {
            self.over_limit.fetch_add(1, Ordering::Relaxed);
        }
        is_allowed
    }

    /// Subtracts the size of a sent message from the unsent bytes of `link`.
    pub fn sent(&self, link: LinkId, bytes: usize) {
        if let Some(size) = self.unsent().get_mut(&link) {
            *size = size.saturating_sub(bytes);
        }
    }

    /// Forgets a closed connection.
    pub(crate) fn remove(&self, link: LinkId) {
        self.unsent().remove(&link);
    }

    pub(crate) fn unsent_bytes(&self, link: LinkId) -> usize {
        self.unsent().get(&link).copied().unwrap_or(0)
    }

    pub(crate) fn links_over_limit(&self) -> u64 {
        self.over_limit.load(Ordering::Relaxed)
    }
}
