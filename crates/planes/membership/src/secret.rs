//! Cluster secrets and join tokens, which authenticate nodes to each other.

use base::Rng;
use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

/// Minimum length of a secret in bytes.
pub const SECRET_BYTES_MIN: usize = 32;
/// Maximum length of a secret in bytes.
pub const SECRET_BYTES_MAX: usize = 1024;

/// A secret key. `Debug` does not print it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secret(Box<[u8]>);

impl Secret {
    /// Wraps the bytes of a secret.
    ///
    /// # Errors
    /// If the length is out of range. The text contains the allowed range.
    pub fn new(bytes: &[u8]) -> Result<Self, String> {
        if (SECRET_BYTES_MIN..=SECRET_BYTES_MAX).contains(&bytes.len()) {
            return Ok(Self(bytes.into()));
        }
        Err(format!(
            "a cluster secret has {SECRET_BYTES_MIN} to {SECRET_BYTES_MAX} bytes, this one has {}",
            bytes.len()
        ))
    }

    /// Parses the content of a secret file.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn from_file_content(bytes: &[u8]) -> Result<Self, String> {
        // Editors and `echo` append a newline, which must not make the secret differ between nodes.
        let line = bytes.strip_suffix(b"\n").unwrap_or(bytes);
        Self::new(line.strip_suffix(b"\r").unwrap_or(line))
    }

    /// Stands in for the cluster secret if nodes authenticate by certificates. The value is public,
    /// so it proves and protects nothing.
    #[must_use]
    pub fn placeholder() -> Self {
        Self(b"certificates of both sides, checked by TLS".as_slice().into())
    }

    #[must_use]
    pub fn random(rng: &mut Rng) -> Self {
        let mut bytes = [0; SECRET_BYTES_MIN];
        rng.fill(&mut bytes);
        Self(bytes.into())
    }

    /// The raw bytes, to compute a MAC. Compare them only in constant time.
    #[must_use]
    pub fn expose(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(..)")
    }
}

/// Public id of a join token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TokenId(pub u64);

impl fmt::Display for TokenId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl FromStr for TokenId {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let bytes = HEXLOWER_PERMISSIVE.decode(text.as_bytes()).map_err(|_| ())?;
        bytes.try_into().map(u64::from_be_bytes).map(Self).map_err(|_| ())
    }
}

/// Join token, as given to a new node with `--token`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinToken {
    pub id: TokenId,
    pub key: Secret,
}

impl JoinToken {
    /// Text form for operators, shown once: `trine-ID-KEY` in hex.
    #[must_use]
    pub fn text(&self) -> String {
        format!("trine-{}-{}", self.id, HEXLOWER.encode(self.key.expose()))
    }
}

impl FromStr for JoinToken {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || {
            "this is not a join token; `trine cluster join-token` on a running node prints one"
                .to_owned()
        };
        let rest = text.trim().strip_prefix("trine-").ok_or_else(wrong)?;
        let (id, key) = rest.split_once('-').ok_or_else(wrong)?;
        let id = id.parse().map_err(|()| wrong())?;
        let bytes = HEXLOWER_PERMISSIVE.decode(key.as_bytes()).map_err(|_| wrong())?;
        Ok(Self { id, key: Secret::new(&bytes).map_err(|_| wrong())? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn join_token_round_trips_and_debug_hides_key() {
        let key = Secret::random(&mut Rng::from_seed([3; 32]));
        let token = JoinToken { id: TokenId(0xabc), key };
        assert_eq!(token.text().parse(), Ok(token.clone()));
        assert!(format!("{token:?}").contains("Secret(..)"));
        for wrong in ["", "trine-", "trine-0000000000000abc-", "trine-0000000000000abc-00", "x"] {
            assert!(wrong.parse::<JoinToken>().is_err(), "{wrong}");
        }
    }
}
