//! Requests, replicated commands and their outcomes.

use crate::{Address, JoinToken, Secret, TokenId, View};
use base::NodeId;
use serde::{Deserialize, Serialize};
use std::{sync::Arc, time::Duration};

/// Client request to the plane. Every node accepts it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// List the members. Prefer the published view, which needs no request.
    Members,
    /// Create a join token.
    MakeToken {
        ttl: Duration,
        /// Admit any number of nodes instead of one.
        reusable: bool,
    },
    /// Revoke a join token.
    EndToken(TokenId),
    /// Remove a node for good. Its id can never join again.
    Remove {
        node: NodeId,
        /// Do not check that the remaining voters run and reach each other.
        forced: bool,
    },
    /// Transfer the leadership to this voter.
    TransferLeader(NodeId),
    /// Start to use the newest formats of this build. No node can return to the previous release
    /// afterwards.
    FinalizeUpgrade,
}

/// Reply to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    Members(Arc<View>),
    /// Result of a committed command.
    Outcome(Outcome),
    /// The requested node is the leader.
    Leads(NodeId),
    /// There is no upgrade to finalize.
    AlreadyFinalized,
    /// The request was refused and changed nothing.
    Refused(Refusal),
}

/// Reason to refuse a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// This node belongs to no cluster yet.
    NotFormed,
    UnknownNode(NodeId),
    UnknownToken(TokenId),
    /// The node is the last voter.
    LastVoter,
    /// Fewer than a majority of the remaining voters are alive, so the cluster could not commit any
    /// more.
    NoMajority,
    /// These remaining voters have not answered the roll call. They may have crashed a moment ago.
    Silent(Vec<NodeId>),
    /// The link between these remaining voters is broken.
    BrokenLink(NodeId, NodeId),
    /// These nodes run an older release, so the upgrade cannot be finalized.
    Outdated(Vec<NodeId>),
    /// These members have not shown which release they run, so the upgrade cannot be finalized.
    Absent(Vec<NodeId>),
    /// The node has no vote or is not alive.
    CannotLead(NodeId),
    /// The leadership was not transferred in time. The transfer may still complete.
    TimedOut,
    /// The token would be valid for longer than `TTL_MAX`.
    TtlTooLong,
    /// [`crate::TOKENS_MAX`] tokens are open.
    TooManyTokens,
}

/// Replicated command of this plane.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Create a token that admits any number of nodes.
    MakeToken {
        id: TokenId,
        key: Secret,
        /// Expiry by the cluster time. The leader ends expired tokens with `EndTokens`.
        expires_ms: u64,
    },
    /// Delete tokens.
    EndTokens(Vec<TokenId>),
    /// Ban a node id for good.
    Remove(NodeId),
    /// Create a token that admits one node.
    MakeSingleToken {
        id: TokenId,
        key: Secret,
        /// Expiry, as in `MakeToken`.
        expires_ms: u64,
    },
    /// Bind a single-use token to the node that presented it. The first binding wins.
    UseToken { id: TokenId, node: NodeId },
    /// Reserve the cache for a node. The first claim wins.
    ClaimCache(NodeId),
    /// End the claim of a node.
    ReleaseCache(NodeId),
    /// Give a node a name; with a suffix if another node has it. No release writes this, but later
    /// variants need their positions.
    Name { node: NodeId, name: Arc<str> },
    /// Record whether a node runs stores of a Redis Cluster.
    RunStores { node: NodeId, runs: bool },
    /// Give a node a name, like `Name`, and record its peer address.
    Introduce { node: NodeId, name: Arc<str>, address: Address },
    /// Put protocol version 5 in use, by being its first command.
    FinalizeV5,
    /// The same for protocol version 6.
    FinalizeV6,
    /// The same for version 7 or a later one.
    Finalize { protocol: u16 },
}

/// Result of a command, the same on every node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The created token.
    Token(JoinToken),
    /// The command is applied.
    Done,
    /// [`crate::TOKENS_MAX`] is reached; nothing changed.
    TooManyTokens,
    /// [`crate::REMOVED_MAX`] is reached; nothing changed.
    TooManyRemoved,
}
