//! Registers an instance: gRPC `InstanceRequest` and `PersistentInstanceRequest`
//! (`registerInstance`), `POST /v1/ns/instance`.

use super::{
    beat,
    fields::{self, apply, client_id, write_guard},
};
use crate::{
    operation::{Attempt, Operation},
    wire::{error::ApiError, form::Form},
};
use edge::ask;
use naming::{Instance, ServiceKey};

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    Ok(register(form.service()?, fields::read_instance(form)?))
}

/// Request of v3. With `heartBeat=true` it is a beat and registers nothing.
pub(crate) fn from_http_v3(form: &Form) -> Result<Operation, ApiError> {
    if form.flag("heartBeat", false)? { beat::light(form) } else { from_http(form) }
}

pub(super) fn register(service: ServiceKey, instance: Instance) -> Operation {
    const KIND: &str = "registerInstance";
    let attempt = Attempt::Register(service.clone(), (instance.ip.clone(), instance.port));
    let operation = Operation::new(write_guard(&service), |context| {
        if !instance.ephemeral {
            return apply(ask::naming::RegisterPersistent { service, instance }, KIND);
        }
        let client = client_id(context, &instance.ip, instance.port);
        apply(ask::naming::Register { client, service, instance }, KIND)
    });
    operation.reported_as(attempt)
}
