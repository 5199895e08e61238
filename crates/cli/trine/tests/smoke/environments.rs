//! Searching, validating, comparing and promoting configs, and the notes of publishes.

use crate::harness::{Home, Server};
use serde_json::{Value, json};

const INVALID: i32 = 2;
const NOT_FOUND: i32 = 3;
const DENIED: i32 = 4;
const CONFLICT: i32 = 5;

const COMPARE: &str = "config compare --from dev --to prod";
const PROMOTE: &str = "config promote --from dev --to prod --all";
const PROD: &str = "db:\n  url: MySQL://prod\n  pool: 5\n";

fn put(server: &Server, config: &str, content: &str) {
    let (code, _, errors) = server.run_with(&format!("config put {config}"), content);
    assert_eq!(code, 0, "{errors}");
}

fn empty_dev_and_prod() -> Server {
    let server = Server::logged_in();
    server.run("ns put dev");
    server.run("ns put prod");
    server
}

fn dev_and_prod() -> Server {
    let server = empty_dev_and_prod();
    put(&server, "app.yaml -n dev", "db:\n  url: MySQL://dev\n  pool: 9\n");
    put(&server, "app.yaml -n prod --description kept", PROD);
    put(&server, "new.json -n dev -g ORDER --tags Blue", "{}");
    server
}

fn log_in_as_reader(server: &Server, resources: &[&str]) {
    server.home.write("password", "a-long-password");
    server.run("user put ann --password-file password");
    server.run("role grant readers ann");
    for resource in resources {
        server.run(&format!("permission grant readers {resource} r"));
    }
    server.run("login ann --password-file password");
}

/// One field of all items of a list.
fn column(items: &Value, field: &str) -> Value {
    items.as_array().expect("a list").iter().map(|item| item[field].clone()).collect()
}

#[test]
fn search_finds_only_what_the_user_may_read() {
    let server = dev_and_prod();
    server.run("instance put web 127.0.0.1:81 -n dev --once --metadata zone=East");
    server.run("instance put web [::1]:82 -n prod --once --metadata zone=East");
    for (search, count, namespaces) in [
        ("config search mysql", 2, json!(["dev", "prod"])),
        ("config search APP --limit 1", 2, json!(["dev"])),
        ("config search APP --offset 1", 2, json!(["prod"])),
        ("config search app -n prod", 1, json!(["prod"])),
        ("config search order", 1, json!(["dev"])),
        ("config search blue --in tag", 1, json!(["dev"])),
        ("config search mysql --in name,group,tag", 0, json!([])),
        ("instance search 0.1:81", 1, json!(["dev"])),
        ("instance search [::1]:82", 1, json!(["prod"])),
        ("instance search ZONE=east --offset 1", 2, json!(["prod"])),
    ] {
        let found = server.json(search);
        assert_eq!(found["count"], count, "{search}");
        assert_eq!(column(&found["items"], "namespace"), namespaces, "{search}");
    }
    assert!(server.run("config search mysql").contains("2: url: MySQL://prod"));
    server.fails(INVALID, "config search a --in nothing");
    log_in_as_reader(&server, &["dev:*:*", "prod:ORDER:*"]);
    for search in ["config search mysql", "instance search east"] {
        assert_eq!(server.json(search)["count"], 1, "{search}");
        assert!(!server.run(search).contains("prod"), "{search}");
    }
}

#[test]
fn drain_of_an_absent_instance_is_listed_until_it_ends() {
    let server = empty_dev_and_prod();
    for instance in ["127.0.0.1:81 -n dev", "127.0.0.1:82 -n prod", "127.0.0.1:83 -n prod"] {
        server.run(&format!("instance put web {instance} --once"));
    }
    server.run("drain web 127.0.0.1:81 -n dev --keep --last");
    server.run("instance delete web 127.0.0.1:81 -n dev");
    server.run("instance disable web 127.0.0.1:82 -n prod");
    server.run("instance weight web 127.0.0.1:83 2 -n prod");
    let drains = |options: &str, field: &str| {
        column(&server.json(&format!("instance drains {options}"))["items"], field)
    };
    assert_eq!(drains("-A", "present"), json!([false, true]));
    assert_eq!(drains("-A", "keep"), json!([true, false]));
    assert_eq!(drains("-A --offset 1", "port"), json!([82]));
    assert_eq!(drains("-n dev", "port"), json!([81]));
    server.run("instance enable web 127.0.0.1:81 -n dev");
    assert_eq!(drains("-A", "port"), json!([82]));
    log_in_as_reader(&server, &["dev:*:*"]);
    assert_eq!(drains("-A", "port"), json!([]));
}

#[test]
fn invalid_content_needs_an_override_in_every_command() {
    let server = empty_dev_and_prod();
    server.home.write("app.yaml", "web:\n  include: *\n");
    put(&server, "app.yaml -n dev --allow-invalid", "web:\n  include: *\n");
    for command in [
        "put app.yaml app.yaml",
        "rollback app.yaml",
        "apply app.yaml",
        "promote --from dev --to public app.yaml --whole app.yaml --yes",
        "plan app.yaml",
        "gray put app.yaml app.yaml --tag blue",
        "rollout start app.yaml app.yaml --no-wait",
    ] {
        put(&server, "app.yaml", "a: 1");
        let (code, _, errors) = server.run_with(&format!("config {command}"), "");
        assert!(code == INVALID && errors.contains("line 2, column 12"), "{command}: {errors}");
        assert_eq!(server.run("config get app.yaml"), "a: 1");
        server.run(&format!("config {command} --allow-invalid"));
    }
    // A worker thread checks large contents.
    server.home.write("big.json", "\n".repeat(100_000) + "{");
    assert!(server.fails(INVALID, "config apply big.json").contains("line 100001"));
    put(&server, "big.json", &("\n".repeat(100_000) + "{}"));
    put(&server, "plain", "{");
    server.fails(INVALID, "config put plain --content { --type json");
}

#[test]
fn nacos_migrations_and_ciphertexts_skip_validation() {
    let server = Server::start(&Home::new(), "server --memory --auth off --listen-api 127.0.0.1:0");
    let dump = "INSERT INTO config_info (id, data_id, group_id, tenant_id, content) VALUES (1,'old.json','G','','{');\n\
                INSERT INTO config_info_tag (id, data_id, group_id, tenant_id, tag_id, content) VALUES (1,'old.json','G','','t','[');";
    server.home.write("nacos.sql", dump);
    server.run_with("migrate nacos.sql --yes", "");
    assert_eq!(server.run("config get old.json -g G"), "{");
    assert_eq!(server.json("config gray list old.json -g G")["items"][0]["content"], "[");
    let form = "dataId=a.json&group=G&type=json&content=broken";
    assert_eq!(server.request("POST", "/nacos/v1/cs/configs", form).body, "true");
    put(&server, "a.json -g G --description only", "broken");
    put(&server, "cipher-a.json", "c2VjcmV0");
    put(&server, "b.json --encrypted-data-key k", "c2VjcmV0");
    server.run("config export all.zip");
    server.run("ns put copy");
    assert_eq!(server.json("config import all.zip -n copy")["published"], 4);
}

#[test]
fn comparison_names_keys_and_hides_forbidden_configs() {
    let server = dev_and_prod();
    for config in ["same -n dev", "same -n prod", "extra -n prod"] {
        put(&server, config, "a");
    }
    let all = server.json(COMPARE);
    assert_eq!(column(&all["items"], "exists_in"), json!(["both", "target", "source"]));
    assert_eq!(column(&all["items"][0]["keys"], "key"), json!(["db.url", "db.pool"]));
    assert_eq!(all["equal"], 1);
    let page = server.json(&format!("{COMPARE} --offset 1 --limit 1"));
    assert_eq!(column(&page["items"], "data_id"), json!(["extra"]));
    server.fails(NOT_FOUND, "config compare --from dev --to prdo");
    log_in_as_reader(&server, &["dev:*:*", "prod:ORDER:*"]);
    let own = server.json(COMPARE);
    assert_eq!(column(&own["items"], "data_id"), json!(["new.json"]));
    assert_eq!([&own["equal"], &own["forbidden"]], [0, 2]);
    server.fails(DENIED, &format!("{PROMOTE} app.yaml"));
    server.fails(DENIED, &format!("{PROMOTE} ORDER/new.json --yes"));
}

#[test]
fn promotion_publishes_its_preview_atomically_or_nothing() {
    let server = dev_and_prod();
    let promote = format!("{PROMOTE} app.yaml ORDER/new.json --keep db.url");
    let (_, _, hint) = server.run_with(&promote, "");
    let confirmed = format!("{promote} {}", &hint[hint.find("--confirm").expect("a hint")..]);
    let preview = server.json(&format!("{promote} --show-secrets"));
    server.home.write("plan", preview["changes"].to_string());

    put(&server, "app.yaml -n prod", &PROD.replace('5', "6"));
    server.fails(CONFLICT, &confirmed);
    server.fails(CONFLICT, "config apply --plan plan");
    assert!(server.fails(CONFLICT, &format!("{promote} --keep db.ulr --yes")).contains("no key"));
    server.fails(NOT_FOUND, "config get new.json -n prod -g ORDER");

    put(&server, "app.yaml -n prod", PROD);
    server.run(&confirmed);
    let app = server.json("config get app.yaml -n prod");
    let new = server.json("config get new.json -n prod -g ORDER");
    assert_eq!(app["content"], PROD.replace('5', "9"));
    assert_eq!([&app["description"], &new["tags"]], ["kept", "Blue"]);
    assert_eq!(app["revision"], new["revision"]);
    assert_eq!(server.json(&format!("{PROMOTE} app.yaml --yes"))["changed"], false);
    assert!(server.run(&format!("{PROMOTE} app.yaml")).contains("MySQL://dev (own key)"));
    assert_eq!(server.json(COMPARE)["folded"], 1);
    assert_eq!(server.json(&format!("{COMPARE} --all"))["count"], 1);
}

#[test]
fn promotion_takes_only_what_is_chosen() {
    let server = empty_dev_and_prod();
    put(&server, "a.yaml -n dev", "a: 2\nb: 2\npassword: hunter\n");
    put(&server, "a.yaml -n prod", "a: 1\nb: 1\npassword: prod\nextra: 1\n");
    let promote = "config promote --from dev --to prod a.yaml";
    for shown in [server.run(promote), server.run(COMPARE)] {
        assert!(shown.contains("password") && !shown.contains("hunter"), "{shown}");
    }
    assert!(server.fails(INVALID, &format!("{promote} --yes")).contains("--all"));
    for changed in [true, false] {
        assert_eq!(server.json(&format!("{promote} --take a --yes"))["changed"], changed);
    }
    assert!(server.run(promote).contains("[ ] b: 1 -> 2"));
    let (_, _, notes) = server.run_with(&format!("{promote} --all --yes"), "");
    assert!(notes.contains("password (secret)") && notes.contains("extra (removal)"), "{notes}");
    assert_eq!(server.run("config get a.yaml -n prod"), "a: 2\nb: 2\npassword: prod\nextra: 1\n");
}

#[test]
fn promotion_keeps_json_valid_and_never_mixes_ciphertexts() {
    let server = empty_dev_and_prod();
    put(&server, "a.json -n prod", "{\n\"a\": 1\n}");
    put(&server, "a.json -n dev", "{\n\"a\": 2,\n\"b\": 3\n}");
    server.run(&format!("{PROMOTE} a.json --keep a --postpone a.json:a --yes"));
    let promoted = server.json("config get a.json -n prod");
    let content: Value =
        serde_json::from_str(promoted["content"].as_str().expect("a text")).expect("JSON");
    assert_eq!(content, json!({"a": 1, "b": 3}));
    assert_eq!(promoted["own_keys"], Value::Null);
    let whole = format!("{PROMOTE} a.json --whole a.json --yes");
    put(&server, "a.json -n dev --encrypted-data-key k", "c2VjcmV0");
    assert!(server.fails(CONFLICT, &format!("{PROMOTE} a.json --yes")).contains("--whole"));
    server.run(&whole);
    assert_eq!(server.json("config get a.json -n prod")["encrypted_data_key"], "k");
    put(&server, "a.json -n dev --encrypted-data-key=", "{}");
    server.fails(INVALID, &whole);
}

#[test]
fn promotion_into_a_protected_namespace_becomes_a_request() {
    let server = dev_and_prod();
    server.run("ns protect prod");
    let promote = format!("{PROMOTE} app.yaml ORDER/new.json --yes");
    assert!(server.fails(DENIED, &promote).contains("--request NOTE"));
    let request = server.json(&format!("{promote} --request why"));
    assert_eq!(request["configs"], json!(["DEFAULT_GROUP/app.yaml", "ORDER/new.json"]));
    let shown = server.run("review show 1");
    assert!(shown.contains("0 clients receive it") && shown.contains("db.pool: 5 -> 9"), "{shown}");
    assert!(server.fails(INVALID, "review approve 1").contains(&shown));
    server.fails(INVALID, "config put app.yaml -n prod --content * --request why");
    // A note wraps these commands, which must not hide them from the review.
    for write in ["apply --remove app.yaml", "rollout start app.yaml --content a"] {
        let line = format!("config {write} -n prod --note why");
        server.fails(DENIED, &line);
        assert_eq!(server.json(&format!("{line} --request why"))["state"], "pending");
    }
    assert_eq!(server.run("config get app.yaml -n prod"), PROD);
}

#[test]
fn reviewer_is_told_which_keys_a_promotion_leaves_missing() {
    let server = empty_dev_and_prod();
    put(&server, "a.yaml -n dev", "a: 1\nb: 2\npassword: dev\n");
    let secrets: Vec<_> = (0..30).map(|n| format!("库{n}.password: dev")).collect();
    put(&server, "b.yaml -n dev", &format!("a: 1\n{}\n", secrets.join("\n")));
    server.run("ns protect prod");
    server.run(&format!("{PROMOTE} a.yaml --postpone b --yes --request why"));
    let shown = server.run("review show 1");
    assert!(shown.contains("why | Missing keys (2): a.yaml:password, a.yaml:b"), "{shown}");

    let promote = format!("{PROMOTE} b.yaml --yes --request {}", "x".repeat(253));
    assert!(server.fails(INVALID, &format!("{promote}x")).contains("253"));
    let request = server.json(&promote);
    let note = request["note"].as_str().expect("a note");
    assert!(note.contains("Missing keys (30)") && note.ends_with('…'), "{note}");
}

#[test]
fn history_shows_the_note_of_every_kind_of_publish() {
    let server = empty_dev_and_prod();
    put(&server, "app -n dev", "promoted");
    let commands = [
        "put app --content a",
        "promote --from dev --to public app --whole app --yes",
        "rollback app",
        "gray put app --tag blue --content b",
        "gray publish app --tag blue",
        "rollout start app --content c --no-wait",
        "apply --remove app",
    ];
    let newest_note = || server.json("config history app")["changes"][0]["note"].clone();
    for (number, command) in commands.iter().enumerate() {
        server.run(&format!("config {command} --note why-{number}"));
        assert_eq!(newest_note(), format!("why-{number}"), "{command}");
    }
    put(&server, "app", "unexplained");
    assert_eq!(newest_note(), Value::Null);
    assert!(server.run("config history app").contains("why-0"));
    server.fails(INVALID, &format!("config put app --content a --note {}", "x".repeat(513)));
}

#[test]
fn export_succeeds_only_if_it_can_be_imported() {
    let limits = "--limits-config-body 8KiB --limits-config-content 8KiB";
    let line = format!("server --memory --auth off --listen-api 127.0.0.1:0 {limits}");
    let server = Server::start(&Home::new(), &line);
    for group in 0..6_u64 {
        let numbers = group * 300..(group + 1) * 300;
        let noise: Vec<_> = numbers.map(|n| (2 * n + 1).wrapping_pow(41).to_string()).collect();
        put(&server, &format!("app -g G{group}"), &noise.join("\n"));
    }
    let errors = server.fails(INVALID, "config export all.zip");
    assert!(errors.contains("--limits-config-body") && errors.contains("--group"), "{errors}");
    assert_eq!(server.request("GET", "/nacos/v1/cs/configs?exportV2=true", "").status, 400);

    server.run("ns put copy");
    for (group, count) in [("G1", 1), ("empty", 0)] {
        server.run(&format!("config export {group}.zip -g {group}"));
        assert_eq!(server.json(&format!("config import {group}.zip -n copy"))["published"], count);
    }
}
