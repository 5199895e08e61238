//! Wraps the Raft engine as a state machine with `step`, `poll` and `deadline`.

use crate::{
    Error, HaltReason, Input, Members, Message, MessageFault, MessageKind, Output, Settings,
    WriteId,
    gate::{Decision, Gate},
    members::conf_change,
    memory_log::MemoryLog,
    proposals::{ProposalData, Proposals},
    reads::{Leadership, Reads},
    recover::{self, Start},
    snapshots::Snapshots,
    wire::HardState,
    writes::Writes,
};
use base::{Instant, LogIndex, NodeId, Now, RecoveredLog, RequestId, Term};
use raft::{Config, RawNode, ReadOnlyOption, StateRole, eraftpb::MessageType};
use std::collections::{BTreeMap, VecDeque};

/// Maximum number of unacknowledged append messages per follower.
pub const APPENDS_IN_FLIGHT_MAX: usize = 256;
/// Maximum size of the entries in one append message, in bytes. A longer entry is sent alone.
pub const APPEND_BYTES_MAX: u64 = 1 << 20;
/// Maximum size of the committed entries applied in one batch, in bytes.
pub const APPLY_BYTES_MAX: u64 = 4 << 20;
/// Maximum number of missed ticks to catch up at once. Without a limit, a pause of this process
/// would look like a silent leader and trigger an election.
const TICKS_AT_ONCE_MAX: u32 = 2;

/// One voter or learner of the Raft group.
pub struct Consensus {
    pub(crate) settings: Settings,
    pub(crate) raw: RawNode<MemoryLog>,
    pub(crate) now: Now,
    pub(crate) outputs: VecDeque<Output>,
    pub(crate) writes: Writes,
    pub(crate) proposals: Proposals,
    pub(crate) snapshots: Snapshots,
    reads: Reads,
    pub(crate) next_tick: Instant,
    /// Time of the last change of term or role, with the new term and role. Seeds the randomized
    /// election timeout, see `pin_election_timeout`.
    timeout_drawn: (Instant, u64, StateRole),
    /// Membership by the log index at which it took effect, back to the last compaction.
    pub(crate) members: BTreeMap<u64, Members>,
    /// Index of the last committed entry that was processed. At start, the applied index of the tables.
    pub(crate) applied: u64,
    /// Last applied index that the driver has received, by `Advance` or `Apply`.
    reported: u64,
    leader: (u64, u64, bool),
    halted: bool,
}

impl std::fmt::Debug for Consensus {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Consensus")
            .field("id", &self.settings.id)
            .field("term", &self.raw.raft.term)
            .field("role", &self.raw.raft.state)
            .field("applied", &self.applied)
            .finish_non_exhaustive()
    }
}

impl Consensus {
    /// Creates a node from the data on its disk.
    ///
    /// # Errors
    /// [`Error::Settings`] for contradictory settings. [`Error::Version`], [`Error::Malformed`] or [`Error::Log`] if
    /// the data on disk is inconsistent; the node must not take part then.
    pub fn recover(settings: Settings, now: Now, recovered: RecoveredLog) -> Result<Self, Error> {
        settings.check()?;
        let Start { log, durable, hard_state, applied, is_first } =
            recover::read(&settings, recovered)?;
        let start = log.start().clone();
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let raw = RawNode::new(&config(&settings, start.index), log, &logger)
            .expect("the settings and the log were checked");
        let mut writes = Writes::new(durable);
        if is_first {
            writes.put_compact(start.clone());
            writes.put_hard_state(hard_state);
            writes.flush();
        }
        let generation = mix(settings.seed, now.unix_ms);
        let mut node = Self {
            reads: Reads::new(settings.id, generation),
            next_tick: now.instant.after(settings.tick()),
            timeout_drawn: (now.instant, hard_state.term, StateRole::Follower),
            members: BTreeMap::from([(start.index, start.members.clone())]),
            proposals: Proposals::default(),
            snapshots: Snapshots::default(),
            outputs: VecDeque::new(),
            applied: applied.max(start.index),
            reported: applied.max(start.index),
            leader: (0, 0, false),
            halted: false,
            settings,
            raw,
            now,
            writes,
        };
        node.pin_election_timeout();
        if !start.members.voters.is_empty() {
            node.report_members(start.index, None);
        }
        Ok(node)
    }

    /// Handles an input.
    pub fn step(&mut self, now: Now, input: Input) {
        self.now = now;
        if self.halted {
            return;
        }
        match input {
            Input::Propose { id, data } => self.propose(id, ProposalData::Data(data)),
            Input::ChangeMembers { id, changes } => {
                self.propose(id, ProposalData::Members(changes))
            }
            Input::ReadIndex { id } => self.read(id),
            Input::Message { from, message } => self.receive(from, message),
            Input::Persisted(id) => self.persisted(id),
            Input::Checkpointed { applied } => self.checkpointed(applied),
            Input::SnapshotReady { to, index } => self.snapshot_ready(to, index),
            Input::SnapshotSent { to, ok } => self.snapshot_sent(to, ok),
            Input::Unreachable { peer } => self.raw.report_unreachable(peer.0),
            Input::TransferLeader { to } => {
                if self.raw.raft.state == StateRole::Leader {
                    self.raw.transfer_leader(to.0);
                }
            }
            Input::Wake => self.wake(),
        }
        self.pin_election_timeout();
    }

    /// Next output to carry out, if any. Inputs that are stepped without a `poll` in between share one disk write.
    pub fn poll(&mut self) -> Option<Output> {
        loop {
            if let Some(output) = self.outputs.pop_front() {
                return Some(output);
            }
            if self.halted || !self.pump() {
                return None;
            }
        }
    }

    /// Time at which `Wake` is due. `None` after a halt, and on a leader that is the only member
    /// and has no pending reads.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        if self.halted {
            return None;
        }
        let leads_alone =
            self.raw.raft.state == StateRole::Leader && self.members().is_alone(self.settings.id);
        let tick = (!leads_alone).then_some(self.next_tick);
        tick.into_iter().chain(self.reads.deadline()).min()
    }

    /// Last index that was emitted as `Apply` or `Advance`.
    #[must_use]
    pub fn applied(&self) -> LogIndex {
        LogIndex(self.reported)
    }

    /// Commit index in the durable hard state. A checkpoint of the tables may contain later entries, because a restart
    /// raises the commit index to match it.
    #[must_use]
    pub fn durable_commit(&self) -> LogIndex {
        LogIndex(self.writes.durable().commit)
    }

    /// Current term of this node.
    #[must_use]
    pub fn term(&self) -> Term {
        Term(self.raw.raft.term)
    }

    /// Current leader, if known.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        known(self.raw.raft.leader_id)
    }

    /// Whether this node is the leader.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.raw.raft.state == StateRole::Leader
    }

    /// On the leader: number of log entries that each member lacks. On other nodes: number of committed entries that
    /// this node has not applied.
    #[must_use]
    pub fn behind(&self) -> Vec<(NodeId, u64)> {
        let log = &self.raw.raft.raft_log;
        if !self.is_leader() {
            return vec![(self.settings.id, log.committed.saturating_sub(self.applied))];
        }
        let last = log.last_index();
        let known = self.raw.raft.prs().iter();
        let mut behind: Vec<(NodeId, u64)> =
            known.map(|(id, known)| (NodeId(*id), last.saturating_sub(known.matched))).collect();
        behind.sort_unstable();
        behind
    }

    /// Members as of the newest applied entry.
    #[must_use]
    pub fn members(&self) -> &Members {
        let newest = self.members.last_key_value();
        newest.expect("compaction keeps the members it starts from").1
    }

    /// Whether a received snapshot is not durably installed yet, see [`base::LogWrite::install`].
    #[must_use]
    pub fn installs(&self) -> bool {
        self.writes.has_install()
    }

    /// Size of the log in memory, in bytes.
    #[must_use]
    pub fn log_bytes(&self) -> usize {
        self.raw.store().bytes()
    }

    fn read(&mut self, id: RequestId) {
        let deadline = self.now.instant.after(self.settings.read_timeout);
        if self.leader().is_none() && !self.is_sole_voter() || !self.reads.add(id, deadline) {
            self.outputs.push_back(Output::ReadFailed { id });
        }
    }

    /// Whether this node is the only voter. Such a node becomes leader after its next disk write,
    /// so reads wait for that instead of failing.
    fn is_sole_voter(&self) -> bool {
        self.members().is_sole_voter(self.settings.id)
    }

    fn receive(&mut self, from: NodeId, mut message: Message) {
        if message.kind == MessageKind::Append {
            // The gate compares the message with the stored log, so store the entries of earlier messages first.
            while !self.raw.raft.raft_log.unstable_entries().is_empty() && self.raw.has_ready() {
                self.take_ready();
                self.pin_election_timeout();
            }
        }
        let gate = Gate {
            raw: &self.raw,
            has_unpersisted_log: self.writes.has_unpersisted_log(),
            has_install: self.writes.has_install(),
            log_bytes_max: self.settings.log_bytes_max,
        };
        let refuse = |why| Output::MessageRefused { from, why };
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
                self.take(from, message);
            }
            Decision::Differs(index) => {
                self.request_snapshot_from(from, index);
                self.take(from, message);
            }
            Decision::EndTerm(why) => {
                self.outputs.push_back(refuse(MessageFault::TwoLeaders(why)));
                self.end_term();
            }
            Decision::Ignore => {}
            Decision::Refuse(why) => self.outputs.push_back(refuse(why)),
            Decision::Halt(reason) => self.halt(reason),
        }
    }

    /// Starts a new term without a leader. Leaders of the old term step down when they receive the new one.
    pub(crate) fn end_term(&mut self) {
        let next = self.raw.raft.term + 1;
        self.raw.raft.become_follower(next, 0);
        self.pin_election_timeout();
    }

    fn take(&mut self, from: NodeId, message: Message) {
        if self.raw.step(message.into_engine(from.0, self.settings.id.0)).is_err() {
            // The engine refuses replies from nodes that are no longer members.
            let why = MessageFault::Invalid("its sender is not a member");
            self.outputs.push_back(Output::MessageRefused { from, why });
        }
    }

    fn halt(&mut self, reason: HaltReason) {
        self.halted = true;
        self.outputs.clear();
        self.outputs.push_back(Output::Halt(reason));
    }

    fn wake(&mut self) {
        let now = self.now.instant;
        for _ in 0..TICKS_AT_ONCE_MAX {
            if self.next_tick > now {
                break;
            }
            // A node with unpersisted entries must not campaign, because it could lose these entries after winning.
            if self.is_leader() || !self.writes.has_unpersisted_log() {
                self.raw.tick();
                self.pin_election_timeout();
            }
            self.next_tick = self.next_tick.after(self.settings.tick());
        }
        if self.next_tick <= now {
            self.next_tick = now.after(self.settings.tick());
        }
        for id in self.reads.expired(now) {
            self.outputs.push_back(Output::ReadFailed { id });
        }
    }

    /// Processes the pending work of the engine. Returns false if there was none.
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
        self.request_checkpoint();
        self.report_leader();
        self.outputs.extend(self.writes.start());
        had_ready || !self.outputs.is_empty()
    }

    fn campaign_if_sole_voter(&mut self) {
        let raft = &self.raw.raft;
        if raft.state != StateRole::Leader
            && self.is_sole_voter()
            && !self.writes.has_unpersisted_log()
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
        let raft = &self.raw.raft;
        let leadership = Leadership { leader: raft.leader_id, term: raft.term };
        if leadership.leader == 0 {
            if !self.is_sole_voter() {
                for id in self.reads.drain_all() {
                    self.outputs.push_back(Output::ReadFailed { id });
                }
            }
            return;
        }
        // Until the leader has committed an entry of its own term, the engine silently drops reads.
        if raft.state == StateRole::Leader && !raft.commit_to_current_term() {
            return;
        }
        let retry = self.settings.heartbeat_interval;
        if let Some(name) = self.reads.start(self.now.instant, leadership, retry) {
            self.raw.read_index(name);
        }
    }

    fn take_ready(&mut self) {
        let mut ready = self.raw.ready();
        let urgent = ready.must_sync();
        if let Some(state) = ready.hs() {
            self.writes.put_hard_state(HardState {
                term: state.term,
                vote: state.vote,
                commit: state.commit,
            });
        }
        if !ready.snapshot().is_empty() {
            self.take_snapshot(ready.snapshot().clone());
        }
        self.take_entries(&ready.take_entries());
        let is_durable = self.writes.note_ready(ready.number(), urgent);
        let term_is_durable = self.writes.durable().term == self.raw.raft.term;
        for message in ready.take_messages() {
            // A leader may send entries before its own write completes, but only in a durable term. Otherwise a sole
            // voter could crash and lead the same term again with different entries.
            self.send(message, !term_is_durable);
        }
        for message in ready.take_persisted_messages() {
            // Heartbeat replies and ReadIndex requests acknowledge no entries, so they need not
            // wait for the pending write once the term is durable. This keeps reads fast on a slow
            // disk.
            let is_of_read = [MessageType::MsgReadIndex, MessageType::MsgHeartbeatResponse]
                .contains(&message.msg_type);
            self.send(message, !(is_of_read && term_is_durable));
        }
        for state in ready.take_read_states() {
            for id in self.reads.confirmed(&state.request_ctx) {
                self.outputs.push_back(Output::ReadReady { id, index: LogIndex(state.index) });
            }
        }
        let committed = ready.take_committed_entries();
        let number = ready.number();
        self.raw.advance_append_async(ready);
        if is_durable {
            self.raw.on_persist_ready(number);
        }
        self.apply(&committed);
    }

    fn send(&mut self, message: raft::eraftpb::Message, after_persist: bool) {
        let to = NodeId(message.to);
        let Some(mut message) = Message::from_engine(message) else { return };
        let checked = match message.kind {
            MessageKind::Append => Some(message.index),
            kind => kind.is_of_vote().then_some(message.commit),
        };
        let mark = checked.and_then(|index| self.raw.store().mark_at(index));
        message.checksum = mark.and_then(|mark| mark.checksum);
        let message = if after_persist { self.writes.hold(to, message) } else { Some(message) };
        if let Some(message) = message {
            self.send_now(to, message);
        }
    }

    fn send_now(&mut self, to: NodeId, message: Message) {
        self.outputs.push_back(match message.snapshot.as_ref().map(|meta| LogIndex(meta.index)) {
            Some(index) => Output::SendSnapshot { to, index, message },
            None => Output::Send { to, message },
        });
    }

    fn persisted(&mut self, id: WriteId) {
        let (done, free) = self.writes.persisted(id);
        for (to, message) in free {
            // Drops held replies of an earlier term, because they may refer to entries that a later
            // leader has replaced.
            if message.term == 0 || message.term >= self.raw.raft.term {
                self.send_now(to, message);
            }
        }
        if done.ready > 0 {
            self.raw.on_persist_ready(done.ready);
        }
        if let Some(meta) = done.install {
            self.installed(&meta);
        }
        if self.snapshots.checkpoint_after.is_some_and(|write| write <= id) {
            self.snapshots.checkpoint_after = None;
            self.outputs.push_back(Output::Checkpoint);
        }
    }

    /// Emits committed entries that are on this node's disk.
    fn apply(&mut self, entries: &[raft::eraftpb::Entry]) {
        let Some((last, term)) = entries.last().map(|entry| (entry.index, entry.term)) else {
            return;
        };
        for entry in entries {
            self.apply_one(entry);
        }
        self.raw.advance_apply_to(last);
        if self.reported < last {
            self.outputs.push_back(Output::Advance { index: LogIndex(last), term: Term(term) });
            self.reported = last;
        }
    }

    fn apply_one(&mut self, entry: &raft::eraftpb::Entry) {
        let outcome = self.proposals.committed(entry.index, entry.term);
        for id in outcome.lost {
            self.outputs.push_back(Output::Lost { id });
        }
        if entry.get_entry_type() != raft::eraftpb::EntryType::EntryNormal {
            self.change_members(entry, outcome.own);
        } else if !entry.data.is_empty() && entry.index > self.applied {
            self.outputs.push_back(Output::Apply {
                index: LogIndex(entry.index),
                term: Term(entry.term),
                proposal: outcome.own,
                data: entry.data.to_vec(),
            });
            self.reported = entry.index;
        }
        // At start, entries that the tables already contain are processed again, but only for their member changes.
        self.applied = self.applied.max(entry.index);
    }

    fn change_members(&mut self, entry: &raft::eraftpb::Entry, proposal: Option<base::ProposalId>) {
        let changes = crate::wire::changes_of(entry);
        let mut change = raft::eraftpb::ConfChangeV2::default();
        change.set_changes(changes.into_iter().map(conf_change).collect::<Vec<_>>().into());
        // An invalid change fails in the same way on every node, and changes nothing.
        if let Ok(state) = self.raw.apply_conf_change(&change) {
            self.members.insert(entry.index, Members::from_state(&state));
        }
        self.report_members(entry.index, proposal);
    }

    pub(crate) fn report_members(&mut self, index: u64, proposal: Option<base::ProposalId>) {
        let members = self.members().clone();
        self.outputs.push_back(Output::MembersChanged {
            index: LogIndex(index),
            proposal,
            members,
        });
    }

    fn step_down_if_removed(&mut self) {
        if self.is_leader() && !self.members().is_voter(self.settings.id) {
            let term = self.raw.raft.term;
            self.raw.raft.become_follower(term, 0);
            self.pin_election_timeout();
        }
    }

    fn report_leader(&mut self) {
        let raft = &self.raw.raft;
        let leader = (raft.leader_id, raft.term, raft.state == StateRole::Leader);
        if leader != self.leader {
            self.leader = leader;
            if !leader.2 {
                self.clear_transfers();
            }
            self.outputs.push_back(Output::Leader {
                leader: known(leader.0),
                term: Term(leader.1),
                is_self: leader.2,
            });
        }
    }

    pub(crate) fn set_applied(&mut self, index: u64) {
        self.applied = index;
        self.reported = index;
    }

    /// Overwrites the engine's election timeout with a deterministic value, because the engine
    /// draws it from OS randomness. Call this after every engine call that can draw a new timeout,
    /// such as a change of term or role.
    pub(crate) fn pin_election_timeout(&mut self) {
        let raft = &mut self.raw.raft;
        let (_, term, role) = self.timeout_drawn;
        if (raft.term, raft.state) != (term, role) {
            self.timeout_drawn = (self.now.instant, raft.term, raft.state);
        }
        let least = self.settings.election_ticks();
        let at = mix(self.timeout_drawn.0.as_nanos(), self.timeout_drawn.1);
        let draw = mix(mix(self.settings.seed, self.settings.id.0), at);
        raft.set_randomized_election_timeout(least + (draw % least as u64) as usize);
    }
}

pub(crate) fn known(id: u64) -> Option<NodeId> {
    (id != 0).then_some(NodeId(id))
}

/// Mixes two numbers into a pseudorandom one (finalizer of SplitMix64).
fn mix(a: u64, b: u64) -> u64 {
    let mut x = a ^ b.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(32);
    x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ (x >> 31)
}

fn config(settings: &Settings, applied: u64) -> Config {
    Config {
        id: settings.id.0,
        election_tick: settings.election_ticks(),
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
