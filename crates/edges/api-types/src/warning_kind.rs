//! The kinds of warnings. `cargo xtask codegen` copies their descriptions into the manual.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// What a warning of `trine status` or `trine cluster warnings` is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum WarningKind {
    /// A node advertises an address at which other nodes cannot reach it.
    AddressWrong,
    /// The continuous backup has lacked a change for more than five minutes.
    BackupBehind,
    /// `cache.anonymous_from` admits cache clients without a login.
    CacheAnonymous,
    /// A script that has written has blocked its store for over 10 seconds.
    CacheBlocked,
    /// A store rejects writes, because its disk fails or is full.
    CacheDiskFailing,
    /// Stores reply with `CLUSTERDOWN`.
    CacheDown,
    /// A data file, such as `dump.rdb`, lies beside a store's own files, and was not loaded.
    CacheFileIgnored,
    /// A store rejects writes, because its memory is full.
    CacheFull,
    /// A store is loading its keys, and rejects commands.
    CacheLoading,
    /// The cache runs on one node, without a replica.
    CacheOnOneNode,
    /// A node's cache settings differ from those in effect.
    CacheSettingsDiffer,
    /// The cluster has several caches, and some users may use all of them.
    CacheShared,
    /// No store answers.
    CacheSilent,
    /// A node's TLS certificate has expired.
    CertificateExpired,
    /// A node's TLS certificate expires soon.
    CertificateExpiring,
    /// Services have lost all their providers, and list them as fallbacks.
    ClientsLost,
    /// A node's clock differs from those of other nodes.
    ClockWrong,
    /// `cipher-` configs have no data key, so they are probably plain text.
    ConfigsUnencrypted,
    /// Applications use configs that this cluster has never seen.
    ConfigsUnknown,
    /// A shard may have lost acknowledged writes.
    DataLoss,
    /// A node's disk is filling up.
    DiskFilling,
    /// A node's disk is too full to publish configs.
    DiskFull,
    /// A replica has another eviction policy than its primary, so a failover would change it.
    EvictionDiffers,
    /// One slot takes more CPU time than an average shard.
    HotSlot,
    /// A node still has `import`, so losing all disks would bring back outdated data.
    ImportRemains,
    /// A node cannot reach persistent instances that other nodes reach.
    InstancesUnreachable,
    /// A node is alone in its cluster, although `join` names others.
    JoinIgnored,
    /// A node lacks `join`, so it would form a new cluster after losing its disk.
    JoinMissing,
    /// A peer rejects a node's cluster secret or join token.
    KeyRefused,
    /// Small packets pass between nodes, but large ones do not, as with a wrong MTU.
    LargePacketsLost,
    /// A primary has no lease, and rejects writes.
    LeaseMissing,
    /// A limit is nearly or fully used.
    LimitFilling,
    /// Two running nodes are not connected.
    LinkDown,
    /// A node has formed a new cluster where a peer expects a member of its own.
    MemberExpected,
    /// A shard cannot give its slots away yet.
    MovePostponed,
    /// Nodes or stores did not answer, so their warnings are missing.
    NoAnswer,
    /// The cache cannot fail over, because the cluster has fewer than three voters.
    NoFailover,
    /// A node knows no leader, so writes of configs and locks wait.
    NoLeader,
    /// A node has failed or was stopped.
    NodeDown,
    /// A node cannot reach a majority, and rejects writes of configs and locks.
    NodeIsolated,
    /// A node has fallen behind the others.
    NodeLagging,
    /// A node has not finished starting.
    NodeStarting,
    /// A peer belongs to another cluster, or has another cluster label.
    OtherCluster,
    /// A peer runs another consensus engine.
    OtherEngine,
    /// A store that owns slots does not answer.
    OwnerDown,
    /// A node cannot connect to a peer whose certificate has expired.
    PeerCertificateExpired,
    /// In `manual` mode, one node has at least half of the primaries.
    PrimariesOnOneNode,
    /// A node cannot use the LDAP directory or the OIDC provider.
    ProviderDown,
    /// The registries of two nodes have differed for more than five seconds.
    RegistryDiffers,
    /// A replica receives no changes from its primary.
    ReplicaLinkDown,
    /// In `manual` mode, a primary has no replica on another node.
    ReplicaMissing,
    /// A shard has fewer replicas in sync than configured.
    ReplicasLacking,
    /// The instances of a silent node are being preserved.
    SelfPreservation,
    /// A service has callers, but its instances are disabled, unhealthy or of weight 0.
    ServiceDisabled,
    /// All instances of a service are unhealthy.
    ServiceUnhealthy,
    /// A shard has no working primary.
    ShardDown,
    /// All stores of a shard are in one zone.
    ShardInOneZone,
    /// A shard has no replica in sync, and rejects writes. If linearizable, it rejects reads too.
    ShardReadOnly,
    /// Some slots have no owner.
    SlotsUnassigned,
    /// Some stores belong to no shard, so their memory is unused.
    SpareStores,
    /// A store cannot start from its files, and leaves them unchanged.
    StoreDamaged,
    /// A store without slots does not answer.
    StoreDown,
    /// A node has found damage in its state tables.
    TablesDamaged,
    /// The cache has too few nodes for its replicas.
    TooFewNodes,
    /// The cluster has two voters, so losing either stops writes of configs and locks.
    TwoVoters,
    /// The upgrade is not finalized: a rollback is possible, and some new features are off.
    UpgradePending,
    /// One zone has at least half of the voters, so the cache cannot fail over without it.
    VotersInOneZone,
    /// One machine runs at least half of the voters, so its loss ends the quorum.
    VotersOnOneHost,
    /// A webhook's full backlog has dropped events.
    WebhookDropped,
    /// A webhook's events cannot be delivered, or have waited for more than five minutes.
    WebhookFailing,
    /// A webhook does not announce changes yet.
    WebhookInactive,
    /// A kind from a node of another version. It is passed on unchanged.
    #[serde(untagged)]
    Unknown(String),
}

impl fmt::Display for WarningKind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(formatter)
    }
}

#[cfg(test)]
mod tests {
    use crate::{WarningKind, Warnings};
    use serde_json::json;

    #[test]
    fn kinds_of_another_version_survive_a_merge() {
        let items = ["node-down", "new-a", "new-b"]
            .map(|kind| json!({"kind": kind, "text": "", "command": ""}));
        let sent = json!({"items": items, "silent": []});
        let part: Warnings = serde_json::from_value(sent.clone()).expect("valid");
        let merged = Warnings::of_parts(vec![part.clone(), part], Vec::new());
        assert_eq!(merged.items[0].kind, WarningKind::NodeDown);
        assert_eq!(merged.items[1].kind.to_string(), "new-a");
        assert_eq!(json!(merged), sent);
    }
}
