//! ZAB, ZooKeeper's atomic broadcast, as ZooKeeper runs it ("Zab 1.0"; the paper is Junqueira, Reed
//! and Serafini, 2011).
//!
//! A leader passes through four phases, and so does each follower that connects to it, even much
//! later:
//!
//! | file | phase | messages |
//! |---|---|---|
//! | `election.rs` | fast leader election: finds the node with the newest history; has no part in safety | notifications |
//! | `discovery.rs` | a majority promises a new epoch | `FOLLOWERINFO`, `LEADERINFO`, `ACKEPOCH` |
//! | `synchronization.rs` | a majority takes over the leader's history | `DIFF`, `TRUNC`, `SNAP`, `NEWLEADER`, `UPTODATE` |
//! | `broadcast.rs` | the leader proposes, and commits in order | `PROPOSAL`, `ACK`, `COMMIT` |
//!
//! The last three phases need an ordered *session* (`session.rs`). After a lost message, the
//! session ends, and the follower returns to the election.
//!
//! # Invariants
//!
//! 1. `accepted_epoch` never decreases, and is durable before a node acts on it. A node promises
//!    each epoch once, so at most one leader finishes the discovery of an epoch.
//! 2. That leader's history is at least as new as the history of each node in a majority, by
//!    `current_epoch` and then by the last zxid. So it contains every committed entry.
//! 3. `current_epoch` becomes durable together with the initial history of that epoch, never before
//!    it.
//! 4. A leader commits and proposes nothing until a majority has its initial history and its epoch
//!    on disk.
//! 5. A leader sends its log in order, and a follower appends only the next entry. So equal zxids
//!    imply equal prefixes.
//! 6. An entry is committed once it is durable on a majority whose `current_epoch` is the leader's.
//!
//! `invariants.rs` asserts what they imply for the state of one node.
//!
//! # Additions to ZooKeeper's protocol
//!
//! * Each entry has a log index beside its zxid, and both halves of a zxid have 64 bits. A new
//!   leader proposes a no-op.
//! * Heartbeats travel outside the session, so that a long proposal cannot delay them. They also
//!   confirm linearizable reads (`heartbeats.rs`). ZooKeeper reads locally.
//! * A leader can transfer its leadership, and invites the members that have no session
//!   (`election.rs`).
//! * Until a change of the members is committed, every decision needs majorities of the old and of
//!   the new voters (after Shraer et al., 2012).
//! * A node halts if its log is shorter than what it has acknowledged to the current leader.

mod broadcast;
mod discovery;
mod election;
mod fields;
mod history;
mod inspect;
mod invariants;
mod liveness;
mod message;
mod session;
mod synchronization;

pub(crate) use history::HardState;
pub(crate) use message::Message;

use crate::{
    Error, Inspection, MessageFault, Settings,
    heartbeats::{Heartbeats, ReadRound},
    log::{Log, records},
    message::{Body, OTHER_ENGINE},
    protocol::Protocol,
    replica::{Leadership, Replica, mix},
    window::Window,
};
use base::{LogIndex, NodeId, Now, RecoveredLog};
use election::Election;
use history::{Position, Zxid};
use session::{OpenedSessions, Session};
use std::collections::{BTreeMap, BTreeSet};

type Epoch = u64;

#[derive(Clone, Debug)]
pub(crate) struct Zab {
    replica: Replica,
    /// The history.
    log: Log<Zxid>,
    /// Newest epoch that this node has promised.
    accepted_epoch: Epoch,
    /// Newest epoch whose initial history this node has.
    current_epoch: Epoch,
    /// Number of the newest election in which this node has taken part. Not durable.
    round: u64,
    /// Id of the newest session that this node has opened.
    last_session: u64,
    /// Outlives a leadership, because a follower's packets can.
    opened_sessions: OpenedSessions,
    /// Number of discoveries that this node has given up since it last knew a leader.
    failed_discoveries: u64,
    state: State,
}

#[derive(Clone, Debug)]
enum State {
    Looking(Election),
    Following(Follower),
    Leading(Leader),
}

#[derive(Clone, Debug)]
struct Follower {
    leader: NodeId,
    session: Session,
    phase: FollowerPhase,
    /// Ticks since the session began.
    ticks: usize,
    /// Ticks since the last message of the leader.
    silence: usize,
}

/// Named after the packet that begins the phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum FollowerPhase {
    FollowerInfo,
    AckEpoch,
    /// The log is a prefix of the leader's.
    Diff,
    NewLeader,
    UpToDate,
}

#[derive(Clone, Debug)]
struct Leader {
    phase: LeaderPhase,
    /// Last index of the initial history.
    initial_end: u64,
    /// The nodes that have promised the new epoch to this leader.
    promises: BTreeSet<NodeId>,
    /// The connected followers. ZooKeeper calls them *learners*, with or without a vote.
    peers: BTreeMap<NodeId, Peer>,
    /// Last index that each node has acknowledged in this epoch, in any session.
    acknowledged: BTreeMap<NodeId, u64>,
    heartbeats: Heartbeats,
    /// Number of snapshots in a row that each node has not received in time.
    lost_snapshots: BTreeMap<NodeId, u32>,
    /// Designated next leader, and the tick at which the transfer is given up.
    transfer: Option<(NodeId, usize)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum LeaderPhase {
    /// Waits for `FOLLOWERINFO` of a majority.
    Connection,
    /// Has chosen its epoch, and waits for `ACKEPOCH` of a majority.
    Discovery,
    /// Waits until a majority has acknowledged `NEWLEADER`.
    Synchronization,
    Broadcast,
}

/// A leader's view of one follower; ZooKeeper's `LearnerHandler`.
#[derive(Clone, Debug)]
struct Peer {
    session: Session,
    phase: PeerPhase,
    window: Window,
    /// Commit index in the newest packet to the follower.
    commit: u64,
    /// Ticks for which `SNAP` is sent, but not received.
    snap_ticks: usize,
}

/// Named after the packet that begins the phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum PeerPhase {
    /// With the follower's accepted epoch.
    FollowerInfo(Epoch),
    LeaderInfo,
    /// With the follower's last entry.
    AckEpoch(Position),
    /// The snapshot is being opened.
    SnapshotWanted,
    Snap,
    Diff,
    NewLeader,
    AckNewLeader,
    UpToDate,
}

impl Zab {
    pub(crate) fn recover(settings: Settings, now: Now, log: RecoveredLog) -> Result<Self, Error> {
        let (replica, log, state) = records::recover::<HardState>(settings, now, log)?;
        let mut node = Self {
            accepted_epoch: state.accepted_epoch,
            current_epoch: state.current_epoch,
            round: 1,
            // Two nodes that swap their roles must not use the same ids.
            last_session: mix(replica.generation, replica.id().0),
            opened_sessions: OpenedSessions::default(),
            failed_discoveries: 0,
            state: State::Looking(Election::default()),
            replica,
            log,
        };
        node.apply();
        Ok(node)
    }

    fn handle(&mut self, from: NodeId, message: Message) -> Result<(), MessageFault> {
        match message {
            Message::Looking(notification) => self.on_notification(from, notification),
            Message::Leading { round } => self.on_invitation(from, round),
            Message::Session { id, number, packet } => {
                return self.on_packet(from, id, number, packet);
            }
            Message::Close { id } => self.on_close(from, id),
            Message::Heartbeat(heartbeat) => self.on_heartbeat(from, heartbeat),
            Message::HeartbeatReply(reply) => self.on_heartbeat_reply(from, reply),
            Message::ReadIndex { name } => {
                if let State::Leading(leader) = &mut self.state {
                    leader.heartbeats.add_read(ReadRound { from, name });
                }
            }
            Message::ReadIndexReply { name, index } => self.replica.confirm_reads(&name, index),
        }
        Ok(())
    }

    fn apply(&mut self) -> bool {
        self.log.apply(&mut self.replica, |_, _| true)
    }
}

impl Protocol for Zab {
    fn replica(&self) -> &Replica {
        &self.replica
    }

    fn replica_mut(&mut self) -> &mut Replica {
        &mut self.replica
    }

    fn leadership(&self) -> Leadership {
        let leader = match &self.state {
            State::Following(it) if it.phase == FollowerPhase::UpToDate => Some(it.leader),
            State::Leading(it) if it.phase == LeaderPhase::Broadcast => Some(self.replica.id()),
            State::Looking(_) | State::Following(_) | State::Leading(_) => None,
        };
        Leadership { leader, term: self.accepted_epoch }
    }

    fn log_start(&self) -> u64 {
        self.log.start().index
    }

    fn log_bytes(&self) -> usize {
        self.log.bytes()
    }

    fn has_pending_change(&self) -> bool {
        self.log.pending_changes().next().is_some()
    }

    fn leads_alone(&self) -> bool {
        let is_alone = self.replica.members().is_alone(self.replica.id());
        is_alone && self.is_leader() && !self.has_pending_change()
    }

    fn behind(&self) -> Vec<(NodeId, u64)> {
        let State::Leading(leader) = &self.state else {
            return vec![(self.replica.id(), self.log.commit() - self.log.applied())];
        };
        let lacks = |node: NodeId| {
            let own = (node == self.replica.id()).then(|| self.log.durable(&self.replica));
            let acknowledged = leader.acknowledged.get(&node).copied().filter(|index| *index > 0);
            Some((node, self.log.last() - own.or(acknowledged)?))
        };
        self.replica.members().all().into_iter().filter_map(lacks).collect()
    }

    fn inspect(&self, from: LogIndex) -> Inspection {
        self.inspection(from)
    }

    fn check_invariants(&self) {
        self.log.check_invariants();
        self.check_history();
        self.check_role();
    }

    fn receive(&mut self, from: NodeId, message: crate::Message) -> Result<(), MessageFault> {
        let Body::Zab(message) = message.0 else { return Err(OTHER_ENGINE) };
        message.check().map_err(MessageFault::Invalid)?;
        self.handle(from, message)
    }

    fn tick(&mut self) {
        self.log.tick_transfers();
        match self.state {
            State::Looking(_) => self.tick_election(),
            State::Following(_) => self.tick_follower(),
            State::Leading(_) => self.tick_leader(),
        }
    }

    fn expire_election_timer(&mut self) {
        if matches!(self.state, State::Following(_)) {
            self.look();
        }
    }

    /// As in ZooKeeper, a closed connection to the leader starts an election at once.
    fn unreachable(&mut self, peer: NodeId) {
        self.end_session(peer);
    }

    /// The closed connection has already started an election.
    fn leader_ended(&mut self, _leader: NodeId) {}

    fn transfer_leadership(&mut self, to: NodeId) {
        let is_other_voter = to != self.replica.id() && self.replica.members().is_voter(to);
        if let (State::Leading(leader), true) = (&mut self.state, is_other_voter) {
            let until = leader.heartbeats.ticks() + self.replica.settings.election_ticks();
            leader.transfer = Some((to, until));
        }
    }

    fn compact(&mut self, checkpoint: LogIndex) {
        self.log.compact(&mut self.replica, checkpoint);
    }

    fn snapshot_ready(&mut self, to: NodeId, index: LogIndex) {
        self.send_snap(to, index);
    }

    fn snapshot_sent(&mut self, to: NodeId, ok: bool) {
        self.log.snapshot_sent(&self.replica, to, ok);
        let State::Leading(leader) = &self.state else { return };
        if !ok && leader.peers.get(&to).is_some_and(|peer| peer.phase == PeerPhase::Snap) {
            self.end_session(to);
        }
    }

    fn pump(&mut self) -> bool {
        self.advance_election();
        self.advance_discovery();
        self.advance_synchronization();
        self.propose_queued();
        let has_committed = self.advance_commit();
        self.send_history();
        self.hand_over();
        let has_applied = self.apply();
        self.serve_reads();
        has_committed || has_applied
    }
}
