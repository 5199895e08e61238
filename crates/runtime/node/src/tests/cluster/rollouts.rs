//! Rollouts with listeners on several nodes.

use super::Cluster;
use crate::{ViewUpdate, tests::config_key};
use base::NodeId;
use config::{Audience, Author, Request, RolloutPlan};
use testkit::{Subject, duration};

#[test]
fn rollout_step_counts_listeners_of_all_nodes() {
    let mut cluster = Cluster::new(3, false);
    cluster.wait(duration("5s"));
    cluster.run_step(&["publish", "leader", "k", "old"]);
    cluster.wait(duration("1s"));
    let nodes: Vec<NodeId> = cluster.nodes.keys().copied().collect();
    let audience =
        |at: u64| Audience { addresses: vec![at.to_string().into()], ..Audience::default() };
    for (listener, node) in (0..150).zip(nodes.iter().cycle()) {
        let items = vec![(config_key("k"), "".into())];
        let listen =
            Request::Listen { listener, items, audience: audience(listener), is_confirmed: true };
        cluster.ask(*node, edge::Request::Config(listen));
    }
    let start = Request::write(
        config::Action::start_rollout(
            config_key("k"),
            "new".into(),
            None,
            None,
            Box::new(RolloutPlan { steps: vec![40, 100], interval_ms: 10_000, guard: None }),
        ),
        Author::default(),
    );
    cluster.ask(nodes[0], edge::Request::Config(start));
    cluster.wait(duration("500ms"));
    let grays = |view| match view {
        ViewUpdate::Config(config::ViewUpdate::Grays(grays)) => Some(grays),
        _ => None,
    };
    let grays = cluster.nodes[&nodes[0]].views_from_scratch().into_iter().find_map(grays);
    let grays = grays.expect("the rollout runs");
    assert_eq!((0..150).filter(|at| grays.of(&audience(*at)).is_some()).count(), 60);
}
