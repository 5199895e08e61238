//! Symmetric signatures of the Standard Webhooks specification. `tests/webhooks` verifies them with
//! its Python library.

use base64::{Engine, prelude::BASE64_STANDARD};
use ring::hmac;
use std::{ops::RangeInclusive, str::FromStr};

/// The sizes that the specification allows.
const KEY_BYTES: RangeInclusive<usize> = 24..=64;

#[derive(Clone, PartialEq, Eq)]
pub struct SigningKey(Vec<u8>);

impl SigningKey {
    /// Value of the header `webhook-signature`.
    pub fn sign(&self, id: &str, unix_s: u64, body: &str) -> String {
        let key = hmac::Key::new(hmac::HMAC_SHA256, &self.0);
        let tag = hmac::sign(&key, format!("{id}.{unix_s}.{body}").as_bytes());
        format!("v1,{}", BASE64_STANDARD.encode(tag))
    }
}

impl FromStr for SigningKey {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let key = text.strip_prefix("whsec_").and_then(|rest| BASE64_STANDARD.decode(rest).ok());
        key.filter(|key| KEY_BYTES.contains(&key.len())).map(Self).ok_or_else(|| {
            format!(
                "a secret is `whsec_` and {} to {} bytes in base64: \
                 `echo whsec_$(openssl rand -base64 32)` creates one",
                KEY_BYTES.start(),
                KEY_BYTES.end()
            )
        })
    }
}
