//! Writes that name the state that they replace, and gray versions that end with their config.

use crate::harness::Server;
use serde_json::{Value, json};

const NOT_FOUND: i32 = 3;
const CONFLICT: i32 = 5;

/// Sends a request as the administrator. Returns the status and the body.
fn send(server: &Server, request: &str, header: &str, body: &str) -> (u16, Value) {
    let credentials = json!({ "username": "nacos", "password": server.password() }).to_string();
    let login = server.request("POST", "/v1/login", &credentials).body;
    let login: Value = serde_json::from_str(&login).expect("JSON");
    let token = login["token"].as_str().expect("a token");
    let headers = format!("authorization: Bearer {token}\r\n{header}");
    let (method, target) = request.split_once(' ').expect("a method");
    let response = server.connect().request(method, target, &headers, body).expect("an answer");
    (response.status, serde_json::from_str(&response.body).expect("JSON"))
}

#[test]
fn etag_of_a_read_permits_one_write() {
    let server = Server::logged_in();
    server.home.write("password", "a-long-password");
    for line in [
        "user put ann --password-file password",
        "role grant dev ann",
        "ns put team",
        "service put web",
        "role grant ops nacos",
        "token create deploy --role ops",
    ] {
        server.run(line);
    }
    for (read, etag, write, body) in [
        ("/v1/roles?contains=dev", "/items/0/etag", "PUT /v1/roles/dev/users/nacos", ""),
        ("/v1/users?contains=ann", "/items/0/etag", "DELETE /v1/users/ann", ""),
        ("/v1/tokens", "/items/0/etag", "DELETE /v1/tokens/deploy", ""),
        ("/v1/namespaces/team", "/etag", "PUT /v1/namespaces/team", r#"{"name":"Team"}"#),
        ("/v1/services/web", "/etag", "PUT /v1/services/web", r#"{"protect_threshold":0.5}"#),
    ] {
        let (_, seen) = send(&server, &format!("GET {read}"), "", "");
        let header = format!("if-match: {}\r\n", seen.pointer(etag).expect("an etag"));
        assert_eq!(send(&server, write, &header, body).1["changed"], true, "{write}");
        let (status, problem) = send(&server, write, &header, body);
        assert_eq!((status, &problem["code"]), (412, &json!("cas-conflict")), "{write}");
    }
}

#[test]
fn create_option_replaces_nothing() {
    let server = Server::logged_in();
    server.home.write("first", "a-long-password");
    server.home.write("second", "another-password");
    for command in [
        "ns put team --name",
        "config put app --content",
        "config gray put app --ips 127.0.0.7 --content",
        "user put ann --password-file",
    ] {
        server.run(&format!("{command} first --create"));
        let error = server.fails(CONFLICT, &format!("{command} second --create"));
        assert!(error.starts_with("error[already-exists]"), "{error}");
    }
    assert_eq!(server.json("ns get team")["name"], "first");
    assert_eq!(server.json("config get app")["content"], "first");
    assert_eq!(server.json("config gray list app")["items"][0]["content"], "first");
    server.run("login ann --password-file first");
}

#[test]
fn rotation_for_an_unknown_name_creates_no_user() {
    let server = Server::logged_in();
    server.home.write("password", "a-long-password");
    let rotation = "user put ann --password-file password --keep-tokens";
    let error = server.fails(NOT_FOUND, rotation);
    assert!(error.contains("there is no user ann"), "{error}");
    assert_eq!(server.json("user list")["count"], 1);
    server.run("user put ann --password-file password");
    server.run(rotation);
}

#[test]
fn outdated_revision_changes_no_config_or_gray_version() {
    let server = Server::logged_in();
    let formal = &server.json("config put app --content 5")["revision"];
    let gray = &server.json("config gray put app --ips 127.0.0.7 --content 10")["revision"];
    server.run("config put app --content 5 --description theirs");
    let newer = &server.json("config gray put app --content 90")["revision"];
    for (command, revision) in [
        ("config put app --content 6", formal),
        ("config delete app", formal),
        ("config gray put app --content 11", gray),
        ("config gray delete app", gray),
        ("config gray publish app", gray),
    ] {
        let error = server.fails(CONFLICT, &format!("{command} --if-revision {revision}"));
        assert!(error.starts_with("error[cas-conflict]"), "{error}");
    }
    assert_eq!(server.json("config get app")["content"], "5");
    server.run(&format!("config gray publish app --if-revision {newer}"));
    assert_eq!(server.json("config get app")["content"], "90");
}

#[test]
fn deleted_config_ends_its_gray_versions_and_can_be_reverted() {
    let server = Server::logged_in();
    server.run("config put app --content all --description kept");
    server.run("config gray put app --ips 127.0.0.1 --content beta");
    server.run("config gray put app --tag blue --content blue");
    let (code, _, notes) = server.run_with("config delete app", "");
    assert!(code == 0 && notes.contains("gray versions: beta, tag_blue"), "{notes}");
    assert_eq!(server.json("config gray list")["count"], 0);
    let deletion = &server.json("config history app")["changes"][0];
    assert_eq!(deletion["description"], "kept");
    server.run(&format!("config revert {}", deletion["revision"]));
    assert_eq!(server.json("config get app")["content"], "all");
}

#[test]
fn gray_version_without_a_config_is_visible() {
    let server = Server::logged_in();
    server.run("config put app --content all");
    server.run("config gray put app --tag blue --content blue");
    server.run("config delete app --keep-gray");
    assert!(server.fails(NOT_FOUND, "config get app").contains("tag_blue"));
    assert!(server.run_with("config list", "").2.contains("1 gray version(s) whose config"));
    let listed = &server.json("config gray list")["items"][0];
    assert_eq!((&listed["name"], &listed["has_config"]), (&json!("tag_blue"), &json!(false)));
}

#[test]
fn metadata_edits_of_different_keys_both_survive() {
    let server = Server::logged_in();
    server.run("instance put web 127.0.0.1:81 --once --metadata zone=east");
    let edit = |body| send(&server, "PATCH /v1/services/web/instances/127.0.0.1:81", "", body);
    edit(r#"{"set_metadata":{"a":"1"}}"#);
    let both = edit(r#"{"set_metadata":{"b":"2"}}"#).1;
    assert_eq!(both["metadata"], json!({ "a": "1", "b": "2", "zone": "east" }));
    let rest = edit(r#"{"remove_metadata":["a"]}"#).1;
    assert_eq!(rest["metadata"], json!({ "b": "2", "zone": "east" }));
    assert_eq!(edit(r#"{"remove_metadata":["zone"]}"#).0, 409);
    assert_eq!(edit(r#"{"remove_metadata":["b"],"weight":2}"#).0, 400);
}
