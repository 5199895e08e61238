//! Requests that cannot be undone, and therefore wait until other members have sent something after
//! the request.
//!
//! Gossip needs some seconds to detect that a node has stopped.
//!
//! * Removing another voter during that time could leave the cluster without a majority for good.
//!   So a removal waits for every remaining voter, and needs the links between them. An operator
//!   can force it.
//! * The node may have been stopped for a rollback, and finalizing the upgrade would lock it out.
//!   So a finalization waits for every member, whichever release it ran before.

use crate::{Cluster, Command, Output, PROTOCOLS, Refusal, Reply};
use base::{ConnectionId, Duration, Instant, NodeId, RequestId};

/// Maximum wait for the other members. Each live member sends something at least every 2 s.
const ROLL_CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of waiting requests. Further ones are refused as if nobody had answered.
const ROLL_CALLS_MAX: usize = 64;

/// A request that waits for messages from other members.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RollCall {
    to: ConnectionId,
    id: RequestId,
    purpose: Purpose,
    since: Instant,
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
        self.continue_roll_call(RollCall { to, id, purpose, since: self.now.instant });
    }

    pub(crate) fn continue_roll_calls(&mut self) {
        for call in std::mem::take(&mut self.roll_calls) {
            self.continue_roll_call(call);
        }
    }

    pub(crate) fn roll_calls_deadline(&self) -> Option<Instant> {
        self.roll_calls.first().map(|call| call.since.after(ROLL_CALL_TIMEOUT))
    }

    /// Proposes the command of a request, refuses it, or lets it wait.
    fn continue_roll_call(&mut self, call: RollCall) {
        let RollCall { to, id, purpose, since } = call;
        let verdict = match purpose {
            Purpose::Removal(node) => self.judge_removal(node, since),
            Purpose::Finalization => self.judge_finalization(since),
        };
        let may_wait = self.now.instant < since.after(ROLL_CALL_TIMEOUT)
            && self.roll_calls.len() < ROLL_CALLS_MAX;
        match verdict {
            Ok(command) => self.outputs.push_back(Output::Propose { to, id, command }),
            Err(_) if may_wait => self.roll_calls.push(call),
            Err(why) => self.reply(to, id, Reply::Refused(why)),
        }
    }

    fn judge_removal(&self, removed: NodeId, since: Instant) -> Result<Command, Refusal> {
        let remaining = self.membership.voters.iter().copied().filter(|node| *node != removed);
        let silent: Vec<NodeId> =
            remaining.clone().filter(|node| !self.has_sent(*node, since)).collect();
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

    fn judge_finalization(&self, since: Instant) -> Result<Command, Refusal> {
        let outdated = self.outdated_nodes();
        if !outdated.is_empty() {
            return Err(Refusal::Outdated(outdated));
        }
        let members = self.membership.voters.union(&self.membership.learners).copied();
        let is_present = |node| self.has_sent(node, since) && self.is_introduced(node);
        let absent: Vec<NodeId> = members.filter(|node| !is_present(*node)).collect();
        if !absent.is_empty() {
            return Err(Refusal::Absent(absent));
        }
        Ok(Command::Finalize { protocol: PROTOCOLS.max })
    }

    fn has_sent(&self, node: NodeId, since: Instant) -> bool {
        node == self.me.node || self.last_seen.get(&node).is_some_and(|seen| seen.at > since)
    }

    /// Whether the newest known process of a node has stated its protocol versions on an open link.
    fn is_introduced(&self, node: NodeId) -> bool {
        match (self.links.up.get(&node), self.last_seen.get(&node)) {
            (Some(linked), Some(seen)) => linked.peer.generation >= seen.generation,
            _ => node == self.me.node,
        }
    }
}
