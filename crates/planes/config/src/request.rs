//! Requests, replicated commands and replies of the config plane.

use crate::{
    Action, Audience, Author, ChangeRequest, ConfigKey, Conflict, Decision, HistoryCommand,
    HistoryRow, LabelRuleError, Patch, Pattern, RetentionPatch, ReviewRefusal, ReviewRequest,
    Rollout, RolloutCommand, RolloutRefusal, Verdict, Write, limits,
};
use base::{Limit, Revision};
use std::{collections::BTreeMap, sync::Arc};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    Write(Box<Write>),
    /// Find out whether a write of these patches would be accepted now, without applying it.
    CheckMany {
        patches: Vec<Patch>,
    },
    /// Read the running rollout of a config, or else the result of its most recent one.
    ReadRollout {
        key: ConfigKey,
    },
    Review(ReviewRequest),
    /// Notify this listener of changes of some keys. The reply contains the keys whose md5 already
    /// differs from the one that the client knows. Each later change of the md5 causes one
    /// notification.
    Listen {
        /// Number of the listener within the connection. It is 0 for gRPC. For an HTTP long poll,
        /// it is the id of the call plus 1.
        listener: u64,
        /// Keys with the md5 that the client knows. The md5 is empty if the client has no content.
        items: Vec<(ConfigKey, Arc<str>)>,
        /// Properties of the client. They select the gray or formal version whose md5 is compared
        /// with the md5 in `items`.
        audience: Audience,
        /// False if the client may have newer contents than this node. The listener then learns of
        /// no difference until [`crate::Input::Confirmed`] names a time after this request.
        is_confirmed: bool,
    },
    /// Record that a listener has received the content of a key. Without this request, listener
    /// lists would show an outdated md5, because some SDKs report their new md5 only minutes later.
    Received {
        listener: u64,
        key: ConfigKey,
        md5: Arc<str>,
    },
    /// Stop notifications for some keys.
    Unlisten {
        listener: u64,
        /// Keys to stop listening to. An empty list means all keys of the listener.
        keys: Vec<ConfigKey>,
    },
    /// Read the changes of a key, newest first. A reply can be shorter than `limit` because of
    /// `HISTORY_REPLY_BYTES_MAX`. Only an empty reply means that there are no more changes.
    History {
        key: ConfigKey,
        /// Only changes before this revision. `None` starts at the newest change.
        before: Option<Revision>,
        limit: usize,
    },
    /// List the next deleted configs of a namespace, in the order of their keys. An empty reply
    /// ends the list.
    Deleted {
        /// The last key of the previous reply. At first, the namespace with an empty group and data
        /// id.
        after: ConfigKey,
    },
    /// Find the changes of many configs, without their contents.
    Changes {
        query: crate::ChangeQuery,
    },
    /// Read a page of the changes of a key, newest first, with their total number.
    HistoryPage {
        key: ConfigKey,
        /// Number of newest changes to skip.
        offset: usize,
        /// As in `History`.
        limit: usize,
    },
    /// Change the limits of the history.
    SetRetention {
        patch: RetentionPatch,
    },
    /// Notify this connection whenever a config with a matching name is created or removed. The
    /// watch ends when the connection closes or sends `Unwatch`. To miss no config, read the
    /// existing names from the views after the reply has arrived.
    Watch {
        pattern: Pattern,
    },
    /// Stop watching a pattern. Succeeds even if it is not watched.
    Unwatch {
        pattern: Pattern,
    },
    /// List the keys that clients at an address listen to on this node.
    ListenersAt {
        /// Address without port.
        address: Arc<str>,
    },
    /// List the listeners of a key on this node.
    Listeners {
        key: ConfigKey,
    },
}

impl Request {
    /// A direct write without a note.
    #[must_use]
    pub fn write(action: Action, author: Author) -> Self {
        Self::Write(Box::new(Write::new(action, author)))
    }
}

/// Replicated command. Contains everything that `apply` needs besides the replicated state, so that
/// every node gets the same result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    Write {
        write: Box<Write>,
        /// Wall clock of the proposing node, in milliseconds since 1970.
        at_ms: u64,
    },
    /// Closes a change request. An approval also applies it.
    Decide {
        id: u64,
        verdict: Verdict,
        decision: Decision,
    },
    Rollout(RolloutCommand),
    History(HistoryCommand),
}

impl Command {
    /// Whether the command is short and serves to remove data. Such a command may use the reserve
    /// of a full disk.
    #[must_use]
    pub fn frees_space(&self) -> bool {
        match self {
            Self::Write { write, .. } => write.frees_space(),
            Self::Decide { verdict, .. } => *verdict != Verdict::Approve,
            // A bad content must not stay with clients for lack of disk space.
            Self::Rollout(command) => matches!(command, RolloutCommand::Unhealthy { .. }),
            Self::History(_) => true,
        }
    }
}

/// Result of a committed command, the same on every node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The command succeeded. Contains the revision of the change, which is the log index of the
    /// command.
    Published(Revision),
    /// The command succeeded, but everything already was as requested. So there is no new revision,
    /// no history row and no notification.
    Unchanged,
    /// Nothing changed, because the config or gray version that the command builds on does not
    /// exist.
    Missing,
    /// The config, gray version or running rollout does not exist any more. Also the outcome of a
    /// rollout command that had no effect.
    Removed {
        /// Whether the command removed something.
        existed: bool,
    },
    /// This many versions were dropped from the history and from change requests.
    Purged { versions: usize },
    /// Nothing changed, because the CAS conditions of these changes were not met.
    Conflicts(Vec<Conflict>),
    /// Nothing changed, because this config is encrypted, and its new content has no key. That
    /// content may be an earlier encrypted version, which no client could read, or a secret in
    /// plain text.
    KeyMissing(ConfigKey),
    /// Nothing changed, because the contents of a namespace would exceed its quota, which is
    /// `bytes_max` at present.
    QuotaExceeded { bytes_max: u64 },
    /// Nothing changed, because the config has too many gray versions.
    TooManyVersions { limit: usize },
    /// Nothing changed, because this rollout cannot start.
    RolloutRefused(RolloutRefusal),
    /// This change request was submitted or closed.
    ChangeRequest(Arc<ChangeRequest>),
    /// Nothing changed, because of the rules or limits of the review.
    ReviewRefused(ReviewRefusal),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    Outcome(Outcome),
    /// Reply to `Listen`, `Received` and `Unlisten`. For `Listen`: the keys whose md5 differs from
    /// the client's.
    Listening(Vec<ConfigKey>),
    /// Changes, newest first. Empty if there are no more.
    History(Vec<HistoryRow>),
    /// Changes, newest first.
    HistoryPage {
        /// Total number of stored changes.
        count: usize,
        rows: Vec<HistoryRow>,
    },
    /// Reply to `Deleted`.
    Deleted(Vec<crate::Deletion>),
    /// Reply to `Changes`.
    Changes(Box<crate::ChangePage>),
    /// Reply to `Watch` and `Unwatch`.
    Watching,
    /// Listeners of a key, unordered.
    Listeners(Vec<KeyListener>),
    /// The running rollout of a config. If no rollout is running, the result of the most recent
    /// rollout.
    Rollout(Option<Arc<Rollout>>),
    /// Reply to `CheckMany`: the outcome with which the changes would be refused, if any.
    Checked(Option<Outcome>),
    /// Newest first.
    ChangeRequests(Vec<Arc<ChangeRequest>>),
    /// Reply to `ListenersAt`: the keys, each with the md5 of the content that the client holds.
    /// Contains at most `LISTENERS_SHOWN_MAX` keys. If several clients listen to a key, the md5 is
    /// that of the first client.
    ListenersAt(BTreeMap<ConfigKey, Arc<str>>),
    /// The request was refused and changed nothing.
    Refused(Refusal),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyListener {
    pub connection: base::ConnectionId,
    pub audience: Arc<Audience>,
    /// Md5 of the client's content. Empty if the client has no content.
    pub md5: Arc<str>,
    /// Whether `md5` belongs to the version that the client should have.
    pub is_current: bool,
}

impl KeyListener {
    /// Remote address without port. Empty if unknown.
    #[must_use]
    pub fn address(&self) -> Arc<str> {
        self.audience.addresses.first().cloned().unwrap_or_default()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("content is blank")]
    ContentBlank,
    #[error("content of {bytes} bytes is over the limit of {bytes_max}: split the config")]
    ContentTooLarge { bytes: usize, bytes_max: usize },
    #[error("invalid {what}: more than {limit} characters")]
    DetailTooLong { what: &'static str, limit: usize },
    #[error("invalid config_tags: more than {limit} tags")]
    TooManyTags { limit: usize },
    #[error("a config can have at most {limit} own keys, with {bytes_max} bytes in total")]
    TooManyOwnKeys { limit: usize, bytes_max: usize },
    #[error("an own key is empty")]
    OwnKeyEmpty,
    #[error("there is nothing to change")]
    NoChanges,
    #[error("more than {limit} changes at once: make them in several steps")]
    TooManyChanges { limit: usize },
    #[error("{key} is changed twice: send one change of it")]
    ChangedTwice { key: ConfigKey },
    #[error(
        "changes of {bytes} bytes are over the limit of {bytes_max}: make them in several steps"
    )]
    ChangesTooLarge { bytes: usize, bytes_max: usize },
    #[error("a past version of {key} is in the future: check the clocks")]
    FutureVersion { key: ConfigKey },
    #[error("invalid {what}: `.` and `..` are not allowed, choose another name")]
    DotName { what: &'static str },
    #[error("invalid tag: only letters, digits and _-.: are taken")]
    TagIllegal,
    #[error("invalid betaIps: blank")]
    AddressesBlank,
    #[error(transparent)]
    InvalidLabelRule(LabelRuleError),
    #[error("the gray version of a rollout changes only with the rollout")]
    RolloutVersion,
    #[error(
        "the config is encrypted, and this gray version has no data key: publish the version again with its key"
    )]
    GrayKeyMissing,
    #[error("invalid rollout: {0}")]
    InvalidRollout(&'static str),
    #[error("invalid retention: {0}")]
    InvalidRetention(&'static str),
    #[error("this connection listens to {limit} keys already: use a second connection")]
    TooManyListeners { limit: usize },
    #[error(
        "the clients of this node listen to {limit} keys already: listen to fewer, or use another node"
    )]
    ListenersFull { limit: usize },
    #[error("{limit} patterns are watched already: watch fewer")]
    TooManyPatterns { limit: usize },
    #[error("history is unreadable: {0}")]
    Unreadable(String),
    /// The same read can succeed later, or on another node.
    #[error("history is unavailable: {0}")]
    HistoryBusy(String),
    #[error(transparent)]
    Review(#[from] ReviewRefusal),
}

impl Reply {
    #[must_use]
    pub fn limit(&self) -> Option<Limit> {
        match self {
            Self::Refused(refusal) => refusal.limit(),
            Self::Outcome(Outcome::ReviewRefused(why)) => why.limit(),
            Self::Outcome(
                Outcome::QuotaExceeded { .. }
                | Outcome::TooManyVersions { .. }
                | Outcome::RolloutRefused(RolloutRefusal::TooMany { .. }),
            ) => Some(limits::CONFIG_QUOTA),
            Self::Outcome(
                Outcome::Published(_)
                | Outcome::Unchanged
                | Outcome::Missing
                | Outcome::ChangeRequest(_)
                | Outcome::Purged { .. }
                | Outcome::Removed { .. }
                | Outcome::KeyMissing(_)
                | Outcome::Conflicts(_)
                | Outcome::RolloutRefused(RolloutRefusal::NoConfig | RolloutRefusal::AlreadyRuns),
            )
            | Self::Listening(_)
            | Self::ListenersAt(_)
            | Self::Watching
            | Self::ChangeRequests(_)
            | Self::History(_)
            | Self::Deleted(_)
            | Self::Changes(_)
            | Self::HistoryPage { .. }
            | Self::Listeners(_)
            | Self::Rollout(_)
            | Self::Checked(_) => None,
        }
    }
}

impl Refusal {
    #[must_use]
    pub fn limit(&self) -> Option<Limit> {
        match self {
            Self::ContentTooLarge { .. }
            | Self::ChangesTooLarge { .. }
            | Self::TooManyChanges { .. } => Some(limits::CONFIG_CONTENT),
            Self::DetailTooLong { .. } | Self::TooManyTags { .. } | Self::TooManyOwnKeys { .. } => {
                Some(limits::CONFIG_DETAILS)
            }
            Self::TooManyListeners { .. } | Self::ListenersFull { .. } => Some(limits::LISTENERS),
            Self::TooManyPatterns { .. } => Some(plane::limits::PATTERNS),
            Self::Review(why) => why.limit(),
            Self::NoChanges
            | Self::ChangedTwice { .. }
            | Self::ContentBlank
            | Self::FutureVersion { .. }
            | Self::DotName { .. }
            | Self::TagIllegal
            | Self::OwnKeyEmpty
            | Self::AddressesBlank
            | Self::InvalidLabelRule(_)
            | Self::RolloutVersion
            | Self::GrayKeyMissing
            | Self::InvalidRollout(_)
            | Self::InvalidRetention(_)
            | Self::Unreadable(_)
            | Self::HistoryBusy(_) => None,
        }
    }
}
