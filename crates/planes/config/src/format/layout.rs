//! Commands as the log stores them. Only append to these enums, and change no variant.

use crate::{
    Author, Baseline, ConfigKey, Decision, Details, DetailsPatch, GrayName, GrayPatch, GrayRule,
    Person, RetentionPatch, RolloutPlan, StampedContent, StampedPastVersion, Verdict,
};
use base::Revision;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The serializable form of a [`Command`](crate::Command).
///
/// A write is wrapped once, in `Layout::WithFields`. The type ends there, so no input can
/// overflow the decoder's stack.
pub type LoggedCommand = Layout<Layout<TooDeep>>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum TooDeep {}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Layout<Inner> {
    Publish {
        changes: Vec<StampedChange>,
        author: Author,
        at_ms: u64,
        note: Arc<str>,
    },
    Remove {
        key: ConfigKey,
        author: Author,
        at_ms: u64,
    },
    PublishGray {
        key: ConfigKey,
        rule: GrayRule,
        content: Arc<str>,
        md5: Arc<str>,
        cas_md5: Option<Arc<str>>,
        details: Box<Details>,
        author: Author,
        at_ms: u64,
    },
    RemoveGray {
        key: ConfigKey,
        name: GrayName,
        author: Author,
        at_ms: u64,
    },
    Rollout(RolloutLayout),
    RecordPast {
        versions: Vec<StampedPastVersion>,
    },
    Describe {
        key: ConfigKey,
        details: Box<DetailsPatch>,
        author: Author,
        at_ms: u64,
    },
    PatchGray {
        patch: Box<GrayPatch<StampedContent>>,
        author: Author,
        at_ms: u64,
    },
    PromoteGray {
        key: ConfigKey,
        name: GrayName,
        cas_md5: Option<Arc<str>>,
        author: Author,
        at_ms: u64,
    },
    History(HistoryLayout),
    Review(ReviewLayout),
    /// Reserves the position of a variant of protocol 4.
    RetiredAnnotated,
    /// Every write and decision since protocol 5.
    WithFields {
        command: Box<Inner>,
        fields: Vec<Field>,
    },
    /// A `PatchGray` whose CAS condition also holds if the version does not exist.
    UpsertGray {
        patch: Box<GrayPatch<StampedContent>>,
        author: Author,
        at_ms: u64,
    },
    RemoveWithGrays {
        key: ConfigKey,
        author: Author,
        at_ms: u64,
    },
}

/// A field of a write. It is left out while it has its default.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Field {
    Note(Arc<str>),
    Request(Person),
    Bypass(Arc<str>),
    /// One item for each `DetailsPatch` of the write.
    OwnKeys(Vec<Option<OwnKeysPatch>>),
    /// The same revision for all configs of the write.
    Reverts(Revision),
    RevertsEach(Vec<Revision>),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OwnKeysPatch {
    pub(super) keys: Vec<Arc<str>>,
    pub(super) expected: Option<Vec<Arc<str>>>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StampedChange {
    pub key: ConfigKey,
    pub cas_md5: Option<Arc<str>>,
    pub may_create: bool,
    pub to: Option<StampedContent>,
    pub patch: Option<Box<DetailsPatch>>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum RolloutLayout {
    Start {
        key: ConfigKey,
        content: Arc<str>,
        md5: Arc<str>,
        encrypted_data_key: Option<Arc<str>>,
        cas_md5: Option<Arc<str>>,
        plan: Box<RolloutPlan>,
        author: Author,
        at_ms: u64,
    },
    Continue {
        key: ConfigKey,
        started: Revision,
        step: u32,
        below: u64,
        baseline: Baseline,
        at_ms: u64,
    },
    Unhealthy {
        key: ConfigKey,
        started: Revision,
        instances: Vec<Arc<str>>,
        at_ms: u64,
    },
    Stop {
        key: ConfigKey,
        author: Author,
        at_ms: u64,
    },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum HistoryLayout {
    Purge(ConfigKey),
    SetRetention(RetentionPatch),
    Fit { bytes: u64 },
    Trim { at_ms: u64 },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ReviewLayout {
    /// Reserves the position of a variant of protocol 4.
    RetiredSubmit,
    Decide {
        id: u64,
        verdict: Verdict,
        decision: Decision,
    },
}

impl LoggedCommand {
    /// Protocol version that introduced this layout.
    #[must_use]
    pub fn protocol(&self) -> u16 {
        match self {
            Self::WithFields { command, fields } => {
                let first = if matches!(**command, Layout::RemoveWithGrays { .. }) { 7 } else { 5 };
                fields.iter().map(Field::protocol).fold(first, u16::max)
            }
            Self::RemoveWithGrays { .. } => 7,
            Self::UpsertGray { .. } => 5,
            Self::Review(_) | Self::RetiredAnnotated => 4,
            Self::History(_) => 3,
            Self::Describe { .. }
            | Self::PatchGray { .. }
            | Self::PromoteGray { .. }
            | Self::PublishGray { rule: GrayRule::Labels(_), .. }
            | Self::RemoveGray { name: GrayName::Labels(_), .. } => 2,
            Self::Publish { .. }
            | Self::Remove { .. }
            | Self::PublishGray { .. }
            | Self::RemoveGray { .. }
            | Self::Rollout(_)
            | Self::RecordPast { .. } => 1,
        }
    }
}

impl Field {
    fn protocol(&self) -> u16 {
        match self {
            Self::Note(_)
            | Self::Request(_)
            | Self::Bypass(_)
            | Self::OwnKeys(_)
            | Self::Reverts(_) => 5,
            Self::RevertsEach(_) => 6,
        }
    }
}
