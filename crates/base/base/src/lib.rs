//! Types that all other crates share: typed ids, time and randomness as values, a bounded
//! queue, and budgets of memory.
//!
//! This crate has no access to clocks, sockets or system randomness; `no_std` makes any use a
//! compile error. So every run can be replayed from its seed.
#![no_std]
#![forbid(unsafe_code)]
extern crate alloc;
#[cfg(test)]
extern crate std;

mod budget;
mod deferred;
mod engine;
mod freshness;
mod host_port;
mod hybrid_clock;
mod ids;
mod lane;
mod limit;
mod log;
mod member_change;
mod network;
mod ordered_key;
mod pattern;
mod queue;
mod repeated;
mod rng;
mod row;
mod time;
mod units;

pub use budget::{Budget, Reservation};
pub use core::time::Duration;
pub use deferred::Deferred;
pub use engine::Engine;
pub use freshness::{BOUND_MAX, Consistency, Demand, Freshness, READ_BUDGET_MAX, Unconfirmed};
pub use host_port::{bare_host, host_of, join_host_port, split_host_port};
pub use hybrid_clock::{CLOCK_SKEW_MAX, HybridClock, HybridTime};
pub use ids::{ConnectionId, LogIndex, NodeId, ProposalId, RequestId, Revision, Term};
pub use lane::Lane;
pub use limit::{Limit, LimitUsage};
pub use log::{LogRecord, LogWrite, RecoveredLog};
pub use member_change::MemberChange;
pub use network::Network;
pub use ordered_key::push_part;
pub use pattern::matches_pattern;
pub use queue::BoundedQueue;
pub use repeated::Repeated;
pub use rng::Rng;
pub use row::Row;
pub use time::{Instant, Now};
pub use units::{parse_duration, parse_size};
