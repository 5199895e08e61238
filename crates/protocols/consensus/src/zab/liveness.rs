//! Heartbeats, timeouts and reads.

use super::{
    FollowerPhase, LeaderPhase, Message, PeerPhase, State, Zab,
    message::{Heartbeat, Packet},
};
use crate::{
    protocol::Protocol,
    settings::{TICKS_PER_HEARTBEAT, backed_off},
};
use base::NodeId;

/// A leader gives up if its discovery takes this many election timeouts; ZooKeeper's `initLimit`.
const DISCOVERY_TIMEOUTS_MAX: usize = 5;

/// A follower receives `SNAP` only after it has stored all rows, which can take long, and it may
/// drop a snapshot in silence. So the leader waits for a limited time, and doubles the limit after
/// each loss, at most this often.
const SNAP_DOUBLINGS_MAX: u32 = 8;

/// The follower.
impl Zab {
    pub(super) fn tick_follower(&mut self) {
        let State::Following(follower) = &mut self.state else { return };
        follower.silence += 1;
        follower.ticks += 1;
        if follower.silence >= self.replica.settings.election_ticks() {
            return self.look();
        }
        // The winner of the election may not have been ready for the first attempt.
        if follower.phase == FollowerPhase::FollowerInfo && self.replica.writes.is_durable() {
            let packet = Packet::FollowerInfo { accepted_epoch: self.accepted_epoch };
            let message = Message::Session { id: follower.session.id, number: 0, packet };
            self.replica.send(follower.leader, message);
        }
        // Packets that wait for the disk are not overdue.
        if follower.phase > FollowerPhase::FollowerInfo
            && follower.ticks.is_multiple_of(TICKS_PER_HEARTBEAT)
            && self.replica.writes.is_durable()
            && let Some(ping) = follower.session.ping()
        {
            self.replica.send(follower.leader, ping);
        }
    }

    pub(super) fn on_heartbeat(&mut self, from: NodeId, heartbeat: Heartbeat) {
        match &mut self.state {
            State::Following(it) if it.leader == from && it.session.id == heartbeat.session => {
                it.silence = 0;
                it.session.delivered = heartbeat.received;
                let reply = Heartbeat { received: it.session.received, ..heartbeat };
                self.replica.send(from, Message::HeartbeatReply(reply));
            }
            _ => self.replica.send(from, Message::Close { id: heartbeat.session }),
        }
    }
}

/// The leader.
impl Zab {
    pub(super) fn tick_leader(&mut self) {
        let electorate = self.electorate();
        let State::Leading(leader) = &mut self.state else { return };
        let settings = &self.replica.settings;
        let is_heartbeat_due = leader.heartbeats.tick();
        let ticks = leader.heartbeats.ticks();
        let limit = DISCOVERY_TIMEOUTS_MAX * settings.election_ticks();
        let is_stuck = leader.phase < LeaderPhase::Synchronization
            && ticks >= backed_off(limit, self.failed_discoveries);
        self.failed_discoveries += u64::from(is_stuck);
        if is_stuck || leader.heartbeats.has_lost_quorum(settings, &electorate) {
            return self.look();
        }
        leader.transfer.take_if(|(_, until)| *until <= ticks);
        if is_heartbeat_due {
            self.check_sessions();
            self.send_heartbeats();
        }
    }

    /// Ends the sessions of former members and of failed snapshots, looks for lost packets, and
    /// invites absent members.
    fn check_sessions(&mut self) {
        let followers = self.followers();
        let State::Leading(leader) = &mut self.state else { return };
        let mut ended = Vec::new();
        for (to, peer) in &mut leader.peers {
            let awaits_snapshot = matches!(peer.phase, PeerPhase::SnapshotWanted | PeerPhase::Snap);
            let mut is_lost = awaits_snapshot && !self.log.is_transferring(*to);
            if peer.phase == PeerPhase::Snap && is_lost {
                let losses = leader.lost_snapshots.entry(*to).or_default();
                peer.snap_ticks += TICKS_PER_HEARTBEAT;
                let limit = self.replica.settings.election_ticks() << (*losses + 1);
                is_lost = !peer.session.is_delivered() && peer.snap_ticks >= limit;
                *losses = (*losses + u32::from(is_lost)).min(SNAP_DOUBLINGS_MAX);
            } else if peer.phase >= PeerPhase::Diff {
                leader.lost_snapshots.remove(to);
            }
            if !followers.contains(to) || is_lost {
                ended.push(*to);
            } else if !awaits_snapshot && let Some(ping) = peer.session.ping() {
                self.replica.send(*to, ping);
            }
        }
        ended.into_iter().for_each(|node| self.end_session(node));
        followers.into_iter().for_each(|node| self.invite(node));
    }

    fn send_heartbeats(&mut self) {
        let State::Leading(leader) = &mut self.state else { return };
        let number = leader.heartbeats.next_number();
        for (to, peer) in &leader.peers {
            let heartbeat = Heartbeat {
                session: peer.session.id,
                epoch: self.accepted_epoch,
                number,
                received: peer.session.received,
            };
            self.replica.send(*to, Message::Heartbeat(heartbeat));
        }
    }

    /// A node in a session has promised no later epoch, so its reply confirms reads.
    pub(super) fn on_heartbeat_reply(&mut self, from: NodeId, reply: Heartbeat) {
        if let State::Leading(leader) = &mut self.state
            && let Some(peer) =
                leader.peers.get_mut(&from).filter(|it| it.session.id == reply.session)
        {
            peer.session.delivered = reply.received;
            // After a restart of this node, a late `FOLLOWERINFO` can open an old session again,
            // whose late replies must confirm nothing.
            let number = if reply.epoch == self.accepted_epoch { reply.number } else { 0 };
            leader.heartbeats.answer(from, number);
        }
    }

    /// Sends this node's read rounds to the leader. As the leader, confirms the rounds of all
    /// nodes. Its commit index covers all earlier epochs from the start of the broadcast on.
    pub(super) fn serve_reads(&mut self) {
        let leadership = self.leadership();
        if let (Some(name), Some(leader)) =
            (self.replica.start_reads(leadership), leadership.leader)
        {
            self.replica.send(leader, Message::ReadIndex { name });
        }
        if !self.is_leader() {
            return;
        }
        let (me, electorate) = (self.replica.id(), self.electorate());
        let State::Leading(leader) = &mut self.state else { return };
        let needs_heartbeat = leader.heartbeats.start_reads(self.log.commit());
        while let Some((round, index)) = leader.heartbeats.confirmed_read(me, &electorate) {
            self.replica.send(round.from, Message::ReadIndexReply { name: round.name, index });
        }
        if needs_heartbeat {
            self.send_heartbeats();
        }
    }
}
