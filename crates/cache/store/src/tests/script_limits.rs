//! Limits of scripts that the store enforces: time, effects, and the setting that turns scripts
//! off.

use crate::{
    Facts, ScriptSettings, Store,
    limits::{SCRIPT_MEMORY, SCRIPT_TIME},
};
use base::{Duration, Limit, Now, Rng};
use keyspace::{ClientId, EvictionPolicy};

const LOOP: &str = r#"eval "redis.call('incr', 'n') while true do end" 0"#;
const READ_LOOP: &str = r#"eval "redis.call('get', 'n') while true do end" 0"#;

struct TestStore {
    clients: Store,
    one: ClientId,
    other: ClientId,
}

impl TestStore {
    fn new() -> Self {
        let mut clients = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
        let [one, other] = [1, 2].map(|_| clients.connect("127.0.0.1:50000", "127.0.0.1:7010"));
        Self { clients, one, other }
    }

    fn send(&mut self, client: ClientId, lines: &[&str]) -> String {
        self.clients.receive(client, (lines.join("\r\n") + "\r\n").as_bytes());
        self.output()
    }

    /// Runs a turn at this second.
    fn turn(&mut self, second: u64) -> String {
        self.clients.begin_turn(Now::START.after(Duration::from_secs(second)));
        self.output()
    }

    fn eval(&mut self, script: &str) -> String {
        self.run(&[&format!("eval \"{script}\" 0")])
    }

    /// Runs commands to their end, while the time stands still.
    fn run(&mut self, lines: &[&str]) -> String {
        self.turn(0);
        let mut reply = self.send(self.one, lines);
        while self.clients.is_running_script() {
            reply += &self.turn(0);
        }
        reply
    }

    fn rejections(&mut self) -> Vec<Limit> {
        std::iter::from_fn(|| self.clients.state.errors.take_rejection()).collect()
    }

    fn output(&mut self) -> String {
        let mut text = String::new();
        while let Some((_, bytes)) = self.clients.take_output() {
            text += &String::from_utf8_lossy(bytes).replace("\r\n", " ");
        }
        text
    }
}

#[test]
fn script_that_only_reads_ends_after_ten_seconds() {
    let mut store = TestStore::new();
    store.send(store.one, &["set n 1", READ_LOOP]);
    assert_eq!(store.turn(9), "");
    assert!(store.turn(10).starts_with("-ERR Script stopped at the time limit of 10s"));
    assert_eq!(store.rejections(), [SCRIPT_TIME]);
}

#[test]
fn script_ends_at_time_limit_and_its_writes_stay() {
    let mut store = TestStore::new();
    let slow_writer = store.clients.state.scripts.slow_writer.clone();
    store.send(store.one, &[LOOP]);
    assert_eq!((store.turn(9), slow_writer.user()), (String::new(), None));
    assert_eq!(store.turn(10), "");
    assert_eq!(slow_writer.user().as_deref(), Some("default"));
    assert_eq!(store.turn(299), "");
    assert!(store.turn(300).starts_with("-ERR Script stopped at the time limit of 300s"));
    assert_eq!((store.rejections(), slow_writer.user()), (vec![SCRIPT_TIME], None));
    assert_eq!(store.send(store.other, &["get n"]), "$1 1 ");
}

#[test]
fn chosen_time_limit_also_applies_after_a_write() {
    let mut store = TestStore::new();
    let time_limit = Some(Duration::from_secs(2));
    store.clients.configure_scripts(ScriptSettings { are_enabled: true, time_limit });
    store.send(store.one, &[LOOP]);
    assert!(store.turn(2).starts_with("-ERR Script stopped at the time limit of 2s"));
}

#[test]
fn reading_script_gets_the_time_of_its_writing_transaction() {
    let mut store = TestStore::new();
    store.send(store.one, &["multi", "set n 1", READ_LOOP, "exec"]);
    assert_eq!(store.turn(299), "");
    assert!(store.turn(300).contains("time limit of 300s"));
    store.turn(301);
    store.send(store.one, &[READ_LOOP]);
    assert!(store.turn(311).contains("time limit of 10s"));
}

#[test]
fn transaction_that_has_written_ignores_min_replicas() {
    let mut store = TestStore::new();
    let slow = r#"eval "for i = 1, 1000 do redis.call('incr', 'n') end" 0"#;
    let plain = r#"eval "return redis.call('incr', 'n')" 0"#;
    let declared = r##"eval "#!lua\nreturn redis.call('incr', 'n')" 0"##;
    let mut replies = store.send(store.one, &["multi", slow, plain, declared, "exec"]);
    store.clients.state.replication.guards.replicas_min = 1;
    while store.clients.is_running_script() {
        replies += &store.turn(0);
    }
    assert!(replies.ends_with(":1001 :1002 "), "{replies}");
    assert!(store.eval("return redis.call('incr', 'n')").starts_with("-NOREPLICAS"));
}

#[test]
fn scripts_of_a_transaction_share_the_time_limit() {
    let mut store = TestStore::new();
    store.send(store.one, &["multi", LOOP, LOOP, "get n", "exec"]);
    let replies = store.turn(300);
    assert!(replies.contains("-ERR the transaction has reached the time limit"), "{replies}");
    assert!(replies.ends_with("$1 1 "), "{replies}");
    assert_eq!(store.rejections(), [SCRIPT_TIME]);
    store.turn(301);
    assert_eq!(store.send(store.one, &[r#"eval "return 1" 0"#]), ":1 ");
}

#[test]
fn series_of_scripts_gives_way_to_other_clients() {
    let mut store = TestStore::new();
    store.send(store.one, &[LOOP, LOOP, LOOP]);
    store.turn(300);
    assert_eq!(store.send(store.other, &["get n", r#"eval "return 7" 0"#]), "$1 1 ");
    assert_eq!(store.turn(300), ":7 ");
    assert!(store.clients.is_running_script());
}

#[test]
#[ignore = "slow without optimisation"]
fn effects_stay_within_what_a_replica_takes() {
    for call in ["redis.call('set', 'k', v)", "redis.call('publish', 'c', v)"] {
        let mut store = TestStore::new();
        store.clients.state.keyspace.record_log(true);
        let repeat = |times| format!("local v = ('x'):rep(2^20) for i = 1, {times} do {call} end");
        assert_eq!(store.eval(&repeat(100)), "$-1 ");
        let reply = store.eval(&repeat(250));
        assert!(reply.starts_with("-ERR the script has produced more than 240 MiB"), "{reply}");
        assert_eq!(store.rejections(), [SCRIPT_MEMORY]);
        let mut store = TestStore::new();
        store.clients.state.keyspace.record_log(true);
        let eval = format!("eval \"{}\" 0", repeat(150));
        let replies = store.run(&["multi", &eval, &eval, "exec"]);
        assert!(replies.contains("*2 $-1 -ERR the script has produced more than 240"), "{replies}");
    }
}

#[test]
fn stored_values_reduce_the_room_for_the_reply() {
    let mut store = TestStore::new();
    store.clients.limit_memory(100 << 20, EvictionPolicy::NoEviction);
    let script = format!("{} redis.call('setrange', 'k', 30 * 2^20, 'x') return held", hold("v"));
    let reply = store.eval(&script);
    assert!(reply.starts_with("-ERR the script has produced more than 6"), "{reply:.200}");
}

/// Puts 80 results of `get` into the table `held`. `v` is a string of 1 MiB.
fn hold(get: &str) -> String {
    format!("local v, held = ('x'):rep(2^20), {{}} for i = 1, 80 do held[i] = {get} end")
}

#[test]
fn heap_of_a_script_grows_by_the_free_memory() {
    let mut store = TestStore::new();
    let script = format!("{} return #held", hold("i .. v"));
    store.clients.limit_memory(100 << 20, EvictionPolicy::NoEviction);
    assert_eq!(store.eval(&script), ":80 ");
    store.clients.limit_memory(70 << 20, EvictionPolicy::NoEviction);
    assert!(store.eval(&script).contains("not enough memory"));
    assert_eq!(store.rejections(), [SCRIPT_MEMORY]);
}

#[test]
fn script_returns_all_that_it_pops_from_a_full_store() {
    let mut store = TestStore::new();
    store.eval(&hold("redis.call('rpush', 'jobs', i .. v)"));
    let used = store.clients.state.keyspace.heap_size();
    store.clients.limit_memory(used, EvictionPolicy::NoEviction);
    let reply = store.eval(&format!("{} return held", hold("redis.call('lpop', 'jobs')")));
    assert!(reply.starts_with("*80 ") && reply.len() > 80 << 20, "{reply:.200}");
}

#[test]
fn code_is_limited_whatever_memory_is_free() {
    let mut store = TestStore::new();
    let script = "return select(2, loadstring(('x'):rep(2^20):rep(65), 'name'))";
    assert_eq!(store.eval(script), "$30 the code is longer than 64 MiB ");
}

#[test]
fn returned_error_with_text_of_a_limit_is_no_rejection() {
    let mut store = TestStore::new();
    for text in ["Script stopped at the time limit", "no room for the reply", "not enough memory"] {
        let script = format!(r#"eval "return redis.error_reply('ERR {text}')" 0"#);
        assert_eq!(store.send(store.one, &[&script]), format!("-ERR {text} "));
        assert!(store.rejections().is_empty(), "{text}");
    }
}

#[test]
fn setting_turns_scripts_off() {
    let mut store = TestStore::new();
    store.send(store.one, &[r#"eval "return 1" 0"#]);
    store.clients.configure_scripts(ScriptSettings { are_enabled: false, ..Default::default() });
    let id = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
    for line in ["eval x 0", "eval_ro x 0", &format!("evalsha {id} 0"), "script load x"] {
        assert!(
            store.send(store.one, &[line]).starts_with("-ERR scripts are turned off"),
            "{line}"
        );
    }
}
