//! POST /v1/cluster/join-token: creates a join token. It is shown only once.
//! DELETE /v1/cluster/join-token/{id}: revokes a join token.

use crate::op::{cluster_reply, too_many_tokens};
use crate::{
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{JoinTokenOptions, NewJoinToken, WriteResult, rfc3339};
use base::Duration;
use membership::{Outcome, TokenId};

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
    Ok(Plan::new(
        Right::To(Action::Write, Resource::Server),
        CreateJoinToken { ttl, reusable: options.reusable },
    ))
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
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), RevokeJoinToken { token }))
}

#[derive(Debug)]
struct CreateJoinToken {
    ttl: Duration,
    reusable: bool,
}

impl Operation for CreateJoinToken {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let Self { ttl, reusable } = *self;
            return Ok(Next::Request(edge::Request::Cluster(membership::Request::MakeToken {
                ttl,
                reusable,
            })));
        }
        match cluster_reply(cx, reply)? {
            membership::Reply::Outcome(Outcome::Token(token)) => {
                let view = cx.views.cluster();
                // Prefer the expiry that the cluster plane has stored, if the view already shows it.
                let expires_ms = view
                    .as_ref()
                    .and_then(|view| view.tokens.get(&token.id))
                    .map_or_else(|| self.expires_ms(cx), |token| token.expires_ms);
                let address = view.map(|view| view.me.address.as_str().to_owned());
                let token = token.text();
                // The token is passed in a file, because all users of a machine can see the arguments of its processes.
                let join = address.map(|at| {
                    format!(
                        "(umask 077; echo {token} > join-token) && \
                         trine server --join {at} --token-file join-token"
                    )
                });
                Ok(HttpResponse::json(&NewJoinToken {
                    token,
                    expires_at: rfc3339(expires_ms),
                    join,
                }))
            }
            membership::Reply::Outcome(Outcome::TooManyTokens) => Err(too_many_tokens()),
            other => unexpected_reply(&Some(edge::Reply::Cluster(other))),
        }
    }
}

impl CreateJoinToken {
    fn expires_ms(&self, cx: &Context<'_>) -> u64 {
        let ttl_ms = u64::try_from(self.ttl.as_millis()).unwrap_or(u64::MAX);
        cx.now.unix_ms.saturating_add(ttl_ms)
    }
}

#[derive(Debug)]
struct RevokeJoinToken {
    token: TokenId,
}

impl Operation for RevokeJoinToken {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            return Ok(Next::Request(edge::Request::Cluster(membership::Request::EndToken(
                self.token,
            ))));
        }
        match cluster_reply(cx, reply)? {
            membership::Reply::Outcome(Outcome::Done) => {
                Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }))
            }
            other => unexpected_reply(&Some(edge::Reply::Cluster(other))),
        }
    }
}
