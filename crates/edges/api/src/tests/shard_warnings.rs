//! Tests the warnings of the mode `auto`. `fake_shards::view` explains the layouts.

use super::{fake, fake_shards};
use crate::warnings;
use api_types::{Warning, WarningKind, Warnings};
use base::NodeId;

const HEALTHY: &str = "1/1,2/2 2/1,3/2 3/1,1/2";

/// The merged warnings of these nodes: kind, nodes and command of each.
fn seen_by(nodes: &[u64], layout: &str) -> Vec<String> {
    let view = fake_shards::view(&layout.split(' ').collect::<Vec<_>>());
    let cluster = membership::View { cache: None, ..fake::three_nodes() };
    let part = |node: &u64| Warnings {
        items: warnings::shards::of_shards(NodeId(*node), &view, &cluster, false),
        silent: Vec::new(),
    };
    let shown = |it: Warning| format!("{} {}: {}", it.kind, it.nodes.join(","), it.command);
    let all = Warnings::of_parts(nodes.iter().map(part).collect(), Vec::new());
    all.items.into_iter().map(shown).collect()
}

fn warnings(layout: &str) -> Vec<String> {
    seen_by(&[1, 2], layout)
}

#[test]
fn healthy_layout_needs_no_attention() {
    assert_eq!(warnings(HEALTHY), [""; 0]);
    assert_eq!(warnings(&format!("{HEALTHY} acks=replica east=1 west=2")), [""; 0]);
}

#[test]
fn waiting_shard_is_reported_by_its_own_nodes() {
    let layout = "1/1,2/2 2/1,3/2 3/1,1/2? reported=1,2 waiting=3/1";
    assert_eq!(seen_by(&[1], layout), ["shard-down n3: trine cache promote 2 --accept-loss"]);
    assert_eq!(seen_by(&[2], layout), [""; 0]);
}

#[test]
fn new_shard_is_reported_only_if_something_is_wrong() {
    let found = |changes: &str| warnings(&format!("1/1,2/2 2/1,3/2 3/1,1/2? {changes}"));
    assert_eq!(found("without=slots,primary"), [""; 0]);
    assert_eq!(found("without=slots"), [""; 0]);
    for fault in [
        "without=primary",
        "without=slots,primary down=3",
        "without=slots,primary waiting=3/1",
        "without=slots reported=1,2",
    ] {
        assert!(found(fault).iter().any(|it| it.starts_with("shard-down")), "{fault}");
    }
}

#[test]
fn only_stores_of_a_new_shard_await_their_first_primary() {
    let view = fake_shards::view(&["1/1,2/2", "2/1,1/2?", "without=slots,primary"]);
    for (id, shard) in &view.map.shards {
        for store in &shard.stores {
            assert_eq!(view.awaits_first_primary(*store), *id == 1);
        }
    }
}

#[test]
fn shard_without_living_nodes_is_reported_by_all() {
    let layout = "1/1 1/2 2/1 2/2 3/1 replicas=0 down=3 reported=1,2";
    assert_eq!(warnings(layout), ["shard-down n3: trine cluster members"]);
}

#[test]
fn cache_without_nodes_is_told_how_to_be_removed() {
    let mut view = fake_shards::view(&["3/1", "replicas=0", "reported=3"]);
    view.nodes.clear();
    let removed = [NodeId(3)].into();
    let cluster = membership::View { cache: None, removed, ..fake::three_nodes() };
    let found = warnings::shards::of_shards(NodeId(1), &view, &cluster, false);
    let down = found.iter().find(|it| it.kind == WarningKind::ShardDown).expect("reported");
    assert!(down.text.contains("remove the cache"), "{}", down.text);
    assert_eq!(down.command, "trine cache remove default --accept-loss");
}

#[test]
fn primary_that_no_majority_can_replace_is_reported() {
    let found = warnings("1/1,2/2 2/1,1/2 down=2 reported=1");
    assert!(found.contains(&"shard-down n2: trine cluster members".to_owned()), "{found:?}");
}

#[test]
fn hot_key_is_named_only_to_readers_of_all_keys() {
    let view = fake_shards::view(&["1/1,2/2", "2/1,3/2", "3/1,1/2", "hot=user\n1"]);
    for shows_keys in [false, true] {
        let found = warnings::shards::of_shards(NodeId(1), &view, &fake::three_nodes(), shows_keys);
        assert_eq!(found[0].text.contains("key is `user\\n1`"), shows_keys);
        assert_eq!(format!("{found:?}").contains("user"), shows_keys);
    }
}

#[test]
fn spare_in_another_zone_needs_no_new_node() {
    let found = warnings("1/1,2/1 1/2,3/1 2/2,4/1 east=1,2 west=3,4");
    assert!(found.contains(&"shard-in-one-zone n1,n2: trine cache shards".to_owned()), "{found:?}");
}

#[test]
fn each_shard_with_a_late_replica_is_reported() {
    let layout = "1/1,2/1? 1/2,2/2? 3/1,4/1 3/2,4/2";
    assert_eq!(warnings(layout), ["replicas-lacking n2: trine cache shards"; 2]);
    let refused = warnings(&format!("{layout} acks=replica"));
    assert_eq!(refused, ["shard-read-only n2: trine cache shards"; 2]);
}

#[test]
fn replica_that_is_down_does_not_count_as_in_sync() {
    assert_eq!(warnings(&format!("{HEALTHY} down=3")), ["replicas-lacking n3: trine cache shards"]);
}

#[test]
fn small_cluster_is_told_to_add_nodes() {
    let add = |kind| format!("{kind}: trine cluster join-token");
    assert_eq!(warnings("1/1 1/2"), [add("no-failover n1"), add("too-few-nodes n1")]);
    assert_eq!(warnings("1/1,2/2 2/1,1/2"), [add("no-failover n1,n2")]);
}

#[test]
fn zone_with_a_shard_or_half_of_the_voters_is_reported() {
    let found = warnings("1/1,2/1 1/2,3/1 2/2,4/1 3/2,4/2 east=1,2 west=3");
    let kinds = ["shard-in-one-zone", "voters-in-one-zone"];
    assert_eq!(found, kinds.map(|kind| format!("{kind} n1,n2: trine cluster join-token")));
}

#[test]
fn other_settings_and_spares_are_reported() {
    let kinds = ["cache-settings-differ", "spare-stores"];
    let expected = kinds.map(|kind| format!("{kind} n4: trine cache shards"));
    assert_eq!(warnings(&format!("{HEALTHY} differs=4")), expected);
    assert_eq!(warnings(&format!("{HEALTHY} differs=4 sessions=4")), [""; 0]);
}

#[test]
fn former_shard_of_a_standalone_cache_is_not_down() {
    let view = fake_shards::view(&[
        "1/1",
        "1/2",
        "2/1",
        "2/2",
        "3/1",
        "replicas=0",
        "down=3",
        "reported=1,2",
    ]);
    for cache in [None, Some(NodeId(3))] {
        let found = warnings::shards::of_shards(
            NodeId(1),
            &view,
            &membership::View { cache, ..fake::three_nodes() },
            false,
        );
        assert_eq!(found.iter().any(|it| it.kind == WarningKind::ShardDown), cache.is_none());
    }
}
