//! HTTP API of Trine: `/v1`, and the probes `/livez` and `/readyz`.
//!
//! # Problem
//!
//! Users and tools read, change and watch the data of a node, and ask why it is in its state.
//! Replies must state how fresh they are, and errors must say what to do next. All decisions about
//! data are made in the planes, not here.
//!
//! # Roles
//!
//! * `Session`: one connection, as a state machine without sockets. HTTP requests and replies of
//!   the node are inputs. HTTP responses and requests to the node are outputs.
//! * Operation: one file per operation under `op/`. It parses an HTTP request into a plan, which
//!   names the required permission and how fresh the views must be. Then it runs as a chain of
//!   `edge::Step`s, one for each reply from the node.
//! * Route: method, path, `edge::Cost` and parser of an operation, and its description in the
//!   OpenAPI document.
//! * Stream: a response that stays open and sends events (server-sent events), for `watch=true` and
//!   for tasks.
//! * Task: work that takes longer than a request, for example the drain of an instance.
//!
//! # Steps of a request
//!
//! 1. Find the route.
//! 2. Authenticate the client by its token.
//! 3. Parse path, query and body.
//! 4. Wait until the views are fresh enough, unless the host can tell at once that they are.
//! 5. Authorize the client with these views. Both are `edge::Requirement::admit`.
//! 6. Run the operation, which may send requests to the node. A heavy one runs on a worker thread.
//! 7. Send one response.
//!
//! If a step before the operation fails, the response is a `Problem`, and nothing was changed.
//!
//! # Messages, and what happens if one is lost
//!
//! * `SessionEvent::Reply`: the call never ends. The host must send exactly one per request, at
//!   worst `Unavailable`.
//! * `SessionEvent::Dropped`: the stream stays subscribed until the connection closes.
//! * `Input::Sent`: the stream stalls. It keeps one view in memory, and does not delay other
//!   streams.
//! * `SessionEvent::Notification`: the watching client misses this change, and catches up with the
//!   next one.
//!
//! # Invariants
//!
//! * Each call gets either exactly one `Http`, or a stream: one `StreamStart`, any number of
//!   chunks, and at most one `StreamEnd`. A call that its client has dropped gets no response.
//! * Each stream has at most one chunk in flight, except for the one that reports why the stream
//!   ends.
//! * If the listener requires a login, a client without a token can only use `/livez`, `/readyz`,
//!   the login, the OpenAPI document, and `GET /v1/me`, which then names neither users nor
//!   namespaces.
//! * Each response has the four freshness headers (`FRESHNESS_HEADERS`).
//! * A subscription to a service lasts exactly as long as some call or stream uses it.
//!
//! # What is left out
//!
//! Conditional reads (`If-None-Match`).
#![forbid(unsafe_code)]

mod all_nodes;
mod auth;
mod condition;
mod content_diff;
mod detached;
mod drain;
mod event_data;
mod event_text;
mod explanation;
mod filter;
pub mod limits;
mod names;
mod op;
#[cfg(test)]
mod openapi;
mod operation;
mod params;
mod past;
mod problem;
mod review;
mod route;
mod scrape;
mod search;
mod session;
mod stream;
mod surface;
mod task;
#[cfg(test)]
mod tests;
mod warnings;

pub use content_diff::read_properties;
pub use op::node::openapi_get::OPENAPI;
pub use route::{has_side_effects, http_api, route_pattern};
pub use scrape::{Scrape, WarningSeries};
pub use session::{CALLS_MAX, STREAMS_MAX, Session};
pub use surface::{ConsoleFacts, Input, Output};

/// Whether a request to this path belongs to this edge.
#[must_use]
pub fn serves(path: &str) -> bool {
    path == "/livez" || path == "/readyz" || path == "/v1" || path.starts_with("/v1/")
}
