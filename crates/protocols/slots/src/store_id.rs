//! Ids of stores.

use base::Rng;
use core::fmt;
use core::str::FromStr;
use data_encoding::HEXLOWER;

/// Node id of Redis Cluster: 20 bytes, written as 40 lower-case hexadecimal digits. A store has the
/// same id in all messages and files until `CLUSTER RESET HARD`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StoreId([u8; 20]);

impl StoreId {
    /// Number of digits.
    pub const DIGITS: usize = 40;

    /// Creates a random id.
    #[must_use]
    pub fn random(rng: &mut Rng) -> Self {
        let mut bytes = [0; 20];
        rng.fill(&mut bytes);
        Self(bytes)
    }

    /// Creates the id with these bytes.
    #[must_use]
    pub fn from_bytes(bytes: [u8; 20]) -> Self {
        Self(bytes)
    }

    /// The bytes of the id.
    #[must_use]
    pub fn to_bytes(self) -> [u8; 20] {
        self.0
    }

    /// Parses 40 lower-case hexadecimal digits. The order of ids is the order of their digits.
    #[must_use]
    pub fn parse(digits: &[u8]) -> Option<Self> {
        let digits: &[u8; Self::DIGITS] = digits.try_into().ok()?;
        let mut bytes = [0; 20];
        HEXLOWER.decode_mut(digits, &mut bytes).ok()?;
        Some(Self(bytes))
    }

    /// Returns the id as 40 hexadecimal digits, as messages contain it.
    #[must_use]
    pub fn digits(&self) -> [u8; Self::DIGITS] {
        let mut digits = [0; Self::DIGITS];
        HEXLOWER.encode_mut(&self.0, &mut digits);
        digits
    }
}

impl FromStr for StoreId {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        Self::parse(text.as_bytes()).ok_or(())
    }
}

impl fmt::Display for StoreId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        HEXLOWER.encode_write(&self.0, f)
    }
}

impl fmt::Debug for StoreId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;

    #[test]
    fn id_survives_text_round_trip() {
        let id = StoreId::random(&mut Rng::from_seed([3; 32]));
        assert_eq!(id.to_string().parse(), Ok(id));
        assert_eq!(id.to_string().as_bytes(), id.digits());
    }

    #[test]
    fn text_that_is_no_id_is_refused() {
        let digits = "0123456789abcdef0123456789abcdef01234567";
        assert!(digits.parse::<StoreId>().is_ok());
        for text in ["", &digits[1..], &digits.to_uppercase(), &digits.replace('0', "g")] {
            assert_eq!(text.parse::<StoreId>(), Err(()), "{text}");
        }
    }
}
