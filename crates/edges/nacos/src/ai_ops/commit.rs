//! Executes a change of the AI registry: first publishes the configs atomically, then sends the requests to the service
//! registry.
//!
//! Each MCP server and skill has an index config, which lists its versions. Each change is a compare-and-set on the md5 of that
//! index. If a concurrent change wins, the operation reads the new state and computes a new `Plan`.

use super::store;
use crate::{
    config_ops::{
        fields::{author, resource},
        outcome_step,
    },
    naming_ops::fields::outcome,
    operation::{Context, Event, Step},
    wire::{error::ApiError, response::Response},
};
use access::Action;
use config::{Change, Outcome, Reply, Request};
use std::collections::VecDeque;

/// Maximum number of attempts per request. Each attempt computes a new `Plan`. If the last one also conflicts, the status is 409.
const ATTEMPTS_MAX: usize = 8;

#[derive(Debug)]
pub(super) struct Plan {
    /// Config changes, in the order in which they become visible to readers. New configs must come
    /// first, then the index, then removals, so that the index never refers to a missing config.
    pub(super) changes: Vec<Change>,
    /// Requests to the service registry. They are sent after `changes` succeed, so that a conflicting change registers nothing.
    pub(super) instances: VecDeque<naming::Request>,
    pub(super) response: Response,
}

impl Plan {
    pub(super) fn new(changes: Vec<Change>, response: Response) -> Self {
        Self { changes, instances: VecDeque::new(), response }
    }
}

#[derive(Debug, Default)]
pub(super) struct Commit {
    attempts: usize,
    plan: Option<Box<Plan>>,
    is_published: bool,
}

impl Commit {
    /// Checks the write permission for each config of `plan`, and requests to publish all changes together.
    pub(super) fn begin(&mut self, context: &Context<'_>, plan: Result<Plan, ApiError>) -> Step {
        let may_write =
            |change: &Change| store::authorize(context, Action::Write, &resource(&change.key));
        let plan = plan.and_then(|plan| plan.changes.iter().try_for_each(may_write).map(|()| plan));
        let mut plan = match plan {
            Ok(plan) => plan,
            Err(error) => return Step::Fail(error),
        };
        let changes = std::mem::take(&mut plan.changes);
        self.attempts += 1;
        self.plan = Some(Box::new(plan));
        let author = author(context, "");
        Step::Request(edge::Request::Config(Request::PublishMany { changes, author }))
    }

    /// Continues after a reply. Returns `None` if the operation must begin again with a new plan.
    pub(super) fn resume(&mut self, context: &Context<'_>, event: Event) -> Option<Step> {
        if self.is_published {
            return Some(match outcome(event) {
                Ok(()) => self.next(),
                Err(error) => {
                    let text = format!(
                        "the configs were changed, but not the instances of the endpoint service: {}",
                        error.text
                    );
                    Step::Fail(ApiError { text: text.into(), ..error })
                }
            });
        }
        match event {
            Event::Reply(edge::Reply::Config(Reply::Outcome(
                Outcome::Published(_) | Outcome::Unchanged,
            ))) => {
                self.is_published = true;
                Some(self.next())
            }
            Event::Reply(edge::Reply::Config(Reply::Outcome(Outcome::Conflicts(_)))) => {
                let text = "too many concurrent changes, so nothing was changed: try again";
                (self.attempts >= ATTEMPTS_MAX).then(|| Step::Fail(store::conflict(text.into())))
            }
            event => Some(outcome_step(context.transport, event)),
        }
    }

    fn next(&mut self) -> Step {
        let mut plan = self.plan.take().expect("a reply follows `begin`");
        let Some(request) = plan.instances.pop_front() else { return Step::Respond(plan.response) };
        self.plan = Some(plan);
        Step::Request(edge::Request::Naming(request))
    }
}
