//! PUT /v1/users/{name}: creates a user, or sets its password.
//! DELETE /v1/users/{name}: removes a user.

use super::account_change::{self, hash};
use crate::{
    operation::{Context, HttpRequest, Next, Plan, Step},
    problem::Problem,
};
use access::{Action, Change, Resource};
use api_types::UserUpdate;
use base::{Consistency, Demand};
use edge::{Object, Password, Right};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let UserUpdate { password, password_hash, keep_tokens } =
        request.secret_json("{\"password\": …}")?;
    let credential = match (password, password_hash) {
        (Some(password), None) => Credential::Password(Password(password)),
        (None, Some(hash)) => Credential::Hash(hash),
        _ => {
            return Err(Problem::invalid(
                "nothing was changed",
                "the body needs either `password` or `password_hash`",
                "send one of them",
            ));
        }
    };
    let name: Arc<str> = request.segment(0).into();
    request.if_none_match(Object::User(Arc::clone(&name)))?;
    request.if_match(Object::User(Arc::clone(&name)))?;
    let right = Right::To(Action::Write, Resource::Accounts);
    // The view tells whether to create or to change the user, so it must be current.
    Ok(Plan::new(right, move |cx| put(cx, name, credential, keep_tokens))
        .with_consistency(Demand::Prefer(Consistency::Linearizable)))
}

pub(crate) fn parse_delete(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name: Arc<str> = request.segment(0).into();
    request.if_match(Object::User(Arc::clone(&name)))?;
    let missing =
        Problem::not_found(format!("there is no user {name}"), "`trine user list` lists all users");
    Ok(account_change::remove(Change::RemoveUser { name }, missing))
}

fn put(cx: &Context<'_>, name: Arc<str>, credential: Credential, keeps_tokens: bool) -> Next {
    // See `Change::ChangePassword`.
    let authorized_at = (cx.principal.name() == &*name).then(|| cx.views.access().revision);
    let change = move |cx: &Context<'_>, name, password_hash| {
        account_change::apply(if cx.views.access().users.contains_key(&name) {
            Change::ChangePassword { name, password_hash, keeps_tokens, authorized_at }
        } else {
            Change::CreateUser { name, password_hash }
        })
    };
    match credential {
        Credential::Hash(hash) => change(cx, name, hash),
        Credential::Password(password) => {
            account_change::check_new(cx, &password)?;
            Step::ask(hash(cx, &name, password), move |cx, hash| change(cx, name, hash))
        }
    }
}

/// New password of a user.
enum Credential {
    Password(Password),
    /// bcrypt hash. The access plane validates it.
    Hash(Arc<str>),
}
