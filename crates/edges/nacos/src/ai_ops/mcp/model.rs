//! JSON formats of MCP servers. Fields that Trine does not interpret are kept unchanged.

use crate::wire::form;
use naming::ServiceKey;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub(super) type Object = serde_json::Map<String, Value>;

/// One version of a server: `McpServerBasicInfo` in Nacos.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Specification {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) id: Option<String>,
    pub(super) name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) protocol: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) front_protocol: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) version: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) version_detail: Option<Version>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) remote_server_config: Option<Remote>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) enabled: Option<bool>,
    #[serde(flatten)]
    pub(super) other: Object,
}

impl Specification {
    pub(super) fn service(&self) -> Option<&ServiceRef> {
        self.remote_server_config.as_ref()?.service_ref.as_ref()
    }
}

/// Version entry of an MCP server. In Nacos's JSON, the fields of this struct have snake_case
/// names, unlike most other fields.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub(super) struct Version {
    pub(super) version: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) release_date: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) is_latest: Option<bool>,
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Remote {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) service_ref: Option<ServiceRef>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) export_path: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) front_endpoint_config_list: Option<Vec<FrontEndpoint>>,
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct ServiceRef {
    pub(super) namespace_id: String,
    pub(super) group_name: String,
    pub(super) service_name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) transport_protocol: Option<String>,
}

impl ServiceRef {
    pub(super) fn key(&self) -> ServiceKey {
        ServiceKey {
            namespace: form::canonical(Some(&self.namespace_id)),
            group: self.group_name.as_str().into(),
            name: self.service_name.as_str().into(),
        }
    }
}

/// Address at which MCP clients reach a server, for example that of a gateway.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct FrontEndpoint {
    /// `HOST[:PORT]`, or a `ServiceRef`. If it is absent, the backend endpoints are used.
    #[serde(skip_serializing_if = "Value::is_null")]
    pub(super) endpoint_data: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) protocol: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) path: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) headers: Option<Vec<Value>>,
    #[serde(flatten)]
    pub(super) other: Object,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct Endpoint {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) protocol: Option<String>,
    pub(super) address: String,
    pub(super) port: u16,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) path: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) headers: Option<Vec<Value>>,
}

/// List of the versions of a server: `McpServerVersionInfo` in Nacos.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Index {
    pub(super) id: String,
    pub(super) name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) latest_published_version: Option<String>,
    /// Oldest first.
    pub(super) version_details: Vec<Version>,
    /// Copy of those fields of the latest version that are named in `SUMMARY`.
    #[serde(flatten)]
    pub(super) summary: Object,
}

/// Fields of a specification that appear in a list of MCP servers.
const SUMMARY: [&str; 7] =
    ["protocol", "frontProtocol", "description", "repository", "capabilities", "enabled", "status"];

impl Index {
    /// Returns the version called `name`. If `name` is `None`, returns the latest version.
    pub(super) fn version(&self, name: Option<&str>) -> Option<&Version> {
        match name.or(self.latest_published_version.as_deref()) {
            Some(name) => self.version_details.iter().find(|detail| detail.version == name),
            None => self.version_details.last(),
        }
    }

    /// Makes a version the latest one.
    pub(super) fn set_latest(&mut self, version: &str, specification: &Specification) {
        self.latest_published_version = Some(version.to_owned());
        self.summary = object(specification);
        self.summary.retain(|name, _| SUMMARY.contains(&name.as_str()));
    }

    /// Sets `is_latest` to true for the latest version, and to false for all others.
    pub(super) fn mark_latest(&mut self) {
        let latest = self.version(None).map(|latest| latest.version.clone());
        for detail in &mut self.version_details {
            detail.is_latest = Some(latest.as_ref() == Some(&detail.version));
        }
    }
}

/// Adds the optional fields of a server that are not set, as null. Nacos does so over HTTP, and
/// clients index them without a check.
pub(super) fn with_nulls(mut server: Object) -> Object {
    for field in ["description", "repository", "localServerConfig", "remoteServerConfig"] {
        server.entry(field).or_insert(Value::Null);
    }
    if let Some(Value::Object(remote)) = server.get_mut("remoteServerConfig") {
        for field in ["serviceRef", "exportPath"] {
            remote.entry(field).or_insert(Value::Null);
        }
    }
    server
}

/// Converts a struct to a JSON object, and omits the fields that are null.
pub(super) fn object(value: &impl Serialize) -> Object {
    let Ok(Value::Object(mut fields)) = serde_json::to_value(value) else {
        unreachable!("the formats of this module are structs")
    };
    fields.retain(|_, value| !value.is_null());
    fields
}
