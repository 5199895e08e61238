//! Scenarios in which every node once gave an answer, but a wrong one.

use crate::{
    common::assert_sound,
    three_nodes::{call, cluster, secs},
};
use base::Duration;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use sim::{CLOSED_PORT, Fault, World, WorldSettings};

fn restart(world: &mut World, machines: &[usize], down: Duration) {
    for &machine in machines {
        world.stay_down(machine);
        world.plan_on(machine, world.now(), Fault::Kill);
    }
    world.run(down);
    machines.iter().for_each(|machine| world.power_on(*machine));
}

/// Bug: health statuses that arrived before their node was known to be alive did not reach the
/// published list.
#[test]
fn restarted_node_lists_checked_health() {
    for seed in testkit::seeds(0..3) {
        let mut world = cluster(seed, WorldSettings::default());
        for number in 0..13 {
            let port = if number == 0 { 80 } else { CLOSED_PORT };
            let instance =
                json!({"ip": format!("10.3.0.{number}"), "port": port, "ephemeral": false});
            call(&mut world, 0, Method::POST, "/v1/services/db/instances", &instance.to_string());
        }
        world.run(secs(20));
        let follower = (0..3).find(|machine| !world.is_leader(*machine)).expect("a follower");
        restart(&mut world, &[follower], secs(20));
        world.run(secs(4));
        // Digests are 2 s apart, and rarely only the third one matches.
        assert!(world.run_until(secs(1), World::is_ready), "seed {seed}");
        for machine in 0..3 {
            let service = call(&mut world, machine, Method::GET, "/v1/services/db", "");
            let instances = service["instances"].as_array().expect("a list").iter();
            let healthy = instances.filter(|instance| instance["healthy"] == true).count();
            assert_eq!(healthy, 1, "seed {seed}, m{machine}");
        }
        assert_sound(&world, &format!("seed {seed}"));
    }
}

/// All machines restart with each other's IP, and their names follow a little later. Bug: links
/// that had reached the wrong member stayed, and a name that had led to the node itself was never
/// dialed again.
#[test]
fn members_find_each_other_after_names_follow() {
    for (seed, reached) in [(1, [1, 2, 0]), (2, [2, 0, 1]), (3, [1, 0, 2])] {
        let mut world = cluster(seed, WorldSettings::default());
        world.run(secs(2));
        restart(&mut world, &[0, 1, 2], secs(1));
        (0..3).for_each(|named| world.resolve_to(named, reached[named]));
        world.run(secs(2));
        (0..3).for_each(|named| world.resolve_to(named, named));
        world.run(secs(6));
        for machine in 0..3 {
            let reply = world.publish(machine, "app", "x", secs(1));
            assert!(reply.is_some_and(|it| it.status == StatusCode::OK), "{reached:?}, m{machine}");
        }
        assert_sound(&world, &format!("{reached:?}"));
    }
}

/// Bug: a follower merged a partial update into its own outdated view, and so undid the update
/// before it.
#[test]
fn partial_update_at_follower_keeps_earlier_update() {
    let latency = (Duration::from_millis(30), Duration::from_millis(30));
    let mut world = cluster(1, WorldSettings { latency, ..WorldSettings::default() });
    let leader = world.leader().expect("a leader");
    let (follower, path) = ((leader + 1) % 3, "/v1/services/db");
    call(&mut world, leader, Method::PUT, path, "");
    world.run(secs(1));
    call(&mut world, leader, Method::PUT, path, r#"{"protect_threshold": 0.5}"#);
    for changed in [true, false] {
        let written = call(&mut world, follower, Method::PUT, path, r#"{"metadata": {"a": "b"}}"#);
        assert_eq!(written["changed"], changed);
    }
    let service = call(&mut world, follower, Method::GET, path, "");
    assert_eq!(service["protect_threshold"], 0.5);
    assert_eq!(service["metadata"], json!({"a": "b"}));
}

#[test]
fn write_reports_its_own_log_index() {
    let mut world = cluster(1, WorldSettings::default());
    for machine in 0..3 {
        let content = format!("m{machine}");
        let reply = world.request_json(machine, Method::PUT, "/v1/configs/app", &content, secs(5));
        let reply = reply.expect("a reply");
        let written: Value = serde_json::from_str(&reply.text).expect("JSON");
        assert_eq!(reply.index, Some(written["revision"].as_u64().expect("a revision")));
        // This route confirms its views with the leader before it writes.
        let path = format!("/v1/namespaces/{content}");
        let created = world.request(machine, Method::PUT, &path, secs(5)).expect("a reply");
        assert!(created.index > reply.index, "{created:?}");
    }
}

#[test]
fn partial_update_of_namespace_keeps_the_rest() {
    let (mut world, path) = (cluster(1, WorldSettings::default()), "/v1/namespaces/team");
    call(&mut world, 0, Method::PUT, path, r#"{"description":"for tests"}"#);
    call(&mut world, 1, Method::PUT, path, r#"{"name":"Team"}"#);
    let team = call(&mut world, 2, Method::GET, path, "");
    assert_eq!((&team["name"], &team["description"]), (&"Team".into(), &"for tests".into()));
}

#[test]
fn gray_version_is_content_of_its_namespace() {
    let mut world = cluster(1, WorldSettings::default());
    let gray = "/nacos/v1/cs/configs?tenant=team&dataId=app&group=G&tag=blue&content=x";
    call(&mut world, 0, Method::POST, gray, "");
    assert_eq!(call(&mut world, 1, Method::GET, "/v1/namespaces", "")["count"], 2);
}

#[test]
fn removed_namespace_with_content_stays_listed() {
    let mut world = cluster(1, WorldSettings::default());
    let (path, config) = ("/v1/namespaces/team", "/v1/configs/app?namespace=team");
    call(&mut world, 0, Method::PUT, path, "");
    call(&mut world, 0, Method::PUT, config, "x");
    let refused = world.request(1, Method::DELETE, path, secs(5)).expect("a reply");
    assert_eq!(refused.status, StatusCode::CONFLICT, "{}", refused.text);
    call(&mut world, 1, Method::DELETE, &format!("{path}?force=true"), "");
    assert_eq!(call(&mut world, 2, Method::GET, path, "")["implicit"], true);
    let of_nacos = call(&mut world, 2, Method::GET, "/nacos/v1/console/namespaces", "");
    assert_eq!(of_nacos["data"][1]["namespace"], "team");
    call(&mut world, 0, Method::DELETE, config, "");
    assert_eq!(call(&mut world, 2, Method::GET, "/v1/namespaces", "")["count"], 1);
}

/// Bug: a publish through the Nacos API erased the application and the tags unless it repeated
/// them.
#[test]
fn nacos_publish_keeps_absent_application_and_tags() {
    let mut world = cluster(1, WorldSettings::default());
    let mut post = |path: &str, body: &str| {
        call(&mut world, 0, Method::POST, path, body);
        let show = "/nacos/v1/cs/configs?show=all&dataId=a&group=G";
        let config = call(&mut world, 1, Method::GET, show, "");
        ["content", "appName", "configTags", "desc"].map(|field| config[field].clone())
    };
    for (path, tags) in [
        ("/nacos/v1/cs/configs?dataId=a&group=G", "config_tags"),
        ("/nacos/v2/cs/config?dataId=a&group=G", "configTags"),
        ("/nacos/v3/admin/cs/config?dataId=a&groupName=G", "configTags"),
        ("/nacos/v3/console/cs/config?dataId=a&groupName=G&changeMessage=why", "configTags"),
    ] {
        let all = format!("content=1&appName=shop&{tags}=t&desc=d");
        assert_eq!(post(path, &all), ["1", "shop", "t", "d"], "{path}");
        assert_eq!(post(path, "content=2"), ["2", "shop", "t", ""], "{path}");
        assert_eq!(post(path, "content=3&appName="), ["3", "", "t", ""], "{path}");
        assert_eq!(post(path, &format!("content=4&{tags}=")), ["4", "", "", ""], "{path}");
    }
}

#[test]
fn config_named_like_a_directory_can_only_be_removed() {
    let mut world = cluster(1, WorldSettings::default());
    for (method, path, status) in [
        (Method::POST, "/nacos/v1/cs/configs?dataId=..&group=G&content=x", 400),
        (Method::POST, "/nacos/v1/cs/configs?dataId=a&group=.&content=x&tag=blue", 400),
        (Method::PUT, "/v1/configs/a?group=..", 400),
        (Method::POST, "/nacos/v1/cs/configs?dataId=a..b&group=G&content=x", 200),
        (Method::DELETE, "/nacos/v1/cs/configs?dataId=..&group=G", 200),
    ] {
        let reply = world.request_json(0, method, path, "x", secs(5)).expect("a reply");
        assert_eq!(reply.status, status, "{path}: {}", reply.text);
    }
}
