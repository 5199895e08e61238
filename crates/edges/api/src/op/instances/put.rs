//! POST /v1/services/{name}/instances: registers an instance. An ephemeral one must be kept alive
//! by beats.

use crate::{
    names,
    op::service_right,
    operation::{HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::Action;
use api_types::{Registration, RegistrationResult};
use edge::ask;
use naming::{ClientId, Instance, ServiceKey};
use std::sync::Arc;

/// Time without a beat after which an instance is removed, in milliseconds. Its metadata can set
/// another time.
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
        metadata: registration.metadata.into(),
        instance_id: None,
    };
    Ok(Plan::new(service_right(Action::Write, &service), |_| register(service, instance)))
}

fn register(service: ServiceKey, instance: Instance) -> Next {
    if !instance.ephemeral {
        return Step::ask(ask::naming::RegisterPersistent { service, instance }, |_, ()| {
            json(&RegistrationResult { expires_after_ms: None })
        });
    }
    let custom = instance.metadata.get(EXPIRES_AFTER_KEY).and_then(|text| text.parse().ok());
    let expires_after_ms = Some(custom.unwrap_or(EXPIRES_AFTER_MS));
    let client = ClientId::Address { ip: Arc::clone(&instance.ip), port: instance.port };
    Step::ask(ask::naming::Register { client, service, instance }, move |_, ()| {
        json(&RegistrationResult { expires_after_ms })
    })
}
