//! Executes a change of the AI registry: first publishes the configs atomically, then sends the
//! requests to the service registry.
//!
//! Each MCP server, agent and skill has an index config, which lists its versions. Each change is a
//! compare-and-set on the md5 of that index. If a concurrent change wins, the operation reads the
//! new state and computes a new `Plan`.

use super::store;
use crate::{
    config_ops::{
        fields::{author, resource},
        publish::publish_error,
    },
    operation::{Context, Next, Step, respond},
    wire::{error::ApiError, response::Response},
};
use access::Action;
use config::Change;
use edge::ask::{
    Failure,
    config::{NotPublished, PublishMany},
    naming::{DeregisterPersistent, RegisterPersistent, RemoveService},
};
use std::collections::VecDeque;

/// Maximum number of attempts per request. Each attempt computes a new `Plan`. If the last one also
/// conflicts, the status is 409.
const ATTEMPTS_MAX: usize = 8;

#[derive(Debug)]
pub(super) struct Plan {
    /// Config changes, in the order in which they become visible to readers. New configs must come
    /// first, then the index, then removals, so that the index never refers to a missing config.
    /// Empty if the configs are already as requested.
    pub(super) changes: Vec<Change>,
    /// Requests to the service registry. They are sent after `changes` succeed, so that a
    /// conflicting change registers nothing.
    pub(super) instances: VecDeque<RegistryChange>,
    pub(super) response: Response,
}

impl Plan {
    pub(super) fn new(changes: Vec<Change>, response: Response) -> Self {
        Self { changes, instances: VecDeque::new(), response }
    }
}

#[derive(Debug)]
pub(super) enum RegistryChange {
    Register(RegisterPersistent),
    Deregister(DeregisterPersistent),
    RemoveService(RemoveService),
}

/// Computes a plan from the present views.
pub(super) trait Planner:
    Fn(&Context<'_>) -> Result<Plan, ApiError> + Send + 'static
{
}

impl<F: Fn(&Context<'_>) -> Result<Plan, ApiError> + Send + 'static> Planner for F {}

/// Computes a plan, checks the write permission for each of its configs, and executes it.
pub(super) fn commit(context: &Context<'_>, plan: impl Planner) -> Next {
    attempt(context, plan, 1)
}

fn attempt(context: &Context<'_>, plan: impl Planner, number: usize) -> Next {
    let Plan { changes, instances, response } = plan(context)?;
    if changes.is_empty() {
        return change_registry(instances, response);
    }
    for change in &changes {
        context.authorize(Action::Write, &resource(&change.key))?;
    }
    let request = PublishMany { changes, author: author(context, "") };
    Step::ask(request, move |context, published| match published {
        Ok(_) => change_registry(instances, response),
        Err(NotPublished::Conflicts(_)) if number < ATTEMPTS_MAX => {
            attempt(context, plan, number + 1)
        }
        Err(NotPublished::Conflicts(_)) => {
            let text = "too many concurrent changes, so nothing was changed: try again";
            Err(store::conflict(text.into()))
        }
        Err(reason) => Err(publish_error(reason)),
    })
}

fn change_registry(mut changes: VecDeque<RegistryChange>, response: Response) -> Next {
    let Some(change) = changes.pop_front() else { return respond(response) };
    let next = |_: &mut Context<'_>, changed: Result<(), Failure>| {
        let Err(error) = changed.map_err(ApiError::from) else {
            return change_registry(changes, response);
        };
        let text = format!(
            "the configs were changed, but not the instances of the endpoint service: {}",
            error.text
        );
        Err(ApiError { text: text.into(), ..error })
    };
    match change {
        RegistryChange::Register(request) => Step::try_ask(request, next),
        RegistryChange::Deregister(request) => Step::try_ask(request, next),
        RegistryChange::RemoveService(request) => Step::try_ask(request, next),
    }
}
