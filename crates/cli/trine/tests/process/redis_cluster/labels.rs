//! Cluster labels on the bus.

use super::{
    replicate, settle,
    store::{Store, server_line},
};
use crate::harness::{Home, Server, redis, wait_until};

fn start(home: &Home, port: u16, label: &str) -> Server {
    Server::start(home, &server_line(port, &format!("--cluster-label {label}")))
}

#[test]
fn replica_with_another_label_reaches_neither_bus_nor_keys() {
    let ports = [(); 3].map(|()| redis::reserve_ports(1));
    let [primary, replica, copy] = ports.map(Store::at);
    let primary_node = start(&Home::new(), ports[0], "production");
    let home = Home::new();
    let replica_node = start(&home, ports[1], "production");
    assert_eq!(primary.ask(&["cluster", "addslotsrange", "0", "16383"]), "OK");
    assert_eq!(replica.ask(&["cluster", "meet", "127.0.0.1", &ports[0].to_string()]), "OK");
    settle(&[&primary, &replica]);
    assert_eq!(primary.ask(&["set", "before", "1"]), "OK");
    replicate(&replica, &primary, &[&primary, &replica]);
    drop(replica_node);
    assert_eq!(primary.ask(&["set", "after", "1"]), "OK");

    let copy_node = start(&home, ports[2], "drill");
    primary_node.wait_logged("different cluster labels");
    copy_node.wait_logged("it has not answered on the cluster bus");
    assert!(!primary.ask(&["cluster", "nodes"]).contains(&copy.address()));
    assert_ne!(copy.ask(&["dbsize"]), "2");
    drop(copy_node);

    let _replica_node = start(&home, ports[1], "production");
    wait_until("the replica catches up", || replica.ask(&["dbsize"]) == "2");
}
