//! Tells the cluster bus where the nodes of the Trine cluster are, while it misses some stores.

use crate::{Network, clock::Clock};
use host::Host;
use std::{net::IpAddr, sync::Arc, time::Duration};
use store::ClusterBus;
use tokio::{net::lookup_host, time::timeout};

/// Time between two searches. Also the time that a name server and a probed store have to answer.
const INTERVAL: Duration = Duration::from_secs(2);

/// Runs until it is dropped. The bus task sends the probes with its next tick.
pub(super) async fn run(bus: Arc<ClusterBus>, host: Arc<Host>, clock: Clock, allow: Vec<Network>) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        if bus.step(|bus| bus.has_lost_stores()) {
            let mut machines = node_addresses(&host).await;
            machines.retain(|ip| allow.iter().any(|network| network.contains(*ip)));
            bus.step(|bus| bus.search(clock.now(), &machines));
        }
    }
}

/// IP addresses of all nodes, including this one. Names are resolved anew each time.
async fn node_addresses(host: &Host) -> Vec<IpAddr> {
    let Some(view) = host.cluster() else { return Vec::new() };
    let mut found = Vec::new();
    for address in view.members.iter().filter_map(|member| member.peer.as_ref()) {
        if let Ok(Ok(addresses)) = timeout(INTERVAL, lookup_host(address.as_str())).await {
            found.extend(addresses.map(|address| address.ip().to_canonical()));
        }
    }
    found.sort_unstable();
    found.dedup();
    found
}
