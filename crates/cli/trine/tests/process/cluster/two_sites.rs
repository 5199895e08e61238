//! Two nodes in the main site, and one that is 150 ms away.

use super::{nodes::Cluster, slow_path::SlowPath, status::leader};
use crate::harness::{http::exchange, redis::Connection, wait_until};
use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

const FAR: usize = 2;
const ROUND_TRIP: Duration = Duration::from_millis(150);

struct Sites {
    cluster: Cluster,
    /// The addresses that the nodes advertise.
    peers: [SocketAddr; 3],
    /// The last acknowledged value of a counter in the cache.
    counter: u64,
}

impl Sites {
    fn started() -> Self {
        let cache = "--cache-cluster single --cache-replicas 2";
        let cluster = Cluster::on_loopback(3).with_cache(cache);
        let mut peers = [0, 1, 2].map(|k| SocketAddr::new(cluster.api(k).ip(), 7848));
        // Each node sends on the links that it has dialed, so this way takes the whole round trip.
        peers[FAR] = SlowPath::start(peers[FAR], ROUND_TRIP).address;
        let mut sites = Self { cluster, peers, counter: 0 };
        sites.start(&[0, 1, FAR]);
        sites
    }

    fn start(&mut self, nodes: &[usize]) {
        let join = self.peers.map(|peer| peer.to_string()).join(",");
        for k in nodes.iter().copied() {
            let zone = ["--zone main", "--zone main", "--zone far"][k];
            let flags = format!(
                "--expect 3 --cluster-secret-file secret --join {join} --advertise {} {zone} --preferred-zone main",
                self.peers[k]
            );
            self.cluster.start_with(k, &flags);
        }
        self.cluster.wait_all_ready();
        let is_ready = |api| exchange(api, "GET", "/readyz", "").is_some_and(|it| it.status == 200);
        wait_until("all replicas are in sync", || self.cluster.apis().into_iter().all(is_ready));
    }

    /// The leader, and the node that acknowledges a write to the cache.
    fn places(&mut self) -> Option<[usize; 2]> {
        let increment =
            |store| Connection::open(store).ask("incr n")?.strip_prefix(':')?.parse().ok();
        let mut stores = self.cluster.stores().into_iter().enumerate();
        let (primary, counter) = stores.find_map(|(k, store)| Some((k, increment(store)?)))?;
        assert!(self.counter < counter, "a write was lost: {counter} follows {}", self.counter);
        self.counter = counter;
        Some([leader(&self.cluster.apis())?, primary])
    }

    /// Time of a config read in the main site.
    fn read_time(&self) -> Duration {
        let began = Instant::now();
        exchange(self.cluster.api(0), "GET", "/nacos/v1/cs/configs?dataId=a&group=g", "");
        began.elapsed()
    }
}

#[test]
#[ignore = "takes two minutes"]
fn leader_and_primary_return_to_the_main_site() {
    let mut sites = Sites::started();
    wait_until("restarts leave the leader and the primary far away", || {
        let Some(places) = sites.places() else { return false };
        let Some(last) = places.into_iter().find(|node| *node != FAR) else { return true };
        sites.cluster.terminate(1 - last);
        sites.cluster.terminate(last);
        sites.start(&[0, 1]);
        false
    });
    let before = sites.read_time();
    wait_until("both have returned", || sites.places().is_some_and(|it| !it.contains(&FAR)));
    println!("a config read took {before:?}, and takes {:?}", sites.read_time());
    let log = sites.cluster.log(FAR);
    assert_eq!(log.matches("that store is in the preferred zone").count(), 1, "{log}");
}
