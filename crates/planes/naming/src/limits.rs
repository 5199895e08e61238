//! Limits of the registry: what clients and operators can create, and the sizes of replies.

use crate::{Naming, Settings};
use base::{Limit, LimitUsage};

// Label values of `trine_rejected_total`.

/// Requests that wait for replies of other nodes, or for a rebuilt list.
pub const QUERIES: Limit = Limit::new("queries");
/// Characters of an instance's metadata.
pub const INSTANCE_METADATA: Limit = Limit::new("instance_metadata");
/// Services that one connection subscribes to.
pub const SUBSCRIPTIONS: Limit = Limit::new("subscriptions");
/// Instances of one connection or of one request.
pub const INSTANCES: Limit = Limit::new("instances");

// Limits for clients. Further items are refused, unless noted otherwise.

/// Maximum number of instances that one connection can register in all services.
pub const INSTANCES_PER_CONNECTION_MAX: usize = 10_000;
/// Maximum number of services that one connection can subscribe to.
pub const SUBSCRIPTIONS_PER_CONNECTION_MAX: usize = 10_000;
/// Maximum number of ephemeral instances in all services, with a quota for each namespace. A node
/// counts the instances that it knows, so the nodes together can exceed it by those that are not
/// replicated yet.
pub const EPHEMERAL_INSTANCES_MAX: usize = 2_000_000;
/// Maximum [size](crate::Size) of all ephemeral instances in bytes. It is counted like
/// [`EPHEMERAL_INSTANCES_MAX`].
pub const EPHEMERAL_BYTES_MAX: usize = 2 << 30;
/// Maximum number of characters of an instance id. The default id of an instance with the longest
/// names fits.
pub const INSTANCE_ID_CHARS_MAX: usize = 1_024;
/// Maximum number of subscriptions of all connections of a node. A connection with more than
/// [`USUAL_SUBSCRIPTIONS_MAX`] gets only the first half, so that room remains for usual clients.
pub const SUBSCRIPTIONS_MAX: usize = 4_000_000;
/// See [`SUBSCRIPTIONS_MAX`].
pub const USUAL_SUBSCRIPTIONS_MAX: usize = 100;
/// Maximum number of forwarded requests without a reply. At the limit this node executes further
/// requests itself.
pub const FORWARDS_PENDING_MAX: usize = 10_000;

// Limits for operators and for the size of log entries. They are equal on all nodes, because
// `apply` checks them. Each namespace has a quota of the totals: see `plane::Usage`.

/// Maximum number of persistent instances in all services.
pub const PERSISTENT_INSTANCES_MAX: usize = 200_000;
/// Maximum number of services with properties set by an operator.
pub const SERVICES_WITH_METADATA_MAX: usize = 100_000;
/// Maximum number of instance overrides.
pub const OVERRIDES_MAX: usize = 200_000;
/// Maximum number of cluster names with settings.
pub const CLUSTERS_WITH_SETTINGS_MAX: usize = 100_000;
/// Maximum number of characters in the metadata of one instance or service in the log (keys and
/// values). The limit for requests is `Settings::metadata_chars_max`, which cannot be greater.
/// Concurrent edits of one instance can exceed that setting together, up to this limit.
pub const METADATA_CHARS_MAX: usize = 65_536;
/// Maximum number of instances in one edit. With the limits of names and metadata, an edit has at
/// most 11 MiB and fits into a log entry.
pub const INSTANCES_EDITED_MAX: usize = 10_000;
/// Maximum [size](crate::Size) of one edit in bytes: the stored and the new metadata, summed over
/// all of its instances. An edit of a single instance always fits.
/// An edit is applied in one step, so other requests and consensus wait for it.
pub const EDIT_BYTES_MAX: u64 = 32 << 20;
/// Maximum [size](crate::Size) of all persistent instances, overrides, and settings of services and
/// cluster names, in bytes.
pub const REPLICATED_BYTES_MAX: u64 = 512 << 20;

// Work in the background.

/// Maximum number of running health checks on a node. At the limit further checks wait.
pub const CHECKS_AT_ONCE_MAX: usize = 256;
/// Maximum number of waiting health checks that other nodes have asked for. At the limit this node
/// abstains.
pub const OPINION_REQUESTS_MAX: usize = 3 * CHECKS_AT_ONCE_MAX;
/// Maximum number of records that a stopping node examines for the handoff before it pauses for
/// other messages.
pub const HANDOFF_BURST_MAX: usize = 1_000;
/// Maximum number of verifications (`trine cluster verify`) that one node runs at once. Further
/// ones are refused.
pub const VERIFICATIONS_MAX: usize = 16;
/// Maximum number of requests that wait until a list shows a changed health checker. Further ones
/// are refused.
pub const REBUILD_WAITERS_MAX: usize = 128;
/// Maximum total size of the pieces that hold the full list of a warm-start snapshot. At the limit,
/// writing stops. The remaining services are missing from the snapshot until they change.
pub const WARM_START_BYTES_MAX: usize = 64 << 20;

// Sizes of pages and replies.

/// Maximum number of services in one page of checksums.
pub const DIGESTS_PER_PAGE: usize = 1_000;
/// Maximum number of clients, or of services, in one page. One step reads a page.
pub const CLIENTS_PER_PAGE: usize = 1_000;
/// Maximum number of overrides and services that one step searches for drains.
pub const OVERRIDES_PER_PAGE: usize = 1_000;
/// Maximum number of publishers or subscribers that are listed for one service.
pub const CLIENTS_OF_SERVICE_MAX: usize = 10_000;
/// Maximum number of differing services that one peer reports.
pub const DIFFERENCES_PER_PEER_MAX: usize = 100;
/// Maximum number of differing addresses that are reported per service.
pub const ADDRESSES_PER_DIFFERENCE_MAX: usize = 100;

impl Naming {
    /// How full the quotas of the namespaces are.
    #[must_use]
    pub fn limit_usage(&self) -> [LimitUsage; 7] {
        let Settings { instances_max, instances_bytes_max, .. } = self.context.settings;
        let ephemeral = self.ephemeral.by_client();
        let stored = self.replicated.state();
        [
            ("instances_all", &ephemeral.usage, instances_max as u64),
            ("instances_size_all", &ephemeral.bytes, instances_bytes_max as u64),
            ("persistent_instances", &stored.instances_count, PERSISTENT_INSTANCES_MAX as u64),
            ("instance_overrides", &stored.overrides_count, OVERRIDES_MAX as u64),
            ("service_settings", &stored.metadata_count, SERVICES_WITH_METADATA_MAX as u64),
            ("cluster_settings", &stored.clusters_count, CLUSTERS_WITH_SETTINGS_MAX as u64),
            ("registry_size", &stored.bytes, REPLICATED_BYTES_MAX),
        ]
        .map(|(limit, usage, total_max)| usage.fullest(limit, total_max, "trine service list -A"))
    }
}
