//! The cache mode `auto`: places shards on the stores of all nodes, replaces a primary that fails
//! or stops, and moves slots.
//!
//! **Gossip spreads failure reports and the map. A majority of nodes grants leases, without a
//! leader. The consensus log only puts the changes of the map in order.**
//!
//! | file | runs on | decides |
//! |---|---|---|
//! | `map.rs`, `command.rs` | every node | the replicated map: slots → shard, shard → stores |
//! | `moves.rs` | every node | when slots change their shard |
//! | `voter.rs` | voters | which epochs are confirmed, when a new primary may start, which primaries have failed |
//! | `lease.rs` | the node of a primary | until when it may acknowledge writes |
//! | `in_sync.rs` | the node of a primary | which replicas may replace it |
//! | `primary.rs` | the node of a primary | the handover to a replica |
//! | `preference.rs` | the node of a primary | when a cache with one shard moves to the preferred zone |
//! | `election.rs` | the nodes of a failed shard | its next primary |
//! | `stores.rs` | every node with stores | the [`Order`] for each of them |
//! | `redundancy.rs` | every node with stores | which copies are complete, and when a start has ended |
//! | `rejoin.rs` | a node with a new id | which shards get the keys that it has brought |
//! | `loss.rs` | every node | whether a promotion has lost writes, and what an operator has yet to acknowledge |
//! | `removal.rs` | the node that an operator asks | whether a cache has no node left, so that it may be removed |
//! | `switch.rs` | the consensus leader | when a cache passes from the cluster bus to the map, or back |
//! | `statistics.rs` | voters | which shards are too full or too busy |
//! | `planner.rs`, `placement.rs` | the consensus leader | where stores and slots should be. No failover depends on it |
//!
//! # A failover
//!
//! 1. A voter that has received no request for a shard's lease for [`SILENCE`] says so in its
//!    gossip record.
//! 2. When a majority does, the nodes of the shard ask its stores for their [`Position`]s, and
//!    propose the best one.
//! 3. The entry gives the shard a new *epoch*. Voters no longer confirm the old one.
//! 4. The new primary starts once a majority is sure that the old lease has ended.
//!
//! A false report costs a needless failover, but never causes a second writer.
//!
//! # Invariants
//!
//! 1. An epoch belongs to one run of one store. A restarted store is a candidate like the others.
//! 2. At any instant, at most one store has the lease of a shard, if the rates of the clocks differ
//!    by less than 5 %.
//! 3. A store becomes primary only if it has reached the floor, and is in sync or the shard is
//!    frozen. The exceptions are recorded as a [`Loss`].
//! 4. With [`Acks::Replica`], each replica that is in sync has received every acknowledged write.
//!    In a linearizable shard, it has them on disk.
//! 5. Each command names the version that it expects. So it may be lost, late or repeated.
//!
//! `invariants.rs` asserts what they imply for the state of one node.
#![forbid(unsafe_code)]

mod announcement;
mod command;
mod election;
mod evacuation;
mod in_sync;
mod invariants;
mod leader;
mod lease;
mod loss;
mod map;
mod message;
mod moves;
mod order;
mod peers;
mod placement;
mod planner;
mod preference;
mod primary;
mod publications;
mod redundancy;
mod rejoin;
mod removal;
mod request;
mod rows;
mod shards;
mod statistics;
mod stores;
mod surface;
mod switch;
#[cfg(test)]
mod tests;
mod view;
mod voter;

pub use announcement::{ANNOUNCEMENT_BYTES_MAX, NodeStores, STORES_MAX, StoreSet};
pub use command::{Command, NewShard, ShardChange};
pub use lease::LEASE;
pub use loss::{Finding, Loss, LossState, Skipped};
pub use map::{
    Acks, Balance, Cause, Epoch, Goals, Lineage, Map, Policy, Position, Primary, Ranges, Run,
    SHARDS_MAX, SLOTS, Shard, ShardId, StoreName, Voters,
};
pub use message::Message;
pub use moves::{EndedMove, MOVE_SLOTS_MAX, Move, MoveId, MoveReport, Moves, Obstacle, Purpose};
pub use order::{
    AssignedRole, DiskRoom, DiskState, KeyState, Leading, Order, PromotionEvent, ReplicaReport,
    Report,
};
pub use planner::{Action, Reason, Step};
pub use publications::{PUBLISHED_BYTES_MAX, Publication};
pub use removal::RemovalRefusal;
pub use request::{Refusal, Reply, Request};
pub use shards::{Settings, Shards};
pub use statistics::{HOT_KEY_BYTES_MAX, HotSlot, LISTED_SLOTS_MAX, Load, SlotLoad};
pub use surface::{Effect, Input, Member, Members, Notice, Output};
pub use switch::{
    AdoptedShard, BusMember, Cancellation, Consent, Decision, Mode, Released, Switch, Switches,
    Veto,
};
pub use view::{NodeView, View};
pub use voter::SILENCE;
