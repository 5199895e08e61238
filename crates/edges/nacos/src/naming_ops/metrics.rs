//! Status and counters of the registry: `GET /v1/ns/operator/metrics`, `/v1/ns/ops/metrics`.

use super::switches::status_text;
use crate::{
    operation::{Guard, Operation, Step, respond},
    wire::{error::ApiError, form::Form, response::Response},
};
use edge::{NodePhase, Views, ask};
use serde::Serialize;

#[derive(Serialize)]
struct Status {
    status: &'static str,
}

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

/// As in Nacos, this needs no login, because scripts use it as a health check.
pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let only_status = form.flag("onlyStatus", true)?;
    Ok(Operation::new(Guard::Ready, move |context| {
        if only_status {
            return respond(Response::json(&Status { status: status(context.views) }));
        }
        Step::ask(ask::naming::Count {}, |context, counts| {
            respond(Response::json(&All {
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
        })
    }))
}

/// Server status: the status that an operator has set, or else the status that follows from the
/// node's state.
fn status(views: &dyn Views) -> &'static str {
    if let Some(status) = views.switches().status {
        return status_text(status);
    }
    match views.state() {
        NodePhase::Starting => "STARTING",
        NodePhase::Ready if views.health().sheds_load() => "DOWN",
        NodePhase::Ready => "UP",
        NodePhase::Draining => "DOWN",
    }
}
