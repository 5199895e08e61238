//! PUT /v1/me/password: changes the password of the user who sends the request and knows the old
//! one.

use super::{
    account_change::{apply, check_new, hash},
    login::check,
};
use crate::{
    operation::{Context, HttpRequest, Next, Plan, Step},
    problem::Problem,
};
use access::{Change, Principal};
use api_types::PasswordChange;
use edge::{Password, Right};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let change = request.secret_json("{\"old_password\": …, \"new_password\": …}")?;
    Ok(Plan::new(Right::Everyone, |cx| change_password(cx, change)))
}

fn change_password(cx: &Context<'_>, change: PasswordChange) -> Next {
    let Principal::User(user) = cx.principal else {
        return Err(Problem::conflict(
            "no password was changed",
            "the request has no user, because this server requires no login",
            "log in first, or use `trine user put NAME`",
        ));
    };
    let (new, keeps_tokens) = (Password(change.new_password), change.keep_tokens);
    check_new(cx, &new)?;
    let authorized_at = Some(cx.views.access().revision);
    check(cx, Arc::clone(user), &change.old_password, wrong_password, move |cx, user| {
        Step::ask(hash(cx, &user.name, new), move |_, password_hash| {
            apply(Change::ChangePassword {
                name: user.name,
                password_hash,
                keeps_tokens,
                authorized_at,
            })
        })
    })
}

/// The status is not 401, because clients would take that for an expired token.
fn wrong_password() -> Problem {
    Problem::new(
        403,
        "wrong-password",
        "the password was not changed",
        "the old password is wrong",
        "passwords are case-sensitive; an administrator can set a new one",
    )
}
