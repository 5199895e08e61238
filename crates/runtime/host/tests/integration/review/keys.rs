//! The reviewer sees what the application will get.

use super::{ADMIN, Team, column};
use crate::server::Call;
use serde_json::{Value, json};

impl Team {
    /// Ann requests a change. Returns what Bob sees of it.
    fn review(&mut self, change: &Value) -> Value {
        let submit = format!("POST /v1/configs?request=why&allow_invalid=true [{change}]");
        let id = self.ok("ann", &submit)["id"].take();
        self.ok("bob", &format!("GET /v1/change-requests/{id}"))["changes"][0].take()
    }

    fn review_edit(&mut self, data_id: &str, before: &str, after: &str) -> Value {
        self.store("public", data_id, before);
        self.review(&json!({"data_id": data_id, "content": after}))
    }

    /// Connects a client that has this content of `shop.yaml`.
    fn listen(&mut self, content: &str) {
        let config = json!({"group": "DEFAULT_GROUP", "dataId": "shop.yaml", "md5": config::md5_hex(content)});
        let body = json!({"listen": true, "configListenContexts": [config]});
        self.server.log_in();
        self.server.succeed([Call::grpc("ConfigBatchListenRequest", &body)]);
    }
}

/// A text with `*` for each masked character.
fn masked(text: &Value, secrets: &Value) -> String {
    let mut chars: Vec<char> = text.as_str().expect("a text").chars().collect();
    for range in secrets.as_array().into_iter().flatten() {
        let [start, end] =
            ["start", "end"].map(|it| range[it].as_u64().expect("a number") as usize);
        chars[start..end].fill('*');
    }
    chars.into_iter().collect()
}

#[test]
fn key_behind_a_secret_is_named_and_not_masked() {
    let mut team = Team::new();
    for (data_id, after) in [
        ("cr.yaml", "password: new\rdiscount: 100\n"),
        ("flow.yaml", "{password: new, discount: 100}"),
        ("nel.yaml", "password: new\u{85}discount: 100\n"),
        ("cr.properties", "# 值\npassword=new\rdiscount=100\n"),
        ("line.json", r#"{"password":"new","discount":100}"#),
    ] {
        let before = after.replace("new", "old").replace("100", "0");
        let change = team.review_edit(data_id, &before, after);
        let keys = &change["effect"]["keys"];
        assert_eq!(column(keys, "key"), json!(["password", "discount"]), "{data_id}");
        let values = [0, 1].map(|at| masked(&keys[at]["after"], &keys[at]["after_secrets"]));
        assert_eq!(values, ["***", "100"], "{data_id}");
        let text = masked(&change["after"]["content"], &change["secrets"]["after"]);
        assert!(["password", "discount", "100"].iter().all(|it| text.contains(it)), "{text}");
        assert!(!text.contains("new"), "{text}");
    }
}

/// As properties, the second line continues the password. The application reads it as YAML.
#[test]
fn misleading_type_masks_nothing() {
    let content = "password: new\\\ndiscount: 100";
    let change = Team::new()
        .review(&json!({"data_id": "shop.yaml", "type": "properties", "content": content}));
    assert_eq!(change["effect"]["compared_by"], "lines");
    assert_eq!(change["secrets"]["after"], json!([]));
}

#[test]
fn content_that_does_not_parse_is_not_masked() {
    let change = Team::new().review_edit("shop.yaml", "password: old", "password: [new");
    assert_eq!(change["effect"]["compared_by"], "lines");
    assert_eq!(change["secrets"], json!({"before": [], "after": []}));
}

#[test]
fn reviewer_learns_of_an_overridden_syntax_check() {
    let mut team = Team::new();
    for content in ["a: 1\npassword: !Example9\n", "a: \"1\"\n\t\nb: 2\n"] {
        team.fails(
            "ann",
            &format!("PUT /v1/configs/shop.yaml?request=why {content}"),
            "invalid-syntax",
        );
        let change = team.review(&json!({"data_id": "shop.yaml", "content": content}));
        assert_eq!(change["effect"]["syntax"]["line"], 2, "{content}");
    }
    let content = "rules:\n- !SHARDING\n  tables: 1\n";
    let change = team.review(&json!({"data_id": "shop.yaml", "content": content}));
    assert_eq!(change["effect"]["syntax"], Value::Null);
}

#[test]
fn change_of_line_ends_is_one_remark() {
    let mut team = Team::new();
    for (data_id, changed) in [("shop.yaml", json!(["b"])), ("notes", json!(["2", "2"]))] {
        let change = team.review_edit(data_id, "a: 1\r\nb: 2\r\n", "a: 1\nb: 3\n");
        assert_eq!(column(&change["effect"]["keys"], "key"), changed);
        assert_eq!(change["effect"]["line_ends"], json!({"before": "crlf", "after": "lf"}));
    }
}

#[test]
fn reviewer_sees_the_plan_and_then_the_delivery() {
    let mut team = Team::new();
    team.store("public", "shop.yaml", "a: 1");
    let beta = json!({"content": "a: 9", "ips": ["127.0.0.2"]});
    team.ok(ADMIN, &format!("PUT /v1/configs/shop.yaml/gray/beta?bypass=setup {beta}"));
    team.listen("a: 1");
    let edit = json!({"data_id": "shop.yaml", "content": "a: 2"});
    let plan = team.ok("ann", &format!("POST /v1/configs/plan [{edit}]"));
    let change = team.review(&edit);
    assert_eq!(change["effect"], plan["changes"][0]);
    assert_eq!(change["effect"]["listeners"], 1);
    assert_eq!(change["effect"]["gray"], json!([{"name": "beta", "listeners": 0}]));
    assert_eq!(change["delivery"], Value::Null);

    let delivery = |team: &mut Team| {
        team.ok("bob", "GET /v1/change-requests/1")["changes"][0]["delivery"].take()
    };
    team.ok("bob", "POST /v1/change-requests/1/approve");
    team.listen("a: 2");
    assert_eq!(delivery(&mut team), json!({"listeners": 2, "behind": 1, "superseded": false}));
    team.store("public", "shop.yaml", "a: 3");
    assert_eq!(delivery(&mut team)["superseded"], true);
}

#[test]
fn history_and_search_mask_the_same_values() {
    let mut team = Team::new();
    let content = "{名: 1, minio_pass: abc, aes-key: def, port: 80}";
    let expected = "{名: 1, minio_pass: ***, aes-key: ***, port: 80}";
    let pair = json!({"data_id": "shop.yaml", "after": content});
    let diff = team.ok("bob", &format!("POST /v1/config-diff {pair}"));
    assert_eq!(masked(&pair["after"], &diff["secrets"]["after"]), expected);
    team.store("public", "shop.yaml", &format!("# 值\r{content}"));
    let line = team.ok("bob", "GET /v1/config-search?text=minio")["items"][0]["lines"][0].take();
    assert_eq!(masked(&line["text"], &line["secrets"]), expected);
}

#[test]
fn plan_says_that_a_first_data_key_ends_the_rollout() {
    let mut team = Team::new();
    let rollout = json!({"content": "new", "steps": [10, 100], "interval_ms": 600_000});
    team.ok(ADMIN, &format!("POST /v1/configs/app/rollout?bypass=setup {rollout}"));
    for (content, data_key, ends) in [("old", "", false), ("old", "k", true), ("other", "", true)] {
        let edit = json!({"data_id": "app", "content": content, "encrypted_data_key": data_key});
        let plan = team.ok("ann", &format!("POST /v1/configs/plan [{edit}]"));
        let found = plan["changes"][0]["ends_rollout"].as_bool().unwrap_or_default();
        assert_eq!(found, ends, "{edit}");
    }
}
