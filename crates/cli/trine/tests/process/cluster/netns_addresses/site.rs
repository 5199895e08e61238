//! Three machines for nodes and one for clients, each with its own `/etc/hosts` and `resolv.conf`.

use super::name_server::NameServer;
use crate::{
    cluster::netns::Net,
    harness::{Home, PROGRAM, Process, Server, wait_until},
};
use serde_json::Value;
use std::{
    net::{IpAddr, Ipv4Addr},
    process::Command,
};

pub const NODES: [usize; 3] = [0, 1, 2];
pub const CLIENT: usize = 3;
/// Number of a machine that does not exist.
const ABSENT: usize = 50;
/// Mounts the files of the machine `$0`. `ip netns exec` has made the mounts private.
const MOUNT: &str = "mount --bind hosts-$0 /etc/hosts && mount --bind resolv-$0 /etc/resolv.conf";

pub struct Site {
    servers: [Option<Server>; 3],
    /// The namespace in which the programs of each machine run: its own, or that of its container.
    spaces: Vec<String>,
    pub dns: NameServer,
    pub home: Home,
    net: Net,
}

pub fn name(k: usize) -> String {
    format!("n{k}.test")
}

impl Site {
    /// Machines with IPv4, whose names are not in the DNS yet.
    pub fn new() -> Self {
        let (net, home) = (Net::new(CLIENT + 1), Home::new());
        let machines = net.addresses();
        let [a, b, c, _] = machines[0].ip.octets();
        let dns = NameServer::start(Ipv4Addr::new(a, b, c, 201));
        home.write("secret", "a secret of this test, long enough");
        for k in 0..=CLIENT {
            home.write(&format!("hosts-{k}"), "127.0.0.1 localhost\n");
            home.write(&format!("resolv-{k}"), format!("nameserver {}\n", dns.ip));
        }
        let spaces = machines.into_iter().filter_map(|it| it.netns).collect();
        Self { servers: [None, None, None], spaces, dns, home, net }
    }

    /// Machines with A records.
    pub fn with_names() -> Self {
        let site = Self::new();
        for k in NODES {
            site.dns.set(&name(k), &[site.ip(k)]);
        }
        site
    }

    /// Like `with_names`, but each machine maps its own name to 127.0.1.1.
    pub fn debian() -> Self {
        let site = Self::with_names();
        for k in NODES {
            site.home.write(&format!("hosts-{k}"), format!("127.0.1.1 {}\n", name(k)));
        }
        site
    }

    /// The nodes run in containers, all at 172.17.0.2, whose ports are published.
    pub fn in_docker(mut self) -> Self {
        for k in NODES {
            let (container, ip) = (format!("{}d", self.spaces[k]), self.ip(k));
            let made = Command::new("ip").args(["netns", "add", &container]).status();
            assert!(made.is_ok_and(|status| status.success()));
            self.shell(
                k,
                &format!(
                    "ip link add docker0 type veth peer name eth0 netns {container}
                 ip addr add 172.17.0.1/16 dev docker0
                 ip link set docker0 up
                 echo 1 > /proc/sys/net/ipv4/ip_forward
                 nft add table ip nat
                 nft add chain ip nat published '{{ type nat hook prerouting priority -100; }}'
                 nft add rule ip nat published ip daddr {ip} dnat to 172.17.0.2
                 nft add chain ip nat outgoing '{{ type nat hook postrouting priority 100; }}'
                 nft add rule ip nat outgoing ip saddr 172.17.0.2 masquerade"
                ),
            );
            self.spaces[k] = container;
            self.shell(
                k,
                "ip link set lo up
                 ip addr add 172.17.0.2/16 dev eth0
                 ip link set eth0 up
                 ip route add default via 172.17.0.1",
            );
        }
        self
    }

    pub fn ip(&self, k: usize) -> IpAddr {
        self.net.addresses()[k].ip.into()
    }

    /// Gives each machine an address in this network of 64 bits, and returns them.
    pub fn add_ipv6(&self, prefix: &str) -> [IpAddr; CLIENT + 1] {
        std::array::from_fn(|k| {
            let ip = format!("{prefix}::{}", k + 1);
            self.shell(k, &format!("ip addr add {ip}/64 dev eth0 nodad"));
            ip.parse().expect("an address")
        })
    }

    /// Puts a name server first that never answers the nodes.
    pub fn add_dead_name_server(&self) {
        let [a, b, c, _] = self.dns.ip.octets();
        let servers =
            format!("nameserver {a}.{b}.{c}.{}\nnameserver {}\n", ABSENT + 1, self.dns.ip);
        for k in NODES {
            self.net.cut(k, ABSENT);
            self.home.write(&format!("resolv-{k}"), &servers);
        }
    }

    fn command(&self, k: usize, program: &[&str], line: &str) -> Command {
        let (script, machine) = (format!(r#"{MOUNT} && exec "$@""#), k.to_string());
        let enter = ["ip", "netns", "exec", &self.spaces[k], "sh", "-c", &script, &machine];
        let mut command = self.home.command_through(&[&enter, program].concat(), line);
        // The nodes use the default listen addresses.
        command.env_remove("TRINE_LISTEN_PEER");
        command
    }

    pub fn shell(&self, k: usize, script: &str) {
        let (code, _, errors) =
            Process::spawn(&mut self.command(k, &["sh", "-ec", script], "")).finish();
        assert_eq!(code, 0, "{script}: {errors}");
    }

    /// Starts a node without waiting for it. `{name}` stands for its host name.
    pub fn start(&mut self, k: usize, flags: &str) {
        let flags = flags.replace("{name}", &name(k));
        let line = format!("server --auth off --name n{k} --data data-{k} {flags}");
        let command = self.command(k, &[PROGRAM], &line);
        self.servers[k] = Some(Server::spawn(&self.home, &format!("node-{k}"), command));
    }

    /// Starts or restarts all nodes as a cluster. They find each other at `hosts`.
    pub fn start_cluster(&mut self, hosts: [String; 3], flags: &str) {
        self.servers = [None, None, None];
        let join = hosts.join(" --join ");
        for k in NODES {
            self.start(
                k,
                &format!("--expect 3 --cluster-secret-file secret --join {join} {flags}"),
            );
        }
        for server in self.servers.iter_mut().flatten() {
            server.wait_ready();
        }
    }

    pub fn server(&mut self, k: usize) -> &mut Server {
        self.servers[k].as_mut().expect("it was started")
    }

    pub fn kill(&mut self, k: usize) {
        self.servers[k] = None;
    }

    /// Runs `trine LINE` as a client of the node at `host`. Returns all that it has printed.
    pub fn trine(&self, host: &str, line: &str) -> String {
        let line = format!("{line} --server http://{host}:8848");
        let (_, output, errors) =
            Process::spawn(&mut self.command(CLIENT, &[PROGRAM], &line)).finish();
        output + &errors
    }

    /// The warnings of the cluster, each as its kind and its nodes. `None` if a node is silent.
    pub fn warnings(&self, host: &str) -> Option<Vec<String>> {
        let printed = self.trine(host, "cluster warnings -o json");
        let all = serde_json::Deserializer::from_str(&printed).into_iter::<Value>().next()?.ok()?;
        all["silent"].as_array().filter(|silent| silent.is_empty())?;
        let describe = |it: &Value| format!("{} {}", it["kind"], it["nodes"]).replace('"', "");
        Some(all["items"].as_array()?.iter().map(describe).collect())
    }

    /// Runs commands with `redis-cli`, which follows redirects.
    pub fn redis(&self, host: &str, commands: &str) -> String {
        let mut command =
            self.command(CLIENT, &["timeout", "10", "redis-cli", "-c", "-h", host], "");
        Process::spawn(&mut command).with_input(commands).finish().1
    }

    /// Waits until the cache names exactly these addresses, and a client can write to all shards.
    #[track_caller]
    pub fn wait_cache_at(&self, host: &str, ips: &[IpAddr]) {
        const KEYS: usize = 40;
        wait_until(&format!("the cache announces {ips:?}"), || {
            let slots = self.redis(host, "cluster slots\n");
            let named: Vec<IpAddr> = slots.lines().filter_map(|line| line.parse().ok()).collect();
            named.iter().all(|ip| ips.contains(ip)) && ips.iter().all(|ip| named.contains(ip))
        });
        let writes: String = (0..KEYS).map(|key| format!("set key-{key} 1\n")).collect();
        wait_until("all writes succeed", || {
            self.redis(host, &writes).matches("OK").count() == KEYS
        });
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        for container in self.spaces.iter().filter(|space| space.ends_with('d')) {
            let _ = Command::new("ip").args(["netns", "del", container]).status();
        }
    }
}
