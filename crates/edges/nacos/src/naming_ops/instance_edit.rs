//! Overrides properties of an instance, for operators: `PUT` and `PATCH /v1/ns/instance`.
//!
//! `PUT` sets weight, metadata and the enabled state, with defaults for missing parameters. It works even if the instance does
//! not exist. `PATCH` sets only the given parameters. In official Nacos 2.5.1, the first `PATCH` without a weight resets the
//! weight to 1.0. Trine keeps the weight.

use super::{
    fields::{enabled, outcome, read_instance, resource, success_response},
    instance_detail,
};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, check},
    wire::{error::ApiError, form::Form},
};
use naming::{Edit, InstanceAddress, Request, ServiceKey};

#[derive(Debug)]
pub(crate) struct EditInstance {
    service: ServiceKey,
    address: InstanceAddress,
    edit: Edit,
}

impl EditInstance {
    pub(crate) fn replace(form: &Form) -> Result<Operation, ApiError> {
        let (service, instance) = (form.service()?, read_instance(form)?);
        let address = InstanceAddress::of(&instance);
        let edit = Edit::Replace {
            enabled: instance.enabled,
            weight: instance.weight,
            metadata: instance.metadata,
        };
        Ok(Self { service, address, edit }.into())
    }

    pub(crate) fn patch(form: &Form) -> Result<Operation, ApiError> {
        let service = form.service()?;
        let (ip, port) = form.address()?;
        let address = InstanceAddress { ip, port, cluster_name: form.cluster_name()? };
        let weight = form.non_blank("weight").map(|text| text.parse().unwrap_or(f64::NAN));
        let edit = Edit::Patch {
            enabled: enabled(form)?,
            weight: weight.map(check::weight).transpose()?,
            metadata: form.metadata()?,
        };
        Ok(Self { service, address, edit }.into())
    }
}

impl Operate for EditInstance {
    fn requirement(&self) -> Requirement {
        Requirement::write(resource(&self.service))
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        if let Edit::Patch { .. } = &self.edit
            && let Err(error) =
                instance_detail::find_instance(context.views, &self.service, &self.address)
        {
            return Step::Fail(error);
        }
        Step::Request(edge::Request::Naming(Request::EditInstances {
            service: self.service.clone(),
            addresses: vec![self.address.clone()],
            edit: self.edit.clone(),
        }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match outcome(event) {
            Ok(()) => Step::Respond(success_response(context.transport, "")),
            Err(error) => Step::Fail(error),
        }
    }
}
