//! GET /v1/cluster/members: returns the members, as this node knows them. With `clients=true`, each
//! member also reports the number of its clients.

use crate::{
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::Cluster;
use edge::{Right, ask};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let clients = request.params.take_as("clients", "`true` or `false`")?.unwrap_or(false);
    Ok(Plan::new(Right::To(Action::Read, Resource::Server), move |_| {
        Step::ask(ask::Status {}, move |cx, status| {
            if !clients {
                return list(cx, &status, &[]);
            }
            let count = ask::CountClients { by: cx.quota_owner() };
            Step::ask(count, move |cx, counts| list(cx, &status, &counts.found))
        })
    }))
}

/// `status` has the lags of the members, which the views do not contain.
fn list(cx: &Context<'_>, status: &edge::Status, counts: &[membership::ClientCount]) -> Next {
    json(&Cluster::of(cx.views.cluster().as_deref()).with_clients(counts).with_lags(status))
}
