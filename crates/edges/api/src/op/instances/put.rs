//! POST /v1/services/{name}/instances: registers an instance. An ephemeral one must be kept alive by beats.

use crate::op::{naming_reply, service_right};
use crate::{
    names,
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use api_types::{Registration, RegistrationResult};
use naming::{ClientId, Instance, ServiceKey};
use std::sync::Arc;

/// Time without a beat after which an instance is removed, in milliseconds. Its metadata can set another time.
const EXPIRES_AFTER_MS: u64 = 30_000;
const EXPIRES_AFTER_KEY: &str = "preserved.ip.delete.timeout";

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = request.segment(0).to_owned();
    let service = request.params.service(&name)?;
    let registration: Registration = request.json()?;
    names::visible("service name", &name)?;
    names::visible("address", &registration.ip)?;
    names::metadata(&registration.metadata)?;
    let instance = Instance {
        ip: names::ip(&registration.ip)?,
        port: registration.port,
        cluster_name: names::cluster(
            registration.cluster.as_deref().unwrap_or(names::DEFAULT_CLUSTER),
        )?,
        weight: names::weight(registration.weight.unwrap_or(1.0))?,
        healthy: true,
        enabled: registration.enabled.unwrap_or(true),
        ephemeral: registration.ephemeral.unwrap_or(true),
        metadata: registration.metadata,
        instance_id: None,
    };
    Ok(Plan::new(service_right(Action::Write, &service), InstancePut { service, instance }))
}

#[derive(Debug)]
struct InstancePut {
    service: ServiceKey,
    instance: Instance,
}

impl Operation for InstancePut {
    fn resume(&mut self, _cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let (service, instance) = (self.service.clone(), self.instance.clone());
            let (ip, port) = (Arc::clone(&instance.ip), instance.port);
            return Ok(Next::Request(edge::Request::Naming(if instance.ephemeral {
                let client = ClientId::Address { ip, port };
                naming::Request::Register { client, service, instance }
            } else {
                naming::Request::RegisterPersistent { service, instance }
            })));
        }
        match naming_reply(reply)? {
            naming::Reply::Done => {}
            other => unexpected_reply(&Some(edge::Reply::Naming(other))),
        }
        let custom = self.instance.metadata.get(EXPIRES_AFTER_KEY);
        let expires_after_ms = self
            .instance
            .ephemeral
            .then(|| custom.and_then(|text| text.parse().ok()).unwrap_or(EXPIRES_AFTER_MS));
        Ok(HttpResponse::json(&RegistrationResult { expires_after_ms }))
    }
}
