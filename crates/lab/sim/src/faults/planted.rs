//! Bugs planted on purpose, to test the checkers. Each bug changes the settings of a host, or the
//! data that passes between the host and its disk or node. The production crates contain no code
//! for these bugs.

mod disk_bug;
mod node_bug;
mod peer_messages;
mod read_bug;

pub(crate) use disk_bug::{DiskBug, completions};
pub(crate) use node_bug::NodeBug;

/// A planted bug. Each description begins with the crate whose failure the bug imitates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlantedBug {
    /// `storage`: a log write is reported as durable before it is written.
    LogWriteAckedEarly,
    /// `storage`: a failed fsync is reported as a success.
    FsyncErrorIgnored,
    /// `storage`: a row with a flipped bit is returned without an error.
    RowChecksumIgnored,
    /// `host`: the warm-start snapshot is never written.
    WarmStartNotWritten,
    /// `host`: only full warm-start snapshots are written, and none of the changes that follow.
    WarmStartChangesLost,
    /// `host`: the node serves clients before it has read its warm-start snapshot.
    WarmStartReadLate,
    /// `host`: every fourth write to the state tables is dropped.
    TableWritesLost,
    /// `host`: rows become durable in the state tables before the log entries they come from.
    TablesAheadOfLog,
    /// `host`: a checkpoint is reported when it begins, so the compaction of the log can overtake
    /// it.
    CheckpointAckedEarly,
    /// `host`: every third config of an installed snapshot is not read.
    SnapshotRowsLost,
    /// `host`: the node's identity and its progress of joining a cluster are not written.
    IdentityNotWritten,
    /// `host`: after a restart, the hybrid clock ignores the times that it issued before.
    ClockMarkIgnored,
    /// `membership`: each machine forms its own cluster.
    OneClusterPerNode,
    /// `consensus`: log writes omit the vote and the term.
    VoteNotWritten,
    /// `consensus`: rejected votes are counted as granted.
    RejectedVotesCounted,
    /// `consensus`: a write is acknowledged before a majority has persisted it.
    WriteAckedWithoutQuorum,
    /// `consensus`: a current or former leader answers linearizable reads without contacting a
    /// quorum.
    LeaderReadsWithoutQuorum,
    /// `consensus`: a follower answers linearizable reads without contacting the leader.
    FollowerReadsWithoutLeader,
    /// `node`: stale answers are marked as linearizable.
    StaleReadsUnmarked,
    /// `node`: all answers are marked as stale.
    AllReadsMarkedStale,
    /// `node`: the staleness counts from the arrival of the last heartbeat.
    StalenessFromHeartbeat,
    /// `node`: the staleness counts from the end of the last round, not from its start.
    StalenessFromEndOfRound,
    /// `node`: a read with a budget waits as long as any other.
    ReadBudgetIgnored,
    /// `node`: the published log index is ahead of the views.
    IndexAheadOfViews,
    /// `node`: the node serves clients before it has received the registrations that its peers
    /// know.
    ReadyBeforeSync,
    /// `naming`: a silent node counts as dead.
    SilenceTakenForDeath,
    /// `naming`: the instances of a silent node stay in all lists after the hold time.
    HoldNeverEnds,
    /// `node`: the view of a config is replaced after the reply and the notifications that depend
    /// on it.
    ConfigViewLate,
    /// `config`: the condition of a publish (CAS) is checked when it is requested, not when it is
    /// applied.
    CasCheckedEarly,
    /// `config`: every third notification is lost.
    NotificationsLost,
    /// `config`: on a follower, every third config change does not reach the views that serve
    /// reads.
    FollowerViewsLost,
    /// `config`: a follower drops every third notification to a listener.
    FollowerNotificationsLost,
    /// `naming`: instances without beats are not removed.
    MissingBeatsIgnored,
    /// `naming`: an instance stays listed after its connection is closed.
    ClosedConnectionsIgnored,
    /// `naming`: each new list is replaced by the previous one.
    OldListsPublished,
    /// `naming`: every third push is lost.
    PushesLost,
    /// `naming`: every third push is empty.
    PushesEmpty,
    /// `naming`: changes from other nodes are not pushed to subscribers.
    PeerChangesNotPushed,
    /// `distro`: a delayed duplicate of a registration restores a deregistered instance.
    NoTombstones,
    /// `distro`: digests are not compared, so records that were lost on a link are never repaired.
    DigestsIgnored,
    /// `distro`: deletions from other nodes are ignored.
    PeerDeletionsIgnored,
    /// `distro`: records from other nodes overwrite newer ones of this node.
    NewerRecordsOverwritten,
    /// `distro`: a record that another node does not list is considered deleted.
    UnlistedRecordsDeleted,
    /// `lock`: a renewal is confirmed but has no effect.
    LockRenewalsIgnored,
    /// `lock`: each node issues its own fencing tokens.
    TokensPerNode,
    /// `lock`: the first request of each node gets two replies.
    LockReplyRepeated,
}

impl PlantedBug {
    pub const ALL: [(&str, Self); 46] = [
        ("log-write-acked-early", Self::LogWriteAckedEarly),
        ("fsync-error-ignored", Self::FsyncErrorIgnored),
        ("row-checksum-ignored", Self::RowChecksumIgnored),
        ("warm-start-not-written", Self::WarmStartNotWritten),
        ("warm-start-changes-lost", Self::WarmStartChangesLost),
        ("warm-start-read-late", Self::WarmStartReadLate),
        ("table-writes-lost", Self::TableWritesLost),
        ("tables-ahead-of-log", Self::TablesAheadOfLog),
        ("checkpoint-acked-early", Self::CheckpointAckedEarly),
        ("snapshot-rows-lost", Self::SnapshotRowsLost),
        ("identity-not-written", Self::IdentityNotWritten),
        ("clock-mark-ignored", Self::ClockMarkIgnored),
        ("one-cluster-per-node", Self::OneClusterPerNode),
        ("vote-not-written", Self::VoteNotWritten),
        ("rejected-votes-counted", Self::RejectedVotesCounted),
        ("write-acked-without-quorum", Self::WriteAckedWithoutQuorum),
        ("leader-reads-without-quorum", Self::LeaderReadsWithoutQuorum),
        ("follower-reads-without-leader", Self::FollowerReadsWithoutLeader),
        ("stale-reads-unmarked", Self::StaleReadsUnmarked),
        ("all-reads-marked-stale", Self::AllReadsMarkedStale),
        ("staleness-from-heartbeat", Self::StalenessFromHeartbeat),
        ("staleness-from-end-of-round", Self::StalenessFromEndOfRound),
        ("read-budget-ignored", Self::ReadBudgetIgnored),
        ("index-ahead-of-views", Self::IndexAheadOfViews),
        ("silence-taken-for-death", Self::SilenceTakenForDeath),
        ("hold-never-ends", Self::HoldNeverEnds),
        ("ready-before-sync", Self::ReadyBeforeSync),
        ("config-view-late", Self::ConfigViewLate),
        ("cas-checked-early", Self::CasCheckedEarly),
        ("notifications-lost", Self::NotificationsLost),
        ("follower-views-lost", Self::FollowerViewsLost),
        ("follower-notifications-lost", Self::FollowerNotificationsLost),
        ("missing-beats-ignored", Self::MissingBeatsIgnored),
        ("closed-connections-ignored", Self::ClosedConnectionsIgnored),
        ("old-lists-published", Self::OldListsPublished),
        ("pushes-lost", Self::PushesLost),
        ("pushes-empty", Self::PushesEmpty),
        ("peer-changes-not-pushed", Self::PeerChangesNotPushed),
        ("no-tombstones", Self::NoTombstones),
        ("digests-ignored", Self::DigestsIgnored),
        ("peer-deletions-ignored", Self::PeerDeletionsIgnored),
        ("newer-records-overwritten", Self::NewerRecordsOverwritten),
        ("unlisted-records-deleted", Self::UnlistedRecordsDeleted),
        ("lock-renewals-ignored", Self::LockRenewalsIgnored),
        ("tokens-per-node", Self::TokensPerNode),
        ("lock-reply-repeated", Self::LockReplyRepeated),
    ];

    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().find(|(known, _)| *known == name).map(|(_, bug)| *bug)
    }
}
