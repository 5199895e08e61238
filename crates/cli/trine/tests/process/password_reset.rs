//! Logins in a cluster, and `trine user reset`: a lost administrator password is replaced from the data directory of
//! any node.

use std::{
    fs,
    io::{BufRead, BufReader},
    path::Path,
    process::{Child, Command, Stdio},
};

const TRINE: &str = env!("CARGO_BIN_EXE_trine");

/// A cluster of three nodes in one process.
struct Cluster {
    process: Child,
    /// Address of each node.
    servers: Vec<String>,
}

impl Cluster {
    fn start(directory: &Path) -> Self {
        let mut process = Command::new(TRINE)
            .args(["dev", "--auth", "on", "--data", "data", "--admin-password-file", "first"])
            .args(["--listen-api", "127.0.0.1:0", "--listen-peer", "127.0.0.1:0"])
            .current_dir(directory)
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("the binary was built");
        let lines = BufReader::new(process.stdout.take().expect("piped")).lines();
        let mut lines = lines.map_while(Result::ok);
        let servers = lines.find_map(|line| {
            let addresses = line.trim().strip_prefix("servers ")?.split_whitespace().next()?;
            Some(addresses.split(',').map(str::to_owned).collect())
        });
        Self { process, servers: servers.expect("the banner shows the addresses") }
    }

    /// Whether this password is valid on a node.
    fn accepts(&self, directory: &Path, node: usize, password_file: &str) -> bool {
        let server = &self.servers[node];
        run(directory, &["--server", server, "login", "--password-file", password_file]).0 == 0
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Runs a command. Returns its exit code and its messages.
fn run(directory: &Path, arguments: &[&str]) -> (i32, String) {
    let output = Command::new(TRINE)
        .args(arguments)
        .env("XDG_CONFIG_HOME", directory.join("config"))
        .env_remove("TRINE_TOKEN_FILE")
        .current_dir(directory)
        .stdin(Stdio::null())
        .output()
        .expect("the binary was built");
    let messages = String::from_utf8(output.stderr).expect("plain text");
    (output.status.code().expect("not killed"), messages)
}

#[test]
fn login_counts_on_named_nodes() {
    let directory = tempfile::tempdir().expect("a directory");
    let directory = directory.path();
    fs::write(directory.join("first"), "first-Pa55").expect("a file");
    let cluster = Cluster::start(directory);
    let [first, second, third] = &cluster.servers[..] else { panic!("three nodes") };
    let login = ["--server", first, "login", "--password-file", "first", "--also", second];
    assert_eq!(run(directory, &login).0, 0);
    let list_users = |server: &String| run(directory, &["--server", server, "user", "list"]).0;
    assert_eq!([first, second, third].map(list_users), [0, 0, 4]);
}

#[test]
fn password_is_reset_through_any_node_of_cluster() {
    let directory = tempfile::tempdir().expect("a directory");
    let directory = directory.path();
    for (name, password) in [("first", "first-Pa55"), ("second", "second-Pa55"), ("short", "x")] {
        fs::write(directory.join(name), password).expect("a file");
    }
    let reset = |node: &str, file: &str| {
        run(directory, &["user", "reset", "--data", node, "--password-file", file])
    };
    let cluster = Cluster::start(directory);
    assert!(cluster.accepts(directory, 0, "first"));
    assert_eq!(reset("nowhere", "second").0, 3);
    assert_eq!(reset("data/node-1", "short").0, 2);
    let (code, messages) = reset("data/node-3", "second");
    assert_eq!(code, 0, "{messages}");
    assert!(messages.contains("nacos is an administrator with the new password"), "{messages}");
    for node in 0..3 {
        while !cluster.accepts(directory, node, "second") {}
    }
    assert!(!cluster.accepts(directory, 0, "first"));
    drop(cluster);
    // A stopped node carries out the reset at its next start.
    fs::write(directory.join("third"), "third-Pa55").expect("a file");
    let (code, messages) = reset("data/node-2", "third");
    assert_eq!(code, 0, "{messages}");
    assert!(messages.contains("as soon as this node runs"), "{messages}");
    let cluster = Cluster::start(directory);
    while !cluster.accepts(directory, 0, "third") {}
    while directory.join("data/node-2/password-reset.json").exists() {
        std::thread::yield_now();
    }
}
