//! Several servers in one process, linked over loopback. Changes at one node must appear at the
//! others.
#![allow(clippy::disallowed_methods)]

mod admin_api;
mod cache;
mod consoles;
mod drain;
mod headers;
mod rebalance;
mod setup;

use crate::attacks::grpc_client;
use setup::{Cluster, PATIENCE, soon};

#[tokio::test(flavor = "multi_thread")]
async fn cluster_of_three_survives_loss_of_one() {
    let mut cluster = Cluster::start(3).await;
    let [first, second, third] = [0, 1, 2];
    cluster.publish(first, "shared", "one").await;
    for node in [second, third] {
        cluster.until_config(node, "shared", "one").await;
    }
    cluster.register(second, "svc", "10.0.0.2").await;
    for node in [first, third] {
        cluster.until_listed(node, "svc", &["10.0.0.2"]).await;
    }
    let page = cluster.page(second, "/metrics").await;
    let linked = page.lines().filter(|line| line.starts_with("trine_peer_linked{"));
    assert_eq!(linked.filter(|line| line.ends_with(" 1")).count(), 2, "{page}");
    cluster.stop(first).await;
    cluster.publish_when_possible(second, "shared", "two").await;
    cluster.until_config(third, "shared", "two").await;
    cluster.register(third, "svc", "10.0.0.3").await;
    cluster.until_listed(second, "svc", &["10.0.0.3"]).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn node_with_other_secret_cannot_join() {
    let cluster = Cluster::start(1).await;
    let outsider = cluster.start_with_other_secret().await;
    let refused = async {
        while !cluster
            .page(0, "/metrics")
            .await
            .contains("trine_peer_refused_total{reason=\"proof\"}")
        {
            tokio::task::yield_now().await;
        }
    };
    soon("the stranger is refused", refused).await;
    assert!(!outsider.is_ready(), "it waits for a cluster that does not let it in");
    outsider.stop().await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn connection_flood_on_peer_port_blocks_no_node() {
    let mut cluster = Cluster::start(1).await;
    let token = cluster.create_token(0).await;
    let mut connections = Vec::new();
    // Opens far more connections than the limit for unauthenticated ones. None of them sends
    // anything.
    for _ in 0..1_000 {
        connections.push(cluster.open_peer_connection(0).await);
    }
    cluster.join(&token).await;
    cluster.publish(1, "through", "crowd").await;
    drop(connections);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn single_node_opens_no_peer_port() {
    let settings = setup::settings(0);
    let settings = server::Settings { cluster: server::ClusterSettings::default(), ..settings };
    let running = server::start(settings).await.expect("free ports");
    assert_eq!(running.peer, None);
    tokio::time::timeout(PATIENCE, running.ready()).await.expect("ready");
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn join_token_admits_one_node() {
    let mut cluster = Cluster::alone().await;
    cluster.publish(0, "before", "one").await;
    let token = cluster.create_token(0).await;
    cluster.join(&token).await;
    cluster.until_config(1, "before", "one").await;
    cluster.publish(1, "after", "two").await;
    cluster.until_config(0, "after", "two").await;
    cluster.end().await;
}
