//! Joins audited requests with their results.
//!
//! A request ends in a proposal or in a reply, and its event leaves [`AuditedRequests`] with
//! whichever comes first. A proposal takes the event into its log entry, so a change is never
//! committed without its record.

use crate::{planes::Command, requests::Waiter};
use audit::{Category, Event, Outcome, Record};
use base::NodeId;
use edge::Reply;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// A request whose result is not known yet.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct AuditedRequest {
    /// Time of its arrival, in Unix milliseconds.
    at_ms: u64,
    event: Box<Event>,
}

impl AuditedRequest {
    fn into_record(self, node: NodeId, outcome: Outcome) -> Record {
        Record { at_ms: self.at_ms, node, event: *self.event, outcome, count: 1 }
    }

    /// The record of a committed entry that `origin` has proposed.
    pub(crate) fn committed(mut self, origin: NodeId, reply: Option<&Reply>) -> Record {
        if let Some(reply) = reply {
            reply.complete_audit_event(&mut self.event);
        }
        let outcome = reply.map_or(Outcome::Begun, Reply::audit_outcome);
        self.into_record(origin, outcome)
    }
}

#[derive(Default)]
pub(crate) struct AuditedRequests {
    /// Requests that are neither proposed nor answered yet. Their planes limit their number.
    open: BTreeMap<Waiter, AuditedRequest>,
    /// Changes of the cache that wait until their audit record is committed. `Proposals` limits
    /// their number and their time.
    held: BTreeMap<Waiter, shards::Request>,
}

impl AuditedRequests {
    pub(crate) fn begin(&mut self, at_ms: u64, waiter: Waiter, event: Box<Event>) {
        self.open.insert(waiter, AuditedRequest { at_ms, event });
    }

    pub(crate) fn contains(&self, waiter: Waiter) -> bool {
        self.open.contains_key(&waiter)
    }

    /// Drops the event of a request that changes nothing.
    pub(crate) fn forget(&mut self, waiter: Waiter) {
        self.open.remove(&waiter);
    }

    pub(crate) fn hold(&mut self, waiter: Waiter, request: shards::Request) {
        self.held.insert(waiter, request);
    }

    /// Ends the wait of a held request. Returns it if the reply says that its record is committed.
    pub(crate) fn release(&mut self, waiter: Waiter, reply: &Reply) -> Option<shards::Request> {
        self.held.remove(&waiter).filter(|_| matches!(reply, Reply::Audit(_)))
    }

    /// Whether the record of a request would omit some of its items.
    pub(crate) fn exceeds_record(&self, waiter: Waiter) -> bool {
        self.open.get(&waiter).is_some_and(|request| !request.event.is_complete())
    }

    /// Takes the event for the log entry of a command.
    pub(crate) fn take(
        &mut self,
        at_ms: u64,
        waiter: Waiter,
        command: &Command,
    ) -> Option<AuditedRequest> {
        let automatic = || Some(AuditedRequest { at_ms, event: Box::new(of_members(command)?) });
        self.open.remove(&waiter).or_else(automatic)
    }

    /// Takes the record of a request that has ended without a log entry of its own.
    pub(crate) fn finish(
        &mut self,
        me: NodeId,
        waiter: Waiter,
        reply: &Reply,
    ) -> Option<Arc<Record>> {
        let mut request = self.open.remove(&waiter)?;
        let outcome = reply.audit_outcome();
        if outcome != Outcome::Ok {
            *request.event = request.event.summarized();
        }
        Some(Arc::new(request.into_record(me, outcome)))
    }
}

/// The event of a change of the members that no client has requested.
fn of_members(command: &Command) -> Option<Event> {
    use membership::Command::{Introduce, Remove, UseToken};
    let event = |action, node: &NodeId| Event::new(Category::Cluster, action, node);
    match command {
        Command::Cluster(Introduce { node, name, address }) => {
            Some(event("member.announce", node).with(format_args!("{name} at {address}")))
        }
        Command::Cluster(UseToken { id, node }) => Some(event("join_token.use", node).with(id)),
        Command::Cluster(Remove(node)) => Some(event("member.remove", node).with("replaced")),
        _ => None,
    }
}
