//! Data types of the config center.

use crate::{AddressList, LabelRule, Labels, OwnKeys, Reviewed, rollout::bucket_of};
use base::{Revision, matches_pattern};
use serde::{Deserialize, Serialize};
use std::{borrow::Cow, cmp::Reverse, collections::BTreeMap, fmt, sync::Arc};

/// Full name of a config. The namespace is normalized: for example, an empty namespace is stored as
/// `public`. In replies, the edges use the spelling that the client sent.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ConfigKey {
    /// Namespace id. The namespace need not have been created.
    pub namespace: Arc<str>,
    /// Group name, usually `DEFAULT_GROUP`.
    pub group: Arc<str>,
    pub data_id: Arc<str>,
}

impl ConfigKey {
    /// Whether the data id asks Nacos clients to encrypt the content. Some do so without a data
    /// key.
    #[must_use]
    pub fn has_cipher_prefix(&self) -> bool {
        self.data_id.starts_with("cipher-")
    }

    /// Shares the memory of the parts that are equal in both keys.
    pub fn share_texts(&mut self, other: &Self) {
        share(&mut self.namespace, &other.namespace);
        share(&mut self.group, &other.group);
        share(&mut self.data_id, &other.data_id);
    }
}

impl fmt::Display for ConfigKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.namespace, self.group, self.data_id)
    }
}

/// Pattern for config names. `*` in the group or data id matches any characters.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Pattern {
    /// Normalized namespace, as in `ConfigKey`. It is compared exactly: `*` is no wildcard in this
    /// field.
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

impl plane::NamePattern for Pattern {
    type Name = ConfigKey;

    fn selects(&self, key: &ConfigKey) -> bool {
        self.takes(key)
    }
}

/// Attributes of a config besides its content. An attribute that is not set is an empty string.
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
    /// The `use` attribute of Nacos. At most 32 characters.
    pub usage: Arc<str>,
    /// The `effect` attribute of Nacos. At most 32 characters.
    pub effect: Arc<str>,
    /// At most 32 768 characters.
    pub schema: Arc<str>,
    /// Only formal versions have them. [`crate::format`] stores them apart from the other fields.
    #[serde(skip)]
    pub own_keys: OwnKeys,
}

/// Author of a change, for the history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Author {
    /// Empty without authentication.
    pub user: Arc<str>,
    pub address: Arc<str>,
}

/// Current version of a config. An entry is immutable, and a change replaces it as a whole. The
/// published view shares the entry with the plane.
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
    /// Id of the config, shown in config lists. It is the log index of the first publish, and stays
    /// the same while the config exists. If one request created several configs, bits 44 and above
    /// hold the position of this config in the request.
    pub created: Revision,
    /// Time of the first publish, in milliseconds since 1970.
    pub created_ms: u64,
    /// Time of the last publish, in milliseconds since 1970.
    pub modified_ms: u64,
    pub author: Author,
}

impl Entry {
    /// Whether publishing this entry over `current` would change nothing but revision, time and
    /// author.
    pub(crate) fn repeats(&self, current: &Self) -> bool {
        self.details == current.details && self.has_content(&current.md5, &current.content)
    }

    /// Equal md5s do not prove this, because collisions can be constructed.
    pub(crate) fn has_content(&self, md5: &str, content: &Arc<str>) -> bool {
        *self.md5 == *md5 && (Arc::ptr_eq(&self.content, content) || self.content == *content)
    }

    /// Shares the memory of equal texts. Neighboring configs mostly differ only in their data ids
    /// and contents.
    pub(crate) fn share_texts(&mut self, other: &Self) {
        self.key.share_texts(&other.key);
        share(&mut self.author.user, &other.author.user);
        share(&mut self.author.address, &other.author.address);
        share(&mut self.details.content_type, &other.details.content_type);
        share(&mut self.details.encrypted_data_key, &other.details.encrypted_data_key);
        share(&mut self.details.app_name, &other.details.app_name);
        share(&mut self.details.description, &other.details.description);
        share(&mut self.details.tags, &other.details.tags);
        share(&mut self.details.usage, &other.details.usage);
        share(&mut self.details.effect, &other.details.effect);
        share(&mut self.details.schema, &other.details.schema);
    }
}

fn share(text: &mut Arc<str>, other: &Arc<str>) {
    if text == other {
        *text = Arc::clone(other);
    }
}

/// One change in the history of a config.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryRow {
    /// Log index of the change.
    pub revision: Revision,
    pub operation: Operation,
    /// Entry after the change. For a removal, the removed entry with the time and author of the
    /// removal.
    pub entry: Entry,
    /// Rule of the changed gray version. `None` for the formal version.
    pub gray: Option<GrayRule>,
    /// Reason that the author gave for the change; can be empty.
    pub note: Arc<str>,
    /// `None` for a direct write.
    pub review: Option<Reviewed>,
    /// Number of formal versions that the command has changed, which reveals missing rows. `None`
    /// for gray versions, imports and rows from before protocol 5.
    pub batch_size: Option<u16>,
}

impl HistoryRow {
    /// Creates a row without a note or a review.
    #[must_use]
    pub fn new(
        revision: Revision,
        operation: Operation,
        entry: Entry,
        gray: Option<GrayRule>,
    ) -> Self {
        Self {
            revision,
            operation,
            entry,
            gray,
            note: Arc::default(),
            review: None,
            batch_size: None,
        }
    }
}

/// Rule that selects the clients that see a gray version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GrayRule {
    /// Clients at these addresses.
    Beta(AddressList),
    /// Clients that send this tag.
    Tag(Arc<str>),
    /// Clients that a rollout has reached. These are the clients whose bucket
    /// ([`Audience::bucket`]) is less than `below`.
    Rollout { percent: u8, below: u64 },
    /// Clients whose labels match an expression.
    Labels(Arc<LabelRule>),
}

/// Name of a gray version within its config. If several versions with equal priority match a
/// client, the client sees the version whose name sorts first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum GrayName {
    Beta,
    Tag(Arc<str>),
    Rollout,
    Labels(Arc<str>),
}

impl GrayName {
    /// Parses a name in the format that `Display` writes. Does not validate the name.
    #[must_use]
    pub fn of(text: &str) -> Self {
        match (text, text.strip_prefix("tag_")) {
            ("beta", _) => Self::Beta,
            ("rollout", _) => Self::Rollout,
            (_, Some(tag)) => Self::Tag(tag.into()),
            (name, None) => Self::Labels(name.into()),
        }
    }
}

/// Properties of a client. Its addresses, tag and labels select the version of a config. The other
/// fields are only displayed in lists of listeners.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Audience {
    /// Addresses of the client, without port: first the remote address of the connection, then the
    /// addresses that the client itself reports.
    pub addresses: Vec<Arc<str>>,
    pub tag: Option<Arc<str>>,
    pub labels: Labels,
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
            Self::Labels(rule) => GrayName::Labels(Arc::clone(&rule.name)),
        }
    }

    /// Priority of the gray version, as in Nacos. `None` for a rollout, which therefore ranks below
    /// all other gray versions.
    #[must_use]
    pub fn priority(&self) -> Option<i32> {
        match self {
            Self::Beta(_) => Some(i32::MAX),
            Self::Tag(_) => Some(i32::MAX - 1),
            Self::Labels(rule) => Some(rule.priority),
            Self::Rollout { .. } => None,
        }
    }

    /// The rule as text: the address list, the tag or the label expression as it was published, or
    /// the percentage of a rollout.
    #[must_use]
    pub fn text(&self) -> Cow<'_, str> {
        match self {
            Self::Beta(listed) => Cow::Borrowed(listed),
            Self::Tag(text) => Cow::Borrowed(text),
            Self::Labels(rule) => Cow::Borrowed(&rule.expression),
            Self::Rollout { percent, .. } => Cow::Owned(format!("{percent}%")),
        }
    }

    /// Whether this rule selects the client.
    #[must_use]
    pub fn takes(&self, key: &ConfigKey, audience: &Audience) -> bool {
        match self {
            Self::Beta(listed) => audience.addresses.iter().any(|own| listed.has(own)),
            Self::Tag(tag) => audience.tag.as_ref() == Some(tag),
            Self::Labels(rule) => rule.matcher()(audience),
            Self::Rollout { below, .. } => {
                audience.bucket(key).is_some_and(|bucket| bucket < *below)
            }
        }
    }

    /// Like [`Self::takes`], for many clients: a label expression is parsed only once.
    pub(crate) fn matcher<'a>(&'a self, key: &'a ConfigKey) -> Box<dyn Fn(&Audience) -> bool + 'a> {
        match self {
            Self::Labels(rule) => Box::new(rule.matcher()),
            Self::Beta(_) | Self::Tag(_) | Self::Rollout { .. } => {
                Box::new(|audience| self.takes(key, audience))
            }
        }
    }
}

impl Audience {
    /// Pseudo-random number that decides in which step of a rollout the client gets the new
    /// content. For a given config, the bucket depends only on the client's address. So a client
    /// that has the new content keeps it in later steps, even if it reconnects to another node.
    /// `None` if the client has no address.
    ///
    /// An address that the client itself reports takes precedence over the remote address, because
    /// all clients behind a gateway have the same remote address.
    #[must_use]
    pub fn bucket(&self, key: &ConfigKey) -> Option<u64> {
        self.addresses.last().map(|address| bucket_of(key, address))
    }
}

impl fmt::Display for GrayName {
    /// `beta`, `tag_…` or the name of a label rule, as in Nacos, or `rollout`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Beta => f.write_str("beta"),
            Self::Tag(tag) => write!(f, "tag_{tag}"),
            Self::Labels(name) => f.write_str(name),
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

/// All gray versions of a config. The value is immutable, and a change replaces it as a whole.
/// Readers use the same value as their view.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grays {
    /// Key of the config. The config need not have a formal version.
    pub key: ConfigKey,
    /// Empty after the last version was removed.
    pub versions: BTreeMap<GrayName, Arc<Gray>>,
}

impl Grays {
    /// Gray version that this client sees instead of the formal one.
    #[must_use]
    pub fn of(&self, audience: &Audience) -> Option<&Arc<Gray>> {
        let matching = self.versions.values().filter(|gray| gray.rule.takes(&self.key, audience));
        // If priorities are equal, `min_by_key` returns the first version, which is the version
        // whose name sorts first.
        matching.min_by_key(|gray| Reverse(gray.rule.priority()))
    }

    /// Like [`Self::of`], for many clients.
    pub(crate) fn selector<'a>(&'a self) -> impl Fn(&Audience) -> Option<&'a Arc<Gray>> {
        let mut rules: Vec<_> =
            self.versions.values().map(|gray| (gray, gray.rule.matcher(&self.key))).collect();
        rules.sort_by_key(|(gray, _)| Reverse(gray.rule.priority()));
        move |audience| rules.iter().find(|(_, takes)| takes(audience)).map(|(gray, _)| *gray)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    Insert,
    Update,
    Delete,
    /// The content of a rollout became the formal version. This ends the rollout.
    PublishRollout,
}
