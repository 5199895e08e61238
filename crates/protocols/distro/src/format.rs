//! How messages and snapshots carry a [`Deletion`].
//!
//! The encoding of 0.2.0 has only a version. But a deletion is the last state of its incarnation,
//! so its sequence number is free to name the reason:
//!
//! ```text
//! seq            client with a connection    other client
//! 1              Replaced                    Deregistered
//! u64::MAX - 1   Moved                       Replaced, which 0.2.0 reads as Lost
//! u64::MAX       Lost                        Lost
//! any other      Deregistered                Lost
//! ```

use crate::{Deletion, Key, Reason, Version};

const LAST: u64 = u64::MAX;
const SECOND_LAST: u64 = u64::MAX - 1;

/// The version that stands for a deletion. `Deregistered` and `Replaced` must begin an incarnation.
#[must_use]
pub fn encode(key: &impl Key, Deletion { version, reason }: Deletion) -> Version {
    let seq = match (key.connected_node(), reason) {
        (Some(_), Reason::Replaced) | (None, Reason::Deregistered) => 1,
        (Some(_), Reason::Moved) | (None, Reason::Replaced) => SECOND_LAST,
        (Some(_), Reason::Lost) => LAST,
        (Some(_), Reason::Deregistered) | (None, Reason::Lost | Reason::Moved) => {
            version.seq.max(2)
        }
    };
    Version { seq, ..version }
}

/// The deletion for which the version of a tombstone stands.
#[must_use]
pub fn decode(key: &impl Key, version: Version) -> Deletion {
    let reason = match (key.connected_node(), version.seq) {
        (Some(_), 1) | (None, SECOND_LAST) => Reason::Replaced,
        (Some(_), SECOND_LAST) => Reason::Moved,
        (Some(_), LAST) => Reason::Lost,
        (Some(_), _) | (None, 1) => Reason::Deregistered,
        (None, _) => Reason::Lost,
    };
    Deletion { version, reason }
}
