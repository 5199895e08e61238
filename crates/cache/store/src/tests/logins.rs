//! Replies to logins. The test plays the role of the node.

use crate::{AccountOperation, AccountReply, Facts, Store};
use base::{Now, Rng};
use edge::Password;

fn reply_to_login(answer: AccountReply) -> String {
    let facts = Facts { login: true, ..Facts::default() };
    let mut clients = Store::new(Now::START, Rng::from_seed([1; 32]), facts);
    clients.begin_turn(Now::START);
    let client = clients.connect("127.0.0.1:50000", "127.0.0.1:7010");
    clients.receive(client, b"HELLO 3 AUTH bob secret\r\n");
    let request = clients.state.accounts.take_request().expect("a password to check");
    let login = AccountOperation::Login { user: "bob".into(), password: Password("secret".into()) };
    assert_eq!(request.operation, login);
    assert!(clients.take_output().is_none());
    clients.end_account_request(client, answer);
    let (_, output) = clients.take_output().expect("a reply");
    String::from_utf8_lossy(output).into_owned()
}

#[test]
fn wrong_password_is_refused() {
    let refused = "-WRONGPASS invalid username-password pair or user is disabled.\r\n";
    assert_eq!(reply_to_login(AccountReply::Wrong), refused);
}

/// Redis client libraries retry a command after `LOADING`, but report other errors to the
/// application.
#[test]
fn login_at_starting_node_is_answered_with_loading() {
    let loading = "-LOADING the node is starting: try again in a moment\r\n";
    assert_eq!(reply_to_login(AccountReply::Starting), loading);
}

#[test]
fn login_that_was_not_checked_is_answered_with_loading() {
    let reply = reply_to_login(AccountReply::Failed("the node is busy".to_owned()));
    assert_eq!(reply, "-LOADING the password cannot be checked: the node is busy\r\n");
}

#[test]
fn failed_hello_changes_neither_protocol_nor_name() {
    let mut store = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
    let client = store.connect("127.0.0.1:50000", "127.0.0.1:7010");
    store.receive(client, b"hello 3 auth bob wrong setname new\r\nclient getname\r\n");
    store.end_account_request(client, AccountReply::Wrong);
    assert!(store.take_output().expect("replies").1.ends_with(b"\r\n$-1\r\n"));
}

#[test]
fn default_user_needs_its_password_with_authentication() {
    for command in ["auth default anything\r\n", "hello 3 auth default anything\r\n"] {
        let facts = Facts { login: true, ..Facts::default() };
        let mut store = Store::new(Now::START, Rng::from_seed([1; 32]), facts);
        let client = store.connect("127.0.0.1:50000", "127.0.0.1:7010");
        store.receive(client, command.as_bytes());
        assert_eq!(store.take_output(), None);
        assert_eq!(std::iter::from_fn(|| store.state.accounts.take_request()).count(), 1);
    }
}

/// Otherwise the password of one cache would open another, or be changed from there.
#[test]
fn default_user_stands_for_the_configured_account() {
    let login = |user: &str| AccountOperation::Login {
        user: user.into(),
        password: Password("secret".into()),
    };
    let facts = Facts { login: true, default_account: Some("jobs".into()), ..Facts::default() };
    let set_user =
        AccountOperation::SetUser { name: "jobs".into(), rules: vec!["on".into()], password: None };
    for (command, expected) in [
        ("auth secret", login("jobs")),
        ("auth default secret", login("jobs")),
        ("hello 2 auth default secret", login("jobs")),
        ("hello 3 setname a auth default secret", login("jobs")),
        ("auth bob secret", login("bob")),
        ("acl setuser default on", set_user),
        (
            "acl deluser default bob",
            AccountOperation::RemoveUsers(vec!["jobs".into(), "bob".into()]),
        ),
    ] {
        let mut store = Store::new(Now::START, Rng::from_seed([1; 32]), facts.clone());
        let client = store.connect("127.0.0.1:50000", "127.0.0.1:7010");
        let session = store.state.clients.get_mut(client).expect("connected");
        session.user = Some("nacos".into());
        session.caller.rights = keyspace::Rights::all();
        store.receive(client, format!("{command}\r\n").as_bytes());
        let request = store.state.accounts.take_request().expect(command);
        assert_eq!(request.operation, expected, "{command}");
    }
}
