//! Deletions and their reasons.
//!
//! A record can end because its client says so, or because a node no longer hears the client. Only
//! the first is certain, so every node must learn which it was.

use crate::{Distro, Key, Output, Version, format};
use base::Now;

/// Why a record was deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// A client has asked for it.
    Deregistered,
    /// A newer record has taken its place.
    Replaced,
    /// Its owner no longer hears its client.
    Lost,
    /// Its connection has closed, and its client is expected at another node.
    Moved,
}

/// The content of a tombstone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deletion {
    /// Its position among the states of the record.
    pub version: Version,
    /// Why the record was deleted.
    pub reason: Reason,
}

impl<K: Key, V: Clone> Distro<K, V> {
    /// The tombstone of a record, while this node remembers it.
    #[must_use]
    pub fn deletion(&self, key: &K) -> Option<Deletion> {
        self.tombstones.version(key).map(|version| format::decode(key, version))
    }

    /// The listed records whose deletion the caller has not polled yet.
    pub fn just_deleted(&self) -> impl Iterator<Item = &K> {
        self.outputs.iter().filter_map(|output| {
            let Output::Tombstone { key, former, .. } = output else { return None };
            former.as_ref()?.listed().then_some(key)
        })
    }

    pub(crate) fn delete(&mut self, now: Now, key: K, reason: Reason) {
        let version = match reason {
            Reason::Deregistered | Reason::Replaced => {
                Some(self.issue(now, self.known_version(&key)))
            }
            Reason::Lost | Reason::Moved => self.next_version(now, &key),
        };
        if let Some(version) = version {
            self.write_deletion(now, key, Deletion { version, reason });
        }
    }

    pub(crate) fn write_deletion(&mut self, now: Now, key: K, deletion: Deletion) {
        self.mark_deleted(now, key.clone(), format::encode(&key, deletion));
        self.broadcast(&key);
    }
}
