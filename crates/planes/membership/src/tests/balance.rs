//! Tests of the rebalance plan.

use crate::{ClientCount, ClientMove, TOLERANCE, plan_rebalance};
use base::NodeId;
use proptest::prelude::*;

fn count(node: usize, streams: u32) -> ClientCount {
    let node = NodeId(node as u64 + 1);
    ClientCount {
        node,
        connections: streams + 3,
        streams,
        http_clients: 0,
        subscriptions: 0,
        serves: true,
        busy: None,
    }
}

fn counts(streams: &[u32]) -> Vec<ClientCount> {
    streams.iter().enumerate().map(|(node, streams)| count(node, *streams)).collect()
}

fn describe(moves: &[ClientMove]) -> String {
    let texts =
        moves.iter().map(|ClientMove { from, to, clients }| format!("{clients} {from}>{to}"));
    texts.collect::<Vec<_>>().join(", ")
}

#[test]
fn overloaded_node_hands_clients_to_least_loaded() {
    for (streams, wanted) in [
        (&[30, 0, 0][..], "10 n1>n2, 10 n1>n3"),
        (&[0, 30, 3], "11 n2>n1, 8 n2>n3"),
        (&[20, 20, 0, 0], "10 n1>n3, 10 n2>n4"),
        // Within the tolerance; a single node; no nodes; no clients.
        (&[11, 10, 9], ""),
        (&[7], ""),
        (&[], ""),
        (&[0, 0, 0], ""),
        // Fewer clients than nodes.
        (&[2, 0, 0], "1 n1>n2"),
        (&[1, 0, 0], ""),
    ] {
        assert_eq!(describe(&plan_rebalance(&counts(streams), TOLERANCE)), wanted, "{streams:?}");
    }
    assert_eq!(describe(&plan_rebalance(&counts(&[12, 10, 8]), 250)), "");
    assert_eq!(describe(&plan_rebalance(&counts(&[12, 10, 8]), 0)), "2 n1>n3");
}

/// The clients of a stopping node reconnect by themselves, and the plan moves no clients to it.
#[test]
fn stopping_node_is_left_out_of_rebalance() {
    let mut all = counts(&[20, 0, 100]);
    all[2].serves = false;
    assert_eq!(describe(&plan_rebalance(&all, TOLERANCE)), "10 n1>n2");
    all[1].serves = false;
    assert_eq!(describe(&plan_rebalance(&all, TOLERANCE)), "");
}

proptest! {
    /// Giving nodes keep at least their share, receiving nodes get at most their share, and a
    /// second plan is empty.
    #[test]
    fn rebalance_plan_ends_within_tolerance(
        streams in proptest::collection::vec(0_u32..5_000, 1..9),
        tolerance in 0_u32..=1_000,
    ) {
        let mut all = counts(&streams);
        let share = streams.iter().sum::<u32>().div_ceil(streams.len() as u32);
        for ClientMove { from, to, clients } in plan_rebalance(&all, tolerance) {
            prop_assert!(clients > 0 && from != to);
            for count in &mut all {
                if count.node == from {
                    count.streams -= clients;
                    prop_assert!(count.streams >= share);
                }
                if count.node == to {
                    count.streams += clients;
                    prop_assert!(count.streams <= share);
                }
            }
        }
        prop_assert_eq!(plan_rebalance(&all, tolerance), []);
        let allowed = u64::from(share) * u64::from(1_000 + tolerance);
        prop_assert!(all.iter().all(|count| u64::from(count.streams) * 1_000 <= allowed));
    }
}
