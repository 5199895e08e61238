//! A mistyped namespace or type of resource changes nothing.

use crate::harness::{Home, Server};

const INVALID: i32 = 2;
const NOT_FOUND: i32 = 3;

#[test]
fn write_to_unknown_namespace_is_refused_with_the_nearest() {
    let server = Server::logged_in();
    server.run("ns put prod");
    server.run("ns put 7f3a --name Staging");
    server.home.write("app", "a");
    server.home.write("plan", r#"[{"namespace": "prdo", "data_id": "app", "content": "a"}]"#);
    for line in [
        "config put app app -n prdo",
        "config apply app -n prdo",
        "config apply --plan plan",
        "config plan app -n prdo",
        "config gray put app app --tag blue -n prdo",
        "config rollout start app app -n prdo",
        "config promote app --from public --to prdo",
        "config export app -n prdo",
        "config import app -n prdo",
        "service put web -n prdo",
        "config search a -n prdo",
        "instance put web 127.0.0.1:81 --once -n prdo",
    ] {
        let errors = server.fails(NOT_FOUND, line);
        assert!(errors.contains("did you mean `prod`?"), "{line}: {errors}");
    }
    assert!(server.fails(NOT_FOUND, "service put web -n staging").contains("mean `7f3a`?"));
    assert!(!server.fails(NOT_FOUND, "service put web -n other").contains("did you mean"));
    assert_eq!(std::fs::read(server.home.path("app")).expect("a file"), b"a");
    assert_eq!(server.json("ns list")["count"], 3);
}

#[test]
fn namespace_with_contents_needs_no_creation() {
    let server = Server::start(&Home::new(), "server --memory --auth off --listen-api 127.0.0.1:0");
    let form = "tenant=team&dataId=app&group=DEFAULT_GROUP&content=a";
    assert_eq!(server.request("POST", "/nacos/v1/cs/configs", form).body, "true");
    server.run("config put app -n team --content b");
    server.run("config delete app -n team");
    server.run("config rollback app -n team");
    assert_eq!(server.run("config get app -n team"), "b");
}

#[test]
fn permission_of_unknown_type_is_refused() {
    let server = Server::logged_in();
    server.run("role grant ops nacos");
    let unknown = "confg/* config/* prod:*:confg/* prod:config/* prod:*:config prod:*:app.yaml \
                   locks/a backups approve/prod:*:naming/* direct/prod \
                   prod:*:confg* prod:G:confg*/a approve/prod:*:nam*";
    for resource in unknown.split_whitespace() {
        let errors = server.fails(INVALID, &format!("permission grant ops {resource} w"));
        assert!(errors.contains("names no type of resource"), "{errors}");
    }
    let known = "* prod:* :*:* prod:*:config/* prod:a:b:naming/c/d *:config/a prod:G:*/a grpc/lock \
                 lock/a cache/a:* backup approve/prod:*:* direct/prod:G:config/a \
                 prod* prod:G* prod:*:conf* prod:*:naming*";
    for resource in known.split_whitespace() {
        server.run(&format!("permission grant ops {resource} w"));
    }
    assert_eq!(server.run("permission list --contains ops").lines().skip(1).count(), 17);
}
