//! PATCH /v1/services/{name}/instances/{ip:port}: overrides properties of an instance.
//!
//! The changes take precedence over what the application registers, even after the application
//! restarts.

use super::get::InstanceKey;
use crate::op::{naming_reply, service_right};
use crate::{
    names,
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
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
    Ok(Plan::new(right, InstancePatch { instance, edit }))
}

#[derive(Debug)]
struct InstancePatch {
    instance: InstanceKey,
    edit: Edit,
}

impl Operation for InstancePatch {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let found = self.instance.find(cx.views).ok_or_else(|| self.instance.not_found())?;
        if reply.is_none() {
            return Ok(Next::Request(self.instance.edit(self.edit.clone())));
        }
        match naming_reply(reply)? {
            naming::Reply::Done => Ok(HttpResponse::json(&Instance::from(&*found))),
            other => unexpected_reply(&Some(edge::Reply::Naming(other))),
        }
    }
}
