//! Outcomes of changes to users, roles, permissions and namespaces.

use crate::{
    operation::{Event, failure},
    wire::error::{ApiError, ErrorFormat},
};
use access::{Outcome, Reply};
use http::StatusCode;

/// Returns the outcome of a change. "Already exists" and "unknown name" are returned as outcomes, not as errors.
///
/// # Errors
/// If the change was refused, or the node replied `Unavailable`.
pub(crate) fn outcome(event: Event) -> Result<Outcome, ApiError> {
    match event {
        Event::Reply(edge::Reply::Access(Reply::Outcome(outcome))) => match outcome {
            Outcome::Changed | Outcome::Unchanged | Outcome::Exists(_) | Outcome::Unknown(_) => {
                Ok(outcome)
            }
            Outcome::LastAdministrator => Err(change_error(
                "the last administrator cannot be removed: make another one first",
            )),
            Outcome::Conflict => Err(change_error("another client changed the user: try again")),
            Outcome::Full { what, limit } => {
                Err(change_error(format!("there are {limit} {what} already: nothing was changed")))
            }
        },
        Event::Reply(edge::Reply::Access(Reply::Refused(text))) => Err(change_error(text)),
        event => Err(failure(event)),
    }
}

pub(crate) fn change_error(text: impl Into<std::borrow::Cow<'static, str>>) -> ApiError {
    ApiError::new(ErrorFormat::Caused, StatusCode::BAD_REQUEST, 400, text)
}
