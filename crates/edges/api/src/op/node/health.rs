//! GET /livez, GET /readyz: probes for load balancers and orchestrators. They need no login, and
//! wait for no mutex.

use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Plan, json, respond},
    problem::Problem,
};
use edge::{HealthCheck, Right};
#[cfg(test)]
use schemars::JsonSchema;
use serde::Serialize;

pub(crate) fn live(_request: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(Plan::new(Right::Everyone, |_| json(&Health { state: "alive", reason: None, checks: None })))
}

pub(crate) fn ready(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let verbose = match request.params.take("verbose").as_deref() {
        None | Some("false" | "0") => false,
        Some("" | "true" | "1") => true,
        Some(other) => {
            return Err(Problem::invalid(
                format!("parameter `verbose` is `{other}`"),
                "it must be `true` or `false`",
                "correct it or leave it out",
            ));
        }
    };
    Ok(Plan::new(Right::Everyone, move |cx| readiness(cx, verbose)))
}

/// Health of the node. It contains neither the version nor any names, because it is readable
/// without a login.
#[derive(Serialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub(crate) struct Health {
    /// `alive` for `/livez`. For `/readyz`: `starting`, `serving`, `lagging`, `no-quorum` or
    /// `stopping`.
    state: &'static str,
    /// Explanation of the first failed check.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'static str>,
    /// Checks of the node. Only with `verbose=true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    checks: Option<Vec<CheckLine>>,
}

/// Result of one readiness check.
#[derive(Serialize)]
#[cfg_attr(test, derive(JsonSchema))]
struct CheckLine {
    /// Name of the check.
    name: &'static str,
    /// Whether the part is ready.
    passed: bool,
    /// Result of the check, for people.
    detail: &'static str,
}

fn readiness(cx: &Context<'_>, verbose: bool) -> Next {
    let health = cx.views.health();
    let line = |&HealthCheck { name, passed, detail }| CheckLine { name, passed, detail };
    let checks = verbose.then(|| health.checks.iter().map(line).collect());
    let body = Health { state: health.state.name(), reason: health.reason(), checks };
    let status = if health.is_ready { 200 } else { 503 };
    respond(HttpResponse::of(status, "application/json", &body))
}
