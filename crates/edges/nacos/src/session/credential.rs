//! Reads the credential of a request, which is a token or a password. Looks in every header and
//! parameter that Nacos clients use for credentials.

use crate::{Payload, wire::form::Form};
use access::Principal;
use base64::{Engine, engine::general_purpose::STANDARD};
use http::header::AUTHORIZATION;

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Credential {
    None,
    /// Token from a login.
    Token(String),
    /// User name and password, which some SDKs send with every request.
    Password {
        user: String,
        password: String,
    },
    /// Identity of a client whose read request was forwarded by another node. That node has already
    /// authenticated the client.
    OfNode(Principal),
}

impl std::fmt::Debug for Credential {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::None => "None",
            Self::Token(_) => "Token(..)",
            Self::Password { .. } => "Password(..)",
            Self::OfNode(_) => "OfNode(..)",
        })
    }
}

impl Credential {
    pub(crate) fn from_form(form: &Form) -> Self {
        let authorization = form.headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok());
        let authorization = authorization.and_then(|text| text.split_once(' '));
        let with_scheme = |name: &str| {
            let (scheme, value) = authorization?;
            scheme.eq_ignore_ascii_case(name).then_some(value.trim())
        };
        let tokens =
            [with_scheme("bearer"), form.header("accessToken"), form.non_blank("accessToken")];
        // Headers come first, because the parameters of the same names can describe a user to
        // create.
        let header = |name: &str| std::str::from_utf8(form.headers.get(name)?.as_bytes()).ok();
        let in_headers =
            header("username").is_some_and(|user| !user.is_empty()) && header("password").is_some();
        let get = |name: &str| if in_headers { header(name) } else { form.get(name) };
        match Self::from_values(tokens, get) {
            // Prometheus and curl use basic authentication.
            Self::None => with_scheme("basic").and_then(Self::from_basic).unwrap_or(Self::None),
            credential => credential,
        }
    }

    /// Decodes `user:password` from base64 (RFC 7617).
    fn from_basic(text: &str) -> Option<Self> {
        let pair = String::from_utf8(STANDARD.decode(text).ok()?).ok()?;
        let (user, password) = pair.split_once(':').filter(|(user, _)| !user.is_empty())?;
        Some(Self::Password { user: user.to_owned(), password: password.to_owned() })
    }

    pub(crate) fn from_payload(payload: &Payload) -> Self {
        let get = |name: &str| {
            let headers = &payload.metadata.as_ref()?.headers;
            headers.get(name).map(String::as_str).filter(|value| !value.is_empty())
        };
        let bearer = get("Authorization").and_then(|text| text.strip_prefix("Bearer "));
        Self::from_values([get("accessToken"), bearer, None], get)
    }

    fn from_values<'a>(
        tokens: [Option<&'a str>; 3],
        get: impl Fn(&str) -> Option<&'a str>,
    ) -> Self {
        if let Some(token) = tokens.into_iter().flatten().find(|token| !token.is_empty()) {
            return Self::Token(token.to_owned());
        }
        match (get("username"), get("password")) {
            (Some(user), Some(password)) if !user.is_empty() => {
                Self::Password { user: user.to_owned(), password: password.to_owned() }
            }
            _ => Self::None,
        }
    }
}
