//! Recognizes contents that the server has decrypted.
//!
//! With an encryption plugin, Nacos decrypts `cipher-…` configs for its administrators, but still
//! returns the key and the md5 of the stored content. A copy would put a secret in plain text
//! beside a key that does not fit it.

use crate::Gap;
use config::md5_hex;

/// Checks that `content` is the one that the server stores. `md5` and `key` are those of the same
/// answer, and `data` names the content for the gap.
pub(super) fn check_stored(
    data: impl FnOnce() -> String,
    data_id: &str,
    content: &str,
    (md5, key): (Option<&str>, Option<&str>),
) -> Result<(), Gap> {
    let has_key = key.is_some_and(|key| !key.is_empty());
    let is_stored = match md5 {
        _ if !has_key && !data_id.starts_with("cipher-") => true,
        Some(md5) => md5.eq_ignore_ascii_case(&md5_hex(content)),
        None => !has_key,
    };
    if is_stored {
        return Ok(());
    }
    let reason =
        "it is encrypted, and the server returns it decrypted: copy it from a dump of the database";
    Err(Gap::failure(data(), reason))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encrypted_content_is_copied_only_with_its_own_md5() {
        let stored = md5_hex("c2VjcmV0");
        let copies = |data_id, content, md5, key| {
            check_stored(String::new, data_id, content, (md5, key)).is_ok()
        };
        assert!(copies("cipher-aes-db", "c2VjcmV0", Some(&stored), Some("key")));
        assert!(!copies("cipher-aes-db", "secret", Some(&stored), Some("key")));
        assert!(!copies("cipher-aes-db", "secret", Some(&stored), None));
        assert!(!copies("cipher-aes-db", "secret", None, Some("key")));
        assert!(copies("cipher-aes-db", "no plugin", None, Some("")));
        assert!(copies("app", "edited in the database", Some(&stored), None));
    }
}
