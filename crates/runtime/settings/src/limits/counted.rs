//! Limits of sockets and HTTP. Each limit is a label value of `trine_rejected_total`.

use base::Limit;

/// Client connections of all listeners together.
pub const CONNECTIONS: Limit = Limit::new("connections");
/// Connections from one client address.
pub const CONNECTIONS_PER_ADDRESS: Limit = Limit::new("connections_per_address");
/// Time for a client to send the request line and headers of its first request.
pub const HEAD_TIMEOUT: Limit = Limit::new("head_timeout");
/// Bytes of the request line and headers of one request.
pub const HEADER_SIZE: Limit = Limit::new("header_size");
/// Bytes of one gRPC message.
pub const GRPC_MESSAGE: Limit = Limit::new("grpc_message");
/// Time to receive a request body.
pub const BODY_TIMEOUT: Limit = Limit::new("body_timeout");
/// Bytes of incomplete bodies on one connection.
pub const CONNECTION_BODIES: Limit = Limit::new("connection_bodies");
/// Bytes of the incomplete bodies of all known senders.
pub const BODIES: Limit = Limit::new("bodies");
/// Bytes of the incomplete bodies of senders that have shown no valid token, in total or of one
/// address.
pub const ANONYMOUS_BODIES: Limit = Limit::new("anonymous_bodies");
/// Time for a client to read a response completely, counted from the start of the response.
pub const ANSWER_TIMEOUT: Limit = Limit::new("answer_timeout");
/// Time without a request in progress.
pub const IDLE_TIMEOUT: Limit = Limit::new("idle_timeout");
/// Requests that a client cancelled.
pub const ABANDONED_REQUESTS: Limit = Limit::new("abandoned_requests");
/// Peer connections that are not authenticated yet.
pub const PEER_HANDSHAKES: Limit = Limit::new("peer_handshakes");
/// Time to authenticate a peer connection.
pub const PEER_HANDSHAKE_TIMEOUT: Limit = Limit::new("peer_handshake_timeout");
/// Time for a peer to receive sent data.
pub const PEER_STALL: Limit = Limit::new("peer_stall");
/// Connections from the stores of other nodes.
pub const STORE_CONNECTIONS: Limit = Limit::new("store_connections");
/// Time and bytes in which a proxy must send a valid PROXY header.
pub const PROXY_HEADER: Limit = Limit::new("proxy_header");
/// Time for which a client of the primary endpoint waits for a primary.
pub const PRIMARY_WAIT: Limit = Limit::new("primary_wait");
/// Time for which the primary endpoint keeps a connection to a store that does not confirm its
/// role.
pub const PRIMARY_SILENCE: Limit = Limit::new("primary_silence");
/// Time for which the primary keeps the relayed clients of a silent node.
pub const RELAY_SILENCE: Limit = Limit::new("relay_silence");
/// Time for a client of the primary endpoint to accept more of its replies.
pub const RELAY_STALL: Limit = Limit::new("relay_stall");
/// Bytes of a frame between nodes.
pub const PEER_FRAME: Limit = Limit::new("peer_frame");
