//! Removes configs by their numeric ids: `DELETE /v1/cs/configs?delType=ids&ids=1,2`, `/v3/admin/cs/config/batch`,
//! `/v3/console/cs/config/batchDelete`.
//!
//! The configs are removed one after another, not atomically. If one removal fails, the response is an error, and the
//! previous configs remain removed.

use super::fields::{author, namespace_of_ids, resource, tenant_of_form};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, fail},
    wire::{error::ApiError, form::Form},
};
use access::Action;
use base::Consistency;
use config::{Author, ConfigKey, Outcome, Reply, Request};
use std::{
    collections::{BTreeSet, VecDeque},
    sync::Arc,
};

/// Maximum number of ids in one request.
pub(crate) const IDS_MAX: usize = 1_000;

#[derive(Debug)]
pub(crate) struct RemoveConfigs {
    ids: BTreeSet<u64>,
    /// Only configs in this namespace are removed; other ids are ignored. `None` means all namespaces.
    namespace: Option<Arc<str>>,
    remaining: VecDeque<ConfigKey>,
    author: Author,
}

impl RemoveConfigs {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        let text = form.joined("ids");
        if text.is_empty() {
            return Err(ApiError::missing_of("ids", "List"));
        }
        let ids: Option<BTreeSet<u64>> = text.split(',').map(|id| id.trim().parse().ok()).collect();
        let ids = ids.ok_or_else(|| ApiError::caused("invalid ids : numbers are taken"))?;
        if ids.len() > IDS_MAX {
            return Err(ApiError::caused(format!("more than {IDS_MAX} ids in one request")));
        }
        let namespace = namespace_of_ids(tenant_of_form(form));
        Ok(Self { ids, namespace, remaining: VecDeque::new(), author: Author::default() }.into())
    }

    fn remove_next(&mut self, context: &Context<'_>) -> Step {
        match self.remaining.pop_front() {
            Some(key) => {
                let author = self.author.clone();
                Step::Request(edge::Request::Config(Request::Remove { key, author }))
            }
            None => Step::Respond(context.transport.data(true)),
        }
    }
}

impl Operate for RemoveConfigs {
    /// Requires only a login, because the configs are not known yet. `run` checks the permission for each config.
    fn requirement(&self) -> Requirement {
        Requirement::Permission {
            action: Action::Write,
            resources: Vec::new(),
            consistency: Consistency::Linearizable,
        }
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let is_selected = |entry: &config::Entry| self.ids.contains(&entry.created.0);
        let found = context.views.configs(self.namespace.as_deref(), &is_selected, 0, IDS_MAX);
        let access = context.views.access();
        let denied = found.items.iter().any(|entry| {
            access.allows(context.principal, Action::Write, &resource(&entry.key)).is_err()
        });
        if denied {
            return Step::Fail(ApiError::forbidden("authorization failed!"));
        }
        self.author = author(context, "");
        self.remaining = found.items.iter().map(|entry| entry.key.clone()).collect();
        self.remove_next(context)
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match event {
            Event::Reply(edge::Reply::Config(Reply::Outcome(Outcome::Removed { existed: _ }))) => {
                self.remove_next(context)
            }
            event => fail(event),
        }
    }
}
