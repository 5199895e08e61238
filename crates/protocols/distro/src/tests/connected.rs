//! Records of clients that are connected to one node: other nodes cannot delete them while that
//! node is running.

use crate::*;
use base::Duration;

/// A client, identified by the id of the node that it is connected to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ClientOf(u64);

impl Key for ClientOf {
    fn bytes(&self, sink: &mut dyn FnMut(&[u8])) {
        sink(&self.0.to_le_bytes());
    }

    fn connected_node(&self) -> Option<NodeId> {
        Some(NodeId(self.0))
    }
}

type Core = Distro<ClientOf, &'static str>;

const KEY: ClientOf = ClientOf(1);

fn core(now: Now, id: u64) -> Core {
    let mut core = Distro::new(now, NodeId(id), HybridClock::default());
    for other in [1, 2].into_iter().filter(|other| *other != id) {
        core.step(now, Input::OwnerAlive { owner: NodeId(other), generation: HybridTime(0) });
    }
    core
}

/// Sends the state of the record from one node to another.
fn send_state(core: &mut Core, now: Now, from: &Core) {
    let record = from.state(&KEY).expect("it was known once");
    core.step(now, Input::Merge { from: from.node, record });
}

/// The first node owns the record. The second one cannot reach it, treats the record as an orphan
/// and deletes it.
fn deleted_by_mistake() -> (Now, Core, Core) {
    let now = Now::START.after(Duration::from_secs(1000));
    let (mut owner, mut other) = (core(now, 1), core(now, 2));
    owner.step(now, Input::Write { key: KEY, value: "value" });
    send_state(&mut other, now, &owner);
    let now = now.after(Duration::from_secs(10));
    other.step(now, Input::OwnerGone { owner: NodeId(1), last_seen: now.instant });
    other.step(now, Input::Delete { key: KEY, reason: Reason::Replaced });
    (now, owner, other)
}

#[test]
fn record_deleted_while_owner_was_cut_off_is_restored() {
    let (now, mut owner, mut other) = deleted_by_mistake();
    send_state(&mut owner, now, &other);
    send_state(&mut other, now, &owner);
    for core in [&owner, &other] {
        assert_eq!(core.get(&KEY).map(|entry| entry.value), Some("value"));
    }
    assert!(owner.owns(owner.get(&KEY).expect("it is there")));
    // The owner can still delete the record.
    owner.step(now, Input::Delete { key: KEY, reason: Reason::Lost });
    send_state(&mut other, now, &owner);
    assert_eq!((owner.len(), other.len()), (0, 0));
}

#[test]
fn record_deleted_by_owner_and_peer_stays_deleted() {
    let (now, mut owner, mut other) = deleted_by_mistake();
    owner.step(now, Input::Delete { key: KEY, reason: Reason::Lost });
    send_state(&mut owner, now, &other);
    send_state(&mut other, now, &owner);
    assert_eq!((owner.len(), other.len()), (0, 0));
}

#[test]
fn restarted_owner_accepts_deletion_by_other_node() {
    let (now, _, other) = deleted_by_mistake();
    let mut owner = core(now, 1);
    send_state(&mut owner, now, &other);
    assert_eq!((owner.len(), other.len()), (0, 0));
}

#[test]
fn reason_reaches_the_peer_in_the_encoding_of_0_2_0() {
    use Reason::{Deregistered, Lost, Moved, Replaced};
    for (reason, seq) in [(Replaced, 1), (Deregistered, 2), (Moved, u64::MAX - 1), (Lost, u64::MAX)]
    {
        let now = Now::START.after(Duration::from_secs(1000));
        let (mut owner, mut other) = (core(now, 1), core(now, 2));
        owner.step(now, Input::Write { key: KEY, value: "value" });
        owner.step(now, Input::Delete { key: KEY, reason });
        send_state(&mut other, now, &owner);
        assert_eq!(other.deletion(&KEY).map(|it| (it.reason, it.version.seq)), Some((reason, seq)));
    }
}
