//! A node returns with an empty disk, and replaces its predecessor.

use crate::three_nodes::{call, cluster, leader_first, secs};
use base::Engine;
use http::Method;
use sim::{World, WorldSettings};

/// Bug (seed 18328092): the leader gave the dead replacement a fourth vote, because its join
/// request had not expired yet.
#[test]
fn second_disk_loss_keeps_the_quorum() {
    for engine in Engine::ALL {
        // During, before and after the handover of the vote.
        for seconds in [10, 6, 12] {
            let restart = (secs(2), secs(2));
            let mut world =
                cluster(1, WorldSettings { engine, restart, ..WorldSettings::default() });
            let [leader, replaced, _] = leader_first(&world);
            world.replace_disk(replaced);
            world.run(secs(seconds));
            world.replace_disk(replaced);
            let has_four = |world: &World| world.voters_of(leader) > 3;
            assert!(!world.run_until(secs(20), has_four), "{engine}, {seconds} s");
            // Now the quorum needs the vote of the replacement.
            world.stay_down(leader);
            world.replace_disk(leader);
            world.run(secs(5));
            call(
                &mut world,
                replaced,
                Method::POST,
                "/nacos/v1/cs/configs?group=g&dataId=a&content=x",
                "",
            );
        }
    }
}
