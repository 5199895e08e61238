//! Creates the first administrator: `POST /v1/auth/users/admin`, `/v3/auth/user/admin`. Anyone may
//! call this until an administrator exists. When a new cluster starts, a node creates the
//! administrator itself before it serves this call.
//!
//! Nacos generates a password if the request has none. Trine refuses such a request.

use super::outcome::{Applied, apply};
use crate::{
    operation::{Context, Guard, Next, Operation, Step, respond},
    wire::{
        api::Api,
        error::ApiError,
        form::Form,
        response::{Response, RestResult},
    },
};
use access::{ADMINISTRATOR, Change};
use edge::{Password, ask::host::Hash};
use serde::Serialize;

/// Reads a password from the request. `name` is the parameter that holds it. An absent parameter
/// gives an empty password.
pub(super) fn password(form: &Form, name: &str) -> Password {
    Password(form.get(name).unwrap_or_default().to_owned())
}

/// Checks a new password, and returns the request for its hash. `current` is the user's stored
/// hash, if the user exists.
pub(super) fn hash(
    context: &Context<'_>,
    password: Password,
    current: Option<&str>,
) -> Result<Hash, ApiError> {
    let chars_min = context.facts.limits.password_chars_min;
    access::check_new_password(&password.0, chars_min).map_err(ApiError::caused)?;
    Ok(Hash { password, current: current.map(Into::into) })
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let password = password(form, "password");
    Ok(Operation::new(Guard::Ready, |context| create(context, password)))
}

fn create(context: &Context<'_>, password: Password) -> Next {
    #[derive(Serialize)]
    struct Administrator<'a> {
        username: &'a str,
        password: &'a str,
    }
    let api = context.transport.api();
    // Check this before hashing the password, because hashing is expensive and this path is open to
    // everyone.
    if context.views.access().administrators().next().is_some() {
        return conflict(api);
    }
    Step::ask(hash(context, password.clone(), None)?, move |_, password_hash| {
        apply(Change::CreateAdministrator { password_hash }, move |_, applied| {
            let created = Administrator { username: ADMINISTRATOR, password: &password.0 };
            match applied {
                Applied::Changed if api.is_v3() => {
                    respond(Response::json(&RestResult::success(created)))
                }
                Applied::Changed => respond(Response::json(&created)),
                Applied::Unchanged | Applied::Exists(_) | Applied::Unknown(_) => conflict(api),
            }
        })
    })
}

/// Response if an administrator already exists. The HTTP status is 200, because scripts that create
/// the administrator at every start expect success.
fn conflict(api: Api) -> Next {
    let message = Some(api.name("have admin user cannot use it", "have admin user cannot use it."));
    respond(Response::json(&RestResult { code: 409, message, data: None::<()> }))
}
