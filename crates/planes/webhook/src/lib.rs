//! Webhooks: tells other systems about committed changes.
//!
//! This is a transactional outbox. When a node applies a change, it adds an [`Event`] to the
//! *backlog* of each webhook that subscribes to it. So an event is as durable as its change, and
//! costs no round trip. The leader sends the events in order, and removes the accepted ones with a
//! later log entry. A new leader continues with what is left.
//!
//! The audit log cannot serve as this backlog: it evicts by actor, at different times in different
//! releases, and has no records of automatic rollbacks.
//!
//! Webhooks come from settings files, which can differ between nodes. Each node therefore writes
//! its [`Subscriptions`] to the log. URLs and secrets stay in the files.
//!
//! # Invariants
//!
//! * An event leaves a backlog only if the receiver has accepted it, if it is counted as dropped,
//!   or if no member has the webhook any more.
//! * A backlog holds at most [`BACKLOG_EVENTS_MAX`] events and [`BACKLOG_BYTES_MAX`] bytes. No
//!   webhook delays another one.
//! * A node has at most one [`Delivery`] in flight for each webhook.
//! * A cluster without webhooks stores and proposes nothing, so it can still return to a release
//!   that lacks them.
#![forbid(unsafe_code)]

mod backlog;
mod model;
mod replicated;
mod rows;
mod sender;
mod surface;
#[cfg(test)]
mod tests;
mod webhooks;

pub use backlog::{BACKLOG_BYTES_MAX, BACKLOG_EVENTS_MAX};
pub use model::{EVENT_TYPES, Event, Filter, Subscriptions, WEBHOOKS_MAX};
pub use surface::{Command, Delivery, DeliveryState, Failure, Input, Output, Reply, Status};
pub use webhooks::Webhooks;
