//! GET /livez, GET /readyz: probes for load balancers and orchestrators. They need no login, and wait for no mutex.

use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Plan, json, respond},
    problem::Problem,
};
use api_types::state_name;
use edge::{NodePhase, ReadinessCheck, Right};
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

/// Health of the node. It contains neither the version nor any names, because it is readable without a login.
#[derive(Serialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub(crate) struct Health {
    /// `alive` for `/livez`. For `/readyz`: `starting`, `ready` or `draining`.
    state: &'static str,
    /// Reason why the node is not ready.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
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
    detail: String,
}

fn readiness(cx: &Context<'_>, verbose: bool) -> Next {
    let checks: Vec<CheckLine> = cx
        .views
        .readiness()
        .into_iter()
        .map(|ReadinessCheck { name, passed, detail }| CheckLine { name, passed, detail })
        .collect();
    let failed = checks.iter().find(|check| !check.passed);
    let reason = failed.map(|check| check.detail.clone());
    let (status, state) = match (cx.views.state(), &reason) {
        (NodePhase::Ready, None) => (200, NodePhase::Ready),
        (NodePhase::Draining, _) => (503, NodePhase::Draining),
        // The node may already serve clients while some checks still fail. Then it is not reported as ready.
        (NodePhase::Ready | NodePhase::Starting, _) => (503, NodePhase::Starting),
    };
    let checks = verbose.then_some(checks);
    let health = Health { state: state_name(state), reason, checks };
    respond(HttpResponse::of(status, "application/json", &health))
}
