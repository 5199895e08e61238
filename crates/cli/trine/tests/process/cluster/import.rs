//! Three nodes with identical settings replace a Nacos cluster.

use super::nodes::Cluster;
use crate::{
    harness::{http::exchange, wait_until},
    import::{APP, APP_CONTENT, write_files},
};

/// Starts a node with settings like those of the Helm chart, and with a Nacos database.
fn start(cluster: &mut Cluster, k: usize, flags: &str) {
    let seeds: Vec<_> = cluster.nodes.iter().map(|node| node.address.ip.to_string()).collect();
    let common = "--expect 3 --join-epoch 1 --cluster-secret-file secret --file mysql.properties";
    cluster.start_with(k, &format!("--join {} {common} {flags}", seeds.join(",")));
}

/// Waits until a node is ready. Until then, it may reject reads, but must not give another answer
/// than `content`.
fn wait_serves(cluster: &Cluster, k: usize, content: &str) {
    let get = |target| exchange(cluster.api(k), "GET", target, "");
    wait_until("the node serves the config", || {
        let Some(answer) = get(APP).filter(|answer| answer.status < 500) else { return false };
        assert_eq!(answer.body, content);
        get("/readyz").is_some_and(|answer| answer.status == 200)
    });
}

#[test]
fn cluster_waits_for_data_imports_once_and_replaces_a_lost_disk() {
    let mut cluster = Cluster::on_loopback(3);
    write_files(&cluster.home);
    for k in 0..3 {
        start(&mut cluster, k, "");
        wait_until("the node says what to do", || {
            let answer = exchange(cluster.api(k), "GET", "/readyz?verbose", "");
            answer.is_some_and(|it| it.status == 503 && it.body.contains("--import FILE"))
        });
    }
    for k in 0..3 {
        cluster.terminate(k);
    }
    for k in 0..3 {
        start(&mut cluster, k, "--import dump.sql");
    }
    for k in 0..3 {
        wait_serves(&cluster, k, APP_CONTENT);
    }
    let imports = |cluster: &Cluster, k| cluster.log(k).matches("import complete").count();
    let importer = (0..3).find(|k| imports(&cluster, *k) > 0).expect("one has imported");
    let published = exchange(cluster.api(importer), "POST", APP, "content=changed");
    assert_eq!(published.expect("an answer").body, "true");
    for flags in ["--import dump.sql", ""] {
        cluster.kill(importer);
        std::fs::remove_dir_all(&cluster.nodes[importer].data).expect("a directory");
        start(&mut cluster, importer, flags);
        wait_until("the node has joined", || cluster.banner(importer).contains("ready in"));
        wait_serves(&cluster, importer, "changed");
    }
    assert_eq!((0..3).map(|k| imports(&cluster, k)).sum::<usize>(), 1);
}

#[test]
fn nodes_in_cluster_conf_form_one_cluster() {
    let mut cluster = Cluster::on_loopback(3);
    let members: Vec<String> = cluster.apis().iter().map(ToString::to_string).collect();
    cluster.home.write("cluster.conf", members.join("\n"));
    cluster.home.write("application.properties", "");
    for k in 0..3 {
        cluster.start_with(k, "--cluster-secret-file secret --file application.properties");
    }
    cluster.wait_all_ready();
    let published = exchange(cluster.api(0), "POST", APP, "content=shared");
    assert_eq!(published.expect("an answer").body, "true");
    for k in 1..3 {
        wait_until("the node has the config of the first one", || {
            exchange(cluster.api(k), "GET", APP, "").is_some_and(|answer| answer.body == "shared")
        });
    }
}
