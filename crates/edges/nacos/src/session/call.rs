//! One request from its arrival to its response.

use crate::{
    AdmittedRequest, DeniedInstance, Metric, NacosFacts,
    config_ops::long_poll::LongPoll,
    operation::{Attempt, Guard, Nacos, Operation, Start},
    session::credential::Credential,
    wire::{
        error::{ApiError, ErrorFormat},
        response::{Response, Transport},
    },
};
use access::{Action, Authorization, Denial, DeniedRequest, Principal};
use base::{Consistency, Demand, Freshness, Instant, LogIndex, Now};
use bytes::Bytes;
use edge::{CallId, NODE_RESPONSE_BYTES_MAX, Requirement, Suspended, Views};
use http::StatusCode;
use std::{net::IpAddr, sync::Arc};

/// Request that is not answered yet.
#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) transport: Transport,
    pub(crate) state: CallState,
    /// The step that takes the reply of the node, while the call waits for one.
    pub(crate) suspended: Option<Suspended<Nacos>>,
    /// Deadline for the response, while a long poll is held.
    pub(crate) due: Option<Instant>,
}

/// The part of a call that its steps share with the session.
#[derive(Clone, Debug)]
pub(crate) struct CallState {
    pub(crate) id: CallId,
    pub(super) guard: Guard,
    /// Consistency of the operation, unless the client requests another.
    default_consistency: Option<Consistency>,
    /// See [`ReadOptions::consistency`].
    pub(super) named: Option<Demand>,
    /// See [`ReadOptions::seen`].
    pub(super) seen: LogIndex,
    attempt: Attempt,
    pub(super) credential: Credential,
    pub(crate) principal: Principal,
    /// Set for a write that depends on the permissions of a user.
    pub(super) authorization: Option<Authorization>,
    /// Client address reported by a proxy.
    pub(crate) forwarded: Option<IpAddr>,
    /// Value of the request's `Vipserver-Tag` header. It selects gray versions of configs.
    pub(crate) tag: Option<Arc<str>>,
    /// User agent of an HTTP client. It is only recorded under `Login::Warn`; otherwise it is
    /// empty.
    pub(super) agent: Arc<str>,
    /// Set if the call would have been denied, but the login mode `Login::Warn` let it pass. The
    /// session reports the value as `Metric::Admitted`.
    pub(super) admitted: Option<AdmittedRequest>,
    /// Result of a password check, unless it fails the call. The session reports it for the audit
    /// log.
    pub(crate) login: Option<Result<Arc<str>, Denial>>,
    /// The login of its user, for what outlasts the request.
    pub(crate) verified: Option<access::VerifiedLogin>,
    /// For a read, the freshness of the views that it used. The response reports this freshness in
    /// its headers.
    pub(super) freshness: Option<Freshness>,
    /// The long poll that a config change ends. It is set before the config plane has replied to
    /// the listen request, because a change can arrive before that reply.
    pub(crate) poll: Option<Arc<LongPoll>>,
    /// Request that the session sends when the call ends, even if the call got no response. Its
    /// reply is ignored.
    pub(crate) release: Option<config::Request>,
}

/// Freshness that the client requests for a read.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ReadOptions {
    /// Requested consistency level; `None` means the default of the operation.
    pub(crate) consistency: Option<Demand>,
    /// Highest log index that the client has seen. It comes from earlier responses on this
    /// connection, or from the request header `x-trine-index`.
    pub(crate) seen: LogIndex,
}

impl Call {
    /// Returns the call, and the first step of its operation.
    pub(crate) fn new(
        id: CallId,
        transport: Transport,
        operation: Operation,
        credential: Credential,
        forwarded: Option<IpAddr>,
        tag: Option<Arc<str>>,
        options: ReadOptions,
    ) -> (Box<Self>, Start) {
        let Operation { mut guard, attempt, start } = operation;
        let mut default_consistency = None;
        if let Guard::Login(Requirement { consistency, .. }) = &mut guard {
            default_consistency = consistency.map(Demand::goal);
            *consistency = options.consistency.or(*consistency);
        }
        let state = CallState {
            id,
            guard,
            default_consistency,
            named: options.consistency,
            seen: options.seen,
            attempt,
            credential,
            principal: Principal::Anonymous,
            authorization: None,
            forwarded,
            tag,
            agent: Arc::default(),
            admitted: None,
            verified: None,
            login: None,
            freshness: None,
            poll: None,
            release: None,
        };
        (Box::new(Self { transport, state, suspended: None, due: None }), start)
    }

    /// Takes [`CallState::login`].
    pub(super) fn take_login(&mut self, facts: &NacosFacts) -> Option<Metric> {
        let Self { transport, state, .. } = self;
        Some(match state.login.take()? {
            Ok(user) => {
                let way = transport.request_name();
                Metric::LoggedIn(audit::Event::login(&user, state.client_ip(facts), &way))
            }
            Err(why) => Metric::LoginFailed(state.denied_request(facts, transport, why)),
        })
    }

    /// Adds the JSON envelope of v2 and v3 to a response, if the route has one. If the response is
    /// for another node and exceeds `NODE_RESPONSE_BYTES_MAX`, an error response is returned
    /// instead.
    pub(crate) fn wrap(&self, response: Response, now: Now) -> Response {
        match self.transport.wrap(response) {
            Response::Http(response)
                if self.state.is_node_read() && response.body().len() > NODE_RESPONSE_BYTES_MAX =>
            {
                let text = "the response is too long to be passed on by another node";
                let error =
                    ApiError::new(ErrorFormat::Plain, StatusCode::PAYLOAD_TOO_LARGE, 413, text);
                self.transport.error_response(&error, now.unix_ms)
            }
            response => response,
        }
    }
}

impl CallState {
    /// A copy for a worker thread. It lacks the events that the session is about to report.
    pub(crate) fn detach(&self) -> Self {
        Self { admitted: None, login: None, ..self.clone() }
    }

    /// The token that proves the identity of the client, if there is one.
    pub(super) fn token(&self) -> Option<&str> {
        match (&self.credential, &self.principal) {
            (Credential::Token(token), Principal::User(_)) => Some(token),
            (_, _) => None,
        }
    }

    /// Address of the client: the address that a proxy reported, or else the remote end of the
    /// connection.
    pub(crate) fn client_ip(&self, facts: &NacosFacts) -> IpAddr {
        self.forwarded.unwrap_or(facts.remote.ip()).to_canonical()
    }

    /// Whether the request comes from another node that queries this node on behalf of its client
    /// (see `all_nodes`).
    pub(crate) fn is_node_read(&self) -> bool {
        matches!(self.credential, Credential::OfNode(_))
    }

    /// Whether the login and the permissions with which a held call was admitted are still valid.
    pub(super) fn is_still_allowed(&self, now: Now, views: &dyn Views) -> bool {
        if let Some(login) = &self.verified
            && views.access().login_status(login, now.unix_ms) != access::LoginStatus::Valid
        {
            return false;
        }
        self.guard.right().check(views, &self.principal).is_ok()
    }

    pub(super) fn is_write(&self) -> bool {
        self.guard.right().action() == Some(Action::Write)
    }

    /// Whether the call may have appended to the Raft log. Always false for writes to the registry.
    pub(super) fn may_have_written(&self) -> bool {
        self.is_write() && !self.guard.right().is_for_registry()
    }

    /// Whether a read has asked for a quorum in vain.
    pub(crate) fn is_unconfirmed(&self) -> bool {
        self.freshness.is_some_and(|fresh| fresh.unconfirmed.is_some())
    }

    /// Whether a read used a weaker consistency level than the default level of its operation.
    pub(super) fn is_staler_than_default(&self) -> bool {
        self.freshness.is_some_and(|fresh| Some(fresh.level) < self.default_consistency)
    }

    /// Counts the body of the response against the output budget. Returns `false` if the call is a
    /// read, and the body does not fit.
    pub(super) fn count_output(&self, views: &dyn Views, body: &mut Bytes) -> bool {
        let (output, rendered) = (views.output(), std::mem::take(body));
        let counted =
            if self.is_write() { Some(output.count(rendered)) } else { output.admit(rendered) };
        counted.map(|counted| *body = counted).is_some()
    }

    /// Describes a denied request for the log.
    pub(super) fn denied_request(
        &self,
        facts: &NacosFacts,
        transport: &Transport,
        why: Denial,
    ) -> DeniedRequest {
        let user = match (&self.attempt, &self.credential) {
            (Attempt::Login(user), _) | (_, Credential::Password { user, .. }) => user,
            (_, Credential::Token(_) | Credential::OfNode(_) | Credential::None) => {
                self.principal.name()
            }
        };
        let address = self.client_ip(facts).to_string();
        let denied = DeniedRequest::new(why, user, &address, &transport.request_name());
        match (&self.attempt, &self.credential, &self.principal) {
            (Attempt::Login(_), _, _) | (_, Credential::Password { .. }, Principal::Anonymous) => {
                denied.of_login()
            }
            _ => denied,
        }
    }

    /// Instances that the call tries to register.
    pub(super) fn registered_instances(&self) -> Vec<DeniedInstance> {
        let (service, addresses) = match &self.attempt {
            Attempt::Register(service, address) => (service, std::slice::from_ref(address)),
            Attempt::RegisterBatch(service, addresses) => (service, &addresses[..]),
            Attempt::Login(_) | Attempt::Other => return Vec::new(),
        };
        let denied = addresses.iter().map(|(ip, port)| DeniedInstance {
            service: service.clone(),
            address: format!("{ip}:{port}").into(),
        });
        denied.collect()
    }
}
