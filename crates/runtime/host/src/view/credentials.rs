//! Cache of verified passwords, valid until the user's password changes.
//!
//! The cache is needed because a bcrypt check costs tens of milliseconds, and some SDKs send user name and password with
//! every request. It contains only HMAC digests. They are useless without the HMAC key, which exists only in memory. Each
//! digest also covers the user's stored bcrypt hash. So changing a password invalidates the entry of that user only.

use access::PasswordDigest;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use std::{
    collections::BTreeSet,
    sync::{PoisonError, RwLock},
};

/// Maximum number of cached credentials. At the limit, the cache is cleared and passwords are checked again.
const REMEMBERED_LEN_MAX: usize = 10_000;

pub(crate) struct Credentials {
    key: [u8; 32],
    right: RwLock<BTreeSet<PasswordDigest>>,
}

impl Credentials {
    pub(crate) fn new(key: [u8; 32]) -> Self {
        Self { key, right: RwLock::default() }
    }

    pub(crate) fn remembers(&self, digest: &PasswordDigest) -> bool {
        self.right.read().unwrap_or_else(PoisonError::into_inner).contains(digest)
    }

    /// Adds a verified password to the cache. Call this only when the login attempt is recorded for rate limiting, not
    /// directly after the bcrypt check. Otherwise a client could disconnect before its attempt is recorded, and then use
    /// the cache to test the same password without being counted.
    pub(crate) fn remember(&self, digest: PasswordDigest) {
        let mut right = self.right.write().unwrap_or_else(PoisonError::into_inner);
        if right.len() >= REMEMBERED_LEN_MAX {
            right.clear();
        }
        right.insert(digest);
    }

    /// Digest of a user name and password. `hash` is the user's stored bcrypt hash, or `None` if the user does not exist.
    /// The digest covers the length of each text, so that ("ab", "c") and ("a", "bc") differ.
    pub(crate) fn digest(&self, hash: Option<&str>, user: &str, password: &str) -> PasswordDigest {
        let mut mac = Hmac::<Sha256>::new_from_slice(&self.key).expect("HMAC takes any key length");
        for text in [hash.unwrap_or_default(), user, password] {
            mac.update(&(text.len() as u64).to_be_bytes());
            mac.update(text.as_bytes());
        }
        let digest = mac.finalize().into_bytes();
        PasswordDigest(digest[..16].try_into().expect("half of 32 bytes"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn verified_password_matches_only_its_user_and_hash() {
        let credentials = Credentials::new([1; 32]);
        credentials.remember(credentials.digest(Some("hash"), "ab", "c"));
        let remembers =
            |hash, user, password| credentials.remembers(&credentials.digest(hash, user, password));
        assert!(remembers(Some("hash"), "ab", "c"));
        assert!(!remembers(Some("hash"), "a", "bc"));
        assert!(!remembers(Some("hash"), "ab", "d"));
        assert!(!remembers(Some("new hash"), "ab", "c"), "its user has another password now");
        assert!(!remembers(None, "ab", "c"), "its user is gone");
        let restarted = Credentials::new([2; 32]);
        assert_ne!(restarted.digest(None, "ab", "c"), credentials.digest(None, "ab", "c"));
    }
}
