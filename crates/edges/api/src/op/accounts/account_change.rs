//! Common parts of the operations that change users, roles and permissions.

use crate::op::access_outcome;
use crate::{
    operation::{Context, HttpResponse, Next, Operation, Plan, Right},
    problem::Problem,
};
use access::{Action, Change, Outcome, Resource};
use api_types::WriteResult;
use edge::{HostRequest, Password};

/// Sends one change to the access plane.
#[derive(Debug)]
struct AccountChange {
    change: Change,
    /// Error to return if the change has no effect. `None` if a change without effect counts as a success.
    unchanged: Option<Problem>,
}

/// Plan for a change that adds something. It also succeeds if the item already exists.
pub(crate) fn add(change: Change) -> Plan {
    let right = Right::To(Action::Write, Resource::Accounts);
    Plan::new(right, AccountChange { change, unchanged: None })
}

/// Plan for a removal. It fails with `missing` if there is nothing to remove.
pub(crate) fn remove(change: Change, missing: Problem) -> Plan {
    let right = Right::To(Action::Write, Resource::Accounts);
    Plan::new(right, AccountChange { change, unchanged: Some(missing) })
}

impl Operation for AccountChange {
    fn resume(&mut self, _cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            return Ok(request(self.change.clone()));
        }
        match access_outcome(reply)? {
            Outcome::Unchanged if self.unchanged.is_some() => {
                Err(self.unchanged.take().expect("checked in the pattern"))
            }
            outcome => respond(&outcome),
        }
    }
}

pub(crate) fn request(change: Change) -> Next {
    Next::Request(edge::Request::Access(access::Request::Change(change)))
}

/// Asks the host to hash a new password. Fails if the password is too short or too long.
pub(crate) fn hash(cx: &Context<'_>, user: &str, password: &Password) -> Result<Next, Problem> {
    match access::check_new_password(&password.0, cx.facts.password_chars_min) {
        Ok(()) => {
            let request =
                HostRequest::hash(password.clone(), cx.views.access().password_hash(user));
            Ok(Next::Request(request.into()))
        }
        Err(why) => Err(Problem::invalid("nothing was changed", why, "use another password")),
    }
}

/// Response to a change of users, roles or permissions.
pub(crate) fn respond(outcome: &Outcome) -> Result<Next, Problem> {
    let changed = match outcome {
        Outcome::Changed => true,
        Outcome::Unchanged => false,
        Outcome::Exists(what) => {
            return Err(Problem::conflict(
                "nothing was changed",
                format!("another client created this {what} at the same moment"),
                "try again if needed",
            ));
        }
        Outcome::Unknown("role") => {
            return Err(Problem::not_found(
                "there is no such role",
                "give the role to a user first: `trine role grant ROLE USER`",
            ));
        }
        Outcome::Unknown(what) => {
            return Err(Problem::not_found(
                format!("there is no such {what}"),
                "`trine user list` lists all users",
            ));
        }
        Outcome::Conflict => {
            return Err(Problem::conflict(
                "nothing was changed",
                "another client changed this user at the same moment",
                "try again if needed",
            ));
        }
        Outcome::LastAdministrator => {
            return Err(Problem::conflict(
                "nothing was changed",
                "there must always be an administrator",
                "make another user an administrator first: `trine role grant ROLE_ADMIN USER`",
            ));
        }
        Outcome::Full { what, limit } => {
            return Err(Problem::limit(
                "nothing was changed",
                format!("there are {limit} {what} already"),
                "remove some that are no longer used",
            ));
        }
    };
    Ok(HttpResponse::json(&WriteResult { revision: None, changed }))
}
