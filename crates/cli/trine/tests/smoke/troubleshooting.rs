//! `trine config rollback`, and explanations of services and missing configs.

use crate::harness::{Home, Server, wait_until};

#[test]
fn history_of_unknown_config_is_not_found() {
    let server = Server::logged_in();
    assert!(server.fails(3, "config history app").contains("no history"));
    let revision = server.json("config put app --content one")["revision"].clone();
    server.run(&format!("config history app --before {revision}"));
}

#[test]
fn rollback_skips_gray_versions_and_equal_contents() {
    let server = Server::logged_in();
    server.fails(3, "config rollback app");
    let first = server.json("config put app --content one")["revision"].clone();
    server.fails(3, "config rollback app");
    server.run("config put app --content two --encrypted-data-key k2");
    server.run("config gray put app --tag blue --content gray --encrypted-data-key k");
    let gray = server.json("config history app")["changes"][0]["revision"].clone();
    server.run("config put app --content three --encrypted-data-key k3");
    server.run("config put app --content three --encrypted-data-key k3 --description later");
    server.run("config rollback app");
    let config = server.json("config get app");
    assert_eq!(
        ["content", "encrypted_data_key", "description"].map(|it| config[it].clone()),
        ["two", "k2", ""]
    );
    server.fails(2, &format!("config rollback app --to {gray}"));
    server.fails(3, "config rollback app --to 99999");
    for changed in [true, false] {
        assert_eq!(server.json(&format!("config rollback app --to {first}"))["changed"], changed);
    }
    server.run("config delete app");
    server.run("config rollback app");
    assert_eq!(server.run("config get app"), "one");
}

#[test]
fn rollback_restores_all_details_and_keeps_newer_marks() {
    let server = Server::logged_in();
    let shown = || {
        let config = server.json("config get app");
        ["content", "type", "description", "tags", "app", "own_keys"].map(|it| config[it].clone())
    };
    server.run("config put app --content a=1 --type properties --description d --tags t --app p");
    server.run("config own-keys app --add a");
    let mut good = shown();
    let revision = server.json("config get app")["revision"].clone();
    for rollback in
        ["config rollback app".to_owned(), format!("config rollback app --to {revision}")]
    {
        server.run("config delete app");
        server.run(&rollback);
        assert_eq!(shown(), good, "{rollback}");
    }
    server.run("config put app --content a=1 --description other");
    server.run(&format!("config rollback app --to {revision}"));
    assert_eq!(shown(), good);
    server.run("config put app --content b=2 --type text --description e --tags u --app q");
    server.run("config own-keys app --remove a --add b");
    server.run("config rollback app");
    good[5] = serde_json::json!(["a", "b"]);
    assert_eq!(shown(), good);
}

#[test]
fn rollback_after_a_gray_change_keeps_the_good_content() {
    let server = Server::logged_in();
    let old = server.json("config put app --content old")["revision"].clone();
    server.run("config put app --content good");
    for change in [
        "rollout start app --content bad --no-wait",
        "rollout stop app",
        "gray put app --ips 10.0.0.7 --content bad",
    ] {
        server.run(&format!("config {change}"));
        assert!(server.fails(5, "config rollback app").contains("--to"), "{change}");
    }
    server.run("config gray publish app");
    server.run("config rollback app");
    assert_eq!(server.run("config get app"), "good");
    server.run("config rollout start app --content bad --no-wait");
    server.run(&format!("config rollback app --to {old}"));
    assert_eq!(server.run("config get app"), "old");
}

#[test]
fn missing_config_names_listeners_and_similar_configs() {
    let server = Server::start(&Home::new(), "server --memory --auth off --listen-api 127.0.0.1:0");
    server.run("ns put test");
    for config in ["app.yml", "app.yaml -g shop", "app.yaml -n test", "db.yaml"] {
        server.run(&format!("config put {config} --content a"));
    }
    let mut listener = server.connect();
    let form = "Listening-Configs=app.yaml%02DEFAULT_GROUP%02%01";
    listener
        .send("POST", "/nacos/v1/cs/configs/listener", "long-pulling-timeout: 60000\r\n", form)
        .expect("sent");
    let explain = || server.run("explain config app.yaml");
    wait_until("the listener is named", || explain().contains("wait for it: 127.0.0.1"));
    let similar =
        "names: public/shop/app.yaml, test/DEFAULT_GROUP/app.yaml, public/DEFAULT_GROUP/app.yml.\n";
    assert!(explain().ends_with(similar), "{}", explain());
    assert_eq!(server.json("explain config app.yaml")["similar"][2]["name"], "app.yml");
    assert!(!server.run("explain config app.yml").contains("Similar"));
}

#[test]
fn error_about_a_missing_name_suggests_similar_ones() {
    let server = Server::start(&Home::new(), "server --memory --auth off --listen-api 127.0.0.1:0");
    for line in ["service put orders", "service put stock -g shop", "service put stocks"] {
        server.run(line);
    }
    server.run("config put app.yml --content a");
    for (line, meant) in [
        ("instance list order", "`orders`"),
        ("instance providers order", "`orders`"),
        ("instance get order 127.0.0.1:1", "`orders`"),
        ("drain order 127.0.0.1:1", "`orders`"),
        ("service get stock", "`stock --group shop` or `stocks`"),
        ("config get app.yaml", "`app.yml`"),
        ("config history app.yaml", "`app.yml`"),
    ] {
        let error = server.fails(3, line);
        assert!(error.contains(&format!("did you mean {meant}?")), "{line}: {error}");
    }
    for line in
        ["instance list web", "instance get stocks 127.0.0.1:1", "service get order -o json"]
    {
        let error = server.fails(3, line);
        assert!(!error.contains("did you mean"), "{line}: {error}");
    }
}

#[test]
fn explained_service_names_instances_without_traffic() {
    let server = Server::logged_in();
    for instance in ["127.0.0.1:1", "127.0.0.1:2", "[::1]:3 --weight 0 --cluster east"] {
        server.run(&format!("instance put orders {instance} --once"));
    }
    server.run("instance disable orders 127.0.0.1:2");
    let _subscriber = server.spawn_command("service watch orders");
    let explain = || server.run("explain service orders");
    wait_until("the subscriber is named", || explain().contains("Subscribers (1): 127.0.0.1"));
    let text = explain();
    for part in ["is disabled", "weight is 0", "has 1 of 3 instances"] {
        assert!(text.contains(part), "{text}");
    }
    let missing = server.json("explain service Order");
    assert_eq!(missing["exists"], false);
    assert_eq!(missing["similar"][0]["name"], "orders");
}
