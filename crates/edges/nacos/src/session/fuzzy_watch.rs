//! Fuzzy watches: keep a client informed of the configs or services whose names match a pattern.
//!
//! Each watch compares the existing names with the names that the client holds, and sends the
//! difference. The client "holds" a name if it listed the name in its watch request, or confirmed a
//! message that added the name. Sending differences has three consequences:
//!
//! * The changes in a lost message are sent again.
//! * A name that exists only briefly may never be sent.
//! * A client that reconnects receives only the changes since its last connection.
//!
//! New names are sent in batches, as in Nacos. Each removed name has its own message, because the
//! official client does not accept removals in a batch.

mod configs;
mod services;

pub(crate) use configs::{group_key, read_group_key};
pub(crate) use services::{exists_for_watchers, read_service_key};

use crate::Payload;
use base::{Duration, Instant, Now};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Debug,
    sync::Arc,
};

/// Maximum number of names per pattern, as in Nacos. Further names are not sent, and the response
/// to the watch request reports that the limit was exceeded.
pub(crate) const WATCHED_NAMES_MAX: usize = 500;
/// Maximum number of already known names that a client can list in a watch request. It is twice
/// `WATCHED_NAMES_MAX`.
pub(crate) const HELD_NAMES_MAX: usize = 2 * WATCHED_NAMES_MAX;
/// Maximum number of unconfirmed messages per pattern.
pub(crate) const MESSAGES_MAX: usize = 20;
/// Time within which a client must confirm a message. After each attempt that times out, the
/// timeout grows by this duration.
pub(crate) const WATCH_ACK_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of unconfirmed attempts. After the last attempt, the client gets the missing
/// changes with its next watch request, which SDKs repeat every few minutes.
pub(crate) const WATCH_ATTEMPTS_MAX: u32 = 5;

/// Key of a config or a service, which a fuzzy watch matches against its pattern.
pub(crate) trait Watchable: Clone + Debug + Ord {
    /// Pattern that selects names.
    type Pattern: Debug + PartialEq;
    /// Maximum number of names in one message.
    const BATCH_NAMES: usize;
    fn matches(&self, pattern: &Self::Pattern) -> bool;
    /// Creates the message that reports this name as added (if `exists`) or removed.
    fn change(&self, exists: bool, request: u64) -> Payload;
    /// Creates a message that carries a batch of names, or that reports that all initial names were
    /// sent.
    fn sync(pattern: &str, batch: &Batch<'_, Self>, request: u64) -> Payload;
}

pub(crate) struct Batch<'a, N> {
    sync_type: &'static str,
    /// Names in the batch. `None` in the final message, which reports that all initial names were
    /// sent.
    names: Option<&'a [N]>,
    total: usize,
    /// Number of the batch, starting at 1.
    number: usize,
}

/// All config watches, or all service watches, of a connection. The key is the pattern as the
/// client wrote it.
#[derive(Debug)]
pub(crate) struct Watches<N: Watchable> {
    watches: BTreeMap<Arc<str>, Watch<N>>,
}

impl<N: Watchable> Default for Watches<N> {
    fn default() -> Self {
        Self { watches: BTreeMap::new() }
    }
}

#[derive(Debug)]
struct Watch<N: Watchable> {
    pattern: N::Pattern,
    /// Existing names that match the pattern, up to `WATCHED_NAMES_MAX`. Names that the client
    /// already holds may exceed this limit.
    existing: BTreeSet<N>,
    /// Names that the client knows: it listed them in its watch request, or confirmed a message
    /// that added them.
    held: BTreeSet<N>,
    /// Names whose addition or removal must still be sent. An added name is in `existing` but not
    /// in `held`. A removed name is in `held` but not in `existing`. Names in unconfirmed messages
    /// are excluded.
    pending: BTreeSet<N>,
    /// Whether the client is still receiving the initial names. This phase ends when the client
    /// confirms the final message, `FINISH_FUZZY_WATCH_INIT_NOTIFY`.
    is_initial: bool,
    sent: BTreeMap<u64, InFlightMessage<N>>,
    /// Number of batches sent since the watch began. Clients use the batch number only in their
    /// logs.
    batches: usize,
    /// Number of attempts that timed out since the last change or confirmation.
    attempts: u32,
}

#[derive(Debug)]
struct InFlightMessage<N> {
    due: Instant,
    /// Names in the message, each with `true` if it exists and `false` if it was removed. Empty in
    /// the message that reports that all initial names were sent.
    names: Vec<(N, bool)>,
}

impl<N: Watchable> Watches<N> {
    /// Starts or restarts a watch. `found` contains the existing names, and `held` the names that
    /// the client listed in its request. Returns whether more than `WATCHED_NAMES_MAX` names exist.
    pub(crate) fn watch(
        &mut self,
        text: Arc<str>,
        pattern: N::Pattern,
        found: &[N],
        held: BTreeSet<N>,
        is_initial: bool,
    ) -> bool {
        let existing: BTreeSet<N> = found.iter().take(WATCHED_NAMES_MAX).cloned().collect();
        let too_many = found.len() > WATCHED_NAMES_MAX;
        // If `found` exceeds the limit, `existing` is incomplete. A name that the client holds may
        // then be missing from `existing` although it still exists, so no removals are sent.
        let removed = held.difference(&existing).filter(|_| !too_many);
        let pending = existing.difference(&held).chain(removed).cloned().collect();
        let (sent, batches, attempts) = (BTreeMap::new(), 0, 0);
        let watch = Watch { pattern, existing, held, pending, is_initial, sent, batches, attempts };
        self.watches.insert(text, watch);
        too_many
    }

    pub(crate) fn cancel(&mut self, text: &str) -> Option<N::Pattern> {
        self.watches.remove(text).map(|watch| watch.pattern)
    }

    /// Removes the selected watches, and returns their patterns.
    pub(crate) fn take_patterns(
        &mut self,
        is_selected: impl Fn(&N::Pattern) -> bool,
    ) -> Vec<N::Pattern> {
        let selected = self.watches.iter().filter(|(_, watch)| is_selected(&watch.pattern));
        let texts: Vec<Arc<str>> = selected.map(|(text, _)| Arc::clone(text)).collect();
        texts.iter().filter_map(|text| self.cancel(text)).collect()
    }

    /// Whether any watch has this pattern. Several watches can have the same pattern, because a
    /// client can spell it in different ways, such as with an empty namespace or with `public`.
    pub(crate) fn watches(&self, pattern: &N::Pattern) -> bool {
        self.watches.values().any(|watch| watch.pattern == *pattern)
    }

    /// Records that a name was added or removed.
    pub(crate) fn record_change(&mut self, name: &N, exists: bool) {
        for watch in self.watches.values_mut().filter(|watch| name.matches(&watch.pattern)) {
            watch.record_change(name, exists);
        }
    }

    pub(crate) fn acknowledge(&mut self, request: u64) {
        for watch in self.watches.values_mut() {
            let Some(sent) = watch.sent.remove(&request) else { continue };
            watch.attempts = 0;
            if sent.names.is_empty() {
                watch.is_initial = false;
            }
            for (name, exists) in sent.names {
                if exists {
                    watch.held.insert(name.clone())
                } else {
                    watch.held.remove(&name)
                };
                watch.update_pending(&name);
            }
        }
    }

    /// Prepares for a new gRPC stream. Messages that were in flight on the old stream will be sent
    /// again.
    pub(crate) fn restart(&mut self) {
        for watch in self.watches.values_mut() {
            watch.attempts = 0;
            watch.requeue_lost(|_| true);
        }
    }

    /// Returns the messages to send now.
    pub(crate) fn send(&mut self, now: Now, mut next_request: impl FnMut() -> u64) -> Vec<Payload> {
        let mut payloads = Vec::new();
        for (text, watch) in &mut self.watches {
            if watch.requeue_lost(|sent| sent.due <= now.instant) {
                watch.attempts += 1;
            }
            while let Some((request, (names, payload))) =
                watch.next_message(text, &mut next_request)
            {
                let due = now.instant.after(WATCH_ACK_TIMEOUT * (watch.attempts + 1));
                watch.sent.insert(request, InFlightMessage { due, names });
                payloads.push(payload);
            }
        }
        payloads
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.watches.values().flat_map(|watch| watch.sent.values()).map(|sent| sent.due).min()
    }
}

/// Names and encoded payload of a message to send. The flag of a name is `true` if the name exists.
type Message<N> = (Vec<(N, bool)>, Payload);

impl<N: Watchable> Watch<N> {
    fn record_change(&mut self, name: &N, exists: bool) {
        self.attempts = 0;
        if !exists {
            self.existing.remove(name);
        } else if self.existing.len() < WATCHED_NAMES_MAX || self.held.contains(name) {
            self.existing.insert(name.clone());
        }
        self.update_pending(name);
    }

    /// Adds a name to `pending` if the client must be notified of it, else removes it.
    fn update_pending(&mut self, name: &N) {
        let in_flight = self.sent.values().any(|sent| sent.names.iter().any(|(n, _)| n == name));
        if !in_flight && self.existing.contains(name) != self.held.contains(name) {
            self.pending.insert(name.clone());
        } else {
            self.pending.remove(name);
        }
    }

    /// Discards the messages in flight for which `lost` is true, so that their names are sent
    /// again. Returns whether any message was discarded.
    fn requeue_lost(&mut self, lost: impl Fn(&InFlightMessage<N>) -> bool) -> bool {
        let requests = self.sent.iter().filter(|(_, sent)| lost(sent)).map(|(request, _)| *request);
        let requests: Vec<u64> = requests.collect();
        for request in &requests {
            let names = self.sent.remove(request).map(|sent| sent.names).unwrap_or_default();
            for (name, _) in &names {
                self.update_pending(name);
            }
        }
        !requests.is_empty()
    }

    fn next_message(
        &mut self,
        text: &str,
        mut next_request: impl FnMut() -> u64,
    ) -> Option<(u64, Message<N>)> {
        if self.sent.len() >= MESSAGES_MAX || self.attempts >= WATCH_ATTEMPTS_MAX {
            return None;
        }
        if let Some(removed) =
            self.pending.iter().find(|name| !self.existing.contains(name)).cloned()
        {
            return Some(self.change_message(removed, false, next_request()));
        }
        let new: Vec<N> = self.pending.iter().take(N::BATCH_NAMES).cloned().collect();
        match &new[..] {
            [] if self.is_initial && self.sent.is_empty() => {
                let sync_type = "FINISH_FUZZY_WATCH_INIT_NOTIFY";
                let end = Batch { sync_type, names: None, total: 0, number: 0 };
                let request = next_request();
                Some((request, (Vec::new(), N::sync(text, &end, request))))
            }
            [] => None,
            [one] if !self.is_initial => {
                Some(self.change_message(one.clone(), true, next_request()))
            }
            names => {
                self.batches += 1;
                let total = self.batches - 1 + self.pending.len().div_ceil(N::BATCH_NAMES);
                let sync_type = if self.is_initial {
                    "FUZZY_WATCH_INIT_NOTIFY"
                } else {
                    "FUZZY_WATCH_DIFF_SYNC_NOTIFY"
                };
                let batch = Batch { sync_type, names: Some(names), total, number: self.batches };
                let request = next_request();
                let payload = N::sync(text, &batch, request);
                for name in names {
                    self.pending.remove(name);
                }
                let names = new.into_iter().map(|name| (name, true)).collect();
                Some((request, (names, payload)))
            }
        }
    }

    /// Creates a message about a single name.
    fn change_message(&mut self, name: N, exists: bool, request: u64) -> (u64, Message<N>) {
        self.pending.remove(&name);
        let payload = name.change(exists, request);
        (request, (vec![(name, exists)], payload))
    }
}
