//! Registers or deregisters an endpoint of an MCP server: gRPC `McpServerEndpointRequest`. The
//! endpoint is an ephemeral instance of the service that the MCP server refers to, and is removed
//! when the connection closes.

use super::{model::ServiceRef, server::Target};
use crate::{
    ai_ops::endpoint::{DEREGISTER, REGISTER, instance},
    naming_ops::fields::{resource, success_response},
    operation::{Context, Next, Operation, Step, respond},
    wire::{error::ApiError, request_json::RequestJson},
};
use access::Action;
use edge::ask;
use naming::{ClientId, Instance, ServiceKey};
use serde::Deserialize;
use std::collections::BTreeSet;

#[derive(Debug)]
struct ChangeMcpEndpoint {
    target: Target,
    /// `REGISTER` or `DEREGISTER`.
    kind: &'static str,
    version: Option<String>,
    instance: Instance,
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Body {
        namespace_id: Option<String>,
        mcp_name: Option<String>,
        version: Option<String>,
        address: Option<String>,
        port: Option<i64>,
        r#type: Option<String>,
    }
    let body: Body = json.read()?;
    let target = Target::named(body.namespace_id.as_deref(), body.mcp_name.as_deref())?;
    let kind = [REGISTER, DEREGISTER].into_iter().find(|it| body.r#type.as_deref() == Some(it));
    let kind = kind.ok_or_else(|| {
        ApiError::plain(format!("the type is unknown: use {REGISTER} or {DEREGISTER}"))
    })?;
    let instance = instance(body.address.unwrap_or_default().trim(), body.port, true)?;
    let version = body.version.filter(|version| !version.is_empty());
    Ok(ChangeMcpEndpoint { target, kind, version, instance }.into_operation())
}

impl ChangeMcpEndpoint {
    /// Requires only read permission for the MCP server, because the service that holds its
    /// endpoints is not known yet. Write permission for that service is checked later, in the
    /// method `services`.
    fn into_operation(self) -> Operation {
        self.target.clone().into_operation(Action::Read, move |context| {
            let services = self.services(context)?;
            self.change_each(context, services)
        })
    }

    /// Registers or deregisters the endpoint in each of the services.
    fn change_each(self, context: &Context<'_>, mut services: BTreeSet<ServiceKey>) -> Next {
        let Some(service) = services.pop_first() else {
            return respond(success_response(context.transport, self.kind));
        };
        let client = ClientId::Connection(context.facts.connection);
        let (instance, registers) = (self.instance.clone(), self.kind == REGISTER);
        let next = |context: &mut Context<'_>, ()| self.change_each(context, services);
        if registers {
            return Step::ask(ask::naming::Register { client, service, instance }, next);
        }
        let Instance { ip, port, cluster_name, .. } = instance;
        Step::ask(ask::naming::Deregister { client, service, ip, port, cluster_name }, next)
    }

    fn services(&self, context: &Context<'_>) -> Result<BTreeSet<ServiceKey>, ApiError> {
        let server = self.target.read(context)?;
        let service_of = |version: &str| {
            server.specification(context, version).map(|it| it.service().map(ServiceRef::key))
        };
        let mut services = BTreeSet::new();
        if self.kind == DEREGISTER && self.version.is_none() {
            // Searches the services of all versions, because SDKs send no version when they
            // deregister an endpoint. The endpoint may belong to an older version.
            for detail in &server.index.version_details {
                services.extend(service_of(&detail.version)?.filter(|it| self.is_in(context, it)));
            }
        } else {
            let service = service_of(&server.version(self.version.as_deref())?.version)?;
            let text = "the MCP server runs as a local process, so it has no endpoints";
            services.insert(service.ok_or_else(|| ApiError::plain(text))?);
        }
        for service in &services {
            context.authorize(Action::Write, &resource(service))?;
        }
        Ok(services)
    }

    fn is_in(&self, context: &Context<'_>, service: &ServiceKey) -> bool {
        let Instance { ip, port, .. } = &self.instance;
        let view = context.views.service(service);
        view.is_some_and(|view| view.instances.iter().any(|it| it.ip == *ip && it.port == *port))
    }
}
