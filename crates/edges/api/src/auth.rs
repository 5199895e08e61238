//! Authentication and authorization.

use crate::{ConsoleFacts, problem::Problem, route::TokenRule};
use access::{Action, Authorization, Denial, Principal};
use base::Now;
use edge::{Login, NotAdmitted, Right, Views};
use http::{HeaderMap, header::AUTHORIZATION};
use std::sync::Arc;

const LOGIN_ADVICE: &str =
    "`trine login`, or POST /v1/login and send the token as `Authorization: Bearer …`";

/// Reads the token from the request headers.
fn token(headers: &HeaderMap) -> Result<Option<Arc<str>>, Problem> {
    let Some(value) = headers.get(AUTHORIZATION) else { return Ok(None) };
    let bearer = value.to_str().ok().and_then(|text| text.split_once(' '));
    match bearer {
        Some((scheme, token)) if scheme.eq_ignore_ascii_case("bearer") => {
            Ok(Some(token.trim().into()))
        }
        _ => {
            let why = "the header Authorization must be `Bearer TOKEN`";
            Err(unauthenticated(Denial::TokenInvalid, why))
        }
    }
}

/// The client of a request.
pub(crate) struct Identity {
    pub(crate) principal: Principal,
    pub(crate) token: Option<Arc<str>>,
    pub(crate) authorization: Option<Authorization>,
}

impl Identity {
    pub(crate) fn without_token(principal: Principal) -> Self {
        Self { principal, token: None, authorization: None }
    }
}

/// Identifies the client of a request by its token.
pub(crate) fn identify(
    now: Now,
    facts: &ConsoleFacts,
    views: &dyn Views,
    rule: TokenRule,
    headers: &HeaderMap,
) -> Result<Identity, Problem> {
    if rule == TokenRule::Ignored {
        return Ok(Identity::without_token(Principal::Anonymous));
    }
    let token = token(headers)?;
    if token.is_none() && rule == TokenRule::Optional && facts.login != Login::Open {
        return Ok(Identity::without_token(Principal::Anonymous));
    }
    authenticate(now, facts, views, token)
}

/// Returns the user that a token identifies. If the listener requires no login, a missing or
/// invalid token yields `Principal::Open`.
pub(crate) fn authenticate(
    now: Now,
    facts: &ConsoleFacts,
    views: &dyn Views,
    token: Option<Arc<str>>,
) -> Result<Identity, Problem> {
    let user = token.as_ref().map(|token| views.access().verify_token(token, now.unix_ms));
    match (user, facts.login) {
        (Some(Ok(user)), _) => {
            Ok(Identity { principal: user.principal(), token, authorization: Some(user) })
        }
        (Some(Err(_)) | None, Login::Open) => {
            Ok(Identity { principal: Principal::Open, token, authorization: None })
        }
        (Some(Err(error)), Login::Required | Login::Warn) => {
            Err(unauthenticated(error.denial(), &error.to_string()))
        }
        (None, Login::Required | Login::Warn) => {
            Err(unauthenticated(Denial::NoCredential, "the request has no token"))
        }
    }
}

/// Checks that a user has a right.
pub(crate) fn authorize(
    views: &dyn Views,
    principal: &Principal,
    right: &Right,
) -> Result<(), Problem> {
    right.check(views, principal).map_err(|why| refusal(principal, &why))
}

pub(crate) fn refusal(principal: &Principal, why: &NotAdmitted) -> Problem {
    let (verb, denied) = match why {
        NotAdmitted::Token(error) => return unauthenticated(error.denial(), &error.to_string()),
        NotAdmitted::NotInLog(_) => return Problem::not_in_log(),
        NotAdmitted::BelowFloor(below) => return Problem::below_floor(below),
        NotAdmitted::Right(Action::Read, denied) => ("read", denied),
        NotAdmitted::Right(Action::Write, denied) => ("write", denied),
    };
    let next = "ask an administrator for the permission, or log in as another user";
    Problem::new(
        403,
        "forbidden",
        format!("no permission to {verb} this"),
        denied.to_string(),
        next,
    )
    .denied(Denial::NoRight, principal.name())
}

fn unauthenticated(denial: Denial, why: &str) -> Problem {
    Problem::new(401, "unauthenticated", "a login is required", why, LOGIN_ADVICE)
        .denied(denial, "")
}
