//! Request types of Nacos's gRPC API. Maps each request type to its operation and its response
//! type.

use crate::{
    Payload,
    ai_ops::*,
    config_ops::{fuzzy_watch as watch_configs, *},
    lock_ops,
    naming_ops::{
        fields::{instance_request, persistent_request},
        fuzzy_watch as watch_services, *,
    },
    operation::Operation,
    routes::reason,
    server_ops::*,
    wire::{
        error::{ApiError, ErrorFormat},
        request_json::RequestJson,
    },
};
use edge::Cost::{self, Light};
use http::StatusCode;

#[derive(Clone, Copy)]
enum Handler {
    /// Supported: the response type, the cost, and the function that parses the request.
    Served(&'static str, Cost, fn(&mut RequestJson<'_>) -> Result<Operation, ApiError>),
    /// Request for an AI resource type that Trine does not support. The refusal uses the given
    /// response type, because SDKs treat an `ErrorResponse` as a connection error.
    UnsupportedAi(&'static str),
    /// Only sent between Nacos servers. SDKs must not use it.
    ServersOnly,
}

use Handler::{Served, ServersOnly, UnsupportedAi};

/// All known request types. A fuzzy watch is light although it compares all names of a namespace,
/// because no notification may come between that and the start of the watch.
const TYPES: &[(&str, Handler)] = &[
    ("AgentEndpointRequest", Served("AgentEndpointResponse", Light, a2a::endpoint::from_grpc)),
    (
        "BatchAgentEndpointRequest",
        Served("AgentEndpointResponse", Light, a2a::endpoint::batch_from_grpc),
    ),
    ("BatchInstanceRequest", Served("BatchInstanceResponse", Light, batch::from_grpc)),
    (
        "ConfigBatchListenRequest",
        Served("ConfigChangeBatchListenResponse", Light, listen::from_grpc),
    ),
    (
        "ConfigFuzzyWatchRequest",
        Served("ConfigFuzzyWatchResponse", Light, watch_configs::from_grpc),
    ),
    ("ConfigPublishRequest", Served("ConfigPublishResponse", Light, publish::from_grpc)),
    ("ConfigQueryRequest", Served("ConfigQueryResponse", Light, query::from_grpc)),
    ("ConfigRemoveRequest", Served("ConfigRemoveResponse", Light, remove::from_grpc)),
    ("HealthCheckRequest", Served("HealthCheckResponse", Light, health_check::from_grpc)),
    ("InstanceRequest", Served("InstanceResponse", Light, instance_request)),
    ("LockOperationRequest", Served("LockOperationResponse", Light, lock_ops::from_grpc)),
    (
        "McpServerEndpointRequest",
        Served("McpServerEndpointResponse", Light, mcp::endpoint::from_grpc),
    ),
    (
        "NamingFuzzyWatchRequest",
        Served("NamingFuzzyWatchResponse", Light, watch_services::from_grpc),
    ),
    ("PersistentInstanceRequest", Served("InstanceResponse", Light, persistent_request)),
    ("QueryAgentCardRequest", Served("QueryAgentCardResponse", Light, a2a::query::from_grpc)),
    ("QueryMcpServerRequest", Served("QueryMcpServerResponse", Light, mcp::query::from_grpc)),
    ("ReleaseAgentCardRequest", Served("ReleaseAgentCardResponse", Light, a2a::release::from_grpc)),
    ("ReleaseMcpServerRequest", Served("ReleaseMcpServerResponse", Light, mcp::publish::from_grpc)),
    ("ServiceListRequest", Served("ServiceListResponse", Light, service_list::from_grpc)),
    ("ServiceQueryRequest", Served("QueryServiceResponse", Light, query_service::from_grpc)),
    ("SubscribeServiceRequest", Served("SubscribeServiceResponse", Light, subscribe::from_grpc)),
    ("AgentDiscoveryRpcRequest", UnsupportedAi("AgentDiscoveryResponse")),
    ("AgentEndpointDeregisterRpcRequest", UnsupportedAi("AgentEndpointOperationResponse")),
    ("AgentEndpointRegisterRpcRequest", UnsupportedAi("AgentEndpointOperationResponse")),
    ("AgentPublishRpcRequest", UnsupportedAi("AgentPublishRpcResponse")),
    ("AgentSearchRpcRequest", UnsupportedAi("AgentSearchResponse")),
    ("AgentSubscribeRpcRequest", UnsupportedAi("AgentSubscribeRpcResponse")),
    ("AgentUnsubscribeRpcRequest", UnsupportedAi("AgentUnsubscribeRpcResponse")),
    ("QueryPromptRequest", UnsupportedAi("QueryPromptResponse")),
    ("AiResourceChangeClusterRequest", ServersOnly),
    ("ConfigChangeClusterSyncRequest", ServersOnly),
    ("DistroDataRequest", ServersOnly),
    ("MemberReportRequest", ServersOnly),
    ("ServerLoaderInfoRequest", ServersOnly),
    ("ServerReloadRequest", ServersOnly),
];

/// All gRPC request types that this edge serves. Tests compare this list with `apis.txt`, and the
/// request metrics use it.
pub fn grpc_api() -> impl Iterator<Item = &'static str> {
    let served = TYPES.iter().filter(|(_, handler)| matches!(handler, Served(..)));
    served.map(|(name, _)| *name).chain(["ServerCheckRequest", "ConnectionSetupRequest"])
}

/// Message type of a payload; empty if it has none.
pub(crate) fn kind(payload: &Payload) -> &str {
    payload.metadata.as_ref().map_or("", |metadata| &metadata.r#type)
}

/// JSON of a payload; empty if it has none.
pub(crate) fn body(payload: &Payload) -> &[u8] {
    payload.body.as_ref().map_or(&[], |body| &body.value)
}

/// Value of a payload header, trimmed; `None` if it is blank.
pub(crate) fn header<'a>(payload: &'a Payload, name: &str) -> Option<&'a str> {
    let value = payload.metadata.as_ref()?.headers.get(name)?.trim();
    (!value.is_empty()).then_some(value)
}

pub(crate) struct Route {
    pub(crate) response: &'static str,
    pub(crate) operation: Result<Operation, ApiError>,
}

/// Finds the operation of a request.
///
/// # Errors
/// If the type is unknown, if only servers may send the type, or if the client has not completed
/// its connection setup. These conditions are checked in this order, as in Nacos.
pub(crate) fn route(
    kind: &str,
    json: &mut RequestJson<'_>,
    registered: bool,
) -> Result<Route, ApiError> {
    let error = |status, code, text: String| {
        let format = ErrorFormat::ErrorResponse { result_code: 500 };
        ApiError::new(format, status, code, text)
    };
    let Some((_, handler)) = TYPES.iter().find(|(name, _)| *name == kind) else {
        let text = "RequestHandler Not Found".to_owned();
        return Err(error(StatusCode::NOT_FOUND, 302, text));
    };
    match handler {
        ServersOnly => {
            let text = format!(" invoke {kind} from sdk is forbidden");
            Err(error(StatusCode::FORBIDDEN, 502, text))
        }
        UnsupportedAi(response) => {
            let text = format!("not supported: {kind}: {}", reason::AI_KINDS);
            Ok(Route { response, operation: Err(ApiError::unsupported(text)) })
        }
        Served(..) if !registered => {
            let text = "Connection is unregistered.".to_owned();
            Err(error(StatusCode::FORBIDDEN, 301, text))
        }
        Served(response, cost, parse) => {
            Ok(Route { response, operation: parse(json).map(|it| it.costing(*cost)) })
        }
    }
}

/// The `requestId` of a request. Parses its whole body.
#[must_use]
pub fn request_id(payload: &Payload) -> Option<String> {
    RequestJson::of(payload).into_request_id().unwrap_or_default()
}

/// Returns `errorCode` for a failed response, `resultCode` for a successful response, and 0 for any
/// other payload. Only the start of the JSON is read, because these two fields come first.
#[must_use]
pub fn result_code(payload: &Payload) -> u16 {
    let number = |text: &[u8]| {
        let digits = text.iter().take_while(|byte| byte.is_ascii_digit());
        digits.fold(0_u16, |number, digit| {
            number.saturating_mul(10).saturating_add(u16::from(digit - b'0'))
        })
    };
    let Some(rest) = body(payload).strip_prefix(b"{\"resultCode\":") else { return 0 };
    let result = number(rest);
    let field = b",\"errorCode\":";
    let skipped = rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
    match rest[skipped..].strip_prefix(field) {
        Some(rest) if result != 200 => number(rest),
        Some(_) | None => result,
    }
}
