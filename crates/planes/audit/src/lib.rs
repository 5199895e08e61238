//! The audit log: who did what, from where, and with which result. Every node appends the same
//! records, with the same ids.
//!
//! A record reaches the replicated state in one of three ways:
//!
//! * **A change of the replicated state** carries its [`Event`] in its own log entry. Each node
//!   calls [`Audit::append`] when it applies the entry. So the record is committed with the change,
//!   and costs no round trip and no fsync.
//! * **A procedure**, such as a failover, has no single entry. It begins after a
//!   [`Command::Announce`] with its event.
//! * **Anything else**, such as a login or a backup, must work without a quorum. Its node queues
//!   the record ([`Input::Submit`]), and proposes it until it is applied.
//!
//! # Invariants
//!
//! * Each [`Category`] has its own size limit, in the state and in the queue. A record only evicts
//!   older records of its own category, and only those of the actor that uses the most space. So
//!   each of `n` actors can keep `1/n` of the limit.
//! * Only searches depend on which old records remain. So releases with different rules for
//!   eviction can share a cluster.
//! * A committed change names all of its items: see [`Event::is_complete`].
//! * A batch is applied at most once, however often it is proposed.
//! * Records that do not fit into the queue are counted in a record with the action [`DROPPED`].
#![forbid(unsafe_code)]

mod audit;
mod model;
mod queue;
mod records;
mod repeats;
mod rows;
mod surface;
#[cfg(test)]
mod tests;
mod usage;

pub use self::audit::Audit;
pub use model::{Category, DROPPED, Event, LOGIN, Outcome, Record, list};
pub use repeats::Repeats;
pub use surface::{Command, Filter, Input, Output, Reply, Request};
