//! Errors of failed logins, with Nacos's texts.

use crate::wire::error::{ApiError, ErrorFormat};
use access::{Denial, TokenError};
use edge::{IdentityError, PasswordRefusal};
use http::StatusCode;

/// Error text for an unknown user, a wrong password and a missing credential. All three use the
/// same text, so that the error does not reveal which users exist.
const WRONG_CREDENTIAL: &str = "user not found!";

pub(crate) fn password_error(refusal: PasswordRefusal) -> ApiError {
    match refusal {
        PasswordRefusal::Wrong => {
            ApiError::forbidden(WRONG_CREDENTIAL).with_denial(Denial::WrongPassword)
        }
        PasswordRefusal::External(error @ IdentityError::Unavailable) => {
            let status = StatusCode::SERVICE_UNAVAILABLE;
            // As a denial, this lets the client continue as a guest under `Login::Warn`.
            ApiError::new(ErrorFormat::Plain, status, 503, error.to_string())
                .with_denial(error.denial())
        }
        PasswordRefusal::External(error) => {
            ApiError::forbidden(error.to_string()).with_denial(error.denial())
        }
        PasswordRefusal::TooManyFailures(retry_after) => {
            let seconds = retry_after.as_millis().div_ceil(1_000);
            let text = format!("too many failed logins: try again in {seconds} s");
            ApiError::forbidden(text).with_denial(Denial::TooManyFailures)
        }
    }
}

pub(crate) fn token_error(error: TokenError) -> ApiError {
    let is_expired = error.denial() == Denial::TokenExpired;
    let text = if is_expired { "token expired!" } else { "token invalid!" };
    ApiError::forbidden(text).with_denial(error.denial())
}

/// Error for a request with neither a token nor a password.
pub(crate) fn no_credential() -> ApiError {
    ApiError::forbidden(WRONG_CREDENTIAL).with_denial(Denial::NoCredential)
}
