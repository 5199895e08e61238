//! Inputs and outputs of a session.

use crate::{Limits, Payload, UdpSubscription};
use access::Principal;
use base::RequestId;
use bytes::Bytes;
use edge::{CallId, HostPort, Login, NodeRead, Request, SessionEvent};
use naming::ServiceKey;
use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

/// Properties of a connection, fixed when its session begins.
#[derive(Clone, Debug)]
pub struct NacosFacts {
    pub connection: base::ConnectionId,
    pub remote: SocketAddr,
    /// Local address of the connection. SDKs see it as the server's address.
    pub local: SocketAddr,
    /// Whether clients must log in.
    pub login: Login,
    pub limits: Limits,
}

#[derive(Debug)]
pub enum Input {
    /// An HTTP request with its whole body, whose size the server has already limited.
    Http {
        /// Id for the response; exactly one `Output::Http` answers it.
        call: CallId,
        /// Client address reported by a proxy; `None` if the remote end is the client.
        forwarded: Option<IpAddr>,
        request: http::Request<Bytes>,
    },
    /// A read that a node has forwarded on behalf of its client; exactly one `Output::Http` answers
    /// it.
    NodeRead { call: CallId, read: NodeRead },
    Unary {
        /// Id for the response; exactly one `Output::Unary` answers it.
        call: CallId,
        /// Client address reported by a proxy; `None` if the remote end is the client.
        forwarded: Option<IpAddr>,
        payload: Payload,
    },
    /// The client opened its gRPC stream. A new stream replaces the previous stream; `StreamClosed`
    /// for the previous stream may still follow.
    StreamOpened,
    /// A payload received on the stream.
    StreamPayload(Payload),
    /// The client ended its stream.
    StreamClosed,
    /// Ask the client to reconnect to the node at this address, or to any other node if the address
    /// is `None`. The client may ignore the request.
    Move(Option<HostPort>),
    /// An administrator ends the connection, with its instances.
    Close,
    /// An event that is common to the sessions of all edges.
    Event(SessionEvent),
}

impl From<SessionEvent> for Input {
    fn from(event: SessionEvent) -> Self {
        Self::Event(event)
    }
}

#[derive(Debug)]
pub enum Output {
    Http {
        call: CallId,
        response: http::Response<Bytes>,
        /// Anonymous if the request was answered before its login was checked.
        principal: Principal,
    },
    Unary {
        call: CallId,
        payload: Payload,
        /// As for `Http`.
        principal: Principal,
    },
    /// Send this payload on the stream.
    Stream(Payload),
    /// End the stream with the status `OK`. Any other end makes the client reconnect.
    StreamSucceeded,
    /// Request to the node or to the `host` crate; exactly one `SessionEvent::Reply` follows.
    Request {
        /// Unique within the session.
        id: RequestId,
        request: Request,
        /// Set if the node must check the permissions of a user again before it writes.
        authorization: Option<access::Authorization>,
        /// Result of `edge::Request::audit_event`.
        audit: Option<Box<audit::Event>>,
    },
    /// The client completed its setup on the stream, and can now register instances and subscribe.
    /// Its instances and subscriptions end with the connection.
    Opened {
        /// Name and version of the SDK, for lists and metrics, e.g. `Nacos-Rust-Client:0.8.0`.
        agent: Arc<str>,
    },
    /// The session received something from the client. This output occurs at most once per second.
    Activity,
    /// The client was asked to connect to another node.
    Moving,
    /// The subscriber confirmed a push.
    Acknowledged {
        service: ServiceKey,
        /// Version of the confirmed view.
        version: u64,
    },
    /// A 1.x client read a service list and wants to receive changes by UDP. Pass this on to the
    /// node's `UdpSession`.
    SubscribeUdp(UdpSubscription),
    /// Close the connection after all earlier outputs are sent. The reason is for the journal.
    Close(&'static str),
}
