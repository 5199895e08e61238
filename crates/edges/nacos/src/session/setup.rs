//! Start of a gRPC connection: server check, connection setup and abilities. Also builds the server
//! requests that check whether a client is alive, or ask it to move to another node.

use crate::{
    Payload,
    wire::{
        error::ApiError,
        json,
        request_json::RequestJson,
        response::{self, Empty, Response, Transport},
    },
};
use edge::HostPort;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// Maximum size of a setup. It needs no login, and its labels stay in memory for as long as the
/// connection.
pub(crate) const SETUP_BYTES_MAX: usize = 8 * 1024;
/// Name of the request header, and of the setup label, in which a client sends its tag.
pub(crate) const TAG_LABEL: &str = "Vipserver-Tag";
const APPLICATION_LABEL: &str = "AppName";
/// Prefix that SDKs add to the name of each label that the application has set.
const APPLICATION_LABEL_PREFIX: &str = "app_";

/// Content of the `ConnectionSetupRequest` that a client sends on its new stream.
pub(crate) struct Setup {
    pub(crate) agent: Arc<str>,
    pub(crate) application: Arc<str>,
    /// Address that the client reports for itself; can be empty.
    pub(crate) address: Arc<str>,
    /// Tag for gray versions of configs.
    pub(crate) tag: Option<Arc<str>>,
    /// Labels that the rules of gray versions can match: `AppName`, `ClientVersion` and the
    /// application's own labels. The prefix `app_` is removed from the label names.
    pub(crate) labels: config::Labels,
    /// Whether the client has opened this connection for locks.
    pub(crate) is_for_locks: bool,
    /// Whether the client sent its ability table and waits for the server's table. The server sends
    /// its table only to these clients, because other clients do not understand that message.
    pub(crate) wants_abilities: bool,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Body {
    #[serde(deserialize_with = "json::text")]
    client_version: Option<String>,
    #[serde(deserialize_with = "json::texts")]
    labels: BTreeMap<Arc<str>, Arc<str>>,
    ability_table: Option<serde::de::IgnoredAny>,
}

impl Setup {
    pub(crate) fn read(payload: &Payload) -> Result<Self, ApiError> {
        let body: Body = RequestJson::of(payload).read()?;
        let address = payload.metadata.as_ref().map_or("", |metadata| &metadata.client_ip);
        let agent: Arc<str> = body.client_version.unwrap_or_default().into();
        let labels = body.labels.iter().filter_map(|(key, value)| {
            let name = Some(&**key).filter(|key| *key == APPLICATION_LABEL);
            Some((name.or(key.strip_prefix(APPLICATION_LABEL_PREFIX))?.into(), Arc::clone(value)))
        });
        let labels = labels.chain([("ClientVersion".into(), Arc::clone(&agent))]).collect();
        Ok(Self {
            agent,
            application: body.labels.get(APPLICATION_LABEL).cloned().unwrap_or_default(),
            address: address.trim().into(),
            tag: body.labels.get(TAG_LABEL).filter(|tag| !tag.is_empty()).cloned(),
            labels,
            is_for_locks: body.labels.get("module").is_some_and(|module| **module == *"lock"),
            wants_abilities: body.ability_table.is_some(),
        })
    }
}

pub(crate) fn server_check(transport: &Transport, connection: &str) -> Response {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct ServerCheck<'a> {
        connection_id: &'a str,
        support_ability_negotiation: bool,
    }
    transport.ok(ServerCheck { connection_id: connection, support_ability_negotiation: true })
}

/// Request from the server on the stream.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ServerRequest<T> {
    headers: Empty,
    request_id: String,
    /// Fields of this message type.
    #[serde(flatten)]
    fields: T,
    module: &'static str,
}

fn internal_request(kind: &str, request: u64, fields: impl Serialize) -> Payload {
    server_request(kind, "internal", request, fields)
}

pub(crate) fn server_request(
    kind: &str,
    module: &'static str,
    request: u64,
    fields: impl Serialize,
) -> Payload {
    let request_id = request.to_string();
    response::payload(
        kind,
        response::to_json(&ServerRequest { headers: Empty {}, request_id, fields, module }),
    )
}

/// Creates the message with the server's abilities. Unsupported abilities are listed as `false`,
/// because SDKs treat a missing ability as unknown and send the request anyway.
pub(crate) fn abilities(request: u64) -> Payload {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Table {
        support_persistent_instance_by_grpc: bool,
        fuzzy_watch: bool,
        lock: bool,
        mcp: bool,
        mcp_draft_release: bool,
        agent: bool,
        agent_card_v1: bool,
        rad_v1: bool,
        rad_watch_v1: bool,
    }
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Abilities {
        ability_table: Table,
    }
    let ability_table = Table {
        support_persistent_instance_by_grpc: true,
        fuzzy_watch: true,
        lock: true,
        mcp: true,
        mcp_draft_release: false,
        agent: true,
        // Without this ability, SDKs add the fields of A2A 0.3 to a card of A2A 1.0.
        agent_card_v1: false,
        rad_v1: false,
        rad_watch_v1: false,
    };
    internal_request("SetupAckRequest", request, Abilities { ability_table })
}

/// Creates the request that checks whether a client is still alive. Every working client answers
/// it.
pub(crate) fn detection(request: u64) -> Payload {
    internal_request("ClientDetectionRequest", request, Empty {})
}

/// Creates the request that asks the client to reconnect to `to`. If `to` is `None`, the client
/// chooses a node.
pub(crate) fn reset(request: u64, to: Option<&HostPort>) -> Payload {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Reset<'a> {
        server_ip: &'a str,
        server_port: String,
    }
    match to {
        Some(HostPort { host, port }) => {
            let fields = Reset { server_ip: host, server_port: port.to_string() };
            internal_request("ConnectResetRequest", request, fields)
        }
        None => internal_request("ConnectResetRequest", request, Empty {}),
    }
}
