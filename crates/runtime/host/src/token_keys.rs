//! Protects the token keys in a backup, so that its reader cannot create login tokens.
//!
//! The rows with these keys are encrypted with the cluster secret, which no backup contains. Their
//! value becomes:
//!
//! | bytes | content |
//! |---|---|
//! | 1 | [`SEALED`], in place of the format version |
//! | 32 | random salt |
//! | the rest | the original value, encrypted with ChaCha20-Poly1305 |
//!
//! HKDF-SHA256 derives the cipher's key from the secret, the salt and the key of the row. A node
//! without a secret writes only the first byte.

use crate::RestoreError;
use base::{Rng, Row};
use membership::Secret;
use ring::{
    aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey},
    hkdf::{HKDF_SHA256, Salt},
};

const SEALED: u8 = 0xff;
const SALT_BYTES: usize = 32;
/// Separates this use of the cluster secret from all others.
const PURPOSE: &[u8] = b"trine backup token keys 1";

/// Creates a token key.
pub(crate) fn random(rng: &mut Rng) -> access::Secret {
    let mut key = vec![0; access::TOKEN_KEY_BYTES];
    rng.fill(&mut key);
    access::Secret::new(key)
}

/// Encrypts the token keys of one backup.
#[derive(Debug)]
pub(crate) struct Sealer {
    secret: Option<Secret>,
    salt: [u8; SALT_BYTES],
}

impl Sealer {
    pub(crate) fn new(secret: Option<Secret>, rng: &mut Rng) -> Self {
        let mut salt = [0; SALT_BYTES];
        rng.fill(&mut salt);
        Self { secret: secret.filter(|secret| *secret != Secret::placeholder()), salt }
    }

    /// Returns the value that a row with token keys has in the backup. `None` for other rows.
    pub(crate) fn seal(&self, table: u8, key: &[u8], value: &[u8]) -> Option<Vec<u8>> {
        node::token_key_row(table, key)?;
        let Some(secret) = &self.secret else { return Some(vec![SEALED]) };
        let (cipher, nonce) = cipher(secret, &self.salt, key);
        let mut value = value.to_vec();
        cipher.seal_in_place_append_tag(nonce, Aad::empty(), &mut value).expect("a short value");
        Some([&[SEALED][..], &self.salt[..], &value[..]].concat())
    }
}

/// Decrypts the token keys of a backup, or else replaces them by a new key.
pub(crate) struct Unsealer<'a> {
    secret: Option<&'a Secret>,
    new_key: access::Secret,
    /// Whether the new key has been used.
    pub(crate) has_replaced: bool,
}

impl<'a> Unsealer<'a> {
    pub(crate) fn new(secret: Option<&'a Secret>, rng: &mut Rng) -> Self {
        Self { secret, new_key: random(rng), has_replaced: false }
    }

    /// Turns a row of the backup into a row of the state tables.
    pub(crate) fn unseal(&mut self, row: &mut Row) -> Result<(), RestoreError> {
        let Some(kind) = node::token_key_row(row.table, &row.key) else { return Ok(()) };
        match (self.secret, row.value.as_deref()) {
            (None, _) | (_, Some([SEALED])) => {
                row.value = kind.with_only(&self.new_key).value;
                self.has_replaced = true;
            }
            (Some(secret), Some([SEALED, sealed @ ..])) => {
                let value = decrypt(secret, &row.key, sealed).ok_or(RestoreError::WrongSecret)?;
                row.value = Some(value);
            }
            // Early builds wrote the key in plain text.
            (Some(_), _) => {}
        }
        Ok(())
    }
}

fn decrypt(secret: &Secret, row_key: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
    let (salt, encrypted) = sealed.split_at_checked(SALT_BYTES)?;
    let (cipher, nonce) = cipher(secret, salt, row_key);
    let mut buffer = encrypted.to_vec();
    Some(cipher.open_in_place(nonce, Aad::empty(), &mut buffer).ok()?.to_vec())
}

/// Each row of each backup has its own key, so the nonce can be constant.
fn cipher(secret: &Secret, salt: &[u8], row_key: &[u8]) -> (LessSafeKey, Nonce) {
    let extracted = Salt::new(HKDF_SHA256, salt).extract(secret.expose());
    let context = [PURPOSE, row_key];
    let key = extracted.expand(&context, &CHACHA20_POLY1305).expect("a short key");
    (LessSafeKey::new(UnboundKey::from(key)), Nonce::assume_unique_for_key([0; NONCE_LEN]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use access::TokenKeyRow;

    const KEY: [u8; 32] = [9; 32];

    fn secret(byte: u8) -> Secret {
        Secret::new(&[byte; 32]).expect("long enough")
    }

    fn stored(kind: TokenKeyRow) -> Row {
        let row = kind.with_only(&access::Secret::new(KEY.to_vec()));
        let table = (0..u8::MAX).find(|table| node::token_key_row(*table, &row.key).is_some());
        Row { table: table.expect("a table of the access plane"), ..row }
    }

    fn sealed(kind: TokenKeyRow, secret: Option<Secret>) -> Row {
        let Row { table, key, value } = stored(kind);
        let sealer = Sealer::new(secret, &mut Rng::from_seed([1; 32]));
        Row { table, value: value.and_then(|value| sealer.seal(table, &key, &value)), key }
    }

    fn unsealed(mut row: Row, secret: Option<&Secret>) -> Result<Row, RestoreError> {
        Unsealer::new(secret, &mut Rng::from_seed([2; 32])).unseal(&mut row)?;
        Ok(row)
    }

    fn reveals_key(row: &Row) -> bool {
        row.value.as_ref().expect("a value").windows(KEY.len()).any(|bytes| bytes == KEY)
    }

    #[test]
    fn only_the_same_secret_unseals_the_keys() {
        for kind in [TokenKeyRow::Current, TokenKeyRow::Retired] {
            let row = sealed(kind, Some(secret(1)));
            assert!(!reveals_key(&row));
            assert_eq!(unsealed(row.clone(), Some(&secret(1))).expect("the same"), stored(kind));
            assert!(matches!(unsealed(row, Some(&secret(2))), Err(RestoreError::WrongSecret)));
        }
    }

    #[test]
    fn missing_or_public_secret_leaves_the_key_out() {
        for missing in [None, Some(Secret::placeholder())] {
            let row = sealed(TokenKeyRow::Current, missing);
            assert_eq!(row.value, Some(vec![SEALED]));
            let replaced = unsealed(row.clone(), None).expect("a new key");
            assert_eq!(unsealed(row, Some(&secret(1))).expect("a new key"), replaced);
        }
    }

    #[test]
    fn plain_key_is_kept_only_with_a_secret() {
        let row = stored(TokenKeyRow::Current);
        assert!(reveals_key(&unsealed(row.clone(), Some(&secret(1))).expect("kept")));
        assert!(!reveals_key(&unsealed(row, None).expect("replaced")));
    }
}
