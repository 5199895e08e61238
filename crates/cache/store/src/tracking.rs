//! Server side of client-side caching (`CLIENT TRACKING`): notifies clients when keys that they
//! have cached change.
//!
//! The store remembers which client has read which key, up to a limit. A client in broadcast mode
//! instead receives the changes of all keys that begin with one of its prefixes. Broadcast mode
//! needs no memory per key.

use keyspace::{ClientId, KeyChange, Keyspace};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    ops::Bound,
    sync::Arc,
};

/// Maximum number of remembered keys, unless a client sets `tracking-table-max-keys`.
const KEYS_MAX: usize = 1_000_000;
/// The tracking table holds at most `keys_max * CLIENTS_PER_KEY` (key, client) pairs.
const CLIENTS_PER_KEY: usize = 8;
/// Maximum size of the remembered keys. Even a key that does not exist is remembered, so the memory
/// limit does not bound it.
const KEY_BYTES_MAX: usize = 256 << 20;
/// Maximum size of the keys in broadcast messages that wait to be sent. A key counts once for each
/// prefix that it matches.
const BROADCAST_BYTES_MAX: usize = 64 << 20;
/// Maximum number of keys that one call of `enforce_limit` removes from the tracking table.
const FORGOTTEN_MAX: usize = 1000;

/// Tracking mode of a client. Determines which reads of the client are remembered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Mode {
    /// All reads of the client.
    #[default]
    All,
    /// Only reads after `CLIENT CACHING YES`.
    OptIn,
    /// All reads, except after `CLIENT CACHING NO`.
    OptOut,
    /// No reads are remembered. The client receives the changes of all keys that begin with one of
    /// its prefixes.
    Broadcast,
}

/// Options that a client has chosen with `CLIENT TRACKING`.
#[derive(Clone, Debug, Default)]
pub(crate) struct TrackingOptions {
    pub mode: Mode,
    /// Whether invalidations for the client's own changes are skipped (`NOLOOP`).
    pub skips_own: bool,
    /// Client that receives the invalidations instead of this client (`REDIRECT`).
    pub redirect: Option<ClientId>,
    /// Whether the client in `redirect` has disconnected.
    pub is_redirect_broken: bool,
    pub prefixes: BTreeSet<Box<[u8]>>,
    /// Whether the client has just sent `CLIENT CACHING`. This reverses the default for its next
    /// command: the reads of that command are remembered in `OptIn` mode, and ignored in `OptOut`
    /// mode.
    pub has_exception: bool,
}

impl TrackingOptions {
    /// Whether the keys of the present command are remembered.
    pub fn remembers_reads(&self) -> bool {
        match self.mode {
            Mode::All => true,
            Mode::OptIn => self.has_exception,
            Mode::OptOut => !self.has_exception,
            Mode::Broadcast => false,
        }
    }
}

/// Keys that a client must remove from its cache. `None` means all keys.
pub(crate) type ForgottenKeys = Option<Arc<[Box<[u8]>]>>;

/// Message that tells a client to remove keys from its cache.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Invalidation {
    pub client: ClientId,
    pub keys: ForgottenKeys,
}

/// Options that decide which messages a client receives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Receiver {
    skips_own: bool,
    /// Whether the client is in broadcast mode. In this mode, old entries of the client in
    /// `Tracking::readers` are ignored.
    is_broadcast: bool,
}

/// The tracking table: remembers which client has read which key.
#[derive(Debug)]
pub(crate) struct Tracking {
    readers: BTreeMap<Box<[u8]>, Vec<ClientId>>,
    /// Number of pairs of key and client in `readers`.
    items: usize,
    /// Size of the keys in `readers`.
    key_bytes: usize,
    prefixes: BTreeMap<Box<[u8]>, BTreeSet<ClientId>>,
    /// Clients that use tracking.
    clients: BTreeMap<ClientId, Receiver>,
    pub keys_max: usize,
    /// The key that `enforce_limit` removed last. It continues with the next key in sorted order,
    /// and wraps around at the end.
    last_forgotten: Box<[u8]>,
    messages: VecDeque<Invalidation>,
    /// Messages for the client of the running script. They follow its reply, which the client would
    /// otherwise cache for good.
    deferred: VecDeque<Invalidation>,
    /// Size of the keys that were broadcast since `messages` was empty.
    broadcast_bytes: usize,
}

impl Default for Tracking {
    fn default() -> Self {
        Self {
            readers: BTreeMap::new(),
            items: 0,
            key_bytes: 0,
            prefixes: BTreeMap::new(),
            clients: BTreeMap::new(),
            keys_max: KEYS_MAX,
            last_forgotten: Box::default(),
            messages: VecDeque::new(),
            deferred: VecDeque::new(),
            broadcast_bytes: 0,
        }
    }
}

impl Tracking {
    /// Returns the numbers of clients, keys, (key, client) pairs and prefixes, in this order, for
    /// `INFO`.
    pub fn counts(&self) -> [usize; 4] {
        [self.clients.len(), self.readers.len(), self.items, self.prefixes.len()]
    }

    pub fn is_idle(&self) -> bool {
        self.clients.is_empty()
    }

    /// Adds a client, or changes its options.
    pub fn enable(&mut self, client: ClientId, options: &TrackingOptions) {
        let is_broadcast = options.mode == Mode::Broadcast;
        self.clients.insert(client, Receiver { skips_own: options.skips_own, is_broadcast });
        for prefix in &options.prefixes {
            self.prefixes.entry(prefix.clone()).or_default().insert(client);
        }
    }

    /// Removes a client. `readers` may still list the client under a key until that key changes.
    pub fn disable(&mut self, client: ClientId, options: &TrackingOptions) {
        self.clients.remove(&client);
        if self.clients.is_empty() {
            // Clears `readers`, because the store records no key changes while no client uses
            // tracking. The entries would therefore become stale.
            self.readers = BTreeMap::new();
            self.items = 0;
            self.key_bytes = 0;
        }
        for prefix in &options.prefixes {
            if let Some(clients) = self.prefixes.get_mut(prefix) {
                clients.remove(&client);
                if clients.is_empty() {
                    self.prefixes.remove(prefix);
                }
            }
        }
    }

    /// Remembers that a client has read a key.
    pub fn remember(&mut self, client: ClientId, key: &[u8]) {
        let readers = match self.readers.get_mut(key) {
            Some(readers) => readers,
            None => {
                self.key_bytes += key.len();
                self.readers.entry(key.into()).or_default()
            }
        };
        if let Err(place) = readers.binary_search(&client) {
            readers.insert(place, client);
            self.items += 1;
        }
    }

    /// Creates invalidations for the keys that have changed since the last call. `client` has run
    /// the commands.
    pub fn report_changes(&mut self, keyspace: &mut Keyspace, client: ClientId) {
        if !self.is_idle() {
            self.invalidate(std::iter::from_fn(|| keyspace.take_change()), client);
        }
    }

    /// Adds the messages for keys beyond the limit, and those that have waited for a script that
    /// has ended.
    pub fn begin_delivery(&mut self, script_client: Option<ClientId>) {
        self.enforce_limit();
        if self.deferred.front().is_some_and(|first| Some(first.client) != script_client) {
            self.messages.append(&mut self.deferred);
        }
    }

    /// The next message to send. Those for the client of the running script are deferred.
    pub fn take_message(&mut self, script_client: Option<ClientId>) -> Option<Invalidation> {
        loop {
            let message = self.messages.pop_front()?;
            if Some(message.client) != script_client {
                return Some(message);
            }
            self.deferred.push_back(message);
        }
    }

    /// Creates invalidations for changed keys. `client` is the client whose commands changed these
    /// keys.
    fn invalidate(&mut self, changes: impl Iterator<Item = KeyChange>, client: ClientId) {
        let mut broadcast: BTreeMap<Box<[u8]>, bool> = BTreeMap::new();
        for KeyChange { key, is_by_command } in changes {
            let cause = is_by_command.then_some(client);
            match key {
                None => self.forget_all(),
                Some(key) => {
                    self.notify_readers(&key, cause);
                    if !self.prefixes.is_empty() {
                        broadcast.insert(key, is_by_command);
                    }
                }
            }
        }
        if !broadcast.is_empty() {
            self.broadcast(&broadcast, client);
        }
    }

    /// Tells every client to empty its cache.
    pub fn forget_all(&mut self) {
        self.readers = BTreeMap::new();
        self.items = 0;
        self.key_bytes = 0;
        let message = |client: &ClientId| Invalidation { client: *client, keys: None };
        self.messages.extend(self.clients.keys().map(message));
    }

    fn notify_readers(&mut self, key: &[u8], cause: Option<ClientId>) {
        let Some((key, readers)) = self.readers.remove_entry(key) else { return };
        self.items -= readers.len();
        self.key_bytes -= key.len();
        let keys: Arc<[_]> = [key].into();
        for client in readers {
            let receiver = self.clients.get(&client).filter(|receiver| !receiver.is_broadcast);
            if receiver.is_some_and(|receiver| !receiver.skips_own || cause != Some(client)) {
                self.messages.push_back(Invalidation { client, keys: Some(keys.clone()) });
            }
        }
    }

    /// Sends each client in broadcast mode the changed keys that match its prefixes. In `changes`,
    /// a key's value is true if a command of `client` has changed the key.
    fn broadcast(&mut self, changes: &BTreeMap<Box<[u8]>, bool>, client: ClientId) {
        let mut bytes = if self.messages.is_empty() { 0 } else { self.broadcast_bytes };
        let mut prefixes = BTreeSet::new();
        for key in changes.keys() {
            let matching = self.prefixes_of(key);
            bytes += matching.len() * (size_of::<KeyChange>() + key.len());
            if bytes > BROADCAST_BYTES_MAX {
                // Invalidating all keys is always correct, and replaces the earlier messages.
                self.messages.clear();
                self.broadcast_bytes = 0;
                return self.forget_all();
            }
            prefixes.extend(matching);
        }
        let mut messages = Vec::new();
        for prefix in prefixes {
            let receivers = &self.prefixes[prefix];
            let matching = || {
                let from = changes.range::<[u8], _>((Bound::Included(prefix), Bound::Unbounded));
                from.take_while(|(key, _)| key.starts_with(prefix))
            };
            let all: Arc<[_]> = matching().map(|(key, _)| key.clone()).collect();
            for receiver in receivers {
                let skips_own = |client| self.clients.get(client).is_some_and(|it| it.skips_own);
                let skips = *receiver == client && skips_own(receiver);
                let keys = if skips {
                    let by_others = matching().filter(|(_, is_by_command)| !**is_by_command);
                    by_others.map(|(key, _)| key.clone()).collect()
                } else {
                    all.clone()
                };
                if !keys.is_empty() {
                    messages.push(Invalidation { client: *receiver, keys: Some(keys) });
                }
            }
        }
        self.messages.extend(messages);
        self.broadcast_bytes = bytes;
    }

    /// The tracked prefixes with which `key` begins. The search does not visit the other prefixes.
    fn prefixes_of(&self, key: &[u8]) -> Vec<&[u8]> {
        let mut found = Vec::new();
        let mut rest = Some(key);
        while let Some(start) = rest
            && let Some((prefix, _)) = self
                .prefixes
                .range::<[u8], _>((Bound::Unbounded, Bound::Included(start)))
                .next_back()
        {
            let common = prefix.iter().zip(start).take_while(|(a, b)| a == b).count();
            rest = if common == prefix.len() {
                found.push(&**prefix);
                common.checked_sub(1).map(|len| &start[..len])
            } else {
                Some(&start[..common])
            };
        }
        found
    }

    /// Whether the table exceeds its limit. With `keys_max` zero, only the size of the keys is
    /// limited.
    pub fn is_full(&self) -> bool {
        let limit = self.keys_max;
        self.key_bytes > KEY_BYTES_MAX
            || limit > 0
                && (self.readers.len() > limit
                    || self.items > limit.saturating_mul(CLIENTS_PER_KEY))
    }

    /// Removes keys while the table exceeds its limit, at most `FORGOTTEN_MAX` per call. Clients
    /// that have read these keys receive invalidations.
    fn enforce_limit(&mut self) {
        for _ in 0..FORGOTTEN_MAX {
            if !self.is_full() {
                return;
            }
            let after = (Bound::Excluded(&*self.last_forgotten), Bound::Unbounded);
            let next = self.readers.range::<[u8], _>(after).next();
            let Some((key, _)) = next.or_else(|| self.readers.first_key_value()) else { return };
            let key = key.clone();
            self.notify_readers(&key, None);
            self.last_forgotten = key;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(key: &str) -> KeyChange {
        KeyChange { key: Some(key.as_bytes().into()), is_by_command: true }
    }

    #[test]
    fn prefixes_of_a_key_are_found_among_others() {
        let mut tracking = Tracking::default();
        for prefix in ["", "a", "aa", "ab", "aba", "abb", "abc", "abcd", "b"] {
            tracking.prefixes.insert(prefix.as_bytes().into(), BTreeSet::new());
        }
        assert_eq!(tracking.prefixes_of(b"abc"), [&b"abc"[..], b"ab", b"a", b""]);
        assert_eq!(tracking.prefixes_of(b"abd"), [&b"ab"[..], b"a", b""]);
        assert_eq!(tracking.prefixes_of(b"c"), [b""]);
    }

    #[test]
    fn huge_broadcast_invalidates_all_keys_instead() {
        let mut tracking = Tracking::default();
        for number in 1..=100 {
            let prefixes = [vec![b'a'; number].into()].into();
            let options = TrackingOptions { mode: Mode::Broadcast, prefixes, ..Default::default() };
            tracking.enable(ClientId(number as u64), &options);
        }
        tracking.invalidate([change(&"a".repeat(1 << 20))].into_iter(), ClientId(0));
        assert_eq!(tracking.messages.len(), 100);
        assert!(tracking.messages.iter().all(|message| message.keys.is_none()));
    }

    #[test]
    fn table_forgets_keys_beyond_its_limit() {
        let mut tracking = Tracking { keys_max: 10, ..Tracking::default() };
        tracking.enable(ClientId(1), &TrackingOptions::default());
        for number in 0..100 {
            tracking.remember(ClientId(1), format!("{number}").as_bytes());
            tracking.enforce_limit();
        }
        assert_eq!(tracking.counts(), [1, 10, 10, 0]);
        assert_eq!(tracking.messages.len(), 90);
    }

    #[test]
    fn counts_are_zero_after_all_keys_change() {
        let mut tracking = Tracking::default();
        for client in 1..=3 {
            tracking.enable(ClientId(client), &TrackingOptions::default());
            tracking.remember(ClientId(client), b"a");
            tracking.remember(ClientId(client), b"b");
        }
        tracking.invalidate([change("a"), change("b"), change("c")].into_iter(), ClientId(9));
        assert_eq!(tracking.counts(), [3, 0, 0, 0]);
        assert_eq!(tracking.messages.len(), 6);
    }
}
