//! The labels of `trine_rejected_total`.

use base::Limit;

/// The limits of all crates, in the order in which `/metrics` lists them. `cargo tidy` checks that
/// none is missing.
pub(crate) const COUNTED_LIMITS: &[Limit] = &[
    crate::limits::CONNECTIONS,
    crate::limits::CONNECTIONS_PER_ADDRESS,
    crate::limits::HEAD_TIMEOUT,
    crate::limits::HEADER_SIZE,
    nacos::limits::REQUEST_BODY,
    nacos::limits::CONFIG_BODY,
    crate::limits::GRPC_MESSAGE,
    crate::limits::BODY_TIMEOUT,
    crate::limits::CONNECTION_BODIES,
    crate::limits::BODIES,
    crate::limits::ANONYMOUS_BODIES,
    crate::limits::ANSWER_TIMEOUT,
    crate::limits::IDLE_TIMEOUT,
    crate::limits::ABANDONED_REQUESTS,
    edge::limits::CALLS,
    host::limits::PUSH_BYTES,
    host::limits::PUSH_BYTES_ALL,
    edge::limits::OUTPUT,
    host::limits::LANE,
    edge::limits::WRITES_PENDING,
    edge::limits::LOG_ENTRY,
    naming::limits::QUERIES,
    host::limits::PASSWORD_CHECKS,
    host::limits::PROVIDER_CALLS,
    host::limits::PROVIDER_RATE,
    access::limits::LOGIN_FAILURES,
    host::limits::DATAGRAMS,
    nacos::limits::UDP_SUBSCRIBERS,
    config::limits::CONFIG_CONTENT,
    config::limits::CONFIG_QUOTA,
    config::limits::CHANGE_REQUESTS,
    config::limits::CONFIG_DETAILS,
    naming::limits::INSTANCE_METADATA,
    config::limits::LISTENERS,
    plane::limits::PATTERNS,
    naming::limits::SUBSCRIPTIONS,
    naming::limits::INSTANCES,
    plane::limits::NAME_LENGTH,
    nacos::limits::PARAMETERS,
    nacos::limits::JSON_DEPTH,
    nacos::limits::JSON_NODES,
    nacos::limits::SETUP_SIZE,
    api::limits::EVENT_STREAMS,
    host::limits::BACKUPS,
    crate::limits::PEER_HANDSHAKES,
    crate::limits::PEER_HANDSHAKE_TIMEOUT,
    crate::limits::PEER_STALL,
    crate::limits::PEER_FRAME,
    crate::limits::STORE_CONNECTIONS,
    crate::limits::PRIMARY_WAIT,
    crate::limits::PRIMARY_SILENCE,
    crate::limits::RELAY_SILENCE,
    crate::limits::RELAY_STALL,
    crate::limits::PROXY_HEADER,
    host::limits::CACHE_PUBLISHED,
    store::limits::SCRIPT_TIME,
    store::limits::SCRIPT_MEMORY,
    plane::limits::TABLE_FULL,
];

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn limit_labels_are_unique() {
        let labels: BTreeSet<&str> = COUNTED_LIMITS.iter().map(|limit| limit.label()).collect();
        assert_eq!(labels.len(), COUNTED_LIMITS.len());
    }
}
