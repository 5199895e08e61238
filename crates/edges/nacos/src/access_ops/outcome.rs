//! Outcomes of changes to users, roles, permissions and namespaces.

use crate::{
    operation::{Nacos, Next, Step},
    wire::error::ApiError,
};
use access::{Change, Outcome};
use edge::{Then, ask};

/// Outcome of a change that is not an error by itself.
pub(super) enum Applied {
    Changed,
    Unchanged,
    /// An item of this kind exists already.
    Exists(&'static str),
    /// An item of this kind does not exist.
    Unknown(&'static str),
}

/// Requests a change, and continues with its outcome.
pub(super) fn apply(change: Change, then: impl Then<Nacos, Applied>) -> Next {
    Step::ask(ask::access::Change { change }, |context, outcome| match outcome {
        Outcome::Changed => then(context, Applied::Changed),
        Outcome::Unchanged => then(context, Applied::Unchanged),
        Outcome::Exists(kind) => then(context, Applied::Exists(kind)),
        Outcome::Unknown(kind) => then(context, Applied::Unknown(kind)),
        Outcome::LastAdministrator => Err(ApiError::caused(
            "the last administrator cannot be removed: make another one first",
        )),
        Outcome::NotLocal => Err(ApiError::caused("an identity provider manages this user")),
        Outcome::Protected => Err(ApiError::caused(
            "this is a protected namespace: remove it with `trine ns delete --reason`",
        )),
        Outcome::Conflict => Err(ApiError::caused("another client changed the user: try again")),
        Outcome::Full { what, limit } => {
            Err(ApiError::caused(format!("there are {limit} {what} already: nothing was changed")))
        }
    })
}
