//! Lists as the members of a team see them.

use crate::harness::Server;

const PASSWORD: &str = "a-long-password\n";

fn run_with(server: &Server, line: &str, input: &str) -> String {
    let (code, _, errors) = server.run_with(line, input);
    assert_eq!(code, 0, "{line}: {errors}");
    errors
}

/// Full names of the listed configs or services.
fn names(server: &Server, line: &str, name: &str) -> Vec<String> {
    let list = server.json(line);
    let items = list["items"].as_array().expect("a list");
    assert_eq!(list["count"], items.len(), "the count reveals nothing else");
    let parts = ["namespace", "group", name];
    items.iter().map(|item| parts.map(|it| item[it].as_str().expect("a name")).join("/")).collect()
}

#[test]
fn user_of_one_group_lists_and_restores_only_that_group() {
    let server = Server::logged_in();
    server.run("ns put dev");
    server.run("ns put prod");
    for scope in ["-n prod -g ORDER", "-n prod -g PAY", "-n dev -g ORDER"] {
        for name in ["kept", "gone"] {
            run_with(&server, &format!("config put {name} - {scope}"), "a=1");
        }
        server.run(&format!("config delete gone {scope}"));
        server.run(&format!("service put web {scope}"));
    }
    assert_eq!(names(&server, "service list -A", "name").len(), 3);
    let deleted = || names(&server, "config deleted -n prod", "data_id");
    assert_eq!(deleted(), ["prod/PAY/gone", "prod/ORDER/gone"]);
    run_with(&server, "user put ann", PASSWORD);
    server.run("role grant orders ann");
    server.run("permission grant orders prod:ORDER:* rw");

    run_with(&server, "login ann", PASSWORD);
    assert_eq!(names(&server, "config list -n prod", "data_id"), ["prod/ORDER/kept"]);
    assert_eq!(names(&server, "service list -A", "name"), ["prod/ORDER/web"]);
    assert_eq!(deleted(), ["prod/ORDER/gone"]);
    server.run("config rollback gone -n prod -g ORDER");
    assert!(deleted().is_empty());
    server.run("config export own.zip -n prod");
    for line in ["config list -n dev", "config list -n prod -g PAY", "config deleted -n pro"] {
        assert!(server.run_with(line, "").2.contains("error[forbidden]"), "{line}");
    }

    server.log_in();
    server.run("config import own.zip");
    assert_eq!(
        names(&server, "config list", "data_id"),
        ["public/ORDER/gone", "public/ORDER/kept"]
    );
    server.run("config purge gone -n prod -g PAY");
    assert!(deleted().is_empty());
    let said = run_with(&server, "permission revoke orders prod:ORDER:* rw", "");
    assert!(said.contains("everyone with the role orders: ann"), "{said}");
}

#[test]
fn revert_of_a_change_of_own_keys_points_to_their_command() {
    let server = Server::logged_in();
    run_with(&server, "config put app -", "a=1");
    server.run("config own-keys app --add a --add b");
    server.run("config own-keys app --remove a");
    assert_eq!(server.json("config own-keys app"), serde_json::json!(["b"]));
    let changes = server.json("config changes --since 10m");
    let revert = format!("config revert {}", changes["items"][0]["revision"]);
    assert!(server.fails(5, &revert).contains("trine config own-keys"));
}

#[test]
fn rollback_of_a_deletion_restores_the_own_keys() {
    let server = Server::logged_in();
    run_with(&server, "config put app -", "a=1");
    server.run("config own-keys app --add a");
    server.run("config delete app");
    server.run("config rollback app");
    assert_eq!(server.json("config own-keys app"), serde_json::json!(["a"]));

    let unmarked = server.json("config put db --content url=1")["revision"].clone();
    server.run("config put db --content url=2");
    server.run("config own-keys db --add url");
    server.run("config delete db");
    server.run(&format!("config rollback db --to {unmarked}"));
    assert_eq!(server.json("config own-keys db"), serde_json::json!(["url"]));
}

#[test]
fn search_in_lists_ignores_case() {
    let server = Server::logged_in();
    for name in ["Orders", "stock"] {
        server.run(&format!("service put {name}"));
        server.run(&format!("config put {name} --content a"));
        run_with(&server, &format!("user put {name}"), PASSWORD);
    }
    for (list, name) in [("service", "name"), ("config", "data_id"), ("user", "name")] {
        let found = server.json(&format!("{list} list --contains oRD"));
        assert_eq!((&found["count"], &found["items"][0][name]), (&1.into(), &"Orders".into()));
    }
}

#[test]
fn service_with_only_disabled_instances_is_not_serving() {
    let server = Server::logged_in();
    server.run("service put empty");
    for service in ["off", "on"] {
        server.run(&format!("instance put {service} 127.0.0.2:80 --once"));
    }
    server.run("instance disable off 127.0.0.2:80");
    let list = server.json("service list --state not-serving");
    assert_eq!((&list["count"], &list["states"]["not_serving"]), (&1.into(), &1.into()));
    let table = server.run("service list");
    assert!(table.contains("off\t1\t1\t0\t") && table.contains("on\t1\t1\t1\t"), "{table}");
}
