use crate::NodeAddress;
use alloc::string::String;
use base::Duration;

/// Settings of the cluster bus. Names and defaults are those of Redis, without the prefix
/// `cluster-`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// A store that does not answer for this long is suspected.
    pub node_timeout: Duration,
    /// A replica does not start a failover by itself if its last contact with the primary is older
    /// than `factor + 1` node timeouts plus 10 s. 0: no limit.
    pub replica_validity_factor: u32,
    /// Number of replicas that must stay with a primary when one of its replicas migrates to a
    /// primary without replicas.
    pub migration_barrier: usize,
    /// Whether replicas migrate to primaries without replicas, and whether a primary that loses its
    /// last slot becomes a replica.
    pub allow_replica_migration: bool,
    /// Whether all slots must have a reachable owner for the cluster to be available.
    pub require_full_coverage: bool,
    /// Whether this store, as a replica, never replaces its primary by itself.
    pub replica_no_failover: bool,
    /// Announced address. Without an IP, other stores use the address of the connection.
    pub announce: NodeAddress,
    /// Announced host name, or an empty text.
    pub announce_hostname: String,
}

impl Settings {
    /// Creates settings with the defaults of Redis.
    #[must_use]
    pub fn new(announce: NodeAddress) -> Self {
        Self {
            node_timeout: Duration::from_secs(15),
            replica_validity_factor: 10,
            migration_barrier: 1,
            allow_replica_migration: true,
            require_full_coverage: true,
            replica_no_failover: false,
            announce,
            announce_hostname: String::new(),
        }
    }
}
