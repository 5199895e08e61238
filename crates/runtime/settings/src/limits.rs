//! Limits on the resources that clients can use, all in one place. The table in `limit_table`, and
//! `docs/reference/limits.md`, list the response at each limit and its metric.

mod counted;

pub use counted::*;
use std::time::Duration;

/// File descriptors for the disk, the listeners, unauthenticated peer connections, and rejected
/// clients.
const DESCRIPTORS_OF_SERVER: usize = 192;
/// File descriptors that are not available for client connections. They are reserved for the server
/// itself, for incoming and outgoing peer links, and for health checks.
pub const DESCRIPTORS_RESERVED: u64 =
    (DESCRIPTORS_OF_SERVER + 2 * host::INBOUNDS_LEN_MAX + naming::CHECKS_AT_ONCE_MAX) as u64;
/// Assumed maximum of open files if the system does not report one.
const CONNECTIONS_ASSUMED: u64 = 10_000;
/// Lower bound for the default connection limit, even if the limit of open files is too low for it.
const CONNECTIONS_MIN: u64 = 64;

/// Limits of a server. The defaults are for production, and equal to those of Nacos where it has
/// the same limit. Tests use shorter times and lower counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Connections on all listeners. Further ones receive status 503 and are closed, and the
    /// listener pauses.
    pub connections_max: usize,
    /// Connections per client address; 0 means unlimited. Further ones receive status 503 and are
    /// closed.
    pub connections_per_address_max: usize,
    /// Time from the start of a connection to the end of the first request head. Then the
    /// connection is closed.
    pub head_timeout: Duration,
    /// Maximum size of the request line (status 414 if exceeded), and of the header lines (status
    /// 431).
    pub header_bytes_max: u32,
    /// Maximum size of a request body on Nacos routes that accept no configs. A larger body gets
    /// status 413.
    pub request_body_bytes_max: usize,
    /// Maximum size of a request body on Nacos routes that accept configs. A larger body gets
    /// status 413. All routes of Trine's own API allow this size plus 1 MiB.
    pub config_body_bytes_max: usize,
    /// Maximum size of a gRPC message. A larger message gets `RESOURCE_EXHAUSTED`.
    pub grpc_message_bytes_max: usize,
    /// Time for a client to send a request body. A slower client gets status 408 or
    /// `DEADLINE_EXCEEDED`. Received data extends the time, see `body_rate_min`.
    pub body_timeout: Duration,
    /// Minimum upload rate, in bytes per second. Each time this many bytes arrive, `body_timeout`
    /// is extended by one second.
    pub body_rate_min: u32,
    /// Maximum total size of the bodies that one connection sends at the same time. Further
    /// requests get status 503 or `RESOURCE_EXHAUSTED`. The largest allowed body must fit.
    pub connection_body_bytes_max: usize,
    /// Like the limit per connection, but for the bodies of all known senders together. At the
    /// limit, the body that has stalled longest is dropped.
    pub body_bytes_max: usize,
    /// Like `body_bytes_max`, for senders that have shown no valid token. One address may take half
    /// of it.
    pub anonymous_body_bytes_max: usize,
    /// Time for which the rest of a rejected body is read and discarded, so that the client
    /// receives the response.
    pub linger_timeout: Duration,
    /// Time for a client to read a response. Then its connection is closed.
    pub answer_timeout: Duration,
    /// Maximum time without a request in progress. Then the connection is closed.
    pub idle_timeout: Duration,
    /// Time to send the remaining data of a connection that this node closes. Then the rest is
    /// lost.
    pub close_timeout: Duration,
    /// Concurrent HTTP/2 streams per connection. Further ones are refused with `REFUSED_STREAM`.
    pub streams_max: u32,
    /// Maximum number of HTTP/2 streams that a client resets before they are processed. If there
    /// are more, the connection is closed with `GOAWAY` (rapid reset, CVE-2023-44487).
    pub resets_max: usize,
    /// Maximum number of HTTP/2 streams per connection that this node resets because of client
    /// errors. If there are more, it closes the connection with `GOAWAY` (CVE-2025-8671).
    pub faults_max: usize,
    /// Requests that a client may abandon. The connection is closed when the client has abandoned
    /// more than this number, and also more than a third of its requests.
    pub abandoned_max: u32,
    /// Unanswered requests per connection. Further ones are rejected as overloaded.
    pub calls_max: usize,
    /// Size of the unsent pushes, events and downloads of one client. It may only be exceeded for
    /// `stream_patience`.
    pub stream_bytes_max: usize,
    /// Size of the output that the clients of all ports have not read; see `edge::OutputBudget`.
    pub all_streams_bytes_max: usize,
    /// If more than `stream_bytes_max` bytes are queued for a client, it must read
    /// `stream_bytes_max` bytes within this time. Otherwise it is disconnected.
    pub stream_patience: Duration,
    /// Inputs that wait in one lane, which is the node's queue for one priority. Further requests
    /// are rejected as overloaded.
    pub lane_len_max: usize,
    /// Writes that still wait for their result. Further ones are rejected as overloaded.
    pub writes_pending_max: usize,
    /// Passwords per client address that wait for verification. Further ones are rejected as
    /// overloaded.
    pub password_checks_max: usize,
    /// Wrong passwords per minute for one user from one address. The other limits on guesses are
    /// multiples of it.
    pub login_failures_max: u32,
    /// Minimum length of a new password, in characters. A shorter password gets status 400. The
    /// value is configured outside of `[limits]`, because it does not limit load.
    pub password_chars_min: usize,
    /// Time for which a login token is valid.
    pub session_lifetime: Duration,
    /// Datagrams that wait to be sent. Further ones are dropped; UDP may lose datagrams anyway.
    pub datagrams_max: usize,
    /// Clients that receive pushes by UDP. Further ones have to poll.
    pub udp_subscribers_max: usize,
    /// Maximum size of a config. A larger config gets status 413, or an error response over gRPC.
    pub config_content_bytes_max: usize,
    /// Maximum length of the metadata of an instance, in characters. Longer metadata gets
    /// status 400.
    pub metadata_chars_max: usize,
    /// Maximum number of configs that one connection or one poll listens to. A request for more
    /// gets status 400.
    pub listeners_max: usize,
    /// Maximum duration of a long poll. Then the response is "nothing changed".
    pub long_poll_timeout: Duration,
    /// Maximum number of services that one gRPC connection subscribes to. Further subscriptions are
    /// refused.
    pub subscriptions_max: usize,
    /// Maximum number of instances that one gRPC connection registers. Further registrations are
    /// refused.
    pub instances_max: usize,
    /// Maximum number of subscriptions of all connections.
    pub all_subscriptions_max: usize,
    /// Maximum number of ephemeral instances, with a quota for each namespace.
    pub all_instances_max: usize,
    /// Maximum size of all ephemeral instances, with a quota for each namespace.
    pub all_instances_bytes_max: usize,
    /// Maximum size of the event journal. Above it, the oldest events are dropped.
    pub journal_bytes_max: usize,
    /// Maximum size of the Raft log since the last checkpoint. Above it, writes are rejected as
    /// overloaded.
    pub log_bytes_max: usize,
    /// Size of the cache of serialized service lists. Unused lists are dropped and serialized again
    /// when needed.
    pub rendered_bytes_max: usize,
    /// Unauthenticated connections of other nodes. Above it, the oldest one is closed.
    pub peer_handshakes_max: usize,
    /// Time for two nodes to complete the handshake on a new connection. If they take longer, the
    /// connection is closed.
    pub peer_handshake_timeout: Duration,
    /// Maximum time during which another node reads nothing from a link. Then the link is closed.
    pub peer_stall_timeout: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        let host = host::Limits::default();
        let naming = naming::Settings::default();
        Self {
            connections_max: connections_max(),
            connections_per_address_max: 0,
            head_timeout: Duration::from_secs(10),
            header_bytes_max: 64 * 1024,
            request_body_bytes_max: nacos::BODY_BYTES_MAX,
            config_body_bytes_max: nacos::CONFIG_BODY_BYTES_MAX,
            grpc_message_bytes_max: 10 * 1024 * 1024,
            body_timeout: Duration::from_secs(30),
            body_rate_min: 16 * 1024,
            connection_body_bytes_max: 32 * 1024 * 1024,
            body_bytes_max: 256 * 1024 * 1024,
            anonymous_body_bytes_max: 48 * 1024 * 1024,
            linger_timeout: Duration::from_secs(2),
            answer_timeout: Duration::from_secs(120),
            idle_timeout: Duration::from_secs(120),
            close_timeout: Duration::from_secs(5),
            streams_max: 256,
            resets_max: 20,
            faults_max: 64,
            abandoned_max: 500,
            calls_max: host.nacos.calls_max,
            stream_bytes_max: host.streams.bytes_max,
            all_streams_bytes_max: host.streams.all_bytes_max,
            stream_patience: host.streams.patience,
            lane_len_max: host.lane_len_max,
            writes_pending_max: host.proposals_max,
            password_checks_max: host.work_len_max,
            login_failures_max: host.access.failures_max,
            password_chars_min: host.nacos.password_chars_min,
            session_lifetime: host.nacos.session_lifetime,
            datagrams_max: host.datagrams_len_max,
            udp_subscribers_max: host.udp_subscribers_max,
            config_content_bytes_max: host.config.content_bytes_max,
            metadata_chars_max: naming.metadata_chars_max,
            listeners_max: host.nacos.listened_keys_max,
            long_poll_timeout: host.nacos.poll_hold_max,
            subscriptions_max: naming.subscriptions_per_connection_max,
            instances_max: naming.instances_per_connection_max,
            all_subscriptions_max: naming.subscriptions_max,
            all_instances_max: naming.instances_max,
            all_instances_bytes_max: naming.instances_bytes_max,
            journal_bytes_max: host.journal_bytes_max,
            log_bytes_max: host.log_bytes_max,
            rendered_bytes_max: host.rendered_bytes_max,
            peer_handshakes_max: 128,
            peer_handshake_timeout: Duration::from_secs(5),
            peer_stall_timeout: Duration::from_secs(10),
        }
    }
}

impl Limits {
    /// Limits that `Host` enforces.
    pub fn for_host(&self) -> host::Limits {
        host::Limits {
            lane_len_max: self.lane_len_max,
            work_len_max: self.password_checks_max,
            datagrams_len_max: self.datagrams_max,
            rendered_bytes_max: self.rendered_bytes_max,
            journal_bytes_max: self.journal_bytes_max,
            log_bytes_max: self.log_bytes_max,
            proposals_max: self.writes_pending_max,
            udp_subscribers_max: self.udp_subscribers_max,
            link_bytes_max: host::BULK_BYTES_MAX,
            streams: host::StreamLimits {
                bytes_max: self.stream_bytes_max,
                patience: self.stream_patience,
                all_bytes_max: self.all_streams_bytes_max,
            },
            nacos: self.for_nacos(),
            config: config::Settings {
                listeners_max: self.listeners_max,
                content_bytes_max: self.config_content_bytes_max,
                ..config::Settings::default()
            },
            access: access::Settings { failures_max: self.login_failures_max },
        }
    }

    /// Limits that the Nacos edge enforces.
    pub fn for_nacos(&self) -> nacos::Limits {
        nacos::Limits {
            calls_max: self.calls_max,
            listened_keys_max: self.listeners_max,
            poll_hold_max: self.long_poll_timeout,
            config_body_bytes_max: self.config_body_bytes_max,
            config_content_bytes_max: self.config_content_bytes_max,
            body_bytes_max: self.request_body_bytes_max,
            password_chars_min: self.password_chars_min,
            session_lifetime: self.session_lifetime,
        }
    }

    /// Limits that the registry enforces.
    pub fn for_naming(&self) -> naming::Settings {
        naming::Settings {
            instances_max: self.all_instances_max,
            instances_bytes_max: self.all_instances_bytes_max,
            subscriptions_max: self.all_subscriptions_max,
            instances_per_connection_max: self.instances_max,
            subscriptions_per_connection_max: self.subscriptions_max,
            metadata_chars_max: self.metadata_chars_max,
            checks_at_once_max: naming::CHECKS_AT_ONCE_MAX,
            ..naming::Settings::default()
        }
    }
}

/// Default number of connections: the maximum number of open files minus a reserve.
fn connections_max() -> usize {
    let files = crate::platform::open_files_limit();
    let files = files.unwrap_or(CONNECTIONS_ASSUMED);
    let connections = files.saturating_sub(DESCRIPTORS_RESERVED).max(CONNECTIONS_MIN);
    // A semaphore counts the connections, so its maximum is an upper bound.
    // The server counts connections with a semaphore, which holds no more.
    usize::try_from(connections).unwrap_or(usize::MAX).min(usize::MAX >> 3)
}
