//! Function libraries: their owners, their limits, and the ways in which they reach other stores.

use crate::{Facts, ScriptSettings, Store};
use base::{Duration, Now, Rng};
use keyspace::{
    ClientId, Dialect, Library, Loader, LogReader, Rights, Selector, Use, write_command,
};
use slots::SlotSet;
use std::{cell::Cell, rc::Rc};

const ADMIN: &str = "admin";

struct TestStore(Store);

/// A library with one function, which has the same name.
fn library(name: &str, body: &str) -> String {
    format!(
        "#!lua name={name}\nlocal kept = {{}} redis.register_function('{name}', function() {body} end)"
    )
}

impl TestStore {
    fn new() -> Self {
        let facts = Facts { login: true, ..Facts::default() };
        let mut store = Store::new(Now::START, Rng::from_seed([1; 32]), facts);
        store.state.keyspace.record_log(true);
        Self(store)
    }

    /// Users other than the administrator may use the keys that begin with their names.
    fn connect(&mut self, user: &str) -> ClientId {
        let client = self.0.connect("127.0.0.1:50000", "127.0.0.1:7010");
        let usage = Use { reads: true, writes: user != "reader" };
        let selector = Selector::for_patterns([(format!("{user}*").as_str(), usage)]);
        self.0.step(client, |session, _, _, _| {
            session.user = Some(user.into());
            session.caller.rights =
                Rights { is_administrator: user == ADMIN, ..selector.into() }.into();
        });
        client
    }

    fn send(&mut self, user: &str, args: &[&[u8]]) -> String {
        let client = self.connect(user);
        let mut request = Vec::new();
        write_command(&mut request, args.iter().copied());
        self.0.receive(client, &request);
        self.output()
    }

    fn ask(&mut self, user: &str, line: &str) -> String {
        self.send(user, &Vec::from_iter(line.split(' ').map(str::as_bytes)))
    }

    fn load(&mut self, user: &str, code: &str) -> String {
        self.send(user, &[b"function", b"load", b"replace", code.as_bytes()])
    }

    fn turn(&mut self, second: u64) -> String {
        self.0.begin_turn(Now::START.after(Duration::from_secs(second)));
        self.output()
    }

    /// Makes the next command run out of time for stored libraries: each of the next five clock
    /// readings takes a second.
    fn slow_down(&mut self) {
        let start = self.0.state.scripts.time();
        let seconds = Cell::new(0_u64);
        self.0.state.scripts.use_clock(Rc::new(move || {
            seconds.set((seconds.get() + 1).min(5));
            start.after(Duration::from_secs(seconds.get()))
        }));
    }

    fn output(&mut self) -> String {
        let mut text = String::new();
        while let Some((_, bytes)) = self.0.take_output() {
            text += &String::from_utf8_lossy(bytes).replace("\r\n", " ");
        }
        text.trim_end().to_owned()
    }

    fn apply(&mut self, log: &[u8]) {
        assert_eq!(LogReader::default().apply(&mut self.0.state.keyspace, log), Ok(log.len()));
    }

    fn replay(&mut self, args: &[&[u8]]) {
        let mut log = Vec::new();
        write_command(&mut log, args.iter().copied());
        self.apply(&log);
    }

    fn dump(&self) -> Vec<u8> {
        Library::dump(self.0.state.keyspace.libraries().iter())
    }
}

#[track_caller]
fn assert_has(reply: &str, part: &str) {
    assert!(reply.contains(part), "{reply}");
}

#[test]
fn library_of_a_user_serves_no_other_user() {
    let mut store = TestStore::new();
    store.load("ann", &(library("f", "return 1") + "\n--trine-owner:626f62"));
    for user in ["bob", ADMIN] {
        assert_has(&store.ask(user, "fcall f 0"), "-ERR Function not found");
    }
    assert_has(&store.load("bob", &library("f", "return 2")), "-NOPERM");
    assert_has(&store.load("bob", &library("F", "return 2")), "already exists");
    assert_has(&store.ask("bob", "function delete f"), "-NOPERM");
    assert_has(&store.load("reader", &library("g", "")), "-NOPERM");
    assert_eq!(store.ask("bob", "function list withcode"), "*0");
    assert_eq!(store.ask("ann", "fcall f 0"), ":1");
    assert_eq!(store.ask(ADMIN, "function delete f"), "+OK");
}

#[test]
fn shared_library_has_the_permissions_of_its_caller() {
    let mut store = TestStore::new();
    let code = library("f", "return server.call('incr', 'ann')");
    store.load(ADMIN, &code);
    assert_eq!(store.load("bob", &code), "$1 f");
    assert_has(&store.load("bob", &library("f", "")), "-NOPERM");
    assert_has(&store.ask("bob", "fcall f 0"), "-NOPERM");
    assert_eq!(store.ask("ann", "fcall f 0"), ":1");
}

#[test]
fn libraries_keep_their_owners_in_every_copy() {
    let mut source = TestStore::new();
    for (user, name) in [("ann", "f"), (ADMIN, "g"), (ADMIN, "gone")] {
        source.load(user, &library(name, "return 1"));
    }
    source.ask(ADMIN, "function delete gone");
    let dump = source.dump();
    let keyspace = &mut source.0.state.keyspace;
    assert!(!keyspace.is_empty(), "its files are worth keeping");
    let mut copies = [(); 5].map(|()| TestStore::new());
    let mut log = Vec::new();
    keyspace.take_log(&mut log);
    copies[0].apply(&log);
    copies[1].apply(&Vec::from_iter(keyspace.copy_slots(&SlotSet::all()).flatten()));
    let file = keyspace.snapshot(Dialect::Redis, &[]).next_part().unwrap();
    assert!(Loader::default().receive(&mut copies[2].0.state.keyspace, &file).unwrap());
    copies[3].send(ADMIN, &[b"function", b"restore", &dump]);
    copies[4].load(ADMIN, &library("old", ""));
    copies[4].replay(&[b"function", b"restore", &dump, b"flush"]);
    for mut copy in copies {
        assert_eq!(copy.dump(), dump);
        assert_eq!(copy.ask("ann", "fcall f 0"), ":1");
        assert_eq!(copy.ask("bob", "fcall g 0"), ":1");
        assert_has(&copy.ask("bob", "fcall f 0"), "-ERR Function not found");
    }
}

#[test]
fn move_replaces_libraries_only_in_a_new_shard() {
    let mut source = TestStore::new();
    source.load(ADMIN, &library("both", "return 1"));
    source.load(ADMIN, &library("new", "return 1"));
    let mut offer = Vec::new();
    source.0.state.keyspace.libraries().write_offer(&mut offer);
    for (slots, expected) in [
        (SlotSet::default(), [":1", ":1", "-ERR Function not found"]),
        (SlotSet::from_iter([7]), ["-ERR Function not found", ":2", ":2"]),
    ] {
        let mut target = TestStore::new();
        target.load(ADMIN, &library("both", "return 2"));
        target.load(ADMIN, &library("old", "return 2"));
        target.0.state.keyspace.own_slots(&slots);
        target.apply(&offer);
        assert_eq!(
            ["new", "both", "old"].map(|it| target.ask(ADMIN, &format!("fcall {it} 0"))),
            expected
        );
    }
}

#[test]
fn move_never_mixes_the_libraries_of_two_shards() {
    let mut source = TestStore::new();
    source.load(ADMIN, &library("f", ""));
    let mut offer = Vec::new();
    source.0.state.keyspace.libraries().write_offer(&mut offer);
    for slots in [SlotSet::default(), SlotSet::from_iter([7])] {
        // The function has moved to another library, but only on the target so far.
        let mut target = TestStore::new();
        target.load(ADMIN, &library("f", "").replace("name=f", "name=renamed"));
        let expected = if slots.is_empty() { source.dump() } else { target.dump() };
        target.0.state.keyspace.own_slots(&slots);
        target.apply(&offer);
        assert_eq!(target.dump(), expected);

        target.0.state.keyspace.serve_waiting();
        let mut log = Vec::new();
        target.0.state.keyspace.take_log(&mut log);
        let mut replica = TestStore::new();
        replica.apply(&log);
        assert_eq!(replica.dump(), expected);
    }
}

#[test]
fn broken_library_of_a_log_affects_only_its_callers() {
    let mut store = TestStore::new();
    store.load(ADMIN, &library("f", "return 1"));
    store.replay(&[b"function", b"load", b"#!lua name=g\nredis.call('set', 'k', 1)"]);
    assert_eq!(store.ask(ADMIN, "fcall f 0"), ":1");
    assert_has(&store.ask(ADMIN, "fcall g 0"), "cannot run commands while it is loaded");
}

#[test]
fn function_has_the_sandbox_and_limits_of_scripts() {
    let mut store = TestStore::new();
    for (body, error) in [
        ("redis.call = nil", "readonly table"),
        ("os.exit()", "a nil value"),
        ("redis.register_function('g', type)", "only be called on FUNCTION LOAD"),
    ] {
        store.load("ann", &library("f", body));
        assert_has(&store.ask("ann", "fcall f 0"), error);
    }
    store.load("ann", &library("f", "while true do end"));
    store.ask("ann", "fcall f 0 secret");
    store.turn(6);
    assert_has(&store.ask("ann", "function stats"), "secret");
    assert_has(&store.ask("bob", "function stats"), "command *0");
    assert_has(&store.ask("bob", "function kill"), "-NOPERM");
    assert_has(&store.ask("ann", "function delete f"), "You can only call FUNCTION KILL");
    assert_eq!(store.ask("ann", "function kill"), "+OK");
    assert_has(&store.turn(7), "killed");
    store.turn(8);
    store.ask("ann", "fcall f 0");
    assert_has(&store.turn(18), "stopped at the time limit");
    store.turn(19);
    store.0.configure_scripts(ScriptSettings { are_enabled: false, ..Default::default() });
    assert_has(&store.ask("ann", "fcall f 0"), "turned off");
    assert_has(&store.load("ann", &library("g", "")), "turned off");
}

#[test]
fn memory_of_libraries_is_limited_for_each_owner() {
    let mut store = TestStore::new();
    let large = |name| library(name, "return kept") + " kept = ('x'):rep(1024):rep(9000)";
    assert_eq!(store.load("ann", &large("a")), "$1 a");
    assert_has(&store.load("ann", &large("b")), "more than 16 MiB");
    assert_eq!(store.load("bob", &large("b")), "$1 b");
    store.load(
        ADMIN,
        &library("grow", "kept[#kept + 1] = ('x'):rep(1024):rep(24000 + #kept) return #kept"),
    );
    for expected in [":1", ":2", ":3", ":1"] {
        let mut reply = store.ask("ann", "fcall grow 0");
        while reply.is_empty() {
            reply = store.turn(0);
        }
        assert_eq!(reply, expected);
    }
}

#[test]
fn write_pause_holds_a_function_that_may_write() {
    let mut store = TestStore::new();
    store.load(ADMIN, &library("f", "return redis.call('incr', 'n')"));
    store.ask(ADMIN, "client pause 1000 write");
    assert_eq!(store.ask(ADMIN, "fcall f 0"), "");
    assert_eq!(store.turn(1), ":1");
}

#[test]
fn load_waits_for_the_function_names_of_other_users() {
    let mut store = TestStore::new();
    store.load("ann", &library("slow", ""));
    store.slow_down();
    assert_has(&store.ask(ADMIN, "function list"), "slow");
    for user in ["ann", "bob"] {
        store.slow_down();
        assert_has(&store.load(user, &library("SLOW", "")), "-TRYAGAIN");
    }
    store.0.state.scripts.use_clock(Rc::new(|| Now::START.instant));
    assert_has(&store.load("bob", &library("SLOW", "")), "Function SLOW already exists");
    assert_eq!(store.load("bob", &library("f", "")), "$1 f");
}

#[test]
fn info_reports_the_number_of_libraries_once() {
    let mut store = TestStore::new();
    store.load(ADMIN, &library("f", ""));
    let info = store.ask(ADMIN, "info memory");
    assert_has(&info, "number_of_libraries:1");
    assert_eq!(info.matches("number_of_libraries").count(), 1);
}

#[test]
fn existing_library_may_use_all_globals_while_it_loads() {
    let code = library("f", "return kept(1.5)") + " kept = math.floor";
    let mut store = TestStore::new();
    assert_has(&store.load(ADMIN, &code), "nonexistent global variable 'math'");
    store.replay(&[b"function", b"load", code.as_bytes()]);
    assert_eq!(store.ask(ADMIN, "fcall f 0"), ":1");
    assert_eq!(store.load(ADMIN, &code), "$1 f");
    assert_has(&store.load(ADMIN, &code.replace("floor", "ceil")), "nonexistent global");
    let mut copy = TestStore::new();
    assert_eq!(copy.send(ADMIN, &[b"function", b"restore", &store.dump()]), "+OK");
    assert_eq!(copy.ask(ADMIN, "fcall f 0"), ":1");
}

#[test]
fn function_that_two_libraries_define_is_not_called() {
    let mut store = TestStore::new();
    store.load(ADMIN, &library("f", "return 1"));
    // The files of 0.2.0 can have such a pair.
    let restored = library("F", "return 2").replace("name=F", "name=restored");
    store.replay(&[b"function", b"load", restored.as_bytes()]);
    assert_has(&store.ask(ADMIN, "fcall f 0"), "libraries 'f' and 'restored' both define");
    assert_eq!(store.ask(ADMIN, "function delete restored"), "+OK");
    assert_eq!(store.ask(ADMIN, "fcall f 0"), ":1");
}
