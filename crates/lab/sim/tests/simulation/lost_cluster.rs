//! Running applications keep their configs and lists when all nodes lose their disks.

use crate::{
    common::publisher,
    three_nodes::{call, cluster, secs},
};
use base::Engine;
use http::{Method, Request, StatusCode};
use sim::{ConfigWorkload, Fault, World, WorldSettings};

const CONFIG: &str = "/v1/configs/app";

fn lose_all_disks(world: &mut World) {
    for machine in 0..3 {
        world.stay_down(machine);
        world.replace_disk(machine);
    }
    world.run(secs(5));
}

fn start(world: &mut World, machines: &[usize]) {
    for machine in machines {
        world.power_on(*machine);
    }
    assert!(world.run_until(secs(30), |world| machines.iter().all(|it| world.serves(*it))));
}

fn restart_all(world: &mut World) {
    for machine in 0..3 {
        world.stay_down(machine);
        world.plan_on(machine, world.now(), Fault::Stop);
    }
    world.run(secs(5));
    start(world, &[0, 1, 2]);
}

/// Whether a long poll with the md5 of this content reports a change, both with and without
/// waiting.
fn poll(world: &mut World, content: &str) -> [bool; 2] {
    ["false", "true"].map(|no_hangup| {
        let request = Request::post("/nacos/v1/cs/configs/listener")
            .header("content-type", "application/x-www-form-urlencoded")
            .header("long-pulling-timeout", "10000")
            .header("long-pulling-timeout-no-hangup", no_hangup);
        let body =
            format!("Listening-Configs=app%02DEFAULT_GROUP%02{}%01", config::md5_hex(content));
        let reply = world.send_request(1, request, body.into(), secs(20)).expect("a reply");
        assert_eq!(reply.status, StatusCode::OK, "{}", reply.text);
        !reply.text.is_empty()
    })
}

fn is_warned(world: &mut World) -> bool {
    let warnings = call(world, 0, Method::GET, "/v1/warnings", "");
    let mut items = warnings["items"].as_array().expect("a list").iter();
    items.any(|it| it["kind"] == "configs-unknown" && it["text"].to_string().contains("/app"))
}

/// A new cluster, and a gRPC listener that has `old` from the lost one.
fn emptied_cluster() -> (World, usize) {
    let mut world = cluster(1, WorldSettings::default());
    call(&mut world, 0, Method::PUT, CONFIG, "old");
    let workload =
        ConfigWorkload { keys: vec!["app".to_owned()], only_publishes: false, ..publisher(0, 0) };
    let client = world.add_config_client_of(vec![2], workload);
    world.run(secs(10));
    lose_all_disks(&mut world);
    start(&mut world, &[0, 1, 2]);
    world.run(secs(20));
    assert_eq!(world.held_config(client, "app"), Some(&*config::md5_hex("old")));
    assert!(is_warned(&mut world));
    (world, client)
}

#[test]
fn unknown_config_is_kept_until_it_is_published() {
    let (mut world, client) = emptied_cluster();
    assert_eq!(poll(&mut world, "old"), [false; 2]);
    call(&mut world, 0, Method::PUT, CONFIG, "new");
    world.run(secs(1));
    assert_eq!(world.held_config(client, "app"), Some(&*config::md5_hex("new")));
    assert!(!is_warned(&mut world));
}

#[test]
fn unknown_config_is_kept_until_it_is_deleted() {
    let (mut world, client) = emptied_cluster();
    let paths = ["/v1/configs/app?watch=true", "/v1/events?topics=config:public/DEFAULT_GROUP/app"];
    let watches =
        paths.map(|path| world.open_watch(1, Request::get(path).header("last-event-id", "1")));
    let report_absence = |world: &mut World| {
        world.run(secs(2));
        watches.map(|watch| world.read_watch(watch).contains("absent"))
    };
    assert_eq!(report_absence(&mut world), [false; 2]);
    call(&mut world, 0, Method::DELETE, "/nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId=app", "");
    assert_eq!(report_absence(&mut world), [true; 2]);
    assert_eq!(world.held_config(client, "app"), Some(""));
    assert!(!is_warned(&mut world));
}

#[test]
fn deletion_is_delivered_after_purge_and_restore() {
    let mut world = cluster(2, WorldSettings::default());
    call(&mut world, 0, Method::PUT, CONFIG, "old");
    call(&mut world, 0, Method::DELETE, CONFIG, "");
    call(&mut world, 0, Method::DELETE, "/v1/configs/app/history", "");
    let backup = world.download(0, "/v1/backup", secs(6)).expect("a backup");
    restore(&mut world, &backup);
    assert_eq!(poll(&mut world, "old"), [true; 2]);
}

fn restore(world: &mut World, backup: &[u8]) {
    lose_all_disks(world);
    world.restore_backup(0, backup).expect("a valid backup");
    // The wait for providers must count from the start, not from the restore.
    world.run(secs(60));
    start(world, &[0]);
    start(world, &[1, 2]);
}

#[test]
fn restored_cluster_withholds_empty_lists_once() {
    for engine in [Engine::Raft, Engine::Paxos, Engine::Zab] {
        let mut world = cluster(3, WorldSettings { engine, ..WorldSettings::default() });
        let register = |world: &mut World, service: &str, port: u16| {
            let path =
                format!("/nacos/v1/ns/instance?serviceName={service}&ip=10.9.0.1&port={port}");
            world.request(0, Method::POST, &path, secs(5)).expect("a reply");
        };
        let callers = [0, 2].map(|machine| world.add_manual_client(vec![machine], &[]));
        for service in ["slow", "dead"] {
            register(&mut world, service, 1);
            for caller in callers {
                world.subscribe(caller, service);
            }
        }
        world.run(secs(5));
        let have = |world: &World, service, addresses: &[&str]| {
            callers.iter().all(|it| world.received_list(*it, service).iter().eq(addresses))
        };
        let backup = world.download(0, "/v1/backup", secs(6)).expect("a backup");
        restore(&mut world, &backup);
        assert_eq!(world.listed(1, "slow"), None, "{engine:?}");
        let watch = world.open_watch(1, Request::get("/v1/services/dead?watch=true"));
        assert!(!world.run_until(secs(30), |world| !have(world, "slow", &["10.9.0.1:1"])));
        assert!(!world.read_watch(watch).contains("event: service"));

        register(&mut world, "slow", 2);
        assert!(world.run_until(secs(2), |world| have(world, "slow", &["10.9.0.1:2"])));
        assert!(world.run_until(secs(18), |world| have(world, "dead", &[])));
        assert!(world.read_watch(watch).contains("event: service"));
        restart_all(&mut world);
        assert_eq!(world.listed(0, "dead"), Some([].into()));
    }
}
