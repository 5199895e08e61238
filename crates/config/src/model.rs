//! Data types of the config center.

use crate::rollout::bucket_of;
use base::{Revision, matches_pattern};
use serde::{Deserialize, Serialize};
use std::{borrow::Cow, collections::BTreeMap, fmt, sync::Arc};

/// Full name of a config. The namespace is canonical, for example `public` instead of an empty one. Edges reply with
/// the spelling that the client sent.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ConfigKey {
    /// Does not have to exist in the list of namespaces.
    pub namespace: Arc<str>,
    /// By convention `DEFAULT_GROUP`.
    pub group: Arc<str>,
    pub data_id: Arc<str>,
}

impl fmt::Display for ConfigKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.namespace, self.group, self.data_id)
    }
}

/// Pattern for config names. `*` in the group or data id matches any characters.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Pattern {
    /// Canonical namespace. Patterns are not supported here.
    pub namespace: Arc<str>,
    pub group: Arc<str>,
    pub data_id: Arc<str>,
}

impl Pattern {
    #[must_use]
    pub fn takes(&self, key: &ConfigKey) -> bool {
        self.namespace == key.namespace
            && matches_pattern(&self.group, &key.group)
            && matches_pattern(&self.data_id, &key.data_id)
    }
}

/// Attributes of a config besides its content. Missing texts are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Details {
    /// One of [`crate::CONTENT_TYPES`]. `text` if missing or unknown.
    pub content_type: Arc<str>,
    /// Encryption key of the content, itself encrypted by the client. Stored unchanged.
    pub encrypted_data_key: Arc<str>,
    /// Name of the application that owns the config.
    pub app_name: Arc<str>,
    /// At most 128 characters.
    pub description: Arc<str>,
    /// Comma-separated list of at most 5 tags with 64 characters each.
    pub tags: Arc<str>,
    /// At most 32 characters.
    pub usage: Arc<str>,
    /// At most 32 characters.
    pub effect: Arc<str>,
    /// At most 32 768 characters.
    pub schema: Arc<str>,
}

/// Author of a change, for the history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Author {
    /// Empty without authentication.
    pub user: Arc<str>,
    pub address: Arc<str>,
}

/// Current version of a config. Immutable; replaced as a whole, and also the view for readers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub key: ConfigKey,
    /// Never blank.
    pub content: Arc<str>,
    /// MD5 of the UTF-8 content in lower-case hex, which SDKs compare.
    pub md5: Arc<str>,
    pub details: Details,
    /// Log index of the last change.
    pub revision: Revision,
    /// Id of the config in lists, constant while it exists: the log index of the first publish. If several configs were
    /// created together, bits 44 and above hold the position of each config in the request.
    pub created: Revision,
    /// Wall clock of the first publish, in milliseconds since 1970.
    pub created_ms: u64,
    /// Wall clock of the last publish, in milliseconds since 1970.
    pub modified_ms: u64,
    pub author: Author,
}

/// One change in the history of a config.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryRow {
    /// Log index of the change.
    pub revision: Revision,
    pub operation: Operation,
    /// Entry after the change. For a removal, the removed entry with the time and author of the removal.
    pub entry: Entry,
    /// Rule of the changed gray version. `None` for the formal version.
    pub gray: Option<GrayRule>,
}

/// Clients that see a gray version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GrayRule {
    /// Clients at these addresses, as a comma-separated list.
    Beta(Arc<str>),
    /// Clients that send this tag.
    Tag(Arc<str>),
    /// Clients that a rollout has reached: those with a bucket below this limit ([`Audience::bucket`]).
    Rollout { percent: u8, below: u64 },
}

/// Name of a gray version within its config. If several versions match a client, the smallest name has priority.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum GrayName {
    Beta,
    Tag(Arc<str>),
    Rollout,
}

/// Properties of a client. Its addresses and tag select the version of a config. The other fields are only displayed in
/// lists of listeners.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Audience {
    /// Addresses of the client without port: the remote address, and those that the client reports.
    pub addresses: Vec<Arc<str>>,
    pub tag: Option<Arc<str>>,
    /// Name and version of the SDK.
    pub agent: Arc<str>,
    /// Name of the application. Empty if the client did not send it.
    pub application: Arc<str>,
}

impl GrayRule {
    /// Name of the version that belongs to this rule.
    #[must_use]
    pub fn name(&self) -> GrayName {
        match self {
            Self::Beta(_) => GrayName::Beta,
            Self::Tag(tag) => GrayName::Tag(Arc::clone(tag)),
            Self::Rollout { .. } => GrayName::Rollout,
        }
    }

    /// The addresses or the tag, as published, or the share of the clients.
    #[must_use]
    pub fn text(&self) -> Cow<'_, str> {
        match self {
            Self::Beta(text) | Self::Tag(text) => Cow::Borrowed(text),
            Self::Rollout { percent, .. } => Cow::Owned(format!("{percent}%")),
        }
    }

    /// Whether this rule selects the client.
    #[must_use]
    pub fn takes(&self, key: &ConfigKey, audience: &Audience) -> bool {
        match self {
            Self::Beta(addresses) => addresses
                .split(',')
                .any(|listed| audience.addresses.iter().any(|own| **own == *listed.trim())),
            Self::Tag(tag) => audience.tag.as_ref() == Some(tag),
            Self::Rollout { below, .. } => {
                audience.bucket(key).is_some_and(|bucket| bucket < *below)
            }
        }
    }
}

impl Audience {
    /// Number that decides in which step of a rollout the client gets the content. For a given config, it depends only
    /// on the client's address, so a client that a rollout has reached keeps the content in later steps, also on other
    /// nodes. `None` without an address.
    ///
    /// Clients behind a gateway share its address. Therefore the address that the client itself reports has priority.
    #[must_use]
    pub fn bucket(&self, key: &ConfigKey) -> Option<u64> {
        self.addresses.last().map(|address| bucket_of(key, address))
    }
}

impl fmt::Display for GrayName {
    /// `beta` or `tag_…`, as in Nacos, or `rollout`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Beta => f.write_str("beta"),
            Self::Tag(tag) => write!(f, "tag_{tag}"),
            Self::Rollout => f.write_str("rollout"),
        }
    }
}

/// Version of a config that only some clients see.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gray {
    pub rule: GrayRule,
    pub entry: Entry,
}

/// All gray versions of a config. Immutable; replaced as a whole, and also the view for readers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grays {
    /// The config need not have a formal version.
    pub key: ConfigKey,
    /// Ordered by priority. Empty after the last version was removed.
    pub versions: BTreeMap<GrayName, Arc<Gray>>,
}

impl Grays {
    /// Gray version that this client sees instead of the formal one.
    #[must_use]
    pub fn of(&self, audience: &Audience) -> Option<&Arc<Gray>> {
        self.versions.values().find(|gray| gray.rule.takes(&self.key, audience))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    Insert,
    Update,
    Delete,
    /// Update of the formal version by the content of a rollout, which ends the rollout.
    PublishRollout,
}

#[cfg(test)]
mod tests {
    use super::matches_pattern;

    #[test]
    fn star_matches_any_characters() {
        for (pattern, text, taken) in [
            ("*", "", true),
            ("*", "a", true),
            ("a", "a", true),
            ("a", "ab", false),
            ("a*", "ab", true),
            ("a*", "ba", false),
            ("*a", "ba", true),
            ("*b*", "abc", true),
            ("*b*", "ac", false),
            ("ab*ba", "aba", false),
            ("a*b*c", "aXbYc", true),
            ("a**c", "abc", true),
        ] {
            assert_eq!(matches_pattern(pattern, text), taken, "{pattern} {text}");
        }
    }
}
