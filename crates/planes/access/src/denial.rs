//! Denied requests, for metrics and the log.

use std::sync::Arc;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Denial {
    /// Neither token nor password was sent.
    NoCredential,
    WrongPassword,
    TokenExpired,
    /// The token is malformed, was not issued by this cluster, or has ended with a change of its
    /// user.
    TokenInvalid,
    /// The user is authenticated but lacks the permission.
    NoRight,
    TooManyFailures,
    /// The identity provider could not check the login.
    ProviderUnavailable,
}

impl Denial {
    /// All reasons, in declaration order.
    pub const ALL: [Self; 7] = [
        Self::NoCredential,
        Self::WrongPassword,
        Self::TokenExpired,
        Self::TokenInvalid,
        Self::NoRight,
        Self::TooManyFailures,
        Self::ProviderUnavailable,
    ];

    /// The reason in words.
    #[must_use]
    pub fn text(self) -> &'static str {
        match self {
            Self::NoCredential => "the client is not logged in",
            Self::WrongPassword => "the password is wrong",
            Self::TokenExpired => "the token has expired",
            Self::TokenInvalid => "the token is invalid",
            Self::NoRight => "the user has no permission",
            Self::TooManyFailures => "there were too many failed logins",
            Self::ProviderUnavailable => "the identity provider is unavailable",
        }
    }

    /// Name in metrics and log lines.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::NoCredential => "no_credential",
            Self::WrongPassword => "wrong_password",
            Self::TokenExpired => "token_expired",
            Self::TokenInvalid => "token_invalid",
            Self::NoRight => "no_right",
            Self::TooManyFailures => "too_many_failures",
            Self::ProviderUnavailable => "provider_unavailable",
        }
    }
}

/// A denied request. `user` and `request` are untrusted input, so they are truncated.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DeniedRequest {
    pub why: Denial,
    /// User name from the request. Empty if there is none.
    pub user: Arc<str>,
    /// Client address without port.
    pub address: Arc<str>,
    /// HTTP path or gRPC message type.
    pub request: Arc<str>,
    /// Whether the client has tried to log in, with a password or through an identity provider.
    pub is_login: bool,
}

impl DeniedRequest {
    /// Maximum length of `user` and `request`, in characters.
    const TEXT_CHARS_MAX: usize = 128;

    #[must_use]
    pub fn new(why: Denial, user: &str, address: &str, request: &str) -> Self {
        let clipped = |text: &str| text.chars().take(Self::TEXT_CHARS_MAX).collect::<String>();
        Self {
            why,
            user: clipped(user).into(),
            address: address.into(),
            request: clipped(request).into(),
            is_login: matches!(
                why,
                Denial::WrongPassword | Denial::TooManyFailures | Denial::ProviderUnavailable
            ),
        }
    }

    /// Marks a failed login. Some reasons, such as a missing role, also apply to other requests.
    #[must_use]
    pub fn of_login(self) -> Self {
        Self { is_login: true, ..self }
    }
}
