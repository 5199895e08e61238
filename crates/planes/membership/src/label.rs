//! Cluster labels, which keep a copy of a cluster apart from the original.
//!
//! A copy has the ids, the secret and the peer addresses of the original, so nothing on its disks
//! can tell the two apart. The label comes from the settings, and is never stored. It prevents
//! accidents, and authenticates nobody.

use siphasher::sip::SipHasher24;
use std::{num::NonZeroU64, str::FromStr};

/// The hash of a label. Its size is fixed, so it also fits into the header of the cluster bus.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClusterLabel(NonZeroU64);

impl FromStr for ClusterLabel {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.is_empty() {
            return Err("it is empty: name this cluster's environment, or remove the setting");
        }
        let hash = SipHasher24::new().hash(text.as_bytes());
        Ok(Self(NonZeroU64::new(hash).unwrap_or(NonZeroU64::MAX)))
    }
}

/// What one end of a connection states about its label. The default, which is all zeros on the
/// wire, stands for a peer that knows no labels.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LabelClaim {
    pub label: Option<ClusterLabel>,
    /// Whether it refuses a peer without a label, or with one if it has none. A node with an empty
    /// disk does not, and neither do Redis and Valkey.
    pub is_strict: bool,
}

impl LabelClaim {
    /// Size of an encoded claim.
    pub const BYTES: usize = 9;
    /// Protocol version that has introduced labels.
    pub const PROTOCOL: u16 = 6;

    /// Whether two nodes may communicate. Both get the same result, even if one has an empty disk.
    #[must_use]
    pub fn matches(self, other: Self) -> bool {
        let is_one_missing = self.label.is_none() || other.label.is_none();
        let is_strict = self.is_strict || other.is_strict;
        self.label == other.label || is_one_missing && !is_strict
    }

    #[must_use]
    pub fn encode(self) -> [u8; Self::BYTES] {
        let hash = self.label.map_or(0, |label| label.0.get());
        let mut bytes = [0; Self::BYTES];
        bytes[0] = self.is_strict.into();
        bytes[1..].copy_from_slice(&hash.to_be_bytes());
        bytes
    }

    #[must_use]
    pub fn decode([is_strict, hash @ ..]: [u8; Self::BYTES]) -> Self {
        let label = NonZeroU64::new(u64::from_be_bytes(hash)).map(ClusterLabel);
        Self { label, is_strict: is_strict != 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim(label: &str, is_strict: bool) -> LabelClaim {
        LabelClaim { label: label.parse().ok(), is_strict }
    }

    #[test]
    fn missing_label_matches_only_while_neither_side_is_strict() {
        for (one, other) in [(false, false), (false, true), (true, false), (true, true)] {
            let matches = |a, b| claim(a, one).matches(claim(b, other));
            assert!(matches("prod", "prod") && matches("", ""));
            assert!(!matches("prod", "drill"));
            assert_eq!([matches("prod", ""), matches("", "prod")], [!one && !other; 2]);
        }
    }

    #[test]
    fn label_encoding_is_stable() {
        let recorded = [1, 46, 7, 131, 108, 103, 101, 193, 235];
        for (claim, bytes) in [(claim("prod", true), recorded), (LabelClaim::default(), [0; 9])] {
            assert_eq!(claim.encode(), bytes);
            assert_eq!(LabelClaim::decode(bytes), claim);
        }
    }
}
