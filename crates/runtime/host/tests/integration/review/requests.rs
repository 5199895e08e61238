//! What a change request does, from its submission to its end.

use super::{ADMIN, Team};
use crate::server::Call;
use edge::Login;
use serde_json::json;

const SUBMIT: &str = r#"POST /v1/configs?request=why [{"data_id":"app","content":"new","tags":"hot"},{"data_id":"db","remove":true}]"#;
const APPROVE: &str = "POST /v1/change-requests/1/approve";
const SHOW: &str = "GET /v1/change-requests/1";

#[test]
fn approval_applies_the_reviewed_changes_once_and_is_audited() {
    let mut team = Team::new();
    team.fails("ann", "PUT /v1/configs/app?request= new", "the note is blank");
    assert_eq!(team.ok("ann", "PUT /v1/configs/app?request=why old")["changed"], false);
    assert_eq!(team.ok("ann", SUBMIT)["state"], "pending");
    let before = team.ok("bob", "GET /v1/configs/app");
    let change = team.ok("bob", SHOW)["changes"][0].take();
    assert_eq!(change["base_revision"], before["revision"]);
    assert_eq!(
        [&before["content"], &change["before"]["content"], &change["after"]["content"]],
        ["old", "old", "new"]
    );
    assert_eq!(change["after"]["attributes"]["tags"], "hot");

    let approved = team.ok("bob", &format!(r#"{APPROVE} {{"comment":"fine"}}"#));
    team.fails(ADMIN, APPROVE, "request-closed");
    let after = team.ok("bob", "GET /v1/configs/app");
    assert_eq!([&after["content"], &after["tags"], &after["modified_by"]], ["new", "hot", "ann"]);
    assert_eq!(after["revision"], approved["decision"]["revision"]);
    team.fails("bob", "GET /v1/configs/db", "not-found");
    let facts =
        "public/DEFAULT_GROUP/app, public/DEFAULT_GROUP/db (removed) | request=1 author=ann";
    assert_eq!(team.audited("config.request.create"), format!(r#"ann | {facts} note="why""#));
    assert_eq!(team.audited("config.request.approve"), format!(r#"bob | {facts} comment="fine""#));
}

#[test]
fn closed_request_cannot_be_approved() {
    for (user, verb, state) in [("bob", "reject", "rejected"), ("ann", "withdraw", "withdrawn")] {
        let mut team = Team::new();
        team.ok("ann", SUBMIT);
        assert_eq!(team.ok(user, &format!("POST /v1/change-requests/1/{verb}"))["state"], state);
        team.fails("bob", APPROVE, "request-closed");
        assert_eq!(team.content("app"), "old");
        assert!(team.audited(&format!("config.request.{verb}")).starts_with(user));
    }
}

#[test]
fn approval_after_another_change_changes_nothing() {
    let mut team = Team::new();
    team.ok("ann", SUBMIT);
    // The md5 is the same again, but the revision is not.
    team.ok(ADMIN, "PUT /v1/configs/db?bypass=outage other");
    team.ok(ADMIN, "PUT /v1/configs/db?bypass=outage old");
    team.fails("bob", APPROVE, "request-outdated");
    assert_eq!([team.content("app"), team.content("db")], ["old", "old"]);
    assert_eq!(team.ok("bob", SHOW)["outdated"], true);
    let stale = r#"[{"data_id":"app","content":"x","cas_md5":""}]"#;
    team.fails("ann", &format!("POST /v1/configs?request=why {stale}"), "cas-conflict");
}

#[test]
fn approval_starts_the_rollout_and_stopping_it_needs_no_review() {
    let mut team = Team::new();
    let rollout = json!({"content": "new", "steps": [50, 100], "interval_ms": 10_000});
    for _ in 0..2 {
        team.ok("ann", &format!("POST /v1/configs/app/rollout?request=why {rollout}"));
    }
    team.ok("ann", "PUT /v1/configs/app?request=why other");
    team.fails("ann", "GET /v1/configs/app/rollout", "not-found");
    assert_eq!(team.ok("bob", SHOW)["rollout"]["steps"], rollout["steps"]);
    team.ok("bob", APPROVE);
    team.fails("bob", "POST /v1/change-requests/3/approve", "request-outdated");
    team.ok("ann", "DELETE /v1/configs/app/rollout");
    assert_eq!(team.content("app"), "old");
    team.ok("bob", "POST /v1/change-requests/2/approve");
    team.server.wait(base::Duration::from_secs(30));
    assert_eq!(team.content("app"), "new");
}

#[test]
fn approval_does_not_end_a_rollout_that_is_older_than_the_request() {
    let mut team = Team::new();
    let rollout = json!({"content": "trial", "steps": [50, 100], "interval_ms": 60_000});
    team.ok(ADMIN, &format!("POST /v1/configs/app/rollout?bypass=why {rollout}"));
    team.ok("ann", SUBMIT);
    team.fails("bob", APPROVE, "the approval would end it");
    team.ok("bob", "DELETE /v1/configs/app/rollout");
    team.ok("bob", APPROVE);
}

#[test]
fn approved_deletion_keeps_gray_versions_like_any_other() {
    let mut team = Team::new();
    let gray = json!({"content": "trial", "ips": ["10.0.0.1"]});
    for data_id in ["app", "db"] {
        team.ok(ADMIN, &format!("PUT /v1/configs/{data_id}/gray/beta?bypass=why {gray}"));
    }
    team.ok("ann", SUBMIT);
    team.ok("bob", APPROVE);
    team.ok(ADMIN, "DELETE /v1/configs/app?bypass=why");
    for data_id in ["app", "db"] {
        let request = format!("DELETE /v1/configs/{data_id}/gray/beta?bypass=why");
        assert_eq!(team.ok(ADMIN, &request)["changed"], true);
    }
}

#[test]
fn import_becomes_one_request_or_none() {
    let mut team = Team::new();
    let mut import = |policy: &str, count: usize| {
        let names =
            (0..count).map(|number| format!("G/{number}")).chain(["DEFAULT_GROUP/app".to_owned()]);
        let files: Vec<_> = names.map(|name| (name.into(), "new".into())).collect();
        let line = format!("POST /v1/config-archive?request=why&policy={policy}");
        team.send(Login::Required, "ann", Call::http(line, archive::pack(&files)))
    };
    assert!(import("abort", 2).expect_err("app exists").contains("exist with another content"));
    assert!(import("overwrite", 256).expect_err("too many").contains("more than 256"));
    import("skip", 2).expect("a request");
    assert_eq!(team.ok("bob", APPROVE)["configs"], json!(["G/0", "G/1"]));
}

#[test]
fn purge_needs_a_reason_and_covers_requests() {
    let mut team = Team::new();
    team.ok("ann", SUBMIT);
    team.ok(ADMIN, "PUT /v1/roles/ann/users/nacos");
    team.permission("PUT", "ann", "direct/*");
    team.fails(ADMIN, "DELETE /v1/configs/app/history", "protected namespace");
    assert_eq!(team.ok(ADMIN, "DELETE /v1/configs/app/history?bypass=leak")["purged"], 1);
    assert!(team.audited("config.history.purge").ends_with(r#"reason="leak""#));
    assert_eq!(team.ok("bob", SHOW)["changes"], json!([]));
    team.fails("bob", APPROVE, "request-closed");
}

#[test]
fn request_is_limited_in_its_namespaces_and_in_the_versions_that_it_replaces() {
    let mut team = Team::new();
    let mixed =
        r#"[{"data_id":"app","remove":true},{"namespace":"dev","data_id":"app","content":"x"}]"#;
    team.fails(ADMIN, &format!("POST /v1/configs?request=why {mixed}"), "the same namespace");
    for data_id in ["app", "db"] {
        team.ok(ADMIN, &format!("PUT /v1/configs/{data_id}?bypass=why {}", "x".repeat(6 << 20)));
    }
    team.fails("ann", SUBMIT, "too-large");
    assert_eq!(team.server.limits_hit(), [config::limits::CHANGE_REQUESTS]);
}

#[test]
fn own_keys_are_reviewed_and_survive_a_nacos_publish() {
    let mut team = Team::new();
    team.ok("ann", r#"PUT /v1/configs/app/own-keys?request=why {"own_keys":["b","a","b"]}"#);
    assert_eq!(team.ok("bob", SHOW)["changes"][0]["after"]["own_keys"], json!(["a", "b"]));
    assert!(team.ok("bob", "GET /v1/configs/app")["own_keys"].is_null());
    team.ok("bob", APPROVE);
    team.permission("PUT", "ann", "direct/*");
    team.ok("ann", "POST /nacos/v1/cs/configs dataId=app&group=DEFAULT_GROUP&content=new");
    assert_eq!(team.content("app"), "new");
    assert_eq!(team.ok("bob", "GET /v1/configs/app")["own_keys"], json!(["a", "b"]));
}
