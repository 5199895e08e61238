//! Changes that name only some properties of a config.
//!
//! The missing properties are read in `apply`. Reading them from a view before the proposal would undo every change that
//! enters the log in between.

use crate::{
    Applied, Author, Change, Command, Config, ConfigKey, Conflict, Content, Details, Entry, Gray,
    GrayName, GrayRule, Outcome, Output, Refusal, StampedChange, StampedContent,
    apply::Publication,
    check,
    config::{stamp, subject},
    many::{self, MissingConfig},
    rows,
};
use base::{LogIndex, Revision};
use journal::Kind;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A change whose omitted details stay as they are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Patch {
    /// Config to change. A request may contain only one patch per config.
    pub key: ConfigKey,
    /// As in [`Change`].
    pub cas_md5: Option<Arc<str>>,
    /// New content and details. `None` removes the config.
    pub to: Option<(Content, DetailsPatch)>,
}

/// New details of a config. `None` leaves a detail unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DetailsPatch {
    pub content_type: Option<Arc<str>>,
    pub app_name: Option<Arc<str>>,
    pub description: Option<Arc<str>>,
    pub tags: Option<Arc<str>>,
    /// Key of the new content. With `None`, the stored key is kept only if the content stays the same, because it belongs
    /// to that content.
    pub encrypted_data_key: Option<Arc<str>>,
}

/// A patch as stored in the Raft log. `change` has the details for a config that does not exist yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StampedPatch {
    pub change: StampedChange,
    pub details: DetailsPatch,
}

impl DetailsPatch {
    /// Details for the content with this md5, if it replaces `current`.
    fn applied_to(&self, current: &Entry, md5: &str) -> Box<Details> {
        let mut details = current.details.clone();
        if *current.md5 != *md5 {
            details.encrypted_data_key = Arc::default();
        }
        Box::new(self.over(details))
    }

    fn over(&self, details: Details) -> Details {
        let or = |new: &Option<Arc<str>>, old| new.clone().unwrap_or(old);
        Details {
            content_type: or(&self.content_type, details.content_type),
            app_name: or(&self.app_name, details.app_name),
            description: or(&self.description, details.description),
            tags: or(&self.tags, details.tags),
            encrypted_data_key: or(&self.encrypted_data_key, details.encrypted_data_key),
            ..details
        }
    }

    /// Checks the lengths and normalizes the content type.
    fn checked(self) -> Result<Self, Refusal> {
        let Details { content_type, .. } = check::details(self.over(Details::default()))?;
        Ok(Self { content_type: self.content_type.and(Some(content_type)), ..self })
    }
}

impl Config {
    /// Validates patches, and converts them to the form that the Raft log stores.
    pub(crate) fn stamp_patches(&self, patches: Vec<Patch>) -> Result<Vec<StampedPatch>, Refusal> {
        let (mut changes, mut all_details) = (Vec::new(), Vec::new());
        for Patch { key, cas_md5, to } in patches {
            let (content, details) = to.unzip();
            let details = details.unwrap_or_default().checked()?;
            let to = content.map(|content| (content, details.over(Details::default())));
            changes.push(Change { key, cas_md5, to });
            all_details.push(details);
        }
        let changes = many::stamp(changes, self.settings.content_bytes_max)?.into_iter();
        Ok(changes
            .zip(all_details)
            .map(|(change, details)| StampedPatch { change, details })
            .collect())
    }

    /// Completes patches with the current details of their configs.
    pub(crate) fn completed(&self, patches: Vec<StampedPatch>) -> Vec<StampedChange> {
        let complete = |StampedPatch { mut change, details }| {
            if let (Some(to), Some(current)) = (&mut change.to, self.entry(&change.key)) {
                to.details = details.applied_to(current, &to.md5);
            }
            change
        };
        patches.into_iter().map(complete).collect()
    }

    pub(crate) fn describe(
        key: ConfigKey,
        details: DetailsPatch,
        author: Author,
        at_ms: u64,
    ) -> Result<Command, Refusal> {
        check::key(&key)?;
        check::author(&author)?;
        Ok(Command::Describe { key, details: Box::new(details.checked()?), author, at_ms })
    }

    pub(crate) fn apply_describe(
        &mut self,
        key: ConfigKey,
        details: &DetailsPatch,
        by: &Publication,
    ) -> Applied {
        let Some(current) = self.entry(&key) else { return without_effect(Outcome::Missing) };
        let details = details.applied_to(current, &current.md5);
        let to = Some(StampedContent { details, ..StampedContent::of(current) });
        self.apply_one(StampedChange { key, cas_md5: None, to }, by)
    }

    fn apply_one(&mut self, change: StampedChange, by: &Publication) -> Applied {
        let index = LogIndex(by.revision.0);
        self.apply_many(index, vec![change], &by.author, by.at_ms, MissingConfig::Fails)
    }

    pub(crate) fn patch_gray(
        &self,
        patch: GrayPatch<Content>,
        encrypted_data_key: Arc<str>,
        author: Author,
        at_ms: u64,
    ) -> Result<Command, Refusal> {
        let GrayPatch { key, name, rule, content, cas_md5 } = patch;
        self.check(&key, &content)?;
        check::gray_name(&name)?;
        rule.as_ref().map_or(Ok(()), check::gray_rule)?;
        let content =
            stamp(content, Details { encrypted_data_key, ..Details::default() }, &author)?;
        let patch = Box::new(GrayPatch { key, name, rule, content, cas_md5 });
        Ok(Command::PatchGray { patch, author, at_ms })
    }

    pub(crate) fn apply_patch_gray(
        &mut self,
        patch: GrayPatch<StampedContent>,
        by: &Publication,
    ) -> Applied {
        let GrayPatch { key, name, rule, mut content, cas_md5 } = patch;
        let current = self.gray(&key, &name);
        if current.is_none() && cas_md5.is_some() {
            let conflict = Conflict { at: 0, current_md5: Arc::default() };
            return without_effect(Outcome::Conflicts(vec![conflict]));
        }
        let Some(rule) = rule.or_else(|| current.map(|gray| gray.rule.clone())) else {
            return without_effect(Outcome::Missing);
        };
        let replaced = current.map(|gray| &gray.entry);
        if let Some(model) = replaced.or_else(|| self.entry(&key).map(AsRef::as_ref)) {
            let given = &content.details.encrypted_data_key;
            let encrypted_data_key = (!given.is_empty()).then(|| Arc::clone(given));
            let patch = DetailsPatch { encrypted_data_key, ..DetailsPatch::default() };
            content.details = patch.applied_to(model, &content.md5);
        }
        let entry = by.entry(replaced, key, content);
        self.apply_publish_gray(Gray { rule, entry }, cas_md5.as_deref())
    }

    /// Makes a gray version the formal one, and removes it. The history allows one row per config and revision, so it shows
    /// the removal only if the formal version stays the same.
    pub(crate) fn apply_promote_gray(
        &mut self,
        (key, name): (ConfigKey, GrayName),
        cas_md5: Option<Arc<str>>,
        by: &Publication,
    ) -> Applied {
        let Some(gray) = self.gray(&key, &name) else { return without_effect(Outcome::Missing) };
        let to = Some(StampedContent::of(&gray.entry));
        let mut applied = self.apply_one(StampedChange { key: key.clone(), cas_md5, to }, by);
        match applied.outcome {
            Outcome::Published(Revision(revision)) => {
                let removed = Kind::GrayRemoved { version: name.to_string().into(), revision };
                self.outputs.push_back(Output::Event(removed, subject(&key)));
                self.take_gray(&key, &name);
                self.publish_grays(&key);
                applied.rows.push(rows::no_gray(&key, &name));
            }
            Outcome::Unchanged => {
                let author = by.author.clone();
                let removed = self.apply_remove_gray(by.revision, &key, &name, author, by.at_ms);
                applied = Applied { outcome: Outcome::Published(by.revision), rows: removed.rows };
            }
            _ => {}
        }
        applied
    }
}

/// New content for a gray version. Its details stay, or are those of the formal version if it is new.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GrayPatch<C> {
    pub key: ConfigKey,
    pub name: GrayName,
    /// New rule, which must have this `name`. `None` keeps the rule of an existing version.
    pub rule: Option<GrayRule>,
    pub content: C,
    /// CAS condition: the md5 that the gray version must currently have. It fails if the version does not exist.
    pub cas_md5: Option<Arc<str>>,
}

pub(crate) fn without_effect(outcome: Outcome) -> Applied {
    Applied { outcome, rows: Vec::new() }
}
