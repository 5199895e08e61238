//! Adds or removes metadata of many instances of a service, for operators: `PUT` and `DELETE
//! /v1/ns/instance/metadata/batch`.
//!
//! The parameter `instances` selects the instances. If it is absent or `[]`, all instances are changed. If it is invalid,
//! Trine refuses the request, whereas official Nacos 2.5.1 changes all instances. As in Nacos, `consistencyType` is ignored,
//! because the service already determines whether its instances are ephemeral.

use super::fields::{InstanceFields, outcome, resource};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step},
    wire::{
        error::ApiError,
        form::{self, Form},
        json,
        response::Response,
    },
};
use naming::{Edit, InstanceAddress, Outcome, Reply, Request, ServiceKey};
use serde::Serialize;
use std::collections::BTreeSet;

#[derive(Debug)]
pub(crate) struct EditMetadata {
    service: ServiceKey,
    /// Addresses of the selected instances; empty means all.
    addresses: BTreeSet<InstanceAddress>,
    edit: Edit,
    /// Selected instances that exist, each with its text for the response.
    selected: Vec<(InstanceAddress, String)>,
}

#[derive(Serialize)]
struct UpdateResult {
    updated: Vec<String>,
}

impl EditMetadata {
    pub(crate) fn add(form: &Form) -> Result<Operation, ApiError> {
        Self::read(form, Edit::AddMetadata)
    }

    pub(crate) fn remove(form: &Form) -> Result<Operation, ApiError> {
        Self::read(form, |metadata| Edit::RemoveMetadata(metadata.into_keys().collect()))
    }

    fn read(
        form: &Form,
        edit: impl FnOnce(std::collections::BTreeMap<std::sync::Arc<str>, std::sync::Arc<str>>) -> Edit,
    ) -> Result<Operation, ApiError> {
        let service = form.service()?;
        let metadata = form.non_blank("metadata").ok_or_else(|| ApiError::required("metadata"))?;
        let edit = edit(form::metadata(metadata)?);
        let instances =
            form.non_blank("instances").map(|text| json::read(text.as_bytes())).transpose();
        let instances: Vec<InstanceFields> = instances
            .map_err(|error| ApiError::plain(format!("Param 'instances' is illegal: {error}")))?
            .unwrap_or_default();
        let addresses: Result<BTreeSet<InstanceAddress>, ApiError> =
            instances.into_iter().map(|fields| Ok(InstanceAddress::of(&fields.read()?))).collect();
        Ok(Self { service, addresses: addresses?, edit, selected: Vec::new() }.into())
    }
}

impl Operate for EditMetadata {
    fn requirement(&self) -> Requirement {
        Requirement::write(resource(&self.service))
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let view = context.views.service(&self.service);
        let instances = view.iter().flat_map(|view| view.instances.iter());
        self.selected = instances
            .map(|instance| (InstanceAddress::of(instance), instance.ephemeral))
            .filter(|(address, _)| self.addresses.is_empty() || self.addresses.contains(address))
            .map(|(address, ephemeral)| {
                let kind = if ephemeral { "ephemeral" } else { "persist" };
                let InstanceAddress { ip, port, cluster_name } = &address;
                let text = format!("{ip}:{port}:unknown:{cluster_name}:{kind}");
                (address, text)
            })
            .collect();
        if self.selected.is_empty() {
            return Step::Respond(Response::json(&UpdateResult { updated: Vec::new() }));
        }
        Step::Request(edge::Request::Naming(Request::EditInstances {
            service: self.service.clone(),
            addresses: self.selected.iter().map(|(address, _)| address.clone()).collect(),
            edit: self.edit.clone(),
        }))
    }

    fn resume(&mut self, _: &mut Context<'_>, event: Event) -> Step {
        if let Event::Reply(edge::Reply::Naming(Reply::Outcome(Outcome::Edited(addresses)))) =
            &event
        {
            let edited: BTreeSet<&InstanceAddress> = addresses.iter().collect();
            let selected = std::mem::take(&mut self.selected).into_iter();
            let updated = selected
                .filter(|(address, _)| edited.contains(address))
                .map(|(_, text)| text)
                .collect();
            return Step::Respond(Response::json(&UpdateResult { updated }));
        }
        match outcome(event) {
            Ok(()) => Step::Respond(Response::json(&UpdateResult { updated: Vec::new() })),
            Err(error) => Step::Fail(error),
        }
    }
}
