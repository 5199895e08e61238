//! The warm-start snapshot: the listed registrations on disk. A restarted node shows them until its
//! clients are back.
//!
//! After a long stop, many of them have deregistered, and the peers have forgotten the tombstones.
//! So a snapshot that is older than the hold time yields only fallbacks, which reach no peer. One
//! that is older than the silence limit yields nothing.
//!
//! ```text
//! snapshot = piece, piece, …           each is written once and never changed; the first ones list everything
//! piece    = TRH3 | checksum of the rest, 8 bytes | high water of the clock | section, section, … | [+]      (postcard)
//! section  = service key | whether it is the first one of the service | length of the rest, 4 bytes | registration, …
//! ```
//!
//! A newer piece replaces everything that older pieces contain about a service. So the cost of a
//! change depends on the size of the service, not of the registry. When the pieces with changes
//! exceed the size of the full list, a new snapshot is started. The old one stays on disk until the
//! new one is complete.
//!
//! Changes are collected for some seconds. A deregistration ends that wait.
//!
//! A piece ends with `+` if its last service goes on in the next one. If a crash has lost that one,
//! the older pieces apply.
//!
//! Each piece is followed by an *annex*: a piece that begins with `TRP1`, has the time, the
//! silences and recent deletions before its sections, and contains the fallbacks of the same
//! services. After a mass loss, it begins with `TRP2`, and also has the remaining time of that.
//! 0.2.0 writes an annex only during a fault.
//!
//! A piece and its annex count only together. Such a piece begins with an empty section of a
//! nameless service. If a crash has lost the annex, the piece is ignored.
//!
//! The registry changes while the snapshot is written, so the snapshot is not consistent across
//! services. This is sufficient, because peers and clients correct it after a restart.

mod piece;
mod restore;
mod write;

pub use piece::warm_start_high_water;
#[cfg(test)]
pub(crate) use piece::{has_services, stored_deletions};

use restore::Restore;
use write::SnapshotWriter;

/// A piece of the warm-start snapshot, to be stored after the previous pieces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WarmStartPiece {
    /// Whether a new snapshot begins with this piece. The old snapshot must still be kept.
    pub begins: bool,
    /// Content of the piece, to be returned unchanged in `Input::WarmStart`.
    pub bytes: Vec<u8>,
    /// Whether the new snapshot is complete with this piece and replaces the old one. Later pieces
    /// are appended to it.
    pub completes: bool,
}

/// Writes the warm-start snapshot, and restores the one of an earlier generation.
#[derive(Debug, Default)]
pub(crate) struct WarmStart {
    writer: SnapshotWriter,
    restore: Option<Restore>,
}
