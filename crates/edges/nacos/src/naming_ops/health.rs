//! Health status, for operators: `PUT /v1/ns/health`, `/v1/ns/health/instance`, `GET /v1/ns/health/server` and
//! `/v1/ns/health/checkers`.
//!
//! As in Nacos, the health status of a persistent instance can be set only if its Nacos cluster has
//! health checks turned off (checker `NONE`). For an unknown instance, Trine returns 404, whereas
//! Nacos answers `ok`.

use super::{
    cluster::CheckerInfo,
    fields::{outcome, resource, success_response},
};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, fail},
    wire::{error::ApiError, form::Form, response::Response},
};
use access::Resource;
use base::Consistency;
use naming::{InstanceAddress, Reply, Request, ServiceKey};
use serde::Serialize;

#[derive(Debug)]
pub(crate) struct SetHealth {
    service: ServiceKey,
    address: InstanceAddress,
    healthy: bool,
}

impl SetHealth {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        let service = form.service()?;
        let (ip, port) = form.address()?;
        let healthy = form.boolean("healthy")?.or(form.boolean("valid")?);
        let healthy = healthy.ok_or_else(|| ApiError::required("healthy"))?;
        let address = InstanceAddress { ip, port, cluster_name: form.cluster_name()? };
        Ok(Self { service, address, healthy }.into())
    }
}

impl Operate for SetHealth {
    fn requirement(&self) -> Requirement {
        Requirement::write(resource(&self.service))
    }

    fn run(&mut self, _: &mut Context<'_>) -> Step {
        Step::Request(edge::Request::Naming(Request::SetHealth {
            service: self.service.clone(),
            address: self.address.clone(),
            healthy: self.healthy,
        }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match outcome(event) {
            Ok(()) => Step::Respond(success_response(context.transport, "")),
            Err(error) => Step::Fail(error),
        }
    }
}

/// Information about health checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HealthInfo {
    /// Short text with the number of services.
    Server,
    /// Types of health checker that can be configured for a Nacos cluster.
    Checkers,
}

impl HealthInfo {
    pub(crate) fn server(_: &Form) -> Result<Operation, ApiError> {
        Ok(Self::Server.into())
    }

    pub(crate) fn checkers(_: &Form) -> Result<Operation, ApiError> {
        Ok(Self::Checkers.into())
    }
}

impl Operate for HealthInfo {
    fn requirement(&self) -> Requirement {
        match self {
            // As in Nacos, this needs no login, because scripts use it as a health check.
            Self::Server => Requirement::Ready,
            Self::Checkers => Requirement::read(Resource::Server, Consistency::Stale),
        }
    }

    fn run(&mut self, _: &mut Context<'_>) -> Step {
        #[derive(Serialize)]
        #[serde(rename_all = "UPPERCASE")]
        struct Checkers {
            http: CheckerInfo<'static>,
            none: CheckerInfo<'static>,
            tcp: CheckerInfo<'static>,
        }
        match self {
            Self::Server => Step::Request(edge::Request::Naming(Request::Count)),
            Self::Checkers => Step::Respond(Response::json(&Checkers {
                http: CheckerInfo::Http { path: "", headers: "", expected_response_code: 200 },
                none: CheckerInfo::None {},
                tcp: CheckerInfo::Tcp {},
            })),
        }
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        #[derive(Serialize)]
        struct Greeting {
            msg: String,
        }
        match event {
            Event::Reply(edge::Reply::Naming(Reply::Counts(counts))) => {
                let (services, port) = (counts.services, context.facts.local.port());
                let msg = format!(
                    "Hello! I am Nacos-Naming and healthy! total services: {services}, local port:{port}"
                );
                Step::Respond(Response::json(&Greeting { msg }))
            }
            event => fail(event),
        }
    }
}
