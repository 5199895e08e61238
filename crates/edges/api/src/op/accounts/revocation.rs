//! POST /v1/logout: revokes the token of the request.
//! GET /v1/access-revision: how far a node has applied the changes of users and permissions.

use super::account_change;
use crate::{
    all_nodes,
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::{Change, VerifiedLogin};
use api_types::{AccessRevision, RevocationResult};
use base::{Consistency, Demand};
use edge::{NodeResponse, Right};

pub(crate) fn logout(_: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(Plan::new(Right::Everyone, |cx| {
        match cx.token.and_then(|token| cx.views.access().verify_login(token, cx.now.unix_ms).ok())
        {
            Some(VerifiedLogin { authorization, session: Some(session) }) => {
                account_change::apply(Change::EndSession { name: authorization.user, session })
            }
            Some(_) => Err(Problem::invalid(
                "nothing was revoked",
                "an API token has no session",
                "revoke it with `trine token revoke`",
            )),
            // The listener requires no login.
            None => json(&RevocationResult { changed: false, unconfirmed: Vec::new() }),
        }
    }))
}

pub(crate) fn access_revision(_: &mut HttpRequest) -> Result<Plan, Problem> {
    let plan = Plan::new(Right::Everyone, |cx| {
        json(&AccessRevision { revision: cx.views.access().revision.0 })
    });
    Ok(plan.with_consistency(Demand::Prefer(Consistency::Linearizable)))
}

/// Responds to a revocation that this node has applied, once the other nodes have answered or timed
/// out. The client cannot ask them itself, because its own token may have ended.
pub(crate) fn confirm(cx: &Context<'_>) -> Next {
    let me = cx.facts.connection.node;
    let cluster = cx.views.cluster();
    let members = cluster.iter().flat_map(|view| &view.members).map(|member| member.node);
    let mut others: Vec<_> = members.filter(|node| *node != me).collect();
    if others.is_empty() {
        return json(&RevocationResult { changed: true, unconfirmed: Vec::new() });
    }
    let revision = cx.views.access().revision.0;
    let has_applied = move |response: &NodeResponse| {
        serde_json::from_str::<AccessRevision>(&response.body)
            .is_ok_and(|it| it.revision >= revision)
    };
    let request = all_nodes::request(cx.principal, cx.quota_owner(), "/v1/access-revision".into());
    // The change is committed, so a failure of this query must not look like its own.
    Step::try_ask(request, move |cx, responses| {
        let answers = responses.map(|it| it.found).unwrap_or_default();
        others.retain(|node| {
            !answers.iter().any(|(other, response)| other == node && has_applied(response))
        });
        json(&RevocationResult { changed: true, unconfirmed: cx.names().of_all(&others) })
    })
}
