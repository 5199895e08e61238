//! Registers an instance: gRPC `InstanceRequest` and `PersistentInstanceRequest` (`registerInstance`), `POST
//! /v1/ns/instance`.

use super::{
    Beat,
    fields::{self, outcome, resource, success_response},
};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step},
    wire::{error::ApiError, form::Form, response::Transport},
};
use naming::{ClientId, Instance, Request, ServiceKey};

#[derive(Debug)]
pub(crate) struct Register {
    pub(crate) service: ServiceKey,
    pub(crate) instance: Instance,
}

impl Register {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        let (service, instance) = (form.service()?, fields::read_instance(form)?);
        Ok(Self { service, instance }.into())
    }
}

impl Register {
    /// Request of v3. With `heartBeat=true` it is a beat and registers nothing.
    pub(crate) fn from_http_v3(form: &Form) -> Result<Operation, ApiError> {
        if form.flag("heartBeat", false)? { Beat::light(form) } else { Self::from_http(form) }
    }
}

impl Operate for Register {
    fn requirement(&self) -> Requirement {
        Requirement::write(resource(&self.service))
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let (service, instance) = (self.service.clone(), self.instance.clone());
        if !instance.ephemeral {
            return Step::Request(edge::Request::Naming(Request::RegisterPersistent {
                service,
                instance,
            }));
        }
        let client = match context.transport {
            Transport::Grpc { .. } => ClientId::Connection(context.facts.connection),
            Transport::Http { .. } => {
                ClientId::Address { ip: instance.ip.clone(), port: instance.port }
            }
        };
        Step::Request(edge::Request::Naming(Request::Register { client, service, instance }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match outcome(event) {
            Ok(()) => Step::Respond(success_response(context.transport, "registerInstance")),
            Err(error) => Step::Fail(error),
        }
    }
}
