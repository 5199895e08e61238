//! Gray versions: contents that only some clients see, until they are published to all or
//! withdrawn.
//!
//! Gray versions are stored separately from the formal version, which need not exist. `Grays::of`
//! decides which version a client sees. The edges use it for reads, and notifications use the
//! equivalent `Grays::selector`. So a client is never notified of a version that a read would not
//! return to it.

use crate::{
    Action, Applied, Audience, ChangeKind, Config, ConfigKey, Entry, Gray, GrayName, GrayPatch,
    Grays, Operation, Outcome, Output, OwnKeys, Refusal, StampedContent, ViewUpdate,
    apply::Publication,
    config::{subject, weight_of},
    format::rows,
    patch::without_effect,
};
use base::{Deferred, Row};
use journal::Kind;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maximum number of gray versions per config, as in Nacos. Not a setting, because `apply` must
/// give the same result on every node.
pub const GRAY_VERSIONS_MAX: usize = 10;

pub(crate) fn has_key(entry: &Entry) -> bool {
    !entry.details.encrypted_data_key.is_empty()
}

impl Grays {
    /// The versions that users have published. That of a rollout changes only with the rollout.
    pub fn without_rollout(&self) -> impl Iterator<Item = &Arc<Gray>> {
        self.versions.iter().filter(|(name, _)| **name != GrayName::Rollout).map(|(_, gray)| gray)
    }
}

impl Config {
    /// `Action::PublishGray` replaces any data key. If it has none although the config may be
    /// encrypted, it becomes a patch, which `apply` refuses if a key is needed.
    pub(crate) fn protect_data_key(&self, action: &mut Action) {
        let Action::PublishGray { key, rule, to, cas_md5 } = action else { return };
        let name = rule.name();
        if to.details.encrypted_data_key.is_empty() && self.may_be_encrypted(key, &name) {
            let patch = Box::new(GrayPatch {
                key: key.clone(),
                name,
                rule: Some(rule.clone()),
                content: StampedContent { details: Box::default(), ..to.clone() },
                encrypted_data_key: None,
                cas_md5: cas_md5.clone(),
            });
            *action = Action::PatchGray { patch, may_create: true };
        }
    }

    /// Whether a gray version may take the place of an encrypted content. The data id counts as
    /// well, because this node may not have applied the encryption yet.
    fn may_be_encrypted(&self, key: &ConfigKey, name: &GrayName) -> bool {
        key.has_cipher_prefix()
            || self.entry(key).is_some_and(|formal| has_key(formal))
            || self.gray(key, name).is_some_and(|gray| has_key(&gray.entry))
    }

    /// Keeps a version in plain text from replacing an encrypted config. The proposing node checks
    /// this, because `apply` does so only for commands in a format that allows it.
    pub(crate) fn check_promoted_key(
        &self,
        key: &ConfigKey,
        name: &GrayName,
    ) -> Result<(), Refusal> {
        let is_encrypted = self.entry(key).is_some_and(|formal| has_key(formal));
        let is_plain = self.gray(key, name).is_some_and(|gray| !has_key(&gray.entry));
        if is_encrypted && is_plain { Err(Refusal::GrayKeyMissing) } else { Ok(()) }
    }

    #[must_use]
    pub fn gray(&self, key: &ConfigKey, name: &GrayName) -> Option<&Arc<Gray>> {
        self.grays.get(key)?.versions.get(name)
    }

    /// See [`Grays::without_rollout`].
    pub fn grays_without_rollout(&self, key: &ConfigKey) -> impl Iterator<Item = &Arc<Gray>> {
        self.grays.get(key).into_iter().flat_map(|grays| grays.without_rollout())
    }

    pub(crate) fn apply_publish_gray(
        &mut self,
        mut gray: Gray,
        cas_md5: Option<&str>,
        by: &Publication,
    ) -> Applied {
        // The details may be a copy of the formal ones.
        gray.entry.details.own_keys = OwnKeys::default();
        let (key, name) = (gray.entry.key.clone(), gray.rule.name());
        let replaced = self.gray(&key, &name);
        let before = replaced.map_or(0, |gray| gray_weight(gray));
        let versions = self.grays.get(&key).map_or(0, |grays| grays.versions.len());
        let checked = match replaced.map(|old| &old.entry.md5) {
            None if versions >= GRAY_VERSIONS_MAX => {
                Err(Outcome::TooManyVersions { limit: GRAY_VERSIONS_MAX })
            }
            Some(md5) if cas_md5.is_some_and(|wanted| **md5 != *wanted) => {
                Err(Outcome::conflict(Arc::clone(md5)))
            }
            Some(_) | None => self.check_quota([(&*key.namespace, before, gray_weight(&gray))]),
        };
        let operation = if replaced.is_some() { Operation::Update } else { Operation::Insert };
        if let Err(outcome) = checked {
            self.report_refusal(&key, &outcome);
            return without_effect(outcome);
        }
        if replaced.is_some_and(|old| gray.rule == old.rule && gray.entry.repeats(&old.entry)) {
            return without_effect(Outcome::Unchanged);
        }
        let revision = gray.entry.revision;
        let published = if name == GrayName::Rollout {
            Kind::RolloutStarted { revision: revision.0, md5: Arc::clone(&gray.entry.md5) }
        } else {
            Kind::GrayPublished { version: name.to_string().into(), revision: revision.0 }
        };
        self.outputs.push_back(Output::Event(published, subject(&key)));
        let mut rows = Vec::new();
        let content = self.store_content(&gray.entry, revision, &mut rows);
        rows.push(rows::gray(&gray, content));
        let (entry, rule) = (gray.entry.clone(), gray.rule.clone());
        self.put_gray(gray);
        self.publish_grays(&key);
        let row = by.history_row(operation, entry, Some(rule));
        self.record_history(row, content, &mut rows);
        Applied::new(Outcome::Published(revision), rows)
            .with(ChangeKind::GrayPublished(name).of(&key))
    }

    pub(crate) fn apply_remove_gray(
        &mut self,
        key: &ConfigKey,
        name: &GrayName,
        by: &Publication,
    ) -> Applied {
        let revision = by.revision;
        let Some(gray) = self.gray(key, name).cloned() else {
            return Applied::new(Outcome::Removed { existed: false }, Vec::new());
        };
        let mut rows = vec![rows::no_gray(key, name)];
        let content = self.store_content(&gray.entry, revision, &mut rows);
        self.record_deletion(key);
        self.take_gray(key, name);
        // No `GrayRemoved` event is emitted for a rollout, because the end of a rollout has its own
        // event.
        if *name != GrayName::Rollout {
            let version = name.to_string().into();
            let removed = Kind::GrayRemoved { version, revision: revision.0 };
            self.outputs.push_back(Output::Event(removed, subject(key)));
        }
        self.publish_grays(key);
        let Gray { rule, entry } = Gray::clone(&gray);
        let row = by.history_row(Operation::Delete, entry, Some(rule));
        self.record_history(row, content, &mut rows);
        Applied::new(Outcome::Removed { existed: true }, rows)
            .with(ChangeKind::GrayRemoved(name.clone()).of(key))
    }

    /// The history allows one row per config and revision, so it shows only the removal of the
    /// formal version, which a revert undoes. It keeps the rows that published the gray versions.
    pub(crate) fn apply_remove_with_grays(&mut self, key: &ConfigKey, by: &Publication) -> Applied {
        let names: Vec<_> = self.grays_without_rollout(key).map(|gray| gray.rule.name()).collect();
        // The formal version goes first, so that no client of a gray version receives it.
        let mut applied = self.apply_remove(key, by);
        if names.is_empty() || applied.changes.is_empty() {
            return applied;
        }
        for name in &names {
            self.drop_gray(key, name, by, &mut applied.rows);
        }
        self.publish_grays(key);
        applied.reported_as(ChangeKind::RemovedWithGrays(names))
    }

    /// Removes a gray version without a history row. Readers see that after `publish_grays`.
    pub(crate) fn drop_gray(
        &mut self,
        key: &ConfigKey,
        name: &GrayName,
        by: &Publication,
        rows: &mut Vec<Deferred<Row>>,
    ) {
        let removed =
            Kind::GrayRemoved { version: name.to_string().into(), revision: by.revision.0 };
        self.outputs.push_back(Output::Event(removed, subject(key)));
        self.take_gray(key, name);
        rows.push(rows::no_gray(key, name));
    }

    /// Stores a gray version. Readers see it after `publish_grays`.
    pub(crate) fn put_gray(&mut self, gray: Gray) {
        let key = &gray.entry.key;
        self.contents_bytes.add(&key.namespace, gray_weight(&gray));
        let none = || Arc::new(Grays { key: key.clone(), versions: BTreeMap::new() });
        let grays = self.grays.entry(key.clone()).or_insert_with(none);
        let name = gray.rule.name();
        if let Some(replaced) = Arc::make_mut(grays).versions.insert(name, Arc::new(gray)) {
            self.contents_bytes.remove(&replaced.entry.key.namespace, gray_weight(&replaced));
        }
    }

    pub(crate) fn take_gray(&mut self, key: &ConfigKey, name: &GrayName) {
        let Some(grays) = self.grays.get_mut(key) else { return };
        let Some(gray) = Arc::make_mut(grays).versions.remove(name) else { return };
        if grays.versions.is_empty() {
            self.grays.remove(key);
        }
        self.contents_bytes.remove(&key.namespace, gray_weight(&gray));
        self.history.set_current(&gray.entry, false);
    }

    /// Publishes the gray versions of a key and notifies its listeners.
    pub(crate) fn publish_grays(&mut self, key: &ConfigKey) {
        let grays = match self.grays.get(key) {
            Some(grays) => {
                self.published_grays.insert(key.clone(), Arc::clone(grays));
                Arc::clone(grays)
            }
            None => {
                self.published_grays.remove(key);
                Arc::new(Grays { key: key.clone(), versions: BTreeMap::new() })
            }
        };
        self.outputs.push_back(Output::Publish(ViewUpdate::Grays(grays)));
        self.notify(key);
    }

    /// Also publishes unchanged versions, because comparing them would read their contents.
    pub(crate) fn publish_restored_grays(&mut self) {
        let keys: BTreeSet<ConfigKey> =
            self.grays.keys().chain(self.published_grays.keys()).cloned().collect();
        for key in keys {
            self.publish_grays(&key);
        }
    }

    /// Md5 of the version that the client described by `audience` sees. Empty if the client sees no
    /// version.
    pub(crate) fn visible_md5(&self, key: &ConfigKey, audience: &Audience) -> Arc<str> {
        let gray = self.published_grays.get(key).and_then(|grays| grays.of(audience));
        gray.map_or_else(|| self.formal_md5(key), |gray| Arc::clone(&gray.entry.md5))
    }

    /// Md5 of the formal version. Empty if there is none.
    pub(crate) fn formal_md5(&self, key: &ConfigKey) -> Arc<str> {
        self.published_entry(key).map_or_else(Arc::default, |entry| Arc::clone(&entry.md5))
    }
}

pub(crate) fn gray_weight(gray: &Gray) -> u64 {
    weight_of(&gray.entry) + gray.rule.text().len() as u64
}
