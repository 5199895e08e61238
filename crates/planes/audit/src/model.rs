//! Events and records.

use base::NodeId;
use serde::{Deserialize, Serialize};
use std::{
    fmt::{Display, Write},
    str::FromStr,
};

/// Action of a record that stands for lost records.
pub const DROPPED: &str = "audit.dropped";
/// Action of successful and failed logins.
pub const LOGIN: &str = "login";

const NAME_BYTES_MAX: usize = 256;
/// Maximum size of a resource or a detail. The longest names of 256 configs fit, and so do 10 000
/// IPv6 addresses.
const TEXT_BYTES_MAX: usize = 1 << 20;
/// Maximum size of a text that need not be complete, because its request has changed nothing.
const SUMMARY_BYTES_MAX: usize = 7 << 10;
/// Maximum size of a text in one log line. Container runtimes split lines at 16 KiB, which would
/// break their JSON.
const PART_BYTES_MAX: usize = 4 << 10;
const SEPARATOR: &str = ", ";
/// Estimated memory of a record without its texts. It is a constant, because all nodes must evict
/// the same records.
const RECORD_BYTES_MIN: usize = 256;

/// Records that share a size limit. Categories follow permissions, so that the use of one
/// permission does not evict the records of another.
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
    /// Settings of services, instances that outlive their clients, and overrides.
    Registry,
    /// Topology, administration and function libraries of the cache.
    Cache,
    /// Exports of configs and cache keys.
    Export,
    /// Successful logins.
    Login,
    /// Failed logins and denied requests. Anybody can cause these.
    Denial,
    /// Requests of the other categories that had no effect. They cost their sender nothing, so they
    /// must not evict changes.
    NoEffect,
}

impl Category {
    /// Size of the records that are kept. The newest record comes on top.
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
            resource: truncated(resource, TEXT_BYTES_MAX),
            detail: Box::default(),
        }
    }

    /// A successful login. `way` is the path or the command that the client has used.
    #[must_use]
    pub fn login(user: &str, address: impl Display, way: &str) -> Self {
        Self::new(Category::Login, LOGIN, truncated(way, NAME_BYTES_MAX)).by(user, address)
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
        Self { detail: truncated(detail, TEXT_BYTES_MAX), ..self }
    }

    /// Appends the identity of an external user to the detail. Unlike the name, it survives a
    /// renaming at the provider.
    ///
    /// It has no field of its own, so that every release stores and finds it.
    #[must_use]
    pub fn with_identity(self, provider: &str, subject: &str) -> Self {
        let detail = format!("{} provider={provider} subject=\"{subject}\"", self.detail);
        self.with(detail.trim_start())
    }

    /// Whether the resource and the detail have not been truncated. Otherwise the change must be
    /// rejected.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.resource.len() <= TEXT_BYTES_MAX && self.detail.len() <= TEXT_BYTES_MAX
    }

    /// Shortens long texts. Only for a request that has changed nothing.
    #[must_use]
    pub fn summarized(self) -> Self {
        let resource = truncated(&self.resource, SUMMARY_BYTES_MAX);
        Self { resource, detail: truncated(&self.detail, SUMMARY_BYTES_MAX), ..self }
    }

    /// The resource and the detail for each log line of this event. A long text is spread over
    /// several lines, and a short one is repeated in each.
    #[must_use]
    pub fn parts(&self) -> Vec<(&str, &str)> {
        let resources = split(&self.resource);
        let details = split(&self.detail);
        let numbers = 0..resources.len().max(details.len());
        numbers.map(|number| (part(&resources, number), part(&details, number))).collect()
    }
}

fn part<'a>(parts: &[&'a str], number: usize) -> &'a str {
    match parts {
        [whole] => whole,
        _ => parts.get(number).copied().unwrap_or_default(),
    }
}

/// Splits a text between the names of a list, or else between words.
fn split(mut text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    while text.len() > PART_BYTES_MAX {
        let longest = &text[..boundary_from(text, PART_BYTES_MAX)];
        let after = |separator: &str| Some(longest.rfind(separator)? + separator.len());
        let end = after(SEPARATOR).or_else(|| after(" ")).unwrap_or(longest.len());
        parts.push(&text[..end]);
        text = &text[end..];
    }
    parts.push(text);
    parts
}

/// The first character boundary at or after `start`.
fn boundary_from(text: &str, start: usize) -> usize {
    (start..text.len()).find(|end| text.is_char_boundary(*end)).unwrap_or(text.len())
}

/// A truncated text is a few bytes longer than `bytes_max`, which tells it from a complete one.
fn truncated(value: impl Display, bytes_max: usize) -> Box<str> {
    let mut text = value.to_string();
    if text.len() > bytes_max {
        text.truncate(boundary_from(&text, bytes_max));
        text.push('…');
    }
    text.into()
}

/// Joins names with commas. It omits names only if no [complete](Event::is_complete) event can hold
/// them.
pub fn list(mut names: impl Iterator<Item = impl Display>) -> String {
    let mut text = names.next().map(|name| name.to_string()).unwrap_or_default();
    while text.len() <= TEXT_BYTES_MAX
        && let Some(name) = names.next()
    {
        write!(text, "{SEPARATOR}{name}").expect("a string takes all text");
    }
    text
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
