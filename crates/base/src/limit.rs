//! Names of all limits that can cause a rejection.

macro_rules! limits {
    ($($(#[$doc:meta])* $name:ident = $label:literal,)*) => {
        /// A limit, as counted by `trine_rejected_total{limit="…"}`.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Limit {
            $($(#[$doc])* $name,)*
        }

        impl Limit {
            /// All limits, in declaration order.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// Label of the limit in metrics.
            #[must_use]
            pub fn label(self) -> &'static str {
                match self { $(Self::$name => $label,)* }
            }
        }
    };
}

limits! {
    /// Client connections of all listeners together.
    Connections = "connections",
    /// Connections from one client address.
    ConnectionsPerAddress = "connections_per_address",
    /// Time for a client to send the request line and headers of a request.
    HeadTimeout = "head_timeout",
    /// Bytes of the request line and headers of one request.
    HeaderSize = "header_size",
    /// Bytes of a request body that contains no configs.
    RequestBody = "request_body",
    /// Bytes of a request body that contains configs.
    ConfigBody = "config_body",
    /// Bytes of one gRPC message.
    GrpcMessage = "grpc_message",
    /// Time to receive a request body.
    BodyTimeout = "body_timeout",
    /// Bytes of incomplete bodies on one connection.
    ConnectionBodies = "connection_bodies",
    /// Bytes of incomplete bodies on all connections.
    Bodies = "bodies",
    /// Time for a client to read a response completely, counted from the start of the response.
    AnswerTimeout = "answer_timeout",
    /// Time without a request in progress.
    IdleTimeout = "idle_timeout",
    /// Requests that a client cancelled.
    AbandonedRequests = "abandoned_requests",
    /// Unanswered requests on one connection.
    Calls = "calls",
    /// Bytes waiting to be sent to one client.
    PushBytes = "push_bytes",
    /// Bytes waiting to be sent to all clients.
    PushBytesAll = "push_bytes_all",
    /// Unprocessed requests of one priority.
    Lane = "lane",
    /// Writes in progress.
    WritesPending = "writes_pending",
    /// Requests that wait for replies of other nodes.
    Queries = "queries",
    /// Jobs of one client address that wait for a worker thread, such as password checks.
    PasswordChecks = "password_checks",
    /// Failed logins of a user from one address.
    LoginFailures = "login_failures",
    /// Datagrams waiting to be sent.
    Datagrams = "datagrams",
    /// Subscribers notified by datagrams.
    UdpSubscribers = "udp_subscribers",
    /// Bytes of one config, or number and size of configs that are published together.
    ConfigContent = "config_content",
    /// Bytes of all configs, gray versions of one config, or running rollouts.
    ConfigQuota = "config_quota",
    /// Characters of a config's description or other attribute.
    ConfigDetails = "config_details",
    /// Characters of an instance's metadata.
    InstanceMetadata = "instance_metadata",
    /// Config keys that one connection or long poll listens to.
    Listeners = "listeners",
    /// Patterns that one connection watches, or distinct patterns that all connections watch together.
    Patterns = "patterns",
    /// Services that one connection subscribes to.
    Subscriptions = "subscriptions",
    /// Instances of one connection or of one request.
    Instances = "instances",
    /// Length of a name.
    NameLength = "name_length",
    /// Parameters of one request.
    Parameters = "parameters",
    /// Nesting depth of a JSON document.
    JsonDepth = "json_depth",
    /// Event streams on one connection.
    EventStreams = "event_streams",
    /// Backups that a node writes at once.
    Backups = "backups",
    /// Peer connections that are not authenticated yet.
    PeerHandshakes = "peer_handshakes",
    /// Time to authenticate a peer connection.
    PeerHandshakeTimeout = "peer_handshake_timeout",
    /// Time for a peer to receive sent data.
    PeerStall = "peer_stall",
    /// Bytes of a frame between nodes.
    PeerFrame = "peer_frame",
    /// Rows of a replicated table, or waiting lock requests.
    TableFull = "table_full",
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::collections::BTreeSet;

    #[test]
    fn limit_labels_are_unique_and_in_declaration_order() {
        let labels: BTreeSet<&str> = Limit::ALL.iter().map(|limit| limit.label()).collect();
        assert_eq!(labels.len(), Limit::ALL.len());
        for (at, limit) in Limit::ALL.iter().enumerate() {
            assert_eq!(*limit as usize, at);
        }
    }
}
