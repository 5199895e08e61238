//! Common parts of all operations. An operation first parses its HTTP request into a `Plan`, and
//! then runs as a chain of [`edge::Step`]s.

use crate::{
    ConsoleFacts, op::cache::Cache, params::Params, problem::Problem, review::ReviewChoice,
    stream::Watch,
};
use access::Principal;
use api_types::WriteResult;
use base::{Demand, LogIndex, Now};
use bytes::Bytes;
use edge::{CallId, Condition, NodeResponse, QuotaOwner, Requirement, Right, Views, ask::Failure};
use http::HeaderMap;
use serde::{Serialize, de::DeserializeOwned};
use std::{cell::Cell, fmt::Debug, sync::Arc};

pub(crate) const JSON: &str = "application/json";
/// Media type of zip archives.
pub(crate) const ARCHIVE: &str = "application/zip";
/// Media type of server-sent events.
pub(crate) const EVENTS: &str = "text/event-stream";
/// Media type of files without a media type of their own, such as backups.
pub(crate) const BINARY: &str = "application/octet-stream";

/// HTTP request, as an operation reads it.
#[derive(Debug)]
pub(crate) struct HttpRequest {
    /// Id of the call. A config watch uses it as listener id.
    pub(crate) call: CallId,
    /// Path segments at the `{}` of the route, in order, percent-decoded.
    pub(crate) segments: Vec<String>,
    pub(crate) params: Params,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
    /// Path and query.
    pub(crate) uri: http::Uri,
    /// Whether only this node answers: the client has sent `node=`, or another node has forwarded
    /// the read.
    pub(crate) node_only: bool,
    /// Whether a node has sent the request, to merge the response with those of the other nodes.
    pub(crate) is_part: bool,
    /// The conditions that the parser has taken.
    pub(crate) conditions: Vec<Condition>,
}

impl HttpRequest {
    /// Path segment at the `index`-th `{}`.
    pub(crate) fn segment(&self, index: usize) -> &str {
        &self.segments[index]
    }

    /// Path and query to forward to all nodes, or `None` if only this node must answer.
    pub(crate) fn all_nodes(&self) -> Option<Arc<str>> {
        (!self.node_only).then(|| self.uri.to_string().into())
    }

    fn checked_json(&self) -> Result<&[u8], Problem> {
        edge::check_json(&self.body).map(|()| &self.body[..]).map_err(|excess| {
            Problem::invalid(
                "the JSON of the body is too large",
                excess.to_string(),
                "send less at once",
            )
        })
    }

    pub(crate) fn json<T: DeserializeOwned>(&self) -> Result<T, Problem> {
        serde_json::from_slice(self.checked_json()?).map_err(|error| {
            Problem::invalid(
                "the body is not the JSON that this route needs",
                error.to_string(),
                "correct the body",
            )
        })
    }

    /// Parses a JSON body that contains a password. The error never quotes the body. It shows
    /// `form`, the expected shape, instead.
    pub(crate) fn secret_json<T: DeserializeOwned>(&self, form: &str) -> Result<T, Problem> {
        serde_json::from_slice(self.checked_json()?).map_err(|error| {
            Problem::invalid(
                "the body is not the JSON that this route needs",
                format!("invalid at line {}, column {}", error.line(), error.column()),
                format!("send {form}"),
            )
        })
    }
}

/// Parsed request, ready to run.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) requirement: Requirement,
    pub(crate) start: Start,
    pub(crate) review: Option<ReviewChoice>,
    pub(crate) conditions: Vec<Condition>,
}

/// First step of an operation.
pub(crate) struct Start(pub(crate) Box<dyn FnOnce(&Context<'_>) -> Next + Send>);

impl Debug for Start {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Start")
    }
}

impl Plan {
    pub(crate) fn new(
        right: Right,
        start: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
    ) -> Self {
        let (requirement, start) = (Requirement::new(right), Start(Box::new(start)));
        Self { requirement, start, review: None, conditions: Vec::new() }
    }

    /// Requires views with this consistency.
    pub(crate) fn with_consistency(mut self, consistency: Demand) -> Self {
        self.requirement.consistency = Some(consistency);
        self
    }
}

/// Responds with status 200 and JSON.
pub(crate) fn json(value: &impl Serialize) -> Next {
    respond(HttpResponse::of(200, JSON, value))
}

/// Responds with status 200, JSON and an entity tag.
pub(crate) fn tagged(value: &impl Serialize, etag: &str) -> Next {
    respond(HttpResponse { etag: Some(etag.to_owned()), ..HttpResponse::of(200, JSON, value) })
}

/// Responds to a write that has no revision.
pub(crate) fn written(changed: bool) -> Next {
    json(&WriteResult { revision: None, changed })
}

pub(crate) fn respond(response: HttpResponse) -> Next {
    Ok(Step::Done(Done::Respond(response)))
}

pub(crate) fn relay(response: NodeResponse) -> Next {
    Ok(Step::Done(Done::Relay(response)))
}

pub(crate) fn stream(watch: Watch) -> Next {
    Ok(Step::Done(Done::Watch(watch)))
}

/// Data that an operation may read.
#[derive(Clone)]
pub(crate) struct Context<'a> {
    pub(crate) now: Now,
    pub(crate) facts: &'a ConsoleFacts,
    /// IP address of the client, without a port.
    pub(crate) address: &'a Arc<str>,
    pub(crate) views: &'a dyn Views,
    pub(crate) principal: &'a Principal,
    /// The token of the request, if it has one.
    pub(crate) token: Option<&'a str>,
    pub(crate) requirement: &'a Requirement,
    /// The cache that the request is about, if it is about exactly one.
    pub(crate) cache: Option<&'a Cache>,
    /// Receives the name of the user if the step completes a login.
    pub(crate) logged_in: &'a Cell<Option<Arc<str>>>,
    /// Receives the log index of the views that a step on a worker thread has read.
    pub(crate) read_index: &'a Cell<LogIndex>,
}

impl Context<'_> {
    pub(crate) fn quota_owner(&self) -> QuotaOwner {
        QuotaOwner::new(self.principal, self.address)
    }

    pub(crate) fn names(&self) -> membership::Names {
        crate::names::of_nodes(self.views)
    }

    /// Name of this node.
    pub(crate) fn node_name(&self) -> String {
        self.names().of(self.facts.connection.node)
    }

    pub(crate) fn author(&self) -> config::Author {
        let user = match self.principal {
            Principal::User(name) => name.clone(),
            Principal::Anonymous | Principal::Open | Principal::Guest => "".into(),
        };
        config::Author { user, address: Arc::clone(self.address) }
    }
}

/// This edge.
pub(crate) struct Api;

pub(crate) type Step = edge::Step<Api>;
pub(crate) type Next = edge::Next<Api>;

impl edge::Edge for Api {
    type Context<'a> = Context<'a>;
    type Response = Done;
    type Error = Problem;

    fn views<'a>(cx: &Self::Context<'a>) -> &'a dyn Views {
        cx.views
    }

    fn error(cx: &Context<'_>, failure: Failure) -> Problem {
        crate::op::problem(cx, failure)
    }
}

/// End of an operation.
#[derive(Debug)]
pub(crate) enum Done {
    Respond(HttpResponse),
    /// Like `Respond`, for a body that counts against the output budget already. `None` if there
    /// was no room for it.
    RespondCounted(Option<HttpResponse>),
    /// Send the response of another node unchanged.
    Relay(NodeResponse),

    /// Respond with a stream of events.
    Watch(Watch),
}

/// HTTP response with its complete body.
#[derive(Debug)]
pub(crate) struct HttpResponse {
    pub(crate) status: u16,
    pub(crate) content_type: &'static str,
    pub(crate) body: Bytes,
    /// Entity tag without quotes.
    pub(crate) etag: Option<String>,
    /// Methods that the path allows, for status 405.
    pub(crate) allow: Option<Box<str>>,
}

impl HttpResponse {
    /// Response with status 200.
    pub(crate) fn ok(content_type: &'static str, body: Bytes) -> Self {
        Self { status: 200, content_type, body, etag: None, allow: None }
    }

    /// Response with any status and JSON.
    pub(crate) fn of(status: u16, content_type: &'static str, value: &impl Serialize) -> Self {
        let body = serde_json::to_vec(value).expect("API types have text keys and finite numbers");
        Self { status, content_type, body: body.into(), etag: None, allow: None }
    }
}
