//! The cluster bus in one cluster with real Redis servers. `REDIS_SERVER=/path/to/valkey-server`
//! selects another program.
#![allow(clippy::disallowed_methods)] // real sockets and processes need real time

mod process;
mod server;

use process::Process;
use server::Server;
use slots::{Command, FailoverMode, Keys, NodesFile, Publication, SlotSet};
use std::cell::RefCell;
use std::io::Read;
use std::time::{Duration, Instant};

/// Runs the processes until the condition holds.
fn wait(
    ours: &mut [&mut Process],
    limit: u64,
    condition: impl Fn(&[&mut Process]) -> bool,
) -> Duration {
    let start = Instant::now();
    let mut next_check = start;
    loop {
        ours.iter_mut().for_each(|process| process.turn());
        if Instant::now() >= next_check {
            if condition(ours) {
                return start.elapsed();
            }
            next_check = Instant::now() + Duration::from_millis(50);
        }
        assert!(start.elapsed() < Duration::from_secs(limit), "not within {limit} s");
        std::thread::park_timeout(Duration::from_millis(1));
    }
}

fn run(process: &mut Process, command: Command) {
    let now = process.now();
    process.bus.run(now, command, Keys::default()).unwrap();
    process.carry_out();
}

/// A Redis primary dies, and its Redis replica needs the failure report and the vote of our primary
/// to replace it. Then a second Redis primary dies, and our replica wins with the vote of the
/// server that was just promoted.
#[test]
fn failovers_beside_real_servers_need_both_sides() {
    let [mut a, mut b, mut a2] = std::array::from_fn(|_| Server::start());
    let (mut primary, mut replica) = (Process::start(1), Process::start(2));
    let mut ours = [&mut primary, &mut replica];
    wait(&mut ours, 10, |_| [&a, &b, &a2].iter().all(|server| server.run("PING") == "+PONG"));

    a.run("CLUSTER ADDSLOTSRANGE 0 5000");
    b.run("CLUSTER ADDSLOTSRANGE 5001 10000");
    run(ours[0], Command::AddSlots((10001..=16383).collect::<SlotSet>()));
    for (port, bus_port) in [(b.port, b.bus_port), (a2.port, a2.bus_port)] {
        assert_eq!(a.run(&format!("CLUSTER MEET 127.0.0.1 {port} {bus_port}")), "+OK");
    }
    for index in 0..2 {
        // Tests both directions: a real server sends `MEET` to our first store, and our second
        // store sends `MEET` to that server.
        let port = ours[index].bus_port;
        if index == 0 {
            a.run(&format!("CLUSTER MEET 127.0.0.1 {port} {port}"));
        } else {
            let ip = [127, 0, 0, 1].into();
            run(ours[1], Command::Meet { ip, port: a.port, bus_port: a.bus_port });
        }
    }
    let [id, id2] = [ours[0].bus.id(), ours[1].bus.id()];
    let time = wait(&mut ours, 20, |ours| {
        let nodes = b.run("CLUSTER NODES");
        let connected = |id: slots::StoreId| {
            let line = nodes.lines().find(|line| line.starts_with(&id.to_string()));
            line.is_some_and(|line| line.contains(" connected"))
        };
        let ok =
            [&a, &b].iter().all(|server| server.run("CLUSTER INFO").contains("cluster_state:ok"));
        connected(id)
            && connected(id2)
            && ok
            && ours.iter().all(|process| process.bus.info().cluster_ok)
    });
    println!("joined after {time:?}:\n{}", b.run("CLUSTER NODES"));

    let b_id = b.run("CLUSTER MYID").parse().unwrap();
    a2.run(&format!("CLUSTER REPLICATE {}", a.run("CLUSTER MYID")));
    run(ours[1], Command::Replicate(b_id));
    wait(&mut ours, 10, |_| {
        a2.run("INFO replication").contains("master_link_status:up")
            && b.run("CLUSTER NODES").matches(" slave ").count() == 2
    });

    a.kill();
    let time = wait(&mut ours, 20, |ours| {
        a2.run("INFO replication").contains("role:master") && ours[0].bus.info().cluster_ok
    });
    println!("real replica promoted after {time:?}");

    b.kill();
    let time = wait(&mut ours, 20, |ours| {
        let nodes = a2.run("CLUSTER NODES");
        let line = nodes.lines().find(|line| line.starts_with(&id2.to_string())).unwrap();
        line.contains("master")
            && line.ends_with("5001-10000")
            && ours[1].bus.write_lease().is_some()
    });
    println!("our replica promoted after {time:?}:\n{}", a2.run("CLUSTER NODES"));

    // We can read the nodes file of a real server from this cluster, and the server can start with
    // it again.
    a2.kill();
    let file = a2.nodes_file();
    assert_eq!(NodesFile::parse(file.as_bytes()).unwrap().nodes.len(), 5);
    let a2 = Server::start_with(&file);
    wait(&mut ours, 10, |_| a2.run("CLUSTER NODES").contains(&id2.to_string()));
}

/// Checks that Pub/Sub messages travel in both directions between the real server and our store.
fn exchange_publications(server: &Server, ours: &mut [&mut Process]) {
    let publication = Publication { channel: b"news".into(), message: b"hello".into() };
    server.run("PUBLISH news hello");
    wait(ours, 5, |ours| ours[0].published.contains(&publication));

    let subscriber = RefCell::new((server.subscribe("news"), String::new()));
    let receives = |text: &str| {
        let (stream, received) = &mut *subscriber.borrow_mut();
        let mut buffer = [0; 1024];
        if let Ok(length) = stream.read(&mut buffer) {
            received.push_str(std::str::from_utf8(&buffer[..length]).unwrap());
        }
        received.contains(text)
    };
    wait(ours, 5, |_| receives("subscribe"));
    let now = ours[0].now();
    ours[0].bus.publish(now, publication, false);
    wait(ours, 5, |_| receives("hello"));
}

/// `CLUSTER FAILOVER` on our replica: the real primary pauses, sends its offset, votes, and becomes
/// a replica.
#[test]
fn planned_failover_replaces_real_primary() {
    let server = Server::start();
    let mut replica = Process::start(3);
    let mut ours = [&mut replica];
    wait(&mut ours, 10, |_| server.run("PING") == "+PONG");
    server.run("CLUSTER ADDSLOTSRANGE 0 16383");
    let ip = [127, 0, 0, 1].into();
    run(ours[0], Command::Meet { ip, port: server.port, bus_port: server.bus_port });
    let primary = server.run("CLUSTER MYID").parse().unwrap();
    wait(&mut ours, 10, |ours| ours[0].bus.info().slots_ok == 16384);
    run(ours[0], Command::Replicate(primary));
    wait(&mut ours, 10, |_| {
        server.run("CLUSTER NODES").contains(" slave ")
            && server.run("CLUSTER INFO").contains("cluster_state:ok")
    });

    exchange_publications(&server, &mut ours);

    run(ours[0], Command::Failover(FailoverMode::Coordinated));
    let time = wait(&mut ours, 5, |ours| ours[0].bus.write_lease().is_some());
    println!("planned failover took {time:?}");
    wait(&mut ours, 5, |_| server.run("INFO replication").contains("role:slave"));
}

/// A Redis server that starts with our nodes file takes over the store's id, slots and epochs. It
/// skips the variables that it does not know.
#[test]
fn real_server_starts_with_our_nodes_file() {
    let (me, other) = ("1".repeat(40), "2".repeat(40));
    let text = format!(
        "{me} 127.0.0.1:6379@16379 myself,master - 0 0 4 connected 0-100 200 [200->-{other}]\n\
         {other} 127.0.0.1:6380@16380 master - 0 0 3 connected 300\n\
         vars currentEpoch 9 lastVoteEpoch 8 trusted {me}\n"
    );
    let file = NodesFile::parse(text.as_bytes()).unwrap();
    assert_eq!(file.to_string(), text);
    let server = Server::start_with(&text);
    wait(&mut [], 10, |_| server.run("PING") == "+PONG");
    assert_eq!(server.run("CLUSTER MYID"), me);
    let nodes = server.run("CLUSTER NODES");
    assert!(nodes.contains(&format!("connected 0-100 200 [200->-{other}]")), "{nodes}");
    assert!(server.run("CLUSTER INFO").contains("cluster_current_epoch:9"));
}
