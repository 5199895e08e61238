//! Queue of notices for the server log. A notice is either emitted by the node, or reports a change
//! of another cluster member.

use crate::{
    Signal,
    mutex::{Mutex, lock},
};
use base::NodeId;
use membership::{Member, Role, State, View};
use node::{MemberNotice, Notice};
use std::collections::VecDeque;

/// Maximum number of notices that wait for the log. Further ones are dropped.
const NOTICES_MAX: usize = 256;

/// Notices for operators that have not been fetched yet.
#[derive(Default)]
pub struct Notices {
    waiting: Mutex<VecDeque<Notice>>,
    /// Raised when there is a notice.
    pub signal: Signal,
}

impl Notices {
    pub(crate) fn push(&self, notice: Notice) {
        let mut notices = lock(&self.waiting);
        if notices.len() < NOTICES_MAX {
            notices.push_back(notice);
            drop(notices);
            self.signal.raise();
        }
    }

    /// Takes the notices for the log, oldest first.
    pub fn take(&self) -> Vec<Notice> {
        lock(&self.waiting).drain(..).collect()
    }

    /// Creates notices from the differences between two views of the cluster.
    pub(crate) fn push_member_changes(&self, before: &View, now: &View, has_caught_up: bool) {
        for (member, change) in changes(before, now) {
            if has_caught_up || !is_replicated(&change) {
                self.push(Notice::MemberChanged { member, change });
            }
        }
    }
}

/// Changes of other members between two cluster views. If `before` has no voters yet, the node is
/// still starting, and the new members are not reported as joined.
fn changes(before: &View, now: &View) -> Vec<(NodeId, MemberNotice)> {
    let knew_voters = before.members.iter().any(|member| member.role == Role::Voter);
    let mut changes = Vec::new();
    for member in now.members.iter().filter(|member| !member.is_self) {
        let was = before.members.iter().find(|was| was.node == member.node);
        let was_role = was.map_or(Role::None, |was| was.role);
        match (was_role, member.role) {
            (Role::None, Role::Voter | Role::Learner) if knew_voters => {
                changes.push((member.node, MemberNotice::Joined));
            }
            (Role::Learner, Role::Voter) => changes.push((member.node, MemberNotice::Promoted)),
            _ => {}
        }
        let heard_before = was.filter(|was| was.peer.is_some() && was.state != member.state);
        changes.extend(heard_before.map(|_| (member.node, seen(member.state))));
    }
    let removed = now.removed.difference(&before.removed);
    changes.extend(removed.map(|node| (*node, removal(*node, before, now))));
    changes
}

/// Whether the change comes from the Raft log. A starting node replays the log, so it sees old
/// changes again.
fn is_replicated(change: &MemberNotice) -> bool {
    match change {
        MemberNotice::Joined
        | MemberNotice::Promoted
        | MemberNotice::Removed
        | MemberNotice::Replaced(_) => true,
        MemberNotice::Alive | MemberNotice::Suspected | MemberNotice::Down | MemberNotice::Left => {
            false
        }
    }
}

fn seen(state: State) -> MemberNotice {
    match state {
        State::Alive => MemberNotice::Alive,
        State::Suspect => MemberNotice::Suspected,
        State::Down => MemberNotice::Down,
        State::Left => MemberNotice::Left,
    }
}

fn removal(node: NodeId, before: &View, now: &View) -> MemberNotice {
    let address =
        before.members.iter().find(|was| was.node == node).and_then(|was| was.peer.as_ref());
    let has_address = |other: &&Member| address.is_some() && other.peer.as_ref() == address;
    let successor = now.members.iter().find(has_address);
    successor.map_or(MemberNotice::Removed, |other| MemberNotice::Replaced(other.node))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::links::tests::net::Net;
    use membership::{Address, Introduction};

    fn member(node: u64, state: State, role: Role) -> Member {
        Member {
            node: NodeId(node),
            peer: Some(Address::new(&format!("10.0.0.{node}:7848")).expect("an address")),
            api: None,
            generation: None,
            started_ms: None,
            version: None,
            state,
            role,
            is_self: node == 1,
            is_leader: false,
            is_linked: true,
            unreachable: Vec::new(),
            stalled: Vec::new(),
            never_votes: false,
            announcement: Vec::new(),
        }
    }

    fn view(members: Vec<Member>, removed: &[u64]) -> View {
        let address = Address::new("10.0.0.1:7848").expect("an address");
        View {
            me: Introduction {
                node: NodeId(1),
                generation: base::HybridTime(1),
                cluster: None,
                address,
                protocols: membership::PROTOCOLS,
                engine: base::Engine::Raft,
            },
            formation: membership::Formation::Fresh,
            members,
            secret: None,
            tokens: [].into(),
            removed: removed.iter().copied().map(NodeId).collect(),
            duplicates: [].into(),
            strangers: [].into(),
            ignored_seeds: Vec::new(),
            lacks_seeds: false,
            founding: membership::Founding::default(),
            finding: None,
            peers: Vec::new(),
            protocol: 0,
            cache: None,
            with_stores: Default::default(),
            preferred_successors: Default::default(),
            is_joint: false,
            names: membership::Names::default(),
        }
    }

    #[test]
    fn member_changes_create_notices() {
        let own = || member(1, State::Alive, Role::Voter);
        let two = |state| vec![own(), member(2, state, Role::Voter)];
        let steps = [
            (view(two(State::Alive), &[]), vec![(2, MemberNotice::Joined)]),
            (view(two(State::Suspect), &[]), vec![(2, MemberNotice::Suspected)]),
            (view(two(State::Down), &[]), vec![(2, MemberNotice::Down)]),
            (view(two(State::Alive), &[]), vec![(2, MemberNotice::Alive)]),
            (view(two(State::Left), &[]), vec![(2, MemberNotice::Left)]),
            (view(vec![own()], &[2]), vec![(2, MemberNotice::Removed)]),
        ];
        let mut before = view(vec![own()], &[]);
        for (now, expected) in steps {
            let expected: Vec<_> =
                expected.into_iter().map(|(node, it)| (NodeId(node), it)).collect();
            assert_eq!(changes(&before, &now), expected);
            before = now;
        }
    }

    #[test]
    fn full_disk_creates_notice_and_so_does_free_space() {
        let mut net = Net::new(1, crate::LOG_BYTES_MAX);
        net.run_until_ready();
        net.machines[0].disk.fill();
        net.try_publish(0, "a", "1");
        let noticed = |net: &Net, expected| net.host(0).notices.take().contains(&expected);
        net.run_until("a notice that the disk is full", |net| noticed(net, Notice::DiskFull));
        net.machines[0].disk.free();
        net.run_until("a notice that the disk has space", |net| noticed(net, Notice::DiskFree));
    }

    #[test]
    fn first_members_create_no_notices() {
        let own = member(1, State::Alive, Role::None);
        let unheard = Member { peer: None, ..member(2, State::Down, Role::Voter) };
        let members = vec![member(1, State::Alive, Role::Voter), unheard];
        let steps = [
            view(vec![own], &[]),
            view(members, &[]),
            view(
                vec![member(1, State::Alive, Role::Voter), member(2, State::Alive, Role::Voter)],
                &[],
            ),
        ];
        for pair in steps.windows(2) {
            assert_eq!(changes(&pair[0], &pair[1]), []);
        }
    }

    #[test]
    fn replacement_notice_names_the_successor() {
        let own = || member(1, State::Alive, Role::Voter);
        let before = view(vec![own(), member(2, State::Down, Role::Voter)], &[]);
        let successor = Member { node: NodeId(3), ..member(2, State::Alive, Role::Voter) };
        let found = changes(&before, &view(vec![own(), successor], &[2]));
        assert!(found.contains(&(NodeId(2), MemberNotice::Replaced(NodeId(3)))), "{found:?}");
    }
}
