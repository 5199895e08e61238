//! Common parts of the operations that change users, roles and permissions.

use super::revocation;
use crate::{
    operation::{Context, Next, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Change, Outcome, Resource};
use api_types::WriteResult;
use edge::{Password, Right, ask};

/// Plan for a change that adds something. It also succeeds if the item already exists.
pub(crate) fn add(change: Change) -> Plan {
    Plan::new(Right::To(Action::Write, Resource::Accounts), |_| apply(change))
}

/// Plan for a removal. It fails with `missing` if there is nothing to remove.
pub(crate) fn remove(change: Change, missing: Problem) -> Plan {
    Plan::new(Right::To(Action::Write, Resource::Accounts), |_| {
        Step::ask(ask::access::Change { change }, |cx, outcome| match outcome {
            Outcome::Changed => revocation::confirm(cx),
            Outcome::Unchanged => Err(missing),
            outcome => respond(&outcome),
        })
    })
}

pub(crate) fn apply(change: Change) -> Next {
    let is_revocation = change.is_revocation();
    Step::ask(ask::access::Change { change }, move |cx, outcome| match outcome {
        Outcome::Changed if is_revocation => revocation::confirm(cx),
        outcome => respond(&outcome),
    })
}

/// Fails if a new password is too short or too long.
pub(crate) fn check_new(cx: &Context<'_>, password: &Password) -> Result<(), Problem> {
    access::check_new_password(&password.0, cx.facts.password_chars_min)
        .map_err(|why| Problem::invalid("nothing was changed", why, "use another password"))
}

/// Request for the hash of a user's new password.
pub(crate) fn hash(cx: &Context<'_>, user: &str, password: Password) -> ask::host::Hash {
    ask::host::Hash { password, current: cx.views.access().password_hash(user).map(Into::into) }
}

/// Response to a change of users, roles or permissions.
pub(crate) fn respond(outcome: &Outcome) -> Next {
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
        Outcome::Protected => {
            return Err(Problem::new(
                403,
                "protected",
                "the namespace was not removed",
                "it is a protected namespace",
                "give a reason with `--reason` (`reason=`)",
            ));
        }
        Outcome::NotLocal => {
            return Err(Problem::conflict(
                "nothing was changed",
                "an identity provider manages this user's password and roles",
                "change the password or the groups at the provider",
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
    json(&WriteResult { revision: None, changed })
}
