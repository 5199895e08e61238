//! Causes that `trine explain` reports for a hash slot of the cache.

/// Reason why a store owns a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnerCause {
    /// The store has taken a slot without an owner, for example with `CLUSTER ADDSLOTS`.
    Assignment,
    /// The store has replaced its primary.
    Failover,
    /// The store has replaced its primary because of `CLUSTER FAILOVER`. Other stores see a
    /// `Failover`.
    ManualFailover,
    /// `CLUSTER SETSLOT` has moved the slot.
    Migration,
    /// Another store has claimed the slot on the cluster bus. Bus messages do not carry a reason.
    Claim,
}

/// Reason why no replica replaces a primary that does not answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailoverObstacle {
    /// At most half of the primaries answer, and an election needs a majority.
    NoMajority,
    /// The primary has no replica.
    NoReplica,
    /// Every replica is either unreachable or has `cluster-replica-no-failover` set.
    NoCandidate,
    /// The only replica that could take over has no complete and recent copy of the primary's keys.
    CandidateOutdated,
}
