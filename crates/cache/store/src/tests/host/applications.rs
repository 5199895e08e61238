//! What Sentinel, dashboards and old primaries need of a store.

use super::Machine;
use crate::{CONFIG_FILE, Input, Output, Persist, Setup, StoreHost};
use aof::RealDirectory;
use base::{Duration, Now, Rng};
use keyspace::write_command;
use std::{fs, sync::Arc};
use tempfile::TempDir;

fn setup(directory: &TempDir, config: &[&str]) -> Setup {
    let directory = Arc::new(RealDirectory::new(directory.path()).expect("a directory"));
    let config = config.iter().map(ToString::to_string).collect();
    Setup { config, config_directory: Some(directory), ..Setup::default() }
}

fn ask(machine: &mut Machine, commands: &str) -> String {
    let client = machine.connect();
    machine.ask(client, &commands.replace("; ", "\r\n"))
}

#[test]
fn rewritten_values_win_and_other_settings_stay() {
    let directory = TempDir::new().expect("a directory");
    let mut machine = Machine::new(setup(&directory, &["slowlog-max-len 7"]));
    let of_sentinel = "multi; replicaof 10.0.0.2 6379; config rewrite; exec";
    ask(&mut machine, "config set notify-keyspace-events Ex activerehashing \"a'\\\"\\nport 1\"");
    assert!(ask(&mut machine, of_sentinel).ends_with("*2 +OK +OK"));

    let config = ["slowlog-max-len 9", "notify-keyspace-events A", "replicaof 10.0.0.3 1"];
    let mut machine = Machine::new(setup(&directory, &config));
    assert!(ask(&mut machine, "config get slowlog-max-len").ends_with(" 9"));
    assert!(ask(&mut machine, "config get activerehashing").ends_with("a'\"\nport 1"));
    assert!(ask(&mut machine, "role").contains("slave $8 10.0.0.2 :6379"));
    assert_eq!(ask(&mut machine, "replicaof no one; config rewrite; ping"), "+OK +OK +PONG");

    let mut machine = Machine::new(setup(&directory, &config));
    assert!(ask(&mut machine, "config get notify*; role").contains("xE *3 $6 master"));
}

#[test]
fn failed_rewrite_is_never_answered_with_ok() {
    let directory = TempDir::new().expect("a directory");
    let mut machine = Machine::new(setup(&directory, &[]));
    fs::create_dir(directory.path().join(CONFIG_FILE)).expect("an obstacle");
    assert!(ask(&mut machine, "config rewrite").starts_with("-ERR the file"));
    assert_eq!(ask(&mut machine, "multi; config rewrite; exec"), "closed");
}

#[test]
fn damaged_config_file_stops_the_store() {
    for (text, start) in [
        ("# a\nmaxmemory much\n", "rewritten.conf, line 2:"),
        ("replicaof 10.0.0.2 63", "rewritten.conf: it is empty or ends"),
        ("", "rewritten.conf: it is empty or ends"),
    ] {
        let directory = TempDir::new().expect("a directory");
        fs::write(directory.path().join(CONFIG_FILE), text).expect("written");
        let mut host = StoreHost::new(Now::START, Rng::from_seed([1; 32]), setup(&directory, &[]));
        let Some(Output::Failed(error)) = host.poll(Now::START.instant) else { panic!("it runs") };
        assert!(error.to_string().starts_with(start), "{error}");
    }
}

#[test]
fn config_file_truncated_at_any_byte_stops_the_store() {
    let directory = TempDir::new().expect("a directory");
    let mut machine = Machine::new(setup(&directory, &[]));
    ask(&mut machine, "config set maxmemory 1gb; replicaof 10.0.0.2 6379; config rewrite");
    let path = directory.path().join(CONFIG_FILE);
    let intact = fs::read(&path).expect("written");
    let setup = setup(&directory, &[]);
    for length in 0..intact.len() {
        fs::write(&path, &intact[..length]).expect("written");
        let mut host = StoreHost::new(Now::START, Rng::from_seed([1; 32]), setup.clone());
        assert!(matches!(host.poll(Now::START.instant), Some(Output::Failed(_))), "{length}");
    }
}

#[test]
fn refused_command_fails_only_when_it_runs() {
    let mut machine = Machine::new(Setup::default());
    let replies = ask(&mut machine, "multi; debug sleep 0; incr a; exec");
    assert!(replies.ends_with("*2 -ERR unknown command 'debug': it is not supported :1"));
    for wrong in ["debug", "nonsense", "config nonsense"] {
        assert!(ask(&mut machine, &format!("multi; {wrong}; exec")).contains("-EXECABORT"));
    }
}

#[test]
fn store_without_cluster_is_standalone() {
    let replies = ask(&mut Machine::new(Setup::default()), "info; cluster slots");
    assert!(replies.contains("redis_mode:standalone") && replies.contains("cluster_enabled:0"));
    assert!(replies.ends_with("-ERR This instance has cluster support disabled"));
}

#[test]
fn monitor_sees_commands_but_no_passwords() {
    let mut machine = Machine::new(Setup::default());
    let monitor = machine.connect();
    assert_eq!(machine.ask(monitor, "monitor"), "+OK");
    ask(
        &mut machine,
        r#"select 2; config get port; set k "\n"; eval "redis.call('get','k')" 0; auth secret"#,
    );
    let lines = machine.take(monitor);
    let lines: Vec<_> =
        lines.split('+').filter_map(|it| Some(it.split_once(' ')?.1.trim())).collect();
    let expected = [
        r#"[2 10.0.0.9:1] "select" "2""#,
        r#"[2 10.0.0.9:1] "set" "k" "\n""#,
        r#"[2 10.0.0.9:1] "eval" "redis.call('get','k')" "0""#,
        r#"[2 lua] "get" "k""#,
        r#"[2 10.0.0.9:1] "auth" "(redacted)""#,
    ];
    assert_eq!(lines, expected);
    let value = "x".repeat(1 << 24);
    ask(&mut machine, &format!("*3; $3; set; $1; k; ${}; {value}", value.len()));
    assert_eq!(machine.take(monitor), "closed");
}

#[test]
fn waitaof_ends_with_the_fsync_or_its_timeout() {
    let directory = TempDir::new().expect("a directory");
    let mut machine = Machine::on(&directory, Persist::Everysec);
    let client = machine.connect();
    assert_eq!(machine.ask(client, "set a 1\r\nwaitaof 0 0 0\r\nwaitaof 1 0 0"), "+OK *2 :0 :0");
    machine.run_disk();
    machine.step(Input::Wake);
    assert_eq!(machine.ask(client, "waitaof 1 1 5"), "*2 :1 :0");
    machine.now = machine.now.after(Duration::from_millis(5));
    machine.step(Input::Wake);
    assert_eq!(machine.take(client), "*2 :1 :0");
}

#[test]
fn replica_runs_the_scripts_of_redis_6() {
    let mut machine = Machine::new(Setup::default());
    ask(&mut machine, "replicaof 10.0.0.2 6379");
    machine.step(Input::Wake);
    machine.step(Input::PrimaryOpened);
    let file = machine.host.snapshot().next_part().expect("one part");
    let greeting =
        format!("+PONG\r\n+OK\r\n+OK\r\n-ERR\r\n+FULLRESYNC {:040} 0\r\n${}\r\n", 1, file.len());
    let script =
        "redis.call('set',KEYS[1],table.concat(redis.call('smembers','s'))..math.random(100))";
    let id = lua::ScriptId::of(script.as_bytes());
    let call = format!("evalsha {} 1 k", id.as_bytes().escape_ascii());
    let mut stream = [greeting.into_bytes(), file].concat();
    for command in [
        "select 1",
        "sadd s c a b",
        &format!("script load {script}"),
        "eval redis.call('time');redis.call('incr','s') 0",
        "multi",
        &call,
        "exec",
    ] {
        write_command(&mut stream, command.split(' ').map(str::as_bytes));
    }
    machine.step(Input::FromPrimary(&stream));
    assert_eq!(ask(&mut machine, "select 1; get k"), "+OK $5 abc18");
}

#[test]
fn zrank_adds_the_score() {
    let commands = "zadd z 1.5 a 2 b; zrevrank z a withscore; zrank z c withscore; zrank z a x";
    let replies = ask(&mut Machine::new(Setup::default()), commands);
    assert_eq!(replies, ":2 *2 :1 $3 1.5 *-1 -ERR syntax error");
}

/// The expected replies are those of Redis.
#[test]
fn key_flags_follow_the_options() {
    let mut machine = Machine::new(Setup::default());
    for (command, expected) in [
        ("set a 1", "*1 *2 $1 a *2 +OW +update"),
        ("set a 1 get", "*1 *2 $1 a *3 +RW +access +update"),
        ("sort a store b", "*2 *2 $1 a *2 +RO +access *2 $1 b *2 +OW +update"),
    ] {
        assert_eq!(ask(&mut machine, &format!("command getkeysandflags {command}")), expected);
    }
}

#[test]
fn only_reads_of_missing_keys_are_misses() {
    let mut machine = Machine::new(Setup::default());
    let commands = "config set notify-keyspace-events Em; hello 3; subscribe __keyevent@0__:keymiss; incr a; mget a b";
    let replies = ask(&mut machine, commands);
    assert!(replies.ends_with("keymiss $1 b") && !replies.contains("keymiss $1 a"), "{replies}");
}

#[test]
fn generated_passwords_differ() {
    let mut machine = Machine::new(Setup::default());
    assert_ne!(ask(&mut machine, "acl genpass"), ask(&mut machine, "acl genpass"));
    assert!(ask(&mut machine, "acl genpass 5").starts_with("$2 "));
}

#[test]
fn setting_makes_a_lone_store_answer_as_a_cluster() {
    let facts = crate::Facts { answers_as_cluster: true, ..crate::Facts::default() };
    let replies =
        ask(&mut Machine::new(Setup { facts, ..Setup::default() }), "info; cluster nodes");
    assert!(replies.contains("cluster_enabled:1") && replies.contains("connected 0-16383"));
}

#[test]
fn timeout_closes_only_idle_clients() {
    let mut machine = Machine::new(Setup::default());
    let [idle, active, blocked, subscriber] = [(); 4].map(|()| machine.connect());
    assert_eq!(machine.ask(idle, "config set timeout 3"), "+OK");
    machine.ask(blocked, "blpop list 5");
    machine.ask(subscriber, "subscribe news");
    for second in 1..=7 {
        machine.now = machine.now.after(Duration::from_secs(1));
        assert!(machine.host.deadline().is_some_and(|due| due <= machine.now.instant));
        assert_eq!(machine.ask(active, "ping"), "+PONG");
        assert_eq!(machine.take(idle).contains("closed"), second == 4, "{second}");
    }
    assert_eq!(machine.take(blocked), "*-1", "its idle time begins with this reply");
    assert_eq!(machine.take(subscriber), "");
}

#[test]
fn invalidation_follows_the_reply_of_a_slow_script() {
    let mut machine = Machine::new(Setup::default());
    let client = machine.connect();
    machine.ask(client, "hello 3\r\nclient tracking on");
    let script = "redis.call('get', 'k') for i = 1, 500 do redis.call('incr', 'k') end return 7";
    assert_eq!(machine.ask(client, &format!("eval \"{script}\" 0")), "");
    for _ in 0..10 {
        machine.step(Input::Wake);
    }
    assert_eq!(machine.take(client), ":7 >2 $10 invalidate *1 $1 k");
}

#[test]
fn memory_stats_has_the_fields_of_redis() {
    let mut machine = Machine::new(Setup::default());
    let reply = ask(&mut machine, "select 2; set a 1; memory stats");
    for part in ["*64 $14 peak.allocated :", "db.2 *4 ", "keys.count :1 "] {
        assert!(reply.contains(part), "{part}: {reply}");
    }
}
