//! Limits of a host: their defaults, their settings, and their labels in metrics.

use crate::{BULK_BYTES_MAX, DATAGRAMS_LEN_MAX, LANE_LEN_MAX, StreamLimits, WORK_LEN_MAX};
use base::Limit;

/// Default maximum size of the cache of serialized service lists; enough for about 40 000
/// instances.
pub const RENDERED_BYTES_MAX: usize = 16 << 20;
/// Default maximum size of the journal.
pub const JOURNAL_BYTES_MAX: usize = 6 << 20;
/// Default maximum size of the log since the last checkpoint.
pub const LOG_BYTES_MAX: usize = 64 << 20;

// Label values of `trine_rejected_total`.

/// Bytes waiting to be sent to one client.
pub const PUSH_BYTES: Limit = Limit::new("push_bytes");
/// Bytes waiting to be sent to all clients.
pub const PUSH_BYTES_ALL: Limit = Limit::new("push_bytes_all");
/// Unprocessed requests of one priority.
pub const LANE: Limit = Limit::new("lane");
/// Jobs of one client address that wait for a worker thread, such as password checks.
pub const PASSWORD_CHECKS: Limit = Limit::new("password_checks");
/// Heavy requests of one client that wait for a worker thread.
pub const HEAVY_REQUESTS: Limit = Limit::new("heavy_requests");
/// Logins that wait for one identity provider, in total or from one client address.
pub const PROVIDER_CALLS: Limit = Limit::new("provider_calls");
/// Rate of the logins at one identity provider, in total or from one client address.
pub const PROVIDER_RATE: Limit = Limit::new("provider_rate");
/// Datagrams waiting to be sent.
pub const DATAGRAMS: Limit = Limit::new("datagrams");
/// Backups that a node writes at once.
pub const BACKUPS: Limit = Limit::new("backups");
/// Published messages of the cache that wait for a store or for its node.
pub const CACHE_PUBLISHED: Limit = Limit::new("cache_published");

/// Limits of a host and its parts, fixed at the start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Maximum number of inputs per lane. Further requests are rejected as overloaded.
    pub lane_len_max: usize,
    /// Maximum number of jobs per client address that wait for a worker. Further ones are rejected
    /// as overloaded.
    pub work_len_max: usize,
    /// Maximum number of UDP datagrams that wait to be sent. Further datagrams are dropped, as a
    /// congested network would drop them.
    pub datagrams_len_max: usize,
    /// Maximum size of the cache of serialized service lists. Lists that were not used recently are
    /// dropped, and serialized again when needed.
    pub rendered_bytes_max: usize,
    /// Maximum size of the journal. The oldest events are dropped.
    pub journal_bytes_max: usize,
    /// Maximum size of the Raft log since the last checkpoint. Above it, writes are rejected as
    /// overloaded. Must be at least four times the size of the longest log entry.
    pub log_bytes_max: usize,
    /// Maximum number of proposed writes that still wait for their outcome. Further writes are
    /// rejected as overloaded.
    pub proposals_max: usize,
    /// Messages that wait for one peer may take this many bytes plus `log_bytes_max`. Above that
    /// sum, the link is closed and dialed again.
    pub link_bytes_max: usize,
    /// Maximum number of clients that receive pushes by UDP. Further ones have to poll.
    pub udp_subscribers_max: usize,
    /// Limits of the data that waits on client streams.
    pub streams: StreamLimits,
    /// Limits per connection of a Nacos client.
    pub nacos: nacos::Limits,
    pub config: config::Settings,
    pub access: access::Settings,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            lane_len_max: LANE_LEN_MAX,
            work_len_max: WORK_LEN_MAX,
            datagrams_len_max: DATAGRAMS_LEN_MAX,
            rendered_bytes_max: RENDERED_BYTES_MAX,
            journal_bytes_max: JOURNAL_BYTES_MAX,
            log_bytes_max: LOG_BYTES_MAX,
            proposals_max: node::PROPOSALS_MAX,
            link_bytes_max: BULK_BYTES_MAX,
            udp_subscribers_max: nacos::SUBSCRIBERS_MAX,
            streams: StreamLimits::default(),
            nacos: nacos::Limits::default(),
            config: config::Settings::default(),
            access: access::Settings::default(),
        }
    }
}
