//! Requests for the state at a past time, with `at=`.

use crate::{operation::Context, problem::Problem};
use api_types::rfc3339;
use base::NodeId;
use edge::Views;
use naming::{ServiceKey, ServiceView};
use std::sync::Arc;

/// Default length of a period, used if the request has no `since`.
pub(crate) const PERIOD_MS_DEFAULT: u64 = 60 * 60 * 1_000;
/// A requested time may be in the future by this much, because the clocks of clients differ.
const CLIENT_CLOCK_SKEW_MAX_MS: u64 = 60_000;

/// Checks that the time in the parameter `name` is not in the future. A time slightly in the future
/// is treated as now.
pub(crate) fn past_time(now_ms: u64, name: &str, time_ms: u64) -> Result<u64, Problem> {
    if time_ms <= now_ms + CLIENT_CLOCK_SKEW_MAX_MS {
        return Ok(time_ms.min(now_ms));
    }
    Err(Problem::invalid(
        format!("parameter `{name}` is in the future"),
        format!("it is {} here", rfc3339(now_ms)),
        "use a past time",
    ))
}

/// Start time of this node by its own clock, in Unix milliseconds. The node has no past service
/// lists, events or disagreements from before that time. `None` until the node has read its disk.
pub(crate) fn own_start_ms(views: &dyn Views) -> Option<u64> {
    views.cluster()?.members.iter().find(|member| member.is_self)?.started_ms
}

/// Nodes that started after `at_ms`. They have lost their service lists and events from that time.
pub(crate) fn started_after(views: &dyn Views, at_ms: u64) -> Vec<NodeId> {
    let Some(cluster) = views.cluster() else { return Vec::new() };
    let later = cluster.members.iter().filter(|member| member.started_ms > Some(at_ms));
    later.map(|member| member.node).collect()
}

/// Problem of a request with `at` and `watch`.
pub(crate) fn cannot_be_watched() -> Problem {
    Problem::invalid(
        "a past state cannot be watched",
        "`at` and `watch` exclude each other",
        "leave out one of them",
    )
}

/// A service as this node lists it, or as it listed it at a past time.
pub(crate) fn service(
    cx: &Context<'_>,
    key: &ServiceKey,
    at_ms: Option<u64>,
) -> Result<Option<Arc<ServiceView>>, Problem> {
    let Some(at_ms) = at_ms else { return Ok(cx.views.service(key)) };
    let at_ms = past_time(cx.now.unix_ms, "at", at_ms)?;
    cx.views.service_at(key, at_ms).map_err(|oldest_ms| {
        let node = cx.node_name();
        Problem::too_old(
            format!("{node} no longer knows its list of {key} at this time"),
            oldest_ms,
        )
    })
}
