//! Exchanges a password for a token: `POST /v1/auth/login`, `/v1/auth/users/login`, `/v3/auth/user/login`. A token
//! sent with the request is ignored.

use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, fail},
    wire::{
        error::{ApiError, ErrorFormat},
        form::Form,
        login_errors::login_error,
        response::{self, Response},
    },
};
use base::Duration;
use edge::{Login, Password, PasswordCheck, PasswordStep};
use serde::Serialize;

pub(crate) const TOKEN_TTL: Duration = Duration::from_secs(18_000);
/// Token that Nacos issues if no login is required.
const NO_TOKEN_NEEDED: &str = "AUTH_DISABLED";

#[derive(Debug)]
pub(crate) struct LogIn {
    user: String,
    password: Password,
    check: Option<PasswordCheck>,
}

impl LogIn {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        let user = form.get("username").unwrap_or_default().to_owned();
        let password = Password(form.get("password").unwrap_or_default().to_owned());
        Ok(Self { user, password, check: None }.into())
    }

    pub(crate) fn user(&self) -> &str {
        &self.user
    }

    /// `access` is the view from before the step, as `View::issue` requires.
    fn continue_after_check(
        &self,
        context: &Context<'_>,
        access: &access::View,
        step: PasswordStep,
    ) -> Step {
        match step {
            PasswordStep::Ask(request) => Step::Request(request),
            PasswordStep::Right(_) => {
                match access.issue(&self.user, context.now.unix_ms, TOKEN_TTL) {
                    Some(token) => self.token_response(&token, access.is_administrator(&self.user)),
                    None => {
                        Step::Fail(ApiError { format: ErrorFormat::Plain, ..ApiError::starting() })
                    }
                }
            }
            PasswordStep::Failed(reply) => Step::Fail(login_error(PasswordStep::Failed(reply))),
            // If no login is required, everyone has all rights, so a wrong password is accepted as well.
            _ if context.facts.login == Login::Open => self.token_response(NO_TOKEN_NEEDED, true),
            // Returns a placeholder token although the login failed, because some SDKs do not start
            // without a token. A client that later uses this token is recorded as having no valid
            // login.
            _ if context.facts.login == Login::Warn => self.token_response(NO_TOKEN_NEEDED, false),
            failed => Step::Fail(ApiError { format: ErrorFormat::Plain, ..login_error(failed) }),
        }
    }

    fn token_response(&self, token: &str, global_admin: bool) -> Step {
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
            token_ttl: TOKEN_TTL.as_secs(),
            global_admin,
            username: &self.user,
        }) else {
            unreachable!("`Response::json` is an HTTP response")
        };
        response::add_header(&mut response, "authorization", &format!("Bearer {token}"));
        response::add_header(&mut response, "cache-control", "no-store");
        Step::Respond(Response::Http(response))
    }
}

impl Operate for LogIn {
    fn requirement(&self) -> Requirement {
        Requirement::Ready
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let access = context.views.access();
        let address = context.address().into();
        let check = PasswordCheck::new(context.views, address, &self.user, &self.password.0);
        let step = match check {
            Some(check) => self.check.insert(check).begin(context.views),
            None => PasswordStep::Wrong,
        };
        self.continue_after_check(context, &access, step)
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        let Event::Reply(reply) = event else { return fail(event) };
        let check = self.check.as_mut().expect("only the check sends requests");
        let access = context.views.access();
        let step = check.resume(context.views, reply);
        self.continue_after_check(context, &access, step)
    }
}
