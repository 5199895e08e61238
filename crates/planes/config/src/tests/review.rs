//! Storage and limits of change requests. The tests of `host` cover the rules, with real users and
//! routes.

use super::{laws::proposed, retention::Node, scripts::key};
use crate::{
    Action, Author, CHANGE_REQUESTS_MAX, CONTENT_BYTES_MAX, ConfigKey, Content, DetailsPatch,
    Outcome, PENDING_REQUESTS_MAX, Person, Request, Review, ReviewRefusal, ReviewRequest, Verdict,
    Write,
};
use base::Now;

impl Node {
    /// Submits a request of a new person.
    fn submit(&mut self, key: ConfigKey, content: Content) -> Result<u64, ReviewRefusal> {
        let person = self.config.change_requests.iter().count().to_string();
        self.submit_as(&person, key, content)
    }

    fn submit_as(
        &mut self,
        person: &str,
        key: ConfigKey,
        content: Content,
    ) -> Result<u64, ReviewRefusal> {
        let action = Action::publish(key, content, None, DetailsPatch::default());
        let review = Review::Request(Person { name: person.into(), id: person.into() });
        let write = Write { note: "why".into(), review, ..Write::new(action, Author::default()) };
        let command = proposed(&mut self.config, Now::START, Request::Write(Box::new(write)));
        match self.apply(command.into_logged()) {
            Outcome::ChangeRequest(request) => Ok(request.id),
            Outcome::ReviewRefused(why) => Err(why),
            other => panic!("{other:?}"),
        }
    }

    pub(super) fn decide(&mut self, id: u64, verdict: Verdict) {
        let request =
            ReviewRequest::Decide { id, verdict, comment: "".into(), author: Author::default() };
        assert!(matches!(self.run(Request::Review(request)), Outcome::ChangeRequest(_)));
    }

    pub(super) fn assert_restart_keeps_requests(&mut self) {
        let before: Vec<_> = self.config.change_requests.iter().cloned().collect();
        assert_eq!(self.restart(), None);
        assert!(self.config.change_requests.iter().eq(&before));
    }

    fn stores(&self, text: &str) -> bool {
        let mut values = self.tables.rows().into_iter().filter_map(|row| row.value);
        values.any(|value| String::from_utf8_lossy(&value).contains(text))
    }
}

fn key_in(namespace: usize) -> ConfigKey {
    ConfigKey { namespace: namespace.to_string().into(), ..key("app") }
}

#[test]
fn purge_removes_a_secret_from_requests_in_every_state() {
    let mut node = Node::new();
    for (content, verdict) in
        [("secret 1", Verdict::Approve), ("secret 2", Verdict::Reject), ("clean", Verdict::Approve)]
    {
        let id = node.submit(key("app"), content.into()).expect("there is room");
        node.assert_restart_keeps_requests();
        node.decide(id, verdict);
    }
    node.submit(key("app"), "secret 3".into()).expect("there is room");
    node.submit(key("other"), "unrelated".into()).expect("there is room");
    assert!(node.stores("secret 2"));
    node.run(Request::write(Action::Purge { key: key("app") }, Author::default()));
    assert!(!node.stores("secret"));
    assert!(node.stores("unrelated"));
    node.assert_restart_keeps_requests();
}

#[test]
fn only_closed_requests_make_room_for_new_ones() {
    let mut node = Node::new();
    for number in 0..CHANGE_REQUESTS_MAX {
        node.submit(key_in(number / PENDING_REQUESTS_MAX), "x".into()).expect("there is room");
    }
    assert!(matches!(
        node.submit(key_in(0), "x".into()),
        Err(ReviewRefusal::Full { scope: "namespace", .. })
    ));
    assert!(matches!(
        node.submit(key_in(99), "x".into()),
        Err(ReviewRefusal::Full { scope: "cluster", .. })
    ));
    node.decide(1000, Verdict::Withdraw);
    assert_eq!(node.submit(key_in(99), "x".into()), Ok(1001));
    assert_eq!(node.config.change_requests.iter().count(), CHANGE_REQUESTS_MAX);
    node.assert_restart_keeps_requests();
}

#[test]
fn large_requests_fill_only_their_namespace() {
    let mut node = Node::new();
    let content = Content::from(&*"x".repeat(CONTENT_BYTES_MAX));
    let accepted = [0, 0, 0, 0, 1].map(|it| node.submit(key_in(it), content.clone()).is_ok());
    assert_eq!(accepted, [true, true, true, false, true]);
}

#[test]
fn one_author_leaves_room_for_others() {
    let large = "x".repeat(8_000_000);
    for (namespaces, content, share) in [(1, "x", 25), (20, "x", 250), (1, &*large, 3)] {
        let mut node = Node::new();
        let content = Content::from(content);
        let mut submit = |person, number: usize| {
            node.submit_as(person, key_in(number % namespaces), content.clone()).is_ok()
        };
        assert!((0..share).all(|number| submit("ann", number)));
        assert!(!submit("ann", share));
        assert!(submit("bob", 0));
    }
}
