//! Deregisters an instance: gRPC `InstanceRequest` and `PersistentInstanceRequest`
//! (`deregisterInstance`), `DELETE /v1/ns/instance`.

use super::fields::{apply, client_id, read_address, write_guard};
use crate::{
    operation::Operation,
    wire::{error::ApiError, form::Form},
};
use edge::ask;
use naming::{InstanceAddress, ServiceKey};

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    read(form, form.flag("ephemeral", true)?)
}

/// Parses a request of the console, which can deregister only persistent instances.
pub(crate) fn persistent(form: &Form) -> Result<Operation, ApiError> {
    if form.flag("ephemeral", false)? {
        return Err(ApiError::plain(
            "an ephemeral instance cannot be removed here, because its client would register it again: disable it",
        ));
    }
    read(form, false)
}

fn read(form: &Form, ephemeral: bool) -> Result<Operation, ApiError> {
    Ok(deregister(form.service()?, read_address(form)?, ephemeral))
}

pub(super) fn deregister(
    service: ServiceKey,
    address: InstanceAddress,
    ephemeral: bool,
) -> Operation {
    const KIND: &str = "deregisterInstance";
    let InstanceAddress { ip, port, cluster_name } = address;
    Operation::new(write_guard(&service), move |context| {
        if !ephemeral {
            return apply(ask::naming::DeregisterPersistent { service, ip, port }, KIND);
        }
        let client = client_id(context, &ip, port);
        apply(ask::naming::Deregister { client, service, ip, port, cluster_name }, KIND)
    })
}
