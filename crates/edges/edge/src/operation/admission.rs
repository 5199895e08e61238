//! Decides whether and when an operation may run.
//!
//! A call first waits for the freshness that it needs. Only then are its token and its right
//! checked. So a linearizable read sees every change of users and permissions that was acknowledged
//! before the read began, on whichever node.
//!
//! This is the only place that compares the freshness of a read with its floor ([`Demand::floor`]),
//! for all edges.

use crate::{CacheRight, Views};
use access::{Action, Denied, Principal, Resource, TokenError};
use base::{Consistency, Demand, Freshness, LogIndex, Now};
use naming::ServiceKey;
use std::{fmt, sync::Arc};

/// A permission that an operation needs.
#[derive(Clone, Debug)]
pub enum Right {
    /// None. The edge may still require a login.
    Everyone,
    /// One action on one resource.
    To(Action, Resource),
    /// One action on each of these resources.
    ToAll(Action, Vec<Resource>),
    /// Reading at least a part of these services or configs. The operation must leave out the
    /// others.
    List(Resource),
    /// The right to the corresponding command of Redis.
    Cache(CacheRight),
}

impl Right {
    /// `None` for `Everyone`.
    #[must_use]
    pub fn action(&self) -> Option<Action> {
        match self {
            Self::Everyone => None,
            Self::To(action, _) | Self::ToAll(action, _) => Some(*action),
            Self::List(_) => Some(Action::Read),
            Self::Cache(right) => Some(right.action()),
        }
    }

    /// The resources of `To`, `ToAll` and `List`.
    #[must_use]
    pub fn resources(&self) -> &[Resource] {
        match self {
            Self::Everyone | Self::Cache(_) => &[],
            Self::To(_, resource) | Self::List(resource) => std::slice::from_ref(resource),
            Self::ToAll(_, resources) => resources,
        }
    }

    /// Whether the resources are services.
    #[must_use]
    pub fn is_for_registry(&self) -> bool {
        matches!(self.resources().first(), Some(Resource::Service { .. }))
    }

    /// Checks the right with the present views.
    ///
    /// # Errors
    /// If the client lacks it.
    pub fn check(&self, views: &dyn Views, principal: &Principal) -> Result<(), NotAdmitted> {
        let Some(action) = self.action() else { return Ok(()) };
        let access = views.access();
        let allowed = match self {
            Self::List(scope) => access.allows_listing(principal, scope),
            Self::Cache(right) => right.usage.check_in(&right.cache, &access, principal),
            _ => access.allows_all(principal, action, self.resources()),
        };
        allowed.map_err(|denied| NotAdmitted::Right(action, denied))
    }
}

/// Origin of the data that an operation reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// The replicated log. Only its data can be proved fresh.
    Log,
    /// The registry. Ephemeral instances arrive by Distro, so only a service with persistent
    /// instances can have a floor.
    Registry,
    /// The node itself, such as its clients or its view of the cluster.
    Node,
}

/// Conditions for the first step of an operation.
#[derive(Clone, Debug)]
pub struct Requirement {
    /// Permission of the client.
    pub right: Right,
    /// Consistency of the views. With `None`, the operation runs at once.
    pub consistency: Option<Demand>,
    /// Origin of the data.
    pub source: Source,
    /// For a config read of an SDK: the namespace whose `access::ConfigConsistency` replaces the
    /// default.
    pub namespace: Option<Arc<str>>,
}

/// The authenticated client of a call.
#[derive(Clone, Copy, Debug)]
pub struct Caller<'a> {
    /// Its identity.
    pub principal: &'a Principal,
    /// The token that proves the identity, if the listener requires one.
    pub token: Option<&'a str>,
    /// Greatest log index that the client has seen.
    pub seen: LogIndex,
}

/// Decision about a call.
#[derive(Clone, Copy, Debug)]
pub enum Admission {
    /// Ask this, and call [`Requirement::admit`] again with the answer.
    Wait(Demand),
    /// Run the operation. If it requires a consistency, this is the freshness of what it reads.
    Run(Option<Freshness>),
}

/// Reason to refuse a call.
#[derive(Debug)]
pub enum NotAdmitted {
    /// The token has ended while the call waited.
    Token(TokenError),
    /// The client lacks the right.
    Right(Action, Denied),
    /// The client has named a floor above `stale` for data that is not in the log.
    NotInLog(Source),
    /// The node cannot prove the floor now.
    BelowFloor(BelowFloor),
}

/// A floor that was not met. Its text is the reason, with the state of the views.
#[derive(Clone, Copy, Debug)]
pub struct BelowFloor {
    /// Lowest level that the client accepts.
    pub floor: Consistency,
    /// Freshness of the views.
    pub freshness: Freshness,
    /// Greatest log index that the client has seen.
    pub seen: LogIndex,
}

impl fmt::Display for BelowFloor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { floor, freshness, seen } = self;
        if let Some(reason) = freshness.unconfirmed {
            write!(f, "{reason}; ")?;
        }
        match (floor, freshness.staleness_ms()) {
            (Consistency::Session, _) => {
                let applied = freshness.applied.0;
                write!(
                    f,
                    "the data here ends at index {applied}, and the client has seen {}",
                    seen.0
                )
            }
            (_, Some(ms)) => write!(f, "the data here may be {ms} ms old"),
            (_, None) => f.write_str("the age of the data here is unknown"),
        }
    }
}

impl Requirement {
    /// Requires only the right. The source is the registry for rights to services, and otherwise
    /// the log.
    #[must_use]
    pub fn new(right: Right) -> Self {
        let source = if right.is_for_registry() { Source::Registry } else { Source::Log };
        Self { right, consistency: None, source, namespace: None }
    }

    /// Decides about a call. `waited` is the answer to [`crate::ask::Fresh`], which may be less
    /// than required.
    ///
    /// # Errors
    /// If the call must be refused.
    pub fn admit(
        &self,
        now: Now,
        views: &dyn Views,
        caller: Caller<'_>,
        waited: Option<Freshness>,
    ) -> Result<Admission, NotAdmitted> {
        let Some(demand) = self.demand(views)? else {
            self.right.check(views, caller.principal)?;
            return Ok(Admission::Run(None));
        };
        let Some(mut freshness) = waited.or_else(|| local(now, views, demand, caller.seen)) else {
            return Ok(Admission::Wait(demand));
        };
        if waited.is_some() {
            if let Some(token) = caller.token {
                views.access().authenticate(token, now.unix_ms).map_err(NotAdmitted::Token)?;
            }
            // The views may have advanced since the node's answer. The client's session gets their
            // current index.
            let current = views.freshness(now, Consistency::Stale, caller.seen);
            freshness.applied = current.map_or(LogIndex(0), |it| it.applied).max(freshness.applied);
        }
        self.right.check(views, caller.principal)?;
        let (floor, seen) = (demand.floor(), caller.seen);
        if self.source == Source::Registry && floor == Consistency::Stale {
            return Ok(Admission::Run(Some(views.registry_freshness())));
        }
        let met = freshness.satisfy(demand.goal(), seen).or_else(|| freshness.satisfy(floor, seen));
        let met = met.ok_or(NotAdmitted::BelowFloor(BelowFloor { floor, freshness, seen }))?;
        // A service without instances may have ephemeral ones that have not arrived here.
        if self.source == Source::Registry && self.persistent_instances(views) == Some(0) {
            return Err(NotAdmitted::NotInLog(self.source));
        }
        Ok(Admission::Run(Some(met)))
    }

    /// Checks the token and the right of an admitted call again, after it has waited for a worker.
    /// Returns the log index of the views, which may have advanced meanwhile.
    ///
    /// # Errors
    /// If the client has lost its access.
    pub fn readmit(
        &self,
        now: Now,
        views: &dyn Views,
        principal: &Principal,
        token: Option<&str>,
    ) -> Result<LogIndex, NotAdmitted> {
        if let Some(token) = token {
            views.access().authenticate(token, now.unix_ms).map_err(NotAdmitted::Token)?;
        }
        self.right.check(views, principal)?;
        let current = views.freshness(now, Consistency::Stale, LogIndex(0));
        Ok(current.map_or(LogIndex(0), |it| it.applied))
    }

    /// The demand on the log. Data from other sources gains nothing from waiting for the log.
    fn demand(&self, views: &dyn Views) -> Result<Option<Demand>, NotAdmitted> {
        match self.consistency {
            default @ (None | Some(Demand::Prefer(_))) => {
                let setting = |id| views.access().config_consistency.get(id).map(|it| it.demand());
                Ok(self.namespace.as_deref().and_then(setting).or(default))
            }
            demand if self.source == Source::Log => Ok(demand),
            Some(demand) if demand.floor() == Consistency::Stale => {
                Ok(Some(Demand::AtLeast(Consistency::Stale)))
            }
            demand
                if self.source == Source::Registry
                    && self.persistent_instances(views).is_some() =>
            {
                Ok(demand)
            }
            Some(_) => Err(NotAdmitted::NotInLog(self.source)),
        }
    }

    /// Number of instances of the service that the operation reads. `None` if one is ephemeral, or
    /// if it reads many services.
    fn persistent_instances(&self, views: &dyn Views) -> Option<usize> {
        let Some(Resource::Service { namespace, group, name }) =
            self.right.resources().first().cloned()
        else {
            return None;
        };
        if &*name == "*" {
            return None;
        }
        let Some(view) = views.service(&ServiceKey { namespace, group, name }) else {
            return Some(0);
        };
        Some(view.instances.persistent_len()).filter(|len| *len == view.instances.len())
    }
}

/// Freshness of the views, if the read needs nothing from the node.
fn local(now: Now, views: &dyn Views, demand: Demand, seen: LogIndex) -> Option<Freshness> {
    let level = match demand.goal() {
        // After half of the bound, the node must learn of the read, so that it renews its proof
        // before the bound is over. It answers at once as long as the bound holds.
        Consistency::Bounded(bound) => Consistency::Bounded(bound / 2),
        level @ (Consistency::Stale | Consistency::Session | Consistency::Linearizable) => level,
    };
    views.freshness(now, level, seen)
}
