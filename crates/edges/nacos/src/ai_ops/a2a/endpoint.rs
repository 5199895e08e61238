//! Endpoints of an agent: gRPC `AgentEndpointRequest` and `BatchAgentEndpointRequest`.
//!
//! A connection has one set of endpoints for each version, and every request replaces or removes
//! the whole set. They are ephemeral instances, and may be registered before the card is released.

use super::{agent::Agent, card::Card};
use crate::{
    ai_ops::{
        endpoint::{DEREGISTER, REGISTER, instance, is_host},
        store,
    },
    naming_ops::{
        batch::replace_instances,
        fields::{apply, write_guard},
    },
    operation::{Operation, Step},
    wire::{error::ApiError, request_json::RequestJson},
};
use edge::ask;
use md5::{Digest, Md5};
use naming::{ClientId, Instance, ServiceKey};
use serde::Deserialize;
use serde_json::{Value, json};
use std::{collections::BTreeMap, sync::Arc};

const REGISTER_BATCH: &str = "batchRegisterEndpoint";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Body {
    namespace_id: Option<String>,
    agent_name: Option<String>,
    r#type: Option<String>,
    endpoint: Option<Endpoint>,
    endpoints: Option<Vec<Endpoint>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Endpoint {
    address: Option<String>,
    port: Option<i64>,
    version: Option<String>,
    transport: Option<String>,
    support_tls: Option<bool>,
    protocol: Option<String>,
    path: Option<String>,
    query: Option<String>,
    protocol_version: Option<String>,
    tenant: Option<String>,
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    let mut body: Body = json.read()?;
    let endpoint = body.endpoint.take().ok_or_else(|| ApiError::required("endpoint"))?;
    let service = body.service(&endpoint)?;
    let instance = endpoint.into_instance()?;
    match body.r#type.as_deref() {
        Some(REGISTER) => Ok(replace_instances(service, vec![instance], REGISTER)),
        Some(DEREGISTER) => Ok(deregister(service, instance)),
        _ => Err(ApiError::plain(format!("the type is unknown: use {REGISTER} or {DEREGISTER}"))),
    }
}

pub(crate) fn batch_from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    let mut body: Body = json.read()?;
    let endpoints = body.endpoints.take().unwrap_or_default();
    let first = endpoints.first().ok_or_else(|| ApiError::required("endpoints"))?;
    if endpoints.iter().any(|it| it.version != first.version) {
        return Err(ApiError::plain(
            "the endpoints differ in their version: send a batch for each",
        ));
    }
    let service = body.service(first)?;
    let instances = endpoints.into_iter().map(Endpoint::into_instance).collect::<Result<_, _>>()?;
    Ok(replace_instances(service, instances, REGISTER_BATCH))
}

/// Removes the endpoints at an address, and then all others of the connection. The first step also
/// finds those that the registry holds for the client's previous connection.
fn deregister(service: ServiceKey, Instance { ip, port, cluster_name, .. }: Instance) -> Operation {
    Operation::new(write_guard(&service), move |context| {
        let client = ClientId::Connection(context.facts.connection);
        let others = ask::naming::RegisterBatch {
            client: client.clone(),
            service: service.clone(),
            instances: Vec::new(),
        };
        let named = ask::naming::Deregister { client, service, ip, port, cluster_name };
        Step::ask(named, |_, ()| apply(others, DEREGISTER))
    })
}

impl Body {
    fn service(&mut self, endpoint: &Endpoint) -> Result<ServiceKey, ApiError> {
        let agent = Agent::new(self.namespace_id.as_deref(), self.agent_name.take())?;
        let version = endpoint.version.as_deref().ok_or_else(|| ApiError::required("version"))?;
        store::check_version(version)?;
        Ok(agent.service(version))
    }
}

fn metadata_key(field: &str) -> String {
    format!("__nacos.agent.endpoint.{field}__")
}

impl Endpoint {
    fn into_instance(self) -> Result<Instance, ApiError> {
        let plain = instance(self.address.unwrap_or_default().trim(), self.port, true)?;
        let is_in_scheme = |c: char| c.is_ascii_alphanumeric() || "+-.".contains(c);
        if self.protocol.as_ref().is_some_and(|it| !it.chars().all(is_in_scheme)) {
            return Err(ApiError::plain("the protocol is illegal: use a URL scheme, such as HTTP"));
        }
        let breaks_url = |c: char| c.is_whitespace() || c.is_control();
        if [&self.path, &self.query].into_iter().flatten().any(|it| it.contains(breaks_url)) {
            return Err(ApiError::plain(
                "the path or query is illegal: percent-encode spaces and control characters",
            ));
        }
        let fields = [
            ("transport", self.transport),
            ("supportTls", Some(self.support_tls.unwrap_or(false).to_string())),
            ("protocol", self.protocol),
            ("path", self.path),
            ("query", self.query),
            ("protocolVersion", self.protocol_version),
            ("tenant", self.tenant),
        ];
        let mut metadata = BTreeMap::<Arc<str>, Arc<str>>::new();
        let mut digest = Md5::new();
        for (field, value) in fields {
            let Some(value) = value.filter(|it| !it.is_empty()) else { continue };
            digest.update(format!("{field}={value}\n"));
            metadata.insert(metadata_key(field).into(), value.into());
        }
        // The registry lists one instance per address and cluster name, but an agent can serve
        // several transports or paths on one port.
        let hash = u128::from_be_bytes(digest.finalize().into()) as u32;
        let cluster_name = format!("a2a-{hash:08x}").into();
        Ok(Instance { cluster_name, metadata: metadata.into(), ..plain })
    }
}

/// Describes an endpoint for the callers of `card`, in the terms of both A2A 0.3 and 1.0. `None` if
/// the instance was registered through another API, with an address that is not a host.
pub(super) fn interface(instance: &Instance, card: &Card) -> Option<Value> {
    if !is_host(&instance.ip) {
        return None;
    }
    let field = |name| {
        let value = instance.metadata.get(metadata_key(name).as_str());
        value.map(|it| &**it).filter(|it| !it.is_empty())
    };
    let mut scheme = field("protocol").unwrap_or("http").to_ascii_lowercase();
    if scheme == "http" && field("supportTls") == Some("true") {
        scheme.push('s');
    }
    let address = base::join_host_port(base::bare_host(&instance.ip), instance.port);
    let path = field("path").map(|it| format!("/{}", it.strip_prefix('/').unwrap_or(it)));
    let query = field("query").map(|it| format!("?{it}"));
    let url =
        format!("{scheme}://{address}{}{}", path.unwrap_or_default(), query.unwrap_or_default());
    let transport = field("transport").unwrap_or("JSONRPC");
    let mut interface = json!({
        "url": url,
        "transport": transport,
        "protocolBinding": transport,
        "protocolVersion": field("protocolVersion").unwrap_or(card.text("protocolVersion")),
    });
    if let Some(tenant) = field("tenant") {
        interface["tenant"] = tenant.into();
    }
    Some(interface)
}
