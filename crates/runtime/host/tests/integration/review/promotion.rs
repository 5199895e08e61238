//! Promotions from `dev` to the protected namespace, which keeps its own values.

use super::{ADMIN, Team, column};
use serde_json::{Value, json};

const SHOP: &str = "shop.yaml";
const COMPARE: &str = "GET /v1/config-comparison?from=dev&to=public&contains=shop";

fn environments(dev: &str, prod: &str) -> Team {
    let mut team = Team::new();
    team.permission("PUT", "ann", "dev:*:*");
    team.store("dev", SHOP, dev);
    team.store("public", SHOP, prod);
    team
}

fn promotion(mut body: Value) -> String {
    body["from"] = "dev".into();
    body["all"] = true.into();
    body["to"] = "public".into();
    format!("POST /v1/config-promotion {body}")
}

fn choosing(data_id: &str, choices: &[(&str, &str)]) -> String {
    let choices: Value =
        choices.iter().map(|(choice, key)| json!({"key": key, "choice": choice})).collect();
    promotion(json!({"configs": [{"data_id": data_id}], "choices": choices}))
}

impl Team {
    /// Ann previews and requests a promotion, and Bob approves it.
    fn promote(&mut self, preview: &str) {
        let changes = self.ok("ann", preview)["changes"].take();
        let id = self.ok("ann", &format!("POST /v1/configs?request=why {changes}"))["id"].take();
        self.ok("bob", &format!("POST /v1/change-requests/{id}/approve"));
    }

    fn marks_of_shop(&mut self) -> Value {
        self.ok("ann", "GET /v1/configs/shop.yaml")["own_keys"].take()
    }
}

#[test]
fn preview_without_a_choice_lists_keys_and_cannot_be_published() {
    let mut team = environments("a: 2", "a: 1");
    team.store("dev", "new.yaml", "a: 1");
    let configs = json!([{"data_id": SHOP}, {"data_id": "new.yaml"}]);
    let body = json!({"from": "dev", "to": "public", "configs": configs});
    let plan = team.ok("ann", &format!("POST /v1/config-promotion {body}"));
    assert_eq!(plan["needs_choice"], true);
    for config in plan["configs"].as_array().expect("a list") {
        assert_eq!(column(&config["keys"], "selected"), json!([false]));
        assert_eq!(config["obstacle"], Value::Null);
    }
    team.fails("ann", &format!("POST /v1/configs?request=why {}", plan["changes"]), "invalid");
}

#[test]
fn later_promotions_keep_own_keys_and_secrets() {
    let text = |stage: &str, pool: u8| format!("url: {stage}\npassword: {stage}\npool: {pool}\n");
    let mut team = environments(&text("dev", 2), &text("prod", 1));
    team.promote(&choosing(SHOP, &[("keep", "url")]));
    assert_eq!(team.content(SHOP), text("prod", 2));

    team.store("dev", SHOP, &text("moved", 3));
    team.promote(&choosing(SHOP, &[]));
    assert_eq!(team.content(SHOP), text("prod", 3));
    assert_eq!(team.ok("ann", &choosing(SHOP, &[("keep", "url")]))["changes"], json!([]));

    team.promote(&choosing(SHOP, &[("take", "url"), ("take", "password")]));
    assert_eq!(team.content(SHOP), text("moved", 3));
    assert_eq!(team.marks_of_shop(), json!(["url"]));
}

#[test]
fn own_key_is_not_overridden_from_another_document() {
    let mut team = environments("a: 1\n---\nurl: dev\n", "a: 1\n---\nurl: prod\n");
    // As 0.2.0 has named the key.
    team.ok(ADMIN, r#"PUT /v1/configs/shop.yaml/own-keys?bypass=why {"own_keys":["[2] url"]}"#);
    team.store("dev", SHOP, "a: 1\n---\nb: 1\n---\nurl: dev\n");
    team.promote(&choosing(SHOP, &[]));
    assert_eq!(team.content(SHOP), "b: 1\na: 1\n---\nurl: prod\n");
}

#[test]
fn mark_covers_a_list_item_that_has_shifted() {
    let text = |stage: &str| format!("db:\n- url: inserted\n- url: {stage}\n");
    let mut team = environments(&text("dev"), &text("prod"));
    team.ok(ADMIN, r#"PUT /v1/configs/shop.yaml/own-keys?bypass=why {"own_keys":["db[0].url"]}"#);
    assert_eq!(team.ok("ann", &choosing(SHOP, &[]))["changes"], json!([]));
}

#[test]
fn mark_covers_the_overridden_values_of_its_key() {
    let mut team = environments("url: a\n---\nurl: dev\n", "url: b\n---\nurl: prod\n");
    team.ok(ADMIN, r#"PUT /v1/configs/shop.yaml/own-keys?bypass=why {"own_keys":["url"]}"#);
    assert_eq!(team.ok("ann", &choosing(SHOP, &[]))["changes"], json!([]));
}

#[test]
fn choice_without_its_document_is_told_the_full_key() {
    let text = |vat: u8| format!("a: 1\n---\nspring:\n  profiles: eu\nvat: {vat}\n");
    let mut team = environments(&text(20), &text(19));
    team.fails("ann", &choosing(SHOP, &[("postpone", "vat")]), "you may mean `[eu] vat`");
}

#[test]
fn mark_after_the_preview_stops_the_promotion() {
    let mut team = environments("a: 2\nurl: dev\n", "a: 1\nurl: prod\n");
    let previews = [choosing(SHOP, &[]), choosing(SHOP, &[("keep", "a")])];
    let plans = previews.map(|preview| team.ok("ann", &preview)["changes"].take());
    let mark =
        r#"PUT /v1/configs/shop.yaml/own-keys?bypass=why {"own_keys":["url"],"cas_own_keys":[]}"#;
    team.ok(ADMIN, mark);
    team.fails(ADMIN, mark, "cas-conflict");
    for changes in plans {
        team.fails("ann", &format!("POST /v1/configs?request=why {changes}"), "cas-conflict");
    }
}

#[test]
fn kept_keys_are_marked_even_if_the_target_lacks_them() {
    let mut team = environments("a: 2\nb: 2\nnew: 2\n", "a: 1\nb: 1\n");
    team.promote(&choosing(SHOP, &[("keep", "a"), ("postpone", "b"), ("keep", "new")]));
    assert_eq!(team.marks_of_shop(), json!(["a", "new"]));
    team.promote(&choosing(SHOP, &[("keep", "b")]));
    assert_eq!(team.marks_of_shop(), json!(["a", "b", "new"]));
    assert_eq!(team.content(SHOP), "a: 1\nb: 1\n");
}

#[test]
fn moved_key_comments_and_line_ends_stay_as_in_the_target() {
    let prod = "# Ask the DBA\r\nurl: prod\r\na: 1\r\nb: 1\r\npool: 5 # measured\r\n";
    let mut team = environments("a: 1\nb: 1\npool: 9\nurl: dev\n", prod);
    team.promote(&choosing(SHOP, &[("keep", "url")]));
    assert_eq!(team.content(SHOP), prod.replace('5', "9"));
}

#[test]
fn order_of_a_list_can_be_an_own_key() {
    let mut team = environments("routes:\n- id: b\n- id: a\n", "routes:\n- id: a\n- id: b\n");
    team.promote(&choosing(SHOP, &[("keep", "routes (order)")]));
    assert_eq!(team.ok("ann", &choosing(SHOP, &[]))["configs"][0]["keys"][0]["selected"], false);
}

#[test]
fn new_config_gets_the_comments_but_not_the_secrets() {
    let mut team = environments("a: 1", "a: 1");
    team.store("dev", "new.yaml", "# why\na: 1\npassword: dev\nb: 2\nc: 3\n");
    team.promote(&choosing("new.yaml", &[("keep", "c")]));
    assert_eq!(team.ok("ann", "GET /v1/configs/new.yaml")["own_keys"], json!(["c"]));
    assert_eq!(team.content("new.yaml"), "# why\na: 1\nb: 2\n");
}

#[test]
fn comparison_folds_own_keys_but_no_secrets() {
    let dev = "# dev\nurl: dev\npassword: dev\n";
    let mut team = environments(dev, "url: prod\npassword: prod\n");
    let folding = format!("{COMPARE}&fold=true");
    assert_eq!(
        column(&team.ok("ann", &folding)["items"][0]["keys"], "key"),
        json!(["url", "password"])
    );
    team.promote(&choosing(SHOP, &[("keep", "url"), ("keep", "password")]));
    let folded = team.ok("ann", &folding);
    assert_eq!([&folded["count"], &folded["folded"], &folded["equal"]], [0, 1, 0]);
    assert_eq!(column(&team.ok("ann", COMPARE)["items"][0]["keys"], "own"), json!([true, true]));

    team.store("dev", SHOP, &format!("{dev}secret: dev\n"));
    let config = team.ok("ann", &folding)["items"][0].take();
    assert_eq!(column(&config["keys"], "key"), json!(["secret"]));
    assert_eq!(config["folded_keys"], 2);
    team.promote(&choosing(SHOP, &[("keep", "secret")]));
    assert_eq!(team.ok("ann", &folding)["folded"], 1);
}

#[test]
fn config_without_keys_is_only_copied_on_request() {
    let mut team = environments("a: 2", "a: 1");
    for (data_id, code) in [("notes", "no_keys"), ("broken.json", "unreadable")] {
        team.store("dev", data_id, "{\n}\n");
        team.store("public", data_id, "{\r\n");
        let both = |whole: bool| {
            promotion(json!({"configs": [{"data_id": data_id, "whole": whole}, {"data_id": SHOP}]}))
        };
        let plan = team.ok("ann", &both(false));
        assert_eq!(plan["configs"][0]["obstacle"]["code"], code);
        assert_eq!(plan["changes"], json!([]));
        let plan = team.ok("ann", &both(true));
        assert_eq!(column(&plan["changes"], "content"), json!(["{\r\n}\r\n", "a: 2"]));
    }
}

#[test]
fn selection_that_would_change_a_kept_key_is_an_obstacle() {
    let mut team = environments("db:\n  url: dev\n", "db: prod\n");
    let plan = team.ok("ann", &choosing(SHOP, &[("keep", "db")]));
    assert_eq!(plan["configs"][0]["obstacle"]["code"], "not_editable");
    assert_eq!(plan["changes"], json!([]));
}

#[test]
fn choice_that_cannot_be_followed_is_an_error() {
    let mut team = environments("url: dev", "url: prod");
    team.fails("ann", &choosing(SHOP, &[("keep", "ulr")]), "no key `ulr`");
    team.fails("ann", &choosing(SHOP, &[("keep", "url"), ("take", "url")]), "contradict");
    let choices = json!([{"key": "url", "choice": "keep"}]);
    let whole = json!({"configs": [{"data_id": SHOP, "whole": true}], "choices": choices});
    team.fails("ann", &promotion(whole), "no key `url`");
    let blocks = json!({"configs": [{"data_id": SHOP}], "skip": ["91e1fcc3"]});
    team.fails("ann", &promotion(blocks), "unknown field `skip`");
}

#[test]
fn mark_covers_relaxed_spellings_of_its_key() {
    let mut team = environments("a: 2\npoolSize: 1\n", "a: 1\npool-size: 50\n");
    let mark = r#"PUT /v1/configs/shop.yaml/own-keys?bypass=why {"own_keys":["pool-size"]}"#;
    team.ok(ADMIN, mark);
    team.promote(&choosing(SHOP, &[]));
    assert_eq!(team.content(SHOP), "a: 2\npool-size: 50\n");
}
