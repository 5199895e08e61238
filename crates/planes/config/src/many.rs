//! Atomic changes of several configs.
//!
//! All changes are in one log entry, so a crash cannot leave only some of them applied. All CAS
//! conditions are checked before anything changes, and all views are published before the first
//! notification. In all other respects, including history and quota, each change has the same
//! effect as a separate publish.

use crate::{
    Action, Applied, ChangeKind, Config, ConfigKey, Content, Details, DetailsPatch, Entry, Outcome,
    Output, OwnKeys, Patch, Refusal,
    apply::Publication,
    config::{subject, weight_of},
    patch::without_effect,
};
use base::Revision;
use journal::Kind;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// Maximum number of changes in one request.
pub const CHANGES_MAX: usize = 256;
/// Maximum total size of the keys, CAS md5s and details in one request, in bytes (1 MiB). The
/// contents have a separate limit: their total size must not exceed the limit for a single content.
pub const CHANGES_DETAILS_BYTES_MAX: usize = 1 << 20;

/// Configs that one request creates together get ids (`Entry::created`) that are 2^44 apart,
/// starting at the log index. So the ids of two requests differ unless their indexes are an exact
/// multiple of 2^44 apart. The ids stay below 2^53, so that JavaScript represents them exactly.
const PLACE_SHIFT: u32 = 44;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Config to change. A request may contain only one change per config.
    pub key: ConfigKey,
    /// CAS condition: the md5 that the config must currently have. An empty string means that the
    /// config must not exist.
    pub cas_md5: Option<Arc<str>>,
    /// New content and details. `None` removes the config.
    pub to: Option<(Content, Details)>,
}

/// A `Change` or a `Patch` within a write, with the md5 of its content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StampedChange {
    pub key: ConfigKey,
    pub cas_md5: Option<Arc<str>>,
    /// Whether the CAS condition also holds if the config does not exist, as in Nacos.
    pub may_create: bool,
    /// `None` removes the config.
    pub to: Option<StampedContent>,
    /// If the config exists, only these details change, and those in `to` are not used.
    pub patch: Option<Box<DetailsPatch>>,
}

impl StampedChange {
    pub(crate) fn new(
        key: ConfigKey,
        cas_md5: Option<Arc<str>>,
        to: Option<StampedContent>,
    ) -> Self {
        Self { key, cas_md5, may_create: false, to, patch: None }
    }

    /// A change to exactly this version, including its own keys.
    pub(crate) fn exact(key: ConfigKey, to: Option<StampedContent>) -> Self {
        let patch = to.as_ref().map(|to| {
            let own_keys = Some(to.details.own_keys.clone().into());
            Box::new(DetailsPatch { own_keys, ..Details::clone(&to.details).into() })
        });
        Self { patch, ..Self::new(key, None, to) }
    }

    pub(crate) fn kind(&self) -> ChangeKind {
        if self.to.is_some() { ChangeKind::Published } else { ChangeKind::Removed }
    }
}

impl From<Change> for StampedChange {
    fn from(Change { key, cas_md5, to }: Change) -> Self {
        Self::new(key, cas_md5, to.map(|(content, details)| content.stamp(details)))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StampedContent {
    pub content: Arc<str>,
    /// Computed by the proposing node.
    pub md5: Arc<str>,
    pub details: Box<Details>,
}

impl StampedContent {
    pub(crate) fn of(entry: &Entry) -> Self {
        let Entry { content, md5, details, .. } = entry.clone();
        Self { content, md5, details: Box::new(details) }
    }
}

impl crate::Command {
    /// Replaces contents by equal ones that `published` finds for their key and md5. `apply` then
    /// finds them unchanged without reading them.
    pub fn share_contents(&mut self, published: impl Fn(&ConfigKey, &str) -> Option<Arc<str>>) {
        let share = |key: &ConfigKey, to: &mut StampedContent| {
            if let Some(equal) = published(key, &to.md5).filter(|found| *found == to.content) {
                to.content = equal;
            }
        };
        let Self::Write { write, .. } = self else { return };
        match &mut write.action {
            Action::Publish(changes) => {
                for change in changes {
                    if let Some(to) = &mut change.to {
                        share(&change.key, to);
                    }
                }
            }
            Action::PublishGray { key, to, .. } => share(key, to),
            Action::PatchGray { patch, .. } => share(&patch.key, &mut patch.content),
            _ => {}
        }
    }
}

/// A change whose CAS condition was not met.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conflict {
    /// Position of the change in the request, starting at 0.
    pub at: usize,
    /// Current md5. Empty if the config does not exist.
    pub current_md5: Arc<str>,
}

impl Outcome {
    /// Outcome of a single change whose CAS condition was not met.
    #[must_use]
    pub fn conflict(current_md5: Arc<str>) -> Self {
        Self::Conflicts(vec![Conflict { at: 0, current_md5 }])
    }
}

/// Checks the limits that the changes of one write share.
#[derive(Default)]
pub(crate) struct BatchLimits<'a> {
    keys: BTreeSet<&'a ConfigKey>,
    content_bytes: usize,
    other_bytes: usize,
}

impl<'a> BatchLimits<'a> {
    pub(crate) fn new(changes: usize) -> Result<Self, Refusal> {
        match changes {
            0 => Err(Refusal::NoChanges),
            1..=CHANGES_MAX => Ok(Self::default()),
            _ => Err(Refusal::TooManyChanges { limit: CHANGES_MAX }),
        }
    }

    pub(crate) fn add(
        &mut self,
        key: &'a ConfigKey,
        cas_md5: Option<&str>,
        to: Option<&StampedContent>,
    ) -> Result<(), Refusal> {
        if !self.keys.insert(key) {
            return Err(Refusal::ChangedTwice { key: key.clone() });
        }
        self.other_bytes += key.namespace.len() + key.group.len() + key.data_id.len();
        self.other_bytes += cas_md5.map_or(0, str::len);
        if let Some(to) = to {
            self.content_bytes += to.content.len();
            self.other_bytes += bytes_of(&to.details);
        }
        Ok(())
    }

    pub(crate) fn add_condition_of(&mut self, patch: &DetailsPatch) {
        self.other_bytes += patch.expected_own_keys().map_or(0, OwnKeys::bytes);
    }

    pub(crate) fn check(self, content_bytes_max: usize) -> Result<(), Refusal> {
        for (bytes, bytes_max) in
            [(self.content_bytes, content_bytes_max), (self.other_bytes, CHANGES_DETAILS_BYTES_MAX)]
        {
            if bytes > bytes_max {
                return Err(Refusal::ChangesTooLarge { bytes, bytes_max });
            }
        }
        Ok(())
    }
}

pub(crate) fn bytes_of(details: &Details) -> usize {
    let Details {
        content_type,
        encrypted_data_key,
        app_name,
        description,
        tags,
        usage,
        effect,
        schema,
        own_keys,
    } = details;
    let texts =
        [content_type, encrypted_data_key, app_name, description, tags, usage, effect, schema];
    texts.iter().map(|text| text.len()).sum::<usize>() + own_keys.bytes()
}

impl Config {
    pub(crate) fn apply_changes(
        &mut self,
        mut changes: Vec<StampedChange>,
        by: &Publication,
    ) -> Applied {
        if let Err(outcome) = self.complete_and_check(&mut changes) {
            let refused: Vec<&StampedChange> = match &outcome {
                Outcome::Conflicts(conflicts) => {
                    conflicts.iter().map(|it| &changes[it.at]).collect()
                }
                _ => changes.iter().collect(),
            };
            refused.into_iter().for_each(|change| self.report_refusal(&change.key, &outcome));
            return without_effect(outcome);
        }
        let mut changes: Vec<_> = changes.into_iter().enumerate().collect();
        // Even the removal of a missing config is recorded, in the names of deleted configs.
        changes.retain(|(_, change)| !self.is_published(change));
        let effective =
            changes.iter().filter(|(_, it)| it.to.is_some() || self.entry(&it.key).is_some());
        let batch_size = Some(effective.count() as u16);
        let by = &Publication { batch_size, ..by.clone() };
        let revision = by.revision;
        let first_output = self.outputs.len();
        let mut rows = Vec::new();
        let mut changed = Vec::new();
        for (place, StampedChange { key, to, .. }) in changes {
            let Some(content) = to else {
                let removed = self.apply_remove(&key, by);
                changed.extend(removed.changes);
                rows.extend(removed.rows);
                continue;
            };
            let replaced = self.entry(&key).map(AsRef::as_ref);
            let is_new = replaced.is_none();
            let mut entry = by.entry(replaced, key, content);
            if is_new {
                // Configs that are created together get different values of `created`, because
                // config lists show this value as the id.
                entry.created = Revision(revision.0 + ((place as u64) << PLACE_SHIFT));
            }
            changed.push(ChangeKind::Published.of(&entry.key));
            self.set(entry, by, &mut rows);
        }
        self.publish_views_first(first_output);
        let outcome =
            if changed.is_empty() { Outcome::Unchanged } else { Outcome::Published(revision) };
        Applied { outcome, rows, changes: changed }
    }

    /// Whether a completed change only repeats the current version.
    fn is_published(&self, change: &StampedChange) -> bool {
        let (Some(to), Some(current)) = (&change.to, self.entry(&change.key)) else { return false };
        *to.details == current.details && current.has_content(&to.md5, &to.content)
    }

    /// Outcome with which a write of these patches would be refused now, if any.
    pub(crate) fn check_many(&self, patches: Vec<Patch>) -> Result<Option<Outcome>, Refusal> {
        let mut changes: Vec<_> = patches.into_iter().map(StampedChange::from).collect();
        self.check_changes(&mut changes)?;
        Ok(self.complete_and_check(&mut changes).err())
    }

    /// Adds the refusal of a change to the journal.
    pub(crate) fn report_refusal(&mut self, key: &ConfigKey, outcome: &Outcome) {
        let why = match outcome {
            Outcome::Conflicts(_) => "the current md5 differs from the required one",
            Outcome::KeyMissing(_) => "an encrypted config would get a content without a key",
            Outcome::QuotaExceeded { .. } => "the contents would exceed the quota of the namespace",
            Outcome::TooManyVersions { .. } => "the config has too many gray versions",
            _ => return,
        };
        self.outputs.push_back(Output::Event(Kind::Refused(why.into()), subject(key)));
    }

    /// Completes patches with the current details of their configs, and checks all conditions and
    /// the quota.
    pub(crate) fn complete_and_check(&self, changes: &mut [StampedChange]) -> Result<(), Outcome> {
        for StampedChange { key, to, patch, .. } in &mut *changes {
            let Some(to) = to else { continue };
            match (patch, self.entry(key)) {
                (Some(patch), Some(current)) => to.details = patch.applied_to(current, &to.md5)?,
                (None, Some(current)) => to.details.own_keys = current.details.own_keys.clone(),
                (Some(patch), None) => {
                    to.details.own_keys =
                        patch.own_keys.clone().map(|it| it.keys).unwrap_or_default()
                }
                (None, None) => {}
            }
        }
        let mut conflicts = Vec::new();
        let mut sizes = Vec::new();
        for (at, StampedChange { key, cas_md5, may_create, to, patch }) in
            changes.iter().enumerate()
        {
            let current = self.entries.get(key);
            let current_md5 = current.map_or_else(|| Arc::from(""), |entry| Arc::clone(&entry.md5));
            let is_exempt = *may_create && current.is_none();
            let has_other_md5 = cas_md5.as_ref().is_some_and(|md5| *md5 != current_md5);
            let expected = patch.as_deref().and_then(DetailsPatch::expected_own_keys);
            let has_other_keys = expected.is_some_and(|keys| {
                current.map_or(!keys.is_empty(), |it| it.details.own_keys != *keys)
            });
            if !is_exempt && (has_other_md5 || has_other_keys) {
                conflicts.push(Conflict { at, current_md5 });
            }
            let before = current.map_or(0, |entry| weight_of(entry));
            let after = to.as_ref().map_or(0, |to| crate::config::weight(&to.content, &to.details));
            sizes.push((&*key.namespace, before, after));
        }
        if !conflicts.is_empty() {
            return Err(Outcome::Conflicts(conflicts));
        }
        self.check_quota(sizes)
    }

    /// Moves the view updates ahead of the other outputs, so that a notified client can read all
    /// changes. Outputs before the index `from` stay in place.
    fn publish_views_first(&mut self, from: usize) {
        let outputs: Vec<Output> = self.outputs.drain(from..).collect();
        let is_view = |output: &Output| matches!(output, Output::Publish(_));
        let (views, rest): (Vec<Output>, Vec<Output>) = outputs.into_iter().partition(is_view);
        self.outputs.extend(views.into_iter().chain(rest));
    }
}
