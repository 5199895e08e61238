//! Users with permissions for a part of the keys. The test plays the role of the node.

use crate::{AccountReply, Facts, ScriptSettings, Store};
use access::{Permission, User, View};
use base::{Duration, Now, Revision, Rng};
use keyspace::ClientId;
use std::collections::BTreeMap;

struct TestStore {
    clients: Store,
    received: BTreeMap<ClientId, String>,
}

impl TestStore {
    fn new() -> Self {
        let facts = Facts { login: true, cache: "queue".into(), ..Facts::default() };
        let mut clients = Store::new(Now::START, Rng::from_seed([1; 32]), facts);
        clients.begin_turn(Now::START);
        let mut store = Self { clients, received: BTreeMap::new() };
        store.permit(&["cache/a*"]);
        store
    }

    /// Sets the permissions of `ann`. The user `bob` may use all keys.
    fn permit(&mut self, resources: &[&str]) {
        let mut view = View {
            revision: Revision(0),
            token_key: None,
            retired_keys: access::RetiredKeys::default(),
            last_backup_ms: None,
            continuous_backup: access::ContinuousBackup::default(),
            users: BTreeMap::new(),
            roles: BTreeMap::new(),
            permissions: BTreeMap::new(),
            namespaces: BTreeMap::new(),
            config_consistency: BTreeMap::new(),
            origins: BTreeMap::new(),
            ended_sessions: BTreeMap::new(),
            review: access::ReviewTables::default(),
        };
        let permission = |it: &&str| Permission { resource: (*it).into(), action: "rw".into() };
        for (name, resources) in [("ann", resources), ("bob", &["cache/*"])] {
            view.users.insert(name.into(), User::new("hash".into()));
            view.roles.insert(name.into(), [name.into()].into());
            view.permissions.insert(name.into(), resources.iter().map(permission).collect());
        }
        self.clients.set_access(view.into());
    }

    fn log_in(&mut self, user: &str) -> ClientId {
        let client = self.clients.connect("127.0.0.1:50000", "127.0.0.1:7010");
        assert!(self.authenticate(client, user).contains("proto"));
        client
    }

    /// Sends a correct password, and returns the reply.
    fn authenticate(&mut self, client: ClientId, user: &str) -> String {
        self.ask(client, &format!("HELLO 3 AUTH {user} secret"));
        self.clients.state.accounts.take_request().expect("a password to check");
        let right = AccountReply::Right { user: user.into(), revision: Revision(0) };
        self.clients.end_account_request(client, right);
        self.take(client)
    }

    fn ask(&mut self, client: ClientId, line: &str) -> String {
        self.clients.receive(client, format!("{line}\r\n").as_bytes());
        self.take(client)
    }

    /// Output for a client since the last call, on one line.
    fn take(&mut self, client: ClientId) -> String {
        while let Some((to, bytes)) = self.clients.take_output() {
            let text = String::from_utf8_lossy(bytes).replace("\r\n", " ");
            self.received.entry(to).or_default().push_str(&text);
        }
        self.received.remove(&client).unwrap_or_default()
    }
}

#[test]
fn tracking_names_only_readable_keys() {
    let mut store = TestStore::new();
    let (ann, bob) = (store.log_in("ann"), store.log_in("bob"));
    assert_eq!(store.ask(ann, "client tracking on bcast"), "+OK ");
    store.ask(bob, "set secret 1");
    assert_eq!(store.take(ann), "");
    store.ask(bob, "mset secret 1 a1 1");
    assert_eq!(store.take(ann), ">2 $10 invalidate *1 $2 a1 ");
    let redirect = format!("client tracking on bcast redirect {}", bob.0);
    assert!(store.ask(ann, &redirect).starts_with("-NOPERM"));
}

#[test]
fn lost_permission_ends_subscriptions_and_waits() {
    let mut store = TestStore::new();
    let [subscriber, waiter, idle, bob] =
        ["ann", "ann", "ann", "bob"].map(|user| store.log_in(user));
    store.ask(subscriber, "subscribe alerts");
    store.ask(waiter, "blpop a-queue 0");
    store.permit(&["cache/a*", "cache/b*"]);
    assert_eq!(store.ask(bob, "publish alerts 1"), ":1 ", "a further permission ends nothing");
    store.permit(&["cache/b*"]);
    assert_eq!(store.ask(bob, "publish alerts 2"), ":0 ");
    store.ask(bob, "rpush a-queue x");
    assert_eq!(store.ask(bob, "llen a-queue"), ":1 ");
    assert_eq!(store.ask(idle, "set b 1"), "+OK ");
}

#[test]
fn user_may_sort_own_keys_but_not_flush_scripts() {
    let mut store = TestStore::new();
    let ann = store.log_in("ann");
    store.ask(ann, "rpush a 2 1");
    assert_eq!(store.ask(ann, "sort a"), "*2 $1 1 $1 2 ");
    for line in ["sort b", "sort a store b", "sort a get b*", "sort a by b*", "script flush"] {
        let reply = store.ask(ann, line);
        assert!(reply.starts_with("-NOPERM") || reply.contains("denied"), "{line}: {reply}");
    }
}

/// A subscriber or replica that logs in again as a user with fewer rights is disconnected.
/// Otherwise, it would keep receiving data that only the former user may read.
#[test]
fn login_with_fewer_rights_closes_receiving_connection() {
    for (user, is_closed) in [("ann", true), ("bob", false)] {
        let mut store = TestStore::new();
        let client = store.log_in("bob");
        store.ask(client, "subscribe secret");
        let reply = store.authenticate(client, user);
        assert_eq!(reply.contains("-NOPERM"), is_closed, "{user}: {reply}");
        assert_eq!(store.ask(client, "ping").is_empty(), is_closed, "{user}");
    }
}

/// A user can be removed just after a successful password check, and the removal can reach the
/// store before the result of the check.
#[test]
fn login_of_removed_user_is_refused() {
    let mut store = TestStore::new();
    let client = store.clients.connect("127.0.0.1:50000", "127.0.0.1:7010");
    assert!(store.authenticate(client, "removed").starts_with("-WRONGPASS"));
}

/// The store's clock, which decides when keys expire, does not advance during a script. The login
/// timeout and `TIME` must not use that clock.
#[test]
fn new_connection_can_log_in_during_long_script() {
    let mut store = TestStore::new();
    store
        .clients
        .configure_scripts(ScriptSettings { are_enabled: true, time_limit: Some(Duration::ZERO) });
    let bob = store.log_in("bob");
    let script =
        "local t = redis.call('time')[1] while redis.call('time')[1] - t < 60 do end return 1";
    store.ask(bob, &format!("eval \"{script}\" 0"));
    let at = |seconds| Now::START.after(Duration::from_secs(seconds));
    store.clients.begin_turn(at(10));
    let late = store.clients.connect("127.0.0.1:50001", "127.0.0.1:7010");
    store.clients.begin_turn(at(11));
    assert!(store.authenticate(late, "bob").contains("proto"));
    store.clients.begin_turn(at(60));
    assert_eq!(store.take(bob), ":1 ");
}

impl TestStore {
    /// Begins a turn at this second.
    fn turn(&mut self, second: u64) {
        self.clients.begin_turn(Now::START.after(Duration::from_secs(second)));
    }
}

#[test]
fn forbidden_write_gives_a_script_no_more_time() {
    let mut store = TestStore::new();
    let ann = store.log_in("ann");
    let script = "assert(redis.pcall('set', 'forbidden', 1).err) while true do end";
    store.ask(ann, &format!("eval \"{script}\" 0"));
    store.turn(10);
    assert!(store.take(ann).starts_with("-ERR Script stopped at the time limit of 10s"));
}

#[test]
fn user_kills_only_own_scripts() {
    let mut store = TestStore::new();
    let [ann, bob, operator] = ["ann", "bob", "bob"].map(|user| store.log_in(user));
    store.ask(bob, "eval \"while true do end\" 0");
    store.turn(6);
    assert!(store.ask(ann, "script kill").starts_with("-NOPERM"));
    assert_eq!(store.ask(operator, "script kill"), "+OK ");
    store.turn(6);
    assert!(store.take(bob).starts_with("-ERR Script killed"));
}

#[test]
fn scripts_of_one_user_do_not_displace_those_of_another() {
    let mut store = TestStore::new();
    let (ann, bob) = (store.log_in("ann"), store.log_in("bob"));
    store.ask(bob, "eval \"return 1\" 0");
    let mut load = |client, number| {
        let script = format!("return {number} --{}", "x".repeat(3 << 20));
        store.ask(
            client,
            &format!("*3\r\n$6\r\nscript\r\n$4\r\nload\r\n${}\r\n{script}", script.len()),
        )
    };
    (0..5).for_each(|number| assert!(load(ann, number).starts_with("$40")));
    assert!(load(ann, 5).starts_with("-ERR the loaded scripts of this user need more than 16 MiB"));
    assert!(load(bob, 5).starts_with("$40"));
    for number in 2..600 {
        assert_eq!(store.ask(ann, &format!("eval \"return {number}\" 0")), format!(":{number} "));
    }
    assert_eq!(store.ask(bob, "evalsha e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0"), ":1 ");
}

#[test]
fn deleted_users_leave_a_limited_number_of_scripts() {
    let mut store = TestStore::new();
    let ann = store.log_in("ann");
    for number in 1..=501 {
        store.ask(ann, &format!("script load \"return {number}\""));
    }
    let mut view = View::clone(store.clients.state.accounts.view().expect("it was set"));
    view.users.remove("ann");
    store.clients.set_access(view.into());
    let bob = store.log_in("bob");
    store.ask(bob, "eval \"return 0\" 0");
    let kept = (1..=501).filter(|number| {
        let id = lua::ScriptId::of(format!("return {number}").as_bytes());
        let reply = store.ask(bob, &format!("evalsha {} 0", id.as_bytes().escape_ascii()));
        reply == format!(":{number} ")
    });
    assert_eq!(kept.count(), 500);
}

#[test]
fn denials_are_logged_for_administrators() {
    let mut store = TestStore::new();
    let ann = store.log_in("ann");
    for line in ["get x", "get x", "eval 'redis.call(\"get\", \"y\")' 0", "acl log", "auth eve 1"] {
        store.ask(ann, line);
    }
    store.clients.end_account_request(ann, AccountReply::Wrong);
    store.clients.state.facts.login = false;
    let operator = store.clients.connect("127.0.0.1:1", "");
    let log = store.ask(operator, "acl log");
    let words: Vec<&str> = log.split(' ').filter(|word| !word.starts_with('$')).collect();
    let entries = words.split(|word| *word == "*20").skip(1).map(|entry| entry[..10].join(" "));
    assert_eq!(
        entries.collect::<Vec<_>>(),
        [
            "count :1 reason auth context toplevel object AUTH username eve",
            "count :1 reason command context toplevel object acl|log username ann",
            "count :1 reason key context lua object y username ann",
            "count :2 reason key context toplevel object x username ann",
        ]
    );
    assert_eq!(store.ask(operator, "acl log reset\r\nacl log"), "+OK *0 ");
}

/// The node needs this to refuse a change that was admitted with outdated permissions.
#[test]
fn acl_command_names_its_user_and_the_checked_revision() {
    let mut store = TestStore::new();
    let mut view = View::clone(store.clients.state.accounts.view().expect("users"));
    view.revision = Revision(7);
    view.roles.insert("bob".into(), [access::ADMINISTRATOR_ROLE.into()].into());
    store.clients.set_access(view.into());
    for command in ["ACL SETUSER app +get", "ACL DELUSER app"] {
        let client = store.log_in("bob");
        assert_eq!(store.ask(client, command), "");
        let request = store.clients.state.accounts.take_request().expect("a change");
        let authorization = request.authorization.expect("a user");
        assert_eq!((&*authorization.user, authorization.checked_at), ("bob", Revision(7)));
    }
}

#[test]
fn logins_and_denials_are_audited_without_keys() {
    let mut store = TestStore::new();
    let ann = store.log_in("ann");
    for command in ["SET a1 value", "GET secret-key", "CONFIG SET masterauth secret"] {
        store.ask(ann, command);
    }
    let stranger = store.clients.connect("127.0.0.1:50001", "127.0.0.1:7010");
    store.ask(stranger, "GET secret-key");
    store.ask(stranger, "HELLO 3");
    let denied = |why, user, request| {
        crate::Audited::Denied(access::DeniedRequest::new(why, user, "127.0.0.1", request))
    };
    let login = audit::Event::login("ann", "127.0.0.1", "redis HELLO");
    let expected = [
        denied(access::Denial::NoRight, "ann", "redis GET"),
        denied(access::Denial::NoRight, "ann", "redis CONFIG SET"),
        denied(access::Denial::NoCredential, "", "redis GET"),
        denied(access::Denial::NoCredential, "", "redis HELLO"),
        crate::Audited::Repeatable { event: login, outcome: audit::Outcome::Ok, count: 1 },
    ];
    assert_eq!(take_audited(&mut store.clients), expected);
}

fn take_audited(store: &mut Store) -> Vec<crate::Audited> {
    std::iter::from_fn(|| store.state.audit.pop()).collect()
}

/// Runs the commands in one turn of a new store. Returns it, and a line for each audit event.
fn audit_pipeline(commands: &str) -> (Store, Vec<String>) {
    let mut store = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
    store.begin_turn(Now::START);
    let client = store.connect("127.0.0.1:50000", "127.0.0.1:7010");
    store.receive(client, commands.as_bytes());
    let lines = take_audited(&mut store).into_iter().map(|audited| match audited {
        crate::Audited::Change(event, outcome) => {
            format!("{} {} {}", event.action, outcome.name(), event.detail)
        }
        crate::Audited::Repeatable { event, outcome, count } => {
            format!("{} {} x{count}", event.action, outcome.name())
        }
        crate::Audited::Denied(request) => panic!("{request:?}"),
    });
    (store, lines.collect())
}

#[test]
fn flood_of_failed_commands_hides_no_export() {
    let (_, lines) = audit_pipeline(&format!("{}MONITOR\r\n", "PSYNC a b\r\n".repeat(5_000)));
    assert_eq!(lines, ["redis.monitor begun x1", "redis.psync failed x5000"]);
}

#[test]
fn change_does_not_run_without_its_audit_event() {
    let flood = "SLOWLOG RESET\r\n".repeat(5_000);
    let change = "CONFIG SET slowlog-max-len 7777\r\n";
    let (mut store, lines) = audit_pipeline(&format!("MULTI\r\n{flood}{change}EXEC\r\n"));
    assert_eq!(lines, vec!["redis.slowlog.reset ok "; 4_096]);
    let other = store.connect("127.0.0.1:50001", "127.0.0.1:7010");
    store.receive(other, b"CONFIG GET slowlog-max-len\r\n");
    let setting = TestStore { clients: store, received: BTreeMap::new() }.take(other);
    assert!(setting.ends_with(" 128 "), "{setting}");
}

#[test]
fn administrative_commands_are_audited_without_values() {
    let commands = "CONFIG GET port\r\nCONFIG SET slowlog-max-len 7\r\nCONFIG SET secret x\r\n\
                    MULTI\r\nREPLICAOF NO ONE\r\nEXEC\r\n";
    let (_, lines) = audit_pipeline(commands);
    assert_eq!(
        lines,
        [
            "redis.config.set ok slowlog-max-len",
            "redis.replicaof ok NO ONE",
            "redis.config.set failed x1"
        ]
    );
    for name in ["cluster|setslot", "cluster|failover", "cluster|migrateslots", "psync"] {
        let command = keyspace::command::find(name.as_bytes()).expect("a command");
        assert!(crate::auditing::is_audited(command), "{name}");
    }
}

fn load(name: &str, version: usize) -> String {
    let code = format!("redis.register_function('{name}', function() return {version} end)");
    format!(r##"FUNCTION LOAD REPLACE "#!lua name={name}\n{code}""##)
}

#[test]
fn only_changed_libraries_are_audited() {
    let mut store = TestStore::new();
    let mut view = View::clone(store.clients.state.accounts.view().expect("users"));
    view.roles.insert("bob".into(), ["ROLE_ADMIN".into()].into());
    store.clients.set_access(view.into());
    let bob = store.log_in("bob");
    take_audited(&mut store.clients);
    for (name, version) in [("a", 1), ("a", 1), ("a", 2), ("b", 1), ("c", 1)] {
        store.ask(bob, &load(name, version));
    }
    store.ask(bob, "MULTI\r\nFUNCTION DELETE b\r\nFUNCTION FLUSH\r\nEXEC");
    let lines = take_audited(&mut store.clients).into_iter().map(|audited| match audited {
        crate::Audited::Change(it, _) => format!("{} {} {}", it.actor, it.action, it.resource),
        other => panic!("{other:?}"),
    });
    let expected = ["load a", "load a", "load b", "load c", "delete b", "delete a, c"];
    assert_eq!(lines.collect::<Vec<_>>(), expected.map(|it| format!("bob function.{it}")));
}

#[test]
fn library_changes_are_limited_for_each_user() {
    let mut store = TestStore::new();
    let ann = store.log_in("ann");
    let bob = store.log_in("bob");
    let rejected =
        (0..300).position(|version| store.ask(ann, &load("a", version)).contains("limit"));
    assert_eq!(rejected, Some(256));
    assert_eq!(store.ask(bob, &load("b", 0)), "$1 b ");
    store.clients.begin_turn(Now::START.after(Duration::from_secs(60)));
    assert_eq!(store.ask(ann, &load("a", 0)), "$1 a ");
}

#[test]
fn flood_of_denials_hides_no_failed_login() {
    let mut store = TestStore::new();
    let ann = store.log_in("ann");
    store.ask(ann, &format!("{}AUTH bob guess", "GET b\r\n".repeat(300)));
    store.clients.end_account_request(ann, AccountReply::Wrong);
    let failed =
        access::DeniedRequest::new(access::Denial::WrongPassword, "bob", "127.0.0.1", "redis AUTH");
    assert!(take_audited(&mut store.clients).contains(&crate::Audited::Denied(failed)));
}

#[test]
fn reason_for_failed_link_needs_all_keys() {
    let mut store = TestStore::new();
    let (ann, bob) = (store.log_in("ann"), store.log_in("bob"));
    store.clients.follow(Some(("10.0.0.1".to_owned(), 6379)));
    store.clients.end_link("key\r\n 'secret'");
    assert!(store.ask(bob, "info replication").contains("master_link_down_reason:key 'secret' "));
    let info = store.ask(ann, "info replication");
    assert!(info.contains("master_link_status:down") && !info.contains("secret"), "{info}");
}

#[test]
fn permission_for_one_cache_allows_nothing_in_another() {
    for (resource, is_allowed) in [("cache@queue/*", true), ("cache@sessions/*", false)] {
        let mut store = TestStore::new();
        store.permit(&[resource]);
        let ann = store.log_in("ann");
        for command in [
            "SET a 1",
            "GET a",
            "KEYS *",
            "PUBLISH news 1",
            "FLUSHALL",
            "SCRIPT LOAD return",
            "CONFIG GET maxmemory",
            "SUBSCRIBE news",
        ] {
            let reply = store.ask(ann, command);
            assert_eq!(!reply.starts_with("-NOPERM"), is_allowed, "{resource}: {command}: {reply}");
        }
    }
}
