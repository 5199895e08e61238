//! Settings of the registry.

use crate::{
    INSTANCES_PER_CONNECTION_MAX, SUBSCRIPTIONS_PER_CONNECTION_MAX,
    limits::{EPHEMERAL_BYTES_MAX, EPHEMERAL_INSTANCES_MAX, SUBSCRIPTIONS_MAX},
};
use base::Duration;

/// Times and limits of the registry. Where clients can notice a difference, the defaults are those
/// of Nacos.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Interval between beats that HTTP clients are asked to use.
    pub beat_interval: Duration,
    /// Time without a beat after which an instance is unhealthy.
    pub unhealthy_after: Duration,
    /// Time without a beat after which an instance is removed.
    pub removed_after: Duration,
    /// Time for which instances stay listed in their last known state while a peer is silent. Zero
    /// turns self-preservation off.
    pub hold_time: Duration,
    /// Time after which a silent peer counts as gone; at least `hold_time`.
    pub silence_limit: Duration,
    /// Delay between the first change of a service and its push. Changes in between share the push.
    pub push_delay: Duration,
    /// Maximum interval between two pushes of a service that changes constantly.
    pub push_window_max: Duration,
    /// Time after which a service without instances and subscribers is removed from the lists. A
    /// service with properties set by an operator stays.
    pub empty_service_kept: Duration,
    /// Interval at which changes are written to the warm-start snapshot. A deregistration is
    /// written earlier.
    pub warm_start_interval: Duration,
    /// Maximum number of simultaneous health checks of persistent instances. With the default of 0
    /// nothing is checked, and the instances keep the health status they were registered with. A
    /// server that executes `Effect::Check` sets [`CHECKS_AT_ONCE_MAX`](crate::CHECKS_AT_ONCE_MAX).
    pub checks_at_once_max: usize,
    /// Maximum number of instances per connection, by default [`INSTANCES_PER_CONNECTION_MAX`].
    pub instances_per_connection_max: usize,
    /// Maximum number of subscriptions per connection, by default
    /// [`SUBSCRIPTIONS_PER_CONNECTION_MAX`].
    pub subscriptions_per_connection_max: usize,
    /// Maximum number of ephemeral instances, by default [`EPHEMERAL_INSTANCES_MAX`].
    pub instances_max: usize,
    /// Maximum size of all ephemeral instances, by default [`EPHEMERAL_BYTES_MAX`].
    pub instances_bytes_max: usize,
    /// Maximum number of subscriptions, by default [`SUBSCRIPTIONS_MAX`].
    pub subscriptions_max: usize,
    /// Maximum number of characters in the metadata of one instance or service (keys and values).
    /// The default is 16 384, because Dubbo lists every method of a provider there, and soon
    /// exceeds the 1 024 of Nacos. The maximum is
    /// [`METADATA_CHARS_MAX`](crate::METADATA_CHARS_MAX).
    pub metadata_chars_max: usize,
    /// Maximum number of instances in one reply to a peer that compares service lists. For a
    /// service with more instances, the reply contains only their number.
    pub instances_per_verify_reply_max: usize,
    /// Size of the [`plane::WorkBudget`]; at least 1.
    pub work_per_wake: usize,
}

impl Settings {
    /// Longest time for which anything is preserved.
    pub(crate) fn preservation_limit(&self) -> Duration {
        if self.hold_time.is_zero() { Duration::ZERO } else { self.silence_limit }
    }
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            beat_interval: Duration::from_secs(5),
            unhealthy_after: Duration::from_secs(15),
            removed_after: Duration::from_secs(30),
            hold_time: Duration::from_secs(180),
            silence_limit: Duration::from_secs(3600),
            push_delay: Duration::from_millis(20),
            push_window_max: Duration::from_millis(500),
            empty_service_kept: Duration::from_secs(60),
            warm_start_interval: Duration::from_secs(5),
            checks_at_once_max: 0,
            instances_per_connection_max: INSTANCES_PER_CONNECTION_MAX,
            subscriptions_per_connection_max: SUBSCRIPTIONS_PER_CONNECTION_MAX,
            instances_max: EPHEMERAL_INSTANCES_MAX,
            instances_bytes_max: EPHEMERAL_BYTES_MAX,
            subscriptions_max: SUBSCRIPTIONS_MAX,
            metadata_chars_max: 16_384,
            instances_per_verify_reply_max: 20_000,
            work_per_wake: plane::WORK_PER_WAKE,
        }
    }
}
