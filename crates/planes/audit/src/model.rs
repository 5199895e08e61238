//! Events and records.

use base::NodeId;
use serde::{Deserialize, Serialize};
use std::{fmt::Display, str::FromStr};

/// Action of a record that stands for lost records.
pub const DROPPED: &str = "audit.dropped";
/// Action of successful and failed logins.
pub const LOGIN: &str = "login";

const NAME_BYTES_MAX: usize = 256;
const RESOURCE_BYTES_MAX: usize = 8 << 10;
const DETAIL_BYTES_MAX: usize = 8 << 10;
/// A list that has reached this size only counts its further items.
const LIST_BYTES_MAX: usize = 7 << 10;
/// Estimated memory of a record without its texts. It is a constant, because all nodes must evict the same records.
const RECORD_BYTES_MIN: usize = 256;

/// Records that share a size limit. Categories follow permissions, so that the use of one permission does not evict
/// the records of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Category {
    /// Users, roles, permissions, keys and namespaces.
    Access,
    /// Changes of the own password. Every user can cause these.
    Password,
    /// Members, and settings of nodes and of the cluster.
    Cluster,
    /// Backups of the replicated state.
    Backup,
    /// Changes of configs.
    Config,
    /// Settings of services, and overrides of instances.
    Registry,
    /// Topology and administration of the cache.
    Cache,
    /// Exports of configs and cache keys.
    Export,
    /// Successful logins.
    Login,
    /// Failed logins and denied requests. Anybody can cause these.
    Denial,
    /// Requests of the other categories that had no effect. They cost their sender nothing, so they must not evict changes.
    NoEffect,
}

impl Category {
    /// Size of the records that are kept. This is part of the format, because it determines the result of `apply`.
    pub(crate) fn bytes_max(self) -> usize {
        match self {
            Self::Config => 8 << 20,
            Self::Access | Self::Registry | Self::Cache | Self::Login => 4 << 20,
            Self::Password
            | Self::Cluster
            | Self::Backup
            | Self::Export
            | Self::Denial
            | Self::NoEffect => 1 << 20,
        }
    }
}

/// Something that a client has requested. It contains names, but never secrets or contents.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Event {
    /// Determines how long the record is kept.
    pub category: Category,
    /// Name of the user. Empty without a login.
    pub actor: Box<str>,
    /// IP address of the client. Empty if the node itself has acted.
    pub address: Box<str>,
    /// Such as `config.publish`. It is a text, so that a new action needs no new format.
    pub action: Box<str>,
    /// Names of the affected items.
    pub resource: Box<str>,
    /// Further facts, such as the role that a user receives.
    pub detail: Box<str>,
}

impl Event {
    /// Creates an event without an actor. All texts can come from clients, so they are truncated.
    #[must_use]
    pub fn new(category: Category, action: &str, resource: impl Display) -> Self {
        Self {
            category,
            actor: Box::default(),
            address: Box::default(),
            action: action.into(),
            resource: truncated(resource, RESOURCE_BYTES_MAX),
            detail: Box::default(),
        }
    }

    /// A successful login. `way` is the path or the command that the client has used.
    #[must_use]
    pub fn login(user: &str, address: impl Display, way: &str) -> Self {
        Self::new(Category::Login, LOGIN, truncated(way, NAME_BYTES_MAX)).by(user, address)
    }

    pub(crate) fn is_failed_login(&self) -> bool {
        self.category == Category::Denial && &*self.action == LOGIN
    }

    /// Sets actor and address.
    #[must_use]
    pub fn by(self, actor: &str, address: impl Display) -> Self {
        let actor = truncated(actor, NAME_BYTES_MAX);
        Self { actor, address: truncated(address, NAME_BYTES_MAX), ..self }
    }

    /// Sets the detail.
    #[must_use]
    pub fn with(self, detail: impl Display) -> Self {
        Self { detail: truncated(detail, DETAIL_BYTES_MAX), ..self }
    }
}

fn truncated(value: impl Display, bytes_max: usize) -> Box<str> {
    let mut text = value.to_string();
    if text.len() > bytes_max {
        let end = (0..=bytes_max).rfind(|end| text.is_char_boundary(*end));
        text.truncate(end.unwrap_or_default());
        text.push('…');
    }
    text.into()
}

/// Joins names with commas. A long list ends with the number of the omitted names.
pub fn list(mut names: impl Iterator<Item = impl Display>) -> String {
    let mut text = names.next().map(|name| name.to_string()).unwrap_or_default();
    while text.len() < LIST_BYTES_MAX {
        let Some(name) = names.next() else { return text };
        text += &format!(", {name}");
    }
    match names.count() {
        0 => text,
        omitted => format!("{text} and {omitted} more"),
    }
}

/// Result of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Outcome {
    /// It has succeeded.
    Ok,
    /// There was nothing to change.
    Unchanged,
    /// A procedure has begun, such as a failover or a download.
    Begun,
    /// It was invalid, or could not be done.
    Failed,
    /// The client lacks a valid login or the permission.
    Denied,
    /// The node has not learned the result.
    Unknown,
}

impl Outcome {
    /// Name in the API and in log lines.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Unchanged => "unchanged",
            Self::Begun => "begun",
            Self::Failed => "failed",
            Self::Denied => "denied",
            Self::Unknown => "unknown",
        }
    }
}

impl FromStr for Outcome {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let all =
            [Self::Ok, Self::Unchanged, Self::Begun, Self::Failed, Self::Denied, Self::Unknown];
        all.into_iter().find(|outcome| outcome.name() == text).ok_or(())
    }
}

/// An event with its result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// Wall clock of `node`, in Unix milliseconds.
    pub at_ms: u64,
    /// Node that received the request.
    pub node: NodeId,
    /// The request.
    pub event: Event,
    /// Its result.
    pub outcome: Outcome,
    /// Number of events that this record stands for.
    pub count: u64,
}

impl Record {
    /// The category whose size limit applies.
    pub(crate) fn category(&self) -> Category {
        match self.outcome {
            Outcome::Ok | Outcome::Begun | Outcome::Unknown => self.event.category,
            Outcome::Unchanged | Outcome::Failed => Category::NoEffect,
            Outcome::Denied => Category::Denial,
        }
    }

    /// Estimated size in memory.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let Event { category: _, actor, address, action, resource, detail } = &self.event;
        let texts = [actor, address, action, resource, detail];
        RECORD_BYTES_MIN + texts.iter().map(|text| text.len()).sum::<usize>()
    }
}
