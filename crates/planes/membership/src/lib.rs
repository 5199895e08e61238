//! The cluster plane: bootstrap, membership, liveness and admission of nodes.
//!
//! # Problem
//!
//! Raft needs the same initial voters on every node, exactly once. The registry needs to know which
//! nodes are alive. Operators want to start nodes in any order, add and remove nodes, and never end
//! up with two clusters instead of one. No node may be special, because any node can fail.
//!
//! # Parts
//!
//! A *link* is an open connection to another node.
//!
//! | module | task | mechanism |
//! |---|---|---|
//! | `bootstrap` | decide which cluster this node belongs to | [`Formation`], persisted before it is sent; has its own essay |
//! | `liveness` | detect failed nodes | drives the [`gossip`] core over existing links; emits `NodeAlive`, `NodeGone` |
//! | `links` | choose the nodes to connect to | `Effect::Links`: all members, and every address whose node is unknown |
//! | `membership` | add and remove Raft members | the leader makes one membership change at a time |
//! | `reach` | detect broken links between voters | each node publishes the voters that it does not hear |
//! | `succession` | choose the node that should lead | one ranking by health, links and zone, with a back-off |
//! | `replacement` | replace a node that lost its disk | the new id takes over the vote of the old id |
//! | `non_voter` | keep a node a learner for good | it never asks for a vote |
//! | `roll_call` | remove a voter or finalize an upgrade, although a node may have just stopped | waits until each of the others has answered a call |
//! | `cache_owner` | choose the one node that runs the cache | the first claim in the Raft log wins |
//! | `replicated_state` | store join tokens, removed ids, protocol version and cache owner | applied from the Raft log |
//! | `protocol` | keep members of different versions compatible | protocol versions; has its own essay |
//! | `duplicate_identity` | detect copied data directories | the node that started later stops |
//! | `label` | keep a copied cluster apart from the original | a setting that is never stored |
//! | `stalls` | detect paths that lose large packets | a voter is heard on the urgent lane, but not on the bulk lane |
//! | `strangers` | detect nodes that formed a cluster of their own by mistake | refused links |
//! | `wrong_address` | detect peers whose advertised address leads to this node | a pure function of an accepted connection |
//! | `time` | keep one wrong clock from deleting data | the median of the members' clocks |
//! | `balance` | plan which clients move to other nodes | a pure function of the client counts |
//!
//! Gossip detects failures, but only Raft changes the membership. A `Down` node is listed as down,
//! receives no leadership transfer, and its registrations become orphans, but it keeps its vote.
//!
//! # Messages
//!
//! Every message carries the generation and the address of its sender.
//!
//! | message | from → to | if it is lost |
//! |---|---|---|
//! | `Gossip` | see [`gossip`] | see [`gossip`] |
//! | `Forming` | a node without a cluster → all linked nodes, which answer with the same message | sent again within 0.3 s |
//! | `Join` | a node without a vote → all linked nodes | sent again within 1 s |
//! | `ProtocolInUse` | a member → a node that never votes, in answer to `Forming` | sent again in answer to the next one |
//! | `TransferLeader` | the node that received the request → the leader, and both → the successor | the request times out |
//! | `Removed` | any member → a removed node | sent again in answer to its next message or link |
//! | `DuplicateIdentity` | a node that sees two generations of one id → the later generation | sent again while both are active |
//! | `RollCall`, `Present` | the node that got a removal or finalization ↔ each other member | called again every 250 ms; the request is refused after 3 s |
//!
//! # Adding a node
//!
//! 1. The new node links to a member, authenticated by the cluster secret or a join token, and
//!    persists `Joining`.
//! 2. It starts its Raft engine without voters and sends `Join` to all linked nodes.
//! 3. The leader adds it as a learner, which brings it the log or a snapshot.
//! 4. The node repeats `Join` with its applied index. When it has caught up, the leader makes it a
//!    voter.
//!
//! A new leader continues at any step: it receives the same `Join` messages, and the members are in
//! the log.
//!
//! # Removing a node
//!
//! * For good: `Command::Remove` is committed first, so that every later leader knows of it. Then
//!   the leader removes the node from the Raft members. The node stops when it applies this
//!   membership change, or when any member sends it `Removed`. A leader that is to be removed hands
//!   over first. The request is refused if it would leave no live majority.
//! * After a disk loss: the node returns with a new id and takes over the vote of the old one, see
//!   `replacement`.
//! * For a planned stop: `Input::Leave` transfers the leadership and announces the departure, so
//!   that no failure detection is needed.
//!
//! # Invariants
//!
//! Those of the bootstrap are listed in `bootstrap`.
//!
//! ```text
//! identity:   a formation is durable before other nodes receive it
//! engine:     linked nodes run the same consensus engine, which is durable with the first formation
//! removed:    removed(n) in the log ⇒ n never becomes a member again
//! changes:    one membership change at a time, proposed by the leader only
//! view:       published before the reply that depends on it
//! ```
//!
//! # Limits
//!
//! [`SEEDS_MAX`], `expect`: the node refuses to start. [`TOKENS_MAX`], [`REMOVED_MAX`]: the command
//! is refused. [`VOTERS_MAX`]: further nodes stay learners. [`LINKS_MAX`]: further addresses
//! wait. [`TRANSFERS_MAX`]: the request is refused. `STRANGERS_MAX`: further strangers are refused
//! without a warning.
//!
//! # Left out
//!
//! Witnesses; automatic removal of dead voters that no node replaces;
//! changing the secret at run time.
#![forbid(unsafe_code)]
// In this crate, a public item with a clear name needs no comment.
#![allow(missing_docs)]

mod admin;
mod balance;
mod bootstrap;
mod cache_owner;
mod cluster;
mod duplicate_identity;
mod error;
mod formation;
mod identity;
mod introduction;
mod label;
mod links;
mod liveness;
mod membership;
mod message;
mod names;
mod non_voter;
mod protocol;
mod reach;
mod replacement;
mod replicated_state;
mod request;
mod roll_call;
mod secret;
mod settings;
mod stalls;
mod strangers;
mod succession;
mod surface;
#[cfg(test)]
mod tests;
mod time;
mod version;
mod view;
mod wrong_address;

pub use admin::{TRANSFER_TIMEOUT, TRANSFERS_MAX, TTL_MAX};
pub use balance::{ClientCount, ClientMove, MachineLoad, TOLERANCE, plan_rebalance};
pub use bootstrap::survey::{EMPTY_CLUSTER_REFUSAL, Finding, Founding, InitialData};
pub use cluster::Cluster;
pub use error::Error;
pub use formation::{ClusterId, Formation, Founder};
pub use gossip::{Address, Protocols, State};
pub use identity::{IDENTITY_BYTES_MAX, Identity};
pub use introduction::{INTRODUCTION_BYTES_MAX, Introduction, LinkRefusal};
pub use label::{ClusterLabel, LabelClaim};
pub use links::LINKS_MAX;
pub use liveness::ANNOUNCEMENT_BYTES_MAX;
pub use membership::VOTERS_MAX;
pub use message::{Body, CallId, Forming, MESSAGE_BYTES_MAX, Message};
pub use names::{NAME_CHARS_MAX, Names, check_name};
pub use protocol::PROTOCOLS;
pub use replicated_state::{PROTOCOLS_TABLE, REMOVED_MAX, TOKENS_MAX, finalized_protocol};
pub use request::{Command, Outcome, Refusal, Reply, Request};
pub use secret::{JoinToken, SECRET_BYTES_MAX, SECRET_BYTES_MIN, Secret, TokenId};
pub use settings::{SEEDS_MAX, Settings};
pub use strangers::Stranger;
pub use succession::Fitness;
pub use surface::{Applied, Effect, Input, Output};
pub use time::{AgreedClock, ClusterTime};
pub use view::{Admission, Member, Role, Token, View};
pub use wrong_address::{WrongAddress, is_loopback};
