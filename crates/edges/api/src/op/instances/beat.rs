//! POST /v1/services/{name}/instances/{ip:port}/beat: keeps an instance alive.

use super::get::InstanceKey;
use crate::op::{naming_reply, service_right};
use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use api_types::BeatResult;
use naming::ClientId;
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let instance = InstanceKey::parse(request)?;
    Ok(Plan::new(service_right(Action::Write, &instance.service), InstanceBeat { instance }))
}

#[derive(Debug)]
struct InstanceBeat {
    instance: InstanceKey,
}

impl Operation for InstanceBeat {
    fn resume(&mut self, _cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let instance = self.instance.clone();
            let (ip, port) = (Arc::clone(&instance.ip), instance.port);
            return Ok(Next::Request(edge::Request::Naming(naming::Request::Beat {
                client: ClientId::Address { ip: Arc::clone(&ip), port },
                service: instance.service,
                full: None,
                ip,
                port,
                cluster_name: instance.cluster,
            })));
        }
        match naming_reply(reply)? {
            naming::Reply::Beat { known, interval } => {
                let interval_ms = u64::try_from(interval.as_millis()).unwrap_or(u64::MAX);
                Ok(HttpResponse::json(&BeatResult { known, interval_ms }))
            }
            other => unexpected_reply(&Some(edge::Reply::Naming(other))),
        }
    }
}
