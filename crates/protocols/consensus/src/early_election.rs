//! An early election, after the leader's process has ended ([`crate::Input::PeerEnded`]).
//!
//! A follower with this hint forgets its leader, so it grants pre-votes. It tells nobody: the other
//! followers still reject pre-votes until they have the hint themselves, or their timeout passes.
//! So a wrong hint at a minority deposes no leader, and the next heartbeat corrects it. Safety
//! never depends on the timeout, because a majority confirms every read.
//!
//! All followers get the hint at about the same time. If they all campaigned then, they would split
//! the vote. So they take turns, in the order of their ids. A turn fails if the node's log is too
//! old, or if the others have no hint yet.

use crate::protocol::Protocol;
use base::NodeId;

/// Ticks before the first turn, in which the other followers get their hints.
const FIRST_TURN_TICKS: usize = 1;
/// Ticks from one turn to the next: the time for a pre-vote, an fsync and the request for votes.
const TURN_TICKS: usize = 2;
/// Number of turns of each voter. Afterwards only the election timeout is left.
const ROUNDS: usize = 3;

/// The remaining turns of this node.
#[derive(Clone, Debug)]
pub(crate) struct EarlyElection {
    /// Term of the ended leader.
    term: u64,
    /// Ticks until the next turn; at least 1.
    ticks_left: usize,
    round_ticks: usize,
    rounds_left: usize,
}

/// Plans the turns of a node that has just forgotten its leader. A learner gets none.
pub(crate) fn begin(engine: &mut dyn Protocol, leader: NodeId) {
    let term = engine.leadership().term;
    let replica = engine.replica_mut();
    if !replica.members().is_voter(replica.id()) {
        return;
    }
    let successors = replica.members().voters.iter().filter(|voter| **voter != leader);
    let rank = successors.clone().filter(|voter| **voter < replica.id()).count();
    let round_ticks = successors.count() * TURN_TICKS;
    let ticks_left = FIRST_TURN_TICKS + rank * TURN_TICKS;
    replica.early_election =
        Some(EarlyElection { term, ticks_left, round_ticks, rounds_left: ROUNDS });
    // All followers now tick in step, which keeps their turns apart.
    replica.next_tick = replica.now.instant.after(replica.settings.tick());
}

/// Starts a pre-vote if it is this node's turn. The turns end when there is a leader or a
/// candidate.
pub(crate) fn tick(engine: &mut dyn Protocol) {
    let Some(mut early_election) = engine.replica_mut().early_election.take() else { return };
    let leadership = engine.leadership();
    if leadership.leader.is_some() || leadership.term != early_election.term {
        return;
    }
    early_election.ticks_left -= 1;
    if early_election.ticks_left == 0 {
        early_election.ticks_left = early_election.round_ticks;
        early_election.rounds_left -= 1;
        engine.expire_election_timer();
    }
    engine.replica_mut().early_election = Some(early_election).filter(|it| it.rounds_left > 0);
}
