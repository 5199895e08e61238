//! The write protocol: any node accepts a write, and the write is applied at most once, although it
//! may be sent to several leaders.
//!
//! The *origin* is the node that received the write. It marks the entry ([`Origin`]) and sends it
//! to the leader of one term, which may be the origin itself. The origin replies when it applies
//! the entry itself, so the client reads its own write. The leader sends no success message,
//! because that message could be lost, or arrive before the origin can serve the written data.
//!
//! The Raft dissertation (§6.3) lets clients retry freely, and filters duplicates with sessions in
//! the replicated state. Nacos clients send no serial numbers, so the origin takes the client's
//! role, and needs no sessions: it sends a write again only after the last attempt has *failed*,
//! which means that it will never be applied. If the origin cannot learn that in time, it replies
//! "outcome unknown". A retry by the client is a new write.
//!
//! # Invariants
//!
//! 1. Each write gets one outcome: the result of its entry (applied exactly once), a refusal (never
//!    applied), or "outcome unknown" (applied at most once).
//! 2. A leader appends a forwarded write only in the term that the origin has named.
//! 3. An attempt has failed if the leader refuses it, or if the origin applies an entry of a later
//!    term first. The second rule does not hold across a snapshot, which does not show the entries
//!    that it contains.
//! 4. Each attempt has its own id, also across restarts, so a late message about an old attempt has
//!    no effect.
//! 5. No leader appends a write after its client was answered (`forward_age.rs`). An entry that is
//!    in a log by then may still be committed.
//! 6. Every write is answered within 5 s. Without a leader it is answered after 2 s, or 1.5 s after
//!    it was last sent to a leader, whichever is later. The number and the size of waiting writes
//!    are limited (`pending.rs`).
//!
//! # Relies on
//!
//! From `consensus`, whatever its engine is:
//!
//! * **Once an entry of a later term is applied, no proposal of an earlier term is ever applied.**
//!   `Apply` and `Advance` report that term. Invariant 3 depends on this.
//! * A term has at most one leader. `Propose` is appended in the term of the last `Leader` output,
//!   or not at all.
//! * A proposal is applied at most once. After `Refused` or `Lost`, it is never applied.
//! * Every node applies every committed entry with its data unchanged, or reports with `Restore`
//!   that it skips some.
//! * For progress only: a new leader commits an entry of its term without waiting for a proposal.
//!
//! From the links: a [`ProposalMessage`] may be lost or late, but never arrives twice. The leader
//! filters no duplicates.

mod attempt;
mod forward_age;
mod message;
mod pending;
mod window;

pub use attempt::{Attempt, LargeWrite};
pub use message::{ProposalMessage, ProposalRefusal};
pub use pending::PROPOSALS_MAX;

use crate::{
    command::{Entry, Origin, Requester},
    format::ProposedCommand,
    large_entries::{LargeEntries, LargeEntry},
    requests::Waiter,
};
use attempt::Failure;
use base::{HybridTime, Instant, NodeId, ProposalId, Term};
use consensus::Data;
use edge::{Reply, Unavailable};
use forward_age::SentTimes;
use pending::{ExpiredProposal, Pending, SentProposal, is_awaited, may_be_sent};
use std::collections::{BTreeMap, VecDeque};
use window::{WaitingWrite, Window};

/// If an entry of this size is late, the bandwidth is the likely cause, and not a passing fault.
const SLOW_ENTRY_BYTES_MIN: usize = 64 << 10;

#[expect(clippy::large_enum_variant, reason = "an input is never stored")]
pub(crate) enum Input {
    /// A client of this node writes.
    Write(Waiter, ProposedCommand, Requester),
    /// Result of `Output::Encode`.
    Encoded(Box<(Attempt, LargeEntry)>),

    /// Another node asks this one to append an entry: the fields of [`ProposalMessage::Propose`].
    Forwarded(ForwardedWrite),
    /// The leader has refused an attempt of this node.
    RefusedByLeader(ProposalId, ProposalRefusal),
    /// The leader cannot tell the outcome of an attempt of this node.
    UnknownToLeader(ProposalId),

    /// An entry was applied, and its views are published.
    Applied {
        /// Set if this node passed the entry to consensus.
        proposal: Option<ProposalId>,
        origin: Origin,
        /// `None` if the plane replies later by itself, as for a queued lock request.
        outcome: Option<Reply>,
    },
    /// A plane has replied to a client by itself. If the request's entry arrived inside a snapshot,
    /// there was no `Applied` for it, and the write must not time out with a second reply.
    Replied(Waiter),
    /// The log is applied up to an entry of this term.
    Advanced(Term),
    /// Consensus will never apply this proposal.
    Failed(ProposalId, ProposalRefusal),
    /// Consensus cannot tell the outcome of this proposal.
    Unknown(ProposalId),
    SnapshotInstalled,
    Leader(Option<NodeId>, Term),
    /// Whether this node leads as the only voter.
    SoleVoter(bool),

    PeerUp(NodeId),
    PeerDown(NodeId),
    /// This node sends a message of any kind, with this hybrid time.
    Sent(HybridTime),
    /// A message of any kind has arrived, with this hybrid time.
    Received(NodeId, HybridTime),
    Wake,
}

pub(crate) struct ForwardedWrite {
    pub(crate) from: NodeId,
    pub(crate) proposal: ProposalId,
    pub(crate) term: Term,
    pub(crate) leader_time: HybridTime,
    pub(crate) entry: Data,
    pub(crate) is_disk_full: bool,
    /// Whether all members can read the entry. One that cannot would halt once the entry is
    /// committed.
    pub(crate) is_readable: bool,
}

pub(crate) enum Output {
    /// Pass an entry to the consensus of this node.
    Propose(ProposalId, Data),
    Encode(Box<LargeWrite>),
    Send(NodeId, ProposalMessage),
    Reply(Waiter, Reply),
}

/// Both roles of one node in the write protocol: origin and leader.
pub(crate) struct Proposals {
    me: NodeId,
    /// Generation of this run. Distinguishes its entries from those of earlier runs.
    generation: HybridTime,
    leader: Option<NodeId>,
    term: Term,
    is_sole_voter: bool,
    /// Size of the largest entry that consensus accepts.
    entry_bytes_max: usize,
    /// Term of the last entry applied in this run.
    applied_term: Term,
    /// As origin: writes without an outcome.
    pending: Pending,
    /// As origin: large writes that are not sent yet.
    window: Window,
    /// As origin: the linked nodes, each with the newest hybrid time received from it.
    peers: BTreeMap<NodeId, HybridTime>,
    /// As leader: origin and origin's id of each forwarded write, by the id under which consensus
    /// has it.
    forwarded: BTreeMap<ProposalId, (NodeId, ProposalId)>,
    /// As leader: hybrid times of sent messages, and when they were sent.
    sent_times: SentTimes,
    /// Large writes of all nodes.
    pub(crate) large: LargeEntries,
    outputs: VecDeque<Output>,
}

impl Proposals {
    pub(crate) fn new(
        me: NodeId,
        generation: HybridTime,
        len_max: usize,
        entry_bytes_max: usize,
    ) -> Self {
        Self {
            me,
            generation,
            leader: None,
            term: Term(0),
            is_sole_voter: false,
            entry_bytes_max,
            applied_term: Term(0),
            pending: Pending::new(len_max, generation),
            window: Window::default(),
            peers: BTreeMap::new(),
            forwarded: BTreeMap::new(),
            sent_times: SentTimes::default(),
            large: LargeEntries::default(),
            outputs: VecDeque::new(),
        }
    }

    pub(crate) fn step(&mut self, now: Instant, input: Input) {
        match input {
            Input::Write(waiter, command, requester) => {
                let attempt = Attempt { id: self.next_id(), waiter, began: now, after: None };
                self.attempt(now, attempt, command, requester);
            }
            Input::Encoded(encoded) => {
                let (attempt, entry) = *encoded;
                self.encoded(now, attempt, entry.data.clone());
                self.large.keep([entry]);
            }
            Input::Forwarded(write) => self.append(now, write),
            Input::RefusedByLeader(id, why) => self.attempt_failed(now, id, why),
            Input::UnknownToLeader(id) => self.give_up(id),
            Input::Applied { proposal, origin, outcome } => self.applied(proposal, origin, outcome),
            Input::Replied(waiter) => self.pending.forget(waiter),
            Input::Advanced(term) => self.advanced(now, term),
            Input::Failed(id, why) => match self.forwarded.remove(&id) {
                Some((to, proposal)) => self.notify(to, ProposalMessage::Refused { proposal, why }),
                None => self.attempt_failed(now, id, why),
            },
            Input::Unknown(id) => match self.forwarded.remove(&id) {
                Some((to, proposal)) => self.notify(to, ProposalMessage::Unknown { proposal }),
                None => self.give_up(id),
            },
            Input::SnapshotInstalled => self.pending.snapshot_installed(),
            Input::Leader(leader, term) => {
                (self.leader, self.term) = (leader, term);
                self.send_held(now);
            }
            Input::SoleVoter(is_sole_voter) => self.is_sole_voter = is_sole_voter,
            Input::PeerUp(peer) => {
                self.peers.entry(peer).or_default();
                self.send_held(now);
            }
            Input::PeerDown(peer) => drop(self.peers.remove(&peer)),
            Input::Sent(time) => self.sent_times.note(now, time),
            // Keeps the maximum, because messages on different lanes can overtake each other.
            Input::Received(from, time) => {
                self.peers.entry(from).and_modify(|newest| *newest = time.max(*newest));
            }
            Input::Wake => self.expire(now),
        }
        while let Some(write) = self.window.pop(now, self.pending.large_bytes()) {
            self.send(now, write.id, write.began, write.waiter, write.entry);
        }
    }

    pub(crate) fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.pending.deadline(self.leader.is_some()).into_iter().chain(self.window.deadline()).min()
    }

    /// Number of this node's writes without an outcome.
    pub(crate) fn len(&self) -> usize {
        self.pending.len() + self.window.len()
    }

    /// Whether this node created the entry in its current run.
    pub(crate) fn is_own(&self, origin: Origin) -> bool {
        origin.node == self.me && origin.generation == self.generation
    }

    /// An unused id. Changes of the members need one too, because consensus reports their failure
    /// in the same way.
    pub(crate) fn next_id(&mut self) -> ProposalId {
        self.pending.next_id()
    }

    fn refuse(&mut self, waiter: Waiter, why: Unavailable) {
        self.outputs.push_back(Output::Reply(waiter, Reply::Unavailable(why)));
    }

    fn notify(&mut self, to: NodeId, message: ProposalMessage) {
        self.outputs.push_back(Output::Send(to, message));
    }
}

/// The origin.
impl Proposals {
    /// Encodes the command under the new id of the attempt (invariant 4).
    fn attempt(
        &mut self,
        now: Instant,
        attempt: Attempt,
        command: ProposedCommand,
        requester: Requester,
    ) {
        let origin = Origin { node: self.me, generation: self.generation, proposal: attempt.id };
        match command.encode(origin, requester) {
            Ok(entry) => self.encoded(now, attempt, entry.into()),
            Err(entry) => {
                let write = LargeWrite { attempt, entry: *entry };
                self.outputs.push_back(Output::Encode(Box::new(write)));
            }
        }
    }

    fn encoded(&mut self, now: Instant, attempt: Attempt, entry: Data) {
        let Attempt { id, waiter, began, after } = attempt;
        let needs_new_term = matches!(after, Some(Failure::NotLeader(term)) if self.term <= term);
        if entry.len() > self.entry_bytes_max {
            self.refuse(waiter, Unavailable::TooLarge);
        } else if after == Some(Failure::Late) && !may_be_sent(now, began) {
            self.refuse(waiter, Unavailable::SlowLink);
        } else if entry.is_large() && after.is_none() && !self.is_sole_voter {
            // The reads of a sole voter wait for no entries.
            self.window.push(WaitingWrite { id, began, waiter, entry });
        } else if !needs_new_term {
            self.send(now, id, began, waiter, entry);
        } else if self.pending.hold(id, began, waiter, entry).is_err() {
            self.refuse(waiter, Unavailable::Overloaded);
        }
    }

    /// Sends an entry to the leader, which may be this node. Without a reachable leader, the entry
    /// waits.
    fn send(&mut self, now: Instant, id: ProposalId, began: Instant, waiter: Waiter, entry: Data) {
        if !may_be_sent(now, began) {
            return self.refuse(waiter, Unavailable::NoLeader);
        }
        let is_reachable = |node: &NodeId| *node == self.me || self.peers.contains_key(node);
        let Some(leader) = self.leader.filter(is_reachable) else {
            if self.pending.hold(id, began, waiter, entry).is_err() {
                self.refuse(waiter, Unavailable::Overloaded);
            }
            return;
        };
        let (term, remote) = (self.term, leader != self.me);
        // Keeps a copy of the entry, to send it again if the leader changes. A sole voter needs no
        // copy, because it stays the leader.
        let copy = (!self.is_sole_voter).then(|| entry.clone());
        let large_bytes = if entry.is_large() { entry.len() } else { 0 };
        let sent =
            SentProposal { waiter, began, sent_at: now, term, remote, large_bytes, entry: copy };
        if self.pending.sent(id, sent).is_err() {
            self.refuse(waiter, Unavailable::Overloaded);
        } else if remote {
            let leader_time = self.peers[&leader];
            self.notify(
                leader,
                ProposalMessage::Propose { proposal: id, term, leader_time, entry },
            );
        } else {
            self.outputs.push_back(Output::Propose(id, entry));
        }
    }

    /// Sends the writes that waited for a leader.
    fn send_held(&mut self, now: Instant) {
        if self.leader.is_some() {
            for ((began, id), (waiter, entry)) in self.pending.take_held() {
                self.send(now, id, began, waiter, entry);
            }
        }
    }

    fn applied(&mut self, proposal: Option<ProposalId>, origin: Origin, outcome: Option<Reply>) {
        if let Some(id) = proposal {
            self.forwarded.remove(&id);
        }
        if self.is_own(origin)
            && let Some(waiter) = self.pending.settle(origin.proposal)
            && let Some(reply) = outcome
        {
            self.outputs.push_back(Output::Reply(waiter, reply));
        }
    }

    /// Fails the attempts that were forwarded in earlier terms, at the first entry of a new term
    /// (invariant 3).
    fn advanced(&mut self, now: Instant, term: Term) {
        if term > self.applied_term {
            self.applied_term = term;
            for id in self.pending.sent_before(term) {
                self.attempt_failed(now, id, ProposalRefusal::NotLeader);
            }
        }
    }

    /// Handles an attempt that will never be applied. If the reason is `NotLeader` or `Late` and a
    /// copy of the entry exists, starts another attempt. Otherwise the client receives the refusal.
    fn attempt_failed(&mut self, now: Instant, id: ProposalId, why: ProposalRefusal) {
        let Some(SentProposal { waiter, began, sent_at, term, entry, .. }) =
            self.pending.take_sent(id)
        else {
            return;
        };
        let (ProposalRefusal::NotLeader | ProposalRefusal::Late, Some(entry)) = (why, entry) else {
            return self.refuse(waiter, why.into());
        };
        let is_late = why == ProposalRefusal::Late;
        // Another transfer would probably take as long. If its refusal then came too late, the
        // client would get "outcome unknown" instead of the cause.
        let next_refusal = now.after(now.since(sent_at));
        if is_late && entry.len() >= SLOW_ENTRY_BYTES_MIN && !is_awaited(next_refusal, began) {
            return self.refuse(waiter, why.into());
        }
        let Entry { command, requester, .. } =
            self.large.decode(&entry).expect("this node encoded it");
        let failure = if is_late { Failure::Late } else { Failure::NotLeader(term) };
        let attempt = Attempt { id: self.next_id(), waiter, began, after: Some(failure) };
        self.attempt(now, attempt, command.into(), requester);
    }

    fn give_up(&mut self, id: ProposalId) {
        if let Some(waiter) = self.pending.settle(id) {
            self.refuse(waiter, Unavailable::OutcomeUnknown);
        }
    }

    fn expire(&mut self, now: Instant) {
        self.large.forget_unused();
        while let Some(expired) = self.pending.expire(now, self.leader.is_some()) {
            match expired {
                ExpiredProposal::Held(waiter) => self.refuse(waiter, Unavailable::NoLeader),
                ExpiredProposal::Sent(waiter) => self.refuse(waiter, Unavailable::OutcomeUnknown),
            }
        }
    }
}

/// The leader.
impl Proposals {
    fn append(&mut self, now: Instant, write: ForwardedWrite) {
        let ForwardedWrite { from, proposal, .. } = write;
        if let Some(why) = self.refusal(now, &write) {
            return self.notify(from, ProposalMessage::Refused { proposal, why });
        }
        let id = self.next_id();
        self.forwarded.insert(id, (from, proposal));
        self.outputs.push_back(Output::Propose(id, write.entry));
    }

    /// Reason to refuse a forwarded write. The first two checks are invariants 2 and 5.
    fn refusal(&self, now: Instant, write: &ForwardedWrite) -> Option<ProposalRefusal> {
        if self.leader != Some(self.me) || self.term != write.term {
            Some(ProposalRefusal::NotLeader)
        } else if !self.sent_times.is_recent(now, write.leader_time) {
            Some(ProposalRefusal::Late)
        } else if write.is_disk_full {
            Some(ProposalRefusal::DiskFull)
        } else if self.forwarded.len() >= PROPOSALS_MAX {
            Some(ProposalRefusal::Overloaded)
        } else {
            let is_valid = write.is_readable && write.entry.len() <= self.entry_bytes_max;
            (!is_valid).then_some(ProposalRefusal::Unreadable)
        }
    }
}

#[cfg(test)]
mod tests;
