//! The primary endpoint.

use super::{Cluster, Connection, await_sync, json, node_of, run, started};
use crate::{
    cluster::slow_path::SlowPath,
    harness::{connect, http, wait_for, wait_until},
};
use std::{
    io::{BufRead, BufReader, Read, Write},
    net::SocketAddr,
    thread,
    time::{Duration, Instant},
};

const FLAGS: &str = "--cache-cluster single --cache-replicas 1 --listen-redis-primary {ip}:6380";

fn health(cluster: &Cluster, node: usize) -> Option<u16> {
    http::exchange(cluster.api(node), "GET", "/primaryz", "").map(|it| it.status)
}

fn address(cluster: &Cluster, node: usize) -> SocketAddr {
    SocketAddr::new(cluster.api(node).ip(), 6380)
}

fn open(cluster: &Cluster, node: usize) -> Connection {
    wait_until("the endpoint is up", || health(cluster, node) == Some(200));
    Connection::open(address(cluster, node))
}

/// The nodes of the primary, of its replica and of the spare store, once the replica is in sync.
fn roles(cluster: &Cluster) -> [usize; 3] {
    let shard = wait_for("the replica is in sync", || {
        let shard = json(cluster, 0, "cache shards")["shards"][0].clone();
        (shard["replicas"][0]["in_sync"] == true).then_some(shard)
    });
    let (primary, _) = node_of(cluster, &shard["primary"]["store"]);
    let (replica, _) = node_of(cluster, &shard["replicas"][0]["store"]);
    [primary, replica, 3 - primary - replica]
}

/// Keeps commands in flight until the connection closes. Returns the last value of the counter that
/// it has received.
fn count_until_closed(mut client: Connection, key: &str) -> String {
    let command = format!("incr {key}");
    for _ in 0..50 {
        client.send(&command);
    }
    let mut last = ":0".to_owned();
    while let Some(reply) = client.receive() {
        assert!(reply.starts_with(':'), "{reply}");
        last = reply;
        client.send(&command);
    }
    last
}

/// Counts through each of `nodes` while `event` closes the connections. Checks at `witness` that
/// every increment was answered.
fn assert_all_answered(
    cluster: &mut Cluster,
    nodes: &[usize],
    witness: usize,
    event: impl FnOnce(&mut Cluster),
) {
    let mut observer = open(cluster, witness);
    assert_eq!(observer.ask("flushall").as_deref(), Some("+OK"));
    let mut counters = Vec::new();
    for &node in nodes {
        let client = open(cluster, node);
        counters.push(thread::spawn(move || count_until_closed(client, &format!("n{node}"))));
        wait_until("it counts", || {
            observer.ask(&format!("exists n{node}")).as_deref() == Some(":1")
        });
    }
    drop(observer);
    event(cluster);
    wait_until("the connections close", || counters.iter().all(|it| it.is_finished()));
    for (node, counter) in nodes.iter().zip(counters) {
        let answered = counter.join().expect("no error reply");
        assert_eq!(open(cluster, witness).ask(&format!("incrby n{node} 0")), Some(answered));
    }
}

#[test]
fn every_node_behaves_like_the_primary() {
    let cluster = started(FLAGS);
    for node in 0..3 {
        let mut blocked = open(&cluster, node);
        assert_eq!(blocked.ask("select 3").as_deref(), Some("+OK"));
        blocked.send("blmove jobs done left left 0");
        let job = "j".repeat(8 << 20);
        let mut producer = open(&cluster, (node + 1) % 3);
        let push = format!("*3\r\n$5\r\nrpush\r\n$4\r\njobs\r\n${}\r\n{job}", job.len());
        let replies =
            ["select 3", "multi", &push, "exec"].map(|it| producer.ask(it).expect("a reply"));
        assert_eq!(replies, ["+OK", "+OK", "+QUEUED", "*1"]);
        assert_eq!(blocked.receive(), Some(format!("${}", job.len())));
        assert!(blocked.receive() == Some(job));
    }
    let (_, warnings, _) = run(&cluster, 0, "cluster warnings -o json");
    assert!(warnings.contains("items") && !warnings.contains("spare-stores"), "{warnings}");
}

#[test]
fn handover_and_stops_answer_every_executed_command() {
    let mut cluster = started(FLAGS);
    let [_, _, spare] = roles(&cluster);
    assert_all_answered(&mut cluster, &[0, 1, 2], spare, |it| {
        drop(json(it, 0, "cache failover 0"))
    });
    let [primary, replica, spare] = roles(&cluster);
    assert_all_answered(&mut cluster, &[spare], replica, |it| it.terminate(spare));
    cluster.start(spare);
    await_sync(&mut cluster);
    assert_all_answered(&mut cluster, &[0, 1, 2], spare, |it| it.terminate(primary));
}

/// The reply arrives over 5 s after the last probe that was answered before the handover.
#[test]
fn handover_on_a_slow_path_answers_the_last_write() {
    let mut cluster = Cluster::on_loopback(3).with_cache(FLAGS);
    let peer_port = |node| SocketAddr::new(cluster.api(node).ip(), 7848);
    let paths = [0, 1, 2].map(|node| SlowPath::start(peer_port(node), Duration::ZERO));
    let join = paths.each_ref().map(|path| path.address.to_string()).join(",");
    let flags = paths.each_ref().map(|SlowPath { address, .. }| {
        format!("--expect 3 --cluster-secret-file secret --join {join} --advertise {address}")
    });
    for (node, flags) in flags.iter().enumerate() {
        cluster.start_with(node, flags);
    }
    cluster.wait_all_ready();
    await_sync(&mut cluster);
    let [primary, replica, spare] = roles(&cluster);
    let mut observer = open(&cluster, replica);
    assert_eq!(observer.ask("set n 0").as_deref(), Some("+OK"));
    // After this restart, the newest connections to the primary are those of the spare's node.
    cluster.terminate(spare);
    let of_others = paths[primary].connections();
    cluster.start_with(spare, &flags[spare]);
    let mut client = open(&cluster, spare);
    assert_eq!(client.ask("incr n").as_deref(), Some(":1"));

    paths[primary].delay_answers(of_others, Duration::from_secs(3), Duration::from_millis(2_200));
    client.send("incr n");
    wait_until("the write has run", || observer.ask("incrby n 0").as_deref() == Some(":2"));
    json(&cluster, replica, "cache failover 0");
    assert_eq!(client.receive().as_deref(), Some(":2"));
}

#[test]
fn silent_primary_is_left_and_a_lone_node_turns_clients_away() {
    let mut cluster = started(FLAGS);
    let [primary, replica, spare] = roles(&cluster);
    let mut old = open(&cluster, spare);
    assert_eq!(old.ask("ping").as_deref(), Some("+PONG"));
    cluster.signal(primary, "STOP");
    assert_eq!(old.receive(), None);
    let metrics = http::exchange(cluster.api(spare), "GET", "/metrics", "").expect("a page");
    assert!(metrics.body.contains("\"primary_silence\"} 1"), "the endpoint has closed it");
    assert_eq!(open(&cluster, spare).ask("incr a").as_deref(), Some(":1"));

    cluster.kill(primary);
    cluster.kill(replica);
    wait_until("the endpoint is down", || health(&cluster, spare) == Some(503));
    let reply = Connection::open(address(&cluster, spare)).ask("ping").expect("a reply");
    assert!(reply.starts_with("-LOADING This node cannot reach a primary"), "{reply}");
    let ready = http::exchange(cluster.api(spare), "GET", "/readyz", "");
    assert_eq!(ready.map(|it| it.status), Some(200));
}

#[test]
fn relayed_client_logs_in_under_its_own_address() {
    let password = "Pa55-of-this-test-only";
    let cluster = Cluster::on_loopback(3).with_cache(FLAGS).with_login(password).started();
    for node in 0..3 {
        let mut stranger = open(&cluster, node);
        for command in ["get a", "psync ? -1"] {
            assert!(stranger.ask(command).is_some_and(|it| it.starts_with("-NOAUTH")));
        }
        let mut socket = connect(address(&cluster, node));
        write!(socket, "auth nacos {password}\r\nclient info\r\n").expect("sent");
        let own = socket.local_addr().expect("an address");
        let mut replies = BufReader::new(socket);
        let info = replies.by_ref().lines().nth(2).expect("a reply").expect("text");
        assert!(
            info.contains(&format!(" addr={own} laddr={} ", address(&cluster, node))),
            "{info}"
        );

        let mut operator = open(&cluster, (node + 1) % 3);
        operator.ask(&format!("auth nacos {password}"));
        assert_eq!(operator.ask(&format!("client kill addr {own}")).as_deref(), Some(":1"));
        replies.read_to_end(&mut Vec::new()).expect("it is closed");
    }
    assert_eq!(run(&cluster, 0, "login --password-file password").0, 0);
    wait_until("the audit log has the command", || {
        run(&cluster, 0, "audit --export").1.to_lowercase().contains("kill")
    });
}

#[test]
fn client_may_read_its_replies_late() {
    const GETS: usize = 32;
    let cluster = started(FLAGS);
    let clients = [0, 1, 2].map(|node| {
        let mut client = open(&cluster, node);
        assert_eq!(client.ask("setrange large 999999 x").as_deref(), Some(":1000000"));
        for _ in 0..GETS {
            client.send("get large");
        }
        client
    });
    let sent = Instant::now();
    wait_until("a link would count as stalled", || sent.elapsed() > Duration::from_secs(15));
    for mut client in clients {
        for _ in 0..GETS {
            assert_eq!(client.receive().as_deref(), Some("$1000000"));
            assert_eq!(client.receive().map(|value| value.len()), Some(1_000_000));
        }
    }
}

#[test]
fn client_of_a_silent_node_takes_no_job_and_writes_nothing_late() {
    let cluster = started(FLAGS);
    let [primary, _, spare] = roles(&cluster);
    let mut worker = open(&cluster, spare);
    assert_eq!(worker.ask("ping\r\nbrpop jobs 0").as_deref(), Some("+PONG"));
    cluster.signal(spare, "STOP");
    worker.send("set counter 100");
    wait_until("the primary closes the worker", || {
        let mut observer = open(&cluster, primary);
        observer.ask("info clients");
        std::iter::from_fn(|| observer.receive()).find(|it| it.starts_with("blocked_clients"))
            == Some("blocked_clients:0".to_owned())
    });
    assert_eq!(open(&cluster, primary).ask("lpush jobs one").as_deref(), Some(":1"));
    cluster.signal(spare, "CONT");
    assert_eq!(worker.receive(), None);
    assert_eq!(open(&cluster, spare).ask("llen jobs").as_deref(), Some(":1"));
    assert_eq!(open(&cluster, spare).ask("exists counter").as_deref(), Some(":0"));
}

#[test]
fn closed_pipeline_runs_to_its_end() {
    const INCREMENTS: usize = 20_000;
    let cluster = started(FLAGS);
    for node in 0..3 {
        let mut observer = open(&cluster, node);
        let pipeline = format!("incr n{node}\r\n").repeat(INCREMENTS);
        let mut client = connect(address(&cluster, node));
        write!(client, "client reply off\r\n{pipeline}").expect("sent");
        drop(client);
        wait_until("all commands have run", || {
            observer.ask(&format!("incrby n{node} 0")) == Some(format!(":{INCREMENTS}"))
        });
    }
}

#[test]
fn cache_clients_leave_connections_for_the_other_planes() {
    let cluster = started(format!("{FLAGS} --limits-connections 60").leak());
    let [primary, _, spare] = roles(&cluster);
    let mut clients = vec![open(&cluster, spare)];
    for address in [address(&cluster, spare), cluster.stores()[primary]] {
        clients.extend(std::iter::from_fn(|| {
            let mut client = Connection::open(address);
            (client.ask("ping")? == "+PONG").then_some(client)
        }));
    }
    for node in [primary, spare] {
        let read =
            http::exchange(cluster.api(node), "GET", "/nacos/v1/cs/configs?dataId=a&group=g", "");
        assert_eq!(read.map(|it| it.status), Some(404));
    }
    assert_eq!(clients.len(), 15, "three descriptors each, of 45");
}

#[test]
fn client_that_neither_logs_in_nor_reads_is_closed() {
    let cluster =
        Cluster::on_loopback(3).with_cache(FLAGS).with_login("Pa55-of-this-test-only").started();
    // The error quotes the option.
    let flood = format!("reset\r\nhello 3 {}\r\n", "x".repeat(10_000)).repeat(2_000);
    for node in 0..3 {
        drop(open(&cluster, node));
        let mut stranger = connect(address(&cluster, node));
        let _ = stranger.write_all(flood.as_bytes());
        wait_until("the node closes its socket", || stranger.write_all(b"\r\n").is_err());
    }
}

#[test]
fn clients_behind_a_proxy_have_their_own_limits() {
    const CONNECTIONS: usize = 20;
    let password = "Pa55-of-this-test-only";
    let flags = format!(
        "{FLAGS} --cache-proxy-protocol-from 127.0.0.0/8 --limits-connections-per-address {CONNECTIONS}"
    );
    let cluster = Cluster::on_loopback(3).with_cache(flags.leak()).with_login(password).started();
    let reply = open(&cluster, 0).ask("ping").expect("a reply");
    assert!(reply.starts_with("-LOADING This address must send a PROXY header"), "{reply}");

    let log_in = |ip: &str, password: &str| {
        let mut client = Connection::open(address(&cluster, 0));
        let reply =
            client.ask(&format!("PROXY TCP4 {ip} 192.0.2.1 7 6379\r\nauth nacos {password}"));
        reply.is_some_and(|it| it == "+OK").then_some(client)
    };
    for guess in ["1", "2", "3", "4", "5", password] {
        assert!(log_in("192.0.2.66", guess).is_none());
    }
    let pool: Vec<_> =
        std::iter::from_fn(|| log_in("192.0.2.7", password)).take(CONNECTIONS + 1).collect();
    assert_eq!(pool.len(), CONNECTIONS);
    assert!(log_in("192.0.2.8", password).is_some());
}
