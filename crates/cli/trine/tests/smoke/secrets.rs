//! Passwords in configs: a search finds them everywhere, and a pipeline's log shows none.

use crate::harness::Server;
use serde_json::{Value, json};

fn dev_and_prod() -> Server {
    let server = Server::logged_in();
    server.run("ns put dev");
    server.run("ns put prod");
    server
}

/// Data id, gray version and change request of each result.
fn found(server: &Server, search: &str) -> Value {
    let list = server.json(&format!("config search {search}"));
    let items = list["items"].as_array().expect("a list").iter();
    items.map(|it| json!([it["data_id"], it["gray"], it["change_request"]])).collect()
}

#[test]
fn search_covers_gray_versions_and_readable_requests() {
    let server = dev_and_prod();
    for line in [
        "config put a -n prod --content new",
        "config gray put a -n prod --tag blue --content hunter2",
        "config put b -n prod --content hunter2",
        "config rollout start b -n prod --content hunter2! --interval 1h --no-wait",
        "config gray put only-gray -n dev --tag blue --content hunter2",
        "ns protect prod",
        "config put a -n prod --content hunter2 --request open",
        "config put a -n prod --content hunter2 --request closed",
        "review withdraw 2",
        "config apply c private -n prod --request two",
    ] {
        server.home.write("c", "hunter2");
        server.home.write("private", "other");
        server.run(line);
    }
    let all = json!([
        ["only-gray", "tag_blue", null],
        ["a", "tag_blue", null],
        ["a", null, 1],
        ["b", null, null],
        ["b", "rollout", null],
        ["c", null, 3],
    ]);
    assert_eq!(found(&server, "hunter2"), all);
    assert_eq!(found(&server, "hunter2 -n dev"), json!([all[0]]));
    for offset in 0..6 {
        let page = format!("hunter2 --offset {offset} --limit 1");
        assert_eq!(found(&server, &page), json!([all[offset]]));
    }
    assert_eq!(server.json("config search hunter2 --limit 1")["count"], 6);
    let table = server.run("config search hunter2");
    assert!(table.contains("\ta\t\t1: hunter2\tgray tag_blue\n"), "{table}");
    assert!(table.contains("\tc\t\t1: hunter2\trequest 3\n"), "{table}");

    // Request 3 also contains a config that this user may not read.
    server.home.write("password", "a-long-password");
    server.run("user put ann --password-file password");
    server.run("role grant readers ann");
    server.run("permission grant readers prod:*:config/a r");
    server.run("permission grant readers prod:*:config/c r");
    server.run("login ann --password-file password");
    assert_eq!(found(&server, "hunter2"), json!([all[1], all[2]]));
}

fn assert_secrets_need_the_option(server: &Server, command: &str) {
    for format in ["table", "json"] {
        let line = format!("config {command} -o {format}");
        let (code, output, errors) = server.run_with(&line, "");
        assert_eq!(code, 0, "{line}: {errors}");
        assert!(!(output.clone() + &errors).contains("hunter"), "{line}: {output}{errors}");
        let shown = server.run(&format!("{line} --show-secrets"));
        assert!(shown.contains("hunter1") && shown.contains("hunter2"), "{line}: {shown}");
    }
}

#[test]
fn comparison_by_lines_shows_only_their_numbers() {
    let server = dev_and_prod();
    for (file, content, mistake) in [
        ("a.yaml", "secrets:\n  db: WORD\n", "b: [\n"),
        ("b.yaml", "private-key: |\n  WORD\n", "b: [\n"),
        ("c.yaml", "env:\n- name: DB_PASSWORD\n  value: WORD\n", "b: [\n"),
        ("d.xml", "<a>\n<password>WORD</password>\n</a>\n", "<"),
        ("e.conf", "port 1\nrequirepass WORD\nroot:WORD@tcp(h)/db\n", ""),
    ] {
        server.home.write(file, content.replace("WORD", "hunter1"));
        server.run(&format!("config apply {file} -n prod"));
        server.home.write(file, content.replace("WORD", "hunter2") + mistake);
        server.run(&format!("config apply {file} -n dev --allow-invalid"));
        let plan = format!("plan {file} -n prod");
        let (_, output, errors) = server.run_with(&format!("config {plan}"), "");
        assert!(!(output.clone() + &errors).contains("hunter"), "{file}: {output}{errors}");
        assert_secrets_need_the_option(&server, &format!("{plan} --allow-invalid"));
    }
    assert_secrets_need_the_option(&server, "compare --from dev --to prod");
    let plan = server.run("config plan e.conf -n prod");
    assert!(plan.contains("\tline 2\t") && plan.contains("\t(see --show-secrets)"), "{plan}");
}

#[test]
fn preview_masks_a_config_without_an_extension() {
    let server = dev_and_prod();
    for (namespace, word) in [("prod", "hunter1"), ("dev", "hunter2")] {
        server.home.write("app", format!("secrets:\n  db: {word}\nstage: {namespace}\n"));
        server.run(&format!("config put app app --type yaml -n {namespace}"));
    }
    let promote = "promote --from dev --to prod app";
    assert_secrets_need_the_option(&server, &format!("{promote} --take secrets.db"));
    assert_secrets_need_the_option(&server, &format!("{promote} --whole app"));
    let preview = server.json(&format!("config {promote} --take stage"));
    assert_eq!(preview["configs"][0]["keys"][1]["after"], "dev");
}

#[test]
fn plans_and_previews_mask_secrets_unless_asked() {
    let server = dev_and_prod();
    for (namespace, word) in [("prod", "hunter1"), ("dev", "hunter2")] {
        let yaml = format!("password: {word}\nurl: redis://库:{word}@{namespace}\n");
        server.home.write("a.yaml", yaml);
        server.home.write("b.env", format!("DB_PASSWORD=my {word}\n"));
        server.run(&format!("config apply a.yaml b.env -n {namespace}"));
    }
    for command in [
        "plan a.yaml -n prod",
        "plan b.env -n prod",
        "compare --from dev --to prod --all",
        "promote --from dev --to prod a.yaml --take password",
        "promote --from dev --to prod a.yaml --whole a.yaml",
        "promote --from dev --to prod b.env --whole b.env",
    ] {
        assert_secrets_need_the_option(&server, command);
    }
    let plan = server.run("config plan a.yaml -n prod");
    assert!(plan.contains("\tredis://库:(secret)@prod\tredis://库:(secret)@dev\n"), "{plan}");

    // A mask must never be published.
    let promote = "config promote --from dev --to prod a.yaml --take password";
    assert_eq!(server.json(promote).get("changes"), None);
    let (_, _, hint) = server.run_with(promote, "");
    server.run(&format!("{promote} {}", &hint[hint.find("--confirm").expect("a hint")..]));
    let promoted = server.run("config get a.yaml -n prod");
    assert_eq!(promoted, "password: hunter2\nurl: redis://库:hunter1@prod\n");
}
