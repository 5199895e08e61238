//! Index of listeners. For each key that a client listens to, it stores the md5 of the content that
//! the client has, and the md5 of the version that the client should have.

use crate::{Audience, ConfigKey, KeyListener, Refusal, Reply};
use base::{ConnectionId, Instant};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maximum number of keys per connection, over all of its listeners, as in Nacos. A request beyond
/// the limit is refused as a whole.
pub const LISTENERS_MAX: usize = 10_000;

/// Maximum number of keys of all listeners of a node. Each takes about 300 bytes.
const NODE_KEYS_MAX: usize = 2_000_000;
/// A connection with more keys than this gets only the first half of `NODE_KEYS_MAX`, so that room
/// remains for usual clients.
const USUAL_KEYS_MAX: usize = 100;

/// Maximum number of keys in a reply to `Request::ListenersAt`.
pub const LISTENERS_SHOWN_MAX: usize = 10_000;

/// Connection of the client, and number of the listener on this connection.
pub(crate) type Listener = (ConnectionId, u64);

/// State of one key that a client listens to.
#[derive(Debug)]
pub(crate) struct ListenedKey {
    /// Md5 of the content that the client has: sent with its latest `Listen` for this key, or
    /// received since then.
    held_md5: Arc<str>,
    /// Md5 of the version that the client should have. Each change of this md5 causes a
    /// notification to the client.
    pub md5: Arc<str>,
    /// Properties of the client, from the latest `Listen` for this key.
    pub audience: Arc<Audience>,
    /// Time of that `Listen`, as long as the client may have newer content than this node. It is
    /// not notified meanwhile.
    withheld_since: Option<Instant>,
}

/// Invariant: `by_key` is the inverse of `by_listener`, and neither contains empty sets.
#[derive(Debug, Default)]
pub(crate) struct Listeners {
    by_listener: BTreeMap<Listener, BTreeMap<Arc<ConfigKey>, ListenedKey>>,
    by_key: BTreeMap<Arc<ConfigKey>, BTreeSet<Listener>>,
    /// The part of `by_key` that keeps the content of unknown configs, and is not notified.
    keeping: BTreeMap<Arc<ConfigKey>, BTreeSet<Listener>>,
    /// The keys with a `withheld_since`, oldest first.
    withheld: BTreeSet<(Instant, Listener, Arc<ConfigKey>)>,
    /// Number of (listener, config key) pairs.
    len: usize,
    /// Number of such pairs that were requested or removed since the start.
    work_done: u64,
}

impl Listeners {
    /// Adds all of `keys` to a listener. If the connection would then have more than `limit` keys,
    /// adds nothing and fails. `keys` maps each key to two md5s: the md5 that the client holds, and
    /// the md5 that it should have.
    pub fn listen(
        &mut self,
        listener: Listener,
        keys: BTreeMap<ConfigKey, (Arc<str>, Arc<str>)>,
        audience: Audience,
        limit: usize,
        withheld_since: Option<Instant>,
    ) -> Result<(), Refusal> {
        self.work_done += keys.len() as u64;
        let connection = listener.0;
        let held: usize = self.of(connection).map(|(_, keys)| keys.len()).sum();
        let own = self.by_listener.get(&listener);
        let new = keys.keys().filter(|key| own.is_none_or(|own| !own.contains_key(*key))).count();
        if held + new > limit {
            return Err(Refusal::TooManyListeners { limit });
        }
        let room = if held + new > USUAL_KEYS_MAX { NODE_KEYS_MAX / 2 } else { NODE_KEYS_MAX };
        if new > 0 && self.len + new > room {
            return Err(Refusal::ListenersFull { limit: room });
        }
        self.len += new;
        let audience = Arc::new(audience);
        for (key, (held_md5, md5)) in keys {
            // If both md5s are equal, they share one allocation. This saves memory, because most
            // clients hold the current md5.
            let held_md5 = if held_md5 == md5 { Arc::clone(&md5) } else { held_md5 };
            let held =
                ListenedKey { held_md5, md5, audience: Arc::clone(&audience), withheld_since };
            let known = self.by_key.get_key_value(&key).map(|(key, _)| key.clone());
            let key = known.unwrap_or_else(|| Arc::new(key));
            self.stop_keeping(listener, &key);
            self.by_key.entry(key.clone()).or_default().insert(listener);
            let former = self.by_listener.entry(listener).or_default().insert(key.clone(), held);
            if let Some(since) = former.and_then(|former| former.withheld_since) {
                self.withheld.remove(&(since, listener, key.clone()));
            }
            self.withheld.extend(withheld_since.map(|since| (since, listener, key)));
        }
        Ok(())
    }

    /// Exempts a listener of `key` from notifications, until `release` or its next `listen`.
    pub fn keep(&mut self, listener: Listener, key: ConfigKey) {
        self.keeping.entry(Arc::new(key)).or_default().insert(listener);
    }

    pub fn release(&mut self, key: &ConfigKey) {
        self.keeping.remove(key);
    }

    pub fn kept_keys(&self) -> impl ExactSizeIterator<Item = &Arc<ConfigKey>> {
        self.keeping.keys()
    }

    pub fn withholds_any(&self) -> bool {
        !self.withheld.is_empty()
    }

    fn stop_keeping(&mut self, listener: Listener, key: &ConfigKey) {
        let Some(listeners) = self.keeping.get_mut(key) else { return };
        listeners.remove(&listener);
        if listeners.is_empty() {
            self.keeping.remove(key);
        }
    }

    /// The key that is withheld longest, if its listener named it no later than this time.
    pub fn withheld_until(&self, at: Instant) -> Option<(Listener, Arc<ConfigKey>)> {
        let oldest = self.withheld.first().filter(|(since, ..)| *since <= at);
        oldest.map(|(_, listener, key)| (*listener, Arc::clone(key)))
    }

    /// Sets the md5 of the content that a listener holds, if it still listens to the key.
    pub fn set_held_md5(&mut self, listener: Listener, key: &ConfigKey, md5: Arc<str>) {
        let own = self.by_listener.get_mut(&listener);
        if let Some(held) = own.and_then(|own| own.get_mut(key)) {
            held.held_md5 = if md5 == held.md5 { Arc::clone(&held.md5) } else { md5 };
        }
    }

    /// Removes some keys of a listener, or all keys if `keys` is empty.
    pub fn unlisten(&mut self, listener: Listener, keys: &[ConfigKey]) {
        let Some(own) = self.by_listener.get_mut(&listener) else { return };
        let ended: Vec<(Arc<ConfigKey>, ListenedKey)> = if keys.is_empty() {
            std::mem::take(own).into_iter().collect()
        } else {
            keys.iter().filter_map(|key| own.remove_entry(key)).collect()
        };
        if own.is_empty() {
            self.by_listener.remove(&listener);
        }
        self.len -= ended.len();
        self.work_done += ended.len() as u64;
        for (key, listened) in ended {
            if let Some(since) = listened.withheld_since {
                self.withheld.remove(&(since, listener, key.clone()));
            }
            self.stop_keeping(listener, &key);
            let listeners = self.by_key.get_mut(&key).expect("the inverse of by_listener");
            listeners.remove(&listener);
            if listeners.is_empty() {
                self.by_key.remove(&key);
            }
        }
    }

    /// Number of (listener, config key) pairs.
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn work_done(&self) -> u64 {
        self.work_done
    }

    pub fn close(&mut self, connection: ConnectionId) {
        let numbers: Vec<Listener> = self.of(connection).map(|(&listener, _)| listener).collect();
        for listener in numbers {
            self.unlisten(listener, &[]);
        }
    }

    /// Updates the md5 of the version that each listener of `key` should have. Returns those for
    /// which it has changed.
    pub fn update_md5s(
        &mut self,
        key: &ConfigKey,
        seen_by: impl Fn(&Audience) -> Arc<str>,
    ) -> BTreeSet<Listener> {
        let mut changed = Vec::new();
        let keeping = self.keeping.get(key);
        for listener in self.by_key.get(key).into_iter().flatten() {
            if keeping.is_some_and(|keeping| keeping.contains(listener)) {
                continue;
            }
            let listened = self.by_listener.get_mut(listener).and_then(|own| own.get_mut(key));
            let listened = listened.expect("the inverse of by_key");
            if listened.withheld_since.is_some() {
                continue;
            }
            let md5 = seen_by(&listened.audience);
            if listened.md5 != md5 {
                listened.md5 = md5;
                changed.push(*listener);
            }
        }
        // Building a set from sorted items is much cheaper than inserting each.
        BTreeSet::from_iter(changed)
    }

    /// Ends the wait of a withheld key, which should have this md5. Returns whether the listener
    /// needs a notification. It may have fetched any version that the node has passed through.
    pub fn stop_withholding(
        &mut self,
        listener: Listener,
        key: &Arc<ConfigKey>,
        md5: Arc<str>,
    ) -> bool {
        let listened = self.by_listener.get_mut(&listener).and_then(|own| own.get_mut(key));
        let listened = listened.expect("a withheld key is listened to");
        let since = listened.withheld_since.take().expect("the key is withheld");
        self.withheld.remove(&(since, listener, Arc::clone(key)));
        if self.keeping.get(key).is_some_and(|keeping| keeping.contains(&listener)) {
            return false;
        }
        let differs = listened.md5 != md5 || listened.held_md5 != md5;
        listened.md5 = md5;
        differs
    }

    pub fn get(&self, listener: Listener, key: &ConfigKey) -> Option<&ListenedKey> {
        self.by_listener.get(&listener)?.get(key)
    }

    /// The listeners of a key, in order.
    pub fn to(&self, key: &ConfigKey) -> impl Iterator<Item = (Listener, &ListenedKey)> {
        let all = self.by_key.get(key).into_iter().flatten();
        all.map(|&listener| (listener, self.get(listener, key).expect("the inverse of by_key")))
    }

    /// Answers `Request::Listeners`.
    pub fn list(&self, key: &ConfigKey) -> Reply {
        let all = self.to(key).map(|((connection, _), listened)| KeyListener {
            connection,
            audience: Arc::clone(&listened.audience),
            md5: Arc::clone(&listened.held_md5),
            is_current: listened.held_md5 == listened.md5,
        });
        Reply::Listeners(all.collect())
    }

    /// Answers `Request::ListenersAt`.
    pub fn at(&self, address: &Arc<str>) -> Reply {
        // All keys of a listener have the same address, so the first key rules out a listener at
        // another one.
        let at_address = self.by_listener.values().flat_map(|keys| {
            keys.iter().take_while(|(_, listened)| listened.audience.addresses.contains(address))
        });
        let mut found = BTreeMap::new();
        for (key, listened) in at_address {
            found.entry(ConfigKey::clone(key)).or_insert_with(|| Arc::clone(&listened.held_md5));
            if found.len() == LISTENERS_SHOWN_MAX {
                break;
            }
        }
        Reply::ListenersAt(found)
    }

    fn of(
        &self,
        connection: ConnectionId,
    ) -> impl Iterator<Item = (&Listener, &BTreeMap<Arc<ConfigKey>, ListenedKey>)> {
        self.by_listener.range((connection, 0)..=(connection, u64::MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{HybridTime, NodeId};

    fn listen(listeners: &mut Listeners, number: u64, count: usize) -> Result<(), Refusal> {
        let key = |id: usize| ConfigKey {
            namespace: "n".into(),
            group: "g".into(),
            data_id: id.to_string().into(),
        };
        let keys = (0..count).map(|id| (key(id), Default::default())).collect();
        let connection =
            ConnectionId { node: NodeId(1), boot: HybridTime::default(), counter: number };
        listeners.listen((connection, 0), keys, Audience::default(), LISTENERS_MAX, None)
    }

    #[test]
    fn large_listeners_leave_room_for_usual_ones() {
        let listeners = &mut Listeners { len: NODE_KEYS_MAX / 2 - 200, ..Listeners::default() };
        assert_eq!(listen(listeners, 1, 200), Ok(()));
        assert_eq!(listen(listeners, 2, 101), Err(Refusal::ListenersFull { limit: 1_000_000 }));
        assert_eq!(listen(listeners, 2, 100), Ok(()));
        listeners.len = NODE_KEYS_MAX;
        assert_eq!(listen(listeners, 3, 1), Err(Refusal::ListenersFull { limit: 2_000_000 }));
        assert_eq!(listen(listeners, 1, 200), Ok(()), "known keys need no room");
        let first = *listeners.by_listener.keys().next().expect("a listener");
        listeners.close(first.0);
        assert_eq!(listeners.len(), NODE_KEYS_MAX - 200);
    }
}
