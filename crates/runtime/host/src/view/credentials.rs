//! Digests by which the access plane recognizes a password that it has seen before.
//!
//! They are useless without the HMAC key, which exists only in memory. Each digest also covers the
//! user's stored bcrypt hash, so changing a password invalidates the digests of that user only.

use access::PasswordDigest;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

pub(crate) struct Credentials {
    key: [u8; 32],
}

impl Credentials {
    pub(crate) fn new(key: [u8; 32]) -> Self {
        Self { key }
    }

    /// Digest of a user name and password. `hash` is the user's stored bcrypt hash, or `None` if
    /// the user does not exist. The digest covers the length of each text, so that ("ab", "c") and
    /// ("a", "bc") differ.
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
        let verified = credentials.digest(Some("hash"), "ab", "c");
        let matches = |hash, user, password| credentials.digest(hash, user, password) == verified;
        assert!(matches(Some("hash"), "ab", "c"));
        assert!(!matches(Some("hash"), "a", "bc"));
        assert!(!matches(Some("hash"), "ab", "d"));
        assert!(!matches(Some("new hash"), "ab", "c"), "its user has another password now");
        assert!(!matches(None, "ab", "c"), "its user is gone");
        let restarted = Credentials::new([2; 32]);
        assert_ne!(restarted.digest(None, "ab", "c"), credentials.digest(None, "ab", "c"));
    }
}
