//! Runs of clusters: faults, a calm phase, then everything must recover. A few seeds are fixed.
//! `SEEDS=1000..1020 cargo test -p sim --test cluster_seeds three_nodes` runs other seeds.

use sim::run_cluster;

fn pass(seed: u64, nodes: usize) {
    let report = run_cluster(seed, nodes, None, false);
    assert!(report.passed(), "{nodes} nodes, {report}\n{}", report.timeline.join("\n"));
}

#[test]
fn seeds_of_three_nodes_pass() {
    for seed in testkit::seeds(1..=6) {
        pass(seed, 3);
    }
}

#[test]
fn seed_of_five_nodes_passes() {
    for seed in testkit::seeds([1]) {
        pass(seed, 5);
    }
}
