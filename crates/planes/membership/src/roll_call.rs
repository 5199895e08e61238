//! Requests that cannot be undone, and therefore wait until other members have shown that they
//! still run.
//!
//! Gossip needs some seconds to detect that a node has stopped.
//!
//! * Removing another voter during that time could leave the cluster without a majority for good.
//!   So a removal waits for every remaining voter, and needs the links between them. An operator
//!   can force it.
//! * The node may have been stopped for a rollback, and finalizing the upgrade would lock it out.
//!   So a finalization waits for every member, whichever release it ran before.
//!
//! An answer names its call, because any other message may have been sent long before the request.

use crate::{
    Body, Cluster, Command, Output, PROTOCOLS, Refusal, Reply,
    message::{CallId, ROLL_CALL_PROTOCOL},
};
use base::{ConnectionId, Duration, HybridTime, Instant, NodeId, RequestId};
use std::collections::BTreeMap;

/// Maximum wait for the other members. Each live member sends something at least every 2 s.
const ROLL_CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// Time after which a call is repeated. A node drops messages while its link is not up yet.
const REPEAT_AFTER: Duration = Duration::from_millis(250);
/// Maximum number of waiting requests. Further ones are refused as if nobody had answered.
const ROLL_CALLS_MAX: usize = 64;

/// A request that waits for answers of other members.
#[derive(Debug)]
pub(crate) struct RollCall {
    to: ConnectionId,
    id: RequestId,
    purpose: Purpose,
    call: CallId,
    since: Instant,
    send_at: Instant,
    /// Generation of each node that has answered.
    answers: BTreeMap<NodeId, HybridTime>,
}

#[derive(Clone, Copy, Debug)]
enum Purpose {
    Removal(NodeId),
    Finalization,
}

impl Cluster {
    pub(crate) fn remove(&mut self, to: ConnectionId, id: RequestId, node: NodeId, forced: bool) {
        if let Err(why) = self.check_removal(node) {
            self.reply(to, id, Reply::Refused(why));
        } else if forced || !self.membership.voters.contains(&node) {
            self.outputs.push_back(Output::Propose { to, id, command: Command::Remove(node) });
        } else {
            self.start_roll_call(to, id, Purpose::Removal(node));
        }
    }

    pub(crate) fn finalize_upgrade(&mut self, to: ConnectionId, id: RequestId) {
        if self.may_write(PROTOCOLS.max) {
            self.reply(to, id, Reply::AlreadyFinalized);
        } else {
            self.start_roll_call(to, id, Purpose::Finalization);
        }
    }

    fn start_roll_call(&mut self, to: ConnectionId, id: RequestId, purpose: Purpose) {
        self.roll_calls_started += 1;
        let call = CallId { generation: self.me.generation, number: self.roll_calls_started };
        let (since, answers) = (self.now.instant, BTreeMap::new());
        self.continue_roll_call(RollCall { to, id, purpose, call, since, send_at: since, answers });
    }

    pub(crate) fn record_presence(&mut self, node: NodeId, generation: HybridTime, call: CallId) {
        if let Some(waiting) = self.roll_calls.iter_mut().find(|it| it.call == call) {
            waiting.answers.insert(node, generation);
            self.continue_roll_calls();
        }
    }

    pub(crate) fn continue_roll_calls(&mut self) {
        for call in std::mem::take(&mut self.roll_calls) {
            self.continue_roll_call(call);
        }
    }

    pub(crate) fn roll_calls_deadline(&self) -> Option<Instant> {
        self.roll_calls.iter().map(|it| it.send_at.min(it.since.after(ROLL_CALL_TIMEOUT))).min()
    }

    /// Proposes the command of a request, refuses it, or lets it wait.
    fn continue_roll_call(&mut self, mut call: RollCall) {
        let RollCall { to, id, purpose, since, .. } = call;
        let verdict = match purpose {
            Purpose::Removal(node) => self.judge_removal(node, &call),
            Purpose::Finalization => self.judge_finalization(&call),
        };
        let may_wait = self.now.instant < since.after(ROLL_CALL_TIMEOUT)
            && self.roll_calls.len() < ROLL_CALLS_MAX;
        match verdict {
            Ok(command) => self.outputs.push_back(Output::Propose { to, id, command }),
            Err(_) if may_wait => {
                self.send_roll_call(&mut call);
                self.roll_calls.push(call);
            }
            Err(why) => self.reply(to, id, Reply::Refused(why)),
        }
    }

    /// Calls the members that have not answered, if that is due.
    fn send_roll_call(&mut self, call: &mut RollCall) {
        if self.now.instant < call.send_at {
            return;
        }
        call.send_at = self.now.instant.after(REPEAT_AFTER);
        for node in self.absent_members(call) {
            self.send(node, Body::RollCall(call.call));
        }
    }

    fn judge_removal(&self, removed: NodeId, call: &RollCall) -> Result<Command, Refusal> {
        let remaining = self.membership.voters.iter().copied().filter(|node| *node != removed);
        let silent: Vec<NodeId> =
            remaining.clone().filter(|node| !self.is_present(*node, call)).collect();
        if !silent.is_empty() {
            return Err(Refusal::Silent(silent));
        }
        for node in remaining.clone() {
            if let Some(other) = remaining.clone().find(|other| self.cannot_reach(node, *other)) {
                return Err(Refusal::BrokenLink(node, other));
            }
        }
        Ok(Command::Remove(removed))
    }

    fn judge_finalization(&self, call: &RollCall) -> Result<Command, Refusal> {
        let outdated = self.outdated_nodes();
        if !outdated.is_empty() {
            return Err(Refusal::Outdated(outdated));
        }
        let absent = self.absent_members(call);
        if !absent.is_empty() {
            return Err(Refusal::Absent(absent));
        }
        Ok(Command::Finalize { protocol: PROTOCOLS.max })
    }

    fn absent_members(&self, call: &RollCall) -> Vec<NodeId> {
        let members = self.membership.voters.union(&self.membership.learners).copied();
        members.filter(|node| !self.is_present(*node, call)).collect()
    }

    /// Whether the newest known process of a node has answered, and has stated its protocol
    /// versions on an open link.
    fn is_present(&self, node: NodeId, call: &RollCall) -> bool {
        let (Some(linked), Some(seen)) = (self.links.up.get(&node), self.last_seen.get(&node))
        else {
            return node == self.me.node;
        };
        let has_answered = if linked.peer.protocols.max < ROLL_CALL_PROTOCOL {
            // A node of 0.4.0 cannot answer, so any of its messages must do.
            seen.at > call.since
        } else {
            call.answers.get(&node).is_some_and(|generation| *generation >= seen.generation)
        };
        has_answered && linked.peer.generation >= seen.generation
    }
}
