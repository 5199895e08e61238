//! Overrides properties of an instance, for operators: `PUT` and `PATCH /v1/ns/instance`.
//!
//! `PUT` sets weight, metadata and the enabled state, with defaults for missing parameters. It
//! works even if the instance does not exist. `PATCH` sets only the given parameters. In official
//! Nacos 2.5.1, the first `PATCH` without a weight resets the weight to 1.0. Trine keeps the
//! weight.

use super::{
    fields::{apply, enabled, read_address, read_instance, write_guard},
    instance_detail,
};
use crate::{
    operation::{Operation, check},
    wire::{error::ApiError, form::Form},
};
use edge::ask;
use naming::{Edit, InstanceAddress, ServiceKey};

pub(crate) fn replace(form: &Form) -> Result<Operation, ApiError> {
    let (service, instance) = (form.service()?, read_instance(form)?);
    let address = InstanceAddress::of(&instance);
    let edit = Edit::Replace {
        enabled: instance.enabled,
        weight: instance.weight,
        metadata: (*instance.metadata).clone(),
    };
    Ok(edit_instance(service, address, edit))
}

pub(crate) fn patch(form: &Form) -> Result<Operation, ApiError> {
    let (service, address) = (form.service()?, read_address(form)?);
    let weight = form.non_blank("weight").map(|text| text.parse().unwrap_or(f64::NAN));
    let edit = Edit::Patch {
        enabled: enabled(form)?,
        weight: weight.map(check::weight).transpose()?,
        metadata: form.metadata()?,
    };
    Ok(edit_instance(service, address, edit))
}

fn edit_instance(service: ServiceKey, address: InstanceAddress, edit: Edit) -> Operation {
    Operation::new(write_guard(&service), |context| {
        if let Edit::Patch { .. } = &edit {
            instance_detail::find_instance(context.views, &service, &address)?;
        }
        apply(ask::naming::EditInstances { service, addresses: vec![address], edit }, "")
    })
}
