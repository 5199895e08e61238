//! Rules for new passwords, and fingerprints of their hashes.

use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use sha2::{Digest, Sha256};
use std::sync::Arc;

/// Default minimum length of a new password, in characters.
pub const PASSWORD_CHARS_MIN: usize = 8;
/// Maximum length of a new password in bytes. Bcrypt ignores further bytes, so a login would check
/// only the start of a longer password.
const NEW_PASSWORD_BYTES_MAX: usize = 72;
/// Maximum length of a password in a login, in bytes. It exceeds the limit for new passwords,
/// because users that were copied from Nacos can have longer passwords.
pub const PASSWORD_BYTES_MAX: usize = 1_024;

/// Checks a new password. Existing passwords are not checked again.
///
/// # Errors
/// A message that describes the problem and how to fix it. It does not contain the password.
pub fn check_new_password(password: &str, chars_min: usize) -> Result<(), String> {
    let (chars, bytes) = (password.chars().count(), password.len());
    if chars < chars_min {
        return Err(format!(
            "a password of {chars} characters is too short: use {chars_min} or more, or lower the setting min_password_length"
        ));
    }
    if bytes > NEW_PASSWORD_BYTES_MAX {
        return Err(format!(
            "a password of {bytes} bytes is too long: use {NEW_PASSWORD_BYTES_MAX} or less"
        ));
    }
    Ok(())
}

/// Fingerprint of a bcrypt hash, used to compare hashes without revealing them. The fingerprint is
/// useless for guessing passwords: testing a guess requires the random salt, which only the hash
/// contains.
#[must_use]
pub fn password_fingerprint(hash: &str) -> Arc<str> {
    URL_SAFE_NO_PAD.encode(Sha256::digest(hash.as_bytes())).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_password_respects_length_limits() {
        assert_eq!(check_new_password("nacos", 5), Ok(()));
        assert_eq!(check_new_password("密码密码密码密码", PASSWORD_CHARS_MIN), Ok(()));
        let error = check_new_password("nacos", PASSWORD_CHARS_MIN).expect_err("too short");
        assert!(error.contains("min_password_length") && !error.contains("nacos"), "{error}");
    }

    #[test]
    fn new_password_longer_than_bcrypt_reads_is_refused() {
        assert_eq!(check_new_password(&"a".repeat(72), 1), Ok(()));
        assert!(check_new_password(&"a".repeat(73), 1).is_err());
        let error = check_new_password(&"密".repeat(25), 1).expect_err("bytes count");
        assert_eq!(error, "a password of 75 bytes is too long: use 72 or less");
    }
}
