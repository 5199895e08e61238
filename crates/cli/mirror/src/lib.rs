//! Makes a cache equal to the keys of a file or of a running Redis, and proves it. This is the
//! state machine of `trine cache import`.
//!
//! The *source's* keys are in memory: loaded from files, or kept by a replica. The *target*
//! receives whole keys, never the source's commands. So a write can be repeated after a failover,
//! and no command spans slots.
//!
//! # Rounds
//!
//! [`Mirror::next_job`] hands out one [`Job`] at a time, in this order:
//!
//! ```text
//!  probe      ask the target's stores whether anything but this import has changed them
//!  ask        read the source's offset, if the operator wants to finish
//!  scan       read some unverified slots from the target, and compare them
//!  libraries  replace the function libraries that differ
//!  send       write the keys that differ, or that the source has changed
//!  confirm    read these keys back, and compare them
//! ```
//!
//! At first, all slots are unverified, so the first copy is only a large repair.
//!
//! | event | result |
//! |---|---|
//! | the source writes, deletes, renames, expires or evicts a key | the key is sent again |
//! | the source flushes or swaps a database, or sends a new full sync | all slots are unverified |
//! | a store restarts, fails over, is flushed, or gains slots | these slots are unverified |
//! | a write to the target fails | its slots are unverified |
//! | a store evicts a key, or a client writes to it or to its predecessor | an [`Error`] |
//!
//! # Invariants
//!
//! * Each key is in an unverified slot, waits to be sent, waits to be confirmed, or was found equal
//!   and has not changed since.
//! * [`Job::Done`] directly follows a probe, and only keys of the last kind are left.
//! * With a running source, these keys are those at an offset that the source has reported as its
//!   own, after a second without writes.
//! * While a full sync is incomplete, nothing is compared or sent.
#![forbid(unsafe_code)]

mod ending;
mod ledger;
mod machine;
mod snapshot;
mod surface;
#[cfg(test)]
mod tests;

pub use machine::Mirror;
pub use snapshot::Snapshot;
pub use store::{Follower, FollowerInput, FollowerOutput, IMPORT_LEASE};
pub use surface::{
    Changes, Error, Job, Key, Note, Outcome, Scope, SourceStatus, Summary, TargetStore,
};
