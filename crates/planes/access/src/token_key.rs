//! Rotation of the key that signs login tokens.
//!
//! A retired key verifies tokens until its grace period ends. It also signs them for as long as it
//! would outlive them, so a long grace period gives a lagging node time to learn the new key. A
//! rotation without a grace period deletes all retired keys, so its effect does not depend on any
//! clock.

use crate::{
    Secret, TOKEN_KEY_BYTES, TOKEN_TTL, View,
    apply::{Decision, check_limit},
    edit::Edit,
};
use base::{Duration, Revision, Row};
use serde::{Deserialize, Serialize};

/// Maximum number of keys in their grace period. An invalid token costs one HMAC for each.
pub const RETIRED_KEYS_MAX: usize = 4;
const GRACE_MAX: Duration = Duration::from_secs(24 * 3600);

/// The former token keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetiredKeys {
    keys: Vec<RetiredKey>,
    /// Revision of the last rotation without a grace period.
    revoked_at: Option<Revision>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct RetiredKey {
    key: Secret,
    /// End of the grace period, in Unix milliseconds.
    until_ms: u64,
}

impl RetiredKeys {
    /// The keys whose grace period has not ended.
    pub(crate) fn valid_at(&self, unix_ms: u64) -> impl Iterator<Item = &Secret> {
        self.keys.iter().filter(move |it| unix_ms < it.until_ms).map(|it| &it.key)
    }

    /// Whether a view of this revision accepts keys that have been revoked since.
    pub(crate) fn were_revoked_after(&self, revision: Revision) -> bool {
        self.revoked_at.is_some_and(|revoked_at| revision < revoked_at)
    }
}

impl View {
    /// The oldest key that stays valid for the whole life of a new token. It is the one that most
    /// nodes know.
    pub(crate) fn signing_key(&self, now_unix_ms: u64) -> Option<&Secret> {
        let expiry_ms = now_unix_ms.saturating_add(TOKEN_TTL.as_secs() * 1000);
        self.retired_keys.valid_at(expiry_ms).next().or(self.token_key.as_ref())
    }
}

/// A table row that contains token keys. Anyone who reads it can create tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenKeyRow {
    Current,
    Retired,
}

impl TokenKeyRow {
    /// This row in a cluster that has never had another key than `key`.
    #[must_use]
    pub fn with_only(self, key: &Secret) -> Row {
        match self {
            Self::Current => Edit::SetTokenKey(key.clone()).row(),
            Self::Retired => Edit::SetRetiredKeys(RetiredKeys::default()).row(),
        }
    }
}

pub(crate) fn check_key(key: &Secret) -> Result<(), String> {
    match key.expose().len() {
        TOKEN_KEY_BYTES => Ok(()),
        bytes => Err(format!("token key: {bytes} bytes, {TOKEN_KEY_BYTES} random ones are needed")),
    }
}

pub(crate) fn check_rotation(key: &Secret, grace_ms: u64) -> Result<(), String> {
    if Duration::from_millis(grace_ms) > GRACE_MAX {
        return Err(format!("grace period: at most {} s are allowed", GRACE_MAX.as_secs()));
    }
    check_key(key)
}

/// Makes `key` the current key at the time `at_ms`. No earlier key stays valid for longer than
/// `grace_ms`.
pub(crate) fn rotate(
    view: &View,
    revision: Revision,
    key: &Secret,
    at_ms: u64,
    grace_ms: u64,
) -> Decision {
    let mut retired = view.retired_keys.clone();
    if grace_ms == 0 {
        retired = RetiredKeys { keys: Vec::new(), revoked_at: Some(revision) };
    } else {
        let until_ms = at_ms.saturating_add(grace_ms);
        retired.keys.retain(|it| at_ms < it.until_ms);
        check_limit(retired.keys.len(), "retired token keys", RETIRED_KEYS_MAX)?;
        for earlier in &mut retired.keys {
            earlier.until_ms = earlier.until_ms.min(until_ms);
        }
        retired.keys.extend(view.token_key.clone().map(|key| RetiredKey { key, until_ms }));
    }
    Ok(vec![Edit::SetTokenKey(key.clone()), Edit::SetRetiredKeys(retired)])
}
