//! API tokens: long-lived credentials for automation, written as `trine_NAME.SECRET`.
//!
//! A token acts as the user `token:NAME`, who has one role. No other user's name can contain a
//! colon.

use crate::{
    Authorization, NO_PASSWORD, Origin, Outcome, Secret, TokenError, USERS_MAX, User, View,
    apply::{Decision, check_limit, remove_user},
    edit::Edit,
};
use base::Revision;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::sync::Arc;

/// Start of every API token. Secret scanners can search for it.
pub(crate) const PREFIX: &str = "trine_";
const USER_PREFIX: &str = "token:";
const NAME_BYTES_MAX: usize = 48;
/// Upper bound for the length of a whole token.
const TEXT_BYTES_MAX: usize = 128;
/// Number of expired tokens that are kept, so that their users learn why they fail. `apply` uses
/// this limit and the next, so all releases must agree on them.
const EXPIRED_KEPT: usize = 100;
/// Maximum number of tokens that one command removes.
const PRUNED_MAX: usize = 1_000;
const DAY_MS: u64 = 24 * 3_600_000;
/// Only this last part of a lifetime counts, so that a warning comes at most 14 days early.
const AGEING_MS_MAX: u64 = 70 * DAY_MS;

/// The stored part of an API token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiToken {
    /// SHA-256 of the token. The secret is random, so it needs neither a salt nor a slow hash.
    digest: Secret,
    /// Time of creation, in Unix milliseconds.
    pub created_ms: u64,
    /// Time from which the token is refused, in Unix milliseconds.
    pub expires_ms: Option<u64>,
}

impl ApiToken {
    /// Returns the text for the client, and the part to store. `secret` must be unpredictable, such
    /// as a random UUID.
    #[must_use]
    pub fn generate(
        name: &str,
        secret: &str,
        created_ms: u64,
        expires_ms: Option<u64>,
    ) -> (String, Self) {
        let text = format!("{PREFIX}{name}.{secret}");
        let stored = Self { digest: digest(&text), created_ms, expires_ms };
        (text, stored)
    }

    /// The used part of the lifetime. `None` if there is no expiry to prevent: it is past, or the
    /// token lives for less than a day, as that of a single job does.
    pub(crate) fn age_percent(&self, now_unix_ms: u64) -> Option<u64> {
        let end = self.expires_ms.filter(|_| !self.has_expired(now_unix_ms))?;
        let lifetime = end.saturating_sub(self.created_ms).min(AGEING_MS_MAX);
        (lifetime >= DAY_MS).then(|| 100 * lifetime.saturating_sub(end - now_unix_ms) / lifetime)
    }

    pub(crate) fn has_expired(&self, now_unix_ms: u64) -> bool {
        self.expires_ms.is_some_and(|end| end <= now_unix_ms)
    }
}

impl View {
    /// All API tokens, with name and role. A token has no role if that was deleted.
    pub fn api_tokens(&self) -> impl Iterator<Item = (&str, Option<&Arc<str>>, &ApiToken)> {
        self.origins.iter().filter_map(|(user, origin)| {
            let Origin::ApiToken(token) = origin else { return None };
            let role = self.roles.get(user).and_then(|roles| roles.first());
            Some((user.strip_prefix(USER_PREFIX)?, role, token))
        })
    }

    /// Names of the local and the external users, without API tokens.
    pub fn user_names(&self) -> impl Iterator<Item = &Arc<str>> {
        self.users.keys().filter(|name| !name.starts_with(USER_PREFIX))
    }

    pub(crate) fn verify_api_token(
        &self,
        text: &str,
        now_unix_ms: u64,
    ) -> Result<Authorization, TokenError> {
        let parts = text.strip_prefix(PREFIX).and_then(|rest| rest.split_once('.'));
        let user = user_of(parts.ok_or(TokenError::ApiTokenUnknown)?.0);
        // The time of the comparison can reveal only a part of the digest, which does not help to
        // find the token.
        let sent = digest(text);
        let token = match self.origins.get(&user) {
            Some(Origin::ApiToken(token)) if token.digest == sent => token,
            Some(_) | None => return Err(TokenError::ApiTokenUnknown),
        };
        if token.has_expired(now_unix_ms) {
            return Err(TokenError::ApiTokenExpired);
        }
        if !self.roles.contains_key(&user) {
            return Err(TokenError::ApiTokenUnknown);
        }
        Ok(self.authorization(user))
    }

    /// The part of [`Self::finds_token`] for API tokens.
    pub(crate) fn finds_api_token(&self, bytes: &[u8], now_unix_ms: u64) -> bool {
        let Some(start) = memchr::memmem::find(bytes, PREFIX.as_bytes()) else { return false };
        let candidate = bytes[start..].iter().copied().take(TEXT_BYTES_MAX);
        let candidate = candidate.take_while(|byte| is_name_byte(*byte) || *byte == b'.');
        self.verify_api_token(&candidate.map(char::from).collect::<String>(), now_unix_ms).is_ok()
    }
}

/// Name of the user that stands for an API token.
#[must_use]
pub fn user_of(name: &str) -> Arc<str> {
    format!("{USER_PREFIX}{name}").into()
}

pub(crate) fn check_name(name: &str) -> Result<(), String> {
    if (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_name_byte) {
        return Ok(());
    }
    Err(format!("token name: 1 to {NAME_BYTES_MAX} characters of [0-9A-Za-z_-] are allowed"))
}

/// Decides about a `Change::CreateApiToken`.
pub(crate) fn create(
    view: &View,
    revision: Revision,
    name: &str,
    role: &Arc<str>,
    token: &ApiToken,
) -> Decision {
    let user = user_of(name);
    if view.users.contains_key(&user) {
        return Err(Outcome::Exists("token"));
    }
    check_limit(view.users.len(), "users", USERS_MAX)?;
    let row = User { password_hash: NO_PASSWORD.into(), tokens_since: revision };
    Ok(vec![
        Edit::PutUser(user.clone(), row),
        Edit::SetOrigin(user.clone(), Some(Origin::ApiToken(token.clone()))),
        Edit::Grant { user, role: role.clone() },
    ])
}

/// Names of the expired tokens beyond [`EXPIRED_KEPT`], oldest first.
pub(crate) fn surplus(view: &View, now_unix_ms: u64) -> impl Iterator<Item = &str> {
    let expired = view.api_tokens().filter(|(.., token)| token.has_expired(now_unix_ms));
    let mut expired: Vec<_> = expired.map(|(name, _, token)| (token.expires_ms, name)).collect();
    expired.sort_unstable();
    expired.truncate(expired.len().saturating_sub(EXPIRED_KEPT));
    expired.into_iter().map(|(_, name)| name)
}

/// Decides about a `Change::PruneApiTokens`.
pub(crate) fn prune(view: &View, at_ms: u64) -> Decision {
    let mut edits = Vec::new();
    for name in surplus(view, at_ms).take(PRUNED_MAX) {
        edits.extend(remove_user(view, &user_of(name))?);
    }
    Ok(edits)
}

fn is_name_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"_-".contains(&byte)
}

fn digest(text: &str) -> Secret {
    Secret::new(Sha256::digest(text.as_bytes()).to_vec())
}
