//! Finding out what has changed, and undoing it.

use super::{ADMIN, Team, column};
use serde_json::json;

const CHANGES: &str = "GET /v1/config-changes";

/// Changes three configs with request 1. Returns the path of that change.
fn release(team: &mut Team) -> String {
    let changes = json!([
        {"data_id": "app", "content": "new", "tags": "hot", "own_keys": ["a"],
         "encrypted_data_key": "k2"},
        {"data_id": "db", "remove": true},
        {"data_id": "extra", "content": "new"},
    ]);
    team.ok("ann", &format!("POST /v1/configs?request=release {changes}"));
    let approved = team.ok("bob", "POST /v1/change-requests/1/approve");
    format!("/v1/config-changes/{}", approved["decision"]["revision"])
}

#[test]
fn changes_are_grouped_and_paged() {
    let mut team = Team::new();
    release(&mut team);
    let first = team.ok("ann", &format!("{CHANGES}?limit=1"));
    let set = &first["items"][0];
    assert_eq!([&set["modified_by"], &set["approved_by"], &set["note"]], ["ann", "bob", "release"]);
    assert_eq!(column(&set["configs"], "operation"), json!(["update", "delete", "insert"]));
    let rest = team.ok("ann", &format!("{CHANGES}?limit=2&before={}", first["before"]));
    assert_eq!(rest["items"][1]["revision"], set["configs"][0]["previous_revision"]);
    assert!(rest["before"].is_null());
    for filter in ["since=2099-01-01T00:00:00Z", "group=other"] {
        assert_eq!(team.ok("ann", &format!("{CHANGES}?{filter}"))["items"], json!([]));
    }
}

#[test]
fn one_approval_reverts_contents_and_details() {
    let mut team = Team::new();
    team.ok(ADMIN, "PUT /v1/configs/app?bypass=why&encrypted_data_key=k1 old");
    team.ok(ADMIN, r#"PUT /v1/configs/db/own-keys?bypass=why {"own_keys":["url"]}"#);
    let change = release(&mut team);
    assert!(team.ok("ann", &format!("GET {change}"))["revert_refusal"].is_null());
    team.fails("ann", &format!("POST {change}/revert"), "review-required");
    team.ok("ann", &format!("POST {change}/revert?request=outage"));
    assert_eq!(team.content("app"), "new");
    team.ok("bob", "POST /v1/change-requests/2/approve");
    let app = team.ok("ann", "GET /v1/configs/app");
    assert_eq!([&app["content"], &app["tags"], &app["encrypted_data_key"]], ["old", "", "k1"]);
    assert_eq!(app["own_keys"], json!(["a"]));
    assert_eq!(team.ok("ann", "GET /v1/configs/db")["own_keys"], json!(["url"]));
    team.fails("ann", "GET /v1/configs/extra", "not-found");
}

#[test]
fn later_change_stops_a_revert_and_its_approval() {
    let mut team = Team::new();
    let change = release(&mut team);
    team.ok("ann", &format!("POST {change}/revert?request=outage"));
    team.ok(ADMIN, "PUT /v1/configs/extra?bypass=why fixed");
    team.fails("bob", "POST /v1/change-requests/2/approve", "request-outdated");
    team.fails(ADMIN, &format!("POST {change}/revert?bypass=why"), "extra has changed since");
    assert_eq!(team.content("app"), "new");
}

#[test]
fn changes_are_reverted_one_after_the_other() {
    let mut team = Team::new();
    let change = release(&mut team);
    let last = team.ok(ADMIN, "PUT /v1/configs/extra?bypass=why worse")["revision"].take();
    team.ok(ADMIN, r#"PUT /v1/configs/app/own-keys?bypass=why {"own_keys":["url"]}"#);
    let show = format!("GET {change}");
    assert_eq!(team.ok("ann", &show)["revert_refusal"]["code"], "not-revertible");
    team.ok(ADMIN, &format!("POST /v1/config-changes/{last}/revert?bypass=why"));
    assert!(team.ok("ann", &show)["revert_refusal"].is_null());
    team.ok(ADMIN, &format!("POST {change}/revert?bypass=why"));
    assert_eq!(team.content("app"), "old");
    assert_eq!(team.ok("ann", "GET /v1/configs/app")["own_keys"], json!(["url"]));
}

#[test]
fn user_of_one_config_neither_sees_nor_reverts_the_others() {
    let mut team = Team::new();
    team.add_user("eve", &["public:*:config/app", "direct/*"]);
    team.add_user("guest", &[]);
    let change = release(&mut team);
    assert_eq!(column(&team.ok("eve", CHANGES)["items"][0]["configs"], "data_id"), json!(["app"]));
    let shown = team.ok("eve", &format!("GET {change}"));
    assert_eq!(column(&shown["configs"], "data_id"), json!(["app"]));
    assert_eq!(shown["revert_refusal"]["code"], "forbidden");
    team.fails("eve", &format!("POST {change}/revert"), "to write all configs of the change");
    team.fails("guest", &format!("GET {change}"), "not-found");
}

#[test]
fn configs_are_sorted_before_they_are_paged() {
    let page = Team::new().ok("ann", "GET /v1/configs?sort=changed&limit=1");
    assert_eq!(column(&page["items"], "data_id"), json!(["db"]));
    assert_eq!(page["count"], 2);
}

#[test]
fn pending_request_is_found_by_config_and_names_approvers() {
    let mut team = Team::new();
    team.add_user("writer", &["public:*:*"]);
    team.add_user("zoe", &["public:*:*", "approve/public:*:*"]);
    let approvers = json!(["bob", "zoe", ADMIN]);
    assert_eq!(team.ok("ann", "PUT /v1/configs/app?request=why new")["approvers"], approvers);
    assert_eq!(team.ok("ann", "GET /v1/change-requests/1")["approvers"], approvers);
    assert!(team.ok("writer", "GET /v1/change-requests/1")["approvers"].is_null());
    for (data_id, count) in [("app", 1), ("db", 0)] {
        let list = format!("GET /v1/change-requests?pending=true&config=DEFAULT_GROUP/{data_id}");
        assert_eq!(team.ok("writer", &list)["count"], count);
    }
}

#[test]
fn tokens_share_the_request_limit_of_their_creator() {
    const SUBMIT: &str = "PUT /v1/configs/app?request=why new";
    let mut team = Team::new();
    for name in ["first", "second"] {
        let options = json!({"name": name, "role": "ROLE_ADMIN"});
        let token = team.ok(ADMIN, &format!("POST /v1/tokens {options}"));
        team.remember(name, &token);
    }
    for _ in 0..25 {
        team.ok("first", SUBMIT);
    }
    for user in ["first", "second", ADMIN] {
        team.fails(user, SUBMIT, "the same author");
    }
    team.ok("ann", SUBMIT);
}
