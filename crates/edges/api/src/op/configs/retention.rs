//! /v1/config-retention and DELETE /v1/configs/{data_id}/history: how much history is kept.
//!
//! Only administrators may remove history, because it shows who has changed a config.

use crate::{
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{ConfigRetention, PurgeResult, RetentionUpdate};
use base::Consistency;
use config::{RetentionPatch, SizeLimit};
use edge::{Right, ask};

pub(crate) fn get(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let plan = Plan::new(Right::To(Action::Read, Resource::Server), |_| {
        Step::ask(ask::Status {}, |cx, status| {
            let retention = cx.views.config_retention();
            json(&ConfigRetention {
                max_age_ms: retention.age_ms,
                max_versions: retention.versions,
                max_bytes: match retention.size {
                    SizeLimit::Automatic => retention.automatic_bytes,
                    SizeLimit::Bytes(bytes) => Some(bytes),
                },
                automatic: retention.size == SizeLimit::Automatic,
                bytes: status.counters.history_bytes,
                evicting: retention.is_evicting(cx.now.unix_ms),
            })
        })
    });
    Ok(plan.with_consistency(consistency))
}

pub(crate) fn patch(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let update: RetentionUpdate = request.json()?;
    let size = update.max_bytes.map(|bytes| match bytes {
        0 => SizeLimit::Automatic,
        bytes => SizeLimit::Bytes(bytes),
    });
    let patch = RetentionPatch { age_ms: update.max_age_ms, versions: update.max_versions, size };
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), move |_| {
        Step::ask(ask::config::SetRetention { patch }, |_, published| {
            super::put::respond(&[], published)
        })
    }))
}

pub(crate) fn purge(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), |_| {
        Step::ask(ask::config::Purge { key: key.clone() }, move |cx, purged| {
            let exists = cx.views.config(&key).is_some() || cx.views.grays(&key).is_some();
            json(&PurgeResult { purged, exists })
        })
    }))
}
