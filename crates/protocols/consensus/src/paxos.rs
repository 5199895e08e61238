//! Multi-Paxos, after "Paxos Made Moderately Complex" (van Renesse and Altinbuken, 2015) and "Paxos
//! vs Raft" (Howard and Mortier, 2020).
//!
//! The log is a sequence of *slots*, and each slot is one instance of Paxos. Every node plays all
//! roles:
//!
//! | file | role | messages |
//! |---|---|---|
//! | `election.rs` | decides when to propose a new ballot; has no part in safety | `PreVote`, `Heartbeat` |
//! | `phase1.rs` | the *scout* collects promises for all open slots at once, and recovers their values | `Prepare`, `Promise` |
//! | `phase2.rs` | the *commander* has a value accepted for each slot | `Accept`, `Accepted` |
//! | `acceptor.rs` | promises and accepts; holds all durable state | |
//! | `learner.rs` | learns which slots are chosen, and applies them | `Chosen`, `Snapshot` |
//!
//! A node sends `Prepare` and `Accepted` to itself like to any other, so its own vote counts only
//! after its fsync. Messages may be lost, duplicated, delayed and reordered.
//!
//! # Invariants
//!
//! 1. An acceptor's promise never decreases. It accepts nothing in a lower ballot, and it gives the
//!    promise of a ballot to one candidate only. So a ballot is a plain number, and has at most one
//!    leader.
//! 2. A promise or an acceptance is durable before it is sent.
//! 3. A leader proposes one value for each slot. If a majority's promises report any value for the
//!    slot, it is the value that was accepted in the highest ballot.
//! 4. A value is *chosen* once a majority has accepted it in one ballot. By 1 to 3, every higher
//!    ballot proposes the same value for this slot.
//! 5. Slots are chosen in any order, and applied in order.
//! 6. A node that knows a slot as chosen has promised at least the ballot that has chosen it.
//!
//! `invariants.rs` asserts what they imply for the state of one node.
//!
//! # Additions to the papers
//!
//! * **The origin rule** (`learner.rs`) keeps an old write from returning after a newer one.
//! * **Changes of the members** are values in the log. A leader proposes nothing after such a value
//!   until it is applied, and then repeats phase 1 with the new voters. So the voters of a slot
//!   follow from the slots before it.
//! * **Compaction.** A compacted slot is chosen, not empty. An acceptor that cannot report a slot
//!   gives no promise, and sends a snapshot instead.
//! * Pre-vote, check quorum, ReadIndex and the transfer of leadership are Raft's (`election.rs`).
//!   The pre-vote compares no logs, because any node can lead.
//! * A node halts if its log is shorter than what it has acknowledged to the current leader.

mod acceptor;
mod election;
mod fields;
mod inspect;
mod invariants;
mod learner;
mod message;
mod phase1;
mod phase2;

pub(crate) use acceptor::HardState;
pub(crate) use message::Message;

use crate::{
    Error, Inspection, MessageFault, Settings, early_election,
    heartbeats::ReadRound,
    log::{Entry, Log, records},
    message::{Body, OTHER_ENGINE},
    protocol::Protocol,
    replica::{Leadership, Replica},
};
use acceptor::Ballots;
use base::{LogIndex, NodeId, Now, RecoveredLog};
use election::Election;
use phase1::Scout;
use phase2::Commander;

type Ballot = u64;
/// Position in the log.
type Slot = u64;
/// A value with its ballots; the paper's *pvalue* without the slot.
type PValue = Entry<Ballots>;

#[derive(Clone, Debug)]
pub(crate) struct Paxos {
    replica: Replica,
    /// The accepted values. Its commit index is the end of the chosen prefix.
    log: Log<Ballots>,
    /// Highest ballot that this node has promised. A scout or commander works in this ballot.
    promised: Ballot,
    /// The only node that may receive the promise of this ballot.
    promised_to: Option<NodeId>,
    /// Every slot up to this one is chosen, or accepted in the promised ballot.
    contiguous: Slot,
    /// The leader of the promised ballot has announced that all slots up to this one are chosen.
    announced: Slot,
    /// Newest ballot in which this node has seen a serving leader, or its promise at start.
    served: Ballot,
    election: Election,
    scout: Option<Scout>,
    /// After a change of the members, the commander stays while a scout repeats phase 1.
    commander: Option<Commander>,
}

impl Paxos {
    pub(crate) fn recover(settings: Settings, now: Now, log: RecoveredLog) -> Result<Self, Error> {
        let (replica, log, state) = records::recover::<HardState>(settings, now, log)?;
        let mut node = Self {
            promised: state.promised,
            promised_to: state.promised_to,
            contiguous: 0,
            announced: 0,
            served: state.promised,
            election: Election::new(&replica, state.promised),
            scout: None,
            commander: None,
            replica,
            log,
        };
        node.extend_contiguous();
        node.apply();
        Ok(node)
    }

    fn handle(&mut self, from: NodeId, message: Message) -> Result<(), MessageFault> {
        match message {
            Message::Prepare { ballot, first } => self.on_prepare(from, ballot, first),
            Message::Promise(promise) => self.on_promise(from, promise),
            Message::Accept(accept) => return self.on_accept(from, accept),
            Message::Accepted(accepted) => self.on_accepted(from, accepted),
            Message::Preempted { promised } => self.raise_promise(promised),
            Message::Chosen { ballot, through } => self.on_chosen(from, ballot, through),
            Message::Snapshot { ballot, snapshot } => return self.on_snapshot(ballot, *snapshot),
            Message::PreVote { first } => self.on_pre_vote(from, first),
            Message::PreVoteOk { promised, chosen } => self.on_pre_vote_ok(from, promised, chosen),
            Message::TakeOver { ballot } => self.on_take_over(from, ballot),
            Message::Heartbeat(heartbeat) => self.on_heartbeat(from, heartbeat),
            Message::HeartbeatReply { ballot, number, contiguous } => {
                self.on_heartbeat_reply(from, ballot, number, contiguous);
            }
            Message::ReadIndex { name } => {
                if let Some(commander) = &mut self.commander {
                    commander.heartbeats.add_read(ReadRound { from, name });
                }
            }
            Message::ReadIndexReply { name, index } => self.replica.confirm_reads(&name, index),
        }
        Ok(())
    }
}

impl Protocol for Paxos {
    fn replica(&self) -> &Replica {
        &self.replica
    }

    fn replica_mut(&mut self) -> &mut Replica {
        &mut self.replica
    }

    fn leadership(&self) -> Leadership {
        let leader = match &self.commander {
            Some(commander) => commander.is_serving().then_some(self.replica.id()),
            None => self.election.leader,
        };
        Leadership { leader, term: self.promised }
    }

    fn log_start(&self) -> u64 {
        self.log.start().index
    }

    fn log_bytes(&self) -> usize {
        self.log.bytes()
    }

    fn has_pending_change(&self) -> bool {
        self.commander.as_ref().is_some_and(Commander::is_stopped)
    }

    fn leads_alone(&self) -> bool {
        self.is_leader()
            && self.scout.is_none()
            && self.replica.members().is_alone(self.replica.id())
    }

    fn behind(&self) -> Vec<(NodeId, u64)> {
        match &self.commander {
            Some(commander) => commander.behind(self.replica.id(), self.log.durable(&self.replica)),
            None => vec![(self.replica.id(), self.announced.saturating_sub(self.log.applied()))],
        }
    }

    fn inspect(&self, from: LogIndex) -> Inspection {
        self.inspection(from)
    }

    fn check_invariants(&self) {
        self.log.check_invariants();
        self.check_acceptor();
        self.check_proposer();
    }

    fn receive(&mut self, from: NodeId, message: crate::Message) -> Result<(), MessageFault> {
        let Body::Paxos(message) = message.0 else { return Err(OTHER_ENGINE) };
        message.check().map_err(MessageFault::Invalid)?;
        self.handle(from, message)
    }

    fn tick(&mut self) {
        self.log.tick_transfers();
        self.tick_election();
    }

    fn expire_election_timer(&mut self) {
        if self.commander.is_none() {
            self.time_out();
        }
    }

    /// The next heartbeat reveals lost messages, see `phase2.rs`.
    fn unreachable(&mut self, _peer: NodeId) {}

    fn leader_ended(&mut self, leader: NodeId) {
        self.election.forget_leader();
        early_election::begin(self, leader);
    }

    fn transfer_leadership(&mut self, to: NodeId) {
        self.replica.send(to, Message::TakeOver { ballot: self.promised });
    }

    fn compact(&mut self, checkpoint: LogIndex) {
        self.log.compact(&mut self.replica, checkpoint);
    }

    fn snapshot_ready(&mut self, to: NodeId, index: LogIndex) {
        if let Some(snapshot) = self.log.snapshot_ready(&self.replica, to, index) {
            let snapshot = Box::new(snapshot);
            self.replica.send(to, Message::Snapshot { ballot: self.promised, snapshot });
        }
    }

    fn snapshot_sent(&mut self, to: NodeId, ok: bool) {
        self.log.snapshot_sent(&self.replica, to, ok);
    }

    fn pump(&mut self) -> bool {
        self.campaign_if_due();
        self.propose_queued();
        self.replicate();
        let has_applied = self.apply();
        self.resume_after_change();
        self.serve_reads();
        has_applied
    }
}
