//! The stored data of every release opens, and gives the answers that this release gave. See
//! `tests/upgrade/recordings`.

use crate::harness::{Home, Server, redis, wait_for, wait_until};
use serde_json::Value;
use std::{fs, net::SocketAddr, process::Command};

const RECORDINGS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/upgrade/recordings");
const PASSWORD: &str = "password-of-the-recording";

macro_rules! releases {
    ($($release:ident: $name:literal, $needs:ident, $($test:ident)*;)*) => {
        const RELEASES: &[&str] = &[$($name),*];
        $(mod $release {
            $(#[test]
            fn $test() {
                super::$test($name, super::Needs::$needs);
            })*
        })*
    };
}

releases! {
    format_1: "format-1", Conversion, stopped_node_opens killed_cluster_opens;
    format_2: "format-2", Conversion, stopped_node_opens killed_cluster_opens backup_restores;
    format_3: "format-3", Conversion, stopped_node_opens killed_cluster_opens backup_restores;
    v0_1_0_rc_1: "0.1.0-rc.1", Conversion, stopped_node_opens killed_cluster_opens backup_restores;
    v0_1_0: "0.1.0", Conversion, stopped_node_opens killed_cluster_opens backup_restores;
    v0_2_0: "0.2.0", Conversion, stopped_node_opens killed_cluster_opens backup_restores;
    v0_4_0: "0.4.0", Finalization, stopped_node_opens killed_cluster_opens backup_restores;
    v0_5_0: "0.5.0", Nothing, stopped_node_opens killed_cluster_opens backup_restores;
}

/// What a data directory needs to reach the formats of this build.
#[derive(Clone, Copy, PartialEq)]
enum Needs {
    Conversion,
    Finalization,
    Nothing,
}

#[test]
fn every_recording_has_tests() {
    let files = fs::read_dir(RECORDINGS).expect("a directory");
    let names = files.map(|file| file.expect("a file").file_name().into_string().expect("a name"));
    for name in names {
        assert!(name.strip_suffix(".tar.gz").is_none_or(|it| RELEASES.contains(&it)), "{name}");
    }
}

fn stopped_node_opens(release: &str, needs: Needs) {
    let recording = Recording::unpack(release, "node.json");
    if needs == Needs::Conversion {
        let (code, _, errors) = recording.home.run(&recording.server_line("node", "127.0.0.1:0"));
        assert!(code == 1 && errors.contains("`trine data upgrade`"), "{errors}");
    }
    let report = recording.run("data upgrade --data node");
    assert_eq!(report["changed"], needs == Needs::Conversion);
    if needs == Needs::Conversion {
        let counts = &report["counts"];
        for (kind, count) in [("users", 3), ("persistent_instances", 4), ("locks", 2)] {
            assert_eq!(counts[kind], count, "{report}");
        }
    }
    let server = recording.start_alone();
    recording.check_http(&server);
    recording.check_cache(&server);
}

fn backup_restores(release: &str, _: Needs) {
    let recording = Recording::unpack(release, "node.json");
    fs::remove_dir_all(recording.home.path("node")).expect("a directory");
    let has_keys = recording.run("backup verify node.backup")["keys"] != serde_json::json!({});
    assert_eq!(has_keys, release != "format-2");
    recording.run("backup restore node.backup --data node --cluster-secret-file secret");
    let server = recording.start_alone();
    recording.check_http(&server);
    if has_keys {
        server.home.write("token", log_in(&server, "nacos"));
        server.run("backup restore-keys node.backup --token-file token");
        recording.check_cache(&server);
    }
}

fn killed_cluster_opens(release: &str, needs: Needs) {
    const NODES: [&str; 3] = ["n1", "n2", "n3"];
    let mut recording = Recording::unpack(release, "cluster.json");
    if release == "format-2" {
        recording.forget_repeated_import();
    }
    if needs == Needs::Conversion {
        // As in the upgrade guide.
        let source = NODES.into_iter().max_by_key(|node| recording.log_end(node)).expect("three");
        let reports =
            NODES.map(|node| recording.run(&format!("data upgrade --data {node} --from {source}")));
        assert!(reports.iter().all(|it| it["cluster"] == reports[0]["cluster"]), "{reports:?}");
    }
    let peers = NODES.map(|_| format!("127.0.0.1:{}", testkit::reserve_ports(&[0])));
    let mut servers = Vec::new();
    for (node, peer) in NODES.into_iter().zip(&peers) {
        let line = format!("{} --join {}", recording.server_line(node, peer), peers.join(","));
        servers.push(Server::spawn(&recording.home, node, recording.command(&line)));
    }
    for server in &mut servers {
        wait_ready(server);
        recording.check_http(server);
    }
    recording.check_cache(&servers[0]);
    let token = log_in(&servers[2], "nacos");
    let write = format!("/nacos/v1/cs/configs?dataId=new&group=g&content=a&accessToken={token}");
    assert_eq!(servers[2].request("POST", &write, "").body, "true");
    recording.home.write("token", token);
    let status = servers[0].run("cluster warnings --token-file token -o json");
    assert!(!status.contains("data-loss"), "{status}");
    assert_eq!(status.contains("upgrade-pending"), needs == Needs::Finalization, "{status}");
}

struct Recording {
    home: Home,
    expected: Value,
}

impl Recording {
    fn unpack(release: &str, answers: &str) -> Self {
        let home = Home::new();
        let mut tar = Command::new("tar");
        tar.arg("-xzf").arg(format!("{RECORDINGS}/{release}.tar.gz")).current_dir(home.path(""));
        assert!(tar.status().expect("tar is installed").success());
        let answers = fs::read(home.path(answers)).expect("it was recorded");
        Self { home, expected: serde_json::from_slice(&answers).expect("JSON") }
    }

    /// The one known difference: format 2 has made a version of an import that changed nothing.
    fn forget_repeated_import(&mut self) {
        let key = "tenant=&group=DEFAULT_GROUP&dataId=large";
        let config = &mut self.expected["http"][format!("/nacos/v1/cs/configs?{key}&show=all")];
        config["modifyTime"] = config["createTime"].clone();
        let path = format!("/nacos/v1/cs/history?search=accurate&{key}&pageNo=1&pageSize=100");
        let history = &mut self.expected["http"][path];
        history["pageItems"].as_array_mut().expect("a list").remove(0);
        history["totalCount"] = 1.into();
    }

    /// The recordings use Raft, whichever engine the other tests use.
    fn command(&self, line: &str) -> Command {
        let mut command = self.home.command(line);
        command.env("TRINE_CONSENSUS", "raft");
        command
    }

    #[track_caller]
    fn run(&self, line: &str) -> Value {
        let (code, report, errors) = self.home.run(&format!("{line} -o json"));
        assert_eq!(code, 0, "{line}: {errors}");
        serde_json::from_str(&report).expect("JSON")
    }

    /// The term and the index that a node of a cluster names if the source is missing.
    fn log_end(&self, node: &str) -> Vec<u64> {
        let (code, _, errors) = self.home.run(&format!("data upgrade --data {node}"));
        assert_eq!(code, 2, "{errors}");
        let (_, end) = errors.split_once("ends at").expect("the end of the log");
        end.split([' ', ',', '\n']).filter_map(|word| word.parse().ok()).take(2).collect()
    }

    fn server_line(&self, node: &str, peer: &str) -> String {
        let cache = self.expected["options"][node].as_array().expect("a list");
        let mut line = format!(
            "server --data {node} --name {node} --listen-api 127.0.0.1:0 --listen-grpc= --listen-peer {peer} --cluster-secret-file secret"
        );
        if !cache.is_empty() {
            line += &format!(" --listen-redis 127.0.0.1:{}", redis::reserve_ports(2));
        }
        cache.iter().fold(line, |line, option| line + " " + option.as_str().expect("an option"))
    }

    fn start_alone(&self) -> Server {
        let line = self.server_line("node", "127.0.0.1:0");
        let mut server = Server::spawn(&self.home, "node", self.command(&line));
        wait_ready(&mut server);
        server
    }

    fn check_http(&self, server: &Server) {
        let get = |path: &str, token: &str| {
            let header = format!("authorization: Bearer {token}\r\n");
            server.connect().request("GET", path, &header, "").expect("a reply")
        };
        let token = log_in(server, "nacos");
        let mut differences = Vec::new();
        for (path, expected) in self.expected["http"].as_object().expect("a map") {
            let body = get(path, &token).body;
            let found = serde_json::from_str(&body).unwrap_or(Value::String(body));
            let found = with_fields_of(found, expected);
            if found != *expected {
                differences.push(format!("{path}\nexpected {expected}\nfound    {found}"));
            }
        }
        assert!(differences.is_empty(), "{}", differences.join("\n"));

        let config = "/nacos/v1/cs/configs?tenant=second&group=DEFAULT_GROUP&dataId=app";
        assert_eq!(get(config, &log_in(server, "second")).body, "a: 2");
        for (token, is_valid) in self.expected["tokens"].as_object().expect("a map") {
            assert_eq!(get(config, token).status, if is_valid == true { 200 } else { 403 });
        }
    }

    fn check_cache(&self, server: &Server) {
        for (command, expected) in self.expected["cache"].as_object().expect("a map") {
            let found = wait_for(command, || ask_cache(server.address("redis"), command));
            assert_eq!(Value::from(found), *expected, "{command}");
        }
    }
}

fn wait_ready(server: &mut Server) {
    server.wait_ready();
    wait_until("the node is ready", || server.request("GET", "/readyz", "").status == 200);
}

fn log_in(server: &Server, user: &str) -> String {
    let path = format!("/nacos/v1/auth/login?username={user}&password={PASSWORD}");
    let login: Value = serde_json::from_str(&server.request("POST", &path, "").body).expect("JSON");
    login["accessToken"].as_str().expect("a token").to_owned()
}

/// Removes the fields that were not recorded. Lists keep all their items.
fn with_fields_of(found: Value, recorded: &Value) -> Value {
    match (found, recorded) {
        (Value::Object(fields), Value::Object(recorded)) => {
            let kept = fields.into_iter().filter_map(|(name, value)| {
                let value = with_fields_of(value, recorded.get(&name)?);
                Some((name, value))
            });
            Value::Object(kept.collect())
        }
        (Value::Array(items), Value::Array(_)) => items
            .into_iter()
            .enumerate()
            .map(|(at, it)| with_fields_of(it, &recorded[at]))
            .collect(),
        (found, _) => found,
    }
}

/// The lines of the reply. `None` while the key's shard has no primary.
fn ask_cache(address: SocketAddr, command: &str) -> Option<Vec<String>> {
    let mut cache = redis::Connection::open(address);
    cache.ask(&format!("AUTH nacos {PASSWORD}")).filter(|reply| reply == "+OK")?;
    cache.send(&format!("{command}\r\nQUIT"))?;
    let mut lines: Vec<_> = std::iter::from_fn(|| cache.receive()).collect();
    lines.pop();
    match lines.first()?.split(' ').collect::<Vec<_>>()[..] {
        ["-MOVED", _, other] => ask_cache(other.parse().expect("an address"), command),
        [error, ..] if error.starts_with('-') => None,
        _ => Some(lines),
    }
}
