//! The event journal of a node: state changes of all planes, each with its cause.
//!
//! Cores and planes report the type and the subject of an event (`Kind`, `Subject`). The node adds
//! its id, the time, and the input that it was processing. Beats and other routine inputs are
//! not recorded. An instance that misses its beats is recorded as `BecameUnhealthy` or `Expired`.
//!
//! A node keeps the newest events in a ring with a limit in bytes. `merge` combines the journals of
//! several nodes in the order of the hybrid clock, which is consistent with causality.
#![no_std]
#![forbid(unsafe_code)]
extern crate alloc;
#[cfg(test)]
extern crate std;

mod event;
mod ring;
mod shard;
mod slot;

pub use event::{Abandonment, Cause, Event, EventId, Kind, Subject};
pub use ring::{Journal, merge};
pub use shard::{Promotion, ShardEvent};
pub use slot::{FailoverObstacle, OwnerCause};
