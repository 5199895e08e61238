//! Configs do not go back when all nodes stop, and one of them starts without a quorum.

use crate::{
    common::{assert_sound, publisher},
    three_nodes::{call, cluster, leader_first, secs},
};
use base::{Duration, Engine};
use http::{Method, Request, StatusCode};
use sim::{ConfigWorkload, Fault, World, WorldSettings};
use storage::Survivors;

const CONFIG: &str = "/v1/configs/app";
const POWER_LOSS: Fault = Fault::PowerLoss(Survivors::None);

/// Returns the md5 of the content.
fn publish(world: &mut World, machine: usize, content: &str) -> String {
    call(world, machine, Method::PUT, CONFIG, content);
    let config = call(world, machine, Method::GET, CONFIG, "");
    config["md5"].as_str().expect("an md5").to_owned()
}

fn read(world: &mut World, machine: usize) -> String {
    world.read_config(machine, "app", secs(5)).expect("a reply").text
}

fn stop(world: &mut World, machines: &[usize], fault: Fault) {
    for machine in machines {
        world.stay_down(*machine);
        world.plan_on(*machine, world.now(), fault);
    }
    world.run(secs(5));
}

fn start(world: &mut World, machine: usize) {
    world.power_on(machine);
    assert!(world.run_until(secs(30), |world| world.serves(machine)));
}

/// Asserts for each engine that each node alone serves the last write before `stop_all`.
fn assert_last_write_is_served(stop_all: impl Fn(&mut World)) {
    for engine in [Engine::Raft, Engine::Paxos, Engine::Zab] {
        let mut world = cluster(1, WorldSettings { engine, ..WorldSettings::default() });
        world.run(secs(10));
        publish(&mut world, 0, "old");
        publish(&mut world, 0, "new");
        for machine in 0..3 {
            assert_eq!(read(&mut world, machine), "new");
        }
        stop_all(&mut world);
        for machine in 0..3 {
            start(&mut world, machine);
            assert_eq!(read(&mut world, machine), "new", "{engine:?}, m{machine}");
            stop(&mut world, &[machine], POWER_LOSS);
        }
    }
}

#[test]
fn power_loss_of_idle_cluster_keeps_last_write() {
    assert_last_write_is_served(|world| {
        world.run(Duration::from_millis(300));
        stop(world, &[0, 1, 2], POWER_LOSS);
    });
}

#[test]
fn clean_stop_right_after_write_keeps_it() {
    assert_last_write_is_served(|world| {
        // A transfer of the leadership would write the commit index, too.
        world.split(&[&[0], &[1], &[2]]);
        for machine in 0..3 {
            world.plan_on(machine, world.now(), Fault::Leave);
        }
        world.run(Duration::from_millis(30));
        stop(world, &[0, 1, 2], Fault::Stop);
    });
}

/// A cluster in which one node has `old`, and was down while the others committed `between` and
/// `new`.
struct Outage {
    world: World,
    behind: usize,
    others: [usize; 2],
    new_md5: String,
}

impl Outage {
    fn new() -> Self {
        let mut world = cluster(2, WorldSettings::default());
        let [leader, follower, behind] = leader_first(&world);
        publish(&mut world, leader, "old");
        call(&mut world, leader, Method::PUT, "/v1/configs/other", "x");
        world.run(secs(1));
        stop(&mut world, &[behind], Fault::Kill);
        publish(&mut world, leader, "between");
        let new_md5 = publish(&mut world, leader, "new");
        Self { world, behind, others: [leader, follower], new_md5 }
    }

    fn run_only_the_node_behind(&mut self) {
        stop(&mut self.world, &self.others, Fault::Kill);
        start(&mut self.world, self.behind);
        assert_eq!(read(&mut self.world, self.behind), "old");
    }

    fn restore_quorum(&mut self) {
        start(&mut self.world, self.others[0]);
        self.world.run(secs(5));
    }

    fn add_listener(&mut self, machines: Vec<usize>) -> usize {
        let keys = vec!["app".to_owned()];
        let workload = ConfigWorkload { keys, only_publishes: false, ..publisher(0, 0) };
        let client = self.world.add_config_client_of(machines, workload);
        self.world.run(secs(10));
        client
    }

    /// Whether a long poll with this md5 reports a change.
    fn poll(&mut self, md5: &str, is_held: bool) -> bool {
        let request = Request::post("/nacos/v1/cs/configs/listener")
            .header("content-type", "application/x-www-form-urlencoded")
            .header("long-pulling-timeout", "30000")
            .header("long-pulling-timeout-no-hangup", (!is_held).to_string());
        let body = format!("Listening-Configs=app%02DEFAULT_GROUP%02{md5}%01");
        let reply = self.world.send_request(self.behind, request, body.into(), secs(40));
        let reply = reply.expect("a reply");
        assert_eq!(reply.status, StatusCode::OK, "{}", reply.text);
        !reply.text.is_empty()
    }
}

#[test]
fn grpc_listener_keeps_newer_content() {
    let mut outage = Outage::new();
    let existing = outage.add_listener(vec![outage.others[1], outage.behind]);
    outage.run_only_the_node_behind();
    let added = outage.add_listener(vec![outage.behind]);
    assert_eq!(outage.world.machine_of_client(existing), outage.behind);
    assert_eq!(outage.world.held_config(existing, "app"), Some(&*outage.new_md5));
    assert_eq!(outage.world.held_config(added, "app"), None);

    outage.restore_quorum();
    assert_eq!(outage.world.held_config(added, "app"), Some(&*outage.new_md5));
    let newest = publish(&mut outage.world, outage.behind, "newest");
    outage.world.run(secs(1));
    assert_eq!(outage.world.held_config(existing, "app"), Some(&*newest));
}

#[test]
fn grpc_listener_gets_no_deleted_config_back() {
    let mut outage = Outage::new();
    let client = outage.add_listener(vec![outage.others[1], outage.behind]);
    call(&mut outage.world, outage.others[0], Method::DELETE, CONFIG, "");
    outage.world.run(secs(1));
    outage.run_only_the_node_behind();
    outage.world.run(secs(10));
    assert_eq!(outage.world.machine_of_client(client), outage.behind);
    assert_eq!(outage.world.held_config(client, "app"), Some(""));

    outage.restore_quorum();
    assert_eq!(outage.world.held_config(client, "app"), Some(""));
}

#[test]
fn long_poll_reports_no_change_before_catch_up() {
    let mut outage = Outage::new();
    outage.run_only_the_node_behind();
    let new_md5 = outage.new_md5.clone();
    for is_held in [false, true] {
        assert!(!outage.poll(&new_md5, is_held));
        assert!(!outage.poll("", is_held));
    }
    // The node applies `between` and `new` during this poll.
    outage.world.power_on(outage.others[0]);
    assert!(!outage.poll(&new_md5, true));
    assert_eq!(read(&mut outage.world, outage.behind), "new");
}

#[test]
fn partitioned_node_takes_no_listener_back() {
    let mut outage = Outage::new();
    start(&mut outage.world, outage.behind);
    outage.world.run(secs(5));
    outage.world.split(&[&[outage.behind], &outage.others]);
    let newest = publish(&mut outage.world, outage.others[0], "newest");
    for is_held in [false, true] {
        assert!(!outage.poll(&newest, is_held));
        assert!(!outage.poll("", is_held));
    }
}

#[test]
fn long_poll_of_outdated_client_ends_after_catch_up() {
    let mut outage = Outage::new();
    outage.run_only_the_node_behind();
    outage.world.power_on(outage.others[0]);
    assert!(outage.poll("outdated", true));
    assert!(outage.world.leader().is_some());
    assert_sound(&outage.world, "after the catch-up");
}

#[test]
fn resumed_watch_waits_for_catch_up() {
    let mut outage = Outage::new();
    let config = call(&mut outage.world, outage.others[0], Method::GET, CONFIG, "");
    outage.run_only_the_node_behind();
    let watch = |name| Request::get(format!("/v1/configs/{name}?watch=true"));
    let resumed = watch("app").header("last-event-id", config["revision"].to_string());
    let topic = Request::get("/v1/events?topics=config:public/DEFAULT_GROUP/app")
        .header("last-event-id", "1");
    let requests = [watch("app"), resumed, topic, watch("missing")];
    let watches = requests.map(|request| outage.world.open_watch(outage.behind, request));
    let receive = |world: &mut World| {
        let mut texts = watches.map(|_| String::new());
        for _ in 0..3 {
            world.run(secs(1));
            for (text, watch) in texts.iter_mut().zip(watches) {
                text.push_str(&world.read_watch(watch));
            }
        }
        texts.map(|text| states_in(&text))
    };
    assert_eq!(receive(&mut outage.world), ["old", "", "", ""]);
    outage.restore_quorum();
    assert_eq!(receive(&mut outage.world), ["new", "new", "new", "absent"]);
}

/// Reads the watches for some seconds.
fn follow(world: &mut World, watches: &[sim::OpenWatch], seconds: u64) -> Vec<String> {
    let mut texts = vec![String::new(); watches.len()];
    for _ in 0..seconds {
        world.run(secs(1));
        for (text, watch) in texts.iter_mut().zip(watches) {
            text.push_str(&world.read_watch(*watch));
        }
    }
    texts
}

#[test]
fn partitioned_node_takes_no_resumed_watch_back() {
    let mut world = cluster(2, WorldSettings::default());
    let [leader, follower, behind] = leader_first(&world);
    publish(&mut world, leader, "old");
    call(&mut world, leader, Method::PUT, "/v1/configs/gone", "old");
    world.run(secs(1));
    world.split(&[&[behind], &[leader, follower]]);
    publish(&mut world, leader, "new");
    call(&mut world, leader, Method::DELETE, "/v1/configs/gone", "");
    call(&mut world, leader, Method::PUT, "/v1/configs/app?namespace=team", "x");

    let watched = [
        ("/v1/configs/app?watch=true", "\"new\""),
        ("/v1/configs/app?watch=true&consistency=stale", "\"new\""),
        ("/v1/configs/gone?watch=true", "absent"),
        ("/v1/namespaces?watch=true", "team"),
        ("/v1/events?topics=config:public/DEFAULT_GROUP/app", "\"new\""),
        ("/v1/events?topics=namespaces", "team"),
    ];
    let first = watched.map(|(path, _)| world.open_watch(leader, Request::get(path)));
    let mut resumed = Vec::new();
    for (text, (path, _)) in follow(&mut world, &first, 1).iter().zip(watched) {
        let mut request = Request::get(path);
        if let Some(id) = text.lines().find_map(|line| line.strip_prefix("id: ")) {
            request = request.header("last-event-id", id);
        }
        resumed.push(world.open_watch(behind, request));
    }
    for text in follow(&mut world, &resumed, 8) {
        assert!(!text.contains("event:"), "{text}");
    }
    world.heal_network();
    for (text, (path, state)) in follow(&mut world, &resumed, 20).iter().zip(watched) {
        assert_eq!(text.matches("event:").count(), 1, "{path}: {text}");
        assert!(text.contains(state), "{path}: {text}");
    }
}

#[test]
fn namespace_watch_shows_first_content_within_a_second() {
    let mut world = cluster(2, WorldSettings::default());
    let watches = [world.open_watch(0, Request::get("/v1/namespaces?watch=true"))];
    assert!(follow(&mut world, &watches, 1)[0].contains("public"));
    call(&mut world, 0, Method::PUT, "/v1/configs/app?namespace=team", "x");
    assert!(follow(&mut world, &watches, 1)[0].contains("team"));
}

/// The states of a config that these events report.
fn states_in(events: &str) -> String {
    let words = events.split(|letter: char| !letter.is_alphabetic());
    words.filter(|word| ["old", "between", "new", "absent"].contains(word)).collect()
}
