//! Common parts of all operations. An operation first parses its HTTP request into a `Plan`. When it runs, it may send
//! requests to the node, and continues with each reply.

use crate::{ConsoleFacts, params::Params, problem::Problem, stream::Watch};
use access::{Action, Principal, Resource};
use base::{Consistency, Freshness, Now};
use bytes::Bytes;
use edge::{CacheUse, CallId, QuotaOwner, Views};
use http::HeaderMap;
use serde::{Serialize, de::DeserializeOwned};
use std::{fmt::Debug, sync::Arc};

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
    /// Whether only this node answers: the client has sent `node=`, or another node has forwarded the read.
    pub(crate) node_only: bool,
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

#[derive(Clone, Debug)]
pub(crate) enum Right {
    /// Needs no permission. The `TokenRule` of the route may still require a login.
    Everyone,
    /// One action on one resource.
    To(Action, Resource),
    /// One action on each of these resources.
    ToAll(Action, Vec<Resource>),
    /// The right to the corresponding command of Redis.
    Cache(CacheUse),
}

/// Parsed request, ready to run.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) right: Right,
    /// Required consistency of the views. With `None`, the operation runs at once, and may read stale views.
    pub(crate) consistency: Option<Consistency>,
    /// Operation to run when the views are fresh enough.
    pub(crate) operation: Box<dyn Operation>,
}

impl Plan {
    pub(crate) fn new(right: Right, operation: impl Operation + 'static) -> Self {
        Self { right, consistency: None, operation: Box::new(operation) }
    }

    /// Requires views with this consistency.
    pub(crate) fn with_consistency(mut self, consistency: Consistency) -> Self {
        self.consistency = Some(consistency);
        self
    }
}

/// Data that an operation may read.
pub(crate) struct Context<'a> {
    pub(crate) now: Now,
    pub(crate) facts: &'a ConsoleFacts,
    /// IP address of the client, without a port.
    pub(crate) address: &'a Arc<str>,
    pub(crate) views: &'a dyn Views,
    pub(crate) principal: &'a Principal,
    /// Freshness of the views, if the plan requires a consistency.
    pub(crate) freshness: Option<Freshness>,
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

#[derive(Debug)]
pub(crate) enum Next {
    Respond(HttpResponse),
    /// Like `Respond`, for a body that counts against the output budget already. `None` if there was no room for it.
    RespondCounted(Option<HttpResponse>),
    /// Send the response of another node unchanged.
    Relay(edge::NodeResponse),
    Request(edge::Request),
    /// Respond with a stream of events.
    Watch(Watch),
}

/// Operation in progress, as a state machine.
pub(crate) trait Operation: Debug + Send {
    /// Runs the next step. In the first step, `reply` is `None`. Later steps get the reply to the
    /// last `Next::Request`. That reply is never `Unavailable`, because the session handles that
    /// case itself.
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem>;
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
    /// Response with status 200 and JSON.
    pub(crate) fn json(value: &impl Serialize) -> Next {
        Next::Respond(Self::of(200, JSON, value))
    }

    /// Response with status 200, JSON and an entity tag.
    pub(crate) fn tagged(value: &impl Serialize, etag: &str) -> Next {
        let mut response = Self::of(200, JSON, value);
        response.etag = Some(etag.to_owned());
        Next::Respond(response)
    }

    /// Response with status 200 and a zip archive.
    pub(crate) fn archive(body: Bytes) -> Next {
        let content_type = ARCHIVE;
        Next::Respond(Self { status: 200, content_type, body, etag: None, allow: None })
    }

    /// Response with any status and JSON.
    pub(crate) fn of(status: u16, content_type: &'static str, value: &impl Serialize) -> Self {
        let body = serde_json::to_vec(value).expect("API types have text keys and finite numbers");
        Self { status, content_type, body: body.into(), etag: None, allow: None }
    }
}

/// Panics, because a reply of another kind is a bug of the host.
pub(crate) fn unexpected_reply(reply: &Option<edge::Reply>) -> ! {
    panic!("the host sent a reply of the wrong kind: {reply:?}");
}
