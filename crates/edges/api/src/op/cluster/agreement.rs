//! GET /v1/cluster/agreement: returns the periods in which the nodes listed different instances.

use crate::{
    all_nodes::{AllNodes, Merge},
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    past::{PERIOD_MS_DEFAULT, own_start_ms, past_time},
    problem::Problem,
};
use api_types::{Agreement, Period};
use edge::DISAGREEMENT_KEPT;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (since_ms, at_ms) = (request.params.time("since")?, request.params.time("at")?);
    // Every user may read this: it names no service, and shows whether the service lists can be trusted.
    let right = Right::Everyone;
    Ok(match request.all_nodes() {
        Some(uri) => Plan::new(right, AllNodes::<Agreement>::new(uri)),
        None => Plan::new(right, OwnAgreement { since_ms, at_ms }),
    })
}

/// Agreement of this node with each other node.
#[derive(Debug)]
struct OwnAgreement {
    since_ms: Option<u64>,
    at_ms: Option<u64>,
}

impl OwnAgreement {
    /// The requested period, limited to the time for which this node has records. Records begin at
    /// the node's start, and are kept for `DISAGREEMENT_KEPT`.
    fn period(&self, now_ms: u64, started_ms: u64) -> Result<Period, Problem> {
        let to_ms = past_time(now_ms, "at", self.at_ms.unwrap_or(now_ms))?;
        let from_ms = self.since_ms.unwrap_or(to_ms.saturating_sub(PERIOD_MS_DEFAULT));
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
}

impl Operation for OwnAgreement {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match reply {
            None => Ok(Next::Request(edge::Request::Agreement)),
            Some(edge::Reply::Agreement(peers)) => {
                let started_ms = own_start_ms(cx.views).unwrap_or_default();
                let period = self.period(cx.now.unix_ms, started_ms)?;
                let agreement =
                    Agreement::of_node(cx.facts.connection.node, &peers, period, &cx.names());
                Ok(HttpResponse::json(&agreement))
            }
            other => unexpected_reply(&other),
        }
    }
}

impl Merge for Agreement {
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        Self::of_parts(parts, silent)
    }
}
