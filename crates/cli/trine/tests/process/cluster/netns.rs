//! Nodes in separate network namespaces, connected by a bridge. To cut one direction between two
//! nodes, the sender gets a static ARP entry that maps the receiver to an unused MAC address. Its
//! packets are then lost silently.

use super::nodes::{Cluster, NodeAddress};
use std::{
    net::Ipv4Addr,
    process::Command,
    sync::atomic::{AtomicU8, Ordering},
};

const NOBODY: &str = "02:00:00:00:00:99";

pub struct Net {
    tag: String,
    call: u8,
    len: usize,
}

fn run(line: &str) -> bool {
    let words: Vec<&str> = line.split_whitespace().collect();
    Command::new(words[0]).args(&words[1..]).status().is_ok_and(|status| status.success())
}

fn must(line: &str) {
    assert!(run(line), "failed (is this root, with network namespaces?): {line}");
}

impl Net {
    /// Creates a bridge, which the test itself also uses, and one namespace per node.
    pub fn new(len: usize) -> Self {
        static CALLS: AtomicU8 = AtomicU8::new(0);
        let call = CALLS.fetch_add(1, Ordering::Relaxed);
        // The tag is short, because it is part of device names, which have at most 15 characters.
        let net = Self { tag: format!("t{:x}c{call}", std::process::id()), call, len };
        let tag = &net.tag;
        must(&format!("ip link add {tag} type bridge"));
        must(&format!("ip addr add {}/24 dev {tag}", net.address(200)));
        must(&format!("ip link set {tag} up"));
        for k in 0..len {
            let space = net.space(k);
            must(&format!("ip netns add {space}"));
            must(&format!("ip link add {tag}v{k} type veth peer name eth0 netns {space}"));
            must(&format!("ip link set {tag}v{k} master {tag} up"));
            let inside = format!("ip netns exec {space} ip");
            must(&format!("{inside} link set lo up"));
            must(&format!("{inside} addr add {}/24 dev eth0", net.address(k)));
            must(&format!("{inside} link set eth0 up"));
        }
        net
    }

    fn space(&self, k: usize) -> String {
        format!("{}n{k}", self.tag)
    }

    fn address(&self, k: usize) -> Ipv4Addr {
        let [low, ..] = std::process::id().to_le_bytes();
        Ipv4Addr::new(10, 208 + self.call, low, u8::try_from(k + 1).expect("few nodes"))
    }

    pub fn addresses(&self) -> Vec<NodeAddress> {
        let address = |k| NodeAddress { ip: self.address(k), netns: Some(self.space(k)) };
        (0..self.len).map(address).collect()
    }

    /// Drops all packets from one node to another.
    pub fn cut(&self, from: usize, to: usize) {
        let (space, address) = (self.space(from), self.address(to));
        must(&format!(
            "ip netns exec {space} ip neigh replace {address} lladdr {NOBODY} dev eth0 nud permanent"
        ));
    }

    pub fn heal(&self, from: usize, to: usize) {
        let (space, address) = (self.space(from), self.address(to));
        must(&format!("ip netns exec {space} ip neigh del {address} dev eth0"));
    }
}

impl Drop for Net {
    fn drop(&mut self) {
        for k in 0..self.len {
            run(&format!("ip netns del {}", self.space(k)));
        }
        run(&format!("ip link del {}", self.tag));
    }
}

mod tests {
    use super::{Cluster, Net};
    use crate::cluster::{
        load::{Client, History, Load, read_everything},
        registry::{lists_slow, register_slow},
        status::{leader, wait_leader},
    };
    use crate::harness::{PATIENCE, http::exchange};
    use sim::Outcome;
    use std::{net::SocketAddr, time::Instant};

    const BETWEEN: usize = 60;

    fn publish(to: SocketAddr, key: &str, text: &str) -> bool {
        let form = format!("dataId={key}&group=g&content={text}");
        let answer = exchange(to, "POST", "/nacos/v1/cs/configs", &form);
        answer.is_some_and(|answer| answer.status == 200)
    }

    fn content(of: SocketAddr, key: &str) -> String {
        let target = format!("/nacos/v1/cs/configs?dataId={key}&group=g");
        exchange(of, "GET", &target, "").map_or(String::new(), |answer| answer.body)
    }

    /// A partitioned follower answers a write with an error, but the forwarded write stays in its
    /// socket and reaches the leader when the partition heals. It must not overwrite the newer
    /// write that the leader has accepted meanwhile.
    #[test]
    #[ignore = "needs root and network namespaces"]
    fn late_write_does_not_replace_a_newer_one() {
        let net = Net::new(3);
        let cluster = Cluster::new(net.addresses()).started();
        let leader = wait_leader(&cluster.apis());
        let (alone, others) = ((leader + 1) % 3, [leader, (leader + 2) % 3]);
        for round in 0..3 {
            let (old, new) = (format!("old-{round}"), format!("new-{round}"));
            for other in others {
                net.cut(alone, other);
                net.cut(other, alone);
            }
            assert!(!publish(cluster.api(alone), "k", &old), "a minority acknowledged");
            while !publish(cluster.api(leader), "k", &new) {}
            for other in others {
                net.heal(alone, other);
                net.heal(other, alone);
            }
            // The write of `next` travels behind the delayed write on the same connection. So once
            // `next` is visible, the leader has handled the delayed write.
            while !publish(cluster.api(alone), "next", &new) {}
            for api in cluster.apis() {
                while content(api, "next") != new {}
                assert_eq!(content(api, "k"), new);
            }
        }
    }

    /// A partition isolates the leader. It rejects writes within the time limit, the other nodes
    /// continue, and no write is lost.
    #[test]
    #[ignore = "needs root and network namespaces"]
    fn isolated_leader_refuses_writes_and_loses_none() {
        let net = Net::new(3);
        let cluster = Cluster::new(net.addresses()).started();
        let history = History::new();
        let load = Load::start(&history, &cluster.apis(), 3);
        load.wait_for(BETWEEN);
        let alone = wait_leader(&cluster.apis());
        let others = [(alone + 1) % 3, (alone + 2) % 3];
        for other in others {
            net.cut(alone, other);
            net.cut(other, alone);
        }
        wait_leader(&others.map(|k| cluster.api(k)));
        load.wait_for(BETWEEN);
        let mut client = Client::new(&history);
        assert_ne!(client.publish(cluster.api(alone), 0), Outcome::Done, "a minority acknowledged");
        for other in others {
            net.heal(alone, other);
            net.heal(other, alone);
        }
        while client.publish(cluster.api(alone), 0) != Outcome::Done {}
        load.wait_for(BETWEEN);
        println!("longest time without an acknowledged write: {:?}", load.stop().gap);
        read_everything(&history, &cluster.apis());
        history.verify();
    }

    /// The link between the leader and one follower is cut, but both can still reach the third
    /// node. Meanwhile the follower accepts writes and lists the instances of the leader's clients.
    #[test]
    #[ignore = "needs root and network namespaces"]
    fn broken_link_to_leader_is_bridged_by_third_node() {
        let net = Net::new(3);
        let cluster = Cluster::new(net.addresses()).started();
        let history = History::new();
        let load = Load::start(&history, &cluster.apis(), 3);
        load.wait_for(BETWEEN);
        let a = wait_leader(&cluster.apis());
        let b = (a + 1) % 3;
        net.cut(a, b);
        net.cut(b, a);
        let began = Instant::now();
        register_slow(&[cluster.api(a)]);
        let mut client = Client::new(&history);
        while client.publish(cluster.api(b), 0) != Outcome::Done {
            assert!(began.elapsed() < PATIENCE, "no write at the cut-off follower");
        }
        let written = began.elapsed();
        while !lists_slow(cluster.api(b)) {
            assert!(began.elapsed() < PATIENCE, "not listed beyond the broken link");
        }
        println!("written after {written:?}, listed after {:?} at most", began.elapsed());
        load.wait_for(BETWEEN);
        net.heal(a, b);
        net.heal(b, a);
        load.wait_for(BETWEEN);
        load.stop();
        read_everything(&history, &cluster.apis());
        history.verify();
    }

    /// The leader can first only send messages, and then only receive them. Writes continue in both
    /// cases.
    #[test]
    #[ignore = "needs root and network namespaces"]
    fn one_way_partition_of_leader_does_not_stop_writes() {
        let net = Net::new(3);
        let cluster = Cluster::new(net.addresses()).started();
        let history = History::new();
        let load = Load::start(&history, &cluster.apis(), 3);
        for deaf in [true, false] {
            load.wait_for(BETWEEN);
            let one = wait_leader(&cluster.apis());
            let others = [(one + 1) % 3, (one + 2) % 3];
            for other in others {
                let (from, to) = if deaf { (other, one) } else { (one, other) };
                net.cut(from, to);
            }
            wait_leader(&others.map(|k| cluster.api(k)));
            load.wait_for(BETWEEN);
            assert_ne!(leader(&others.map(|k| cluster.api(k))), None);
            for other in others {
                let (from, to) = if deaf { (other, one) } else { (one, other) };
                net.heal(from, to);
            }
        }
        load.wait_for(BETWEEN);
        println!("longest time without an acknowledged write: {:?}", load.stop().gap);
        read_everything(&history, &cluster.apis());
        history.verify();
    }
}
