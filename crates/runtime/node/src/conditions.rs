//! A conditional write has no effect if an object has changed since its client read it.
//!
//! The conditions are part of the log entry, and every node checks them when it applies the entry.
//! So of two writes that name the same version, only one takes effect.
//!
//! The previous release cannot read such an entry. Until the upgrade is finalized, the node that
//! has received the write checks the conditions itself, and proposes the command without them.
//! A change that is not yet applied on this node then goes unnoticed.

use crate::{planes::Planes, requests::Waiter};
use base::Revision;
use edge::{CONDITIONS_PROTOCOL, Condition, Object, Request, Unmet, Version};
use std::collections::BTreeMap;

/// The conditions of the requests that a plane has neither proposed nor answered yet. The planes
/// limit their number.
#[derive(Default)]
pub(crate) struct OpenConditions(BTreeMap<Waiter, Vec<Condition>>);

impl OpenConditions {
    /// Keeps the conditions of a request, and returns the request for its plane.
    pub(crate) fn begin(&mut self, waiter: Waiter, request: Request) -> Request {
        let Request::Conditional { conditions, write } = request else { return request };
        self.0.insert(waiter, conditions);
        *write
    }

    /// Takes the conditions of a request that is being proposed or answered.
    pub(crate) fn take(&mut self, waiter: Waiter) -> Vec<Condition> {
        self.0.remove(&waiter).unwrap_or_default()
    }
}

impl Planes {
    /// Returns the conditions for the log entry, or the one that refuses the write.
    pub(crate) fn conditions_to_log(
        &self,
        conditions: Vec<Condition>,
    ) -> Result<Vec<Condition>, Box<Unmet>> {
        if self.membership.may_write(CONDITIONS_PROTOCOL) {
            return Ok(conditions);
        }
        self.first_unmet(&conditions).map_or(Ok(Vec::new()), Err)
    }

    /// This depends only on the replicated state.
    pub(crate) fn first_unmet(&self, conditions: &[Condition]) -> Option<Box<Unmet>> {
        conditions.iter().find_map(|condition| {
            let current = self.version_of(&condition.object);
            (current != condition.version)
                .then(|| Box::new(Unmet { condition: condition.clone(), current }))
        })
    }

    pub(crate) fn version_of(&self, object: &Object) -> Version {
        let Self { config, naming, lock, .. } = self;
        let access = self.access.view();
        let of_revision = |it: Option<Revision>| it.map_or(Version::ABSENT, |it| Version(it.0));
        match object {
            Object::Config(key) => of_revision(config.entry(key).map(|entry| entry.revision)),
            Object::Gray(key, name) => {
                of_revision(config.gray(key, name).map(|gray| gray.entry.revision))
            }
            Object::Grays(key) => {
                of_revision(config.grays_without_rollout(key).map(|it| it.entry.revision).max())
            }
            Object::User(name) => Version::of_user(access, name),
            Object::Role(name) => Version::of_role(access, name),
            Object::ApiToken(name) => Version::of_api_token(access, name),
            Object::Namespace(id) => Version::of_namespace(access, id),
            Object::Service(key) => Version::of_service(naming.stored_settings(key)),
            Object::Lock(key) => lock.lease(key).map_or(Version::ABSENT, |it| Version(it.token.0)),
        }
    }
}
