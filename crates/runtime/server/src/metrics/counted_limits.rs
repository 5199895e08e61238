//! The labels of `trine_rejected_total`.

use base::Limit;

/// The limits of all crates, in the order in which `/metrics` lists them. `cargo tidy` checks that
/// none is missing.
pub(crate) const COUNTED_LIMITS: &[Limit] = &[
    settings::limits::CONNECTIONS,
    settings::limits::CONNECTIONS_PER_ADDRESS,
    settings::limits::HEAD_TIMEOUT,
    settings::limits::HEADER_SIZE,
    nacos::limits::REQUEST_BODY,
    nacos::limits::CONFIG_BODY,
    settings::limits::GRPC_MESSAGE,
    settings::limits::BODY_TIMEOUT,
    settings::limits::CONNECTION_BODIES,
    settings::limits::BODIES,
    settings::limits::ANONYMOUS_BODIES,
    settings::limits::ANSWER_TIMEOUT,
    settings::limits::IDLE_TIMEOUT,
    settings::limits::ABANDONED_REQUESTS,
    edge::limits::CALLS,
    host::limits::PUSH_BYTES,
    host::limits::PUSH_BYTES_ALL,
    edge::limits::OUTPUT,
    host::limits::LANE,
    edge::limits::WRITES_PENDING,
    edge::limits::LOG_ENTRY,
    naming::limits::QUERIES,
    host::limits::PASSWORD_CHECKS,
    host::limits::HEAVY_REQUESTS,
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
    settings::limits::PEER_HANDSHAKES,
    settings::limits::PEER_HANDSHAKE_TIMEOUT,
    settings::limits::PEER_STALL,
    settings::limits::PEER_FRAME,
    settings::limits::STORE_CONNECTIONS,
    settings::limits::PRIMARY_WAIT,
    settings::limits::PRIMARY_SILENCE,
    settings::limits::RELAY_SILENCE,
    settings::limits::RELAY_STALL,
    settings::limits::PROXY_HEADER,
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

    #[test]
    fn counted_limits_are_documented() {
        let document = include_str!("../../../../../docs/reference/limits.md");
        for limit in COUNTED_LIMITS {
            assert!(
                document.contains(&format!("`{}`", limit.label())),
                "{limit:?} is not mentioned"
            );
        }
    }
}
