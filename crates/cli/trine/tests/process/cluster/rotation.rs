//! Rotation of the cluster secret.

use super::{backup::publish, nodes::Cluster};
use crate::harness::wait_until;

/// In the first round, the nodes know the old secret only from their disks, like nodes that have joined with a token.
#[test]
#[ignore = "seven restarts"]
fn every_node_accepts_writes_during_a_secret_rotation() {
    let mut cluster = Cluster::on_loopback(3).started();
    cluster.home.write("next", "the next secret of this test, long enough");
    for flags in ["--next-cluster-secret-file next", "--cluster-secret-file next"] {
        for k in 0..3 {
            cluster.kill(k);
            cluster.start_with(k, flags);
            cluster.wait_ready(k);
            for node in cluster.apis() {
                wait_until("the node accepts a write", || {
                    publish(node, "restarted", &k.to_string())
                });
            }
        }
    }
    cluster.kill(0);
    let before = cluster.log(0).len();
    cluster.start_with(0, "--cluster-secret-file secret");
    wait_until("the old secret is refused", || {
        cluster.log(0)[before..].contains("refused the secret")
    });
}
