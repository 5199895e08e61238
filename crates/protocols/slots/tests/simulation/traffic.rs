//! Measures the bus traffic of an idle cluster, with the default node timeout. With 50 primaries
//! and 50 replicas, a store sends 178 KB/s on average. Run it with:
//!
//! ```sh
//! cargo xtask sim bus_bytes --ignored --nocapture
//! ```

use super::{host::LONG_NODE_TIMEOUT, world::World};

#[test]
#[ignore = "a measurement of some minutes"]
fn bus_bytes_by_cluster_size() {
    let time = LONG_NODE_TIMEOUT * 2;
    for stores in [6, 20, 50, 100] {
        let mut world = World::with_node_timeout(1, stores, LONG_NODE_TIMEOUT);
        world.form_cluster(stores / 2);
        let before = world.bytes_sent;
        world.pass(time);
        let rate = (world.bytes_sent - before) as f64 / stores as f64 / time.as_secs_f64();
        println!("{stores} stores: each sends {:.1} KB/s", rate / 1000.0);
    }
}
