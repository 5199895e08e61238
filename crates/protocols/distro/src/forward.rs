//! Writes that another node forwarded, because this node is responsible for the client.
//!
//! The forwarding node may time out and write the record itself, with an incarnation that is later
//! than its request. So the incarnation of a forwarded write has the time of the request, not of
//! its arrival. However late the write arrives, it loses against later writes of the client. If the
//! time of the request is too far ahead for the hybrid clock, the request is refused, and the
//! forwarding node writes the record itself.

use crate::{Deletion, Distro, Incarnation, Key, Reason, Version};
use base::{HybridTime, Now};

impl<K: Key, V: Clone> Distro<K, V> {
    pub(crate) fn forwarded_write(&mut self, now: Now, key: K, value: V, at: HybridTime) {
        if let Some(version) = self.forwarded_version(now, &key, at) {
            self.clock.observe(now, at);
            self.write(now, key, version, value);
        }
    }

    pub(crate) fn forwarded_delete(&mut self, now: Now, key: K, reason: Reason, at: HybridTime) {
        if let Some(version) = self.forwarded_version(now, &key, at) {
            self.clock.observe(now, at);
            self.write_deletion(now, key, Deletion { version, reason });
        }
    }

    /// Whether a request that was forwarded at time `at` would be ignored. That is the case if a
    /// later state is known, if this node started after `at`, or if `at` is too far ahead of the
    /// clock.
    #[must_use]
    pub fn is_outdated(&self, now: Now, key: &K, at: HybridTime) -> bool {
        self.forwarded_version(now, key, at).is_none()
    }

    /// Returns a version with the time of the request, or `None` if the request is outdated.
    fn forwarded_version(&self, now: Now, key: &K, at: HybridTime) -> Option<Version> {
        let version = Version { incarnation: Incarnation { at, node: self.node }, seq: 1 };
        let running = self.generation < at && self.clock.accepts(now, at);
        (running && self.known_version(key) < Some(version)).then_some(version)
    }
}
