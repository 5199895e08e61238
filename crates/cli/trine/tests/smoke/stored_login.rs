//! Errors that a stored login causes.

use crate::harness::{Home, Server};
use serde_json::json;
use std::fs;

/// Stores a login whose token is invalid, and whose CA file is gone.
fn store_login(home: &Home, url: &str) {
    let login = json!({
        "token": "old", "username": "ann", "expires_at": "", "ca_file": "gone.crt", "default_position": 0,
    });
    fs::create_dir_all(home.path("config/trine")).expect("a directory");
    home.write("config/trine/token", json!({ url: login }).to_string());
}

#[test]
fn error_caused_by_stored_login_says_so() {
    let server = Server::in_memory();
    let home = &server.home;
    let closed = format!("127.0.0.1:{}", testkit::reserve_port());
    home.write("token", "other");
    for (url, explanation, overriding_option) in [
        (server.url(), "used the stored login of ann", "--token-file token"),
        (
            &format!("http://{closed}"),
            "address comes from the stored login",
            &format!("--server {closed}"),
        ),
        (
            &format!("https://{closed}"),
            "TLS files come from the stored login",
            "--ca-file other.crt",
        ),
    ] {
        store_login(home, url);
        let (_, _, errors) = home.run("cluster members");
        assert!(errors.contains(explanation), "{errors}");
        let (_, _, errors) = home.run(&format!("cluster members {overriding_option}"));
        assert!(errors.starts_with("error[") && !errors.contains(explanation), "{errors}");
    }
}
