//! `trine init`, `trine server --check`, and the first login.

use crate::harness::{Home, Server, wait_until};
use std::{fs, os::unix::fs::PermissionsExt};

/// Runs a command that must end with this code. Returns its standard error.
#[track_caller]
fn run(home: &Home, exit: i32, line: &str) -> String {
    let (code, _, errors) = home.run(line);
    assert_eq!(code, exit, "{line}: {errors}");
    errors
}

/// Checks a settings file of `init --dir c --install-dir c/n1`.
#[track_caller]
fn check(home: &Home, exit: i32, options: &str) -> String {
    run(home, exit, &format!("server --file c/n1/trine.toml --data data --check {options}"))
}

#[test]
fn written_files_form_a_secure_cluster_that_can_grow() {
    let home = Home::new();
    // The nodes use the default ports, on loopback addresses that no other test has.
    let [high, low] = testkit::reserve_port().to_be_bytes();
    let ips = [1, 2, 3, 4].map(|number| format!("127.{high}.{low}.{number}"));
    let options = "--dir c --tls --cache auto --install-dir . --data data";
    let steps = run(&home, 0, &format!("init {options} {}", ips[..3].join(" ")));
    let spawn = |number: usize| {
        let ip = &ips[number - 1];
        let listen =
            format!("--listen-api {ip}:8848 --listen-peer {ip}:7848 --listen-redis {ip}:0");
        let mut command = home.command(&format!("server --file trine.toml {listen}"));
        command.current_dir(home.path(&format!("c/n{number}")));
        Server::spawn(&home, &format!("n{number}"), command)
    };
    let mut nodes = [1, 2, 3].map(spawn);
    for node in &mut nodes {
        node.wait_ready();
        node.wait_printed("  ready in");
        node.run("health --ca-file c/ca.crt");
        assert!(!node.log().contains("does not cover"));
    }
    run(&home, 0, steps.rsplit_once("  trine ").expect("the login command").1);
    let stores = |ip| home.run(&format!("cache set greeting hello --server https://{ip}")).0 == 0;
    wait_until("the cache serves", || ips[..3].iter().any(stores));
    assert!(run(&home, 2, "reload").contains("the last login names several nodes"));

    run(&home, 0, "init --dir c --renew n1");
    for file in ["tls.crt", "tls.key"] {
        let renewed = home.path("c/renewal-1/n1").join(file);
        fs::copy(renewed, home.path("c/n1").join(file)).expect("a copy");
    }
    nodes[0].run("reload");
    nodes[0].run("whoami");

    run(&home, 0, &format!("init --dir c --add {}", ips[3]));
    let mut added = spawn(4);
    added.wait_ready();
    added.wait_printed("  ready in");
    added.run("health --ca-file c/ca.crt");
    nodes[0].process.kill();
    wait_until("another remembered node answers", || home.run("cluster members").1.contains("n4"));
    run(&home, 0, "logout");
    assert_eq!(fs::read_to_string(home.path("config/trine/token")).expect("a file"), "{}");
}

#[test]
fn commands_use_the_server_of_the_last_login() {
    let home = Home::new();
    let [first, second] = ["first", "second"].map(|name| {
        let line = format!("server --memory --listen-api 127.0.0.1:0 --name {name}");
        let mut server = Server::spawn(&home, name, home.command(&line));
        server.wait_ready();
        server.log_in();
        assert!(home.run("status").1.contains(server.url().trim_start_matches("http://")));
        server
    });
    let listen = &first.json("status")["listen"]["api"];
    assert_eq!(*listen, first.address("nacos").to_string(), "TRINE_SERVER takes precedence");
    let option = format!("--server {}", second.url());
    let errors = first.fails(3, &format!("config rollout status app {option}"));
    assert!(errors.contains(&format!("`trine {option} ")), "advice for another cluster: {errors}");
}

#[test]
fn logout_removes_all_copies_of_the_token_and_no_other() {
    let home = Home::new();
    let login =
        |token: &str| serde_json::json!({ "token": token, "username": "nacos", "expires_at": "" });
    let logins = serde_json::json!({
        "http://127.0.0.1:1": login("shared"),
        "http://127.0.0.2:1": login("shared"),
        "http://127.0.0.3:1": login("other"),
    });
    let path = home.path("config/trine/token");
    fs::create_dir_all(home.path("config/trine")).expect("a directory");
    fs::write(&path, logins.to_string()).expect("a file");
    // No server listens there, so the token cannot be revoked.
    run(&home, 6, "logout --server http://127.0.0.1:1");
    let left = fs::read_to_string(&path).expect("a file");
    assert!(!left.contains("shared") && left.contains("other"), "{left}");
}

#[test]
fn secrets_are_private_and_never_overwritten() {
    let home = Home::new();
    run(&home, 0, "init --dir c --tls n1 n2");
    let secrets = ["c/ca.key", "c/admin-password", "c/n1/cluster-secret", "c/n2/tls.key"];
    for path in secrets.iter().chain(&["c", "c/n1"]) {
        let mode = fs::metadata(home.path(path)).expect(path).permissions().mode();
        assert_eq!(mode & 0o077, 0, "{path}");
    }
    let read = || secrets.map(|path| fs::read(home.path(path)).expect(path));
    let before = read();
    run(&home, 5, "init --dir c --tls n3");
    run(&home, 5, "init --dir c --add n2");
    fs::create_dir(home.path("c/n4")).expect("a directory");
    run(&home, 5, "init --dir c --add n3 n4");
    assert!(!home.path("c/n3").exists());
    run(&home, 0, "init --dir c --renew n2");
    assert!(run(&home, 0, "init --dir c --renew n2").contains("c/renewal-2/n2"));
    assert_eq!(read(), before);

    fs::copy(home.path("c/n1/tls.key"), home.path("c/ca.key")).expect("a copy");
    assert!(run(&home, 2, "init --dir c --renew n1").contains("does not belong to ca.key"));
}

#[test]
fn growing_names_the_settings_that_prevent_a_second_cluster() {
    let home = Home::new();
    run(&home, 0, "init n1");
    let steps = run(&home, 0, "init --add n2 n3");
    assert!(steps.contains("delete `expect`"), "{steps}");
    assert!(steps.contains(r#"join = ["n1", "n2", "n3"]"#), "{steps}");
}

#[test]
fn adding_a_known_host_points_to_its_files() {
    let home = Home::new();
    run(&home, 0, "init a.test 127.0.0.2");
    for (node, name) in [("a.test", "a"), ("b=a.test", "a"), ("127.0.0.2", "n2")] {
        let errors = run(&home, 5, &format!("init --add {node}"));
        assert!(errors.contains(&format!("already in the subdirectory {name}")), "{errors}");
    }
}

#[test]
fn invalid_arguments_write_nothing() {
    let home = Home::new();
    for arguments in [
        "a:7848",
        "0.0.0.0",
        "../up=a",
        "ca.key=a",
        "--tls-name lb a",
        "--add a",
        "--tls --cache auto a 127.0.0.2",
    ] {
        run(&home, 2, &format!("init {arguments}"));
    }
    run(&home, 5, "init a.east a.west");
    assert!(!home.path("trine-cluster").exists());
}

#[test]
fn written_settings_pass_the_check_without_warnings() {
    for arguments in
        ["n1", "--tls --cache single n1.test n2.test", "--tls --cache auto fd00::1 fd00::2 fd00::3"]
    {
        let home = Home::new();
        run(&home, 0, &format!("init --dir c --install-dir c/n1 {arguments}"));
        assert_eq!(check(&home, 0, "--join-epoch 1"), "", "{arguments}");
        assert!(!home.path("data").exists());
    }
}

#[test]
fn only_a_single_cache_gets_a_primary_endpoint() {
    for (arguments, expected) in [
        ("single n1 n2 n3", Some(r#""[::]:6380""#)),
        ("single fd00::1 fd00::2 fd00::3", Some(r#""[::]:6380""#)),
        ("auto n1 n2 n3", None),
        ("off n1 n2 n3", None),
    ] {
        let home = Home::new();
        run(&home, 0, &format!("init --dir c --cache {arguments}"));
        let settings = fs::read_to_string(home.path("c/n1/trine.toml")).expect("the settings");
        let address = settings.lines().find_map(|line| line.strip_prefix("redis_primary = "));
        assert_eq!(address, expected, "{arguments}");
    }
}

#[test]
fn check_and_server_warn_of_uncovered_addresses() {
    let home = Home::new();
    run(&home, 0, "init --dir c --install-dir c/n1 --tls --cache auto 127.0.0.2 127.0.0.3");
    let peers = "--peer-tls-cert c/n1/tls.crt --peer-tls-key c/n1/tls.key --peer-tls-ca c/ca.crt";
    let warnings = check(&home, 0, &format!("--advertise 127.0.0.9 {peers}"));
    for users in ["commands", "redirected Redis clients", "other nodes"] {
        assert!(warnings.contains(&format!("does not cover 127.0.0.9, so {users}")), "{warnings}");
    }
    assert!(check(&home, 2, "--tls-key c/n2/tls.key").contains("cannot configure TLS"));
    assert!(check(&home, 2, "--expect 7").contains("--expect"));

    let line = "server --memory --advertise 127.0.0.9 --listen-api 127.0.0.9:0 --tls-cert c/n1/tls.crt --tls-key c/n1/tls.key";
    Server::start(&home, line).wait_logged("does not cover 127.0.0.9");
}
