//! The procedures of the manual, carried out by `sim::Operator` while clients work.

use crate::auto::{layout, seconds};
use shards::{Acks, Policy};
use sim::{CacheLayout, Disk, Gate, Operator, Verdict};
use store::Persist;

/// A cache with so much data that a full sync takes longer than a restart.
fn large_cache(acks: Acks) -> CacheLayout {
    CacheLayout { clients: 2, persist: Persist::Always, copy_time: seconds(6), ..layout(acks) }
}

#[test]
fn rolling_restart_loses_nothing() -> Verdict {
    let mut operator = Operator::install(1, large_cache(Acks::Primary), 3)?;
    operator.restart_all(Disk::Kept, Gate::Ready)?;
    operator.audit()
}

#[test]
fn rolling_restart_with_empty_disks_loses_nothing() -> Verdict {
    let mut operator = Operator::install(2, large_cache(Acks::Primary), 3)?;
    operator.restart_all(Disk::Empty, Gate::Ready)?;
    operator.audit()
}

/// The spare of a third node can take the place of the lost store, so the restarted node has no store to wait for.
#[test]
fn empty_node_waits_for_the_copy_on_another_node() -> Verdict {
    let auto = Some(Policy::default());
    let layout = CacheLayout { stores_per_machine: 1, auto, ..large_cache(Acks::Primary) };
    let mut operator = Operator::install(3, layout, 3)?;
    operator.restart_all(Disk::Empty, Gate::Ready)?;
    operator.audit()
}

#[test]
fn scaling_out_and_in_loses_nothing() -> Verdict {
    let layout = CacheLayout { machines: 4, ..large_cache(Acks::Primary) };
    let mut operator = Operator::install(4, layout, 3)?;
    operator.scale_out(3)?;
    operator.scale_in(0)?;
    operator.audit()
}

#[test]
fn dead_nodes_are_replaced_one_after_another() -> Verdict {
    let mut operator = Operator::install(5, large_cache(Acks::Replica), 3)?;
    for machine in [1, 2] {
        operator.lose(machine);
        operator.pause(seconds(5))?;
        operator.scale_out(machine)?;
    }
    operator.audit()
}

/// Two nodes are lost. They return in this order, `gap` seconds apart.
fn recover_from_quorum_loss(seed: u64, returning: [(usize, Disk); 2], gap: u64) -> Verdict {
    let mut operator = Operator::install(seed, large_cache(Acks::Replica), 3)?;
    operator.lose(2);
    // A replica confirms before its fsync, so a simultaneous power loss would be a second fault of that shard.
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
fn recovery_keeps_the_keys_of_a_node_that_returns_last() -> Verdict {
    recover_from_quorum_loss(6, [(2, Disk::Empty), (1, Disk::OnlyCache)], 10)
}

#[test]
#[ignore = "sweeps over seeds"]
fn recovery_keeps_all_keys_in_any_order() {
    for seed in testkit::seeds(0..12) {
        let other = [Disk::Empty, Disk::OnlyCache][seed as usize % 2];
        let mut returning = [(1, Disk::OnlyCache), (2, other)];
        returning.rotate_left(seed as usize / 2 % 2);
        recover_from_quorum_loss(seed, returning, [0, 2, 30][seed as usize % 3]).unwrap();
    }
}

#[test]
fn tokens_increase_after_recovery_of_an_outdated_node() -> Verdict {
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
fn restore_keeps_configs_and_increases_tokens() -> Verdict {
    let layout = CacheLayout { clients: 0, ..layout(Acks::Primary) };
    let mut operator = Operator::install(8, layout, 3)?;
    operator.back_up_and_restore(seconds(5))?;
    operator.audit()
}
