//! DELETE /v1/services/{name}/instances/{ip:port}: deregisters a persistent instance, or one that is kept alive by
//! beats.

use super::get::InstanceKey;
use crate::op::{naming_reply, service_right};
use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use api_types::WriteResult;
use naming::ClientId;
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let instance = InstanceKey::parse(request)?;
    Ok(Plan::new(service_right(Action::Write, &instance.service), InstanceDelete { instance }))
}

#[derive(Debug)]
struct InstanceDelete {
    instance: InstanceKey,
}

impl Operation for InstanceDelete {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let found = self.instance.find(cx.views).ok_or_else(|| self.instance.not_found())?;
            let instance = self.instance.clone();
            let (ip, port) = (Arc::clone(&instance.ip), instance.port);
            if !found.ephemeral {
                let service = instance.service;
                return Ok(Next::Request(edge::Request::Naming(
                    naming::Request::DeregisterPersistent { service, ip, port },
                )));
            }
            return Ok(Next::Request(edge::Request::Naming(naming::Request::Deregister {
                client: ClientId::Address { ip: Arc::clone(&ip), port },
                service: instance.service,
                ip,
                port,
                cluster_name: instance.cluster,
            })));
        }
        match naming_reply(reply)? {
            naming::Reply::Done => {}
            other => unexpected_reply(&Some(edge::Reply::Naming(other))),
        }
        // Checks that the instance is gone. If another client owns the registration, the registry
        // reports success without removing it.
        if self.instance.find(cx.views).is_some() {
            return Err(Problem::conflict(
                "the instance was not removed",
                "it belongs to another client, which is still connected",
                "stop this client; its instances are removed when its connection closes",
            ));
        }
        Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }))
    }
}
