//! POST /v1/services/{name}/instances/{ip:port}/beat: keeps an instance alive.

use super::get::InstanceKey;
use crate::{
    op::service_right,
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::Action;
use api_types::BeatResult;
use edge::ask;
use naming::ClientId;
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let InstanceKey { service, ip, port, cluster: cluster_name } = InstanceKey::parse(request)?;
    Ok(Plan::new(service_right(Action::Write, &service), move |_| {
        let client = ClientId::Address { ip: Arc::clone(&ip), port };
        let beat = ask::naming::Beat { client, service, full: None, ip, port, cluster_name };
        Step::ask(beat, |_, (known, interval)| {
            let interval_ms = u64::try_from(interval.as_millis()).unwrap_or(u64::MAX);
            json(&BeatResult { known, interval_ms })
        })
    }))
}
