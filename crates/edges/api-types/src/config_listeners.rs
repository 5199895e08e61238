//! Clients that listen to configs, and the contents that they have.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Clients that listen to a config. Watches of this API (`watch=true`) are not listed, because they
/// receive each new content directly.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigListeners {
    /// Listeners, by node.
    pub items: Vec<ConfigListener>,
    /// Nodes that did not answer. Their listeners are missing.
    pub silent: Vec<String>,
}

/// Client that listens to a config.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigListener {
    /// Name of the application. Empty if the client did not send it.
    pub application: Arc<str>,
    /// IP address of the client.
    pub address: Arc<str>,
    /// Name and version of the SDK.
    pub sdk: Arc<str>,
    /// Node that the client uses.
    pub node: String,
    /// md5 of the content that the client has, as reported by the client. Most SDKs report a new
    /// md5 at once; the Rust SDK takes up to a minute. Empty if the client has no content.
    pub md5: Arc<str>,
    /// Whether the client has the newest content that is meant for it.
    pub current: bool,
    /// Gray version that applies to the client: `beta`, `tag_…`, `rollout` or the name of a label
    /// rule. Absent if the client gets the formal version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gray: Option<String>,
}

/// Listener counts of several configs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListenerCounts {
    /// Counts for each config, in the requested order.
    pub items: Vec<ListenerCount>,
    /// Nodes that did not answer. Their listeners are not counted.
    pub silent: Vec<String>,
}

/// Number of clients that listen to a config.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListenerCount {
    /// Namespace of the config.
    pub namespace: Arc<str>,
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// Number of all listeners.
    pub listeners: usize,
    /// Number of listeners that do not have the newest content yet.
    pub behind: usize,
    /// Number of listeners per gray version. They are included in `listeners`.
    pub gray: Vec<GrayListeners>,
}

/// Number of clients that a gray version is meant for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GrayListeners {
    /// Name of the gray version: `beta`, `tag_…`, `rollout` or the name of a label rule.
    pub name: String,
    /// Number of clients that the version is meant for.
    pub listeners: usize,
}

impl ListenerCount {
    /// Adds the listeners of another node.
    pub fn add(&mut self, other: Self) {
        self.listeners += other.listeners;
        self.behind += other.behind;
        for gray in other.gray {
            match self.gray.iter_mut().find(|own| own.name == gray.name) {
                Some(own) => own.listeners += gray.listeners,
                None => self.gray.push(gray),
            }
        }
    }

    /// Whether this is the count of that config.
    pub fn is_of(&self, key: &config::ConfigKey) -> bool {
        self.data_id == key.data_id && self.group == key.group && self.namespace == key.namespace
    }
}
