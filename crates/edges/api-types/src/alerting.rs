//! How each kind of warning reaches the person on call.
//!
//! `/metrics` exports these decisions as labels of `trine_warnings`, so the alert rules need not
//! repeat them. `cargo xtask codegen` copies them into the manual.

use crate::WarningKind;

/// What monitoring does with a kind of warning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Alerting {
    /// How urgent the warning is.
    pub severity: Severity,
    /// What raises its alert.
    pub trigger: AlertTrigger,
    /// Page with the next steps, relative to the folder `docs`.
    pub runbook: &'static str,
}

/// How urgent a warning is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// Clients get errors, or data is at risk.
    Critical,
    /// Somebody should act soon.
    Warning,
    /// Advice, which can stand for months.
    Info,
}

/// What raises the alert for a warning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AlertTrigger {
    /// Its series of `trine_warnings`, after it has existed for this long.
    Gauge(AlertDelay, AlertSubject),
    /// The rule with this name, because Prometheus can tell better than a node.
    Rule(&'static str),
    /// Nothing, although the warning is in `trine_warnings`.
    Never,
    /// Nothing. The warning is missing from `trine_warnings`, because a scrape must not wait for
    /// other nodes, stores or the planner.
    Unscraped,
}

/// Time for which a warning must last before it raises an alert. Each needs a rule in
/// `deploy/prometheus/alerts.yaml`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AlertDelay {
    /// The harm is done.
    AtOnce,
    /// Longer than an election or a failover.
    OneMinute,
    /// Longer than the restart of a node.
    FiveMinutes,
}

/// What one alert stands for, however many nodes report it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AlertSubject {
    /// All warnings of this kind. One cause usually raises them on several nodes.
    Cluster,
    /// One of the nodes of a warning.
    Node,
    /// Both nodes of a warning.
    Pair,
}

impl WarningKind {
    /// What monitoring does with this kind.
    #[must_use]
    pub fn alerting(&self) -> Alerting {
        use AlertDelay::{AtOnce, FiveMinutes, OneMinute};
        use AlertSubject::{Cluster, Node, Pair};
        use AlertTrigger::{Gauge, Never, Rule, Unscraped};
        use Severity::{Critical, Info, Warning};

        let (severity, trigger, runbook) = match self {
            Self::CacheBlocked => (Critical, Unscraped, "operate/cache/monitor.md"),
            Self::CacheDiskFailing => {
                (Critical, Gauge(AtOnce, Node), "operate/runbooks/disk.md#the-disk-is-full")
            }
            Self::CacheDown | Self::ShardDown | Self::ShardReadOnly => {
                (Critical, Gauge(OneMinute, Cluster), "operate/runbooks/shard-down.md")
            }
            Self::CacheFull => {
                (Critical, Gauge(OneMinute, Cluster), "operate/runbooks/cache.md#the-cache-is-full")
            }
            Self::CacheSilent | Self::OwnerDown | Self::SlotsUnassigned => {
                (Critical, Unscraped, "operate/runbooks/shard-down.md")
            }
            Self::CertificateExpired => (
                Critical,
                Gauge(OneMinute, Node),
                "operate/runbooks/access.md#a-certificate-is-expiring",
            ),
            Self::DataLoss => (
                Critical,
                Gauge(AtOnce, Cluster),
                "operate/runbooks/cache.md#a-shard-has-lost-writes",
            ),
            Self::DiskFull => {
                (Critical, Gauge(OneMinute, Node), "operate/runbooks/disk.md#the-disk-is-full")
            }
            Self::LargePacketsLost => (
                Critical,
                Gauge(OneMinute, Cluster),
                "operate/runbooks/nodes.md#large-packets-are-lost",
            ),
            Self::LeaseMissing => {
                (Critical, Gauge(OneMinute, Node), "operate/runbooks/shard-down.md")
            }
            Self::NoLeader => {
                (Critical, Rule("TrineNoLeader"), "operate/runbooks/nodes.md#quorum-loss")
            }
            Self::StoreDamaged => (
                Critical,
                Gauge(OneMinute, Node),
                "operate/runbooks/cache.md#a-store-is-damaged-or-out-of-sync",
            ),
            Self::TablesDamaged => {
                (Critical, Gauge(OneMinute, Node), "operate/runbooks/disk.md#tables-are-damaged")
            }
            Self::AddressWrong | Self::JoinIgnored | Self::MemberExpected | Self::NodeStarting => {
                (Warning, Gauge(FiveMinutes, Node), "operate/runbooks/nodes.md#a-node-is-down")
            }
            Self::BackupBehind => (
                Warning,
                Gauge(OneMinute, Cluster),
                "operate/runbooks/delays.md#the-continuous-backup-is-behind",
            ),
            Self::CacheFileIgnored => (Warning, Unscraped, "operate/cache/migrate.md"),
            Self::CertificateExpiring => (
                Warning,
                Rule("TrineCertificateExpiring"),
                "operate/runbooks/access.md#a-certificate-is-expiring",
            ),
            Self::ClientsLost => {
                (Warning, Gauge(AtOnce, Cluster), "operate/runbooks/services.md#providers-are-lost")
            }
            Self::ClockWrong => {
                (Warning, Gauge(FiveMinutes, Node), "operate/runbooks/nodes.md#a-clock-is-wrong")
            }
            Self::ConfigsUnknown => (
                Warning,
                Gauge(OneMinute, Cluster),
                "operate/runbooks/configs.md#applications-use-unknown-configs",
            ),
            Self::DiskFilling => {
                (Warning, Gauge(FiveMinutes, Node), "operate/runbooks/disk.md#the-disk-is-full")
            }
            Self::EvictionDiffers => (Warning, Unscraped, "operate/cache/monitor.md"),
            Self::InstancesUnreachable => (
                Warning,
                Gauge(FiveMinutes, Node),
                "operate/runbooks/services.md#health-checks-fail-on-one-node",
            ),
            Self::KeyRefused | Self::OtherCluster | Self::OtherEngine => {
                (Warning, Gauge(FiveMinutes, Cluster), "operate/runbooks/nodes.md#a-node-is-down")
            }
            Self::LimitFilling => (
                Warning,
                Gauge(FiveMinutes, Cluster),
                "operate/runbooks/limits.md#a-limit-is-filling-up",
            ),
            Self::LinkDown => (
                Warning,
                Gauge(FiveMinutes, Pair),
                "operate/runbooks/services.md#clients-see-wrong-lists",
            ),
            Self::NoAnswer => (Warning, Unscraped, "operate/runbooks/nodes.md#a-node-is-down"),
            Self::NodeDown | Self::NodeIsolated => {
                (Warning, Rule("TrineNodeDown"), "operate/runbooks/nodes.md#a-node-is-down")
            }
            Self::NodeLagging => {
                (Warning, Gauge(OneMinute, Node), "operate/runbooks/nodes.md#a-node-is-lagging")
            }
            Self::PeerCertificateExpired => (
                Warning,
                Gauge(FiveMinutes, Cluster),
                "operate/runbooks/access.md#a-certificate-is-expiring",
            ),
            Self::ProviderDown => (
                Warning,
                Gauge(FiveMinutes, Cluster),
                "operate/runbooks/access.md#an-identity-provider-is-down",
            ),
            Self::RegistryDiffers => (
                Warning,
                Gauge(OneMinute, Pair),
                "operate/runbooks/services.md#clients-see-wrong-lists",
            ),
            Self::ReplicaLinkDown | Self::ReplicasLacking => (
                Warning,
                Gauge(FiveMinutes, Node),
                "operate/runbooks/cache.md#a-store-is-damaged-or-out-of-sync",
            ),
            Self::SelfPreservation => (
                Warning,
                Gauge(OneMinute, Cluster),
                "operate/runbooks/services.md#a-node-is-silent",
            ),
            Self::ServiceDisabled | Self::ServiceUnhealthy => (
                Warning,
                Gauge(OneMinute, Cluster),
                "operate/runbooks/services.md#a-service-cannot-be-called",
            ),
            Self::StoreDown => {
                (Warning, Unscraped, "operate/runbooks/cache.md#a-store-is-damaged-or-out-of-sync")
            }
            Self::WebhookDropped => {
                (Warning, Gauge(AtOnce, Cluster), "operate/runbooks/delays.md#a-webhook-is-failing")
            }
            Self::WebhookFailing => (
                Warning,
                Gauge(FiveMinutes, Cluster),
                "operate/runbooks/delays.md#a-webhook-is-failing",
            ),
            Self::Unknown(_) => (Warning, Unscraped, "operate/monitor.md"),
            Self::CacheAnonymous | Self::CacheShared => (Info, Never, "operate/cache/security.md"),
            Self::CacheLoading => (Info, Never, "operate/runbooks/shard-down.md"),
            Self::CacheOnOneNode => {
                (Info, Unscraped, "operate/cache/README.md#change-the-caches-mode")
            }
            Self::CacheSettingsDiffer
            | Self::HotSlot
            | Self::NoFailover
            | Self::SpareStores
            | Self::TooFewNodes => (Info, Never, "operate/cache/auto.md"),
            Self::ConfigsUnencrypted => (Info, Never, "operate/configs.md#encrypted-configs"),
            Self::ImportRemains => (Info, Never, "operate/migrate.md"),
            Self::JoinMissing => (Info, Never, "operate/nodes.md#replace-a-node"),
            Self::MovePostponed => (Info, Unscraped, "operate/cache/auto.md"),
            Self::PrimariesOnOneNode | Self::ReplicaMissing => {
                (Info, Unscraped, "operate/cache/manual.md")
            }
            Self::ShardInOneZone | Self::VotersInOneZone => (Info, Never, "deploy/zones.md"),
            Self::TwoVoters | Self::VotersOnOneHost => (Info, Never, "operate/nodes.md#add-a-node"),
            Self::UpgradePending => (Info, Never, "operate/upgrade.md"),
            Self::WebhookInactive => (Info, Never, "operate/webhooks.md"),
        };
        Alerting { severity, trigger, runbook }
    }
}

impl Severity {
    /// Value of the label `severity`.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::Critical => "critical",
            Self::Warning => "warning",
            Self::Info => "info",
        }
    }
}

impl AlertDelay {
    /// Value of the label `delay`, as a duration of Prometheus.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::AtOnce => "0s",
            Self::OneMinute => "1m",
            Self::FiveMinutes => "5m",
        }
    }
}
