//! GET /v1/cluster/agreement: returns the periods in which the nodes listed different instances.

use crate::{
    all_nodes::{self, Merge},
    operation::{Context, HttpRequest, Plan, Step, json},
    past::{PERIOD_MS_DEFAULT, own_start_ms, past_time},
    problem::Problem,
};
use api_types::{Agreement, Period};
use edge::{DISAGREEMENT_KEPT, Right, ask};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (since_ms, at_ms) = (request.params.time("since")?, request.params.time("at")?);
    // Every user may read this: it names no service, and shows whether the service lists can be
    // trusted.
    let right = Right::Everyone;
    Ok(all_nodes::plan::<Agreement>(request, right, move |_| {
        Step::ask(ask::Agreement {}, move |cx, peers| {
            let period = period(cx, since_ms, at_ms)?;
            json(&Agreement::of_node(cx.facts.connection.node, &peers, period, &cx.names()))
        })
    }))
}

/// The requested period, limited to the time for which this node has records. Records begin at
/// the node's start, and are kept for `DISAGREEMENT_KEPT`.
fn period(cx: &Context<'_>, since_ms: Option<u64>, at_ms: Option<u64>) -> Result<Period, Problem> {
    let (now_ms, started_ms) = (cx.now.unix_ms, own_start_ms(cx.views).unwrap_or_default());
    let to_ms = past_time(now_ms, "at", at_ms.unwrap_or(now_ms))?;
    let from_ms = since_ms.unwrap_or(to_ms.saturating_sub(PERIOD_MS_DEFAULT));
    let from_ms = past_time(now_ms, "since", from_ms)?;
    let kept_ms = DISAGREEMENT_KEPT.as_millis() as u64;
    let oldest_ms = now_ms.saturating_sub(kept_ms).max(started_ms.min(now_ms));
    if to_ms < oldest_ms {
        return Err(Problem::too_old("the agreement at this time is not known", oldest_ms));
    }
    if from_ms > to_ms {
        return Err(Problem::invalid(
            "the period ends before it begins",
            "`since` is later than `at`",
            "use an earlier time for `since`",
        ));
    }
    Ok(Period { from_ms: from_ms.max(oldest_ms), to_ms })
}

impl Merge for Agreement {
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        Self::of_parts(parts, silent)
    }
}
