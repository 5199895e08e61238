//! Removes configs by their numeric ids: `DELETE /v1/cs/configs?delType=ids&ids=1,2`,
//! `/v3/admin/cs/config/batch`, `/v3/console/cs/config/batchDelete`.
//!
//! The configs are removed one after another, not atomically. If one removal fails, the response is
//! an error, and the previous configs remain removed.

use super::fields::{author, namespace_of_ids, resource, tenant_of_form};
use crate::{
    operation::{Context, Guard, Next, Operation, Step, respond},
    wire::{error::ApiError, form::Form},
};
use access::Action;
use base::Consistency;
use config::ConfigKey;
use edge::ask;
use std::collections::{BTreeSet, VecDeque};

/// Maximum number of ids in one request.
pub(crate) const IDS_MAX: usize = 1_000;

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
    // Requires only a login, because the configs are not known yet.
    let guard = Guard::all(Action::Write, Vec::new(), Consistency::Linearizable);
    Ok(Operation::new(guard, move |context| {
        let is_selected = |entry: &config::Entry| ids.contains(&entry.created.0);
        let found = context.views.configs(namespace.as_deref(), &is_selected, 0, IDS_MAX);
        for entry in &found.items {
            context.authorize(Action::Write, &resource(&entry.key))?;
        }
        remove_each(context, found.items.iter().map(|entry| entry.key.clone()).collect())
    }))
}

fn remove_each(context: &Context<'_>, mut keys: VecDeque<ConfigKey>) -> Next {
    let Some(key) = keys.pop_front() else { return respond(context.transport.data(true)) };
    let request = ask::config::Remove { key, author: author(context, "") };
    Step::ask(request, |context, _| remove_each(context, keys))
}
