//! The configs and services of an agent.

use super::card::Card;
use crate::{
    ai_ops::store,
    operation::check,
    wire::{error::ApiError, form},
};
use config::{ConfigKey, Entry};
use edge::NameRule;
use naming::ServiceKey;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::sync::Arc;

/// Maximum length of an encoded name. It leaves room for any version in the data id of a card.
const ID_CHARS_MAX: usize = NameRule::DATA_ID.chars_max - "-".len() - store::VERSION_CHARS_MAX;

/// The agent that a request refers to.
#[derive(Debug)]
pub(super) struct Agent {
    namespace: Arc<str>,
    name: String,
    id: String,
}

/// Encodes a name as Nacos does. Digits are escaped too, so different names have different ids.
fn id_of(name: &str) -> String {
    let is_kept = |c: char| c.is_ascii_alphabetic() || "-.:".contains(c);
    if name.chars().all(is_kept) {
        return name.to_owned();
    }
    let escape = |c| if is_kept(c) { c.to_string() } else { format!("_{:03}", u32::from(c)) };
    format!("____:{}", name.chars().map(escape).collect::<String>())
}

impl Agent {
    pub(super) fn new(namespace: Option<&str>, name: Option<String>) -> Result<Self, ApiError> {
        let namespace = form::canonical(namespace);
        check::namespace(&namespace)?;
        let name = name.filter(|name| !name.trim().is_empty());
        let name = name.ok_or_else(|| ApiError::required("agentName"))?;
        let id = (name.len() <= ID_CHARS_MAX).then(|| id_of(&name));
        let id = id.filter(|id| id.len() <= ID_CHARS_MAX).ok_or_else(|| {
            let text = format!(
                "the agent name is too long: use at most {ID_CHARS_MAX} letters, and fewer with \
                 digits, spaces or other characters, which take the room of four to eight"
            );
            ApiError::plain(text).at_limit(plane::limits::NAME_LENGTH)
        })?;
        Ok(Self { namespace, name, id })
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn index_key(&self) -> ConfigKey {
        store::key(&self.namespace, "agent", &self.id)
    }

    pub(super) fn card_key(&self, version: &str) -> ConfigKey {
        store::key(&self.namespace, "agent-version", &format!("{}-{version}", self.id))
    }

    pub(super) fn service(&self, version: &str) -> ServiceKey {
        let name = format!("{}::{version}", self.id).into();
        ServiceKey { namespace: self.namespace.clone(), group: "agent-endpoints".into(), name }
    }

    /// Parses the config of a version, and checks that the card in it is of that version.
    pub(super) fn card(&self, entry: &Entry, version: &str) -> Result<Card, ApiError> {
        let card = Card::new(store::parse(entry)?);
        let card = card.map_err(|problem| store::damaged(&entry.key, &problem))?;
        // Version `c` of `a-b` and version `b-c` of `a` have the same data id.
        if card.text("name") != self.name || card.text("version") != version {
            return Err(store::conflict(format!(
                "the config {} holds the card of another agent or version: use another version, \
                 or delete that config",
                entry.key
            )));
        }
        Ok(card)
    }

    /// `what` is the missing part, such as a version.
    pub(super) fn not_found(&self, what: &str) -> ApiError {
        let Self { namespace, name, .. } = self;
        ApiError::not_found(format!("agent `{name}` has no {what} in namespace `{namespace}`"))
    }
}

/// List of the versions of an agent: `AgentCardVersionInfo` in Nacos, without its copy of a card.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Index {
    name: String,
    latest_published_version: Option<String>,
    /// Oldest first.
    version_details: Vec<Version>,
    /// Makes each release alter the index, even one that restores a deleted card. Otherwise a
    /// concurrent release would not conflict with it, and would drop its version from the list.
    #[serde(default)]
    release_count: u64,
}

#[derive(Debug, Default, Deserialize, Serialize)]
struct Version {
    version: String,
    /// Only Nacos reads this, after a migration back.
    #[serde(default)]
    latest: bool,
    #[serde(flatten)]
    other: Map<String, Value>,
}

impl Index {
    pub(super) fn latest(&self) -> Option<&str> {
        self.latest_published_version.as_deref()
    }

    pub(super) fn lists(&self, version: &str) -> bool {
        self.version_details.iter().any(|it| it.version == version)
    }

    /// Keeps only the selected versions, and returns their number.
    pub(super) fn retain(&mut self, is_kept: impl Fn(&str) -> bool) -> usize {
        self.version_details.retain(|it| is_kept(&it.version));
        self.version_details.len()
    }

    /// Adds a version. It becomes the latest on request, or if the agent has no latest version.
    pub(super) fn add(&mut self, agent: &Agent, version: &str, as_latest: bool) {
        if as_latest || !self.latest().is_some_and(|latest| self.lists(latest)) {
            self.latest_published_version = Some(version.to_owned());
        }
        self.name.clone_from(&agent.name);
        self.release_count = self.release_count.wrapping_add(1);
        self.version_details.push(Version { version: version.to_owned(), ..Version::default() });
        for detail in &mut self.version_details {
            detail.latest = self.latest_published_version.as_ref() == Some(&detail.version);
        }
    }
}
