//! POST /v1/cluster/join-token: creates a join token. It is shown only once.
//! DELETE /v1/cluster/join-token/{id}: revokes a join token.

use crate::{
    op::too_many_tokens,
    operation::{Context, HttpRequest, Next, Plan, Step, json, written},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{JoinTokenOptions, NewJoinToken, rfc3339};
use base::{Duration, Engine};
use edge::{Right, ask};
use membership::JoinToken;

/// Default validity of a join token.
const TTL_DEFAULT: Duration = Duration::from_secs(24 * 3_600);

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let options: JoinTokenOptions =
        if request.body.is_empty() { JoinTokenOptions::default() } else { request.json()? };
    let ttl = options.ttl_s.map_or(TTL_DEFAULT, Duration::from_secs);
    if ttl == Duration::ZERO {
        return Err(Problem::invalid(
            "no token was created",
            "`ttl_s` is 0, so the token would expire at once",
            "use a time in seconds, or leave it out",
        ));
    }
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), move |_| {
        Step::ask(ask::cluster::MakeToken { ttl, reusable: options.reusable }, move |cx, token| {
            describe(cx, &token.ok_or_else(too_many_tokens)?, ttl)
        })
    }))
}

pub(crate) fn parse_revoke(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let id = request.segment(0);
    let token = id.parse().map_err(|()| {
        Problem::invalid(
            format!("`{id}` is not the id of a join token"),
            "it must be 16 hexadecimal digits",
            "`trine cluster join-token list` lists the valid ones",
        )
    })?;
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), move |_| {
        Step::ask(ask::cluster::EndToken { id: token }, |_, ()| written(true))
    }))
}

fn describe(cx: &Context<'_>, token: &JoinToken, ttl: Duration) -> Next {
    let view = cx.views.cluster();
    // Prefer the expiry that the cluster plane has stored, if the view already shows it.
    let stored = view.as_ref().and_then(|view| view.tokens.get(&token.id));
    let expires_at = rfc3339(stored.map_or_else(|| cx.now.after(ttl).unix_ms, |it| it.expires_ms));
    let token = token.text();
    // The token is passed in a file, because all users of a machine can see the arguments of its
    // processes.
    let join = view.map(|view| {
        let at = view.me.address.as_str();
        let engine = match view.me.engine {
            Engine::Raft => String::new(),
            engine => format!(" --consensus {engine}"),
        };
        format!("(umask 077; echo {token} > join-token) && trine server{engine} --join {at} --token-file join-token")
    });
    json(&NewJoinToken { token, expires_at, join })
}
