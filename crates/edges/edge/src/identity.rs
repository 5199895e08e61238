//! Requests to identity providers. The `server` crate makes the network calls.

use crate::Password;
use access::{Denial, ExternalUser, Provider};
use std::sync::Arc;

/// One step of a login. The node keeps nothing between the steps, so each may reach another node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IdentityRequest {
    /// Checks a password with the LDAP directory.
    Bind {
        /// Canonical name of the user.
        user: Arc<str>,
        /// The password from the client.
        password: Password,
    },
    /// Begins the authorization code flow of OIDC.
    BeginCode,
    /// Ends the authorization code flow.
    RedeemCode {
        /// The secret from [`CodeLogin`].
        secret: Password,
        /// The parameter `state` of the provider's redirect.
        state: String,
        /// The parameter `code` of the provider's redirect.
        code: Password,
    },
    /// Begins the device flow (RFC 8628).
    BeginDevice,
    /// Asks once whether the user has approved a device login.
    PollDevice {
        /// The code from [`DeviceLogin`].
        device_code: Password,
    },
}

impl IdentityRequest {
    /// The provider that answers this request.
    #[must_use]
    pub fn provider(&self) -> Provider {
        if matches!(self, Self::Bind { .. }) { Provider::Ldap } else { Provider::Oidc }
    }
}

/// The reply to an [`IdentityRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IdentityReply {
    /// Reply to `Bind` and `RedeemCode`.
    User(ExternalUser),
    /// Reply to `BeginCode`.
    CodeLogin(CodeLogin),
    /// Reply to `BeginDevice`.
    DeviceLogin(DeviceLogin),
    /// Reply to `PollDevice`.
    DeviceState(DeviceState),
}

/// A login that continues in the client's browser.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CodeLogin {
    /// Login page of the provider.
    pub url: String,
    /// Proves at the end of the flow that this client has begun it.
    pub secret: Password,
}

/// A login that the user approves on any device with a browser.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeviceLogin {
    /// Page on which the user approves the login.
    pub url: String,
    /// Code that the user enters or confirms there.
    pub user_code: String,
    /// Code with which the client polls.
    pub device_code: Password,
    /// Seconds between two polls.
    pub interval_s: u32,
    /// Seconds until the codes expire.
    pub expires_in_s: u32,
}

/// Progress of a device login.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeviceState {
    /// The user has not decided yet.
    Pending,
    /// Like `Pending`, and the client must poll less often.
    SlowDown,
    /// This user has approved the login.
    Approved(ExternalUser),
}

/// Reason why an external login has failed. Anonymous clients read it, so details go only to the
/// server's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IdentityError {
    /// The provider is down, slow or misconfigured.
    #[error("the identity provider is unavailable")]
    Unavailable,
    /// The directory does not know the user, or has rejected the password.
    #[error("the user does not exist, or the password is wrong")]
    WrongPassword,
    /// The identity was not proved, for this reason.
    #[error("{0}")]
    Invalid(&'static str),
    /// The identity was proved, but the user may not log in, for this reason.
    #[error("{0}")]
    Refused(&'static str),
}

impl IdentityError {
    /// Category of this error in the metrics.
    #[must_use]
    pub fn denial(self) -> Denial {
        match self {
            Self::Unavailable => Denial::ProviderUnavailable,
            Self::WrongPassword => Denial::WrongPassword,
            Self::Invalid(_) => Denial::TokenInvalid,
            Self::Refused(_) => Denial::NoRight,
        }
    }
}
