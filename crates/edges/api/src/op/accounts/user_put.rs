//! PUT /v1/users/{name}: creates a user, or sets its password.
//! DELETE /v1/users/{name}: removes a user.

use super::account_change::{self, hash, respond};
use crate::op::access_outcome;
use crate::{
    operation::{Context, HttpRequest, Next, Operation, Plan, Right},
    problem::Problem,
};
use access::{Action, Change, Resource};
use api_types::UserUpdate;
use base::{Consistency, Revision};
use edge::{HostReply, Password, Reply};
use std::{fmt, sync::Arc};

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
    let user =
        UserPut { name: request.segment(0).into(), credential, keep_tokens, authorized_at: None };
    let right = Right::To(Action::Write, Resource::Accounts);
    // The view tells whether to create or to change the user, so it must be current.
    Ok(Plan::new(right, user).with_consistency(Consistency::Linearizable))
}

pub(crate) fn parse_delete(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name: Arc<str> = request.segment(0).into();
    let missing =
        Problem::not_found(format!("there is no user {name}"), "`trine user list` lists all users");
    Ok(account_change::remove(Change::RemoveUser { name }, missing))
}

struct UserPut {
    name: Arc<str>,
    credential: Credential,
    keep_tokens: bool,
    /// See `Change::ChangePassword`.
    authorized_at: Option<Revision>,
}

/// New password of a user.
enum Credential {
    Password(Password),
    /// bcrypt hash. The access plane validates it.
    Hash(Arc<str>),
}

impl fmt::Debug for UserPut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("UserPut").field("name", &self.name).finish_non_exhaustive()
    }
}

impl Operation for UserPut {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<Reply>) -> Result<Next, Problem> {
        if reply.is_none() && cx.principal.name() == &*self.name {
            self.authorized_at = Some(cx.views.access().revision);
        }
        match (reply, &self.credential) {
            (None, Credential::Password(password)) => hash(cx, &self.name, password),
            (None, Credential::Hash(password_hash)) => Ok(self.change(cx, password_hash)),
            (Some(Reply::Host(HostReply::Hashed(password_hash))), _) => {
                Ok(self.change(cx, &password_hash))
            }
            (reply, _) => respond(&access_outcome(reply)?),
        }
    }
}

impl UserPut {
    fn change(&self, cx: &Context<'_>, password_hash: &Arc<str>) -> Next {
        let (name, password_hash) = (Arc::clone(&self.name), Arc::clone(password_hash));
        account_change::request(if cx.views.access().users.contains_key(&name) {
            let (keeps_tokens, authorized_at) = (self.keep_tokens, self.authorized_at);
            Change::ChangePassword { name, password_hash, keeps_tokens, authorized_at }
        } else {
            Change::CreateUser { name, password_hash }
        })
    }
}
