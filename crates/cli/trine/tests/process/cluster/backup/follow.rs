//! Continuous and encrypted backups.

use super::{Cluster, Writers, names, publish, read, server, succeed, wait_voters};
use crate::harness::{Home, Process, http::exchange, wait_for, wait_until};
use std::{
    fs,
    process::Command,
    time::{Duration, Instant},
};

const PASSWORD: &str = "the-password-of-the-database";
const LOSS_MAX: Duration = Duration::from_secs(120);
const QUICK: &str = "--interval 200ms";
const SAVED_INDEX: &str = "trine_backup_saved_index";
const UNSAVED_AGE: &str = "trine_backup_unsaved_age_seconds";

/// Writes a private key to this file. Returns the flag that encrypts to it.
fn create_key(home: &Home, file: &str) -> String {
    let keygen = |flag| {
        let output = Command::new("age-keygen").arg(flag).arg(home.path(file)).output();
        String::from_utf8(output.expect("age is installed").stdout).expect("plain text")
    };
    keygen("-o");
    format!("--encrypt-to {}", keygen("-y").trim())
}

/// Starts to follow the first node. The log has the name of the directory.
fn follow(cluster: &Cluster, directory: &str, flags: &str) -> Process {
    let line =
        format!("backup create {directory} --follow {flags} --server {}", server(cluster, 0));
    let home = &cluster.home;
    Process::spawn_server(&mut home.command(&line), &home.path("."), directory).expect("a process")
}

/// Paths of the complete backups, oldest first.
fn files(home: &Home, directory: &str) -> Vec<String> {
    let mut names = names(&home.path(directory), "");
    names.retain(|name| !name.ends_with(".partial"));
    names.sort();
    names.iter().map(|name| format!("{directory}/{name}")).collect()
}

fn reveals_password(home: &Home, path: &str) -> bool {
    let status = Command::new("grep").args(["-rq", PASSWORD]).arg(home.path(path)).status();
    let code = status.expect("grep is installed").code();
    assert!(matches!(code, Some(0 | 1)), "grep has failed");
    code == Some(0)
}

fn metric(cluster: &Cluster, k: usize, name: &str) -> f64 {
    let page = wait_for("metrics", || exchange(cluster.api(k), "GET", "/metrics", "")).body;
    let value = page.lines().find_map(|line| line.strip_prefix(name));
    value.expect("the metric").trim().parse().expect("a number")
}

/// Waits until this many further rounds have been reported. The first may have begun before the
/// call.
fn wait_rounds(cluster: &Cluster, count: usize) {
    for _ in 0..count {
        let before = metric(cluster, 0, SAVED_INDEX);
        wait_until("a round ends", || metric(cluster, 0, SAVED_INDEX) > before);
    }
}

fn destroy(cluster: &mut Cluster) {
    for k in 0..cluster.nodes.len() {
        cluster.kill(k);
        fs::remove_dir_all(&cluster.nodes[k].data).expect("a data directory");
    }
}

/// Destroys all nodes under writes, some time after the follower's last round, and restores the
/// cluster as the manual says.
fn lose_cluster(flags: &str, rounds: usize, time_after_round: Duration) {
    let mut cluster = Cluster::on_loopback(3).started();
    let home = cluster.home.clone();
    wait_until("a publish", || publish(cluster.api(0), "database", PASSWORD));
    let writers = Writers::start(&cluster.apis());
    writers.wait_for(1);
    let flags = format!("{flags} {}", create_key(&home, "key"));
    let _follower = follow(&cluster, "old", &flags);
    wait_until("the first backup", || metric(&cluster, 0, SAVED_INDEX) > 0.0);
    // The first backup lacks these writes.
    writers.wait_for(writers.sent().into_iter().max().expect("writers") + 1);
    let required = writers.acknowledged();
    let required_at = Instant::now();
    wait_rounds(&cluster, rounds);
    let round_at = Instant::now();
    wait_until("the interval has nearly passed", || round_at.elapsed() >= time_after_round);
    assert!(required_at.elapsed() <= LOSS_MAX, "later writes may be lost");
    destroy(&mut cluster);
    writers.stop();
    wait_until("the follower notices", || home.log("old").contains("error[unreachable]"));

    let saved = files(&home, "old");
    assert!(!reveals_password(&home, "old"));
    let last = saved.last().expect("a backup");
    succeed(&cluster, &format!("backup verify {last} --identity key"));
    let options = "--identity key --data node-0 --cluster-secret-file secret";
    succeed(&cluster, &format!("backup restore {last} {options}"));
    cluster.start(0);
    cluster.wait_ready(0);
    cluster.start(1);
    cluster.start(2);
    cluster.wait_all_ready();
    wait_voters(cluster.api(0), 3);
    assert_eq!(read(cluster.api(2), "database"), PASSWORD);
    for (id, required) in required.into_iter().enumerate() {
        let restored: u64 = read(cluster.api(2), &format!("count{id}")).parse().expect("a number");
        assert!(restored >= required, "writer {id}: {restored} of {required}");
    }

    wait_until("the refusal", || home.log("old").contains("error[other-cluster]"));
    wait_until("the refusal shows", || metric(&cluster, 0, UNSAVED_AGE) > 0.0);
    assert_eq!(files(&home, "old"), saved);
    let _successor = follow(&cluster, "new", &flags);
    wait_until("all is saved", || (0..3).all(|k| metric(&cluster, k, UNSAVED_AGE) == 0.0));
}

#[test]
fn destroyed_cluster_returns_from_its_last_file() {
    lose_cluster(QUICK, 3, Duration::ZERO);
}

#[test]
#[ignore = "takes three minutes"]
fn destroyed_cluster_loses_at_most_two_minutes() {
    lose_cluster("", 1, Duration::from_secs(50));
}

#[test]
fn only_changes_of_the_same_cluster_are_saved() {
    let mut cluster = Cluster::on_loopback(1).started();
    let home = cluster.home.clone();
    assert!(publish(cluster.api(0), "database", PASSWORD));
    let follower = follow(&cluster, "saved", QUICK);
    wait_rounds(&cluster, 3);
    assert!(reveals_password(&home, "saved"), "without encryption, grep finds it");
    assert_eq!(metric(&cluster, 0, "trine_backup_last_success_timestamp_seconds"), 0.0);
    succeed(&cluster, &format!("backup record --server {}", server(&cluster, 0)));
    wait_rounds(&cluster, 3);
    assert_eq!(files(&home, "saved").len(), 1);

    cluster.kill(0);
    wait_until("the outage", || home.log("saved").contains("error[unreachable]"));
    cluster.start(0);
    cluster.wait_ready(0);
    for number in 0..20 {
        wait_until("a publish", || publish(cluster.api(0), &format!("c{number}"), "x"));
        wait_rounds(&cluster, 2);
    }
    wait_rounds(&cluster, 1);
    let saved = files(&home, "saved");
    // One more is kept if an hour has ended during the test.
    assert!((15..=16).contains(&saved.len()), "{saved:?}");
    let last = saved.last().expect("a backup");
    assert_eq!(succeed(&cluster, &format!("backup verify {last}"))["configs"], 21);

    follower.signal("TERM");
    assert_eq!(follower.finish().0, 0);
    assert!(publish(cluster.api(0), "unsaved", "x"));
    wait_until("the change ages", || metric(&cluster, 0, UNSAVED_AGE) > 0.0);
    succeed(&cluster, &format!("backup unfollow --server {}", server(&cluster, 0)));
    assert_eq!(metric(&cluster, 0, UNSAVED_AGE), 0.0);

    destroy(&mut cluster);
    let empty = cluster.started();
    let _follower = follow(&empty, "saved", QUICK);
    wait_until("the refusal", || home.log("saved").contains("error[other-cluster]"));
    assert_eq!(files(&home, "saved"), saved);
    assert_eq!(metric(&empty, 0, SAVED_INDEX), 0.0);
}

/// A limit on the size of files stands in for a full disk, which only root could provide. `age`
/// inherits it.
#[test]
fn failed_writes_keep_the_backups_and_are_repeated() {
    let cluster = Cluster::on_loopback(1).started();
    let home = &cluster.home;
    let follower = follow(&cluster, "saved", &format!("{QUICK} {}", create_key(home, "key")));
    let limit_files = |bytes: &str| {
        let flags = [format!("--pid={}", follower.0.id()), format!("--fsize={bytes}:")];
        assert!(Command::new("prlimit").args(flags).status().expect("prlimit").success());
    };
    wait_rounds(&cluster, 2);
    let before = files(home, "saved");
    limit_files("100000");
    assert!(publish(cluster.api(0), "large", &"x".repeat(500_000)));
    wait_until("the write fails", || home.log("saved").contains("error[write]"));
    wait_until("the change ages", || metric(&cluster, 0, UNSAVED_AGE) > 0.0);
    assert_eq!(files(home, "saved"), before);

    limit_files("unlimited");
    wait_until("the change is saved", || metric(&cluster, 0, UNSAVED_AGE) == 0.0);
    assert_eq!(names(&home.path("saved"), "").len(), before.len() + 1);
}

#[test]
fn encrypted_backup_needs_its_key_and_all_its_bytes() {
    let cluster = Cluster::on_loopback(1).with_cache("--cache-cluster single").started();
    let home = &cluster.home;
    let fails = |line: &str, expected: &str| {
        let (code, _, errors) = home.run(line);
        assert!(code != 0 && errors.contains(expected), "{line}: {errors}");
    };
    assert!(publish(cluster.api(0), "database", &PASSWORD.repeat(5_000)));
    fs::create_dir(home.path("nightly")).expect("a directory");
    let server = server(&cluster, 0);
    let create = format!("backup create nightly --keep 1 --server {server}");
    fails(&format!("{create} --encrypt-to age1wrong"), "error[encryption]");
    let create = format!("{create} {}", create_key(home, "key"));
    let without_age = Process::spawn(home.command(&create).env("PATH", home.path("nightly")));
    assert!(without_age.finish().2.contains("`age` cannot be run"));
    succeed(&cluster, &create);
    succeed(&cluster, &create);
    let [file]: [String; 1] = files(home, "nightly").try_into().expect("one is kept");
    assert!(!reveals_password(home, "nightly"));
    succeed(&cluster, &format!("backup restore-keys {file} --identity key --server {server}"));

    fails(&format!("backup verify {file}"), "pass --identity");
    fails(&format!("backup verify {file}"), "error[encryption]");
    create_key(home, "other");
    fails(&format!("backup verify {file} --identity other"), "error[encryption]");
    let bytes = fs::read(home.path(&file)).expect("a backup");
    home.write("short", &bytes[..bytes.len() - 1]);
    fails("backup verify short --identity key", "error[damaged]");
}

#[test]
fn log_on_a_full_disk_does_not_end_the_backup() {
    let cluster = Cluster::on_loopback(1).started();
    let full = fs::File::options().write(true).open("/dev/full").expect("a device");
    let line = format!("backup create saved --follow {QUICK} --server {}", server(&cluster, 0));
    let _follower = Process::spawn(cluster.home.command(&line).stderr(full));
    wait_rounds(&cluster, 2);
}
