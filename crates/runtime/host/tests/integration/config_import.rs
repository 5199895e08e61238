//! An import accounts for each config of its archive.

use crate::server::{Call, Server};
use edge::Login;
use serde_json::{Value, json};
use std::collections::BTreeSet;

fn import_call(policy: &str, files: &[(impl AsRef<str>, &str)]) -> Call {
    let files = files.iter().map(|(path, content)| (path.as_ref().into(), (*content).into()));
    let zip = archive::pack(&files.collect::<Vec<_>>());
    Call::http(format!("POST /v1/config-archive?policy={policy}"), zip)
}

#[track_caller]
fn ok(server: &mut Server, call: Call) -> Value {
    serde_json::from_str(&server.call_as(Login::Open, None, call).expect("a success"))
        .expect("JSON")
}

#[track_caller]
fn get(server: &mut Server, data_id: &str) -> Value {
    ok(server, Call::http(format!("GET /v1/configs/{data_id}?group=G"), ""))
}

fn put(server: &mut Server, data_id: &str, query: &str, content: &'static str) -> Value {
    ok(server, Call::http(format!("PUT /v1/configs/{data_id}?group=G{query}"), content))
}

fn count(server: &mut Server) -> Value {
    ok(server, Call::http("GET /v1/configs", ""))["count"].take()
}

fn unpublished(data_id: &str, reason: &str) -> Value {
    json!({"group": "G", "data_id": data_id, "reason": reason})
}

#[test]
fn conflicts_are_all_named_and_nothing_is_imported() {
    let mut server = Server::start();
    let existing = ["b", "c", "d", "e", "f", "g"];
    for data_id in existing {
        put(&mut server, data_id, "", "old");
    }
    put(&mut server, "equal", "", "new");
    let names = ["a", "equal"].into_iter().chain(existing).chain(["z"]);
    let files: Vec<_> = names.map(|name| (format!("G/{name}"), "new")).collect();
    let conflicts = json!(existing.map(|it| unpublished(it, "it exists with another content")));

    let problem = server.call_as(Login::Open, None, import_call("abort", &files)).unwrap_err();
    let problem: Value = serde_json::from_str(&problem[problem.find('{').unwrap()..]).unwrap();
    assert_eq!(problem["status"], 409);
    let why = "these configs exist with another content: G/b, G/c, G/d, G/e, G/f, and 1 more";
    assert_eq!(problem["why"], why);
    assert_eq!(problem["conflicts"], conflicts);
    assert_eq!(count(&mut server), 7);

    let expected = json!({
        "published": 3, "unchanged": 1, "skipped": conflicts, "failed": [], "unrecognized": [],
    });
    assert_eq!(ok(&mut server, import_call("skip", &files)), expected);
    assert_eq!(count(&mut server), 9);
    assert_eq!(get(&mut server, "b")["content"], "old");
}

#[test]
fn repeated_import_completes_in_few_log_entries() {
    let mut server = Server::start();
    let files: Vec<_> = (0..700).map(|number| (format!("G/{number}"), "x")).collect();
    ok(&mut server, import_call("abort", &files[..100]));
    let result = ok(&mut server, import_call("abort", &files));
    assert_eq!([&result["published"], &result["unchanged"]], [700, 100]);
    let revisions = (100..700).map(|it| get(&mut server, &it.to_string())["revision"].as_u64());
    assert_eq!(revisions.collect::<BTreeSet<_>>().len(), 3);
}

#[test]
fn clone_that_skips_existing_configs_stays_in_batches() {
    let mut server = Server::start();
    let files: Vec<_> = (0..300).map(|number| (format!("source/{number}"), "x")).collect();
    ok(&mut server, import_call("abort", &files));
    let search = "GET /nacos/v1/cs/configs?search=blur&dataId=&group=&pageNo=1&pageSize=500";
    let page = ok(&mut server, Call::http(search, ""));
    let items = page["pageItems"].as_array().expect("a list").iter();
    let copies: Value = items.map(|it| json!({"cfgId": it["id"], "group": "G"})).collect();
    put(&mut server, "7", "", "kept");
    let before = put(&mut server, "100", "", "kept")["revision"].as_u64().expect("a number");

    let clone = "POST /nacos/v1/cs/configs?clone=true&tenant=&policy=SKIP";
    let result = ok(&mut server, Call::http(clone, copies.to_string()))["data"].take();
    let skipped = ["100", "7"].map(|data_id| json!({"dataId": data_id, "group": "G"}));
    assert_eq!(result, json!({"succCount": 298, "skipCount": 2, "skipData": skipped}));
    assert_eq!(count(&mut server), 600);
    assert_eq!(get(&mut server, "7")["content"], "kept");
    let after = put(&mut server, "last", "", "x")["revision"].as_u64().expect("a number");
    assert!(after - before <= 5, "{} log entries", after - before - 1);
}

/// The client has given up on its first attempt, which is still running.
#[test]
fn concurrent_imports_of_one_archive_both_complete() {
    let mut server = Server::start();
    let files: Vec<_> = (0..600).map(|number| (format!("G/{number}"), "x")).collect();
    let responses = server.succeed([import_call("abort", &files), import_call("abort", &files)]);
    let mut unchanged = 0;
    for response in responses {
        let result: Value = serde_json::from_str(&response).expect("JSON");
        assert_eq!((&result["published"], &result["failed"]), (&json!(600), &json!([])));
        unchanged += result["unchanged"].as_u64().expect("a number");
    }
    assert_eq!(unchanged, 600);
}

#[test]
fn config_that_does_not_arrive_is_listed_with_a_reason() {
    let mut server = Server::start();
    put(&mut server, "same", "&description=own", "x");
    let item = |(name, desc)| format!("- {{dataId: {name}, group: G, type: text, desc: {desc}}}\n");
    let long = "d".repeat(129);
    let items = [("a", "d"), ("same", "d"), ("gone", "d"), ("empty", "d"), ("wordy", &*long)];
    let metadata = format!("metadata:\n{}", items.map(item).concat());
    let mut files = vec![(".metadata.yml", &*metadata), ("G/empty", "")];
    files.extend(["G/a", "G/same", "G/wordy", "G/added", "G/a b", "README"].map(|it| (it, "x")));

    let result = ok(&mut server, import_call("abort", &files));
    let reasons = |list: &str| -> Vec<String> {
        let configs = result[list].as_array().expect("a list").iter();
        configs.map(|it| format!("{}: {}", it["data_id"], it["reason"]).replace('"', "")).collect()
    };
    assert_eq!((&result["published"], &result["unrecognized"]), (&json!(1), &json!(["README"])));
    let skipped = [
        "gone: it is listed in .metadata.yml, but has no file",
        "same: it exists with the same content, but another type, description, application or tags",
    ];
    assert_eq!(reasons("skipped"), skipped);
    let failed = reasons("failed");
    let expected = [
        "a b: its path is not a valid GROUP/DATA_ID",
        "added: it is not listed in .metadata.yml",
        "empty: it is empty",
    ];
    assert_eq!(failed[..3], expected);
    assert!(failed[3].starts_with("wordy: ") && failed[3].contains("128"), "{failed:?}");
}

#[test]
fn overwrite_keeps_details_that_the_source_lacks() {
    let mut server = Server::start();
    put(&mut server, "app", "&type=yaml&description=Orders&tags=shop", "a: 0");
    let assert_app = |server: &mut Server, expected: [&str; 4]| {
        let config = get(server, "app");
        assert_eq!(["content", "type", "description", "tags"].map(|it| &config[it]), expected);
    };
    ok(&mut server, import_call("overwrite", &[("G/app", "a: 1")]));
    assert_app(&mut server, ["a: 1", "yaml", "Orders", "shop"]);

    for (content, fields, description) in [
        ("a: 2", "", "Orders"),
        ("a: 3", ", desc: '', configTags: null", "Orders"),
        ("a: 3", ", desc: New", "New"),
    ] {
        let metadata = format!("metadata:\n- {{dataId: app, group: G, type: yml{fields}}}");
        let files = [("G/app", content), (".metadata.yml", &metadata)];
        ok(&mut server, import_call("overwrite", &files));
        assert_app(&mut server, [content, "yaml", description, "shop"]);
    }

    let id = put(&mut server, "other", "&type=yaml", "a: 4")["revision"].take();
    let selection = json!([{"cfgId": id, "dataId": "app"}]).to_string();
    let clone = "POST /nacos/v1/cs/configs?clone=true&tenant=&policy=OVERWRITE";
    ok(&mut server, Call::http(clone, selection));
    assert_app(&mut server, ["a: 4", "yaml", "New", "shop"]);
}

// A decompressor has over 40 KB of state.
#[test]
fn files_of_an_archive_share_one_decompressor() {
    const FILES: usize = 200;
    let files = (0..FILES).map(|number| (format!("G/{number}").into(), "content".into()));
    let zip = archive::pack(&Vec::from_iter(files));
    let allocated = allocation_counter::measure(|| {
        let archive = archive::Archive::inspect(zip).expect("a valid archive");
        assert!((0..FILES).all(|index| archive.has_content(index, "content")));
    });
    assert!(allocated.bytes_total < FILES as u64 * 2_000, "{allocated:?}");
}
