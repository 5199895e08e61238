//! What a node tells its supervisor. `tests/systemd` checks the units under a real systemd.

use crate::harness::{Home, Server, wait_until};
use std::{
    fs,
    net::TcpListener,
    os::{
        linux::net::SocketAddrExt,
        unix::{
            fs::MetadataExt,
            net::{SocketAddr, UnixDatagram},
        },
    },
};

const SERVER: &str = "server --listen-api 127.0.0.1:0 --listen-grpc= --auth off";

#[test]
fn node_without_quorum_notifies_of_its_start() {
    let home = Home::new();
    home.write("secret", "0123456789abcdef".repeat(4));
    let socket = UnixDatagram::bind(home.path("notify")).expect("a socket");
    let absent = testkit::reserve_port();
    let mut command = home.command(&format!(
        "{SERVER} --data data --cluster-secret-file secret --join 127.0.0.1:{absent} --expect 2 \
         --cache-cluster auto --listen-redis 127.0.0.1:0"
    ));
    command.env("NOTIFY_SOCKET", home.path("notify"));
    let _server = Server::spawn(&home, "server", command);
    wait_until_ready(&socket);
}

#[test]
fn node_notifies_an_abstract_socket() {
    let home = Home::new();
    // The path only makes the name unique.
    let name = home.path("notify").display().to_string();
    let address = SocketAddr::from_abstract_name(&name).expect("a short name");
    let socket = UnixDatagram::bind_addr(&address).expect("a socket");
    let mut command = home.command(&format!("{SERVER} --memory"));
    command.env("NOTIFY_SOCKET", format!("@{name}"));
    let _server = Server::spawn(&home, "server", command);
    wait_until_ready(&socket);
}

fn wait_until_ready(socket: &UnixDatagram) {
    socket.set_nonblocking(true).expect("a socket");
    let mut message = [0; 64];
    wait_until("the node has notified", || {
        socket.recv(&mut message).is_ok_and(|len| message[..len] == *b"READY=1\n")
    });
}

#[test]
fn busy_port_is_a_temporary_failure() {
    let busy = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = busy.local_addr().expect("bound");
    let (code, _, errors) = Home::new().run(&format!("server --memory --listen-api {address}"));
    assert_eq!(code, 75, "{errors}");
}

#[test]
fn check_rejects_unusable_data_directory() {
    let home = Home::new();
    home.write("file", "");
    let (code, _, errors) = home.run("server --check --data file/data");
    assert!(code == 2 && errors.contains("cannot write to file: "), "{errors}");
    assert_eq!(home.run("server --check --data new/data").0, 0);
    assert!(!home.path("new").exists());
}

#[test]
fn only_lines_for_the_journal_have_priorities() {
    let home = Home::new();
    home.write("journal.log", "");
    let journal = fs::metadata(home.path("journal.log")).expect("a file");
    for (log, start) in [("journal", "<4>{"), ("redirected", "{")] {
        let mut command = home.command(&format!("{SERVER} --memory"));
        command.env("JOURNAL_STREAM", format!("{}:{}", journal.dev(), journal.ino()));
        command.env("TRINE_LOG_LEVL", "info");
        let server = Server::spawn(&home, log, command);
        server.wait_logged("unknown setting");
        assert!(server.log().starts_with(start), "{}", server.log());
    }
}

#[test]
fn log_calls_nodes_by_name() {
    let server = Server::start(&Home::new(), &format!("{SERVER} --memory --name web"));
    server.wait_logged("leader changed");
    let line = &server.home.logged("server", "leader changed")[0];
    assert!(line["node"] == "web" && line["leader"] == "web", "{line}");
    assert_eq!(line["node_id"], server.json("cluster members")["members"][0]["id"]);
}
