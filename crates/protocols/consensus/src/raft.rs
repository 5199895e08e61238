//! Raft (Ongaro and Ousterhout, 2014), with pre-vote, ReadIndex, learners and joint consensus.
//!
//! The `raft` crate, a descendant of etcd's, implements the algorithm. In this folder, *the engine*
//! means that crate. This module is its only importer, and adds what it leaves to its user: the
//! order of disk writes and messages, validation of untrusted bytes, and deterministic randomness.
//!
//! Messages may be lost, duplicated, delayed and reordered. Timers retransmit whatever is lost;
//! [`MessageKind`] has the details.
//!
//! # Copied data directories
//!
//! If a data directory is copied and both nodes run, two processes vote under one id, and two
//! majorities need not overlap. Then one term can have two leaders, and different entries can have
//! the same index and term, which Raft considers equal. The cluster plane stops the copy after some
//! seconds. Until then both sides may acknowledge writes, and some of these must be lost. These
//! rules limit the damage:
//!
//! * **Logs are compared by content.** A running checksum covers each entry and all entries before
//!   it. An append message carries the checksum of the entry that precedes its entries. The
//!   follower compares this checksum with its own, and also compares each entry of the message that
//!   it already has. So it never acknowledges an entry whose content differs from the leader's.
//! * **A diverged follower requests a snapshot.** A follower has diverged if one of its entries
//!   differs from the leader's, although the terms are equal or the follower has already committed
//!   the entry. [`Output::LogReplaced`] reports this, and whether the follower had applied the
//!   replaced entries. No write is lost silently.
//! * **A node that detects two leaders ends the term.** The evidence is a message from the second
//!   leader, or an acknowledgement of an entry that was never sent. The node then moves to the next
//!   term, which forces a new election.
//! * **One node cannot replace the log of a majority.** A node refuses its vote to a candidate with
//!   different committed entries, and a leader steps down if a majority has applied entries that
//!   differ from its own. After one of the two duplicate nodes has stopped, the nodes on the side
//!   of the remaining duplicate form a majority and agree.
//!
//! If some nodes of that majority are down, there may be no leader until they return.
//! `tests/copies.rs` tests these rules with random schedules.

mod coalesce;
mod fields;
mod gate;
mod inspect;
mod members;
mod memory_log;
mod probes;
mod read_requests;
mod ready;
mod recover;
mod snapshots;
pub(crate) mod survivor;
#[cfg(test)]
pub(crate) mod tests;
mod wire;

pub use wire::{Message, MessageKind};

use crate::{
    APPEND_BYTES_MAX, APPENDS_IN_FLIGHT_MAX, APPLY_BYTES_MAX, Error, Inspection, MessageFault,
    Refusal, Settings, early_election,
    message::{Body, OTHER_ENGINE},
    protocol::Protocol,
    replica::{Leadership, Replica, mix},
    settings::{DOUBLINGS_MAX, backed_off},
    writes::CompletedWrite,
};
use base::{Instant, LogIndex, NodeId, Now, RecoveredLog};
use gate::{Decision, Gate};
use memory_log::MemoryLog;
use raft::{Config, RawNode, ReadOnlyOption, StateRole, eraftpb};
use read_requests::ReadRequests;
use recover::Start;
use snapshots::Snapshots;

pub(crate) struct Raft {
    replica: Replica,
    raw: RawNode<MemoryLog>,
    snapshots: Snapshots,
    read_requests: ReadRequests,
    /// Time of the last change of term or role, with the new term and role. Seeds the randomized
    /// election timeout, see `pin_election_timeout`.
    timeout_drawn: (Instant, u64, StateRole),
    /// Number of terms that this node has entered since it last knew a leader.
    leaderless_terms: u64,
}

impl Protocol for Raft {
    fn replica(&self) -> &Replica {
        &self.replica
    }

    fn replica_mut(&mut self) -> &mut Replica {
        &mut self.replica
    }

    fn leadership(&self) -> Leadership {
        let raft = &self.raw.raft;
        let leader = (raft.leader_id != 0).then_some(NodeId(raft.leader_id));
        Leadership { leader, term: raft.term }
    }

    fn log_start(&self) -> u64 {
        self.raw.store().start().index
    }

    fn log_bytes(&self) -> usize {
        self.raw.store().bytes()
    }

    fn has_pending_change(&self) -> bool {
        self.raw.raft.has_pending_conf()
    }

    fn leads_alone(&self) -> bool {
        self.is_leader() && self.replica.members().is_alone(self.replica.id())
    }

    fn behind(&self) -> Vec<(NodeId, u64)> {
        let log = &self.raw.raft.raft_log;
        if !self.is_leader() {
            return vec![(self.replica.id(), log.committed.saturating_sub(self.replica.applied))];
        }
        let last = log.last_index();
        let known = self.raw.raft.prs().iter().filter(|(_, known)| known.matched > 0);
        let mut behind: Vec<(NodeId, u64)> =
            known.map(|(id, known)| (NodeId(*id), last.saturating_sub(known.matched))).collect();
        behind.sort_unstable();
        behind
    }

    fn inspect(&self, from: LogIndex) -> Inspection {
        self.inspection(from)
    }

    fn receive(&mut self, from: NodeId, message: crate::Message) -> Result<(), MessageFault> {
        let Body::Raft(message) = message.0 else { return Err(OTHER_ENGINE) };
        let result = self.pass_gate(from, message);
        self.pin_election_timeout();
        result
    }

    fn tick(&mut self) {
        // The election has not begun while the candidate's requests wait for its own disk.
        if self.raw.raft.state == StateRole::Candidate && !self.replica.writes.is_durable() {
            return;
        }
        // A node with unpersisted entries must not campaign, because it could lose these entries
        // after winning.
        if self.is_leader() || !self.replica.writes.has_unpersisted_log() {
            self.raw.tick();
            self.pin_election_timeout();
        }
    }

    fn expire_election_timer(&mut self) {
        if !self.is_leader() {
            self.raw.raft.election_elapsed = self.raw.raft.randomized_election_timeout();
            self.tick();
        }
    }

    fn unreachable(&mut self, peer: NodeId) {
        self.raw.report_unreachable(peer.0);
    }

    fn leader_ended(&mut self, leader: NodeId) {
        self.raw.raft.leader_id = raft::INVALID_ID;
        early_election::begin(self, leader);
    }

    fn transfer_leadership(&mut self, to: NodeId) {
        self.raw.transfer_leader(to.0);
    }

    fn compact(&mut self, checkpoint: LogIndex) {
        self.compact_through(checkpoint.0.min(self.raw.raft.raft_log.applied()));
    }

    fn snapshot_ready(&mut self, to: NodeId, index: LogIndex) {
        self.offer_snapshot(to, index);
    }

    fn snapshot_sent(&mut self, to: NodeId, ok: bool) {
        self.end_transfer(to, ok);
    }

    fn pump(&mut self) -> bool {
        self.propose_queued();
        self.campaign_if_sole_voter();
        self.start_reads();
        self.pin_election_timeout();
        let had_ready = self.raw.has_ready();
        if had_ready {
            self.take_ready();
            self.pin_election_timeout();
        }
        self.step_down_if_removed();
        self.help_diverged_followers();
        self.request_snapshots();
        if self.leadership() != self.replica.leadership && !self.is_leader() {
            self.clear_transfers();
        }
        had_ready
    }

    fn persisted(&mut self, write: CompletedWrite) {
        for (to, message) in write.messages {
            // Drops held replies of an earlier term, because they may refer to entries that a later
            // leader has replaced.
            if let Body::Raft(message) = message.0
                && (message.term == 0 || message.term >= self.raw.raft.term)
            {
                self.send_coalesced(to, message);
            }
        }
        if write.ready > 0 {
            self.raw.on_persist_ready(write.ready);
        }
        if let Some(index) = write.install {
            self.raw.advance_apply_to(index.0);
            self.replica.installed(index);
        }
    }
}

impl Raft {
    pub(crate) fn recover(
        settings: Settings,
        now: Now,
        recovered: RecoveredLog,
    ) -> Result<Self, Error> {
        let Start { log, durable, hard_state, applied, is_first } =
            recover::read(&settings, recovered)?;
        let start = log.start().clone();
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let raw = RawNode::new(&config(&settings, start.index), log, &logger)
            .expect("the settings and the log were checked");
        let members = (start.index, start.members.clone());
        let mut node = Self {
            replica: Replica::new(settings, now, durable.into(), members, applied),
            raw,
            snapshots: Snapshots::default(),
            read_requests: ReadRequests::default(),
            timeout_drawn: (now.instant, hard_state.term, StateRole::Follower),
            leaderless_terms: 0,
        };
        if is_first {
            let writes = &mut node.replica.writes;
            writes.put_compact(start.index, wire::encode(&start));
            writes.put_hard_state(hard_state.into(), wire::encode(&hard_state));
            writes.flush();
        }
        node.pin_election_timeout();
        Ok(node)
    }

    fn pass_gate(&mut self, from: NodeId, mut message: Message) -> Result<(), MessageFault> {
        if message.kind == MessageKind::Append {
            // The gate compares the message with the stored log, so store the entries of earlier
            // messages first.
            while !self.raw.raft.raft_log.unstable_entries().is_empty() && self.raw.has_ready() {
                self.take_ready();
                self.pin_election_timeout();
            }
        }
        let gate = Gate {
            raw: &self.raw,
            has_unpersisted_log: self.replica.writes.has_unpersisted_log(),
            has_install: self.replica.writes.has_install(),
            log_bytes_max: self.replica.settings.log_bytes_max,
        };
        let decision = gate.decide(from, &message);
        if message.kind.is_of_vote() && gate.differs_at_commit(&message) {
            // Clears the sender's commit index. Otherwise the engine would commit the local entry
            // at that index, although it differs from the sender's entry.
            (message.commit, message.commit_term) = (0, 0);
        }
        match decision {
            Decision::Take => {
                if message.kind == MessageKind::Append
                    && self.raw.raft.pending_request_snapshot == 0
                {
                    self.snapshots.replaced = None;
                }
            }
            Decision::Differs(index) => self.request_snapshot_from(from, index),
            Decision::EndTerm(why) => {
                self.end_term();
                return Err(MessageFault::TwoLeaders(why));
            }
            Decision::Ignore => return Ok(()),
            Decision::Refuse(why) => return Err(why),
            Decision::Halt(reason) => {
                self.replica.halt(reason);
                return Ok(());
            }
        }
        self.note_accepted_probe(from, &message);
        if message.kind == MessageKind::ReadIndex {
            message.context.0 = self.read_requests.context_for(&message.context.0).into();
        }
        // The engine refuses replies from nodes that are no longer members.
        let taken = self.raw.step(message.into_engine(from.0, self.replica.id().0));
        taken.map_err(|_| MessageFault::Invalid("its sender is not a member"))
    }

    /// Starts a new term without a leader. Leaders of the old term step down when they receive the
    /// new one.
    fn end_term(&mut self) {
        let next = self.raw.raft.term + 1;
        self.raw.raft.become_follower(next, 0);
        self.pin_election_timeout();
    }

    /// Whether new proposals wait, to share their messages. While the disks write the last batch,
    /// they could not begin with another one anyway. The wait also ends when that batch is
    /// committed, so that a slow disk of the leader does not hold up its followers.
    fn is_writing_batch(&self) -> bool {
        let log = &self.raw.raft.raft_log;
        self.replica.writes.has_unpersisted_log()
            && log.committed < log.last_index()
            && !self.replica.is_sole_voter()
    }

    /// Passes all queued proposals to the engine, as one append.
    fn propose_queued(&mut self) {
        if !self.is_leader() || self.is_writing_batch() {
            return;
        }
        let queued = std::iter::from_fn(|| self.replica.proposals.dequeue());
        let (ids, entries): (Vec<_>, Vec<_>) =
            queued.map(|(id, content)| (id, wire::entry_of(content))).unzip();
        if ids.is_empty() {
            return;
        }
        let first = self.raw.raft.raft_log.last_index() + 1;
        let mut message = eraftpb::Message::default();
        message.set_msg_type(eraftpb::MessageType::MsgPropose);
        message.from = self.replica.id().0;
        message.set_entries(entries.into());
        let is_taken = self.raw.step(message).is_ok();
        for (index, id) in (first..).zip(ids) {
            if is_taken {
                self.replica.proposals.appended(id, index, self.raw.raft.term);
            } else {
                let why = Refusal::HandingOver;
                self.replica.outputs.push_back(crate::Output::Refused { id, why });
            }
        }
    }

    fn campaign_if_sole_voter(&mut self) {
        let raft = &self.raw.raft;
        if raft.state != StateRole::Leader
            && self.replica.is_sole_voter()
            && !self.replica.writes.has_unpersisted_log()
            && self.all_committed_applied()
        {
            // Fails only if this node is not a voter.
            let _ = self.raw.campaign();
        }
    }

    /// Whether all committed entries are applied. An unapplied entry may still change the voters.
    fn all_committed_applied(&self) -> bool {
        let log = &self.raw.raft.raft_log;
        log.applied() == log.committed
    }

    fn start_reads(&mut self) {
        // Until the leader has committed an entry of its own term, the engine silently drops reads.
        if self.is_leader() && !self.raw.raft.commit_to_current_term() {
            // A round from before its election would stay overdue, and keep waking the node.
            return self.replica.reads.give_up_rounds();
        }
        if let Some(name) = self.replica.start_reads(self.leadership()) {
            let context = if self.is_leader() {
                self.read_requests.context_for(&name)
            } else {
                name.to_vec()
            };
            self.raw.read_index(context);
        }
    }

    fn step_down_if_removed(&mut self) {
        if self.is_leader() && !self.replica.members().is_voter(self.replica.settings.id) {
            let term = self.raw.raft.term;
            self.raw.raft.become_follower(term, 0);
            self.pin_election_timeout();
        }
    }

    /// Overwrites the engine's election timeout with a deterministic value, because the engine
    /// draws it from OS randomness. Call this after every engine call that can draw a new timeout,
    /// such as a change of term or role.
    fn pin_election_timeout(&mut self) {
        let raft = &mut self.raw.raft;
        let (_, term, role) = self.timeout_drawn;
        if (raft.term, raft.state) != (term, role) {
            self.timeout_drawn = (self.replica.now.instant, raft.term, raft.state);
        }
        if raft.leader_id != 0 {
            self.leaderless_terms = 0;
        } else if raft.term != term {
            self.leaderless_terms += 1;
        }
        let least = backed_off(self.replica.settings.election_ticks(), self.leaderless_terms);
        let at = mix(self.timeout_drawn.0.as_nanos(), self.timeout_drawn.1);
        let draw = mix(mix(self.replica.settings.seed, self.replica.settings.id.0), at);
        raft.set_randomized_election_timeout(least + (draw % least as u64) as usize);
    }
}

fn config(settings: &Settings, applied: u64) -> Config {
    Config {
        id: settings.id.0,
        election_tick: settings.election_ticks(),
        max_election_tick: (2 * settings.election_ticks()) << DOUBLINGS_MAX,
        heartbeat_tick: crate::settings::TICKS_PER_HEARTBEAT,
        applied,
        max_size_per_msg: APPEND_BYTES_MAX,
        max_inflight_msgs: APPENDS_IN_FLIGHT_MAX,
        check_quorum: true,
        pre_vote: true,
        read_only_option: ReadOnlyOption::Safe,
        max_committed_size_per_ready: APPLY_BYTES_MAX,
        ..Config::default()
    }
}
