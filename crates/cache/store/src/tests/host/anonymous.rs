//! Clients that need no login because of their network.

use super::Machine;
use crate::{AccountReply, Input, LOGIN_TIMEOUT, Settings, Setup};
use access::{User, View};
use base::{Duration, Revision};
use keyspace::{
    ClientId, OwnedArguments,
    command::{self, Flag},
};

fn settings(network: &str) -> Settings {
    let anonymous_from = vec![network.parse().expect("a network")];
    Settings { login: true, anonymous_from, ..Setup::default().settings }
}

/// A store that admits the clients of `Machine::connect`.
fn start() -> Machine {
    Machine::new(Setup { settings: settings("10.0.0.0/24"), ..Setup::default() })
}

/// Creates a user without permissions, and logs in.
fn log_in(machine: &mut Machine, client: ClientId) {
    let mut view = View::empty();
    view.revision = Revision(7);
    view.users.insert("ann".into(), User::new("hash".into()));
    machine.step(Input::Access(view.into()));
    assert_eq!(machine.ask(client, "auth ann secret"), "");
    assert_eq!(machine.account_request.take().expect("a login").authorization, None);
    let reply = AccountReply::Right { user: "ann".into(), revision: Revision(7) };
    machine.step(Input::Account(client, reply));
    assert_eq!(machine.take(client), "+OK");
}

#[test]
fn only_clients_of_the_network_need_no_login() {
    let mut machine = start();
    for (address, expected) in [
        ("10.0.0.9:1", "+OK"),
        ("[::ffff:10.0.0.9]:1", "+OK"),
        ("10.0.1.9:1", "-NOAUTH"),
        ("127.0.0.1:1", "-NOAUTH"),
        ("", "-NOAUTH"),
    ] {
        let client = machine.host.connect(machine.now, address, "10.0.0.1:6379");
        assert!(machine.ask(client, "set a 1").starts_with(expected), "{address}");
        machine.ask(client, "reset");
        assert!(machine.ask(client, "set a 1").starts_with(expected), "{address} after RESET");
    }
}

#[test]
fn anonymous_client_uses_keys_channels_and_scripts() {
    let mut machine = start();
    let client = machine.connect();
    machine.now = machine.now.after(2 * LOGIN_TIMEOUT);
    for (line, expected) in [
        ("hello 3", "%7"),
        ("set a 1", "+OK"),
        ("keys *", "*1 $1 a"),
        ("eval \"return redis.call('incr', 'a')\" 0", ":2"),
        ("config set notify-keyspace-events Ex", "+OK"),
        ("publish news 1", ":0"),
        ("config set maxmemory 1", "-NOPERM"),
        ("migrate 127.0.0.1 1 a 0 1", "-NOPERM"),
        ("function load code", "-NOPERM"),
        ("function restore dump", "-NOPERM"),
        ("function delete library", "-NOPERM"),
        ("function flush", "-NOPERM"),
        ("psync ? -1", "-NOPERM"),
        ("subscribe news", ">3"),
    ] {
        let reply = machine.ask(client, line);
        assert!(reply.starts_with(expected), "{line}: {reply}");
    }
}

#[test]
fn anonymous_client_has_no_administrative_command() {
    let facts = crate::Facts {
        login: true,
        anonymous_from: settings("::1").anonymous_from,
        ..Default::default()
    };
    let mut store = crate::Store::new(base::Now::START, base::Rng::from_seed([1; 32]), facts);
    let client = store.connect("[::1]:1", "");
    let rights = &store.state.clients.get(client).expect("a session").caller.rights;
    for command in command::all().iter().filter(|it| it.has(Flag::Admin)) {
        let args: OwnedArguments = command.name.split('|').map(str::as_bytes).collect();
        // Client libraries read these when they connect.
        let is_exempt = ["config|get", "role"].contains(&command.name);
        assert_eq!(rights.check(command, args.borrow()).is_ok(), is_exempt, "{}", command.name);
    }
}

#[test]
fn removed_network_closes_only_its_anonymous_connections() {
    let mut machine = start();
    let removed = machine.connect();
    let kept = machine.host.connect(machine.now, "10.0.0.8:1", "");
    let user = machine.connect();
    log_in(&mut machine, user);
    assert!(machine.ask(user, "get a").starts_with("-NOPERM"));
    assert_eq!(machine.ask(removed, "blpop queue 0"), "");
    machine.step(Input::Settings(settings("10.0.0.8")));
    assert_eq!(machine.take(removed), "closed");
    assert_eq!(machine.ask(kept, "rpush queue 1\r\nllen queue"), ":1 :1");
    assert!(machine.ask(user, "reset\r\nget a").starts_with("+RESET -NOAUTH"));
}

#[test]
fn only_commands_without_a_login_are_reported() {
    let mut machine = start();
    let user = machine.connect();
    machine.ask(user, "ping\r\nhello 2");
    log_in(&mut machine, user);
    machine.ask(user, "get a");
    let client = machine.connect();
    machine.ask(client, "client setinfo lib-name Lettuce\r\nget a\r\nget a\r\npublish news 1");
    machine.now = machine.now.after(Duration::from_secs(1));
    machine.ask(client, "get a\r\nget a\r\nget a\r\nreset");
    let reports = machine.anonymous_uses.iter().map(|it| (&*it.address, &*it.library, it.commands));
    assert_eq!(reports.collect::<Vec<_>>(), [1, 3, 2].map(|count| ("10.0.0.9", "Lettuce", count)));
}
