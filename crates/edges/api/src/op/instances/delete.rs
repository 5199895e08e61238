//! DELETE /v1/services/{name}/instances/{ip:port}: deregisters a persistent instance, or one that
//! is kept alive by beats.

use super::get::InstanceKey;
use crate::{
    op::service_right,
    operation::{Context, HttpRequest, Next, Plan, Step, written},
    problem::Problem,
};
use access::Action;
use edge::ask;
use naming::ClientId;
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let instance = InstanceKey::parse(request)?;
    Ok(Plan::new(service_right(Action::Write, &instance.service), |cx| remove(cx, instance)))
}

fn remove(cx: &Context<'_>, instance: InstanceKey) -> Next {
    let found = instance.find(cx.views).ok_or_else(|| instance.not_found())?;
    let InstanceKey { service, ip, port, cluster: cluster_name } = instance.clone();
    // If another client owns the registration, the registry reports success without removing it.
    let check = move |cx: &mut Context<'_>, ()| match instance.find(cx.views) {
        None => written(true),
        Some(_) => Err(Problem::conflict(
            "the instance was not removed",
            "it belongs to another client, which is still connected",
            "stop this client; its instances are removed when its connection closes",
        )),
    };
    if !found.ephemeral {
        return Step::ask(ask::naming::DeregisterPersistent { service, ip, port }, check);
    }
    let client = ClientId::Address { ip: Arc::clone(&ip), port };
    Step::ask(ask::naming::Deregister { client, service, ip, port, cluster_name }, check)
}
