//! Change requests on the command line, and in a backup.

use crate::harness::{Home, Server, wait_until};

const PASSWORD: &str = "a-long-password";
const DENIED: i32 = 4;

fn start(home: &Home, data: &str) -> Server {
    let server = Server::start(
        home,
        &format!("server --listen-api 127.0.0.1:0 --listen-grpc= --data {data}"),
    );
    wait_until("the node is ready", || server.request("GET", "/readyz", "").status == 200);
    server
}

/// A server whose protected namespace `public` has the config `app`. The administrator is logged
/// in.
fn protected() -> Server {
    let server = start(&Home::new(), "data");
    server.log_in();
    server.run("config put app --content first");
    server.run("config export first.zip");
    server.run("config put app --content second");
    server.run("ns protect public");
    server
}

#[test]
fn every_write_command_leads_into_a_request() {
    let server = protected();
    server.home.write("app", "third");
    for line in [
        "config put app --content third",
        "config apply app",
        "config delete app",
        "config rollback app",
        "config import first.zip --policy overwrite",
        "config rollout start app --content third",
    ] {
        assert!(server.fails(DENIED, line).contains("--request NOTE"), "{line}");
        let request = server.json(&format!("{line} --request why"));
        assert_eq!(request["state"], "pending", "{line}");
        assert!(server.run(&format!("review show {}", request["id"])).contains("-second"));
    }
    assert_eq!(server.run("config get app"), "second");
    server.fails(DENIED, "review approve 1 --yes");
    assert_eq!(server.json("review withdraw 1")["state"], "withdrawn");
    for line in ["config gray put app --content x --tag blue", "config purge app"] {
        assert!(server.fails(DENIED, line).contains("--bypass REASON"), "{line}");
        server.run(&format!("{line} --bypass outage"));
    }
    assert_eq!(server.json("review list")["count"], 0);
    server.run("ns unprotect public --reason retired");
    server.run("config delete app");
}

#[test]
fn backup_keeps_protection_requests_and_creators_of_tokens() {
    let old = protected();
    old.home.write("password", PASSWORD);
    old.run("user put bob --password-file password");
    old.run("role grant ROLE_ADMIN bob");
    old.home.write("token", old.run("token create deploy --role ROLE_ADMIN"));
    old.run("config put app --content third --request why --token-file token");
    old.run("backup create backup");
    old.run("backup restore backup --data restored");

    let restored = start(&old.home, "restored");
    restored.run("login bob --password-file password");
    restored.fails(DENIED, "config delete app");
    assert_eq!(restored.json("review approve 1 --yes")["author"], "nacos");
    assert_eq!(restored.run("config get app"), "third");
}
