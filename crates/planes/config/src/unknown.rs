//! Tells "never seen" from "deleted".
//!
//! A cluster that starts with empty disks, or from a backup, lacks configs that running
//! applications use. If it reported them as deleted, the SDKs would drop what may be the last
//! copies. So a config is *unknown* if it has no version and was never deleted here, and a listener
//! that arrives with content for it *keeps* that content. A publish or a deletion ends this.
//!
//! The history proves most deletions. The others are stored as [`DeletedNames`]: those whose
//! history row was dropped, and those of configs that did not exist.

use crate::{
    Config, ConfigKey, DeletedNames, Output, ViewUpdate, deleted_names::Page, format::rows,
};
use base::{Deferred, Row};
use std::sync::Arc;

/// Maximum number of names in [`KeptConfigs`].
const KEPT_NAMES_MAX: usize = 20;
/// Md5 of the empty text, which no config has.
const EMPTY_MD5: &str = "d41d8cd98f00b204e9800998ecf8427e";

/// Whether a listener that sends this md5 has content to lose.
#[must_use]
pub fn has_content(held_md5: &str) -> bool {
    held_md5.len() == EMPTY_MD5.len() && held_md5 != EMPTY_MD5
}

/// The unknown configs whose content the listeners of one node keep.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeptConfigs {
    pub count: usize,
    /// The first few, in the order of their keys.
    pub first: Vec<Arc<ConfigKey>>,
}

#[derive(Debug, Default)]
pub(crate) struct Deletions {
    /// Replicated. Equals the rows of its table.
    stored: DeletedNames,
    /// Local: `stored`, and every other deletion that this process has applied or read. It never
    /// decides about a row.
    known: DeletedNames,
}

impl Deletions {
    pub(crate) fn reset(&mut self) {
        self.stored = DeletedNames::default();
    }

    pub(crate) fn restore(&mut self, page: Page) {
        self.known.merge(page.clone());
        self.stored.merge(page);
    }

    /// Returns whether this is news.
    pub(crate) fn learn(&mut self, key: &ConfigKey) -> bool {
        self.known.merge(Page::of(key)).is_some()
    }

    /// Stores a deletion that has no history row. Returns the changed row, if any.
    pub(crate) fn store(&mut self, key: &ConfigKey) -> Option<Deferred<Row>> {
        let page = self.stored.merge(Page::of(key))?;
        self.known.merge(Page::clone(&page));
        Some(rows::deleted_names(&page))
    }
}

impl Config {
    /// Empty while this node may simply be behind.
    #[must_use]
    pub fn kept_configs(&self) -> KeptConfigs {
        if self.listeners.withholds_any() {
            return KeptConfigs::default();
        }
        let keys = self.listeners.kept_keys();
        KeptConfigs { count: keys.len(), first: keys.take(KEPT_NAMES_MAX).cloned().collect() }
    }

    pub(crate) fn is_unknown(&self, key: &ConfigKey) -> bool {
        self.published_entry(key).is_none()
            && !self.published_grays.contains_key(key)
            && !self.deletions.known.may_contain(key)
    }

    /// Must precede the removal of a version, so that no reader finds the config unknown in
    /// between.
    pub(crate) fn record_deletion(&mut self, key: &ConfigKey) {
        if self.deletions.learn(key) {
            self.publish_deleted_names();
        }
    }

    /// Deletes a config that does not exist, and thereby tells its listeners to drop their copies.
    pub(crate) fn delete_missing(&mut self, key: &ConfigKey) -> Vec<Deferred<Row>> {
        let was_unknown = self.is_unknown(key);
        self.record_deletion(key);
        if was_unknown {
            self.notify(key);
            self.announce(key);
        }
        self.deletions.store(key).into_iter().collect()
    }

    /// Takes over the deletions that a restore has brought.
    pub(crate) fn publish_restored_deletions(&mut self) {
        for key in self.before_reset.keys() {
            self.deletions.learn(key);
        }
        if self.deletions.known != DeletedNames::default() {
            self.publish_deleted_names();
        }
        let kept: Vec<Arc<ConfigKey>> = self.listeners.kept_keys().cloned().collect();
        for key in kept {
            self.notify(&key);
        }
    }

    fn publish_deleted_names(&mut self) {
        let names = self.deletions.known.clone();
        self.outputs.push_back(Output::Publish(ViewUpdate::DeletedNames(names)));
    }
}
