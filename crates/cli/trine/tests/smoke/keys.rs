//! The token key in rotations and restores, and scheduled backups.

use crate::harness::{Home, Server, redis, wait_until};
use std::fs;

fn start(home: &Home, flags: &str) -> Server {
    let server =
        Server::start(home, &format!("server --listen-api 127.0.0.1:0 --listen-grpc= {flags}"));
    wait_until("the node is ready", || server.request("GET", "/readyz", "").status == 200);
    server
}

/// Logs in, and writes the token to the file `token`.
fn save_token(server: &Server, user: &str, password: &str) {
    let form = format!("username={user}&password={password}");
    let answer = server.request("POST", &format!("/nacos/v1/auth/login?{form}"), "");
    let login: serde_json::Value = serde_json::from_str(&answer.body).expect("JSON");
    server.home.write("token", login["accessToken"].as_str().expect("a token"));
}

fn accepts_token(server: &Server) -> bool {
    let (code, _, errors) = server.run_with("user list --token-file token", "");
    assert!(code == 0 || errors.contains("wrong signature"), "{errors}");
    code == 0
}

#[test]
fn only_an_immediate_rotation_ends_logins() {
    let server = Server::logged_in();
    save_token(&server, "nacos", server.password());
    server.run("cluster rotate-token-key");
    assert!(accepts_token(&server));
    server.run("cluster rotate-token-key --now");
    assert!(!accepts_token(&server));
    save_token(&server, "nacos", server.password());
    assert!(accepts_token(&server));
}

#[test]
fn restore_keeps_logins_only_with_the_secret() {
    let home = Home::new();
    home.write("secret", "a secret of this test, long enough\n");
    home.write("wrong", "another secret, which is long enough");
    let old = start(&home, "--data old --cluster-secret-file secret");
    let password = old.password().to_owned();
    save_token(&old, "nacos", &password);
    // The token then depends on a retired key.
    old.run("cluster rotate-token-key --token-file token");
    old.run("backup create backup --token-file token");
    let errors = old.fails(2, "backup restore backup --data kept --cluster-secret-file wrong");
    assert!(errors.contains("another cluster secret"), "{errors}");
    for (data, flag, keeps) in [("kept", "--cluster-secret-file secret", true), ("new", "", false)]
    {
        let report = old.json(&format!("backup restore backup --data {data} {flag}"));
        assert_eq!(report["restored"]["keeps_logins"], keeps);
        let restored = start(&home, &format!("--data {data}"));
        assert_eq!(accepts_token(&restored), keeps);
        save_token(&restored, "nacos", &password);
        assert!(accepts_token(&restored));
    }
}

/// The backup has encrypted token keys, API tokens, audit records, shared contents and cache keys.
#[test]
fn backup_of_previous_release_restores() {
    const BACKUP: &[u8] = include_bytes!("../../../../../tests/upgrade/backups/0.3.0-keys.backup");
    let home = Home::new();
    home.write("backup", BACKUP);
    home.write("secret", "the cluster secret of the old backup\n");
    home.write("deploy", "trine_deploy.78008823-cefe-4abc-ae4d-aa14a2dc2e2a");
    home.write("revoked", "trine_gone.c2663554-1509-48e9-b774-257d6a2cc458");
    let (code, report, errors) =
        home.run("backup restore backup --data data --cluster-secret-file secret -o json");
    assert_eq!(code, 0, "{errors}");
    for fact in [r#""keeps_logins": true"#, r#""users": 2,"#, r#""api_tokens": 1,"#] {
        assert!(report.contains(fact), "{report}");
    }

    let server = start(&home, "--data data --cache-cluster single --listen-redis 127.0.0.1:0");
    assert_eq!(server.run("config get app --token-file deploy"), "a: 2\n");
    assert_eq!(server.run("config get twin --token-file deploy"), "a: 1\n");
    server.fails(4, "config get app --token-file revoked");
    save_token(&server, "dev", "password-of-dev");
    let records = server.json("audit --action token.revoke --token-file token");
    assert_eq!(records["items"][0]["actor"], "nacos", "{records}");
    assert_eq!(records["items"][0]["resource"], "gone", "{records}");

    server.run("backup restore-keys backup --token-file token");
    let mut cache = redis::Connection::open(server.address("redis"));
    for (command, reply) in [
        ("AUTH dev password-of-dev", &["+OK"][..]),
        ("GET text", &["$5", "value"]),
        ("HEXPIRETIME hash FIELDS 1 field", &["*1", ":32503680000"]),
        ("XLEN stream", &[":1"]),
        ("FCALL answer 0", &[":42"]),
    ] {
        cache.send(command).expect("an open connection");
        for line in reply {
            assert_eq!(cache.receive().as_deref(), Some(*line), "{command}");
        }
    }
}

#[test]
fn backup_user_creates_prunes_and_records_backups() {
    const METRIC: &str = "trine_backup_last_success_timestamp_seconds";
    let server = start(&Home::new(), "--memory --cache-cluster single --listen-redis 127.0.0.1:0");
    server.log_in();
    server.home.write("password", "a-long-password");
    server.run("user put nightly --password-file password");
    server.run("role grant backup nightly");
    save_token(&server, "nightly", "a-long-password");
    let directory = server.home.path("backups");
    fs::create_dir(&directory).expect("a directory");
    let create = "backup create backups --keep 2 --token-file token";
    assert!(server.fails(4, create).contains("no permission"));
    assert_eq!(server.metric(METRIC), [0.0]);

    server.run("permission grant backup backup r");
    for _ in 0..3 {
        assert!(server.fails(4, create).contains("]: the backup was written, but not recorded"));
    }
    assert_eq!(fs::read_dir(&directory).expect("a directory").count(), 3);

    server.run("permission grant backup backup rw");
    for _ in 0..3 {
        server.run(create);
    }
    assert_eq!(fs::read_dir(&directory).expect("a directory").count(), 2);
    assert!(server.metric(METRIC)[0] > 0.0);
    server.fails(4, "cluster rotate-token-key --token-file token");
}
