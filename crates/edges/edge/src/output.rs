//! The budget for output that clients have not read. One budget serves all ports of a node.
//!
//! Bytes count for as long as their memory exists, because they carry their reservation. Bytes that
//! several clients share count once. A small response is always sent, so that clients which read
//! nothing cannot stop logins, beats and lookups.

use base::{Budget, Duration, Instant, Reservation};
use bytes::Bytes;
use config::Entry;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError, Weak},
};

/// Output below this size is not counted. The limits on the calls and pushes of a connection bound
/// it.
pub const COUNTED_BYTES_MIN: usize = 4 * 1024;
/// Output up to this size is never refused.
pub const SMALL_OUTPUT_BYTES_MAX: usize = 64 * 1024;

/// Interval of the search for slow clients while the budget is short.
pub const SLOW_CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// A client with unread output is slow if it reads less than [`PROGRESS_BYTES`] in this time.
const SLOW_AFTER: Duration = Duration::from_secs(1);
const PROGRESS_BYTES: usize = 1024 * 1024;

/// The output budget of a node, with the renderings that its clients share.
#[derive(Debug, Default)]
pub struct OutputBudget {
    budget: Budget,
    shared: Mutex<BTreeMap<SharedKey, Weak<Held>>>,
}

/// A config, its revision, and the name of the format.
type SharedKey = (config::ConfigKey, base::Revision, &'static str);

struct Held {
    bytes: Bytes,
    _reservation: Reservation,
}

impl AsRef<[u8]> for Held {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

struct Shared(Arc<Held>);

impl AsRef<[u8]> for Shared {
    fn as_ref(&self) -> &[u8] {
        &self.0.bytes
    }
}

/// Counts `bytes` against `budget` until the last part of them is dropped.
#[must_use]
pub fn count_bytes(budget: &Budget, bytes: Bytes) -> Bytes {
    if bytes.len() < COUNTED_BYTES_MIN {
        return bytes;
    }
    Bytes::from_owner(Held { _reservation: budget.count(bytes.len()), bytes })
}

impl OutputBudget {
    /// Creates a budget of this size.
    #[must_use]
    pub fn new(bytes_max: usize) -> Self {
        Self { budget: Budget::new(bytes_max), shared: Mutex::default() }
    }

    /// The budget itself.
    #[must_use]
    pub fn budget(&self) -> &Budget {
        &self.budget
    }

    /// Reserves room to render output of this size. `None` if the caller must wait or refuse.
    #[must_use]
    pub fn reserve(&self, bytes: usize) -> Option<Room> {
        if bytes <= SMALL_OUTPUT_BYTES_MAX {
            return Some(Room { _reservation: None });
        }
        Some(Room { _reservation: Some(self.budget.reserve(bytes)?) })
    }

    /// Counts output that must be sent, or for which room was reserved.
    #[must_use]
    pub fn count(&self, bytes: Bytes) -> Bytes {
        count_bytes(&self.budget, bytes)
    }

    /// Counts a response to a read. `None` if it does not fit, so that the read must be refused.
    #[must_use]
    pub fn admit(&self, bytes: Bytes) -> Option<Bytes> {
        if bytes.len() <= SMALL_OUTPUT_BYTES_MAX {
            return Some(self.count(bytes));
        }
        Some(Bytes::from_owner(Held { _reservation: self.budget.reserve(bytes.len())?, bytes }))
    }

    /// Returns the counted rendering of a config. It is rendered only if no other client still
    /// holds it in this format. `None` if there is no room for that.
    pub fn share(
        &self,
        entry: &Entry,
        format: &'static str,
        render: impl FnOnce() -> Bytes,
    ) -> Option<Bytes> {
        if entry.content.len() <= SMALL_OUTPUT_BYTES_MAX {
            return Some(self.count(render()));
        }
        let key = (entry.key.clone(), entry.revision, format);
        let shared = || self.shared.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(held) = shared().get(&key).and_then(Weak::upgrade) {
            return Some(Bytes::from_owner(Shared(held)));
        }
        let mut reservation = self.budget.reserve(entry.content.len())?;
        let bytes = render();
        reservation.resize(bytes.len());
        let held = Arc::new(Held { bytes, _reservation: reservation });
        let mut shared = shared();
        shared.retain(|_, held| held.strong_count() > 0);
        shared.insert(key, Arc::downgrade(&held));
        Some(Bytes::from_owner(Shared(held)))
    }
}

/// Room in the budget for output that is being rendered.
#[derive(Debug)]
pub struct Room {
    _reservation: Option<Reservation>,
}

/// Measures for how long a client with unread output has made no progress. Such clients are
/// disconnected while the budget is short.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReadProgress {
    /// Times of the first and of the last check that found no progress.
    stalled: Option<(Instant, Instant)>,
    read_bytes: usize,
}

impl ReadProgress {
    /// Records bytes that the client has read.
    pub fn add(&mut self, bytes: usize) {
        self.read_bytes = self.read_bytes.saturating_add(bytes);
    }

    /// Returns the time without progress. Call it every [`SLOW_CHECK_INTERVAL`] while the client
    /// has unread output. After a gap between the calls, the time starts anew.
    pub fn check(&mut self, now: Instant) -> Duration {
        let is_stalled = |(_, last): &(_, Instant)| {
            self.read_bytes < PROGRESS_BYTES && now.since(*last) <= 2 * SLOW_AFTER
        };
        let since = self.stalled.filter(is_stalled).map(|(since, _)| since);
        if since.is_none() {
            self.read_bytes = 0;
        }
        let since = since.unwrap_or(now);
        self.stalled = Some((since, now));
        now.since(since)
    }
}

/// Selects the slow clients that must be disconnected to end the shortage of the budget, those with
/// the most unread output first. Each client comes with its time without progress, and with the
/// size of its unread output.
pub fn slowest<C>(budget: &Budget, mut clients: Vec<(C, Duration, usize)>) -> Vec<C> {
    clients.retain(|(_, stalled, _)| *stalled >= SLOW_AFTER);
    clients.sort_by_key(|(_, _, bytes)| std::cmp::Reverse(*bytes));
    let mut shortage = budget.shortage();
    let needed = clients.into_iter().take_while(|(_, _, bytes)| {
        let is_short = shortage > 0;
        shortage = shortage.saturating_sub(*bytes);
        is_short
    });
    needed.map(|(client, ..)| client).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const LARGE: usize = 2 * SMALL_OUTPUT_BYTES_MAX;

    #[test]
    fn stall_ends_when_the_client_reads() {
        let at = |ms| Instant::default().after(Duration::from_millis(ms));
        let mut progress = ReadProgress::default();
        assert_eq!(progress.check(at(0)), Duration::ZERO);
        progress.add(PROGRESS_BYTES - 1);
        assert_eq!(progress.check(at(1000)), SLOW_AFTER);
        progress.add(1);
        assert_eq!(progress.check(at(1250)), Duration::ZERO);
        assert_eq!(progress.check(at(9000)), Duration::ZERO, "it had nothing to read meanwhile");
    }

    #[test]
    fn only_slow_clients_end_a_shortage() {
        let budget = Budget::new(100);
        let clients = || {
            vec![
                ('a', SLOW_AFTER, 10),
                ('b', Duration::ZERO, 50),
                ('c', SLOW_AFTER, 20),
                ('d', SLOW_AFTER, 5),
            ]
        };
        assert_eq!(slowest(&budget, clients()), []);
        let _all = budget.count(100);
        assert_eq!(slowest(&budget, clients()), ['c', 'a']);
    }

    #[test]
    fn output_counts_until_its_last_part_is_dropped() {
        let output = OutputBudget::new(LARGE);
        let mut whole = output.admit(vec![0; LARGE].into()).expect("it fits");
        let last = whole.split_off(LARGE - 1);
        drop(whole);
        assert!(output.reserve(LARGE).is_none() && output.admit(vec![0; LARGE].into()).is_none());
        assert!(output.admit(vec![0; SMALL_OUTPUT_BYTES_MAX].into()).is_some());
        drop(last);
        assert_eq!(output.budget().used(), 0);
    }
}
