//! Records of a node whose wall clock is decades ahead: they are stored, and do not affect other
//! records.

use crate::*;
use base::{CLOCK_SKEW_MAX, Duration};

type Core = Distro<u8, u32>;

const DECADES: Duration = Duration::from_secs(30 * 365 * 24 * 3600);

fn core(now: Now, id: u64) -> Core {
    let mut core = Distro::new(now, NodeId(id), HybridClock::default());
    for other in [1, 2].into_iter().filter(|other| *other != id) {
        core.step(now, Input::OwnerAlive { owner: NodeId(other), generation: HybridTime(0) });
    }
    core
}

fn learn(core: &mut Core, now: Now, key: u8, from: &Core) {
    let record = from.state(&key).expect("it is known");
    core.step(now, Input::Merge { from: from.node, record });
}

#[test]
fn record_from_future_clock_can_be_taken_over() {
    let now = Now::START.after(Duration::from_secs(1000));
    let ahead = Now { unix_ms: now.after(DECADES).unix_ms, ..now };
    let (mut normal, mut ahead_node) = (core(now, 1), core(ahead, 2));
    ahead_node.step(ahead, Input::Write { key: 7, value: 1 });
    learn(&mut normal, now, 7, &ahead_node);
    assert_eq!(normal.get(&7).map(|entry| entry.value), Some(1));
    assert!(normal.clock().last().unix_ms() <= now.unix_ms + 1, "{}", normal.clock().last());
    // The client moves to `normal`, which becomes the owner on both nodes.
    normal.step(now, Input::Write { key: 7, value: 2 });
    learn(&mut ahead_node, ahead, 7, &normal);
    let owns = |core: &Core| core.owns(core.get(&7).expect("it is there"));
    assert_eq!((owns(&normal), owns(&ahead_node)), (true, false));
    normal.step(now, Input::Delete { key: 7, reason: Reason::Lost });
    learn(&mut ahead_node, ahead, 7, &normal);
    assert_eq!((normal.len(), ahead_node.len()), (0, 0));
    // New records still get their times from the local wall clock.
    normal.step(now, Input::Write { key: 8, value: 1 });
    let at = normal.get(&8).expect("just written").version.incarnation.at;
    assert!(at.unix_ms() <= now.after(CLOCK_SKEW_MAX).unix_ms, "{at}");
}

#[test]
fn forwarded_write_from_far_future_is_ignored() {
    let now = Now::START.after(Duration::from_secs(1000));
    let mut core = core(now, 1);
    let at = HybridTime::from_unix_ms(now.after(DECADES).unix_ms);
    assert!(core.is_outdated(now, &7, at));
    core.step(now, Input::ForwardedWrite { key: 7, value: 1, at });
    assert!(core.is_empty());
}
