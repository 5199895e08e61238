//! Applies committed entries to the planes, and answers reads that wait for a read index.

use crate::{
    DiskJob, Halt, Node, Notice, Output, PeerMessage, PeerPayload, Phase, RESTORED_TABLES,
    command::Entry,
    peers::ProposalRefusal,
    planes::{ListedPlane, NodeEvent, each_plane},
    start::{Initialization, SecretsRequest},
};
use base::{
    ConnectionId, Consistency, Duration, Freshness, Instant, LogIndex, NodeId, ProposalId,
    RequestId, Term,
};
use edge::{Reply, Unavailable};
use journal::{Cause, Kind, Subject};
use std::collections::{BTreeMap, VecDeque};

/// Maximum wait of a read for the requested freshness. After that it is answered from the local views and marked stale.
const FRESH_TIMEOUT: Duration = Duration::from_millis(500);

/// Maximum wait of a read on a node that has just started and may lack committed entries. If no
/// leader is known by then, the read is answered from the local state. The wait is shorter than the
/// 3 s after which SDKs give up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum number of reads that wait for a starting node. Further ones are answered "starting".
const READS_EARLY_MAX: usize = 16_384;

/// Id of the read index request that a joining node sends to learn how far it must catch up. Ids of other reads begin
/// at 1.
const JOIN_READ: RequestId = RequestId(0);

/// Log index that a joining node must reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JoinProgress {
    NotRequested,
    Requested,
    Until(LogIndex),
}

/// Waiting reads. Each waits for its read index, and then until the index is applied.
#[derive(Debug, Default)]
pub(crate) struct Reads {
    next: u64,
    /// Waiting reads by the id of their read index request. Ids grow with time.
    waiting: BTreeMap<RequestId, WaitingRead>,
    /// Reads that arrived before the node had caught up, oldest first.
    early: VecDeque<EarlyRead>,
}

#[derive(Debug)]
struct EarlyRead {
    to: ConnectionId,
    id: RequestId,
    level: Consistency,
    deadline: Instant,
}

#[derive(Debug)]
struct WaitingRead {
    to: ConnectionId,
    id: RequestId,
    requested: Instant,
    /// `None` until consensus has replied.
    index: Option<LogIndex>,
}

impl Reads {
    pub(crate) fn deadline(&self) -> Option<Instant> {
        let waiting = self.waiting.first_key_value();
        let waiting = waiting.map(|(_, read)| read.requested.after(FRESH_TIMEOUT));
        let early = self.early.front().map(|read| read.deadline);
        waiting.into_iter().chain(early).min()
    }
}

impl Node {
    pub(crate) fn read(&mut self, to: ConnectionId, id: RequestId, level: Consistency) {
        let needs_index = match level {
            Consistency::Stale => false,
            Consistency::Bounded(_) | Consistency::Session | Consistency::Linearizable => true,
        };
        if needs_index && self.phase == Phase::Joining {
            return self.read_early(to, id, level);
        }
        if !needs_index || self.leader.is_none() {
            return self.answer_read(to, id, Consistency::Stale);
        }
        self.reads.next += 1;
        let key = RequestId(self.reads.next);
        let requested = self.now.instant;
        self.reads.waiting.insert(key, WaitingRead { to, id, requested, index: None });
        self.step_consensus(consensus::Input::ReadIndex { id: key });
    }

    /// Handles a read that arrives before the node has caught up.
    fn read_early(&mut self, to: ConnectionId, id: RequestId, level: Consistency) {
        let now = self.now.instant;
        if self.leaderless_since.is_some_and(|since| now.since(since) >= CATCH_UP_TIMEOUT) {
            self.answer_read(to, id, Consistency::Stale);
        } else if self.reads.early.len() >= READS_EARLY_MAX {
            self.reply(to, id, Reply::Unavailable(Unavailable::Starting));
        } else {
            let deadline = now.after(CATCH_UP_TIMEOUT);
            self.reads.early.push_back(EarlyRead { to, id, level, deadline });
        }
    }

    fn expire_early_reads(&mut self) {
        let now = self.now.instant;
        while self.reads.early.front().is_some_and(|read| read.deadline <= now) {
            let EarlyRead { to, id, .. } = self.reads.early.pop_front().expect("just looked at");
            if self.leader.is_some() {
                self.reply(to, id, Reply::Unavailable(Unavailable::Starting));
            } else {
                self.answer_read(to, id, Consistency::Stale);
            }
        }
    }

    pub(crate) fn expire_reads(&mut self) {
        self.expire_early_reads();
        while let Some(entry) = self.reads.waiting.first_entry() {
            if entry.get().requested.after(FRESH_TIMEOUT) > self.now.instant {
                break;
            }
            let read = entry.remove();
            self.answer_read(read.to, read.id, Consistency::Stale);
        }
    }

    /// Answers the reads whose index is applied.
    fn release_reads(&mut self) {
        let applied = self.applied;
        let due: Vec<RequestId> = self
            .reads
            .waiting
            .iter()
            .filter(|(_, read)| read.index.is_some_and(|index| index <= applied))
            .map(|(&key, _)| key)
            .collect();
        for key in due {
            let read = self.reads.waiting.remove(&key).expect("just listed");
            // The views now contain everything that was committed when the read was requested.
            self.confirmed = self.confirmed.max(Some(read.requested));
            self.answer_read(read.to, read.id, Consistency::Linearizable);
        }
    }

    fn answer_read(&mut self, to: ConnectionId, id: RequestId, level: Consistency) {
        let freshness = Freshness {
            level,
            staleness: match level {
                Consistency::Linearizable => Some(Duration::ZERO),
                Consistency::Stale | Consistency::Bounded(_) | Consistency::Session => {
                    self.confirmed.map(|at| self.now.instant.since(at))
                }
            },
            applied: self.applied,
            served_by: self.id,
        };
        self.reply(to, id, Reply::Fresh(freshness));
    }

    /// Handles the next output of consensus. Returns whether there was one.
    pub(crate) fn pump_engine(&mut self) -> bool {
        let Some(output) = self.consensus.as_mut().and_then(consensus::Consensus::poll) else {
            return false;
        };
        match &mut self.reloading {
            // While the planes reload after a snapshot, hold back the outputs that need their
            // state. All other outputs pass, so that elections and messages continue.
            Some(held) if needs_state(&output) => held.push_back(output),
            Some(_) | None => self.consensus_output(output),
        }
        true
    }

    fn consensus_output(&mut self, output: consensus::Output) {
        match output {
            consensus::Output::Persist { id, write } => {
                self.disk_latency.write_started(id, self.now.instant);
                self.disk(DiskJob::Persist { id, write });
            }
            consensus::Output::Send { to, message } => {
                self.send(to, PeerPayload::Consensus(message));
            }
            consensus::Output::SnapshotWanted { to } => {
                // Flush first, because the snapshot must contain the rows of all applied entries.
                self.flush_tables();
                self.disk(DiskJob::OpenSnapshot { to });
            }
            consensus::Output::SendSnapshot { to, index: through, message } => {
                let message = PeerMessage::unsent(PeerPayload::Consensus(message));
                self.outputs.push_back(Output::SendSnapshot { to, through, message });
            }
            consensus::Output::Restore { index } => self.reload(index),
            consensus::Output::Apply { index, term, proposal, data } => {
                self.apply(index, proposal, &data);
                self.propose_again(term);
            }
            consensus::Output::Advance { index, term } => {
                self.advanced(index);
                self.propose_again(term);
            }
            consensus::Output::Refused { id, why } => self.refused(id, why),
            consensus::Output::Lost { id } => self.not_proposed(id, ProposalRefusal::NotLeader),
            consensus::Output::Unknown { id } => self.outcome_unknown(id),
            consensus::Output::ReadReady { id, index } => self.read_ready(id, index),
            consensus::Output::ReadFailed { id } => self.read_failed(id),
            consensus::Output::Leader { leader, term, is_self } => {
                self.leader_changed(leader, term, is_self);
            }
            consensus::Output::MembersChanged { index: _, proposal: _, members } => {
                let consensus::Members { voters, learners, .. } = members;
                self.planes
                    .membership
                    .step(self.now, membership::Input::Members { voters, learners });
            }
            consensus::Output::Checkpoint => {
                self.flush_tables();
                self.disk(DiskJob::Checkpoint);
            }
            consensus::Output::MessageRefused { from, why } => {
                let why = format!("a Raft message of {from} was rejected: {why:?}");
                self.file(Kind::Refused(why.into()), Subject::Node);
            }
            consensus::Output::LogReplaced { leader, index, applied } => {
                self.log_replaced(leader, index, applied);
            }
            consensus::Output::Halt(reason) => {
                self.halt(Halt::permanent(reason.to_string()));
            }
        }
    }

    /// Reports that the logs of this node and the leader differ where Raft guarantees equality. This node takes the
    /// leader's state, so acknowledged writes may be lost.
    fn log_replaced(&mut self, leader: NodeId, index: LogIndex, applied: LogIndex) {
        let lost = if applied < index {
            "nothing of that was applied here".to_owned()
        } else {
            format!("writes acknowledged through entries {index} to {applied} may be lost")
        };
        let why = format!(
            "the log of this node differs from that of the leader {leader} from entry {index} on; {lost}. A copy of a data directory was started and both copies voted. This node takes the leader's state"
        );
        self.file(Kind::Refused(why.into()), Subject::Node);
    }

    fn leader_changed(&mut self, leader: Option<NodeId>, term: Term, is_self: bool) {
        if let Some(leader) = leader
            && self.last_leader != Some((term, leader))
        {
            let previous = self.last_leader.replace((term, leader)).map(|(_, previous)| previous);
            self.notice(Notice::LeaderChanged { term, leader, previous });
        }
        self.leader = leader;
        self.term = term;
        if leader.is_some() {
            self.leaderless_since = None;
        } else {
            self.leaderless_since.get_or_insert(self.now.instant);
        }
        if is_self {
            self.file(Kind::BecameLeader { term: term.0 }, Subject::Node);
        }
        self.notify_planes(NodeEvent::Leader { leader, is_self });
        self.send_held();
        self.catch_up();
    }

    /// Resets the planes after a snapshot has replaced the state tables, and starts to read the new
    /// tables from disk.
    fn reload(&mut self, index: LogIndex) {
        self.rows.clear();
        self.proposals.snapshot_installed();
        self.applied = index;
        self.rows_flushed = index;
        self.reloading = Some(VecDeque::new());
        let now = self.now;
        each_plane!(P => P::of_mut(self).step(now, P::RESET));
        self.disk(DiskJob::Restore { table: RESTORED_TABLES.start, after: None });
    }

    /// Handles the outputs of consensus that were held back while the planes reloaded.
    pub(crate) fn reloaded(&mut self, mut held: VecDeque<consensus::Output>) {
        self.advanced(self.applied);
        while let Some(output) = held.pop_front() {
            self.consensus_output(output);
            if let Some(held_again) = &mut self.reloading {
                // This output has started to restore another snapshot. The remaining outputs wait for its rows.
                held_again.append(&mut held);
            }
        }
    }

    pub(crate) fn snapshot_opened(&mut self, to: NodeId, through: Option<LogIndex>) {
        self.step_consensus(match through {
            Some(index) => consensus::Input::SnapshotReady { to, index },
            None => consensus::Input::SnapshotSent { to, ok: false },
        });
    }

    fn apply(&mut self, index: LogIndex, proposal: Option<ProposalId>, data: &[u8]) {
        assert!(index > self.applied, "entry {index} applied after {}", self.applied);
        self.cause = Cause::Log(index);
        self.applied = index;
        if let Some(id) = proposal {
            self.forwarded.remove(&id);
        }
        let Entry { origin, command } = match Entry::decode(data) {
            Ok(entry) => entry,
            Err(reason) => return self.halt(Halt::permanent(reason)),
        };
        let reply = self.apply_command(index, command);
        // Publish the views before the reply, so a read after the reply returns the written data.
        self.pump_planes();
        if origin.node == self.id && origin.generation == self.generation {
            // Publish the read status before the reply too, because the client's next read may
            // require that this log index is applied.
            self.publish_read_status();
            match reply {
                Some(reply) => self.settle(origin.proposal, reply),
                // There is no outcome yet, as for a queued lock request. Stop tracking the
                // proposal, because the plane itself replies later.
                None => drop(self.proposals.settle(origin.proposal)),
            }
        }
        self.advanced(index);
    }

    /// Marks all entries up to this index as applied.
    fn advanced(&mut self, index: LogIndex) {
        assert!(index >= self.applied, "the log went back from {} to {index}", self.applied);
        self.applied = index;
        self.notify_planes(NodeEvent::Applied(index));
        self.release_reads();
        self.catch_up();
        self.initialize();
    }

    /// Requests a read index from the leader while this node is joining. The node has caught up once that index is
    /// applied.
    pub(crate) fn catch_up(&mut self) {
        if self.phase == Phase::Joining
            && self.leader.is_some()
            && self.join == JoinProgress::NotRequested
        {
            self.join = JoinProgress::Requested;
            self.step_consensus(consensus::Input::ReadIndex { id: JOIN_READ });
        }
        self.initialize();
    }

    fn read_ready(&mut self, id: RequestId, index: LogIndex) {
        if id == JOIN_READ {
            self.join = JoinProgress::Until(index);
            return self.initialize();
        }
        if let Some(read) = self.reads.waiting.get_mut(&id) {
            read.index = Some(index);
        }
        self.release_reads();
    }

    fn read_failed(&mut self, id: RequestId) {
        if id == JOIN_READ {
            self.join = JoinProgress::NotRequested; // `catch_up` requests it again
        } else if let Some(read) = self.reads.waiting.remove(&id) {
            self.answer_read(read.to, read.id, Consistency::Stale);
        }
    }

    pub(crate) fn settle(&mut self, id: ProposalId, reply: Reply) {
        if let Some(waiter) = self.proposals.settle(id) {
            self.reply(waiter.to, waiter.id, reply);
        }
    }

    fn refused(&mut self, id: ProposalId, why: consensus::Refusal) {
        let why = match why {
            consensus::Refusal::NotLeader { .. } | consensus::Refusal::HandingOver => {
                ProposalRefusal::NotLeader
            }
            consensus::Refusal::LogFull | consensus::Refusal::Busy => ProposalRefusal::Overloaded,
            // No client waits for a membership change, so there is nobody to notify. The cluster
            // plane checks the members again and retries.
            consensus::Refusal::InvalidMembers(_) => return,
            consensus::Refusal::TooLarge | consensus::Refusal::Empty => {
                unreachable!("planes bound their commands below the limit of an entry: {why:?}")
            }
        };
        self.not_proposed(id, why);
    }

    /// Hands the rows of all entries applied since the last call to the disk, in one output.
    pub(crate) fn flush_tables(&mut self) {
        if self.applied > self.rows_flushed {
            self.rows_flushed = self.applied;
            let rows = std::mem::take(&mut self.rows);
            self.disk(DiskJob::Tables { applied: self.applied, rows });
        }
    }

    /// Marks the node as ready once it has caught up and the log contains the initial secrets of the cluster
    /// (`InitialSecrets`). If the secrets are missing and this node leads, requests them from the `host` crate.
    pub(crate) fn initialize(&mut self) {
        if self.phase != Phase::Joining || self.planes.naming.is_restoring() {
            return;
        }
        match self.initialization() {
            Initialization::Waits => {}
            Initialization::NeedSecrets if self.disk_full => {}
            Initialization::NeedSecrets => {
                self.secrets = SecretsRequest::Sent;
                self.outputs.push_back(Output::NeedSecrets);
            }
            Initialization::Done => {
                self.phase = Phase::Ready;
                self.notice(Notice::Ready);
                self.file(Kind::Ready, Subject::Node);
                for EarlyRead { to, id, level, .. } in std::mem::take(&mut self.reads.early) {
                    self.read(to, id, level);
                }
            }
        }
    }
}

/// Whether this output needs the planes to have the complete replicated state.
fn needs_state(output: &consensus::Output) -> bool {
    match output {
        consensus::Output::Apply { .. }
        | consensus::Output::Advance { .. }
        | consensus::Output::Restore { .. }
        | consensus::Output::Checkpoint
        | consensus::Output::SnapshotWanted { .. }
        | consensus::Output::ReadReady { .. } => true,
        consensus::Output::Persist { .. }
        | consensus::Output::Send { .. }
        | consensus::Output::SendSnapshot { .. }
        | consensus::Output::Refused { .. }
        | consensus::Output::Lost { .. }
        | consensus::Output::Unknown { .. }
        | consensus::Output::ReadFailed { .. }
        | consensus::Output::Leader { .. }
        | consensus::Output::MembersChanged { .. }
        | consensus::Output::MessageRefused { .. }
        | consensus::Output::LogReplaced { .. }
        | consensus::Output::Halt(_) => false,
    }
}
