//! Adds or removes metadata of many instances of a service, for operators: `PUT` and `DELETE
//! /v1/ns/instance/metadata/batch`.
//!
//! The parameter `instances` selects the instances. If it is absent or `[]`, all instances are
//! changed. If it is invalid, Trine refuses the request, whereas official Nacos 2.5.1 changes all
//! instances. As in Nacos, `consistencyType` is ignored, because the service already determines
//! whether its instances are ephemeral.

use super::fields::{InstanceFields, write_guard};
use crate::{
    operation::{Context, Next, Operation, Step, respond},
    wire::{
        error::ApiError,
        form::{self, Form},
        json,
        response::Response,
    },
};
use edge::ask;
use naming::{Edit, InstanceAddress, ServiceKey};
use serde::Serialize;
use std::collections::BTreeSet;

#[derive(Serialize)]
struct UpdateResult {
    updated: Vec<String>,
}

pub(crate) fn add(form: &Form) -> Result<Operation, ApiError> {
    read(form, Edit::AddMetadata)
}

pub(crate) fn remove(form: &Form) -> Result<Operation, ApiError> {
    read(form, |metadata| Edit::RemoveMetadata(metadata.into_keys().collect()))
}

fn read(
    form: &Form,
    edit: impl FnOnce(std::collections::BTreeMap<std::sync::Arc<str>, std::sync::Arc<str>>) -> Edit,
) -> Result<Operation, ApiError> {
    let service = form.service()?;
    let metadata = form.non_blank("metadata").ok_or_else(|| ApiError::required("metadata"))?;
    let edit = edit(form::metadata(metadata)?);
    let instances = form.non_blank("instances").map(|text| json::read(text.as_bytes())).transpose();
    let instances: Vec<InstanceFields> = instances
        .map_err(|error| ApiError::plain(format!("Param 'instances' is illegal: {error}")))?
        .unwrap_or_default();
    let addresses: Result<BTreeSet<InstanceAddress>, ApiError> =
        instances.into_iter().map(|fields| Ok(InstanceAddress::of(&fields.read()?))).collect();
    let addresses = addresses?;
    Ok(Operation::new(write_guard(&service), move |context| {
        run(context, service, &addresses, edit)
    }))
}

/// Edits the instances at `addresses`, or all instances if there are no addresses.
fn run(
    context: &Context<'_>,
    service: ServiceKey,
    addresses: &BTreeSet<InstanceAddress>,
    edit: Edit,
) -> Next {
    let view = context.views.service(&service);
    let instances = view.iter().flat_map(|view| view.instances.iter());
    let selected: Vec<_> = instances
        .map(|instance| (InstanceAddress::of(instance), instance.ephemeral))
        .filter(|(address, _)| addresses.is_empty() || addresses.contains(address))
        .map(|(address, ephemeral)| {
            let kind = if ephemeral { "ephemeral" } else { "persist" };
            let InstanceAddress { ip, port, cluster_name } = &address;
            let text = format!("{ip}:{port}:unknown:{cluster_name}:{kind}");
            (address, text)
        })
        .collect();
    if selected.is_empty() {
        return respond(Response::json(&UpdateResult { updated: Vec::new() }));
    }

    let addresses = selected.iter().map(|(address, _)| address.clone()).collect();
    Step::ask(ask::naming::EditInstances { service, addresses, edit }, |_, edited| {
        let edited = BTreeSet::from_iter(edited);
        let updated = selected.into_iter().filter(|(address, _)| edited.contains(address));
        respond(Response::json(&UpdateResult { updated: updated.map(|(_, text)| text).collect() }))
    })
}
