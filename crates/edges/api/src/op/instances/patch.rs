//! PATCH /v1/services/{name}/instances/{ip:port}: overrides properties of an instance.
//!
//! The changes take precedence over what the application registers, even after the application
//! restarts.

use super::get::InstanceKey;
use crate::{
    names,
    op::service_right,
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::Action;
use api_types::{Instance, InstanceUpdate};
use naming::Edit;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let instance = InstanceKey::parse(request)?;
    let InstanceUpdate { enabled, weight, metadata } = request.json()?;
    if let Some(metadata) = &metadata {
        names::metadata(metadata)?;
    }
    let weight = weight.map(names::weight).transpose()?;
    let edit = Edit::Patch { enabled, weight, metadata };
    let right = service_right(Action::Write, &instance.service);
    Ok(Plan::new(right, move |cx| {
        instance.find(cx.views).ok_or_else(|| instance.not_found())?;
        Step::ask(instance.edit(edit), move |cx, _| {
            let edited = instance.find(cx.views).ok_or_else(|| instance.not_found())?;
            json(&Instance::from(&*edited))
        })
    }))
}
