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
    let update: InstanceUpdate = request.json()?;
    let removed = update.remove_metadata.clone().unwrap_or_default();
    let edit = edit_of(update)?;
    let right = service_right(Action::Write, &instance.service);
    Ok(Plan::new(right, move |cx| {
        instance.find(cx.views).ok_or_else(|| instance.not_found())?;
        Step::ask(instance.edit(edit), move |cx, _| {
            let edited = instance.find(cx.views).ok_or_else(|| instance.not_found())?;
            match removed.iter().find(|key| edited.metadata.contains_key(*key)) {
                Some(key) => Err(still_registered(key)),
                None => json(&Instance::from(&*edited)),
            }
        })
    }))
}

fn edit_of(update: InstanceUpdate) -> Result<Edit, Problem> {
    let InstanceUpdate { enabled, weight, metadata, set_metadata, remove_metadata } = update;
    metadata.iter().chain(&set_metadata).try_for_each(names::metadata)?;
    let has_others = enabled.is_some() || weight.is_some() || metadata.is_some();
    match (set_metadata, remove_metadata, has_others) {
        (None, None, _) => {
            Ok(Edit::Patch { enabled, weight: weight.map(names::weight).transpose()?, metadata })
        }
        (Some(metadata), None, false) => Ok(Edit::AddMetadata(metadata)),
        (None, Some(keys), false) => Ok(Edit::RemoveMetadata(keys)),
        _ => Err(Problem::invalid(
            "nothing was changed",
            "`set_metadata` and `remove_metadata` cannot be combined with another field",
            "send one request for each",
        )),
    }
}

fn still_registered(key: &str) -> Problem {
    Problem::conflict(
        format!("the instance still has the metadata `{key:.80}`"),
        format!("its application registers `{key:.80}`, and only overrides can be removed"),
        "remove the key in the application, or give it another value",
    )
}
