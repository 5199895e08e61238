//! GET, POST /v1/tokens: lists the API tokens, or creates one.
//! DELETE /v1/tokens/{name}: revokes an API token.

use super::{account_change, user_list::parse_list};
use crate::{
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Change, Outcome, Principal, Resource};
use api_types::{ApiToken, ApiTokenOptions, List, NewApiToken, rfc3339};
use edge::{Object, Right, Version, ask};
use std::sync::Arc;

/// Longest lifetime of a token that expires: ten years.
const TTL_S_MAX: u64 = 3650 * 86_400;

pub(crate) fn list(request: &mut HttpRequest) -> Result<Plan, Problem> {
    parse_list(request, |access, contains, (offset, limit)| {
        let tokens = || access.api_tokens().filter(|(name, ..)| contains.is_in(name));
        let items = tokens().skip(offset).take(limit).map(|(name, role, token)| ApiToken {
            name: name.into(),
            role: role.cloned(),
            created_at: rfc3339(token.created_ms),
            expires_at: token.expires_ms.map(rfc3339),
            etag: Version::of_api_token(access, name).to_string(),
        });
        json(&List { count: tokens().count(), offset, items: items.collect() })
    })
}

pub(crate) fn create(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let options: ApiTokenOptions = request.json()?;
    if options.ttl_s.is_some_and(|ttl_s| !(1..=TTL_S_MAX).contains(&ttl_s)) {
        return Err(Problem::invalid(
            "no token was created",
            "its lifetime must be between one second and ten years",
            "choose another lifetime, or omit it for a token that never expires",
        ));
    }
    request.if_none_match(Object::ApiToken(Arc::clone(&options.name)))?;
    Ok(Plan::new(Right::To(Action::Write, Resource::Accounts), |_| {
        Step::ask(ask::host::NewId {}, |cx, secret| store(cx, options, &secret))
    }))
}

fn store(cx: &Context<'_>, options: ApiTokenOptions, secret: &str) -> Next {
    let ApiTokenOptions { name, role, ttl_s } = options;
    let expires_ms = ttl_s.map(|ttl_s| cx.now.unix_ms + ttl_s * 1000);
    let (text, token) = access::ApiToken::generate(&name, secret, cx.now.unix_ms, expires_ms);
    let creator = match &cx.principal {
        Principal::User(user) => Some(Arc::clone(user)),
        Principal::Anonymous | Principal::Open | Principal::Guest => None,
    };
    let change = Change::CreateApiToken { name: Arc::clone(&name), role, token, creator };
    Step::ask(ask::access::Change { change }, move |_, outcome| match outcome {
        Outcome::Changed => {
            json(&NewApiToken { name, token: text, expires_at: expires_ms.map(rfc3339) })
        }
        Outcome::Exists(_) => Err(Problem::conflict(
            "no token was created",
            format!("there is already a token named {name}"),
            "choose another name, or revoke that token first",
        )),
        outcome => account_change::respond(&outcome),
    })
}

pub(crate) fn revoke(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name: Arc<str> = request.segment(0).into();
    // The audit log records the name of a failed request, too. This one could be a whole token that
    // is still valid.
    if name.contains('.') {
        return Err(Problem::invalid(
            "no token was revoked",
            "this is not the name of a token, because it contains a dot",
            "pass only the name: `deploy` for the token `trine_deploy.SECRET`",
        ));
    }
    request.if_match(Object::ApiToken(Arc::clone(&name)))?;
    let missing = Problem::not_found(
        format!("there is no token {name}"),
        "`trine token list` lists all tokens",
    );
    Ok(account_change::remove(Change::RevokeApiToken { name }, missing))
}
