//! Exchanges a password for a token: `POST /v1/auth/login`, `/v1/auth/users/login`,
//! `/v3/auth/user/login`. A token sent with the request is ignored.

use crate::{
    operation::{Attempt, Context, Guard, Next, Operation, Step, respond},
    wire::{
        error::{ApiError, ErrorFormat},
        form::Form,
        login_errors::password_error,
        response::{self, Response},
    },
};
use base::Duration;
use edge::{Login, PasswordCheck, VerifiedUser};
use serde::Serialize;

/// Token that Nacos issues if no login is required.
const NO_TOKEN_NEEDED: &str = "AUTH_DISABLED";

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let [user, password] =
        ["username", "password"].map(|name| form.get(name).unwrap_or_default().to_owned());
    let attempt = Attempt::Login(user.clone());
    let operation = Operation::new(Guard::Ready, move |context| log_in(context, user, &password));
    Ok(operation.reported_as(attempt))
}

fn log_in(context: &mut Context<'_>, user: String, password: &str) -> Next {
    let check = PasswordCheck::new(context.views, context.address().into(), &user, password);
    Step::check_password(context, check, move |context, verified| {
        context.call.login = match (&verified, context.facts.login) {
            (Ok(verified), _) => Some(Ok(verified.name.clone())),
            (Err(refusal), Login::Warn) => password_error(*refusal).denial.map(Err),
            (Err(_), Login::Open | Login::Required) => None,
        };
        let ttl = context.facts.limits.session_lifetime;
        let error = match (verified, context.facts.login) {
            (Ok(VerifiedUser { name, access }), _) => {
                match access.issue(
                    &name,
                    context.now.unix_ms,
                    ttl,
                    &edge::login_nonce(context.facts.connection, context.now),
                ) {
                    Some(token) => {
                        return token_response(&name, &token, ttl, access.is_administrator(&name));
                    }
                    None => ApiError::starting(),
                }
            }
            // If no login is required, everyone has all rights, so a wrong password is accepted as
            // well.
            (Err(_), Login::Open) => return token_response(&user, NO_TOKEN_NEEDED, ttl, true),
            // Returns a placeholder token although the login failed, because some SDKs do not start
            // without a token. A client that later uses this token is recorded as having no valid
            // login.
            (Err(_), Login::Warn) => return token_response(&user, NO_TOKEN_NEEDED, ttl, false),
            (Err(refusal), Login::Required) => password_error(refusal),
        };
        Err(ApiError { format: ErrorFormat::Plain, ..error })
    })
}

fn token_response(username: &str, token: &str, ttl: Duration, global_admin: bool) -> Next {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct TokenResponse<'a> {
        access_token: &'a str,
        token_ttl: u64,
        global_admin: bool,
        username: &'a str,
    }
    let Response::Http(mut response) = Response::json(&TokenResponse {
        access_token: token,
        token_ttl: ttl.as_secs(),
        global_admin,
        username,
    }) else {
        unreachable!("`Response::json` is an HTTP response")
    };
    response::add_header(&mut response, "authorization", &format!("Bearer {token}"));
    response::add_header(&mut response, "cache-control", "no-store");
    respond(Response::Http(response))
}
