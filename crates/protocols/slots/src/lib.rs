//! Redis Cluster: hash slots, and the cluster bus as a state machine.
//!
//! # The problem
//!
//! Each key belongs to one of 16384 slots, and each slot to one primary. All stores must agree on
//! the owners of the slots. If an owner fails, one of its replicas must replace it. There is no
//! coordinator. The protocol is that of Redis 7.0 (header version 1), so stores of Trine, Redis and
//! Valkey can form one cluster.
//!
//! # Roles
//!
//! A *store* is what Redis calls a node. It is a *primary*, or a *replica* that copies a primary.
//! Only primaries can own slots. A primary that owns slots is a *voter*. [`Bus`] is the cluster bus
//! of one store. It has no access to sockets, clocks or files: the *host*, the code that runs the
//! bus, does all I/O.
//!
//! ```text
//! host                                       Bus
//! tick at `deadline`, messages,     ──►      members, slots, epochs, elections
//! connections, reports, commands    ◄──      `poll`: send, connect, save, follow, lead, slot map changed …
//! ```
//!
//! # Messages
//!
//! | message | from → to | if it is lost |
//! |---|---|---|
//! | `Ping`, `Pong` | every store ⇄ every other store | the sender suspects the receiver after a node timeout |
//! | `Meet` | store that runs `CLUSTER MEET` → store to add | repeated on each new connection for 15 s or a node timeout, whichever is longer. If only one side completes the handshake, that side sends `Meet` again |
//! | `Fail` | store that has failure reports from a majority → all | other stores count the reports themselves |
//! | `FailoverAuthRequest`, `FailoverAuthAck` | replica ⇄ voters | the replica starts another election |
//! | `Update` | any store → store with an outdated claim to slots | the next ping with that claim causes another `Update` |
//! | `Publish`, `PublishShard` | any store → all, or its own shard | subscribers miss the message, as in Redis |
//!
//! # A failover, step by step
//!
//! 1. Each store suspects a primary that has not answered for a node timeout (`PFAIL`), and reports
//!    the suspicion in its pings.
//! 2. A store with such reports from a majority of the voters declares the primary failed (`FAIL`).
//! 3. The replica with the newest data increments the epoch and requests votes. A voter votes once
//!    per epoch, and saves the vote before it answers.
//! 4. With the votes of a majority, the replica claims the slots with the new epoch. All stores
//!    accept the claim with the highest epoch.
//!
//! # Additions to the protocol
//!
//! Other implementations ignore these additions. They are fully effective only if all voters run
//! Trine.
//!
//! * **The fence.** A primary acknowledges writes only while it holds a lease
//!   ([`Bus::write_lease`]), which the answers of a majority extend. Redis has no lease: a primary
//!   that is frozen or cut off can still acknowledge writes after it has been replaced, and these
//!   writes are lost later. `bus/lease.rs` has the four rules.
//! * **Order of elections.** If several primaries fail, their replicas request votes one after
//!   another. In Redis, simultaneous candidates split the votes.
//! * **Introductions.** All members learn of a new store at once, and the new store receives the
//!   list of all members. In Redis, both take seconds, because each message lists only a few random
//!   stores.
//! * **Slots always have an owner during a planned failover.** A store that sees a primary become a
//!   replica assigns that primary's slots to the successor at once, as in Valkey 8. In Redis 7.0,
//!   the cluster can be down for a moment.
//!
//! # Invariants
//!
//! ```text
//! slots:     no slot has two owners in one view; a replica owns none
//! votes:     a voter votes for one candidate per epoch, also across restarts
//! epochs:    with unchanged voters, a primary has at most one successor per epoch; the current epoch never decreases,
//!            except by `CLUSTER RESET HARD`
//! fence:     with unchanged voters, a primary that stays silent from its first suspicion has no lease when its replica wins
//! liveness:  a primary has a lease whenever a majority answers it and knows no successor
//! order:     `Output::Save` precedes every message that depends on it
//! ```
//!
//! `tests/simulation` checks these invariants under random faults. Two primaries for one slot
//! remain possible, as in Redis, because gossip agrees on no set of voters.
//!
//! # Limits
//!
//! * [`FRAME_BYTES_MAX`], [`PUBLISH_BYTES_MAX`]: a longer frame is an error, and the host closes
//!   the connection.
//! * [`MEMBERS_LEN_MAX`]: further stores are ignored.
//!
//! The bus has no authentication: any process that can connect can join the cluster. The host must
//! therefore allow only trusted addresses, both for inbound connections and for `Output::Connect`.
//!
//! # Left out
//!
//! The bus never sends module messages, the light header of Valkey, or extensions other than the
//! host name.
#![no_std]
#![forbid(unsafe_code)]
extern crate alloc;
#[cfg(test)]
extern crate std;

mod bus;
mod key_slot;
mod message;
mod node_address;
mod node_description;
mod node_flags;
mod nodes_file;
mod slot_set;
mod store_id;

pub use bus::{
    Bus, Candidacy, ClusterInfo, Command, CommandError, FailoverMode, KeyAccess, Keys, KeysPresent,
    LinkDescription, LinkId, LogLevel, MEMBERS_LEN_MAX, MessageCount, Output, OwnerChange,
    ReplicaLogin, Route, Settings, Shard, ShardNode, SlotChange, SlotMap, SlotOwner, SlotRange,
    StoreReport, lease_time,
};
pub use key_slot::{SLOTS, hash_tag, slot};
pub use message::{
    Body, Extension, FRAME_BYTES_MAX, FrameReader, Gossip, GossipEntry, HEADER_BYTES, Header,
    Message, MessageError, MessageFlags, PUBLISH_BYTES_MAX, Publication, SlotUpdate, with_label,
};
pub use node_address::NodeAddress;
pub use node_description::NodeDescription;
pub use node_flags::NodeFlags;
pub use nodes_file::{NodesFile, NodesFileError, NodesFileProblem};
pub use slot_set::SlotSet;
pub use store_id::StoreId;
