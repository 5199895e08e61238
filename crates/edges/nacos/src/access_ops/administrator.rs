//! Creates the first administrator: `POST /v1/auth/users/admin`, `/v3/auth/user/admin`. Anyone may
//! call this until an administrator exists. When a new cluster starts, a node creates the
//! administrator itself before it serves this call.
//!
//! Nacos generates a password if the request has none. Trine refuses such a request.

use super::outcome::outcome;
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step},
    wire::{
        api::Api,
        error::ApiError,
        form::Form,
        response::{Response, RestResult},
    },
};
use access::{ADMINISTRATOR, Change, Outcome};
use edge::Password;
use serde::Serialize;

#[derive(Debug)]
pub(crate) struct CreateAdministrator {
    password: Password,
}

/// Reads a password from the request. `name` is the parameter that holds it. An absent parameter gives an empty password.
pub(super) fn password(form: &Form, name: &str) -> Password {
    Password(form.get(name).unwrap_or_default().to_owned())
}

/// Checks a new password and requests its hash. `current` is the user's stored hash, if the user exists.
pub(super) fn hash(password: &Password, current: Option<&str>, context: &Context<'_>) -> Step {
    let chars_min = context.facts.limits.password_chars_min;
    match access::check_new_password(&password.0, chars_min) {
        Ok(()) => Step::Request(edge::HostRequest::hash(password.clone(), current).into()),
        Err(problem) => Step::Fail(ApiError::caused(problem)),
    }
}

impl CreateAdministrator {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        Ok(Self { password: password(form, "password") }.into())
    }
}

/// Response if an administrator already exists. The HTTP status is 200, because scripts that create the administrator at
/// every start expect success.
fn conflict(api: Api) -> Step {
    let message = Some(api.name("have admin user cannot use it", "have admin user cannot use it."));
    Step::Respond(Response::json(&RestResult { code: 409, message, data: None::<()> }))
}

impl Operate for CreateAdministrator {
    fn requirement(&self) -> Requirement {
        Requirement::Ready
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let exists = context.views.access().administrators().next().is_some();
        // Check this before hashing the password, because hashing is expensive and this path is open to everyone.
        if exists { conflict(context.transport.api()) } else { hash(&self.password, None, context) }
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        #[derive(Serialize)]
        struct Administrator<'a> {
            username: &'a str,
            password: &'a str,
        }
        if let Event::Reply(edge::Reply::Host(edge::HostReply::Hashed(password_hash))) = event {
            let change = Change::CreateAdministrator { password_hash };
            return Step::Request(edge::Request::Access(access::Request::Change(change)));
        }
        let api = context.transport.api();
        let created = Administrator { username: ADMINISTRATOR, password: &self.password.0 };
        match outcome(event) {
            Ok(Outcome::Changed) if api.is_v3() => {
                Step::Respond(Response::json(&RestResult::success(created)))
            }
            Ok(Outcome::Changed) => Step::Respond(Response::json(&created)),
            Ok(
                Outcome::Unchanged
                | Outcome::Exists(_)
                | Outcome::Unknown(_)
                | Outcome::LastAdministrator
                | Outcome::Conflict
                | Outcome::Full { .. },
            ) => conflict(api),
            Err(error) => Step::Fail(error),
        }
    }
}
