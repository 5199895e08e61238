//! Atomic changes of several configs.
//!
//! All changes are in one log entry, so a crash cannot leave only some of them applied. All CAS conditions are checked
//! before anything changes, and all views are published before the first notification. In all other respects, including
//! history and quota, each change has the same effect as a separate publish.

use crate::{
    Applied, Config, ConfigKey, Content, Details, DetailsPatch, Entry, Outcome, Output, Patch,
    Refusal, ReviewCommand,
    apply::Publication,
    check,
    config::{subject, weight_of},
    patch::without_effect,
};
use base::Revision;
use journal::Kind;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// Maximum number of changes in one request.
pub const CHANGES_MAX: usize = 256;
/// Maximum total size of the keys, CAS md5s and details in one request, in bytes (1 MiB). The contents have a separate
/// limit: their total size must not exceed the limit for a single content.
pub const CHANGES_DETAILS_BYTES_MAX: usize = 1 << 20;

/// Configs that one request creates together get ids (`Entry::created`) that are 2^44 apart, starting at the log index. So
/// the ids of two requests differ unless their indexes are an exact multiple of 2^44 apart. The ids stay below 2^53, so that
/// JavaScript represents them exactly.
const PLACE_SHIFT: u32 = 44;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Config to change. A request may contain only one change per config.
    pub key: ConfigKey,
    /// CAS condition: the md5 that the config must currently have. An empty string means that the config must not exist.
    pub cas_md5: Option<Arc<str>>,
    /// New content and details. `None` removes the config.
    pub to: Option<(Content, Details)>,
}

/// A `Change` or a `Patch` as stored in the Raft log, with the md5 of its content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
    /// Replaces contents by equal ones that `published` finds for their key and md5. `apply` then finds them unchanged
    /// without reading them.
    pub fn share_contents(&mut self, published: impl Fn(&ConfigKey, &str) -> Option<Arc<str>>) {
        let share = |key: &ConfigKey, md5: &str, content: &mut Arc<str>| {
            if let Some(equal) = published(key, md5).filter(|found| found == content) {
                *content = equal;
            }
        };
        let share_all = |changes: &mut [StampedChange]| {
            for StampedChange { key, to, .. } in changes {
                to.iter_mut().for_each(|to| share(key, &to.md5, &mut to.content));
            }
        };
        let command = match self {
            Self::Review(ReviewCommand::Bypass(write)) | Self::Annotated { write, .. } => {
                &mut **write
            }
            other => other,
        };
        match command {
            Self::Publish { changes, .. } => share_all(changes),
            Self::Review(ReviewCommand::Submit(submission)) => share_all(&mut submission.changes),
            Self::PublishGray { key, md5, content, .. } => share(key, md5, content),
            Self::PatchGray { patch, .. } => {
                share(&patch.key, &patch.content.md5, &mut patch.content.content);
            }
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

/// Validates the changes, and converts them to the form that the Raft log stores.
pub(crate) fn stamp(
    changes: Vec<Change>,
    content_bytes_max: usize,
) -> Result<Vec<StampedChange>, Refusal> {
    if changes.is_empty() {
        return Err(Refusal::NoChanges);
    }
    if changes.len() > CHANGES_MAX {
        return Err(Refusal::TooManyChanges { limit: CHANGES_MAX });
    }
    let (mut keys, mut content_bytes, mut other_bytes) = (BTreeSet::new(), 0, 0);
    let mut stamped = Vec::with_capacity(changes.len());
    for Change { key, cas_md5, to } in changes {
        check::key(&key)?;
        if !keys.insert(key.clone()) {
            return Err(Refusal::ChangedTwice { key });
        }
        let cas = cas_md5.as_deref().map_or(0, str::len);
        other_bytes +=
            [&key.namespace, &key.group, &key.data_id].map(|text| text.len()).iter().sum::<usize>()
                + cas;
        let to = match to {
            None => None,
            Some((content, details)) => {
                check::content(&content, content_bytes_max)?;
                content_bytes += content.len();
                let details = Box::new(check::details(details)?);
                other_bytes += bytes_of(&details);
                let (content, md5) = content.into_parts();
                Some(StampedContent { content, md5, details })
            }
        };
        stamped.push(StampedChange::new(key, cas_md5, to));
    }
    let too_large = |bytes, bytes_max| Refusal::ChangesTooLarge { bytes, bytes_max };
    if content_bytes > content_bytes_max {
        return Err(too_large(content_bytes, content_bytes_max));
    }
    if other_bytes > CHANGES_DETAILS_BYTES_MAX {
        return Err(too_large(other_bytes, CHANGES_DETAILS_BYTES_MAX));
    }
    Ok(stamped)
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
    } = details;
    [content_type, encrypted_data_key, app_name, description, tags, usage, effect, schema]
        .map(|text| text.len())
        .iter()
        .sum()
}

impl Config {
    pub(crate) fn apply_changes(
        &mut self,
        mut changes: Vec<StampedChange>,
        by: &Publication,
        message: &Arc<str>,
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
        let revision = by.revision;
        let first_output = self.outputs.len();
        let mut rows = Vec::new();
        for (place, StampedChange { key, to, .. }) in changes.into_iter().enumerate() {
            let Some(content) = to else {
                let removed = self.apply_remove(revision, &key, by.author.clone(), by.at_ms);
                rows.extend(removed.rows);
                continue;
            };
            let replaced = self.entry(&key).map(AsRef::as_ref);
            let is_new = replaced.is_none();
            let mut entry = by.entry(replaced, key, content);
            if is_new {
                // Configs that are created together get different values of `created`, because config lists show this value
                // as the id.
                entry.created = Revision(revision.0 + ((place as u64) << PLACE_SHIFT));
            }
            if !replaced.is_some_and(|replaced| entry.repeats(replaced)) {
                self.set(entry, Arc::clone(message), &mut rows);
            }
        }
        self.publish_views_first(first_output);
        let outcome =
            if rows.is_empty() { Outcome::Unchanged } else { Outcome::Published(revision) };
        Applied { outcome, rows }
    }

    /// Outcome with which `PatchMany` would refuse these patches now. `None` if it would accept them.
    pub(crate) fn check_many(&self, patches: Vec<Patch>) -> Result<Option<Outcome>, Refusal> {
        Ok(self.complete_and_check(&mut self.stamp_patches(patches)?).err())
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

    /// Completes patches with the current details of their configs, and checks all conditions and the quota.
    pub(crate) fn complete_and_check(&self, changes: &mut [StampedChange]) -> Result<(), Outcome> {
        for StampedChange { key, to, patch, .. } in &mut *changes {
            if let (Some(to), Some(patch), Some(current)) = (to, patch, self.entry(key)) {
                to.details = patch.applied_to(current, &to.md5)?;
            }
        }
        let mut conflicts = Vec::new();
        let mut sizes = Vec::new();
        for (at, StampedChange { key, cas_md5, may_create, to, .. }) in changes.iter().enumerate() {
            let current = self.entries.get(key);
            let current_md5 = current.map_or_else(|| Arc::from(""), |entry| Arc::clone(&entry.md5));
            let is_exempt = *may_create && current.is_none();
            if !is_exempt && cas_md5.as_ref().is_some_and(|md5| *md5 != current_md5) {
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

    /// Moves the view updates ahead of the other outputs, so that a notified client can read all changes. Outputs before
    /// the index `from` stay in place.
    fn publish_views_first(&mut self, from: usize) {
        let outputs: Vec<Output> = self.outputs.drain(from..).collect();
        let is_view = |output: &Output| matches!(output, Output::Publish(_));
        let (views, rest): (Vec<Output>, Vec<Output>) = outputs.into_iter().partition(is_view);
        self.outputs.extend(views.into_iter().chain(rest));
    }
}
