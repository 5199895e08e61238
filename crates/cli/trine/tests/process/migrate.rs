//! Tests of migrations from an old server to Trine, with the real binary. The old server replays
//! recorded answers.

mod old_server;

use crate::harness::Server;
use old_server::{Faults, OldServer, PASSWORD, Size, Version};
use serde_json::Value;
use std::sync::atomic::Ordering;

/// Runs `trine migrate` and returns its exit code and report.
fn migrate(server: &Server, old: &OldServer, options: &str) -> (i32, Value) {
    let line = format!("migrate nacos://nacos@{} {options} -o json", old.address);
    let (code, output, errors) = server.run_with(line.trim_end(), PASSWORD);
    let report = serde_json::from_str(&output);
    (code, report.unwrap_or_else(|error| panic!("{line}: {error}: {output}{errors}")))
}

fn copies_everything(version: Version, size: Size) {
    let old = OldServer::start(version, size);
    let server = Server::logged_in();
    let (code, report) = migrate(&server, &old, "--yes --overwrite");
    assert_eq!((code, &report["differences"]), (0, &Value::Array(Vec::new())), "{report}");
    // Besides configs, services and instances, the plan has seven items: a health check, a
    // namespace, a gray version, a new user, its role, a permission, and the password of `nacos`.
    let instances = size.services.div_ceil(2);
    let planned = size.configs + size.services + instances + 7;
    assert_eq!(report["copied"], planned);
    assert_eq!(report["plan"].as_array().map(Vec::len), Some(planned));

    let (code, report) = migrate(&server, &old, "--yes");
    assert_eq!(
        (code, &report["copied"], &report["plan"]),
        (0, &0.into(), &Value::Array(Vec::new()))
    );

    let config = server.json("config get app1.yaml -g G");
    assert_eq!((&config["content"], &config["type"]), (&"a: app1.yaml".into(), &"yaml".into()));
    assert_eq!((&config["description"], &config["tags"]), (&"hello".into(), &"t1,t2".into()));
    assert_eq!(server.json("config get app0.yaml -n ns1 -g G")["content"], "a: app0.yaml");
    assert_eq!(server.json("config gray list app1.yaml -g G")["items"][0]["ips"][0], "1.2.3.4");
    let history = server.json("config history app2.yaml -g G");
    let changes = history["changes"].as_array().expect("a list").iter();
    let changes: Vec<_> = changes.map(|one| (&one["operation"], &one["modified_by"])).collect();
    let [nacos, ann] = ["nacos", "ann"].map(Value::from);
    let [insert, update] = ["insert", "update"].map(Value::from);
    assert_eq!(changes, [(&insert, &nacos), (&update, &ann), (&insert, &ann)]);
    for service in ["s1", "s2"] {
        assert_eq!(server.json(&format!("service get {service}"))["protect_threshold"], 0.3);
    }
    let instance = server.json("instance get s2 10.1.0.2:8080");
    assert_eq!((&instance["ephemeral"], &instance["enabled"]), (&false.into(), &false.into()));
    assert_eq!(server.run_with("login orders", PASSWORD).0, 0, "the password has moved, too");
}

#[test]
fn everything_of_version_2_is_copied_once() {
    copies_everything(Version::V2, Size { configs: 2_000, services: 500 });
}

#[test]
fn everything_of_version_3_is_copied_once() {
    copies_everything(Version::V3, Size { configs: 2_000, services: 500 });
}

#[test]
fn refused_list_of_permissions_is_reported() {
    let old = OldServer::start(Version::V2, Size { configs: 1, services: 1 });
    old.set(Faults { status: Some(("/auth/permissions", 403)), ..Faults::default() });
    let server = Server::logged_in();
    let (code, report) = migrate(&server, &old, "--yes --overwrite");
    let gaps = report["gaps"].as_array().expect("a list");
    assert!(gaps.len() == 2 && gaps[0].as_str().unwrap().starts_with("permissions: "), "{report}");
    assert_eq!(code, 5, "another user may read them");
    assert_eq!(server.run_with("login orders", PASSWORD).0, 0, "users have moved all the same");
}

#[test]
fn small_pages_with_wrong_totals_lose_no_data() {
    let old = OldServer::start(Version::V2, Size { configs: 121, services: 60 });
    old.set(Faults { page_items_max: Some(50), counts_only_the_page: true, ..Faults::default() });
    let server = Server::logged_in();
    let (code, report) = migrate(&server, &old, "--yes --overwrite");
    assert_eq!(code, 0, "{report}");
    assert_eq!(server.json("config list -n public")["count"], 120);
    assert_eq!(server.json("service list")["count"], 60);
}

#[test]
fn overlapping_pages_lose_no_data() {
    for version in [Version::V2, Version::V3] {
        let old = OldServer::start(version, Size { configs: 151, services: 150 });
        old.set(Faults { has_unstable_order: true, more_permissions: 149, ..Faults::default() });
        let server = Server::logged_in();
        let (code, report) = migrate(&server, &old, "--yes --overwrite");
        assert_eq!(code, 0, "{report}");
        assert_eq!(server.json("config list -n public")["count"], 150);
        assert_eq!(server.json("service list")["count"], 150);
        let plan = report["plan"].as_array().expect("a list").iter();
        let items = plan.filter_map(|one| one["item"].as_str());
        assert_eq!(items.filter(|item| item.starts_with("permission ")).count(), 150);
    }
}

#[test]
fn list_that_stays_incomplete_fails_the_migration() {
    let old = OldServer::start(Version::V2, Size { configs: 151, services: 1 });
    old.set(Faults { has_unstable_order: true, page_items_max: Some(100), ..Faults::default() });
    let server = Server::logged_in();
    let line = format!("migrate nacos://nacos@{} --yes --overwrite", old.address);
    let (code, _, errors) = server.run_with(&line, PASSWORD);
    assert!(code == 1 && errors.contains("150 items, but only 100 distinct"), "{errors}");
    assert_eq!(server.json("config list -n public")["count"], 0);
}

#[test]
fn selector_of_a_service_is_named() {
    for version in [Version::V2, Version::V3] {
        let old = OldServer::start(version, Size { configs: 1, services: 1 });
        old.set(Faults { has_selectors: true, ..Faults::default() });
        let (code, report) = migrate(&Server::logged_in(), &old, "--dry-run");
        let gap = report["gaps"][0].as_str().expect("a text");
        assert!(code == 0 && gap.starts_with("selector of service public/"), "{report}");
    }
}

#[test]
fn failing_call_ends_migration_until_repeated() {
    for part in ["beta=true", "/cs/history", "nid=1", "/catalog/service?", "/auth/roles"] {
        let old = OldServer::start(Version::V2, Size { configs: 3, services: 1 });
        old.set(Faults { status: Some((part, 503)), ..Faults::default() });
        let server = Server::logged_in();
        let line = format!("migrate nacos://nacos@{} --yes --overwrite", old.address);
        let (code, _, errors) = server.run_with(&line, PASSWORD);
        assert!(code == 1 && errors.contains("status 503"), "{part}: {code} {errors}");
        old.set(Faults::default());
        let (code, _, errors) = server.run_with(&line, PASSWORD);
        assert!(
            code == 0 && errors.ends_with("not compared: gray versions for tags\n"),
            "{part}: {errors}"
        );
        let history = server.json("config history app2.yaml -g G");
        assert_eq!(history["changes"].as_array().map(Vec::len), Some(3), "{part}: {history}");
    }
}

#[test]
fn missing_history_of_one_config_is_named() {
    let old = OldServer::start(Version::V2, Size { configs: 3, services: 1 });
    let part = "history?search=accurate&dataId=app1.yaml&";
    old.set(Faults { status: Some((part, 404)), ..Faults::default() });
    let server = Server::logged_in();
    let (code, report) = migrate(&server, &old, "--yes --overwrite");
    let gap = report["gaps"][1].as_str().expect("a text");
    assert!(code == 5 && gap.starts_with("the history of config public/G/app1.yaml"), "{report}");
    let history = server.json("config history app2.yaml -g G");
    assert_eq!(history["changes"].as_array().map(Vec::len), Some(3), "{history}");
}

/// The histories are read in groups of 100 configs, in the order of their names.
#[test]
fn history_is_copied_after_100_configs_without_one() {
    let old = OldServer::start(Version::V2, Size { configs: 200, services: 1 });
    let part = "history?search=accurate&dataId=app";
    old.set(Faults { status: Some((part, 404)), spared: Some("app2.yaml"), ..Faults::default() });
    let server = Server::logged_in();
    assert_eq!(migrate(&server, &old, "--yes --overwrite").0, 5);
    let history = server.json("config history app2.yaml -g G");
    assert_eq!(history["changes"].as_array().map(Vec::len), Some(3), "{history}");
}

#[test]
fn config_that_the_source_decrypts_is_named_not_copied() {
    let old = OldServer::start(Version::V2, Size { configs: 3, services: 1 });
    old.set(Faults { decrypted: Some("app2.yaml"), ..Faults::default() });
    let server = Server::logged_in();
    let (code, report) = migrate(&server, &old, "--yes --overwrite");
    let gap = report["gaps"][0].as_str().expect("a text");
    assert!(code == 5 && gap.starts_with("config public/G/app2.yaml: it is encrypted"), "{report}");
    assert_eq!(server.run_with("config get app2.yaml -g G", "").0, 3);
}

#[test]
fn encrypted_content_keeps_its_key_in_every_version() {
    let server = Server::logged_in();
    let columns = "data_id, group_id, content, encrypted_data_key";
    let text = format!(
        "INSERT INTO config_info ({columns}) VALUES ('c','G','two','k2');\
         INSERT INTO config_info_beta ({columns}, beta_ips) VALUES ('c','G','three','k3','1.2.3.4');\
         INSERT INTO his_config_info ({columns}, nid, op_type, gmt_modified) VALUES ('c','G','one','k1',1,'I','{}');",
        humantime::format_rfc3339_seconds(std::time::SystemTime::now())
    );
    server.home.write("nacos.sql", text);
    let run = |line: &str| server.run_with(line, "").0;
    let (_, _, notes) = server.run_with("migrate nacos.sql --dry-run", "");
    assert!(notes.contains("HTTP readers will get cipher text"), "{notes}");
    assert_eq!(run("migrate nacos.sql --yes"), 0);
    assert_eq!(run("config put c -g G --content two --description same"), 0);
    assert_eq!(run("config put c -g G --content one"), 2, "its key is missing");
    assert_eq!(run("config gray publish c -g G"), 0);
    let rollout = "config rollout start c -g G --content four --steps 100 --interval 1s";
    assert_eq!(run(rollout), 2);
    assert_eq!(run(&format!("{rollout} --encrypted-data-key k4")), 0);
    let history = server.json("config history c -g G");
    let changes = history["changes"].as_array().expect("a list").iter();
    let versions: std::collections::BTreeSet<_> =
        changes.map(|one| (one["encrypted_data_key"].as_str(), one["bytes"].as_u64())).collect();
    let expected = [("k1", 3), ("k2", 3), ("k3", 5), ("k4", 4)];
    assert_eq!(versions, expected.map(|(key, bytes)| (Some(key), Some(bytes))).into());
    assert_eq!(server.json("config get c -g G")["encrypted_data_key"], "k4");
}

#[test]
fn dry_run_finds_what_the_copy_would_reject() {
    let server = Server::logged_in();
    let dump = "INSERT INTO config_info (id, data_id, group_id, tenant_id, content) VALUES \
                (1,'订单.yaml','交易','','a'), (2,'a b','G','','a'), (3,'..','G','','a'), \
                (4,'blank','G','',' '), (5,'a','G','x.y','a');";
    server.home.write("nacos.sql", dump);
    let run = |option: &str| {
        let (code, output, errors) =
            server.run_with(&format!("migrate nacos.sql {option} -o json"), "");
        assert_eq!(code, 5, "{option}: {errors}");
        serde_json::from_str::<Value>(&output).expect("a report")
    };
    let mut blocked = run("--dry-run")["plan"].as_array().expect("a list").clone();
    blocked.retain(|item| item["state"] != "missing");
    assert_eq!(blocked.len(), 4, "{blocked:?}");
    assert_eq!(run("--yes")["differences"], Value::Array(blocked));
    assert_eq!(server.json("config get 订单.yaml -g 交易")["content"], "a");
}

#[test]
fn different_password_is_named_and_copied_on_request() {
    let old = OldServer::start(Version::V3, Size { configs: 1, services: 1 });
    let server = Server::logged_in();
    assert_eq!(server.run_with("user put orders", "own secret\n").0, 0);
    let line = format!("migrate nacos://nacos@{} --yes", old.address);
    let (code, output, errors) = server.run_with(&line, PASSWORD);
    assert_eq!(code, 5, "{errors}");
    assert_eq!(output.matches(": differs in password\n").count(), 2, "nacos and orders: {output}");
    assert!(errors.contains("nacos keeps the password of this cluster"), "{errors}");
    let (code, _, errors) = server.run_with(&(line + " --overwrite"), PASSWORD);
    assert!(code == 0 && errors.ends_with("not compared: gray versions for tags\n"), "{errors}");
    assert!(errors.contains("nacos now has the password of the source"), "{errors}");
    for user in ["nacos", "orders"] {
        assert_eq!(server.run_with(&format!("login {user}"), PASSWORD).0, 0, "{user}");
    }
}

#[test]
fn control_characters_of_the_source_are_replaced() {
    let old = OldServer::start(Version::V2, Size { configs: 1, services: 1 });
    old.set(Faults { version_suffix: "\u{1b}[2J\n\u{202e}gone", ..Faults::default() });
    let server = Server::logged_in();
    let line = format!("migrate nacos://nacos@{} --dry-run", old.address);
    let (_, output, errors) = server.run_with(&line, PASSWORD);
    assert!(errors.contains(" is Nacos 2.5.1\u{fffd}[2J\u{fffd}\u{fffd}gone\n"), "{errors:?}");
    assert!(!output.contains('\u{1b}'));
}

#[test]
fn different_config_is_kept_unless_overwritten() {
    let old = OldServer::start(Version::V3, Size { configs: 3, services: 1 });
    let server = Server::logged_in();
    server.run_with("config put app1.yaml -g G --content own", "");
    let (code, report) = migrate(&server, &old, "--yes");
    assert_eq!(code, 5, "{report}");
    assert_eq!(report["differences"][0]["item"], "config public/G/app1.yaml");
    assert_eq!(server.json("config get app1.yaml -g G")["content"], "own");
    let (code, report) = migrate(&server, &old, "--yes --overwrite");
    assert_eq!((code, &report["copied"]), (0, &2.into()), "the config and a password: {report}");
    assert_eq!(server.json("config get app1.yaml -g G")["content"], "a: app1.yaml");
}

#[test]
fn default_password_and_wider_permission_are_not_copied() {
    let old = OldServer::start(Version::V2, Size { configs: 2, services: 1 });
    old.set(Faults { has_default_accounts: true, ..Faults::default() });
    let server = Server::logged_in();
    let (code, report) = migrate(&server, &old, "--yes --overwrite");
    let gaps = report["gaps"].as_array().expect("a list").iter().filter_map(Value::as_str);
    let gaps: Vec<&str> = gaps.collect();
    assert_eq!((code, gaps.len()), (0, 3), "{report}");
    assert!(gaps[0].starts_with("password of administrator nacos: "), "{gaps:?}");
    assert!(gaps[2].starts_with("permission public:*:* r of role r2: "), "{gaps:?}");
    assert_eq!(server.run_with("login nacos", "nacos\n").0, 4, "anybody can guess it");
    assert_eq!(server.run_with("login orders", PASSWORD).0, 0);
}

#[test]
fn role_of_a_deleted_user_is_not_given_to_a_namesake() {
    let old = OldServer::start(Version::V2, Size { configs: 1, services: 1 });
    old.set(Faults { has_deleted_user: true, ..Faults::default() });
    let server = Server::logged_in();
    assert_eq!(server.run_with("user put orders", "own secret\n").0, 0);
    let (code, report) = migrate(&server, &old, "--yes --overwrite");
    let gap = report["gaps"][0].as_str().expect("a text");
    assert!(code == 0 && gap.starts_with("role r2 of user orders: "), "{report}");
    assert_eq!(server.json("role list")["count"], 1, "only the role of administrators");
}

#[test]
fn namespaces_that_were_never_created_are_found() {
    let old = OldServer::start(Version::V2, Size { configs: 2, services: 0 });
    old.set(Faults { has_unlisted_namespace: true, ..Faults::default() });
    let server = Server::logged_in();
    let (code, report) = migrate(&server, &old, "--yes --overwrite");
    assert_eq!(code, 0, "{report}");
    assert_eq!(server.json("config get app0.yaml -n ghost -g G")["content"], "a: app0.yaml");
    let line = format!("migrate status nacos://nacos@{}", old.address);
    let (code, output, errors) = server.run_with(&line, PASSWORD);
    assert_eq!(code, 0, "{errors}");
    let (listener, service) = ("10.8.0.1\t0\n", "ghost/DEFAULT_GROUP@@s1\t1\n");
    assert!(output.contains(listener) && output.contains(service), "{output}");
}

#[test]
fn cluster_is_refused_as_its_own_source() {
    let server = Server::logged_in();
    let line = format!("migrate nacos://{} --yes", server.address("nacos"));
    let (code, _, errors) = server.run_with(&line, "");
    assert!(code == 2 && errors.contains("are the same cluster"), "{errors}");
}

#[test]
fn migration_without_confirmation_changes_nothing() {
    let old = OldServer::start(Version::V2, Size { configs: 2, services: 1 });
    let server = Server::logged_in();
    let line = format!("migrate nacos://nacos@{}", old.address);
    let (code, output, errors) = server.run_with(&line, PASSWORD);
    assert_eq!(code, 2, "{errors}");
    assert!(output.contains("configs\t2\t2\t0\t0\n"), "{output}");
    assert!(errors.contains("copy     config ns1/G/app0.yaml\n"), "{errors}");
    assert_eq!(server.json("config list -n ns1")["count"], 0);
    assert_eq!(server.run_with(&line, "wrong").0, 4);
    let answered = old.requests.load(Ordering::Relaxed);
    let (code, _, errors) = server.run_with(&line.replace("nacos://", "http://"), PASSWORD);
    assert_eq!((code, old.requests.load(Ordering::Relaxed)), (2, answered), "{errors}");
}

#[test]
fn applications_are_listed_in_the_order_of_their_calls() {
    let server = Server::logged_in();
    for version in [Version::V2, Version::V3] {
        let old = OldServer::start(version, Size { configs: 1, services: 4 });
        let line = format!("migrate status nacos://nacos@{}", old.address);
        let (code, output, errors) = server.run_with(&line, PASSWORD);
        assert_eq!(code, 0, "{errors}");
        assert_eq!(output, "STEP\tMOVE TOGETHER\tINSTANCES\n1\tshop\t0\n2\ts1\t1\n3\ts3\t1\n");
    }
}

#[test]
fn real_registration_replaces_copied_instance() {
    let old = OldServer::start(Version::V3, Size { configs: 1, services: 2 });
    let server = Server::logged_in();
    let line = format!("migrate nacos://nacos@{} --yes --overwrite --follow", old.address);
    let follow = server.spawn_command(&line).with_input(PASSWORD);
    let copy =
        std::iter::repeat_with(|| server.run_with("instance get s1 10.1.0.1:8080 -o json", ""));
    let (_, copy, _) = copy.into_iter().find(|(code, _, _)| *code == 0).expect("it appears");
    assert!(copy.contains(&format!(r#""trine.copied-from": "nacos://{}""#, old.address)), "{copy}");
    // The application now registers its instance at Trine itself, while the old server still lists
    // it.
    let (code, _, errors) = server.run_with("instance put s1 10.1.0.1:8080 --once -m own=yes", "");
    assert_eq!(code, 0, "{errors}");
    let (code, _, errors) = follow.finish();
    assert_eq!(code, 0, "{errors}");
    assert!(errors.contains("Z all instances have moved. "), "{errors}");
    let own = server.json("instance get s1 10.1.0.1:8080");
    assert_eq!(own["metadata"], serde_json::json!({"own": "yes"}));
}

#[test]
fn restart_of_old_server_ends_no_copy() {
    let old = OldServer::start(Version::V2, Size { configs: 1, services: 2 });
    let server = Server::logged_in();
    let line = format!("migrate nacos://nacos@{} --yes --overwrite --follow", old.address);
    let mut follow = server.spawn_command(&line).with_input(PASSWORD);
    let mut lines = std::iter::repeat_with(|| follow.error_line());
    assert!(lines.any(|line| line.ends_with("Z 1 instances are copied")));
    old.set(Faults { has_forgotten_services: true, ..Faults::default() });
    assert!(lines.any(|line| line.contains("It may have restarted, so they are kept")));
    assert_eq!(server.run_with("instance get s1 10.1.0.1:8080", "").0, 0);
    assert_eq!(follow.exit_code(), None, "it goes on");
}

fn ends_only_the_copy_of_a_removed_service(version: Version) {
    let old = OldServer::start(version, Size { configs: 1, services: 10 });
    let server = Server::logged_in();
    let line = format!("migrate nacos://nacos@{} --yes --overwrite --follow", old.address);
    let mut follow = server.spawn_command(&line).with_input(PASSWORD);
    let lines = std::iter::repeat_with(|| follow.error_line());
    let mut counts = lines.filter(|line| line.ends_with(" instances are copied"));
    assert!(counts.next().expect("endless").contains("Z 5 instances"));
    old.set(Faults { skipped_service: Some(1), removed_service: Some(3), ..Faults::default() });
    let count = counts.next().expect("endless");
    assert!(count.contains("Z 4 instances"), "{count}");
    assert_eq!(server.run_with("instance get s1 10.1.0.1:8080", "").0, 0);
    assert_eq!(server.run_with("instance get s3 10.1.0.3:8080", "").0, 3);
}

#[test]
fn service_that_version_2_does_not_list_keeps_its_copies() {
    ends_only_the_copy_of_a_removed_service(Version::V2);
}

#[test]
fn service_that_version_3_does_not_list_keeps_its_copies() {
    ends_only_the_copy_of_a_removed_service(Version::V3);
}

/// Runs the commands of the manual against a replayed Nacos server that no application uses any
/// more.
#[test]
fn commands_of_the_manual_succeed() {
    let old = OldServer::start(Version::V2, Size { configs: 2, services: 1 });
    let server = Server::logged_in();
    let dump = concat!(env!("CARGO_MANIFEST_DIR"), "/../migrate/tests/nacos-2.5.sql");
    let manual = include_str!("../../../../../docs/operate/migrate.md");
    let commands = manual.lines().filter(|line| {
        ["trine migrate", "trine config"].iter().any(|start| line.starts_with(start))
    });
    let mut count = 0;
    for command in commands {
        let command = command.split("  #").next().expect("never empty");
        let needs_consent =
            command.starts_with("trine migrate n") && !command.contains("--dry-run");
        let consent = if needs_consent { " --yes" } else { "" };
        let line = command
            .trim_start_matches("trine ")
            .replace("10.0.0.1:8848", &old.address.to_string())
            .replace("nacos.sql", dump);
        let (code, _, errors) = server.run_with(&format!("{line}{consent}"), PASSWORD);
        assert_eq!(code, 0, "{command}: {errors}");
        count += 1;
    }
    assert!(count >= 6, "the manual has commands");
}
