//! Health status, for operators: `PUT /v1/ns/health`, `/v1/ns/health/instance`,
//! `GET /v1/ns/health/server` and `/v1/ns/health/checkers`.
//!
//! As in Nacos, the health status of a persistent instance can be set only if its Nacos cluster has
//! health checks turned off (checker `NONE`). For an unknown instance, Trine returns 404, whereas
//! Nacos answers `ok`.

use super::{
    cluster::CheckerInfo,
    fields::{apply, write_guard},
};
use crate::{
    operation::{Guard, Operation, Step, respond},
    wire::{error::ApiError, form::Form, response::Response},
};
use access::Resource;
use edge::ask;
use naming::InstanceAddress;
use serde::Serialize;

pub(crate) fn set(form: &Form) -> Result<Operation, ApiError> {
    let service = form.service()?;
    let (ip, port) = form.address()?;
    let healthy = form.boolean("healthy")?.or(form.boolean("valid")?);
    let healthy = healthy.ok_or_else(|| ApiError::required("healthy"))?;
    let address = InstanceAddress { ip, port, cluster_name: form.cluster_name()? };
    Ok(Operation::new(write_guard(&service), move |_| {
        apply(ask::naming::SetHealth { service, address, healthy }, "")
    }))
}

/// Short text with the number of services. As in Nacos, this needs no login, because scripts use it
/// as a health check.
pub(crate) fn server(_: &Form) -> Result<Operation, ApiError> {
    #[derive(Serialize)]
    struct Greeting {
        msg: String,
    }
    Ok(Operation::new(Guard::Ready, |_| {
        Step::ask(ask::naming::Count {}, |context, counts| {
            let (services, port) = (counts.services, context.facts.local.port());
            let msg = format!(
                "Hello! I am Nacos-Naming and healthy! total services: {services}, local port:{port}"
            );
            respond(Response::json(&Greeting { msg }))
        })
    }))
}

/// Types of health checker that can be configured for a Nacos cluster.
pub(crate) fn checkers(_: &Form) -> Result<Operation, ApiError> {
    #[derive(Serialize)]
    #[serde(rename_all = "UPPERCASE")]
    struct Checkers {
        http: CheckerInfo<'static>,
        none: CheckerInfo<'static>,
        tcp: CheckerInfo<'static>,
    }
    Ok(Operation::new(Guard::read_node(Resource::Server), |_| {
        respond(Response::json(&Checkers {
            http: CheckerInfo::Http { path: "", headers: "", expected_response_code: 200 },
            none: CheckerInfo::None {},
            tcp: CheckerInfo::Tcp {},
        }))
    }))
}
