//! PUT /v1/me/password: changes the password of the user who sends the request and knows the old one.

use super::{
    account_change::{hash, request, respond},
    login::too_many_failures,
};
use crate::op::access_outcome;
use crate::{
    operation::{Context, HttpRequest, Next, Operation, Plan, Right, unexpected_reply},
    problem::Problem,
};
use access::{Change, Denial, Principal};
use api_types::PasswordChange;
use base::Revision;
use edge::{HostReply, Password, PasswordCheck, PasswordStep, Reply};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let PasswordChange { old_password, new_password, keep_tokens } =
        request.secret_json("{\"old_password\": …, \"new_password\": …}")?;
    let (old, new) = (Password(old_password), Password(new_password));
    let change = PasswordPut { old, new, keep_tokens, authorized_at: None, check: None };
    Ok(Plan::new(Right::Everyone, change))
}

#[derive(Debug)]
struct PasswordPut {
    old: Password,
    new: Password,
    keep_tokens: bool,
    /// See `Change::ChangePassword`.
    authorized_at: Option<Revision>,
    check: Option<PasswordCheck>,
}

impl Operation for PasswordPut {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<Reply>) -> Result<Next, Problem> {
        let Principal::User(name) = cx.principal else {
            return Err(Problem::conflict(
                "no password was changed",
                "the request has no user, because this server requires no login",
                "log in first, or use `trine user put NAME`",
            ));
        };
        match reply {
            None => {
                // Only validates the new password, so that an unsuitable one is reported before the
                // old one is checked. The returned hash request is discarded.
                hash(cx, name, &self.new)?;
                self.authorized_at = Some(cx.views.access().revision);
                let address = Arc::clone(cx.address);
                let step = match PasswordCheck::new(cx.views, address, name, &self.old.0) {
                    Some(check) => self.check.insert(check).begin(cx.views),
                    None => PasswordStep::Wrong,
                };
                self.after_check(cx, name, step)
            }
            Some(Reply::Host(HostReply::Hashed(password_hash))) => {
                Ok(request(Change::ChangePassword {
                    name: Arc::clone(name),
                    password_hash,
                    keeps_tokens: self.keep_tokens,
                    authorized_at: self.authorized_at,
                }))
            }
            Some(Reply::Access(access::Reply::Outcome(_) | access::Reply::Refused(_))) => {
                respond(&access_outcome(reply)?)
            }
            Some(reply) => {
                let check = self.check.as_mut().expect("only the check sends other requests");
                let step = check.resume(cx.views, reply);
                self.after_check(cx, name, step)
            }
        }
    }
}

impl PasswordPut {
    fn after_check(
        &self,
        cx: &Context<'_>,
        name: &Arc<str>,
        step: PasswordStep,
    ) -> Result<Next, Problem> {
        match step {
            PasswordStep::Ask(request) => Ok(Next::Request(request)),
            PasswordStep::Right(_) => hash(cx, name, &self.new),
            // The status is not 401, because clients would take that for an expired token.
            PasswordStep::Wrong => Err(Problem::new(
                403,
                "wrong-password",
                "the password was not changed",
                "the old password is wrong",
                "passwords are case-sensitive; an administrator can set a new one",
            )
            .denied(Denial::WrongPassword, Arc::clone(name))),
            PasswordStep::TooManyFailures { retry_after } => {
                Err(too_many_failures(name, retry_after))
            }
            PasswordStep::Failed(reply) => unexpected_reply(&Some(reply)),
        }
    }
}
