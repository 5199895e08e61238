//! JSON answers of Nacos. Each type covers both generations of the API: a field that one generation
//! lacks is optional, and a field with different names has aliases.

use super::{
    connection::{Error, Response},
    pages::Listed,
};
use serde::{
    Deserialize,
    de::{DeserializeOwned, IgnoredAny},
};
use serde_json::{Map, Value};
use std::{collections::BTreeMap, sync::Arc};

impl Response {
    /// Parses the body. Some calls wrap their data in `{"code": …, "message": …, "data": …}`. That
    /// `code` can report an error even if the HTTP status is 200.
    pub(super) fn data<T: DeserializeOwned>(&self) -> Result<T, Error> {
        let value = serde_json::from_slice(&self.body).map_err(|error| self.unknown_format(&error));
        let value = match value? {
            Value::Object(mut fields) if is_envelope(&fields) => {
                if !matches!(fields["code"].as_u64(), Some(0 | 200)) {
                    return Err(self.unexpected("the server reports an error"));
                }
                fields.remove("data").unwrap_or_default()
            }
            other => other,
        };
        serde_json::from_value(value).map_err(|error| self.unknown_format(&error))
    }

    /// The `code` of an answer that wraps its data.
    pub(super) fn code(&self) -> Option<u64> {
        serde_json::from_slice::<Value>(&self.body).ok()?.get("code")?.as_u64()
    }

    pub(super) fn unknown_format(&self, error: &serde_json::Error) -> Error {
        self.unexpected(&format!("the answer has an unknown format ({error})"))
    }
}

fn is_envelope(fields: &Map<String, Value>) -> bool {
    fields.contains_key("code") && (fields.contains_key("data") || fields.contains_key("message"))
}

#[derive(Debug, Deserialize)]
pub(super) struct StateJson {
    pub(super) version: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct LoginJson {
    pub(super) access_token: String,
}

#[derive(Debug, Deserialize)]
pub(super) struct NamespaceJson {
    pub(super) namespace: Arc<str>,
    #[serde(rename = "namespaceShowName")]
    pub(super) name: Option<Arc<str>>,
    #[serde(rename = "namespaceDesc")]
    pub(super) description: Option<Arc<str>>,
}

/// Page of a list.
#[derive(Debug, Deserialize)]
pub(super) struct Page<T> {
    #[serde(rename = "totalCount", alias = "count")]
    pub(super) total: usize,
    #[serde(rename = "pageItems", alias = "serviceList", alias = "list", alias = "subscribers")]
    pub(super) items: Option<Vec<T>>,
}

/// Config, as an item of a list or as a single answer.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ConfigJson {
    /// Empty or missing for the default namespace.
    #[serde(rename = "tenant", alias = "namespaceId")]
    pub(super) namespace: Option<Arc<str>>,
    pub(super) data_id: Arc<str>,
    #[serde(alias = "groupName")]
    pub(super) group: Arc<str>,
    pub(super) content: Option<Arc<str>>,
    /// Missing in the config lists of Nacos 1.x and 2.x, which contain the content instead.
    pub(super) md5: Option<Arc<str>>,
    #[serde(rename = "type")]
    pub(super) content_type: Option<Arc<str>>,
    pub(super) app_name: Option<Arc<str>>,
    pub(super) desc: Option<Arc<str>>,
    pub(super) config_tags: Option<Arc<str>>,
    #[serde(rename = "use")]
    pub(super) usage: Option<Arc<str>>,
    pub(super) effect: Option<Arc<str>>,
    pub(super) schema: Option<Arc<str>>,
    pub(super) encrypted_data_key: Option<Arc<str>>,
}

impl Listed for ConfigJson {
    type Key = (Option<Arc<str>>, Arc<str>, Arc<str>);

    fn key(&self) -> Self::Key {
        (self.namespace.clone(), Arc::clone(&self.group), Arc::clone(&self.data_id))
    }
}

/// Clients that listen to a config, by address.
#[derive(Debug, Deserialize)]
pub(super) struct ListenersJson {
    #[serde(rename = "listenersStatus", alias = "lisentersGroupkeyStatus")]
    pub(super) clients: BTreeMap<Arc<str>, IgnoredAny>,
}

/// Number of services in all namespaces.
#[derive(Debug, Deserialize)]
pub(super) struct MetricsJson {
    #[serde(rename = "serviceCount")]
    pub(super) service_count: Option<usize>,
}

/// Past version of a config, as an item of a list or as a single answer.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct HistoryJson {
    pub(super) id: Arc<str>,
    #[serde(rename = "opType")]
    pub(super) operation: String,
    /// `formal` or `gray`. Absent before version 2.5.
    #[serde(rename = "publishType")]
    pub(super) kind: Option<String>,
    /// Time of the change, in version 3.
    #[serde(rename = "modifyTime")]
    pub(super) time: Option<PastTime>,
    /// Time of the change, in version 1 and 2.
    #[serde(rename = "lastModifiedTime")]
    pub(super) old_time: Option<PastTime>,
    #[serde(rename = "srcUser")]
    pub(super) user: Option<Arc<str>>,
    #[serde(rename = "srcIp")]
    pub(super) ip: Option<Arc<str>>,
    pub(super) content: Option<Arc<str>>,
    pub(super) md5: Option<Arc<str>>,
    pub(super) encrypted_data_key: Option<Arc<str>>,
}

impl Listed for HistoryJson {
    type Key = Arc<str>;

    fn key(&self) -> Self::Key {
        Arc::clone(&self.id)
    }
}

/// Time in milliseconds, or as text with an offset.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
pub(super) enum PastTime {
    Milliseconds(u64),
    Text(String),
}

impl PastTime {
    pub(super) fn unix_ms(&self) -> Option<u64> {
        match self {
            Self::Milliseconds(ms) => Some(*ms),
            Self::Text(text) => unix_ms(text),
        }
    }
}

/// Parses `2026-11-21T03:44:55.824+00:00`, also with another offset or without the colon in the
/// offset.
fn unix_ms(text: &str) -> Option<u64> {
    let (local, offset) = text.split_at_checked(text.rfind(['+', '-', 'Z'])?)?;
    let time = humantime::parse_rfc3339(&format!("{local}Z")).ok()?;
    let local_ms = time.duration_since(std::time::UNIX_EPOCH).ok()?.as_millis();
    let digits: String = offset.chars().filter(char::is_ascii_digit).collect();
    let (hours, minutes) = match digits.len() {
        0 => (0, 0),
        4 => (digits[..2].parse::<i64>().ok()?, digits[2..].parse::<i64>().ok()?),
        _ => return None,
    };
    let offset_ms = (hours * 60 + minutes) * 60_000;
    let offset_ms = if offset.starts_with('-') { -offset_ms } else { offset_ms };
    u64::try_from(i64::try_from(local_ms).ok()? - offset_ms).ok()
}

/// Beta version: a gray version for clients with certain IP addresses.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct BetaJson {
    /// Never read. It is required so that other JSON objects fail to parse as this type, whose
    /// other fields are all optional.
    #[serde(rename = "dataId")]
    pub(super) _data_id: Arc<str>,
    pub(super) content: Option<Arc<str>>,
    pub(super) md5: Option<Arc<str>>,
    pub(super) encrypted_data_key: Option<Arc<str>>,
    /// Addresses, in version 1 and 2.
    pub(super) beta_ips: Option<Arc<str>>,
    /// JSON with the addresses, in version 3.
    pub(super) gray_rule: Option<String>,
}

#[derive(Debug, Deserialize)]
pub(super) struct GrayRuleJson {
    pub(super) expr: Arc<str>,
}

/// Service in a list, or as a single answer of version 3.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ServiceJson {
    #[serde(alias = "serviceName")]
    pub(super) name: Arc<str>,
    pub(super) group_name: Arc<str>,
    pub(super) protect_threshold: Option<f64>,
    #[serde(default)]
    pub(super) metadata: Metadata,
    pub(super) selector: Option<Value>,
    /// Clusters with their instances. Only in version 3.
    pub(super) cluster_map: Option<BTreeMap<Arc<str>, ClusterJson>>,
}

impl Listed for ServiceJson {
    type Key = (Arc<str>, Arc<str>);

    fn key(&self) -> Self::Key {
        (Arc::clone(&self.group_name), Arc::clone(&self.name))
    }
}

/// One cluster of a service, in the Nacos sense. In version 3, it includes its instances.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ClusterJson {
    /// Missing in version 3, where the name is the key in `cluster_map`.
    pub(super) name: Option<Arc<str>>,
    pub(super) hosts: Option<Vec<InstanceJson>>,
    /// Missing in service lists; only the details of a single service contain it.
    pub(super) health_checker: Option<Value>,
    #[serde(rename = "healthyCheckPort", alias = "defaultCheckPort")]
    pub(super) check_port: Option<u16>,
    #[serde(rename = "useInstancePortForCheck", alias = "useIPPort4Check")]
    pub(super) uses_instance_port: Option<bool>,
}

/// Service with its settings, in version 1 and 2.
#[derive(Debug, Deserialize)]
pub(super) struct ServiceDetailJson {
    pub(super) service: SettingsJson,
    pub(super) clusters: Vec<ClusterJson>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SettingsJson {
    pub(super) protect_threshold: Option<f64>,
    #[serde(default)]
    pub(super) metadata: Metadata,
    pub(super) selector: Option<Value>,
}

/// Metadata of a service: a map, a text that contains the map as JSON, or `null`.
#[derive(Debug, Default, Deserialize)]
#[serde(try_from = "Option<Value>")]
pub(super) struct Metadata(pub(super) BTreeMap<Arc<str>, Arc<str>>);

impl TryFrom<Option<Value>> for Metadata {
    type Error = serde_json::Error;

    fn try_from(value: Option<Value>) -> Result<Self, Self::Error> {
        match value {
            None | Some(Value::Null) => Ok(Self::default()),
            Some(Value::String(text)) if text.is_empty() => Ok(Self::default()),
            Some(Value::String(text)) => serde_json::from_str(&text).map(Self),
            Some(value) => serde_json::from_value(value).map(Self),
        }
    }
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct InstanceJson {
    pub(super) ip: Arc<str>,
    pub(super) port: u16,
    pub(super) weight: f64,
    pub(super) healthy: Option<bool>,
    pub(super) enabled: Option<bool>,
    pub(super) ephemeral: Option<bool>,
    pub(super) cluster_name: Option<Arc<str>>,
    pub(super) metadata: Option<BTreeMap<Arc<str>, Arc<str>>>,
}

impl Listed for InstanceJson {
    /// The instances of a service must fit into one page. If one instance replaces another between
    /// two pages, a third can be left out although the total is reached.
    const PAGE_ITEMS: usize = 10_000;

    type Key = (Arc<str>, u16, Option<Arc<str>>);

    fn key(&self) -> Self::Key {
        (Arc::clone(&self.ip), self.port, self.cluster_name.clone())
    }
}

/// Client that subscribes to a service.
#[derive(Debug, Deserialize)]
pub(super) struct SubscriberJson {
    pub(super) ip: Option<Arc<str>>,
    /// Address with its port.
    #[serde(rename = "addrStr", alias = "address")]
    pub(super) address: Option<Arc<str>>,
    #[serde(rename = "app", alias = "appName")]
    pub(super) application: Option<Arc<str>>,
}

impl Listed for SubscriberJson {
    type Key = (Option<Arc<str>>, Option<Arc<str>>, Option<Arc<str>>);

    fn key(&self) -> Self::Key {
        (self.ip.clone(), self.address.clone(), self.application.clone())
    }
}

#[derive(Deserialize)]
pub(super) struct UserJson {
    pub(super) username: Arc<str>,
    /// bcrypt hash. Some servers leave it out.
    pub(super) password: Option<Arc<str>>,
}

impl Listed for UserJson {
    type Key = Arc<str>;

    fn key(&self) -> Self::Key {
        Arc::clone(&self.username)
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct RoleJson {
    pub(super) role: Arc<str>,
    pub(super) username: Arc<str>,
}

impl Listed for RoleJson {
    type Key = (Arc<str>, Arc<str>);

    fn key(&self) -> Self::Key {
        (Arc::clone(&self.role), Arc::clone(&self.username))
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct PermissionJson {
    pub(super) role: Arc<str>,
    pub(super) resource: Arc<str>,
    pub(super) action: Arc<str>,
}

impl Listed for PermissionJson {
    type Key = (Arc<str>, Arc<str>, Arc<str>);

    fn key(&self) -> Self::Key {
        (Arc::clone(&self.role), Arc::clone(&self.resource), Arc::clone(&self.action))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_with_offset_becomes_unix_time() {
        for (text, ms) in [
            ("1970-01-01T00:00:01.500+00:00", Some(1_500)),
            ("1970-01-01T08:00:01.000+0800", Some(1_000)),
            ("1970-01-01T00:00:00-01:30", Some(5_400_000)),
            ("1970-01-01T00:00:02Z", Some(2_000)),
            ("yesterday", None),
        ] {
            assert_eq!(unix_ms(text), ms, "{text}");
        }
    }
}
