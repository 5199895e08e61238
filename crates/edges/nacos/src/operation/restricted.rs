//! Wrapper that makes an operation require more permissions. Some routes of v3 share an operation
//! with v1 and v2, but are open to fewer users.

use crate::operation::{Context, Event, Operate, Operation, Requirement, Step};
use access::{Action, Resource};
use base::Consistency;
use edge::CallId;

/// Operation whose own requirement is replaced by a stricter one.
#[derive(Debug)]
pub(crate) struct Restricted {
    operation: Box<Operation>,
    requirement: Requirement,
}

impl Restricted {
    pub(crate) fn to_administrators(operation: Operation) -> Operation {
        // Only administrators have access to `Resource::Accounts`, so requiring it excludes all other users.
        Self::tighten(operation, |_, resources| resources.push(Resource::Accounts))
    }

    pub(crate) fn to_writers(operation: Operation) -> Operation {
        Self::tighten(operation, |action, _| *action = Action::Write)
    }

    fn tighten(operation: Operation, change: fn(&mut Action, &mut Vec<Resource>)) -> Operation {
        let (mut action, mut resources, consistency) = match operation.requirement() {
            Requirement::Permission { action, resources, consistency } => {
                (action, resources, consistency)
            }
            Requirement::None | Requirement::Ready => {
                (Action::Read, Vec::new(), Consistency::Stale)
            }
        };
        change(&mut action, &mut resources);
        let requirement = Requirement::Permission { action, resources, consistency };
        Self { operation: Box::new(operation), requirement }.into()
    }
}

impl Operate for Restricted {
    fn requirement(&self) -> Requirement {
        self.requirement.clone()
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        self.operation.run(context)
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        self.operation.resume(context, event)
    }

    fn release(&self, call: CallId) -> Option<edge::Request> {
        self.operation.release(call)
    }
}
