//! The expiry of orphans while other orphans return.

use crate::*;

/// Nodes 2 and 3 are lost. For `seconds`, the records of node 2 return at `rate` per second.
/// Returns for how many seconds each node's record that never returns was listed.
fn listed_seconds(rate: u64, seconds: u64, comes_back: fn(u64) -> Input<u64, ()>) -> [u64; 2] {
    let mut core = Distro::new(Now::START, NodeId(1), HybridClock::default());
    let mut returning = 2..2 + rate * seconds;
    for key in 0..returning.end {
        let node = NodeId(if key == 1 { 3 } else { 2 });
        let version = Version { incarnation: Incarnation { at: HybridTime(1), node }, seq: 1 };
        core.step(Now::START, Input::Restore(Record { key, version, value: Some(()) }));
    }
    let mut listed = [0; 2];
    for second in 0..150 {
        let now = Now::START.after(Duration::from_secs(second));
        while core.deadline().is_some_and(|at| at <= now.instant) {
            core.step(now, Input::Wake);
        }
        for key in returning.by_ref().take(rate as usize) {
            core.step(now, comes_back(key));
        }
        for (key, seconds) in (0..).zip(&mut listed) {
            *seconds += u64::from(core.get(&key).is_some_and(Entry::listed));
        }
    }
    listed
}

#[test]
fn storm_keeps_orphans_of_its_owner_for_at_most_120_s() {
    for comes_back in [
        |key| Input::Write { key, value: () },
        |key| Input::Delete { key, reason: Reason::Replaced },
    ] {
        assert_eq!(listed_seconds(20, 40, comes_back), [49, 15]);
        assert_eq!(listed_seconds(20, 140, comes_back), [120, 15]);
    }
}

#[test]
fn few_or_quick_returns_delay_no_expiry() {
    assert_eq!(
        listed_seconds(9, 100, |key| Input::Delete { key, reason: Reason::Replaced }),
        [15, 15]
    );
    assert_eq!(
        listed_seconds(500, 5, |key| Input::Delete { key, reason: Reason::Replaced }),
        [15, 15]
    );
}

#[test]
fn newer_states_from_the_lost_owner_are_no_returns() {
    let relayed = |key| {
        let incarnation = Incarnation { at: HybridTime(1), node: NodeId(2) };
        let record = Record { key, version: Version { incarnation, seq: 2 }, value: Some(()) };
        Input::Merge { from: NodeId(4), record }
    };
    assert_eq!(listed_seconds(20, 40, relayed), [15, 15]);
}
