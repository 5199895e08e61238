//! Events of `GET /v1/events`.

use super::{Agreement, Config, Event, Namespace, Perspectives, Problem, Service, Status};
use config::ConfigKey;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Data of an event. The name of the event determines the variant.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum TopicEvent {
    /// `status`: the response of `/v1/status`.
    Status(Box<Status>),
    /// `agreement`: the response of `/v1/cluster/agreement`, for the last hour.
    Agreement(Agreement),
    /// `perspectives`: the response of `/v1/cluster/perspectives`.
    Perspectives(Perspectives),
    /// `namespaces`: all namespaces.
    Namespaces(Vec<Namespace>),
    /// `services`: the list of a service has changed.
    Services(ServicesVersion),
    /// `service`: the response of `/v1/services/{service}`. Its version is 0 if the service does
    /// not exist.
    Service(Service),
    /// `config`: the response of `/v1/configs/{data_id}`.
    Config(Config),
    /// `absent`: the config does not exist.
    Absent(ConfigName),
    /// `journal`: an event of the node's journal. Pushes and notifications to individual clients
    /// are left out.
    Journal(Box<Event>),
    /// `lost`: events of the journal are missing.
    Lost(LostEvents),
    /// `refused`: the client has no permission to read a topic. The other topics continue.
    Refused(RefusedTopic),
    /// `end`: reason why the stream ends, such as an expired login.
    End(Problem),
}

/// Full name of a config.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigName {
    /// Namespace of the config.
    pub namespace: Arc<str>,
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
}

/// Version of the service lists of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServicesVersion {
    /// Greatest version of all service lists. It grows with each change of a service in any
    /// namespace.
    pub version: u64,
}

/// Gap in the events of the journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LostEvents {
    /// Time after which events are missing. The gap ends with the next journal event in the stream.
    pub since: String,
}

/// Topic that the client may not read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RefusedTopic {
    /// Name of the topic, as requested.
    pub topic: String,
    /// The missing permission.
    pub problem: Problem,
}

impl From<&ConfigKey> for ConfigName {
    fn from(key: &ConfigKey) -> Self {
        let ConfigKey { namespace, group, data_id } = key.clone();
        Self { namespace, group, data_id }
    }
}
