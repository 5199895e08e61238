//! POST /v1/login: returns a token for a user name and password.

use crate::{
    operation::{Api, Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::Denial;
use api_types::{Credentials, Token, rfc3339};
use base::Duration;
use edge::{IdentityError, PasswordCheck, PasswordRefusal, Right, Then, VerifiedUser};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let Credentials { username: user, password } =
        request.secret_json("{\"username\": …, \"password\": …}")?;
    Ok(Plan::new(Right::Everyone, move |cx| {
        check(cx, user, &password, wrong_password, |cx, VerifiedUser { name, access }| {
            json(&new_token(cx, &access, name)?)
        })
    }))
}

/// Continues if the password is that of the user. Otherwise fails with the problem from `wrong`.
pub(crate) fn check(
    cx: &Context<'_>,
    user: Arc<str>,
    password: &str,
    wrong: fn() -> Problem,
    then: impl Then<Api, VerifiedUser>,
) -> Next {
    let check = PasswordCheck::new(cx.views, Arc::clone(cx.address), &user, password);
    Step::check_password(&mut cx.clone(), check, move |cx, result| match result {
        Ok(verified) => then(cx, verified),
        Err(PasswordRefusal::Wrong) => Err(wrong().denied(Denial::WrongPassword, user)),
        Err(PasswordRefusal::TooManyFailures(wait)) => Err(too_many_failures(&user, wait)),
        Err(PasswordRefusal::External(error)) => Err(external_problem(error, &user)),
    })
}

fn wrong_password() -> Problem {
    Problem::new(
        401,
        "wrong-password",
        "not logged in",
        "the user does not exist, or the password is wrong",
        "check user name and password; passwords are case-sensitive",
    )
}

/// Problem of a login through an identity provider. `user` is empty if it is not known.
pub(crate) fn external_problem(error: IdentityError, user: &str) -> Problem {
    let why = error.to_string();
    if error == IdentityError::Unavailable {
        let next = "try again, or log in as a local user; the server's log has the cause";
        return Problem::new(503, "provider-unavailable", "not logged in", why, next)
            .denied(error.denial(), user);
    }
    let next = "log in again, or ask an administrator";
    Problem::new(403, "login-refused", "not logged in", why, next).denied(error.denial(), user)
}

/// Problem if a password was not checked, because too many others were wrong.
fn too_many_failures(user: &Arc<str>, retry_after: Duration) -> Problem {
    Problem::limit(
        "the password was not checked",
        "there were too many failed logins",
        format!("wait {} s", retry_after.as_secs().max(1)),
    )
    .denied(Denial::TooManyFailures, Arc::clone(user))
}

/// `access` is the view from before the check of the password, as `View::issue` requires.
pub(crate) fn new_token(
    cx: &Context<'_>,
    access: &access::View,
    username: Arc<str>,
) -> Result<Token, Problem> {
    cx.logged_in.set(Some(Arc::clone(&username)));
    let nonce = edge::login_nonce(cx.facts.connection, cx.now);
    let issued = access.issue(&username, cx.now.unix_ms, cx.facts.session_lifetime, &nonce);
    let token = issued.ok_or_else(|| {
        Problem::new(
            503,
            "starting",
            "no token could be issued",
            "this node has no key for tokens yet",
            "try again in a moment",
        )
    })?;
    let expires_at = rfc3339(cx.now.after(cx.facts.session_lifetime).unix_ms);
    Ok(Token { token, username, expires_at })
}
