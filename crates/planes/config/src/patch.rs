//! Changes that name only some properties of a config.
//!
//! The missing properties are read in `apply`. Reading them from a view before the proposal would
//! undo every change that enters the log in between.

use crate::{
    Applied, ChangeKind, Config, ConfigKey, Content, Details, Entry, Gray, GrayName, GrayRule,
    Outcome, OwnKeys, OwnKeysPatch, Refusal, StampedChange, StampedContent, apply::Publication,
    check,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A change whose omitted details stay as they are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Patch {
    /// Config to change. A request may contain only one patch per config.
    pub key: ConfigKey,
    /// As in [`Change`](crate::Change).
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
    /// Key of the new content; empty for plain text. With `None`, an encrypted content must stay
    /// the same, because the stored key belongs to it.
    pub encrypted_data_key: Option<Arc<str>>,
    pub usage: Option<Arc<str>>,
    pub effect: Option<Arc<str>>,
    pub schema: Option<Arc<str>>,
    /// [`crate::format`] stores it apart from the other fields.
    #[serde(skip)]
    pub own_keys: Option<OwnKeysPatch>,
}

impl From<Details> for DetailsPatch {
    /// A patch that replaces every detail except the own keys.
    fn from(details: Details) -> Self {
        Self {
            content_type: Some(details.content_type),
            app_name: Some(details.app_name),
            description: Some(details.description),
            tags: Some(details.tags),
            encrypted_data_key: Some(details.encrypted_data_key),
            usage: Some(details.usage),
            effect: Some(details.effect),
            schema: Some(details.schema),
            own_keys: None,
        }
    }
}

impl DetailsPatch {
    /// A patch that copies the details of another config or version. If that has no application or
    /// no tags, the target keeps its own, as after a publish that does not name them.
    #[must_use]
    pub fn copy_of(details: Details) -> Self {
        let mut patch = Self::from(details);
        patch.app_name.take_if(|name| name.is_empty());
        patch.tags.take_if(|tags| tags.is_empty());
        patch
    }

    /// Treats an empty data key as a missing one, so that the patch cannot turn an encrypted config
    /// into plain text. Nacos clients, archives and copies have an empty key without anybody having
    /// asked for that.
    #[must_use]
    pub fn without_empty_key(mut self) -> Self {
        self.encrypted_data_key.take_if(|key| key.is_empty());
        self
    }

    /// Details for the content with this md5, if it replaces `current`.
    ///
    /// # Errors
    /// If another content replaces an encrypted one without a key. Clients encrypt contents
    /// themselves, so the server cannot tell whether the new one is encrypted, or which key fits
    /// it.
    pub(crate) fn applied_to(&self, current: &Entry, md5: &str) -> Result<Box<Details>, Outcome> {
        let is_encrypted = !current.details.encrypted_data_key.is_empty();
        if is_encrypted && *current.md5 != *md5 && self.encrypted_data_key.is_none() {
            return Err(Outcome::KeyMissing(current.key.clone()));
        }
        Ok(Box::new(self.over(current.details.clone())))
    }

    /// A patch that changes at most the key of the content.
    pub(crate) fn of_key(encrypted_data_key: Option<Arc<str>>) -> Self {
        Self { encrypted_data_key, ..Self::default() }
    }

    /// Returns `details` with the changes of this patch.
    #[must_use]
    pub fn over(&self, details: Details) -> Details {
        let or = |new: &Option<Arc<str>>, old| new.clone().unwrap_or(old);
        Details {
            content_type: or(&self.content_type, details.content_type),
            app_name: or(&self.app_name, details.app_name),
            description: or(&self.description, details.description),
            tags: or(&self.tags, details.tags),
            encrypted_data_key: or(&self.encrypted_data_key, details.encrypted_data_key),
            usage: or(&self.usage, details.usage),
            effect: or(&self.effect, details.effect),
            schema: or(&self.schema, details.schema),
            own_keys: self.own_keys.clone().map_or(details.own_keys, |it| it.keys),
        }
    }

    pub(crate) fn expected_own_keys(&self) -> Option<&OwnKeys> {
        self.own_keys.as_ref()?.expected.as_ref()
    }

    /// Checks the lengths and normalizes the content type.
    pub(crate) fn normalize(&mut self) -> Result<(), Refusal> {
        let mut details = self.over(Details::default());
        check::details(&mut details)?;
        if let Some(content_type) = &mut self.content_type {
            *content_type = details.content_type;
        }
        Ok(())
    }
}

impl From<Patch> for StampedChange {
    fn from(Patch { key, cas_md5, to }: Patch) -> Self {
        let Some((content, details)) = to else { return Self::new(key, cas_md5, None) };
        let to = content.stamp(details.over(Details::default()));
        Self { patch: Some(Box::new(details)), ..Self::new(key, cas_md5, Some(to)) }
    }
}

impl Config {
    pub(crate) fn apply_describe(
        &mut self,
        key: ConfigKey,
        details: Box<DetailsPatch>,
        by: &Publication,
    ) -> Applied {
        let Some(current) = self.entry(&key) else { return without_effect(Outcome::Missing) };
        let change = StampedChange::new(key, None, Some(StampedContent::of(current)));
        let change = StampedChange { patch: Some(details), ..change };
        self.apply_changes(vec![change], by).reported_as(ChangeKind::Described)
    }

    pub(crate) fn apply_patch_gray(
        &mut self,
        patch: GrayPatch<StampedContent>,
        may_create: bool,
        by: &Publication,
    ) -> Applied {
        let GrayPatch { key, name, rule, mut content, encrypted_data_key, cas_md5 } = patch;
        let current = self.gray(&key, &name);
        if current.is_none() && cas_md5.is_some() && !may_create {
            return without_effect(Outcome::conflict(Arc::default()));
        }
        let Some(rule) = rule.or_else(|| current.map(|gray| gray.rule.clone())) else {
            return without_effect(Outcome::Missing);
        };
        let replaced = current.map(|gray| &gray.entry);
        if let Some(model) = replaced.or_else(|| self.entry(&key).map(AsRef::as_ref)) {
            match DetailsPatch::of_key(encrypted_data_key).applied_to(model, &content.md5) {
                Ok(details) => content.details = details,
                Err(outcome) => return without_effect(outcome),
            }
        }
        let entry = by.entry(replaced, key, content);
        self.apply_publish_gray(Gray { rule, entry }, cas_md5.as_deref(), by)
    }

    /// Makes a gray version the formal one, and removes it. The history allows one row per config
    /// and revision, so it shows the removal only if the formal version stays the same.
    pub(crate) fn apply_promote_gray(
        &mut self,
        (key, name): (ConfigKey, GrayName),
        cas_md5: Option<Arc<str>>,
        by: &Publication,
    ) -> Applied {
        let Some(gray) = self.gray(&key, &name) else { return without_effect(Outcome::Missing) };
        let to = Some(StampedContent::of(&gray.entry));
        let patch = Some(Box::new(DetailsPatch::copy_of(gray.entry.details.clone())));
        let change = StampedChange { patch, ..StampedChange::new(key.clone(), cas_md5, to) };
        let mut applied = self.apply_changes(vec![change], by);
        match applied.outcome {
            Outcome::Published(_) => {
                self.drop_gray(&key, &name, by, &mut applied.rows);
                self.publish_grays(&key);
            }
            Outcome::Unchanged => {
                applied = self.apply_remove_gray(&key, &name, by);
                applied.outcome = Outcome::Published(by.revision);
            }
            _ => {}
        }
        applied.reported_as(ChangeKind::GrayPromoted(name))
    }
}

/// New content for a gray version. Its details stay, or are those of the formal version if it is
/// new.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GrayPatch<C> {
    pub key: ConfigKey,
    pub name: GrayName,
    /// New rule, which must have this `name`. `None` keeps the rule of an existing version.
    pub rule: Option<GrayRule>,
    pub content: C,
    /// As in [`DetailsPatch`].
    pub encrypted_data_key: Option<Arc<str>>,
    /// CAS condition: the md5 that the gray version must currently have. It fails if the version
    /// does not exist.
    pub cas_md5: Option<Arc<str>>,
}

pub(crate) fn without_effect(outcome: Outcome) -> Applied {
    Applied::new(outcome, Vec::new())
}
