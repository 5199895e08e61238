//! Three simulated nodes and a network partition: `cargo run -p sim --example partition`.
//!
//! The nodes run the code of the real server on a virtual clock, network and disk. Every run prints
//! the same lines.

use base::Duration;
use sim::{World, WorldSettings, seeded, timeline};

fn main() {
    let limit = Duration::from_secs(5);
    let mut world = World::cluster(seeded(1), 3, WorldSettings::default(), false);
    assert!(world.run_until(Duration::from_secs(20), World::is_ready), "the cluster starts");
    let leader = world.leader().expect("a cluster that is ready has a leader");
    let [a, b] = [(leader + 1) % 3, (leader + 2) % 3];

    // The partition separates the leader from both followers.
    world.split(&[&[leader], &[a, b]]);
    let minority = world.publish(leader, "app.yaml", "minority", limit);
    let majority = world.publish(a, "app.yaml", "majority", limit);
    println!("config:   minority {}, majority {}", outcome(minority), outcome(majority));

    // Both sides accept writes to the registry.
    for node in [leader, a] {
        let client = world.add_manual_client(vec![node], &["orders"]);
        world.register(client, "orders");
    }
    world.run(Duration::from_secs(4));
    let listed = |world: &mut World| {
        [leader, a, b].map(|node| world.listed(node, "orders").map_or(0, |list| list.len()))
    };
    println!("registry: {:?} instances during the partition", listed(&mut world));

    world.heal_network();
    world.run(Duration::from_secs(10));
    println!("registry: {:?} instances after it", listed(&mut world));
    assert_eq!(listed(&mut world), [2; 3]);
    assert!(
        world.read_config(leader, "app.yaml", limit).is_some_and(|a| a.text.ends_with("majority"))
    );

    println!("\n{}", timeline(world.history(), false).join("\n"));
}

fn outcome(reply: Option<sim::HttpReply>) -> String {
    reply.map_or("no answer".to_owned(), |reply| format!("{} {}", reply.status, reply.text))
}
