//! The lock plane: leases with fencing tokens, as a replicated state machine.
//!
//! # The problem
//!
//! Jobs that must run only once, and resources with a single writer, need a lock. But no
//! distributed lock can guarantee that a former holder knows about its loss: a process may be
//! paused for an hour between its check and its write. So a grant has two parts. The *lease*
//! expires unless the holder renews it. The *fencing token* is a number that grows with each grant.
//! The holder sends the token with each write, and the written resource rejects tokens lower than
//! the highest it has seen.
//!
//! # Data flow
//!
//! ```text
//!   edge ── Request ──► step ── Propose{Command} ────────► the Raft log ──► apply ── rows ──► state tables
//!                        │                                                   │
//!   leader's timers ─────┴── ProposeInternal{Command::End} ► the Raft log    ├── Publish: views
//!                                                                            └── Reply: to queued requests
//! ```
//!
//! * `apply` never reads a clock. A lease ends by the command [`Command::End`]. The leader's `step`
//!   proposes it when the ttl has passed on the leader's monotonic clock, counted from the time at
//!   which it applied the grant or the latest renewal.
//! * `End` contains the lease's token and latest renewal. It has no effect if a newer renewal
//!   precedes it in the log.
//! * Followers keep the same timers, so a leader change does not extend a lease. A node applies a
//!   request only after the holder has sent it, so no timer ends before the holder's own count.
//! * After a restart or a snapshot, a node does not know the age of the leases, and counts their
//!   full ttl again. So a lease may last longer than its ttl, but never shorter. The same holds for
//!   the waiting times of queued requests.
//! * A lost `End` of a timer is proposed again. For a lost `Acquire`, `Renew` or `Release`, the
//!   node answers "no leader" or "outcome unknown". Clients can safely repeat all three. If the
//!   current owner acquires the lock again, this renews its lease and returns the same token.
//!
//! # The queue
//!
//! A request for a held lock can wait for a limited time, in the order of the log. Its *ticket* is
//! its log index. The request is answered when the lock is granted, or with `TimedOut`. The timeout
//! is a command as well, so a request that has timed out is never granted afterwards. If the
//! connection closes, its requests leave the queue. If such a request has just been granted the
//! lock, the grant is released, unless it was renewed since.
//!
//! # Counted holds
//!
//! Clients of Nacos know no tokens. They name their owner in each request, and a reentrant owner
//! can hold a lock several times. `Enter` adds a hold, `Leave` removes one, and the lease ends with
//! the last one. These two requests are not idempotent. `Enter` never waits. To wait for a lock, a
//! client first sends `Acquire`. The lease that it gets has zero holds, and its next `Enter` adds
//! the first one.
//!
//! After `EndWithConnection`, a connection's leases end when it closes. Only the node that serves
//! the connection knows this setting. If that node fails, the leases expire, unless their owners
//! renew them through another node.
//!
//! # Clients without an owner
//!
//! Older clients of Nacos name no owner. `AcquireAnonymous` gives each request an owner of its own,
//! and `ReleaseAnonymous` ends only such a lease. The log contains ordinary `Acquire` and `Release`
//! commands for them.
//!
//! # State
//!
//! | table | key | value |
//! |---|---|---|
//! | 0 | the lock's key | version byte, postcard of (key, `Lease`); in version 2 also the number of holds |
//! | 1 | the lock's key (`base::push_part`), ticket in 8 bytes, big-endian | version byte, postcard of (key, ticket, `Waiter`) |
//!
//! # Invariants
//!
//! * one holder: each key has at most one lease, and a key with waiters has a lease.
//! * fencing: later grants of a key have greater tokens, even if the lock was free in between. A
//!   token is the log index of its grant.
//! * never early: `ended ≥ applied(grant or latest renewal, on the leader that ends the lease) +
//!   ttl`, by that leader's clock. Exceptions are releases, and leases whose client is gone.
//! * order: `ticket(granted waiter) = min(tickets of the key's queue)`.
//! * bounded: `leases ≤ LOCKS_MAX`, `waiters of a key ≤ WAITERS_PER_LOCK_MAX`,
//!   `waiters ≤ WAITERS_MAX`. Every waiter leaves the queue after its `wait`, counted anew after a
//!   change of the leader.
//! * one reply: the node that received a request answers it exactly once. A node has at most
//!   `PENDING_MAX` unanswered acquire requests.
//!
//! # The journal
//!
//! Every node records the changes of a lock: grants, new waiters, expired waiters, releases and
//! expired leases. Renewals are not recorded.
//!
//! # Rules for holders
//!
//! * Count the ttl from *before* sending the request. The lease starts later, so it lasts at least
//!   as long.
//! * Renew after a third of the ttl. This leaves room for clocks that run at different speeds.
//! * Use a new owner name after a `Release` without a reply. The old name would get the same token
//!   while the lease exists, and the delayed release could then end it.
//!
//! # Left out
//!
//! Shared (read) locks and counting semaphores can be added when needed. Owners are plain texts,
//! not users: everyone with write permission for a lock can release it.
#![forbid(unsafe_code)]
// In this crate, a public item with a clear name needs no comment.
#![allow(missing_docs)]

mod anonymous;
mod apply;
mod check;
mod connections;
mod holds;
mod lock;
mod model;
mod pending;
mod request;
mod restore;
mod rows;
mod surface;
#[cfg(test)]
mod tests;
mod timers;

pub use apply::{LOCKS_MAX, WAITERS_MAX, WAITERS_PER_LOCK_MAX};
pub use check::{KEY_BYTES_MAX, OWNER_BYTES_MAX, TTL_MAX, TTL_MIN, WAIT_MAX};
pub use lock::{Lock, PENDING_MAX};
pub use model::{Lease, LeaseEnd, Requester, Token, View, Waiter};
pub use request::{Command, Outcome, Refusal, Reply, Request};
pub use rows::WAITERS as WAITERS_TABLE;
pub use surface::{Applied, Input, Output, ViewUpdate};
