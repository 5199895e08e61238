//! Two nodes, driven by hand: both accept a write during a partition, and converge after it.
//!
//! A [`Distro`] has no socket, clock or thread: the caller passes the time and delivers the
//! messages. Records arrive as `Orphaned` (listed for 15 s), because the example never reports the
//! other node as alive.

use base::{Duration, HybridClock, HybridTime, NodeId, Now};
use distro::{Distro, Input, Output};

fn main() {
    let mut now = Now::START.after(Duration::from_secs(1));
    let clock = || HybridClock::above(HybridTime(0));
    let mut nodes = [1, 2].map(|id| Distro::new(now, NodeId(id), clock()));

    println!("-- no link: each node takes a write");
    nodes[0].step(now, Input::Write { key: "10.0.0.1:80".to_owned(), value: "registered at n1" });
    nodes[1].step(now, Input::Write { key: "10.0.0.2:80".to_owned(), value: "registered at n2" });
    exchange(now, &mut nodes);

    println!("-- the link is up: digests differ, so the nodes exchange the missing records");
    nodes[0].step(now, Input::PeerUp { peer: NodeId(2) });
    nodes[1].step(now, Input::PeerUp { peer: NodeId(1) });
    for _ in 0..10 {
        exchange(now, &mut nodes);
        now = now.after(Duration::from_millis(500));
        nodes.iter_mut().for_each(|node| node.step(now, Input::Wake));
    }
    let keys = |n: usize| nodes[n].after(None).map(|(key, _)| key).collect::<Vec<_>>();
    assert_eq!(keys(0), keys(1));
    println!("-- both nodes list {:?}", keys(0));
}

/// Delivers messages until neither node has any left.
fn exchange(now: Now, nodes: &mut [Distro<String, &str>; 2]) {
    while let Some((from, output)) = (0..2).find_map(|n| Some((n, nodes[n].poll()?))) {
        println!("n{}: {output:?}", from + 1);
        if let Output::Send { message, .. } = output {
            nodes[1 - from].step(now, Input::Received { from: NodeId(from as u64 + 1), message });
        }
    }
}
