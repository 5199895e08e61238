//! Inputs and outputs of a session, and the facts about its connection.

use base::RequestId;
use bytes::Bytes;
use edge::{CallId, Login, NodeRead, Request, SessionEvent};
use naming::ServiceKey;
use std::net::{IpAddr, SocketAddr};

/// Facts about the connection of a session.
#[derive(Clone, Debug)]
pub struct ConsoleFacts {
    /// Id of the connection. It contains the id of this node.
    pub connection: base::ConnectionId,
    /// Address of the client, or of a proxy.
    pub remote: SocketAddr,
    /// Whether this listener requires a login.
    pub login: Login,
    /// Minimum length of a new password, in characters.
    pub password_chars_min: usize,
    /// Time for which a login token is valid.
    pub session_lifetime: base::Duration,
    /// Maximum size of a request body with configs, which also limits exports.
    pub config_body_bytes_max: usize,
}

/// Input of a session.
#[derive(Debug)]
pub enum Input {
    /// HTTP request with its complete body, which is within the size limit for its path.
    Http {
        /// Id for the response: one `Output::Http`, or one `Output::StreamStart` …
        /// `Output::StreamEnd`.
        call: CallId,
        /// Address of the client if a proxy sent the request; `None` if the client is connected
        /// directly.
        forwarded: Option<IpAddr>,
        /// The request itself.
        request: http::Request<Bytes>,
    },
    /// Read that another node has forwarded, to be answered from the state of this node.
    NodeRead {
        /// Id for the response: one `Output::Http`.
        call: CallId,
        /// The read itself.
        read: NodeRead,
    },
    /// Like `NodeRead`, for the write of a cache key.
    NodeWrite {
        /// Id of the call.
        call: CallId,
        /// The write.
        write: Box<edge::NodeWrite>,
    },
    /// The transport has accepted the last `StreamChunk` of this call, so the next one may follow.
    /// A stream has at most one chunk in flight, so a slow client costs one chunk and one view.
    Sent(CallId),
    /// An event that every edge understands.
    Event(SessionEvent),
}

impl From<SessionEvent> for Input {
    fn from(event: SessionEvent) -> Self {
        Self::Event(event)
    }
}

/// Output of a session, to be processed in order.
#[derive(Debug)]
pub enum Output {
    /// Complete response to an HTTP request.
    Http {
        /// Id of the request.
        call: CallId,
        /// The response itself.
        response: http::Response<Bytes>,
        /// The client. Anonymous if the request was answered before its login was checked.
        principal: access::Principal,
    },
    /// Head of a streamed response: server-sent events, or a file. The body follows in chunks.
    StreamStart {
        /// Id of the request.
        call: CallId,
        /// Status and headers.
        head: http::Response<()>,
        /// The client.
        principal: access::Principal,
    },
    /// Part of a streamed body. `Input::Sent` allows the next one.
    StreamChunk {
        /// Id of the request.
        call: CallId,
        /// One or more complete events, or a part of a file.
        chunk: Bytes,
    },
    /// End of a streamed body. The last chunk may still be in flight.
    StreamEnd(CallId),
    /// Request to the node or the host. Exactly one `SessionEvent::Reply` follows.
    Request {
        /// Unique within this session.
        id: RequestId,
        /// The request itself.
        request: Request,
        /// Set if the node must check the permissions of a user again before it writes.
        authorization: Option<access::Authorization>,
        /// Result of `edge::Request::audit_event`.
        audit: Option<Box<audit::Event>>,
    },
    /// Start or stop sending `SessionEvent::AccessChanged`. After a start, the host sends one at
    /// once, because the tables may have changed since the session last read them.
    WatchAccess(bool),
    /// The transport has accepted this version of a service's list, so the client is assumed to
    /// have it.
    Acknowledged {
        /// Key of the service.
        service: ServiceKey,
        /// Version of the list.
        version: u64,
    },
    /// Register the connection at the node (`Opened`). Emitted at most once per session, just
    /// before its first subscription.
    Open,
}
