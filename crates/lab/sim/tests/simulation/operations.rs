//! The procedures of the manual, carried out by `sim::Operator` while clients work.

use crate::{
    auto::{layout, seconds},
    last_copy::{one_shard, roles},
};
use aof::Directory;
use shards::{Acks, NodeStores, Policy, Request};
use sim::{CacheLayout, Disk, Fault, Gate, Operator, ProcedureResult, Rollout};
use store::Persist;

/// A cache with so much data that a full sync takes longer than a restart.
fn large_cache(acks: Acks) -> CacheLayout {
    CacheLayout { clients: 1, persist: Persist::Always, copy_time: seconds(6), ..layout(acks) }
}

#[test]
fn rolling_restart_loses_nothing() -> ProcedureResult {
    let mut operator = Operator::install(1, large_cache(Acks::Primary), 3)?;
    operator.restart_all(Disk::Kept, Gate::Ready)?;
    operator.audit()
}

#[test]
fn rolling_restart_with_empty_disks_loses_nothing() -> ProcedureResult {
    let mut operator = Operator::install(2, large_cache(Acks::Primary), 3)?;
    operator.restart_all(Disk::Empty, Gate::Ready)?;
    operator.audit()
}

/// The spare of a third node can take the place of the lost store, so the restarted node has no
/// store to wait for.
#[test]
fn empty_node_waits_for_the_copy_on_another_node() -> ProcedureResult {
    let auto = Some(Policy::default());
    let layout = CacheLayout { stores_per_machine: 1, auto, ..large_cache(Acks::Primary) };
    let mut operator = Operator::install(3, layout, 3)?;
    operator.restart_all(Disk::Empty, Gate::Ready)?;
    operator.audit()
}

#[test]
fn scaling_out_and_in_loses_nothing() -> ProcedureResult {
    let layout = CacheLayout { machines: 4, ..large_cache(Acks::Primary) };
    let mut operator = Operator::install(4, layout, 3)?;
    operator.scale_out(3)?;
    operator.scale_in(0)?;
    operator.audit()
}

#[test]
fn dead_nodes_are_replaced_one_after_another() -> ProcedureResult {
    let mut operator = Operator::install(5, large_cache(Acks::Replica), 3)?;
    for machine in [1, 2] {
        operator.lose(machine);
        operator.pause(seconds(5))?;
        operator.scale_out(machine)?;
    }
    operator.audit()
}

/// Two nodes are lost. They return in this order, `gap` seconds apart.
fn recover_from_quorum_loss(seed: u64, returning: [(usize, Disk); 2], gap: u64) -> ProcedureResult {
    let mut operator = Operator::install(seed, large_cache(Acks::Replica), 3)?;
    operator.lose(2);
    // A replica confirms before its fsync, so a simultaneous power loss would be a second fault of
    // that shard.
    operator.world.run(seconds(1));
    operator.lose(1);
    operator.recover(0)?;
    for (machine, disk) in returning {
        operator.pause(seconds(gap))?;
        operator.start(machine, disk);
    }
    operator.audit()
}

#[test]
fn recovery_keeps_the_keys_of_a_node_that_returns_last() -> ProcedureResult {
    recover_from_quorum_loss(6, [(2, Disk::Empty), (1, Disk::OnlyCache)], 10)
}

#[test]
fn recovery_keeps_all_keys_in_any_order() {
    for seed in testkit::seeds(0..12) {
        let other = [Disk::Empty, Disk::OnlyCache][seed as usize % 2];
        let mut returning = [(1, Disk::OnlyCache), (2, other)];
        returning.rotate_left(seed as usize / 2 % 2);
        recover_from_quorum_loss(seed, returning, [0, 2, 30][seed as usize % 3]).unwrap();
    }
}

/// The survivor's map does not name the store that has the newest keys.
#[test]
fn recovery_finds_a_store_that_was_placed_later() -> ProcedureResult {
    let auto = Some(Policy { acks: Acks::Replica, ..Policy::default() });
    let layout = CacheLayout { stores_per_machine: 1, auto, ..large_cache(Acks::Replica) };
    let mut operator = Operator::install(11, layout, 3)?;
    let [survivor, replica, spare] = roles(&operator.world);
    operator.lose(survivor);
    operator.pause(seconds(30))?;
    assert_eq!(operator.world.primary_of(spare), Some(replica));
    operator.lose(replica);
    operator.world.run(seconds(1));
    operator.lose(spare);
    operator.start(survivor, Disk::Kept);
    operator.world.run(seconds(8));
    operator.recover(survivor)?;
    operator.start(replica, Disk::Empty);
    operator.pause(seconds(20))?;
    operator.start(spare, Disk::OnlyCache);
    operator.audit()
}

#[test]
fn recovery_sets_the_keys_of_a_missed_move_aside() -> ProcedureResult {
    let mut operator = Operator::install(12, large_cache(Acks::Primary), 3)?;
    operator.lose(0);
    operator.pause(seconds(10))?;
    let map = operator.world.shards().expect("two nodes run").map.clone();
    let (&to, target) =
        map.shards.iter().find(|(_, it)| !it.in_sync.is_empty()).expect("one is intact");
    let mut slots = (0..16).map(|key| (key, slots::slot(format!("key{key}").as_bytes())));
    let (key, slot) =
        slots.find(|(_, slot)| !target.slot_set().contains(*slot)).expect("keys are spread");
    operator.world.request_shards(1, Request::Move { slots: (slot, slot), to });
    operator.pause(seconds(10))?;
    operator.lose(1);
    operator.lose(2);
    operator.start(0, Disk::Kept);
    operator.world.run(seconds(8));
    operator.recover(0)?;
    operator.start(1, Disk::OnlyCache);
    operator.start(2, Disk::OnlyCache);
    operator.pause(seconds(20))?;
    assert!(operator.warnings().expect("all nodes run").contains("data-loss"));

    let mut kept = String::new();
    for directory in (0..6).map(|store| operator.world.store_directory(store)) {
        for copy in directory.names("lost+found").unwrap() {
            for file in directory.names(&format!("lost+found/{copy}")).unwrap() {
                kept +=
                    &String::from_utf8_lossy(&directory.read(&format!("lost+found/{copy}/{file}")));
            }
        }
    }
    assert!(kept.contains(&format!("key{key}\r\n")) && !kept.contains("DROPSLOTS"));
    Ok(())
}

/// Gossip has forgotten the node, and it is no founder.
#[test]
fn empty_node_replaces_itself_after_a_power_loss_of_all() -> ProcedureResult {
    let layout = CacheLayout { machines: 4, clients: 0, ..layout(Acks::Primary) };
    let mut operator = Operator::install(13, layout, 3)?;
    operator.scale_out(3)?;
    (0..4).for_each(|machine| operator.lose(machine));
    (0..3).for_each(|machine| operator.start(machine, Disk::Kept));
    operator.scale_out(3)?;
    assert_eq!(operator.world.voters_of(3), 4);
    Ok(())
}

#[test]
fn tokens_increase_after_recovery_of_an_outdated_node() -> ProcedureResult {
    let layout = CacheLayout { clients: 0, ..layout(Acks::Primary) };
    let mut operator = Operator::install(7, layout, 3)?;
    operator.world.split(&[&[0], &[1, 2]]);
    operator.pause(seconds(12))?;
    operator.lose(1);
    operator.lose(2);
    operator.world.heal_network();
    operator.recover(0)?;
    operator.start(1, Disk::OnlyCache);
    operator.start(2, Disk::OnlyCache);
    operator.audit()
}

#[test]
fn restore_keeps_configs_and_increases_tokens() -> ProcedureResult {
    let layout = CacheLayout { clients: 0, ..layout(Acks::Primary) };
    let mut operator = Operator::install(8, layout, 3)?;
    let token = operator.log_in()?;
    operator.back_up_and_restore(seconds(5))?;
    assert_eq!(operator.nodes_accepting(&token), 3);
    operator.audit()
}

#[test]
fn secret_rotation_loses_nothing() -> ProcedureResult {
    let mut operator = Operator::install(11, large_cache(Acks::Primary), 3)?;
    operator.rotate_cluster_secret(Gate::Ready)?;
    operator.audit()
}

/// The other nodes reject the new secret. The first node stays unready, so the rolling restart goes
/// no further.
#[test]
fn secret_rotation_without_first_round_stalls() -> ProcedureResult {
    let mut operator = Operator::install(11, large_cache(Acks::Primary), 3)?;
    let secret = membership::Secret::new(&[8; 32])?;
    let finding = operator.switch_cluster_secret(&secret, Gate::Ready).unwrap_err();
    assert!(finding.contains("still waiting until n1 is ready"), "{finding}");
    assert!(!operator.is_ok_to_stop(&[1]));
    let world = &mut operator.world;
    assert!(world.reports_ready(1) && world.reports_ready(2));

    // Without further rejections, the node is merely isolated. Once it is ready, it stays ready.
    world.split(&[&[0], &[1, 2]]);
    assert!(world.run_until(seconds(17), |world| world.reports_ready(0)));
    world.heal_network();
    assert!(!world.run_until(seconds(20), |world| !world.reports_ready(0)));
    Ok(())
}

/// The readiness checker accepts that no node is ready, but only while a majority rejects each
/// node.
#[test]
fn nodes_with_three_secrets_stay_unready() -> ProcedureResult {
    let mut world = crate::three_nodes::cluster(1, sim::WorldSettings::default());
    world.run(seconds(5));
    for machine in 0..3 {
        world.set_cluster_secret(machine, membership::Secret::new(&[machine as u8; 32])?);
        world.plan_on(machine, world.now(), Fault::Kill);
    }
    world.run(seconds(90));
    for machine in 0..3 {
        let reply = world.request(machine, http::Method::GET, "/readyz?verbose", seconds(1));
        assert!(reply.ok_or("no reply")?.text.contains("most members reject the cluster secret"));
        assert!(!world.reports_ready(machine));
    }
    world.stay_down(2);
    world.plan_on(2, world.now(), Fault::Kill);
    world.run(seconds(20));
    assert!(world.reports_ready(0) && world.reports_ready(1));
    assert_eq!(world.violations(), [] as [String; 0]);
    Ok(())
}

#[test]
fn token_key_rotation_reaches_every_node() -> ProcedureResult {
    let mut operator = Operator::install(12, large_cache(Acks::Primary), 3)?;
    let first = operator.log_in()?;
    operator.rotate_token_key(seconds(5))?;
    assert_eq!(operator.nodes_accepting(&first), 3);
    let second = operator.log_in()?;
    operator.pause(seconds(6))?;
    assert_eq!(operator.nodes_accepting(&first), 0);

    operator.rotate_token_key(seconds(3600))?;
    operator.restart_all(Disk::Kept, Gate::Ready)?;
    assert_eq!(operator.nodes_accepting(&second), 3);
    operator.rotate_token_key(seconds(0))?;
    assert_eq!(operator.nodes_accepting(&second), 0);
    operator.audit()
}

#[test]
fn ok_to_stop_guards_the_quorum_and_the_last_copy() -> ProcedureResult {
    let mut operator = Operator::install(9, large_cache(Acks::Primary), 3)?;
    assert!(operator.is_ok_to_stop(&[0]));
    assert!(!operator.is_ok_to_stop(&[0, 1]));
    assert!(!operator.is_ok_to_stop(&[8]), "there is no n9");
    for store in [1, 4] {
        operator.world.fill_store_disk(store, true);
    }
    operator.pause(seconds(3))?;
    assert!(!operator.is_ok_to_stop(&[0]));
    assert!(operator.is_ok_to_stop(&[1]));
    operator.lose(2);
    assert!(!operator.is_ok_to_stop(&[1]), "gossip has not noticed yet");
    Ok(())
}

/// Five nodes would keep a quorum, but the cut could separate the remaining copies of a shard.
#[test]
fn ok_to_stop_needs_the_links_between_remaining_nodes() -> ProcedureResult {
    for (machines, is_one_way) in [(3, false), (3, true), (5, false)] {
        let auto = Some(Policy { replicas: 2, ..Policy::default() });
        let layout = CacheLayout { machines, auto, clients: 1, ..layout(Acks::Primary) };
        let mut world = Operator::install(15, layout, machines)?.world;
        let leader = world.leader().expect("a leader");
        let path = format!("/v1/cluster/ok-to-stop?nodes=n{}", leader + 1);
        let verdict = |world: &mut sim::World| {
            world.request(leader, http::Method::GET, &path, seconds(5)).expect("a reply").text
        };
        let [one, other] = [1, 2].map(|offset| (leader + offset) % machines);
        world.cut(one, other);
        if !is_one_way {
            world.cut(other, one);
        }
        for pause in [seconds(4), seconds(15)] {
            world.run(pause);
            let text = verdict(&mut world);
            assert!(text.contains("has no working link"), "{machines} nodes: {text}");
        }
        world.heal_network();
        world.run(seconds(20));
        let text = verdict(&mut world);
        assert!(text.contains(r#""ok":true"#), "{machines} nodes: {text}");
    }
    Ok(())
}

#[test]
fn removal_notices_a_closed_link_before_gossip_does() -> ProcedureResult {
    let mut world = Operator::install(1, one_shard(Acks::Primary, 1), 3)?.world;
    let [one, other, spare] = roles(&world);
    world.inject_network(sim::NetworkFault::Reset(one, other));
    world.inject_network(sim::NetworkFault::Reset(other, one));
    world.cut(one, other);
    world.cut(other, one);
    world.run(base::Duration::from_millis(50));
    let path = format!("/v1/cluster/members/n{}", spare + 1);
    let reply = world.request(spare, http::Method::DELETE, &path, seconds(6)).expect("a reply");
    assert!(reply.text.contains("have no working link"), "{}", reply.text);
    Ok(())
}

#[test]
fn all_keys_are_served_after_ok_to_stop() -> ProcedureResult {
    for (acks, replicas, is_ok) in [
        (Acks::Primary, 1, true),
        (Acks::Replica, 1, false),
        (Acks::Replica, 2, true),
        (Acks::Durable, 1, false),
        (Acks::Durable, 2, true),
    ] {
        let auto = Some(Policy { acks, replicas, ..Policy::default() });
        let layout = CacheLayout { auto, persist: Persist::Always, ..layout(acks) };
        let mut operator = Operator::install(14, layout, 3)?;
        assert_eq!(operator.stop_if_ok(1)?, is_ok, "{acks:?} with {replicas} replicas");
    }
    Ok(())
}

#[test]
fn changed_settings_keep_the_keys_or_are_refused() -> ProcedureResult {
    type Change = fn(&mut NodeStores);
    let changes: [(Change, Rollout); 6] = [
        (|it| it.cache = "other".into(), Rollout::Refused),
        (|it| it.ports.truncate(1), Rollout::Refused),
        (|it| it.policy.replicas = 0, Rollout::Completed),
        (|it| it.policy.replicas = 2, Rollout::Completed),
        (|it| it.policy.acks = Acks::Durable, Rollout::Completed),
        (|it| it.policy.is_single = true, Rollout::Completed),
    ];
    for (number, (change, expected)) in changes.into_iter().enumerate() {
        let layout = CacheLayout { clients: 1, persist: Persist::Always, ..layout(Acks::Primary) };
        let mut operator = Operator::install(15, layout, 3)?;
        assert_eq!(
            operator.change_cache_settings(number % 3, change)?,
            expected,
            "change {number}"
        );
        operator.pause(seconds(15))?;
        operator.audit()?;
    }
    Ok(())
}

#[test]
fn renamed_spare_forms_no_second_cache() -> ProcedureResult {
    let layout = CacheLayout { stores_per_machine: 1, clients: 1, ..layout(Acks::Primary) };
    let mut operator = Operator::install(16, layout, 3)?;
    let [.., spare] = roles(&operator.world);
    assert_eq!(
        operator.change_cache_settings(spare, |it| it.cache = "other".into())?,
        Rollout::Refused
    );
    operator.audit()
}

/// Shows that the audit can fail, and that the loss is reported.
#[test]
fn audit_finds_the_loss_of_both_copies() -> ProcedureResult {
    let mut operator = Operator::install(10, layout(Acks::Replica), 3)?;
    for machine in [1, 2] {
        operator.lose(machine);
        operator.world.wipe_store(machine);
        operator.world.wipe_store(machine + 3);
        operator.start(machine, Disk::Kept);
    }
    let finding = operator.audit().unwrap_err();
    assert!(finding.ends_with("lost, with a warning") && !finding.contains(" 0 "), "{finding}");
    Ok(())
}

#[test]
fn restarts_lose_nothing_in_any_layout() {
    for seed in testkit::seeds(0..12) {
        let (machines, stores_per_machine, replicas) =
            [(3, 2, 1), (3, 1, 1), (5, 2, 1), (3, 3, 2)][seed as usize % 4];
        let auto = Some(Policy { replicas, ..Policy::default() });
        let layout =
            CacheLayout { machines, stores_per_machine, auto, ..large_cache(Acks::Primary) };
        let mut operator = Operator::install(seed, layout, machines).unwrap();
        let gate = if seed % 3 == 0 { Gate::OkToStop } else { Gate::Ready };
        operator.restart_all(Disk::Empty, gate).unwrap();
        operator.audit().unwrap();
    }
}

#[test]
fn procedures_lose_nothing_during_gray_failures() {
    for seed in testkit::seeds(0..12) {
        let layout = CacheLayout { machines: 4, ..large_cache(Acks::Replica) };
        let mut operator = Operator::install(seed, layout, 3).unwrap();
        operator.allow_trouble();
        let result = match seed % 3 {
            0 => operator.restart_all(Disk::Kept, Gate::Ready),
            1 => operator.restart_all(Disk::Empty, Gate::OkToStop),
            _ => operator.scale_out(3).and_then(|()| operator.scale_in(0)),
        };
        result.and_then(|()| operator.audit()).unwrap();
    }
}
