//! A node announces an address that works, or says that it cannot: with host names on Debian, in
//! Docker, with IPv6, and with a dead name server. The nodes use the default listen addresses, and
//! the clients run on another machine. Besides root, these tests need `nft` and `redis-cli`.

mod name_server;
mod site;

use crate::harness::{wait_for, wait_until};
use site::{CLIENT, NODES, Site, name};

const AUTO: &str = "--advertise {name} --cache-cluster auto";
const SINGLE: &str = "--advertise {name} --cache-cluster single --cache-replicas 1";
const FIRST: &str = "n0.test";

#[test]
#[ignore = "needs root and network namespaces"]
fn redirects_work_although_own_name_is_loopback() {
    let mut site = Site::debian();
    site.start_cluster(NODES.map(name), AUTO);
    site.wait_cache_at(FIRST, &NODES.map(|k| site.ip(k)));
}

#[test]
#[ignore = "needs root and network namespaces"]
fn sentinel_names_primary_although_own_name_is_loopback() {
    let mut site = Site::debian();
    site.start_cluster(NODES.map(name), SINGLE);
    let primary = wait_for("Sentinel names a primary", || {
        let reply = site.redis(FIRST, "sentinel masters\n");
        reply.lines().skip_while(|line| *line != "ip").nth(1).map(str::to_owned)
    });
    assert!(NODES.iter().any(|k| site.ip(*k).to_string() == primary), "{primary}");
    wait_until("the primary accepts writes", || site.redis(&primary, "set k 1\n") == "OK\n");
}

/// The machine has neither a peer nor a default route.
#[test]
#[ignore = "needs root and network namespaces"]
fn single_node_announces_its_interface() {
    let mut site = Site::debian();
    site.start(0, &format!("{AUTO} --cache-replicas 0"));
    site.wait_cache_at(FIRST, &[site.ip(0)]);
}

/// The first machine has a second network, to which its default route leads.
#[test]
#[ignore = "needs root and network namespaces"]
fn address_of_links_is_preferred_to_default_route() {
    let mut site = Site::debian();
    site.shell(
        0,
        "ip link add other type veth peer name other-end
         ip addr add 192.168.77.2/24 dev other
         ip link set other up
         ip link set other-end up
         ip route add default via 192.168.77.1",
    );
    let cluster = "--cluster-secret-file secret --cache-replicas 1";
    site.start(0, &format!("{AUTO} {cluster}"));
    site.server(0).wait_ready();
    for k in [1, 2] {
        site.start(k, &format!("{AUTO} {cluster} --join {FIRST}"));
    }
    site.wait_cache_at(FIRST, &NODES.map(|k| site.ip(k)));
}

/// Only the name leads to the published ports. That of the last node is registered late.
#[test]
#[ignore = "needs root and network namespaces"]
fn name_behind_nat_is_announced_once_it_resolves() {
    let mut site = Site::with_names().in_docker();
    let ips = NODES.map(|k| site.ip(k));
    site.dns.set(&name(2), &[]);
    site.start_cluster(ips.map(|ip| ip.to_string()), AUTO);
    site.dns.set(&name(2), &[ips[2]]);
    site.wait_cache_at(FIRST, &ips);
}

#[test]
#[ignore = "needs root and network namespaces"]
fn containers_with_one_address_warn_and_keep_their_links() {
    let mut site = Site::with_names().in_docker();
    site.start_cluster(NODES.map(name), "");
    let expected = NODES.map(|k| format!("address-wrong [n{k}]"));
    wait_until("the cause is reported, and no node as down", || {
        let all = site.warnings(FIRST).unwrap_or_default();
        expected.iter().all(|it| all.contains(it)) && !all.concat().contains("node-down")
    });
    for k in NODES {
        site.server(k).wait_logged("set `advertise` there");
        let published = site.trine(&name(k), &format!("config put key-{k} secret"));
        assert!(!published.contains("error"), "{published}");
    }
    assert!(site.trine(FIRST, "cluster warnings").contains("set `advertise` on n1"));
    let members = site.trine(FIRST, "cluster members");
    assert!(!members.contains("Start them again"), "{members}");

    site.start_cluster(NODES.map(name), "--advertise {name}");
    wait_until("no warning remains", || site.warnings(FIRST).is_some_and(|it| it.is_empty()));
}

#[test]
#[ignore = "needs root and network namespaces"]
fn loopback_is_never_detected_and_is_reported_if_advertised() {
    let mut site = Site::debian();
    site.start_cluster(NODES.map(name), "");
    wait_until("each node advertises its interface", || {
        let members = site.trine(FIRST, "cluster members");
        NODES.iter().all(|k| members.contains(&format!("{}:7848", site.ip(*k))))
    });
    for (flags, expected) in [("--advertise 127.0.0.1", true), ("", false)] {
        site.kill(2);
        site.start(2, &format!("--join {} --cluster-secret-file secret {flags}", site.ip(0)));
        site.server(2).wait_ready();
        wait_until(&format!("the warning is there: {expected}"), || {
            let warnings = site.warnings(FIRST);
            warnings.is_some_and(|all| all.iter().any(|it| it == "address-wrong [n2]") == expected)
        });
    }
}

#[test]
#[ignore = "needs root and network namespaces"]
fn node_without_network_refuses_to_detect_an_address() {
    let mut site = Site::new();
    site.shell(0, "ip addr flush dev eth0");
    site.start(0, "--join n1.test --cluster-secret-file secret");
    let code = wait_for("the node ends", || site.server(0).process.exit_code());
    assert_eq!(code, 75, "systemd starts it again");
    site.server(0).wait_logged("set --advertise");
}

#[test]
#[ignore = "needs root and network namespaces"]
fn cluster_forms_with_names_on_ipv6_only() {
    let mut site = Site::new();
    let ips = site.add_ipv6("fd00:7");
    let hosts = NODES.map(|k| format!("{} {}\n", ips[k], name(k))).concat();
    for k in 0..=CLIENT {
        site.shell(k, "ip -4 addr flush dev eth0");
        site.home.write(&format!("hosts-{k}"), &hosts);
    }
    site.start_cluster(NODES.map(name), AUTO);
    site.wait_cache_at(FIRST, &ips[..CLIENT]);
    assert!(!site.server(0).log().contains("open to the internet"), "fd00::/8 is not global");
}

/// One node is told to accept only IPv6 on such sockets, which must not change the default.
#[test]
#[ignore = "needs root and network namespaces"]
fn names_with_both_records_serve_both_families() {
    let mut site = Site::new();
    let ips = site.add_ipv6("2001:db8:7");
    for k in NODES {
        site.dns.set(&name(k), &[ips[k], site.ip(k)]);
    }
    site.shell(1, "echo 1 > /proc/sys/net/ipv6/bindv6only");
    site.start_cluster(NODES.map(name), AUTO);
    site.wait_cache_at(&ips[0].to_string(), &NODES.map(|k| site.ip(k)));
    let client = site.redis(&site.ip(0).to_string(), "client info\n");
    assert!(client.contains(&format!(" addr={}:", site.ip(CLIENT))), "{client}");
    site.server(0).wait_logged("2001:db8:7::1 is a global IPv6 address");
}

#[test]
#[ignore = "needs root and network namespaces"]
fn debian_with_both_records_announces_ipv4() {
    let mut site = Site::debian();
    let ips = site.add_ipv6("2001:db8:7");
    for k in NODES {
        site.dns.set(&name(k), &[ips[k], site.ip(k)]);
    }
    site.start_cluster(NODES.map(name), AUTO);
    site.wait_cache_at(FIRST, &NODES.map(|k| site.ip(k)));
}

#[test]
#[ignore = "needs root and network namespaces"]
fn explicit_ipv4_and_machine_without_ipv6_serve_ipv4_alone() {
    let mut site = Site::with_names();
    let ips = site.add_ipv6("2001:db8:7");
    site.shell(1, "echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6");
    site.start(0, "--listen-api 0.0.0.0:8848");
    site.start(1, "");
    for k in [0, 1] {
        wait_until("IPv4 is served", || site.warnings(&name(k)).is_some());
        assert!(!site.server(k).log().contains("open to the internet"));
    }
    assert_eq!(site.warnings(&format!("[{}]", ips[0])), None);
}

/// Replication has connections of its own, which need the names, too.
#[test]
#[ignore = "needs root and network namespaces"]
fn nodes_link_and_replicate_although_first_name_server_is_dead() {
    let mut site = Site::with_names();
    let is_well = |site: &Site| site.warnings(FIRST).is_some_and(|it| it.is_empty());
    site.start_cluster(NODES.map(name), AUTO);
    site.wait_cache_at(FIRST, &NODES.map(|k| site.ip(k)));
    site.add_dead_name_server();
    site.start_cluster(NODES.map(name), AUTO);
    site.wait_cache_at(FIRST, &NODES.map(|k| site.ip(k)));
    wait_until("all links and replicas are up", || is_well(&site));
    let slow = "slow lookup of a node's name: check the name servers in /etc/resolv.conf";
    let lines = site.home.logged("node-0", slow);
    assert_eq!(lines.iter().filter(|line| line["address"] == "n1.test:7848").count(), 1);
}
