//! A write of configs. The same value travels from the edge through the log to `apply`.

mod check;

use crate::{
    Author, Change, ChangeKind, ChangedConfig, ConfigKey, Content, Details, DetailsPatch, GrayName,
    GrayPatch, GrayRule, PastVersion, Patch, Person, RolloutPlan, RolloutStart, StampedChange,
    StampedContent, StampedPastVersion,
};
use base::Revision;
use std::sync::Arc;

/// Everything that a client says about a change. It takes effect atomically.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    pub action: Action,
    pub author: Author,
    /// The author's reason, in at most 512 characters. Only a change request must have one.
    pub note: Arc<str>,
    pub review: Review,
    /// For a revert, one revision for each config. It must still be the last change of that config.
    pub reverts: Option<Vec<Revision>>,
}

/// How a write passes the protection of its namespace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Review {
    /// Apply it, if the namespace is unprotected or the user may write directly.
    Direct,
    /// Store it as a change request of the person behind its author.
    Request(Person),
    /// Apply it without a review. Only for administrators.
    Bypass { reason: Arc<str> },
}

/// What a write does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Publish or remove one to `CHANGES_MAX` different configs.
    Publish(Vec<StampedChange>),
    /// Remove a config. The outcome tells whether it existed.
    Remove { key: ConfigKey },
    /// Remove a config and its gray versions. If the config does not exist, they stay.
    RemoveWithGrays { key: ConfigKey },
    /// Change some details of an existing config, and keep its content.
    Describe { key: ConfigKey, details: Box<DetailsPatch> },
    /// Publish a gray version. Without a data key, this acts as `PatchGray` if the config may be
    /// encrypted. `cas_md5` is ignored if the version does not exist.
    PublishGray { key: ConfigKey, rule: GrayRule, to: StampedContent, cas_md5: Option<Arc<str>> },
    /// Change the content of a gray version, or create the version.
    PatchGray {
        patch: Box<GrayPatch<StampedContent>>,
        /// Whether the CAS condition also holds if the version does not exist, as in Nacos.
        may_create: bool,
    },
    /// Remove a gray version. The outcome tells whether it existed.
    RemoveGray { key: ConfigKey, name: GrayName },
    /// Publish a gray version to all clients, and remove it. `cas_md5` is for the formal version.
    PromoteGray { key: ConfigKey, name: GrayName, cas_md5: Option<Arc<str>> },
    /// Serve a new content to a growing share of the clients, and finally to all.
    StartRollout(RolloutStart),
    /// Roll back the running rollout of a config.
    StopRollout { key: ConfigKey },
    /// Import past versions of one to `CHANGES_MAX` different configs that do not exist here yet.
    RecordPast(Vec<StampedPastVersion>),
    /// Drop the history of a config, except the rows of the versions that clients can read now.
    Purge { key: ConfigKey },
}

impl Write {
    /// A direct write without a note.
    #[must_use]
    pub fn new(action: Action, author: Author) -> Self {
        Self { action, author, note: Arc::default(), review: Review::Direct, reverts: None }
    }

    /// The configs that the write names.
    pub fn keys(&self) -> impl Iterator<Item = ConfigKey> {
        self.intended_changes().into_iter().map(|change| change.key)
    }

    /// The changes that the write asks for. `apply` returns those that have happened.
    #[must_use]
    pub fn intended_changes(&self) -> Vec<ChangedConfig> {
        use ChangeKind as Kind;
        match &self.action {
            Action::Publish(changes) => changes.iter().map(|it| it.kind().of(&it.key)).collect(),
            Action::Remove { key } | Action::RemoveWithGrays { key } => vec![Kind::Removed.of(key)],
            Action::Describe { key, .. } => vec![Kind::Described.of(key)],
            Action::PublishGray { key, rule, .. } => vec![Kind::GrayPublished(rule.name()).of(key)],
            Action::PatchGray { patch, .. } => {
                vec![Kind::GrayPublished(patch.name.clone()).of(&patch.key)]
            }
            Action::RemoveGray { key, name } => vec![Kind::GrayRemoved(name.clone()).of(key)],
            Action::PromoteGray { key, name, .. } => vec![Kind::GrayPromoted(name.clone()).of(key)],
            Action::StartRollout(start) => vec![Kind::RolloutStarted.of(&start.key)],
            Action::StopRollout { key } => vec![Kind::RolloutStopped.of(key)],
            Action::RecordPast(versions) => {
                versions.iter().map(|it| Kind::HistoryImported.of(&it.key)).collect()
            }
            Action::Purge { key } => vec![Kind::HistoryPurged.of(key)],
        }
    }

    /// Whether it edits the past, which only administrators may do.
    #[must_use]
    pub fn edits_history(&self) -> bool {
        matches!(self.action, Action::RecordPast(_) | Action::Purge { .. })
    }

    pub(crate) fn frees_space(&self) -> bool {
        if matches!(self.review, Review::Request(_)) {
            return false;
        }
        match &self.action {
            Action::Publish(changes) => changes.iter().all(|change| change.to.is_none()),
            Action::Remove { .. }
            | Action::RemoveWithGrays { .. }
            | Action::RemoveGray { .. }
            | Action::StopRollout { .. }
            | Action::Purge { .. } => true,
            Action::Describe { .. }
            | Action::PublishGray { .. }
            | Action::PatchGray { .. }
            | Action::PromoteGray { .. }
            | Action::StartRollout(_)
            | Action::RecordPast(_) => false,
        }
    }
}

impl Action {
    /// Publishes one config. As in Nacos, `cas_md5` is ignored if the config does not exist.
    #[must_use]
    pub fn publish(
        key: ConfigKey,
        content: Content,
        cas_md5: Option<Arc<str>>,
        details: DetailsPatch,
    ) -> Self {
        let patch = Patch { key, cas_md5, to: Some((content, details)) };
        Self::Publish(vec![StampedChange { may_create: true, ..patch.into() }])
    }

    /// Publishes configs with all their details, or removes them.
    #[must_use]
    pub fn replace_all(changes: Vec<Change>) -> Self {
        Self::Publish(changes.into_iter().map(StampedChange::from).collect())
    }

    /// Like [`Self::replace_all`], but omitted details stay as they are.
    #[must_use]
    pub fn patch_all(patches: Vec<Patch>) -> Self {
        Self::Publish(patches.into_iter().map(StampedChange::from).collect())
    }

    #[must_use]
    pub fn publish_gray(
        key: ConfigKey,
        rule: GrayRule,
        content: Content,
        cas_md5: Option<Arc<str>>,
        details: Details,
    ) -> Self {
        Self::PublishGray { key, rule, to: content.stamp(details), cas_md5 }
    }

    #[must_use]
    pub fn patch_gray(patch: GrayPatch<Content>) -> Self {
        let GrayPatch { key, name, rule, content, encrypted_data_key, cas_md5 } = patch;
        let details = DetailsPatch::of_key(encrypted_data_key.clone()).over(Details::default());
        let content = content.stamp(details);
        let patch = GrayPatch { key, name, rule, content, encrypted_data_key, cas_md5 };
        Self::PatchGray { patch: Box::new(patch), may_create: false }
    }

    #[must_use]
    pub fn start_rollout(
        key: ConfigKey,
        content: Content,
        encrypted_data_key: Option<Arc<str>>,
        cas_md5: Option<Arc<str>>,
        plan: Box<RolloutPlan>,
    ) -> Self {
        let StampedContent { content, md5, .. } = content.stamp(Details::default());
        Self::StartRollout(RolloutStart { key, content, md5, encrypted_data_key, cas_md5, plan })
    }

    #[must_use]
    pub fn record_past(versions: Vec<PastVersion>) -> Self {
        Self::RecordPast(versions.into_iter().map(StampedPastVersion::from).collect())
    }
}
