//! Partial connectivity (Ng, Haridi and Carbone, "Omni-Paxos", 2023). Every engine stays safe.
//! Whether it accepts writes differs, and these tests record that. In a *star*, only the links of
//! one node, the hub, still work.

use super::*;

const SEEDS: std::ops::Range<u64> = 0..5;

/// Starts a group. Returns its leader, and then the followers by id.
pub(super) fn group(engine: Engine, seed: u64, size: u64) -> (World, Vec<u64>) {
    let mut ids: Vec<u64> = (1..=size).collect();
    let mut world = World::new(engine, seed, &ids);
    world.run(5000);
    let leader = world.leader().unwrap();
    ids.sort_by_key(|id| *id != leader);
    world.propose(leader, 1, "before");
    world.run(500);
    (world, ids)
}

fn star(world: &mut World, hub: u64, others: &[u64]) {
    let links: Vec<[u64; 2]> = others.iter().map(|other| [hub, *other]).collect();
    world.cut(&links.iter().map(|link| &link[..]).collect::<Vec<_>>());
}

/// Whether the group accepts a write after ten seconds. Then heals the network, and checks that all
/// nodes agree.
fn accepts_writes(mut world: World) -> bool {
    world.run(10_000);
    if let Some(leader) = world.leader() {
        world.propose(leader, 100, "during");
    }
    world.run(500);
    let is_accepted = world.applied_proposals().contains(&100);
    world.heal();
    world.start_dead();
    world.run(8000);
    let texts = world.texts(world.leader().expect("a healed group has a leader"));
    assert!(world.nodes.keys().all(|id| world.texts(*id) == texts));
    assert!(texts[0] == "before" && (!is_accepted || texts.last().unwrap() == "during"));
    is_accepted
}

/// ZAB elects the highest id among equal histories, and no majority can reach that node.
fn star_with_the_leader(engine: Engine) {
    for seed in SEEDS {
        let (mut world, ids) = group(engine, seed, 5);
        star(&mut world, ids[1], &ids);
        assert_eq!(accepts_writes(world), engine != Engine::Zab, "seed {seed}");
    }
}

fn star_without_the_leader(engine: Engine) {
    for seed in SEEDS {
        let (mut world, ids) = group(engine, seed, 5);
        star(&mut world, ids[1], &ids[2..]);
        assert_eq!(accepts_writes(world), engine != Engine::Zab, "seed {seed}");
    }
}

/// The constrained election: only the hub reaches a majority, and only Paxos lets a node with an
/// old log lead.
fn star_whose_hub_has_an_old_log(engine: Engine) {
    for seed in SEEDS {
        let (mut world, ids) = group(engine, seed, 5);
        world.cut(&[&[ids[0], ids[2], ids[3], ids[4]]]);
        world.propose(ids[0], 2, "missed");
        world.run(200);
        star(&mut world, ids[1], &ids[2..]);
        assert_eq!(accepts_writes(world), engine == Engine::Paxos, "seed {seed}");
    }
}

/// The follower that has lost the leader cannot depose it, because the other follower still has a
/// leader.
fn chain_keeps_its_leader(engine: Engine) {
    for seed in SEEDS {
        let (mut world, ids) = group(engine, seed, 3);
        star(&mut world, ids[1], &ids);
        world.run(10_000);
        assert_eq!(world.leader(), Some(ids[0]), "seed {seed}");
        assert!(accepts_writes(world), "seed {seed}");
    }
}

fn resumed_leader_follows_its_successor_at_once(engine: Engine) {
    for seed in SEEDS {
        let (mut world, ids) = group(engine, seed, 3);
        let paused = world.nodes.get_mut(&ids[0]).unwrap().running.take();
        world.run(8000);
        let successor = world.leader().expect("the others elect a leader");
        world.nodes.get_mut(&ids[0]).unwrap().running = paused;
        world.step(ids[0], Input::Wake);
        world.run(500);
        let followed = world.nodes[&ids[0]].running.as_ref().unwrap().leader();
        assert_eq!(followed.map(|node| node.0), Some(successor), "seed {seed}");
    }
}

for_each_engine! {
    resumed_leader_follows_its_successor_at_once
    star_with_the_leader
    star_without_the_leader
    star_whose_hub_has_an_old_log
    chain_keeps_its_leader
}
