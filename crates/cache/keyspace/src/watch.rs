//! `WATCH`. The expiry of a key or hash field counts as a change, even before the sweep has removed
//! it.

use crate::{client::ClientId, key_map::KeyMap, keyspace::Keyspace, segment::Stored, value::Value};

impl Keyspace {
    /// Makes the next transaction of this client fail if the key changes before the transaction
    /// runs. Returns false if the client watches the key already.
    pub fn watch(&mut self, client: ClientId, key: &[u8]) -> bool {
        if let Some(found) = self.keys.find(self.locate(key), key) {
            let expires_at = found.entry().expires_at;
            if expires_at > self.now.unix_ms {
                let first = self.observers.watch_expiries.entry(client).or_insert(expires_at);
                *first = expires_at.min(*first);
            }
            if found.first_expiry() < expires_at {
                self.observers.watches_fields_since.entry(client).or_insert(self.now.unix_ms);
            }
        }
        self.observers.watch(client, key)
    }

    /// Ends all watches of a client. Returns whether one of the watched keys has changed or
    /// expired.
    pub fn unwatch(&mut self, client: ClientId) -> bool {
        let has_expired = self.has_expired_watch(client);
        self.observers.unwatch(client) || has_expired
    }

    /// Whether the client's transaction will fail because a watched key has changed.
    #[must_use]
    pub fn has_failed_watch(&self, client: ClientId) -> bool {
        self.observers.is_touched(client) || self.has_expired_watch(client)
    }

    /// Whether the client's transaction will fail because of an expiry that must be logged first.
    #[must_use]
    pub fn must_expire_watched(&self, client: ClientId) -> bool {
        self.must_remove_expired() && self.has_expired_watch(client)
    }

    /// Logs the expiries that a failed transaction is about to show, if that is required.
    pub fn expire_watched(&mut self, client: ClientId) {
        if !self.must_expire_watched(client) {
            return;
        }
        let watches: Vec<_> = self.observers.watches_of(client).cloned().collect();
        for (database, key) in watches {
            let at = self.locate(&key);
            let is_paused = self.paused_slots.as_ref().is_some_and(|it| it.contains(at.slot));
            if !is_paused && !self.keys.foreign.contains(at.slot) {
                self.in_database(database, |it| it.peek(at, &key).is_some());
            }
        }
    }

    fn has_expired_watch(&self, client: ClientId) -> bool {
        let now = self.now.unix_ms;
        if self.observers.watch_expiries.get(&client).is_some_and(|time| *time <= now) {
            return true;
        }
        let Some(&since) = self.observers.watches_fields_since.get(&client) else { return false };
        self.observers.watches_of(client).any(|(database, key)| {
            self.key_maps()
                .any(|(it, keys)| it == *database && has_expired_field(keys, key, since, now))
        })
    }
}

/// Whether the key is a hash with a stored field that has expired after `since`.
fn has_expired_field(keys: &KeyMap, key: &[u8], since: u64, now: u64) -> bool {
    let Some(found) = keys.find(keys.locate(key), key) else { return false };
    let Stored::Object(Value::Hash(hash)) = found.entry().value else { return false };
    // The earliest expiry is only a lower bound: its field may have been removed or made
    // persistent.
    found.first_expiry() <= now
        && hash.iter().any(|field| since < field.expires_at && field.expires_at <= now)
}
