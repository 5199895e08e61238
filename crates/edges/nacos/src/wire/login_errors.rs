//! Errors of failed logins, with Nacos's texts.

use crate::{
    operation::{Event, failure},
    wire::error::ApiError,
};
use access::Denial;
use edge::PasswordStep;

/// Error text for an unknown user, a wrong password and a missing credential. All three use the same text, so that the error
/// does not reveal which users exist.
const WRONG_CREDENTIAL: &str = "user not found!";

/// Converts the result of a failed password check to an error.
pub(crate) fn login_error(step: PasswordStep) -> ApiError {
    match step {
        PasswordStep::Wrong => wrong_password(),
        PasswordStep::TooManyFailures { retry_after } => {
            let seconds = retry_after.as_millis().div_ceil(1_000);
            let text = format!("too many failed logins: try again in {seconds} s");
            ApiError::forbidden(text).with_denial(Denial::TooManyFailures)
        }
        PasswordStep::Failed(reply) => failure(Event::Reply(reply)),
        PasswordStep::Ask(_) | PasswordStep::Right(_) => {
            unreachable!("the check has not failed")
        }
    }
}

pub(crate) fn wrong_password() -> ApiError {
    ApiError::forbidden(WRONG_CREDENTIAL).with_denial(Denial::WrongPassword)
}

/// Error for a request with neither a token nor a password.
pub(crate) fn no_credential() -> ApiError {
    ApiError::forbidden(WRONG_CREDENTIAL).with_denial(Denial::NoCredential)
}
