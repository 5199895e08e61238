//! The Nacos edge: translates HTTP and gRPC requests of the official clients into requests of the
//! planes.
//!
//! # The problem
//!
//! Nacos clients exist in many languages and versions, and cannot be changed. They depend on error
//! codes, error texts, fields that are absent instead of null, and the order of a handshake. So
//! this crate answers like official Nacos 2.5.1 (3.0.3 for HTTP v3), byte for byte where a client
//! can see it.
//!
//! This crate deviates where the official answer does harm:
//!
//! * An error never contains a token or reveals which users exist.
//! * A node that has not read its disk yet never answers "not found".
//! * An operation that was not carried out never reports success.
//!
//! # Roles
//!
//! A [`Session`] is one client connection, over HTTP or gRPC. It is a state machine with `step`,
//! `poll` and `deadline`, without clock, socket or lock. Each step can read the node's
//! [`edge::Views`]. If the views are not enough to answer the client, the session sends a request
//! to the node ([`Output::Request`]) and continues when the reply arrives. So each client request
//! is stored as a `Call`, which can pause and resume in the stages below. The arrows (⇅) name the
//! requests to the node that a stage can wait for.
//!
//! ```text
//! parse → authenticate → wait for fresh views → authorize → run → render
//!           ⇅ Attempt, Verify, Attempted   ⇅ Fresh           ⇅ Naming, Config, Access, Lock, …
//! ```
//!
//! Each operation has its own file, which parses, runs and answers the request for both protocols.
//! `routes` maps HTTP methods and paths to parsers, and `grpc` maps message types to parsers. A
//! parser returns an `Operation`: a guard, and the first of the operation's [steps](edge::Step).
//! The required permission depends on the parsed request, never on the path. There is one
//! exception: a route can restrict its operation to users with write permission or to
//! administrators.
//!
//! # Lost messages
//!
//! * Every request to the node gets exactly one reply; the node guarantees this. If the call has
//!   ended, the reply is dropped.
//! * Push of a service list: if the client does not confirm the push within 5 s, the newest view is
//!   sent 1 s later. This repeats as long as the connection exists.
//! * Notification of a config change: if the client does not confirm it within 3 s, it is repeated.
//!   The delay is 2 s times the number of attempts so far. After five attempts, the client must
//!   find the change in its own periodic comparison.
//! * Message of a fuzzy watch: if the client does not confirm it in time, the changes are sent
//!   again. The timeout is 3 s and grows by 3 s with each attempt. After five attempts, the client
//!   is left to find the changes in its own periodic comparison.
//! * UDP push ([`UdpSession`]): if no confirmation arrives within 10 s, the push is repeated once.
//!   If the second push is also lost, the client finds the change at its next poll.
//! * A client that lost power never closes its connection. So a client that is silent for 20 s gets
//!   a detection request. If it does not answer within 5 s, the session closes the connection.
//! * The Python SDK can abandon a connection without closing it. If it makes no call within 45 s of
//!   the setup, the session ends the stream with `OK`, which causes no reconnect.
//! * A gRPC request can overtake the `ConnectionSetupRequest` of its connection. It then waits up
//!   to 300 ms for the setup.
//!
//! # Invariants
//!
//! * ∀ call: answers(call) ≤ 1; = 1 unless the client dropped the call or the connection closed.
//! * ∀ subscription: pushes in flight ≤ 1 ∧ views held ≤ 2 (in flight, newest unsent).
//! * ∀ gRPC answer: success ⇔ resultCode = 200 ⇔ errorCode = 0; no field is null. One exception: a
//!   refused lock request has resultCode 500 and errorCode 0.
//! * ∀ fuzzy watch, with the matching names that exist and the names that the client knows: sent as
//!   added = existing − known; sent as removed = known − existing. At most 20 messages are
//!   unconfirmed. At most 500 existing names are tracked, plus those that the client already knows.
//! * ∀ long poll: its listener in the config plane is removed when the call ends, for whatever
//!   reason.
//! * While the node is starting, no answer is "not found".
//!
//! # Left out
//!
//! Trine does not support MySQL health checks, or calls for parts of Nacos that it does not have,
//! such as JRaft, SQL and AI agents. These requests return an error that states the reason;
//! `apis.txt` lists them.
#![forbid(unsafe_code)]
// In this crate, a public item with a clear name needs no comment.
#![allow(missing_docs)]

mod access_ops;
mod ai_ops;
mod config_ops;
mod http_check;
pub mod limits;
mod lock_ops;
mod metric;
mod naming_ops;
mod operation;
mod routes;
mod server_ops;
mod session;
mod surface;
#[cfg(test)]
mod tests;
mod udp;
mod wire;

pub use http_check::http_check_request;
pub use limits::{CALLS_MAX, LISTENED_KEYS_MAX, Limits, POLL_HOLD_MAX};
pub use metric::{AdmittedRequest, DeniedInstance, Metric, PushKind};
pub use naming_ops::cluster::parse_health_check;
pub use routes::grpc::{grpc_api, request_id, result_code};
pub use routes::{
    BODY_BYTES_MAX, CONFIG_BODY_BYTES_MAX, accepts_configs, has_side_effects, http_api,
    route_pattern, serves,
};
pub use session::lock_waits::LOCK_WAITS_MAX;
pub use session::moving::{ClientHost, MovableClient};
pub use session::slow_sdks::is_slow_to_register_again;
pub use session::{SETUP_WAIT, Session};
pub use surface::{Input, NacosFacts, Output};
pub use udp::{
    DATAGRAM_BYTES_MAX, SUBSCRIBERS_MAX, SUBSCRIPTIONS_PER_SUBSCRIBER_MAX, UdpInput, UdpOutput,
    UdpSession, UdpSubscription,
};
pub use wire::payload::{Any, Metadata, Payload};
