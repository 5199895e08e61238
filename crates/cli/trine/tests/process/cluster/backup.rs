//! Backups of running clusters, restored into new ones.

mod follow;

use super::{nodes::Cluster, recover::wait_voters, status::wait_leader};
use crate::harness::{Process, http::exchange, wait_until};
use std::{
    fs,
    io::{Read, Write},
    net::SocketAddr,
    os::unix::fs::PermissionsExt,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread::JoinHandle,
};

/// Number of writers. Each publishes increasing numbers in its own config.
const WRITERS: usize = 3;
/// Number of large configs. Together they exceed all buffers between a node and
/// `trine backup create`, so a backup stalls while the test does not read the command's output.
const LARGE_CONFIGS: usize = 40;
const LARGE_CONFIG_BYTES: usize = 1 << 20;

/// Progress of one writer: the last number that it has published, and the last one that was
/// acknowledged.
#[derive(Default)]
struct Counter {
    sent: AtomicU64,
    acknowledged: AtomicU64,
}

struct Writers {
    counters: Arc<[Counter; WRITERS]>,
    stop: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

pub fn publish(to: SocketAddr, data_id: &str, content: &str) -> bool {
    let form = format!("dataId={data_id}&group=g&content={content}");
    let answer = exchange(to, "POST", "/nacos/v1/cs/configs", &form);
    answer.is_some_and(|answer| answer.status == 200 && answer.body == "true")
}

pub fn read(from: SocketAddr, data_id: &str) -> String {
    let target = format!("/nacos/v1/cs/configs?dataId={data_id}&group=g");
    exchange(from, "GET", &target, "").expect("the node runs").body
}

impl Writers {
    fn start(nodes: &[SocketAddr]) -> Self {
        let counters: Arc<[Counter; WRITERS]> = Arc::default();
        let stop = Arc::new(AtomicBool::new(false));
        let writer = |id: usize| {
            let (counters, stop, node) =
                (Arc::clone(&counters), Arc::clone(&stop), nodes[id % nodes.len()]);
            std::thread::spawn(move || {
                for number in 1.. {
                    if stop.load(Ordering::SeqCst) {
                        return;
                    }
                    counters[id].sent.store(number, Ordering::SeqCst);
                    if publish(node, &format!("count{id}"), &number.to_string()) {
                        counters[id].acknowledged.store(number, Ordering::SeqCst);
                    }
                }
            })
        };
        let threads = (0..WRITERS).map(writer).collect();
        Self { counters, stop, threads }
    }

    fn acknowledged(&self) -> [u64; WRITERS] {
        std::array::from_fn(|id| self.counters[id].acknowledged.load(Ordering::SeqCst))
    }

    fn sent(&self) -> [u64; WRITERS] {
        std::array::from_fn(|id| self.counters[id].sent.load(Ordering::SeqCst))
    }

    fn wait_for(&self, number: u64) {
        wait_until("writes are acknowledged", || {
            self.acknowledged().iter().all(|acknowledged| *acknowledged >= number)
        });
    }

    fn stop(self) {
        self.stop.store(true, Ordering::SeqCst);
        self.threads.into_iter().for_each(|thread| thread.join().expect("a writer"));
    }
}

fn server(cluster: &Cluster, k: usize) -> String {
    format!("http://{}", cluster.api(k))
}

/// Runs a command that must succeed. Returns its output as JSON.
pub fn succeed(cluster: &Cluster, line: &str) -> serde_json::Value {
    let (code, output, errors) = cluster.home.run(&format!("{line} -o json"));
    assert_eq!(code, 0, "{line}: {errors}");
    serde_json::from_str(&output).expect("JSON")
}

pub fn acquire(node: SocketAddr, lock: &str, owner: &str) -> serde_json::Value {
    let body = format!("{{\"owner\": \"{owner}\", \"ttl_ms\": 3600000}}");
    let answer = exchange(node, "PUT", &format!("/v1/locks/{lock}"), &body).expect("a reply");
    serde_json::from_str(&answer.body).expect("JSON")
}

/// A backup of three nodes under load, restored into one node, which two others join. The backup
/// contains every write that was acknowledged before it began.
#[test]
fn backup_under_load_contains_all_earlier_writes() {
    let old = Cluster::on_loopback(3).started();
    let held = acquire(old.api(0), "held", "one");
    let writers = Writers::start(&old.apis());
    let mut backups = Vec::new();
    for k in 0..3 {
        writers.wait_for(20 * (k as u64 + 1));
        let file = old.home.path(&format!("backup-{k}")).display().to_string();
        let earliest = writers.acknowledged();
        succeed(&old, &format!("backup create {file} --server {}", server(&old, k)));
        backups.push((file, earliest, writers.sent()));
    }
    writers.stop();
    let later = acquire(old.api(1), "later", "one");
    for (file, ..) in &backups {
        let found = succeed(&old, &format!("backup verify {file}"));
        assert_eq!((&found["configs"], &found["locks"]), (&WRITERS.into(), &1.into()), "{found}");
    }

    let mut new = Cluster::on_loopback(1);
    let (file, earliest, latest) = &backups[2];
    let data = new.nodes[0].data.display().to_string();
    succeed(&old, &format!("backup restore {file} --data {data}"));
    new.start_bare(0);
    new.wait_ready(0);
    let counts = |node| {
        std::array::from_fn::<u64, WRITERS, _>(|id| {
            read(node, &format!("count{id}")).parse().expect("a number")
        })
    };
    let restored = counts(new.api(0));
    for id in 0..WRITERS {
        assert!((earliest[id]..=latest[id]).contains(&restored[id]), "{restored:?} {earliest:?}");
    }
    let lock = exchange(new.api(0), "GET", "/v1/locks/held", "").expect("a reply").body;
    assert!(lock.contains(&format!("\"token\":{}", held["token"])), "it is still held: {lock}");
    let next = acquire(new.api(0), "later", "two");
    assert!(next["token"].as_u64() > later["token"].as_u64(), "{next} after {later}");

    for _ in 0..2 {
        let (token, join) = new.create_token(0);
        let joined = new.start_with_token(&token, &join);
        new.wait_ready(joined);
    }
    for node in new.apis() {
        wait_voters(node, 3);
        assert_eq!(counts(node), restored);
    }
    new.kill(0);
    wait_until("two of three accept writes", || publish(new.api(1), "count0", "again"));
}

#[test]
fn backup_with_all_tables_restores() {
    let cluster = restore_recorded("0.3.0");
    for (path, expected) in [
        ("/v1/namespaces/prod", r#""protected":true"#),
        ("/v1/change-requests/1", "longer-timeout"),
        ("/v1/configs/noted/history", "first-draft"),
        ("/v1/configs/gone/history", "0cc175b9c0f1b6a831c399e269772661"),
    ] {
        let body = exchange(cluster.api(0), "GET", path, "").expect("the node runs").body;
        assert!(body.contains(expected), "{path}: {body}");
    }
}

#[test]
fn restored_cluster_is_finalized_only_if_the_original_was() {
    let run = |cluster: &Cluster, line: &str| {
        succeed(cluster, &format!("{line} --server {}", server(cluster, 0)))
    };
    let is_pending =
        |cluster: &Cluster| run(cluster, "status").to_string().contains("upgrade-pending");
    let copy = |cluster: &Cluster| {
        run(cluster, "backup create backup");
        restore_alone(&cluster.home.path("backup"))
    };
    let original = restore_recorded("0.3.0");
    assert!(is_pending(&original));
    assert!(is_pending(&copy(&original)));

    assert_eq!(run(&original, "cluster finalize-upgrade")["changed"], true);
    assert_eq!(run(&original, "cluster finalize-upgrade")["changed"], false);
    assert!(!is_pending(&original));
    assert!(!is_pending(&copy(&original)));
}

fn restore_alone(file: &Path) -> Cluster {
    let mut cluster = Cluster::on_loopback(1);
    let data = cluster.nodes[0].data.display();
    succeed(&cluster, &format!("backup restore {} --data {data}", file.display()));
    cluster.start_bare(0);
    cluster.wait_ready(0);
    cluster
}

/// Restores the backup of a release, and checks a row of every table.
fn restore_recorded(name: &str) -> Cluster {
    let file =
        format!("{}/../../../tests/upgrade/backups/{name}.backup", env!("CARGO_MANIFEST_DIR"));
    let cluster = restore_alone(file.as_ref());
    for (path, expected) in [
        ("/v1/namespaces/team", r#""description":"of the backup""#),
        ("/v1/configs/app?namespace=team", r#""content":"a: 2""#),
        ("/v1/configs/app/history?namespace=team", "270f9e65a80226eccd82c99cdd0dd2fb"),
        ("/v1/configs/app/gray?namespace=team", r#""content":"a: 3""#),
        ("/v1/configs/cipher-key", "the-key"),
        ("/v1/configs/rolled/rollout", "stopped"),
        ("/v1/roles", "team:*:*"),
        ("/v1/services/db", r#""protect_threshold":0.5"#),
        ("/v1/services/db/instances/127.0.0.9:5432", r#""weight":3.0"#),
        ("/nacos/v1/ns/service?serviceName=db", r#""type":"NONE""#),
        ("/nacos/v1/ns/operator/switches", r#""clientBeatInterval":7000"#),
        ("/v1/locks/held", r#""owner":"one""#),
    ] {
        let body = exchange(cluster.api(0), "GET", path, "").expect("the node runs").body;
        assert!(body.contains(expected), "{path}: {body}");
    }
    let login = "username=dev&password=password-of-dev";
    let answer = exchange(cluster.api(0), "POST", "/nacos/v1/auth/login", login).expect("a reply");
    assert_eq!(answer.status, 200, "{}", answer.body);
    cluster
}

/// Publishes so much data that a backup cannot end while nobody reads its output.
fn publish_large_configs(node: SocketAddr) {
    let content = "x".repeat(LARGE_CONFIG_BYTES);
    for k in 0..LARGE_CONFIGS {
        assert!(publish(node, &format!("large{k}"), &content));
    }
}

/// The leader is killed while another node sends a backup. Then the sending node is killed as well.
#[test]
fn backup_survives_new_leader_but_not_its_node() {
    let mut cluster = Cluster::on_loopback(3).started();
    publish_large_configs(cluster.api(0));
    let leader = wait_leader(&cluster.apis());
    let source = server(&cluster, (leader + 1) % 3);
    // Each command blocks until the test reads its output.
    let mut begun = [(); 2].map(|()| {
        Process::spawn(&mut cluster.home.command(&format!("backup create - --server {source}")))
    });
    let mut start = [[0; 8]; 2];
    for (backup, start) in begun.iter_mut().zip(&mut start) {
        backup.0.stdout.as_mut().expect("piped").read_exact(start).expect("a backup");
    }
    let (code, _, errors) = cluster.home.run(&format!("backup create - --server {source}"));
    assert!(code == 6 && errors.contains("already writing 2 backups"), "{errors}");
    cluster.kill(leader);
    wait_leader(&[cluster.api((leader + 1) % 3), cluster.api((leader + 2) % 3)]);
    let [mut complete, mut broken] = begun;
    let mut bytes = start[0].to_vec();
    complete.0.stdout.take().expect("piped").read_to_end(&mut bytes).expect("a backup");
    assert_eq!(complete.finish().0, 0);
    let file = cluster.home.path("backup");
    fs::write(&file, bytes).expect("a file");
    let found = succeed(&cluster, &format!("backup verify {}", file.display()));
    assert_eq!(found["configs"], LARGE_CONFIGS);

    cluster.kill((leader + 1) % 3);
    std::io::copy(&mut broken.0.stdout.take().expect("piped"), &mut std::io::sink())
        .expect("a pipe");
    let (code, _, errors) = broken.finish();
    assert_eq!(code, 6, "{errors}");
}

/// Names of the files in a directory that start with this text.
fn names(directory: &Path, start: &str) -> Vec<String> {
    let entries = fs::read_dir(directory).expect("a directory");
    let names = entries.map(|entry| entry.expect("an entry").file_name().display().to_string());
    names.filter(|name| name.starts_with(start)).collect()
}

/// A killed `backup create` leaves no incomplete file under the requested name. After a killed
/// `backup restore`, a node refuses to start on the directory, and a second restore succeeds.
#[test]
fn killed_backup_and_restore_leave_nothing_usable() {
    let mut cluster = Cluster::on_loopback(1).started();
    publish_large_configs(cluster.api(0));
    let (directory, server) = (cluster.home.path("."), server(&cluster, 0));
    let file = directory.join("backup");
    let path = file.to_str().expect("plain text");
    let mut create = Process::spawn(
        &mut cluster.home.command(&format!("backup create {path} --server {server}")),
    );
    wait_until("a temporary file appears", || !names(&directory, "backup").is_empty());
    create.kill();
    // If the command finished before the kill, the file exists and must be a complete backup.
    if file.exists() {
        succeed(&cluster, &format!("backup verify {path}"));
    }
    succeed(&cluster, &format!("backup create {path} --server {server}"));
    let mode = fs::metadata(&file).expect("a backup").permissions().mode();
    assert_eq!(mode & 0o777, 0o600, "only its owner can read it");
    let bytes = fs::read(&file).expect("a backup");

    let data = directory.join("restored");
    let target = data.to_str().expect("plain text");
    let mut restore =
        Process::spawn(&mut cluster.home.command(&format!("backup restore - --data {target}")));
    restore
        .0
        .stdin
        .as_mut()
        .expect("piped")
        .write_all(&bytes[..bytes.len() / 2])
        .expect("it reads");
    wait_until("the tables are created", || data.join("tables.redb").exists());
    restore.kill();
    cluster.kill(0);
    cluster.start_from(0, &data);
    let (_, code, log) = cluster.wait_exit(&[0]);
    assert!(code == 1 && log.contains("run `trine backup restore`"), "{log}");
    let (code, _, errors) = cluster.home.run(&format!("backup restore {path} --data {target}"));
    assert!(code == 0 && errors.contains("`trine server --file SETTINGS --data "), "{errors}");
    let (code, _, errors) = cluster.home.run(&format!("backup restore {path} --data {target}"));
    assert!(code == 5 && errors.contains("already contains"), "{errors}");
    cluster.start_from(0, &data);
    cluster.wait_ready(0);
    assert_eq!(read(cluster.api(0), "large0").len(), LARGE_CONFIG_BYTES);
}
