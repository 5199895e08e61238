//! Partial updates, and writes that change nothing.

use super::scripts::{key, publish_gray, write_of};
use crate::{
    Action, Author, Command, Config, Details, DetailsPatch, GrayName, GrayPatch, GrayRule, Input,
    Outcome, Output, Patch, Refusal, Request, Review, Settings, md5_hex,
};
use base::{ConnectionId, HybridTime, LogIndex, NodeId, Now, RequestId};
use journal::Kind;

/// The plane with its log.
struct Node(Config, LogIndex);

impl Node {
    fn new() -> Self {
        Self(Config::new(Settings::default()), LogIndex(0))
    }

    fn propose(&mut self, request: Request) -> Command {
        while self.0.poll().is_some() {}
        let from = ConnectionId { node: NodeId(1), boot: HybridTime(1), counter: 1 };
        self.0.step(Now::START, Input::Request { from, id: RequestId(1), request });
        match self.0.poll() {
            Some(Output::Propose { command, .. }) => command,
            other => panic!("no proposal: {other:?}"),
        }
    }

    fn apply(&mut self, command: Command) -> Outcome {
        while self.0.poll().is_some() {}
        self.1 = self.1.next();
        let applied = self.0.apply(self.1, command);
        if !matches!(applied.outcome, Outcome::Published(_)) {
            let output =
                self.0.poll().filter(|it| !matches!(it, Output::Event(Kind::Refused(_), _)));
            assert_eq!((applied.rows, output), (Vec::new(), None));
        }
        applied.outcome
    }

    fn run(&mut self, request: Request) -> Outcome {
        let command = self.propose(request);
        self.apply(command)
    }

    fn details(&self) -> &Details {
        &self.0.entry(&key("app")).expect("it was published").details
    }
}

fn patch(content: &str, details: DetailsPatch) -> Request {
    let patch = Patch { key: key("app"), cas_md5: None, to: Some((content.into(), details)) };
    Request::write(Action::patch_all(vec![patch]), Author::default())
}

fn describe(details: DetailsPatch) -> Request {
    Request::write(
        Action::Describe { key: key("app"), details: Box::new(details) },
        Author::default(),
    )
}

fn beta(content: &str, ips: Option<&str>) -> Request {
    let (name, rule) = (GrayName::Beta, ips.map(|ips| GrayRule::Beta(ips.into())));
    let (key, content) = (key("app"), content.into());
    let patch = GrayPatch { key, name, rule, content, encrypted_data_key: None, cas_md5: None };
    Request::write(Action::patch_gray(patch), Author::default())
}

fn promote() -> Request {
    let (name, author) = (GrayName::Beta, Author::default());
    Request::write(Action::PromoteGray { key: key("app"), name, cas_md5: None }, author)
}

fn tags(text: &str) -> DetailsPatch {
    DetailsPatch { tags: Some(text.into()), ..DetailsPatch::default() }
}

#[test]
fn concurrent_patches_keep_each_others_details() {
    let mut node = Node::new();
    node.run(patch("one", DetailsPatch::default()));
    let typed = DetailsPatch { content_type: Some("yaml".into()), ..DetailsPatch::default() };
    let described = DetailsPatch { description: Some("why".into()), ..DetailsPatch::default() };
    let requests = [patch("two", typed), patch("three", tags("a")), describe(described)];
    for command in requests.map(|request| node.propose(request)) {
        assert!(matches!(node.apply(command), Outcome::Published(_)));
    }
    let Details { content_type, tags, description, .. } = node.details();
    assert_eq!([&**content_type, tags, description], ["yaml", "a", "why"]);
    assert_eq!(*node.0.formal_md5(&key("app")), md5_hex("three"));
}

#[test]
fn gray_version_without_key_is_refused_even_through_a_lagging_node() {
    let mut node = Node::new();
    let plain = |data_id| publish_gray(data_id, GrayRule::Tag("blue".into()), "plain", None);
    let late = node.propose(plain("cipher-app"));
    for data_id in ["app", "cipher-app"] {
        let to = Some(("secret".into(), DetailsPatch::of_key(Some("k".into()))));
        let patches = vec![Patch { key: key(data_id), cas_md5: None, to }];
        node.run(Request::write(Action::patch_all(patches), Author::default()));
        assert_eq!(node.run(plain(data_id)), Outcome::KeyMissing(key(data_id)));
    }
    assert_eq!(node.apply(late), Outcome::KeyMissing(key("cipher-app")));
    assert!(matches!(node.run(plain("cipher-new")), Outcome::Published(_)));
}

#[test]
fn plain_gray_version_is_not_promoted_over_an_encrypted_config() {
    for review in [Review::Direct, Review::Bypass { reason: "outage".into() }] {
        let mut node = Node::new();
        node.run(beta("plain", Some("10.0.0.1")));
        let mut request = promote();
        write_of(&mut request).review = review;
        let write = Box::new(write_of(&mut request).clone());
        let late = node.propose(request);
        node.run(patch("secret", DetailsPatch::of_key(Some("k".into()))));
        assert_eq!(node.0.command_for(write, 0), Err(Refusal::GrayKeyMissing));
        assert_eq!(node.apply(late), Outcome::KeyMissing(key("app")));
    }
}

#[test]
fn encryption_key_stays_only_with_its_content() {
    let mut node = Node::new();
    let with_key = |key: &str| DetailsPatch::of_key(Some(key.into()));
    node.run(patch("one", tags("a")));
    // As on a node that has not yet applied the encryption.
    let rollout = super::scripts::start_rollout("app", "plain", &[100], None);
    let late = [patch("plain", tags("a")), beta("plain", Some("10.0.0.1")), rollout];
    let late = late.map(|request| node.propose(request));
    node.run(patch("secret", with_key("k")));
    for command in late {
        assert_eq!(node.apply(command), Outcome::KeyMissing(key("app")));
    }
    node.run(patch("secret", tags("b")));
    node.run(describe(tags("c")));
    assert_eq!(&*node.details().encrypted_data_key, "k");
    node.run(patch("plain", with_key("")));
    assert_eq!(&*node.details().encrypted_data_key, "");
}

#[test]
fn equal_publishes_leave_history_and_revision() {
    let mut node = Node::new();
    let publish = |content: &str| {
        Request::write(
            Action::publish(key("app"), content.into(), None, Details::default().into()),
            Author::default(),
        )
    };
    for request in [publish("one"), publish("two"), beta("three", Some("10.0.0.1"))] {
        node.run(request);
    }
    for _ in 0..120 {
        let none = DetailsPatch::default;
        for request in [publish("two"), patch("two", none()), describe(none()), beta("three", None)]
        {
            assert_eq!(node.run(request), Outcome::Unchanged);
        }
    }
    assert_eq!(node.0.history.count(&key("app")), 3);
    assert_eq!(node.0.entry(&key("app")).map(|entry| entry.revision.0), Some(2));
}

#[test]
fn promotion_publishes_the_newest_gray_content() {
    let mut node = Node::new();
    for request in [promote(), beta("one", None), describe(tags("a"))] {
        assert_eq!(node.run(request), Outcome::Missing);
    }
    node.run(patch("formal", tags("a")));
    node.run(beta("one", Some("10.0.0.1")));
    for command in [beta("two", None), promote()].map(|request| node.propose(request)) {
        node.apply(command);
    }
    assert_eq!(*node.0.formal_md5(&key("app")), md5_hex("two"));
    assert_eq!((&*node.details().tags, node.0.grays.len()), ("a", 0));
    // A version with the formal content is removed, too.
    node.run(beta("two", Some("10.0.0.1")));
    assert!(matches!(node.run(promote()), Outcome::Published(_)));
    assert!(node.0.grays.is_empty());
}

#[test]
fn promoted_version_without_tags_keeps_those_of_config() {
    let mut node = Node::new();
    node.run(patch("one", tags("a")));
    node.run(publish_gray("app", GrayRule::Beta("10.0.0.1".into()), "two", None));
    node.run(promote());
    assert_eq!(*node.0.formal_md5(&key("app")), md5_hex("two"));
    assert_eq!(&*node.details().tags, "a");
}

#[test]
fn first_data_key_ends_only_a_rollout_without_a_key() {
    for (rollout_key, continues) in [(None, false), (Some("r"), true)] {
        let mut node = Node::new();
        node.run(patch("one", tags("a")));
        let mut rollout = super::scripts::start_rollout("app", "two", &[100], None);
        if let Action::StartRollout(start) = &mut write_of(&mut rollout).action {
            start.encrypted_data_key = rollout_key.map(Into::into);
        }
        node.run(rollout);
        let add_key = node.propose(patch("one", DetailsPatch::of_key(Some("k".into()))));
        node.apply(add_key);
        assert_eq!(node.0.running_rollout(&key("app")).is_some(), continues);
        assert_eq!(node.0.gray(&key("app"), &GrayName::Rollout).is_some(), continues);
    }
}

#[test]
fn first_gray_publish_of_cipher_config_ignores_cas() {
    let mut node = Node::new();
    let command =
        node.propose(publish_gray("cipher-app", GrayRule::Tag("blue".into()), "x", Some("other")));
    let command = command.into_logged();
    assert!(matches!(node.apply(command.clone()), Outcome::Published(_)));
    assert_eq!(node.apply(command), Outcome::conflict(md5_hex("x").into()));
}
