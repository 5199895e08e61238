//! Consistency levels on a node that loses its majority.

use super::{nodes::Cluster, status::wait_leader};
use crate::harness::{http::exchange, wait_for, wait_until};

const CONFIG: &str = "/v1/configs/a?group=g";
const SDK_CONFIG: &str = "/nacos/v1/cs/configs?dataId=a&group=g";

#[test]
fn node_without_majority_refuses_only_reads_with_a_floor() {
    let mut cluster = Cluster::on_loopback(3).started();
    let leader = wait_leader(&cluster.apis());
    let (follower, third) = ((leader + 1) % 3, (leader + 2) % 3);
    let node = cluster.api(follower);
    let get = |target: &str| exchange(node, "GET", target, "").expect("the node runs");
    let read = |level: &str| get(&format!("{CONFIG}&consistency={level}"));
    let run = |cluster: &Cluster, line| cluster.home.run(&format!("{line} --server http://{node}"));
    wait_until("a config is published", || {
        let answer = exchange(node, "POST", "/nacos/v1/cs/configs", "dataId=a&group=g&content=x");
        answer.is_some_and(|answer| answer.body == "true")
    });
    wait_until("the floor is set", || run(&cluster, "ns consistency public auto(2s,50ms)").0 == 0);
    assert!(run(&cluster, "ns get public").1.contains("auto(2000ms,50ms)"));
    for clients in ["/nacos/v2/ns/client/list", "/nacos/v2/core/loader/current"] {
        assert_eq!(get(&format!("{clients}?consistency=linearizable")).status, 400, "{clients}");
    }
    assert_ne!(read("stale").header("x-trine-staleness-ms"), Some("unknown"));
    wait_until("a read is confirmed", || {
        read("auto(2s,500ms)").header("x-trine-consistency") == Some("linearizable")
    });

    cluster.kill(leader);
    cluster.kill(third);
    let weaker = read("auto(3600s,50ms)");
    assert_eq!(weaker.status, 200);
    assert_eq!(weaker.header("x-trine-consistency"), Some("bounded(3600000ms)"));
    assert!(weaker.header("x-trine-consistency-reason").is_some());
    let refused = wait_for("the floor of the namespace is missed without a leader", || {
        Some(get(SDK_CONFIG)).filter(|answer| {
            answer.status == 503 && answer.header("x-trine-consistency-reason") == Some("no-leader")
        })
    });
    assert!(refused.body.contains("bounded(2000ms): no leader is known"), "{}", refused.body);
    for level in ["linearizable", "bounded(2s)", "auto(2s,50ms)"] {
        assert_eq!(read(level).status, 503, "{level}");
    }
    assert_eq!((get(CONFIG).status, read("stale").status), (200, 200));
    let (code, output, note) = run(&cluster, "config get a --group g");
    assert!(code == 0 && output.contains('x') && note.contains("no-leader"), "{note}");
    for line in ["config get a --group g -c linearizable", "backup create -"] {
        let (code, _, error) = run(&cluster, line);
        assert!(code != 0 && error.contains("too-stale"), "{line}: {error}");
    }

    cluster.start(third);
    wait_until("SDKs read again", || get(SDK_CONFIG).body == "x");
}
