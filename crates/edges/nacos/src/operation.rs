//! Operations of this edge, in the form that [`edge::Step`] describes. The parser of a request
//! returns an [`Operation`]: the conditions for running it, and its first step.

pub(crate) mod all_nodes;
pub(crate) mod check;
pub(crate) mod detached;
pub(crate) mod filter;

use crate::{
    NacosFacts,
    config_ops::fields::config_error,
    naming_ops::fields::registry_error,
    operation::detached::ClientAccess,
    session::call::CallState,
    wire::{
        error::ApiError,
        response::{Response, Transport},
    },
};
use access::{Action, Resource};
use base::{Consistency, Demand, Instant, Now};
use config::Audience;
use edge::{
    Cost, QuotaOwner, Requirement, Right, Source, Unavailable, Views,
    ask::{Failure, lock::LockFailure},
};
use naming::ServiceKey;
use std::{net::IpAddr, sync::Arc};

/// The types of this edge's operations.
pub(crate) enum Nacos {}

pub(crate) type Step = edge::Step<Nacos>;
pub(crate) type Next = edge::Next<Nacos>;

impl edge::Edge for Nacos {
    type Context<'a> = Context<'a>;
    type Response = End;
    type Error = ApiError;

    fn views<'a>(context: &Self::Context<'a>) -> &'a dyn Views {
        context.views
    }

    fn error(_: &Context<'_>, failure: Failure) -> ApiError {
        failure.into()
    }
}

impl From<Failure> for ApiError {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Unavailable(why) => why.into(),
            Failure::Naming(refusal) => registry_error(&refusal),
            Failure::Config(refusal) => config_error(&refusal),
            Failure::Access(text) => Self::caused(text),
            Failure::Cluster(refusal) => {
                Self::plain(format!("the cluster has refused: {refusal:?}"))
            }
            Failure::Lock(LockFailure::Refused(refusal)) => Self::plain(refusal.to_string()),
            Failure::Lock(LockFailure::Full(limit, what)) => {
                Self::plain(format!("there are {limit} {what} already"))
            }
            Failure::Lock(LockFailure::Unknown) => Unavailable::OutcomeUnknown.into(),
        }
    }
}

/// End of an operation that has succeeded.
pub(crate) enum End {
    Respond(Response),
    /// The session holds the call's long poll until this time, or until one of its configs changes.
    Hold(Instant),
}

/// Ends an operation with a response.
pub(crate) fn respond(response: Response) -> Next {
    Ok(Step::Done(End::Respond(response)))
}

/// First step of an operation.
pub(crate) type Start = edge::BoxedStep<Nacos>;

/// A parsed request.
pub(crate) struct Operation {
    pub(crate) guard: Guard,
    pub(crate) attempt: Attempt,
    pub(crate) start: Start,
}

impl Operation {
    pub(crate) fn new(
        guard: Guard,
        start: impl FnOnce(&mut Context<'_>) -> Next + Send + 'static,
    ) -> Self {
        Self { guard, attempt: Attempt::Other, start: Box::new(start) }
    }

    /// Applies the cost that the route declares.
    pub(crate) fn costing(self, cost: Cost) -> Self {
        match cost {
            Cost::Light => self,
            Cost::Heavy => self.heavy(),
        }
    }

    /// Runs the operation on a worker thread, once it is admitted.
    pub(crate) fn heavy(self) -> Self {
        let start = self.start;
        Self { start: Box::new(|context| Step::heavy(context, start)), ..self }
    }

    pub(crate) fn reported_as(self, attempt: Attempt) -> Self {
        Self { attempt, ..self }
    }

    /// Some routes of v3 share an operation with v1 and v2, but are open to fewer users.
    pub(crate) fn for_administrators(self) -> Self {
        // Only administrators have access to `Resource::Accounts`, so requiring it excludes all
        // other users.
        self.restrict(|_, resources| resources.push(Resource::Accounts))
    }

    pub(crate) fn for_writers(self) -> Self {
        self.restrict(|action, _| *action = Action::Write)
    }

    fn restrict(self, change: fn(&mut Action, &mut Vec<Resource>)) -> Self {
        let requirement = match self.guard {
            Guard::Login(requirement) => requirement,
            Guard::None | Guard::Ready => stale(Right::Everyone, Source::Node),
        };
        let right = &requirement.right;
        let (mut action, mut resources) =
            (right.action().unwrap_or(Action::Read), right.resources().to_vec());
        change(&mut action, &mut resources);
        let right = Right::ToAll(action, resources);
        Self { guard: Guard::Login(Requirement { right, ..requirement }), ..self }
    }
}

fn stale(right: Right, source: Source) -> Requirement {
    let consistency = Some(Demand::Prefer(Consistency::Stale));
    Requirement { consistency, source, ..Requirement::new(right) }
}

/// Conditions for the first step of an operation.
#[derive(Clone, Debug)]
pub(crate) enum Guard {
    /// Allowed for everyone at any time, even while the node starts.
    None,
    /// The node has started. No login is needed.
    Ready,
    /// The node has started, and the caller has logged in and meets the requirement.
    Login(Requirement),
}

impl Guard {
    /// Requires the permission to read.
    pub(crate) fn read(resource: Resource, consistency: Consistency) -> Self {
        Self::prefer(Right::To(Action::Read, resource), consistency)
    }

    /// Requires the permission to read a config, with the consistency that an operator has set for
    /// its namespace.
    pub(crate) fn read_content(resource: Resource, namespace: &Arc<str>) -> Self {
        Self::Login(Requirement {
            consistency: Some(Demand::Prefer(Consistency::Linearizable)),
            namespace: Some(Arc::clone(namespace)),
            ..Requirement::new(Right::To(Action::Read, resource))
        })
    }

    /// Requires the permission to read data of the node itself, which is not in the log.
    pub(crate) fn read_node(resource: Resource) -> Self {
        Self::Login(stale(Right::To(Action::Read, resource), Source::Node))
    }

    /// Requires the permission to administer the server, for an operation on clients or on the
    /// node. These are not in the log.
    pub(crate) fn administer(source: Source) -> Self {
        Self::Login(stale(Right::To(Action::Write, Resource::Server), source))
    }

    /// Requires a login, for an operation that reads those services for which the caller has the
    /// permission.
    pub(crate) fn read_permitted_services() -> Self {
        Self::Login(stale(Right::ToAll(Action::Read, Vec::new()), Source::Registry))
    }

    /// Requires the permission to write. Stale views suffice, because the views are read only for
    /// the permission check. The plane orders the writes, independently of the views.
    pub(crate) fn write(resource: Resource) -> Self {
        Self::Login(Requirement::new(Right::To(Action::Write, resource)))
    }

    /// Requires the permission for each of the resources. Without resources, a login suffices.
    pub(crate) fn all(action: Action, resources: Vec<Resource>, consistency: Consistency) -> Self {
        Self::prefer(Right::ToAll(action, resources), consistency)
    }

    fn prefer(right: Right, consistency: Consistency) -> Self {
        let consistency = Some(Demand::Prefer(consistency));
        Self::Login(Requirement { consistency, ..Requirement::new(right) })
    }

    pub(crate) fn right(&self) -> &Right {
        match self {
            Self::None | Self::Ready => &Right::Everyone,
            Self::Login(requirement) => &requirement.right,
        }
    }
}

/// What the session reports about a call if it is denied.
#[derive(Clone, Debug)]
pub(crate) enum Attempt {
    /// Login of this user.
    Login(String),
    /// Registration of the instance at this IP address and port.
    Register(ServiceKey, (Arc<str>, u16)),
    RegisterBatch(ServiceKey, Vec<(Arc<str>, u16)>),
    Other,
}

/// State that an operation can use.
pub(crate) struct Context<'a> {
    pub(crate) views: &'a dyn Views,
    pub(crate) now: Now,
    pub(crate) facts: &'a NacosFacts,
    pub(crate) transport: &'a Transport,
    pub(crate) call: &'a mut CallState,
    pub(crate) client: ClientAccess<'a>,
}

impl Context<'_> {
    pub(crate) fn client_ip(&self) -> IpAddr {
        self.call.client_ip(self.facts)
    }

    /// Checks a permission that was not known before the operation ran.
    pub(crate) fn authorize(&self, action: Action, resource: &Resource) -> Result<(), ApiError> {
        let allowed = self.views.access().allows(&self.call.principal, action, resource);
        allowed.map_err(|_| ApiError::no_right())
    }

    /// False if the client may know newer configs than this node, which is catching up or reaches
    /// no quorum.
    pub(crate) fn is_current(&self) -> bool {
        self.views.is_caught_up() && !self.call.is_unconfirmed()
    }

    pub(crate) fn quota_owner(&self) -> QuotaOwner {
        QuotaOwner::new(&self.call.principal, &self.address().into())
    }

    /// Address of the client, without its port.
    pub(crate) fn address(&self) -> String {
        self.client_ip().to_string()
    }

    /// Properties of the client that select which version of a config it receives. They include
    /// both the address that the server sees and the address that the client reports. The reported
    /// address is needed because all clients behind a gateway connect from the same address.
    pub(crate) fn audience(&self) -> Audience {
        let reported = Some(&self.client.address).filter(|address| !address.is_empty()).cloned();
        let addresses = [Arc::from(self.address())].into_iter().chain(reported).collect();
        Audience {
            addresses,
            tag: kept_tag(self.call.tag.as_ref().or(self.client.tag.as_ref())),
            labels: self.client.labels.clone(),
            agent: self.client.agent.clone(),
            application: self.client.application.clone(),
        }
    }
}

/// A listener keeps the tag of its request. A longer tag than this counts as absent.
const TAG_BYTES_MAX: usize = 1024;

fn kept_tag(tag: Option<&Arc<str>>) -> Option<Arc<str>> {
    tag.filter(|tag| tag.len() <= TAG_BYTES_MAX).cloned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listener_keeps_no_long_tag() {
        assert_eq!(kept_tag(Some(&"blue".into())).as_deref(), Some("blue"));
        assert_eq!(kept_tag(Some(&"a".repeat(TAG_BYTES_MAX + 1).into())), None);
    }
}
