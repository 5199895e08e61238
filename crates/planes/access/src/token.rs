//! Access tokens: JWTs signed with HMAC-SHA256. No other variant of JWT is accepted.

use crate::{Authorization, Denial, Principal, Secret, SessionId, VerifiedLogin, View, api_token};
use base::{Duration, Revision};
use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use hmac::{Hmac, KeyInit, Mac};
use serde::{Deserialize, Serialize};
use sha2::Sha256;

/// Default and longest lifetime of a token, as in Nacos (5 hours).
pub const TOKEN_TTL: Duration = Duration::from_secs(18_000);
/// Maximum tolerated clock skew between the node that issued a token and this node. A token is
/// refused if its remaining lifetime exceeds `TOKEN_TTL + TOKEN_CLOCK_SKEW_MAX`.
///
/// A day covers a clock that is set to local time. A tighter limit would end no token earlier: it
/// would only refuse it until its expiry is near enough.
pub const TOKEN_CLOCK_SKEW_MAX: Duration = Duration::from_secs(24 * 3600);
pub const TOKEN_BYTES_MAX: usize = 4096;

/// Header of issued tokens, as in Nacos.
const HEADER: &str = r#"{"alg":"HS256"}"#;
/// Start of every issued token: `HEADER` in base64url, and a dot.
const ENCODED_HEADER: &str = "eyJhbGciOiJIUzI1NiJ9.";
/// Length of the last part of a token: 32 bytes in base64url.
const SIGNATURE_CHARS: usize = 43;

/// Reason to refuse a token. Contains no part of the token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// Not three parts of base64url, or longer than `TOKEN_BYTES_MAX`.
    #[error("token is malformed: log in again")]
    Malformed,
    /// The header is not accepted, for example because it names another algorithm or a key. It must
    /// be `{"alg":"HS256"}`, optionally with `"typ":"JWT"`.
    #[error("token has a header that is not accepted: only alg HS256 without a key is")]
    Header,
    #[error("token has a wrong signature: log in again")]
    Signature,
    /// The signature is correct, but the user (`sub`) or the expiry (`exp`, in whole seconds) is
    /// missing or malformed.
    #[error("token lacks a usable sub or exp: log in again")]
    Claims,
    #[error("token expired: log in again")]
    Expired,
    /// The token's remaining lifetime is longer than that of any token this cluster issues.
    #[error("token lives longer than allowed: log in again")]
    LivesTooLong,
    #[error("token of an unknown user: log in again")]
    UnknownUser,
    /// The token is older than the user's password, or than the user.
    #[error("token has ended, because its user was changed or got a new password: log in again")]
    Ended,
    #[error("token has ended with a logout: log in again")]
    LoggedOut,
    /// There is no token key yet, because the cluster is not initialized.
    #[error("tokens cannot be checked before the cluster has started")]
    NoKey,
    #[error("API token is unknown or revoked: create a new one")]
    ApiTokenUnknown,
    #[error("API token expired: create a new one")]
    ApiTokenExpired,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Header {
    alg: String,
    typ: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct Claims {
    sub: String,
    exp: u64,
    #[serde(default)]
    iat: u64,
    /// Revision of the view that issued the token.
    #[serde(default)]
    rev: u64,
    /// Tells apart the logins of one user within a second.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    jti: String,
}

impl TokenError {
    /// Category of this error in the metrics.
    #[must_use]
    pub fn denial(&self) -> Denial {
        if matches!(self, Self::Expired | Self::ApiTokenExpired) {
            Denial::TokenExpired
        } else {
            Denial::TokenInvalid
        }
    }
}

impl View {
    /// Verifies a token and returns its user.
    ///
    /// # Errors
    /// The reason why the token is refused. The error contains no part of the token.
    pub fn authenticate(&self, token: &str, now_unix_ms: u64) -> Result<Principal, TokenError> {
        Ok(Principal::User(self.verify_token(token, now_unix_ms)?.user))
    }

    /// Like [`Self::authenticate`], for a request that may write.
    ///
    /// # Errors
    /// The reason why the token is refused.
    pub fn verify_token(&self, token: &str, now_unix_ms: u64) -> Result<Authorization, TokenError> {
        Ok(self.verify_login(token, now_unix_ms)?.authorization)
    }

    /// Like [`Self::verify_token`], for something that outlasts the request.
    ///
    /// # Errors
    /// The reason why the token is refused.
    pub fn verify_login(&self, token: &str, now_unix_ms: u64) -> Result<VerifiedLogin, TokenError> {
        if token.len() > TOKEN_BYTES_MAX {
            return Err(TokenError::Malformed);
        }
        if token.starts_with(api_token::PREFIX) {
            let authorization = self.verify_api_token(token, now_unix_ms)?;
            return Ok(VerifiedLogin { authorization, session: None });
        }
        let (signed, signature) = token.rsplit_once('.').ok_or(TokenError::Malformed)?;
        let (header, claims) = signed.split_once('.').ok_or(TokenError::Malformed)?;
        // If the token has more than three parts, `claims` contains a dot. That is not valid
        // base64url, so decoding fails.
        let [header, claims, signature] = [decoded(header)?, decoded(claims)?, decoded(signature)?];
        check_header(&header)?;
        self.check_signature(signed, &signature, now_unix_ms)?;
        let Claims { sub, exp, rev, .. } =
            serde_json::from_slice(&claims).map_err(|_| TokenError::Claims)?;
        let now = now_unix_ms / 1000;
        if exp <= now {
            return Err(TokenError::Expired);
        }
        if exp - now > (TOKEN_TTL + TOKEN_CLOCK_SKEW_MAX).as_secs() {
            return Err(TokenError::LivesTooLong);
        }
        let (name, user) = self.users.get_key_value(sub.as_str()).ok_or(TokenError::UnknownUser)?;
        if Revision(rev) < user.tokens_since {
            return Err(TokenError::Ended);
        }
        let number = u64::from_be_bytes(
            *signature.first_chunk().expect("a verified signature has 32 bytes"),
        );
        let session = SessionId { number, expires_s: exp };
        if self.has_ended(name, session, Revision(rev)) {
            return Err(TokenError::LoggedOut);
        }
        let authorization =
            Authorization { logged_in_at: Revision(rev), ..self.authorization(name.clone()) };
        Ok(VerifiedLogin { authorization, session: Some(session) })
    }

    /// Whether `bytes` contain a valid token, in whichever encoding of a request. Only the first
    /// candidate is verified, so the cost stays low. The result selects a budget for the request,
    /// and grants no permission.
    #[must_use]
    pub fn finds_token(&self, bytes: &[u8], now_unix_ms: u64) -> bool {
        let token = memchr::memmem::find(bytes, ENCODED_HEADER.as_bytes()).and_then(|start| {
            let claims = start + ENCODED_HEADER.len();
            let end = claims + memchr::memchr(b'.', &bytes[claims..])? + 1 + SIGNATURE_CHARS;
            std::str::from_utf8(bytes.get(start..end)?).ok()
        });
        token.is_some_and(|token| self.authenticate(token, now_unix_ms).is_ok())
            || self.finds_api_token(bytes, now_unix_ms)
    }

    /// Issues a token for an authenticated user. `None` if there is no token key yet. `ttl` is
    /// limited to `TOKEN_TTL`. `nonce` must differ between the logins of a user, or they share a
    /// session.
    ///
    /// Use a view that was read before the password was checked. A later view may contain a reset
    /// that must end this token.
    #[must_use]
    pub fn issue(
        &self,
        user: &str,
        now_unix_ms: u64,
        ttl: Duration,
        nonce: &str,
    ) -> Option<String> {
        let iat = now_unix_ms / 1000;
        let exp = iat.saturating_add(ttl.min(TOKEN_TTL).as_secs());
        let claims = serde_json::to_vec(&Claims {
            sub: user.into(),
            exp,
            iat,
            rev: self.revision.0,
            jti: nonce.into(),
        })
        .expect("a text and numbers are JSON");
        let mut token =
            format!("{}.{}", URL_SAFE_NO_PAD.encode(HEADER), URL_SAFE_NO_PAD.encode(claims));
        let signature = mac(self.signing_key(now_unix_ms)?, &token).finalize().into_bytes();
        token.push('.');
        URL_SAFE_NO_PAD.encode_string(signature, &mut token);
        Some(token)
    }

    fn check_signature(
        &self,
        signed: &str,
        signature: &[u8],
        now_unix_ms: u64,
    ) -> Result<(), TokenError> {
        let current = self.token_key.as_ref().ok_or(TokenError::NoKey)?;
        let mut keys = std::iter::once(current).chain(self.retired_keys.valid_at(now_unix_ms));
        let is_valid = keys.any(|key| mac(key, signed).verify_slice(signature).is_ok());
        if is_valid { Ok(()) } else { Err(TokenError::Signature) }
    }
}

fn mac(key: &Secret, signed: &str) -> Hmac<Sha256> {
    let mut mac =
        Hmac::<Sha256>::new_from_slice(key.expose()).expect("HMAC takes keys of any length");
    mac.update(signed.as_bytes());
    mac
}

fn decoded(part: &str) -> Result<Vec<u8>, TokenError> {
    URL_SAFE_NO_PAD.decode(part).map_err(|_| TokenError::Malformed)
}

fn check_header(header: &[u8]) -> Result<(), TokenError> {
    let Header { alg, typ } = serde_json::from_slice(header).map_err(|_| TokenError::Header)?;
    let known = alg == "HS256" && typ.is_none_or(|typ| typ == "JWT");
    if known { Ok(()) } else { Err(TokenError::Header) }
}
