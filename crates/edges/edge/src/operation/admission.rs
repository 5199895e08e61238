//! Decides whether and when an operation may run.
//!
//! A call first waits for the freshness that it needs. Only then are its token and its right checked. So a linearizable read
//! sees every change of users and permissions that was acknowledged before the read began, on whichever node.

use crate::{CacheUse, Views};
use access::{Action, Denied, Principal, Resource, TokenError};
use base::{Consistency, Freshness, LogIndex, Now};

/// A permission that an operation needs.
#[derive(Clone, Debug)]
pub enum Right {
    /// None. The edge may still require a login.
    Everyone,
    /// One action on one resource.
    To(Action, Resource),
    /// One action on each of these resources.
    ToAll(Action, Vec<Resource>),
    /// The right to the corresponding command of Redis.
    Cache(CacheUse),
}

impl Right {
    /// `None` for `Everyone`.
    #[must_use]
    pub fn action(&self) -> Option<Action> {
        match self {
            Self::Everyone => None,
            Self::To(action, _) | Self::ToAll(action, _) => Some(*action),
            Self::Cache(usage) => Some(usage.action()),
        }
    }

    /// The resources of `To` and `ToAll`.
    #[must_use]
    pub fn resources(&self) -> &[Resource] {
        match self {
            Self::Everyone | Self::Cache(_) => &[],
            Self::To(_, resource) => std::slice::from_ref(resource),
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
            Self::Cache(usage) => usage.check(&access, principal),
            _ => self.resources().iter().try_for_each(|it| access.allows(principal, action, it)),
        };
        allowed.map_err(|denied| NotAdmitted::Right(action, denied))
    }
}

/// Conditions for the first step of an operation.
#[derive(Clone, Debug)]
pub struct Requirement {
    /// Permission of the client.
    pub right: Right,
    /// Consistency of the views. With `None`, the operation runs at once.
    pub consistency: Option<Consistency>,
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
    Wait(Consistency),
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
}

impl Requirement {
    /// Decides about a call. `waited` is the answer to [`crate::ask::Fresh`], which may be less than required.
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
        let freshness = match (self.consistency, waited) {
            (None, _) => None,
            (Some(level), None) => match views.freshness(now, level, caller.seen) {
                None => return Ok(Admission::Wait(level)),
                enough => enough,
            },
            (Some(level), Some(waited)) => {
                if let Some(token) = caller.token {
                    views.access().authenticate(token, now.unix_ms).map_err(NotAdmitted::Token)?;
                }
                Some(waited.satisfy(level, caller.seen).unwrap_or(waited))
            }
        };
        self.right.check(views, caller.principal)?;
        // A consistency covers only the part of the registry that the log replicates. Ephemeral instances arrive by Distro.
        let reads_registry =
            self.right.is_for_registry() && self.right.action() == Some(Action::Read);
        Ok(Admission::Run(
            freshness
                .map(|of_log| if reads_registry { views.registry_freshness() } else { of_log }),
        ))
    }
}
