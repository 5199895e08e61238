//! The cache in a cluster: one node runs it.

use super::setup::{Cluster, settings, soon};
use serde_json::Value;
use server::{CacheCluster, CacheSettings};
use std::net::SocketAddr;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

/// Waits until exactly one running node has opened its cache port, and returns the index of that
/// node.
async fn owner(cluster: &Cluster) -> usize {
    let decided = async {
        loop {
            let open: Vec<usize> = (0..3).filter(|node| cluster.redis(*node).is_some()).collect();
            if let [one] = open[..] {
                return one;
            }
            tokio::task::yield_now().await;
        }
    };
    soon("one node runs the cache", decided).await
}

async fn ping(address: SocketAddr) -> String {
    let mut socket = TcpStream::connect(address).await.expect("the port is open");
    socket.write_all(b"ping\r\nquit\r\n").await.expect("sent");
    let mut reply = String::new();
    soon("a reply", socket.read_to_string(&mut reply)).await.expect("text");
    reply
}

/// Short name of the member that runs the cache, according to the member list of `node`.
async fn listed(cluster: &Cluster, node: usize) -> Option<String> {
    let page: Value =
        serde_json::from_str(&cluster.page(node, "/v1/cluster/members").await).ok()?;
    let members = page["members"].as_array()?;
    let member = members.iter().find(|member| member["cache"] == true)?;
    Some(member["node"].as_str()?.to_owned())
}

#[tokio::test(flavor = "multi_thread")]
async fn second_cache_stays_closed_until_first_is_removed() {
    let mut with_cache = settings(7);
    with_cache.cache = CacheSettings {
        cluster: CacheCluster::Single,
        listen: Some(([127, 0, 0, 1], 0).into()),
        ..CacheSettings::default()
    };
    let mut cluster = Cluster::with_settings(vec![with_cache; 3]).await;
    let first = owner(&cluster).await;
    assert_eq!(ping(cluster.redis(first).expect("open")).await, "+PONG\r\n+OK\r\n");
    let name = listed(&cluster, first).await.expect("the owner is listed");
    for node in 0..3 {
        let same = async { while listed(&cluster, node).await.as_ref() != Some(&name) {} };
        soon("all nodes list the same one", same).await;
    }

    cluster.stop(first).await;
    let others: Vec<usize> = (0..3).filter(|node| *node != first).collect();
    assert!(others.iter().all(|node| cluster.redis(*node).is_none()), "it may come back");
    cluster.remove(others[0], &name).await;
    let second = owner(&cluster).await;
    assert_eq!(ping(cluster.redis(second).expect("open")).await, "+PONG\r\n+OK\r\n");
    cluster.end().await;
}
