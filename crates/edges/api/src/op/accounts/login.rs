//! POST /v1/login: returns a token for a user name and password.

use crate::{
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Denial, TOKEN_TTL};
use api_types::{Credentials, Token, rfc3339};
use base::Duration;
use edge::{Password, PasswordCheck, PasswordStep};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let credentials: Credentials = request.secret_json("{\"username\": …, \"password\": …}")?;
    let login =
        Login { user: credentials.username, password: Password(credentials.password), check: None };
    Ok(Plan::new(Right::Everyone, login))
}

#[derive(Debug)]
struct Login {
    user: Arc<str>,
    password: Password,
    check: Option<PasswordCheck>,
}

impl Operation for Login {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let access = cx.views.access();
        let result = match (&mut self.check, reply) {
            (Some(check), Some(reply)) => check.resume(cx.views, reply),
            (_, _) => {
                let address = Arc::clone(cx.address);
                let check = PasswordCheck::new(cx.views, address, &self.user, &self.password.0);
                match check {
                    Some(check) => self.check.insert(check).begin(cx.views),
                    None => PasswordStep::Wrong,
                }
            }
        };
        match result {
            PasswordStep::Ask(request) => Ok(Next::Request(request)),
            PasswordStep::Right(user) => token(cx, &access, user),
            PasswordStep::Wrong => Err(self.wrong_password()),
            PasswordStep::TooManyFailures { retry_after } => {
                Err(too_many_failures(&self.user, retry_after))
            }
            PasswordStep::Failed(reply) => unexpected_reply(&Some(reply)),
        }
    }
}

impl Login {
    fn wrong_password(&self) -> Problem {
        let problem = Problem::new(
            401,
            "wrong-password",
            "not logged in",
            "the user does not exist, or the password is wrong",
            "check user name and password; passwords are case-sensitive",
        );
        problem.denied(Denial::WrongPassword, self.user.clone())
    }
}

/// Problem if a password was not checked, because too many others were wrong.
pub(crate) fn too_many_failures(user: &Arc<str>, retry_after: Duration) -> Problem {
    Problem::limit(
        "the password was not checked",
        "there were too many failed logins",
        format!("wait {} s", retry_after.as_secs().max(1)),
    )
    .denied(Denial::TooManyFailures, Arc::clone(user))
}

/// `access` is the view from before the check of the password, as `View::issue` requires.
fn token(cx: &Context<'_>, access: &access::View, username: Arc<str>) -> Result<Next, Problem> {
    let issued = access.issue(&username, cx.now.unix_ms, TOKEN_TTL);
    let token = issued.ok_or_else(|| {
        Problem::new(
            503,
            "starting",
            "no token could be issued",
            "this node has no key for tokens yet",
            "try again in a moment",
        )
    })?;
    let expires_at = rfc3339(cx.now.after(TOKEN_TTL).unix_ms);
    Ok(HttpResponse::json(&Token { token, username, expires_at }))
}
