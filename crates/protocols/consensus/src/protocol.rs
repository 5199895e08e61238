//! The interface of an engine, and the handling of inputs and outputs that all engines share.

use crate::{
    Input, Inspection, Message, MessageFault, Output, Refusal,
    content::Content,
    early_election,
    proposals::admit,
    replica::{Leadership, Replica},
    writes::CompletedWrite,
};
use base::{Instant, LogIndex, NodeId, Now, ProposalId, RequestId};

/// Maximum number of missed ticks to catch up at once. Without a limit, a pause of this process
/// would look like a silent leader and trigger an election.
const TICKS_AT_ONCE_MAX: u32 = 2;

/// A consensus protocol. It measures time in ticks, see [`crate::Settings::tick`].
pub(crate) trait Protocol: Send {
    fn replica(&self) -> &Replica;
    fn replica_mut(&mut self) -> &mut Replica;

    fn leadership(&self) -> Leadership;
    /// Index of the snapshot that precedes the log.
    fn log_start(&self) -> u64;
    fn log_bytes(&self) -> usize;
    /// Whether the log of this leader has a change of the members that is not applied yet.
    fn has_pending_change(&self) -> bool;
    /// Whether this node leads as the only member, so that it needs no ticks.
    fn leads_alone(&self) -> bool;
    /// See [`crate::Consensus::behind`].
    fn behind(&self) -> Vec<(NodeId, u64)>;
    fn inspect(&self, from: LogIndex) -> Inspection;
    /// See [`crate::Consensus::check_invariants`]. Raft has none here, because the `raft` crate
    /// asserts its own.
    fn check_invariants(&self) {}

    /// Handles a message. An error means that the message was dropped.
    fn receive(&mut self, from: NodeId, message: Message) -> Result<(), MessageFault>;
    fn tick(&mut self);
    /// See [`Input::ElectionTimeout`].
    fn expire_election_timer(&mut self);
    fn unreachable(&mut self, peer: NodeId);
    /// See [`Input::PeerEnded`]. Only called on a follower of this leader.
    fn leader_ended(&mut self, leader: NodeId);
    fn transfer_leadership(&mut self, to: NodeId);
    /// Compacts the log, at most up to the applied index of a checkpoint.
    fn compact(&mut self, checkpoint: LogIndex);
    fn snapshot_ready(&mut self, to: NodeId, index: LogIndex);
    fn snapshot_sent(&mut self, to: NodeId, ok: bool);
    /// Does the work that results from all inputs since the last call, as one batch. Returns
    /// whether it must be called again even without outputs.
    fn pump(&mut self) -> bool;

    fn persisted(&mut self, write: CompletedWrite) {
        let replica = self.replica_mut();
        for (to, message) in write.messages {
            replica.send(to, message);
        }
        if let Some(index) = write.install {
            replica.installed(index);
        }
    }

    fn is_leader(&self) -> bool {
        self.leadership().leader == Some(self.replica().id())
    }
}

/// See [`crate::Consensus::step`].
pub(crate) fn step(engine: &mut dyn Protocol, now: Now, input: Input) {
    let replica = engine.replica_mut();
    replica.now = now;
    if replica.is_halted {
        return;
    }
    match input {
        Input::Propose { id, data } => propose(engine, id, Content::Data(data)),
        Input::ChangeMembers { id, changes } => propose(engine, id, Content::Members(changes)),
        Input::ReadIndex { id } => read(engine, id),
        Input::Message { from, .. } if from == replica.id() => {
            replica
                .refuse_message(from, MessageFault::Invalid("its sender has the id of this node"));
        }
        Input::Message { from, message } => receive(engine, from, message),
        Input::PersistCommit => replica.writes.flush(),
        Input::Persisted(id) => {
            let write = replica.writes.persisted(id);
            engine.persisted(write);
            engine.replica_mut().write_completed(id);
        }
        Input::Checkpointed { applied } => compact(engine, applied),
        Input::Compact { through } => {
            engine.replica_mut().expire_entries(through);
            compact(engine, through);
        }
        Input::SnapshotReady { to, index } => engine.snapshot_ready(to, index),
        Input::SnapshotSent { to, ok } => engine.snapshot_sent(to, ok),
        Input::Unreachable { peer } => engine.unreachable(peer),
        Input::PeerEnded { peer } => {
            if engine.leadership().leader == Some(peer) && !engine.is_leader() {
                engine.leader_ended(peer);
            }
        }
        Input::TransferLeader { to } => {
            if engine.is_leader() {
                engine.transfer_leadership(to);
            }
        }
        Input::ElectionTimeout => engine.expire_election_timer(),
        Input::Wake => wake(engine),
    }
}

/// See [`crate::Consensus::poll`].
pub(crate) fn poll(engine: &mut dyn Protocol) -> Option<Output> {
    loop {
        let replica = engine.replica_mut();
        if let Some(output) = replica.outputs.pop_front() {
            return Some(output);
        }
        if replica.is_halted || !pump(engine) {
            return None;
        }
    }
}

/// See [`crate::Consensus::deadline`].
pub(crate) fn deadline(engine: &dyn Protocol) -> Option<Instant> {
    let replica = engine.replica();
    let tick = (!engine.leads_alone()).then_some(replica.next_tick);
    tick.into_iter().chain(replica.reads.deadline()).min().filter(|_| !replica.is_halted)
}

/// Returns false if there was no work.
fn pump(engine: &mut dyn Protocol) -> bool {
    let me = engine.replica().id();
    while let Some(message) = engine.replica_mut().loopback.pop_front() {
        receive(engine, me, message);
    }
    // A sole voter keeps its proposals, because it leads after its pending disk writes.
    if !engine.is_leader() && !engine.replica().is_sole_voter() {
        let leader = engine.leadership().leader;
        engine.replica_mut().refuse_queued(Refusal::NotLeader { leader });
    }
    let has_more = engine.pump();
    let (leadership, start, log_bytes) =
        (engine.leadership(), engine.log_start(), engine.log_bytes());
    let replica = engine.replica_mut();
    replica.request_checkpoint(start, log_bytes);
    replica.report_leadership(leadership);
    replica.outputs.extend(replica.writes.start());
    has_more || !replica.outputs.is_empty() || !replica.loopback.is_empty()
}

fn compact(engine: &mut dyn Protocol, checkpoint: LogIndex) {
    engine.compact(checkpoint);
    let log_bytes = engine.log_bytes();
    engine.replica_mut().checkpoint_completed(log_bytes);
}

fn receive(engine: &mut dyn Protocol, from: NodeId, message: Message) {
    if let Err(why) = engine.receive(from, message) {
        engine.replica_mut().refuse_message(from, why);
    }
}

fn propose(engine: &mut dyn Protocol, id: ProposalId, content: Content) {
    match admit(engine, &content) {
        Ok(()) => engine.replica_mut().proposals.enqueue(id, content),
        Err(why) => engine.replica_mut().outputs.push_back(Output::Refused { id, why }),
    }
}

fn read(engine: &mut dyn Protocol, id: RequestId) {
    let has_leader = engine.leadership().leader.is_some();
    let replica = engine.replica_mut();
    let deadline = replica.now.instant.after(replica.settings.read_timeout);
    if !has_leader && !replica.is_sole_voter() || !replica.reads.add(id, deadline) {
        replica.outputs.push_back(Output::ReadFailed { id });
    }
}

fn wake(engine: &mut dyn Protocol) {
    let (now, tick) = (engine.replica().now.instant, engine.replica().settings.tick());
    for _ in 0..TICKS_AT_ONCE_MAX {
        if engine.replica().next_tick > now {
            break;
        }
        engine.tick();
        early_election::tick(engine);
        let replica = engine.replica_mut();
        replica.next_tick = replica.next_tick.after(tick);
    }
    let replica = engine.replica_mut();
    if replica.next_tick <= now {
        replica.next_tick = now.after(tick);
    }
    let expired = replica.reads.expired(now).into_iter();
    replica.outputs.extend(expired.map(|id| Output::ReadFailed { id }));
}
