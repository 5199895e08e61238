//! How own keys are stored, kept and limited.

use super::{
    laws::proposed,
    retention::Node,
    scripts::{key, publish, publish_gray, start_rollout, with_note, write_of},
    writes::batch,
};
use crate::{
    Action, Author, DetailsPatch, GrayName, GrayRule, OWN_KEYS_BYTES_MAX, OWN_KEYS_MAX, Outcome,
    OwnKeys, OwnKeysPatch, Person, Request, Review, Verdict,
};
use base::Now;

fn marks() -> OwnKeys {
    ["db.url", "db.name"].into_iter().map(Into::into).collect()
}

fn publish_marked(content: &str, own_keys: impl Into<OwnKeysPatch>) -> Request {
    let details = DetailsPatch { own_keys: Some(own_keys.into()), ..DetailsPatch::default() };
    Request::write(Action::publish(key("app"), content.into(), None, details), Author::default())
}

fn stored(node: &Node) -> OwnKeys {
    node.config.entries[&key("app")].details.own_keys.clone()
}

#[test]
fn own_keys_survive_other_writes_and_restarts() {
    let mut node = Node::new();
    let promote = Action::PromoteGray { key: key("app"), name: GrayName::Beta, cas_md5: None };
    for request in [
        publish_marked("a", marks()),
        publish("app", &"b".repeat(200), None),
        batch(&[("app", Some("c"))]),
        publish_gray("app", GrayRule::Beta("10.0.0.1".into()), "d", None),
        Request::write(promote, Author::default()),
        start_rollout("app", "e", &[100], None),
    ] {
        let command = proposed(&mut node.config, Now::START, request).into_logged();
        assert!(matches!(node.apply(command), Outcome::Published(_)));
        node.history();
        assert_eq!(stored(&node), marks());
    }
}

#[test]
fn write_that_expects_other_own_keys_is_a_conflict() {
    let mut node = Node::new();
    let patch = OwnKeysPatch { keys: marks(), expected: Some(OwnKeys::default()) };
    let command = proposed(&mut node.config, Now::START, publish_marked("a", patch)).into_logged();
    assert!(matches!(node.apply(command.clone()), Outcome::Published(_)));
    assert!(matches!(node.apply(command), Outcome::Conflicts(_)));
}

#[test]
fn requested_own_keys_take_effect_with_the_approval() {
    let mut node = Node::new();
    node.run(publish("app", "a", None));
    for (id, wanted) in [(1, marks()), (2, OwnKeys::default())] {
        let mut request = with_note(publish_marked("a", wanted.clone()), "why");
        write_of(&mut request).review =
            Review::Request(Person { name: "ann".into(), id: "ann".into() });
        node.run(request);
        node.assert_restart_keeps_requests();
        assert_ne!(stored(&node), wanted);
        node.decide(id, Verdict::Approve);
        assert_eq!(stored(&node), wanted);
    }
}

#[test]
fn own_keys_are_limited() {
    let is_accepted = |keys: Vec<String>| {
        let mut request =
            publish_marked("a", keys.into_iter().map(Into::into).collect::<OwnKeys>());
        Node::new().config.command_for(Box::new(write_of(&mut request).clone()), 0).is_ok()
    };
    assert!(!is_accepted(vec![String::new()]));
    for excess in [0, 1] {
        let many = (0..OWN_KEYS_MAX + excess).map(|number| number.to_string()).collect();
        let long = vec!["k".repeat(OWN_KEYS_BYTES_MAX + excess)];
        assert_eq!([is_accepted(many), is_accepted(long)], [excess == 0; 2]);
    }
}
