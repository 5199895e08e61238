//! Leaves out of a list what its reader may not see. Each route with [`edge::Right::List`] needs
//! this.

use super::{config_resource, service_resource};
use crate::operation::Context;
use access::{Action, Principal, Resource};
use config::ConfigKey;
use naming::ServiceKey;
use std::sync::Arc;

/// The part of a scope that the client may read.
pub(super) struct Visibility<'a> {
    access: Arc<access::View>,
    principal: &'a Principal,
    /// Saves the check of each item for most users.
    is_complete: bool,
}

impl<'a> Visibility<'a> {
    pub(super) fn new(cx: &Context<'a>, scope: &Resource) -> Self {
        let access = cx.views.access();
        let is_complete = access.allows(cx.principal, Action::Read, scope).is_ok();
        Self { access, principal: cx.principal, is_complete }
    }

    pub(super) fn shows_config(&self, key: &ConfigKey) -> bool {
        self.is_complete || self.allows(&config_resource(key))
    }

    pub(super) fn shows_service(&self, key: &ServiceKey) -> bool {
        self.is_complete || self.allows(&service_resource(key))
    }

    fn allows(&self, resource: &Resource) -> bool {
        self.access.allows(self.principal, Action::Read, resource).is_ok()
    }
}
