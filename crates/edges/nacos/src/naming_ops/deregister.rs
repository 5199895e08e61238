//! Deregisters an instance: gRPC `InstanceRequest` and `PersistentInstanceRequest` (`deregisterInstance`), `DELETE
//! /v1/ns/instance`.

use super::fields::{outcome, resource, success_response};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step},
    wire::{error::ApiError, form::Form, response::Transport},
};
use naming::{ClientId, Request, ServiceKey};
use std::sync::Arc;

#[derive(Debug)]
pub(crate) struct Deregister {
    pub(crate) service: ServiceKey,
    pub(crate) ip: Arc<str>,
    pub(crate) port: u16,
    pub(crate) cluster_name: Arc<str>,
    /// False for a persistent instance.
    pub(crate) ephemeral: bool,
}

impl Deregister {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        Self::read(form, form.flag("ephemeral", true)?)
    }

    /// Parses a request of the console, which can deregister only persistent instances.
    pub(crate) fn persistent(form: &Form) -> Result<Operation, ApiError> {
        if form.flag("ephemeral", false)? {
            return Err(ApiError::plain(
                "an ephemeral instance cannot be removed here, because its client would register it again: disable it",
            ));
        }
        Self::read(form, false)
    }

    fn read(form: &Form, ephemeral: bool) -> Result<Operation, ApiError> {
        let service = form.service()?;
        let (ip, port) = form.address()?;
        let cluster_name = form.cluster_name()?;
        Ok(Self { service, ip, port, cluster_name, ephemeral }.into())
    }
}

impl Operate for Deregister {
    fn requirement(&self) -> Requirement {
        Requirement::write(resource(&self.service))
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        if !self.ephemeral {
            let (service, ip, port) = (self.service.clone(), self.ip.clone(), self.port);
            return Step::Request(edge::Request::Naming(Request::DeregisterPersistent {
                service,
                ip,
                port,
            }));
        }
        let client = match context.transport {
            Transport::Grpc { .. } => ClientId::Connection(context.facts.connection),
            Transport::Http { .. } => ClientId::Address { ip: self.ip.clone(), port: self.port },
        };
        Step::Request(edge::Request::Naming(Request::Deregister {
            client,
            service: self.service.clone(),
            ip: self.ip.clone(),
            port: self.port,
            cluster_name: self.cluster_name.clone(),
        }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match outcome(event) {
            Ok(()) => Step::Respond(success_response(context.transport, "deregisterInstance")),
            Err(error) => Step::Fail(error),
        }
    }
}
