//! Joins audited requests with their results.
//!
//! A request ends in a proposal or in a reply, and its event leaves `Node::audited` with whichever comes first. A proposal
//! takes the event into its log entry, so a change is never committed without its record.

use crate::{Node, Output, command::Origin, planes::Command, requests::Waiter};
use audit::{Audit, Category, Event, Outcome, Record};
use base::NodeId;
use edge::{Reply, Request, Unavailable};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A request whose result is not known yet.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct AuditedRequest {
    /// Time of its arrival, in Unix milliseconds.
    at_ms: u64,
    event: Box<Event>,
}

impl AuditedRequest {
    fn into_record(self, node: NodeId, outcome: Outcome) -> Arc<Record> {
        Arc::new(Record { at_ms: self.at_ms, node, event: *self.event, outcome, count: 1 })
    }
}

impl Node {
    pub(crate) fn audit_request(&mut self, waiter: Waiter, request: &Request, event: Box<Event>) {
        // Some clients repeat their whole instance in each heartbeat.
        if matches!(request, Request::Naming(it) if self.planes.naming.is_renewal(it)) {
            return;
        }
        self.audited.insert(waiter, AuditedRequest { at_ms: self.now.unix_ms, event });
    }

    /// The shards propose their entries by themselves, often on another node. So the record of a change is committed first,
    /// and `Node::reply` then passes the request on.
    pub(crate) fn request_shards(&mut self, waiter: Waiter, request: shards::Request) {
        let Waiter { to, id } = waiter;
        if self.audited.contains_key(&waiter) {
            match self.planes.shards.has_effect(&request) {
                Ok(true) => {
                    self.announced.insert(waiter, request);
                    return self.propose(to, id, Command::Audit(audit::Command::Announce));
                }
                // Clients follow a move or a drain by repeating their request ten times a second.
                Ok(false) => drop(self.audited.remove(&waiter)),
                // The refusal is recorded with its reply.
                Err(_) => {}
            }
        }
        self.step_shards(shards::Input::Request { from: to, id, request });
    }

    /// Whether the record of a request would omit some of its items.
    pub(crate) fn exceeds_audit_record(&self, waiter: Waiter) -> bool {
        self.audited.get(&waiter).is_some_and(|request| !request.event.is_complete())
    }

    /// Takes the event for the log entry of a command.
    pub(crate) fn take_audited(
        &mut self,
        waiter: Waiter,
        command: &Command,
    ) -> Option<AuditedRequest> {
        let at_ms = self.now.unix_ms;
        let automatic = || Some(AuditedRequest { at_ms, event: Box::new(of_members(command)?) });
        self.audited.remove(&waiter).or_else(automatic)
    }

    /// Records a request that has ended without a log entry of its own.
    pub(crate) fn audit_reply(&mut self, waiter: Waiter, reply: &Reply) {
        let Some(mut request) = self.audited.remove(&waiter) else { return };
        let outcome = reply.audit_outcome();
        if outcome != Outcome::Ok {
            *request.event = request.event.summarized();
        }
        let record = request.into_record(self.id, outcome);
        self.outbox.push(Output::Audited(Arc::clone(&record)));
        self.planes.audit.step(self.now, audit::Input::Submit(record));
    }

    /// Records a committed entry. Only its origin writes the log line, and not again when it replays the log.
    pub(crate) fn audit_entry(
        &mut self,
        origin: Origin,
        mut request: AuditedRequest,
        reply: Option<&Reply>,
    ) {
        if let Some(reply) = reply {
            reply.complete_audit_event(&mut request.event);
        }
        let outcome = reply.map_or(Outcome::Begun, Reply::audit_outcome);
        let record = request.into_record(origin.node, outcome);
        if self.proposals.is_own(origin) {
            self.outbox.push(Output::Audited(Arc::clone(&record)));
        }
        self.planes.announce_change(&mut self.applied, &record);
        let rows = self.planes.audit.append(record);
        self.applied.add_rows::<Audit>(rows);
    }

    pub(crate) fn search_audit(&mut self, Waiter { to, id }: Waiter, request: audit::Request) {
        // While a snapshot is being read, records would be missing.
        if !self.is_whole() {
            return self.reply(to, id, Reply::Unavailable(Unavailable::Starting));
        }
        self.planes.audit.step(self.now, audit::Input::Request { from: to, id, request });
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
