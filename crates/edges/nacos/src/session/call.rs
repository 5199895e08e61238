//! One request from its arrival to its response: authentication, freshness, authorization, execution.

use crate::{
    AdmittedRequest, DeniedInstance, NacosFacts,
    naming_ops::{Beat, Register, RegisterBatch},
    operation::{Context, Event, Operate, Operation, Requirement, Step, fail},
    session::{client::Client, credential::Credential},
    wire::{
        error::{ApiError, ErrorFormat},
        login_errors::{login_error, no_credential, wrong_password},
        response::{Response, Transport},
    },
};
use access::{Action, Denial, DeniedRequest, Principal, Resource};
use base::{Consistency, Freshness, Instant, LogIndex, Now};
use bytes::Bytes;
use edge::{CallId, Login, NODE_RESPONSE_BYTES_MAX, NodePhase, PasswordCheck, PasswordStep, Views};
use http::StatusCode;
use std::{net::IpAddr, sync::Arc};

/// Maximum number of instances that `Metric::Denied` reports for one denied batch registration. The limit is needed because
/// clients retry a denied batch, and each retry is reported again.
const DENIED_PER_BATCH: usize = 10;

/// Request that is not answered yet.
#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) transport: Transport,
    pub(crate) operation: Operation,
    requirement: Requirement,
    credential: Credential,
    /// Client address reported by a proxy.
    forwarded: Option<IpAddr>,
    state: CallState,
    /// Check of the password that came with this request.
    check: Option<PasswordCheck>,
    principal: Principal,
    /// User agent of an HTTP client. It is only recorded under `Login::Warn`; otherwise it is empty.
    pub(crate) agent: Arc<str>,
    /// Set if the call would have been denied, but the login mode `Login::Warn` let it pass. The
    /// session reports the value as `Metric::Admitted`.
    pub(crate) admitted: Option<AdmittedRequest>,
    /// Value of the request's `Vipserver-Tag` header. It selects gray versions of configs.
    tag: Option<Arc<str>>,
    read_options: ReadOptions,
    /// For a read, the freshness of the views that it used. The response reports this freshness in its headers.
    pub(crate) freshness: Option<Freshness>,
    /// Deadline for the response. Only set while the operation holds back its response, as a long poll does.
    pub(crate) due: Option<Instant>,
}

/// Freshness that the client requests for a read.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ReadOptions {
    /// Requested consistency level; `None` means the default of the operation.
    pub(crate) consistency: Option<Consistency>,
    /// Highest log index that the client has seen. It comes from earlier responses on this connection, or from the request
    /// header `x-trine-index`.
    pub(crate) seen: LogIndex,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CallState {
    /// Not processed yet.
    New,
    CheckingPassword,
    /// Waits until the views are fresh enough.
    AwaitingFreshness,
    /// The operation has started.
    Running,
}

/// State of the session that a call can use.
pub(crate) struct SessionContext<'a> {
    pub(crate) views: &'a dyn Views,
    pub(crate) now: Now,
    pub(crate) facts: &'a NacosFacts,
    pub(crate) call: CallId,
    pub(crate) client: &'a mut Client,
}

impl Call {
    pub(crate) fn new(
        transport: Transport,
        operation: Operation,
        credential: Credential,
        forwarded: Option<IpAddr>,
        tag: Option<Arc<str>>,
        read_options: ReadOptions,
    ) -> Self {
        let principal = Principal::Anonymous;
        let requirement = operation.requirement();
        Self {
            transport,
            operation,
            requirement,
            credential,
            forwarded,
            state: CallState::New,
            check: None,
            principal,
            agent: Arc::default(),
            admitted: None,
            tag,
            read_options,
            freshness: None,
            due: None,
        }
    }

    /// Whether the operation holds back its response while it waits for a config change.
    pub(crate) fn is_held(&self) -> bool {
        self.due.is_some()
    }

    /// Whether this call is a running long poll, which must be notified of config changes. This is
    /// true even before the config plane has replied to the listen request, because a change can
    /// arrive before that reply.
    pub(crate) fn accepts_config_changes(&self) -> bool {
        self.state == CallState::Running && matches!(self.operation, Operation::LongPoll(_))
    }

    /// Address of the client if this call is a running long poll; otherwise `None`.
    pub(crate) fn polling_client(&self, facts: &NacosFacts) -> Option<IpAddr> {
        self.accepts_config_changes().then(|| client_ip(facts, self.forwarded))
    }

    pub(crate) fn begin(&mut self, session: &mut SessionContext<'_>) -> Step {
        let step = self.start(session);
        self.admit(session, step)
    }

    fn start(&mut self, session: &mut SessionContext<'_>) -> Step {
        if self.requirement == Requirement::None {
            return self.run(session);
        }
        if session.views.state() == NodePhase::Starting {
            return Step::Fail(ApiError::starting());
        }
        match (&self.requirement, session.facts.login) {
            (Requirement::Permission { .. }, Login::Required | Login::Warn) => {
                self.authenticate(session)
            }
            (Requirement::Permission { .. }, Login::Open) => {
                self.principal = Principal::Open;
                self.ensure_freshness(session)
            }
            (Requirement::Ready | Requirement::None, _) => self.run(session),
        }
    }

    pub(crate) fn resume(&mut self, session: &mut SessionContext<'_>, event: Event) -> Step {
        let step = self.advance(session, event);
        self.admit(session, step)
    }

    /// Lets a denied call continue as [`Principal::Guest`] if the login mode is `Login::Warn` and guests may make the call.
    fn admit(&mut self, session: &mut SessionContext<'_>, step: Step) -> Step {
        let Step::Fail(error) = step else { return step };
        let (Some(why), Login::Warn) = (error.denial, session.facts.login) else {
            return Step::Fail(error);
        };
        let Some(purpose) = self.purpose_of_guest(session) else { return Step::Fail(error) };
        let denied = self.denied_request(session.facts, why);
        let agent = if self.agent.is_empty() { &session.client.agent } else { &self.agent };
        self.admitted = Some(AdmittedRequest { denied, agent: Arc::clone(agent), purpose });
        self.principal = Principal::Guest;
        self.ensure_freshness(session)
    }

    /// Returns a short description of the call, such as `read configs`, for the warning about a
    /// missing or invalid login. Returns `None` if the call cannot continue as
    /// [`Principal::Guest`]: guests may not make it, or its operation has already started.
    fn purpose_of_guest(&self, session: &SessionContext<'_>) -> Option<&'static str> {
        let Requirement::Permission { action, resources, .. } = &self.requirement else {
            return None;
        };
        let access = session.views.access();
        let may = |resource| access.allows(&Principal::Guest, *action, resource).is_ok();
        if self.state == CallState::Running || !resources.iter().all(may) {
            return None;
        }
        Some(match (resources.first()?, action) {
            (Resource::Service { .. }, Action::Read) => "read services",
            (Resource::Service { .. }, Action::Write) => "write services",
            (Resource::Config { .. }, Action::Read) => "read configs",
            (Resource::Config { .. }, Action::Write) => "write configs",
            (_, _) => "use locks",
        })
    }

    fn advance(&mut self, session: &mut SessionContext<'_>, event: Event) -> Step {
        self.due = None;
        match (self.state, event) {
            (CallState::Running, event) => {
                let (operation, mut context) = self.operation_context(session);
                operation.resume(&mut context, event)
            }
            (CallState::CheckingPassword, Event::Reply(reply)) => {
                let check = self.check.as_mut().expect("this state begins with a check");
                let step = check.resume(session.views, reply);
                self.continue_after_check(session, step)
            }
            (CallState::AwaitingFreshness, Event::Reply(edge::Reply::Fresh(freshness))) => {
                self.authorize(session, freshness)
            }
            (
                CallState::New | CallState::CheckingPassword | CallState::AwaitingFreshness,
                event,
            ) => fail(event),
        }
    }

    fn authenticate(&mut self, session: &mut SessionContext<'_>) -> Step {
        let denied = |text, why| Step::Fail(ApiError::forbidden(text).with_denial(why));
        match &self.credential {
            Credential::None => Step::Fail(no_credential()),
            Credential::OfNode(principal) => {
                self.principal = principal.clone();
                self.ensure_freshness(session)
            }
            Credential::Token(token) => {
                match session.views.access().authenticate(token, session.now.unix_ms) {
                    Ok(principal) => {
                        self.principal = principal;
                        self.ensure_freshness(session)
                    }
                    Err(access::TokenError::Expired) => {
                        denied("token expired!", Denial::TokenExpired)
                    }
                    Err(error) => denied("token invalid!", error.denial()),
                }
            }
            Credential::Password { user, password } => {
                let address = client_ip(session.facts, self.forwarded).to_string();
                match PasswordCheck::new(session.views, address.into(), user, password) {
                    Some(check) => {
                        let step = self.check.insert(check).begin(session.views);
                        self.continue_after_check(session, step)
                    }
                    None => Step::Fail(wrong_password()),
                }
            }
        }
    }

    fn continue_after_check(
        &mut self,
        session: &mut SessionContext<'_>,
        step: PasswordStep,
    ) -> Step {
        match step {
            PasswordStep::Ask(request) => {
                self.state = CallState::CheckingPassword;
                Step::Request(request)
            }
            PasswordStep::Right(user) => {
                self.principal = Principal::User(user);
                self.ensure_freshness(session)
            }
            failed => Step::Fail(login_error(failed)),
        }
    }

    /// Adds the JSON envelope of v2 and v3 to a response, if the route has one. If the response is for another node and
    /// exceeds `NODE_RESPONSE_BYTES_MAX`, an error response is returned instead.
    pub(crate) fn wrap(&self, response: Response, now: Now) -> Response {
        match self.transport.wrap(response) {
            Response::Http(response)
                if self.is_node_read() && response.body().len() > NODE_RESPONSE_BYTES_MAX =>
            {
                let text = "the response is too long to be passed on by another node";
                let error =
                    ApiError::new(ErrorFormat::Plain, StatusCode::PAYLOAD_TOO_LARGE, 413, text);
                self.transport.error_response(&error, now.unix_ms)
            }
            response => response,
        }
    }

    /// Counts the body of the response against the output budget. Returns `false` if the call is a read, and the body does
    /// not fit.
    pub(crate) fn count_output(&self, views: &dyn Views, body: &mut Bytes) -> bool {
        let (output, rendered) = (views.output(), std::mem::take(body));
        let counted = match self.requirement {
            Requirement::Permission { action: Action::Write, .. } => Some(output.count(rendered)),
            Requirement::Permission { .. } | Requirement::Ready | Requirement::None => {
                output.admit(rendered)
            }
        };
        counted.map(|counted| *body = counted).is_some()
    }

    fn is_node_read(&self) -> bool {
        matches!(self.credential, Credential::OfNode(_))
    }

    /// Describes a denied request for the log.
    pub(crate) fn denied_request(&self, facts: &NacosFacts, why: Denial) -> DeniedRequest {
        let user = match (&self.operation, &self.credential) {
            (Operation::LogIn(login), _) => login.user(),
            (_, Credential::Password { user, .. }) => user.as_str(),
            (_, Credential::Token(_) | Credential::OfNode(_) | Credential::None) => {
                self.principal.name()
            }
        };
        let address = client_ip(facts, self.forwarded).to_string();
        DeniedRequest::new(why, user, &address, &self.transport.request_name())
    }

    /// Instances that the call tries to register. For a batch, only the first `DENIED_PER_BATCH` are returned.
    pub(crate) fn registered_instances(&self) -> Vec<DeniedInstance> {
        let (service, instances) = match &self.operation {
            Operation::Register(Register { service, instance })
            | Operation::Beat(Beat { service, full: Some(instance), .. }) => {
                (service, std::slice::from_ref(instance))
            }
            Operation::RegisterBatch(RegisterBatch { service, instances }) => {
                (service, &instances[..])
            }
            _ => return Vec::new(),
        };
        let denied = instances.iter().take(DENIED_PER_BATCH).map(|instance| DeniedInstance {
            service: service.clone(),
            address: format!("{}:{}", instance.ip, instance.port).into(),
        });
        denied.collect()
    }

    fn ensure_freshness(&mut self, session: &mut SessionContext<'_>) -> Step {
        let Requirement::Permission { action, consistency, .. } = self.requirement else {
            return self.run(session);
        };
        let requested = self.read_options.consistency.filter(|_| action == Action::Read);
        let consistency = requested.unwrap_or(consistency);
        match session.views.freshness(session.now, consistency, self.read_options.seen) {
            Some(freshness) => self.authorize(session, freshness),
            None => {
                self.state = CallState::AwaitingFreshness;
                Step::Request(edge::Request::Fresh(consistency))
            }
        }
    }

    /// Whether a read used a weaker consistency level than the default level of its operation.
    pub(crate) fn is_staler_than_default(&self) -> bool {
        match (&self.requirement, &self.freshness) {
            (Requirement::Permission { consistency, .. }, Some(fresh)) => {
                fresh.level < *consistency
            }
            (_, _) => false,
        }
    }

    fn authorize(&mut self, session: &mut SessionContext<'_>, freshness: Freshness) -> Step {
        if let Requirement::Permission { action, resources, consistency } = &self.requirement {
            let access = session.views.access();
            if resources.iter().any(|r| access.allows(&self.principal, *action, r).is_err()) {
                return Step::Fail(ApiError::forbidden("authorization failed!"));
            }
            if *action == Action::Read {
                let consistency = self.read_options.consistency.unwrap_or(*consistency);
                self.freshness = Some(if is_for_registry(resources) {
                    session.views.registry_freshness()
                } else {
                    freshness.satisfy(consistency, self.read_options.seen).unwrap_or(freshness)
                });
            }
        }
        self.run(session)
    }

    /// Whether the call may have appended to the Raft log. Always false for writes to the registry.
    pub(crate) fn may_have_written(&self) -> bool {
        match &self.requirement {
            Requirement::Permission { action: Action::Write, resources, .. } => {
                !is_for_registry(resources)
            }
            Requirement::Permission { .. } | Requirement::Ready | Requirement::None => false,
        }
    }

    fn run(&mut self, session: &mut SessionContext<'_>) -> Step {
        self.state = CallState::Running;
        let (operation, mut context) = self.operation_context(session);
        operation.run(&mut context)
    }

    fn operation_context<'a>(
        &'a mut self,
        session: &'a mut SessionContext<'_>,
    ) -> (&'a mut Operation, Context<'a>) {
        let context = Context {
            views: session.views,
            now: session.now,
            facts: session.facts,
            transport: &self.transport,
            call: session.call,
            principal: &self.principal,
            is_node_read: self.is_node_read(),
            forwarded: self.forwarded,
            tag: self.tag.as_ref(),
            client: session.client,
        };
        (&mut self.operation, context)
    }
}

fn is_for_registry(resources: &[Resource]) -> bool {
    matches!(resources.first(), Some(Resource::Service { .. }))
}

/// Address of the client: the address that a proxy reported, or else the remote end of the connection.
pub(crate) fn client_ip(facts: &NacosFacts, forwarded: Option<IpAddr>) -> IpAddr {
    forwarded.unwrap_or(facts.remote.ip()).to_canonical()
}
