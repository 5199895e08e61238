//! Status and counters of the registry: `GET /v1/ns/operator/metrics`, `/v1/ns/ops/metrics`.

use super::status_text;
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, fail},
    wire::{error::ApiError, form::Form, response::Response},
};
use edge::{NodePhase, Views};
use naming::{Reply, Request};
use serde::Serialize;

#[derive(Debug)]
pub(crate) struct Metrics {
    only_status: bool,
}

impl Metrics {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        Ok(Self { only_status: form.flag("onlyStatus", true)? }.into())
    }
}

/// Server status: the status that an operator has set, or else the status that follows from the node's state.
fn status(views: &dyn Views) -> &'static str {
    if let Some(status) = views.switches().status {
        return status_text(status);
    }
    match views.state() {
        NodePhase::Starting => "STARTING",
        NodePhase::Ready => "UP",
        NodePhase::Draining => "DOWN",
    }
}

impl Operate for Metrics {
    /// As in Nacos, this needs no login, because scripts use it as a health check.
    fn requirement(&self) -> Requirement {
        Requirement::Ready
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        #[derive(Serialize)]
        struct Status {
            status: &'static str,
        }
        if self.only_status {
            return Step::Respond(Response::json(&Status { status: status(context.views) }));
        }
        Step::Request(edge::Request::Naming(Request::Count))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct All {
            status: &'static str,
            service_count: usize,
            instance_count: usize,
            subscribe_count: usize,
            client_count: usize,
            connection_based_client_count: usize,
            ephemeral_ip_port_client_count: usize,
            persistent_ip_port_client_count: usize,
            responsible_client_count: usize,
            responsible_instance_count: usize,
        }
        match event {
            Event::Reply(edge::Reply::Naming(Reply::Counts(counts))) => {
                Step::Respond(Response::json(&All {
                    status: status(context.views),
                    service_count: counts.services,
                    instance_count: counts.instances,
                    subscribe_count: counts.subscriptions,
                    client_count: counts.clients,
                    connection_based_client_count: counts.connection_clients,
                    ephemeral_ip_port_client_count: counts.address_clients,
                    persistent_ip_port_client_count: counts.persistent_clients,
                    responsible_client_count: counts.responsible_clients,
                    responsible_instance_count: counts.responsible_instances,
                }))
            }
            event => fail(event),
        }
    }
}
