//! Causes that `trine explain` reports for a hash slot of the cache.

/// Reason why a store owns a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnerCause {
    /// The store has taken a slot without an owner, for example with `CLUSTER ADDSLOTS`.
    Assignment,
    /// The store has replaced its primary.
    Failover,
    /// The store has replaced its primary because of `CLUSTER FAILOVER`. Other stores see a `Failover`.
    ManualFailover,
    /// `CLUSTER SETSLOT` has moved the slot.
    Migration,
    /// Another store has claimed the slot on the bus. Its message contains no reason.
    Claim,
}

/// Reason why no replica replaces a primary that does not answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailoverObstacle {
    /// At most half of the primaries answer, and an election needs a majority.
    NoMajority,
    /// The primary has no replica.
    NoReplica,
    /// Each replica does not answer, or has `cluster-replica-no-failover`.
    NoCandidate,
    /// The only candidate lacks the keys of the primary, or its keys are too old.
    CandidateOutdated,
}
