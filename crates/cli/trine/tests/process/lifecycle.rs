//! Tests of a real process: orderly stop, too few file descriptors, many connections, and the
//! content of its log and disk.

use crate::harness::{
    Home, Server,
    http::{Connection, Response},
    wait_until,
};
use std::{
    fs,
    net::SocketAddr,
    path::Path,
    time::{Duration, Instant},
};

const PASSWORD: &str = "Pa55-of-this-test-only";
/// Content that must not appear in a log.
const CONTENT: &str = "c0ntent-that-no-log-shows";

fn start(home: &Home, options: &str) -> Server {
    Server::start(home, &format!("server --listen-api 127.0.0.1:0 {options}"))
}

fn poll(server: &Server, data_id: &str) -> Connection {
    let mut client = server.connect();
    let body = format!("Listening-Configs={data_id}%02g%02%01");
    let timeout = "Long-Pulling-Timeout: 120000\r\n";
    client.send("POST", "/nacos/v1/cs/configs/listener", timeout, &body).expect("sent");
    client
}

/// After SIGTERM the server answers waiting polls, closes idle connections, and exits with 0. A
/// restart has every acknowledged write.
#[test]
fn stop_signal_answers_polls_and_keeps_acknowledged_writes() {
    let home = Home::new();
    let arguments = "--auth off --stop-timeout 10s --data data";
    let server = start(&home, arguments);
    let mut held = poll(&server, "held");
    wait_until("the poll is held", || server.metric("trine_config_listeners") == [1.0]);
    // Another client publishes continuously on one connection.
    let mut writer = server.connect();
    // Publishes once before the thread starts, so that an acknowledged write exists even if the
    // stop signal arrives before the thread's first write.
    let first = writer.request("POST", "/nacos/v1/cs/configs", "", "dataId=k&group=g&content=0");
    assert!(first.is_some_and(|answer| answer.status == 200));
    let writing = std::thread::spawn(move || {
        let mut acknowledged = 0;
        for value in 1_u64.. {
            let body = format!("dataId=k&group=g&content={value}");
            match writer.request("POST", "/nacos/v1/cs/configs", "", &body) {
                Some(Response { status: 200, .. }) => acknowledged = value,
                Some(Response { status, body, .. }) => assert_eq!(status, 503, "{body}"),
                None => break,
            }
        }
        acknowledged
    });
    // Sends one request first, because a stopping server would reset a connection that it has not
    // accepted yet.
    let mut idle = server.connect();
    assert!(idle.request("GET", "/livez", "", "").is_some_and(|answer| answer.status == 200));
    server.process.signal("TERM");
    let started = Instant::now();
    let unchanged = held.receive().expect("an answer");
    assert_eq!((unchanged.status, unchanged.body.as_str()), (200, ""));
    assert!(idle.ends());
    let acknowledged = writing.join().expect("it wrote until the end");
    assert_eq!(server.process.finish().0, 0);
    assert!(started.elapsed() < Duration::from_secs(10), "{:?}", started.elapsed());
    let server = start(&home, arguments);
    let Response { status, body: value, .. } =
        server.request("GET", "/nacos/v1/cs/configs?dataId=k&group=g", "");
    assert!(status == 200 && value.parse::<u64>().expect("a number") >= acknowledged, "{value}");
    server.stop();
}

#[test]
fn shutdown_delay_fails_readiness_but_serves() {
    let server = start(&Home::new(), "--auth off --memory --shutdown-delay 10m");
    server.process.signal("TERM");
    wait_until("it is unready", || server.request("GET", "/readyz", "").status == 503);
    assert_eq!(server.metric(r#"trine_health_state{state="stopping"}"#), [1.0]);
    let published = server.request("POST", "/nacos/v1/cs/configs", "dataId=k&group=g&content=v");
    assert_eq!(published.status, 200);
}

#[test]
fn blocked_standard_error_does_not_freeze_the_server() {
    let (mut log, _unread) = std::os::unix::net::UnixStream::pair().expect("sockets");
    log.set_nonblocking(true).expect("a socket");
    while std::io::Write::write(&mut log, b"\n").is_ok() {}
    log.set_nonblocking(false).expect("a socket");
    let api = SocketAddr::from(([127, 0, 0, 1], testkit::reserve_port()));
    let home = Home::new();
    let line = format!("server --memory --listen-api {api} --listen-grpc= --listen-peer=");
    let mut command = home.command(&line);
    let process = crate::harness::Process::spawn(command.stderr(std::os::fd::OwnedFd::from(log)));
    for path in ["/livez", "/readyz", "/metrics"] {
        let answer = || crate::harness::http::exchange(api, "GET", path, "");
        wait_until(path, || answer().is_some_and(|it| it.status == 200));
    }
    process.signal("TERM");
    assert_eq!(process.finish().0, 0);
}

#[test]
fn hangup_and_user_signals_do_not_end_the_server() {
    let home = Home::new();
    let server = start(&home, "--auth off --memory");
    for (name, message) in
        [("HUP", "settings reloaded"), ("USR1", "SIGUSR1 ignored"), ("USR2", "SIGUSR2 ignored")]
    {
        server.process.signal(name);
        server.wait_logged(message);
    }
    assert_eq!(server.request("GET", "/readyz", "").status, 200);
    server.stop();
    let text = home.log("server");
    for message in ["\"settings reloaded\"", "\"stopping\"", "\"stopped\""] {
        let line = text.lines().find(|line| line.contains(message)).expect(message);
        assert!(line.contains("\"node_id\":\"n"), "{line}");
    }
}

/// Without a login, only requests from the same machine are accepted.
#[test]
fn dev_server_refuses_forwarded_requests() {
    let home = Home::new();
    let server =
        Server::start(&home, "dev --nodes 1 --memory --listen-api 127.0.0.1:0 --listen-peer=");
    let target = "/nacos/v1/cs/configs?dataId=a&group=g";
    let request =
        |headers: &str| server.connect().request("GET", target, headers, "").expect("an answer");
    assert_eq!(request("").status, 404);
    for header in ["X-Forwarded-For: 127.0.0.1", "Forwarded: for=10.0.0.1", "X-Real-IP: ::1"] {
        let Response { status, body: text, .. } = request(&format!("{header}\r\n"));
        assert!(status == 403 && text.contains("`trine server --auth off`"), "{status} {text}");
    }
}

#[test]
fn refused_login_is_logged_with_user_and_address() {
    let home = Home::new();
    let server = start(&home, "--memory");
    for _ in 0..3 {
        let login = "username=nacos&password=wrong";
        assert_eq!(server.request("POST", "/nacos/v1/auth/login", login).status, 403);
    }
    let json = r#"{"username":"misplaced-password","password":"wrong"}"#;
    assert_eq!(server.request("POST", "/v1/login", json).status, 401);
    assert_eq!(server.request("GET", "/nacos/v1/cs/configs?dataId=a&group=g", "").status, 403);
    assert_eq!(server.metric(r#"trine_auth_failures_total{reason="wrong_password"}"#), [4.0]);
    server.stop();
    let refused = home.logged("server", "login refused");
    let count = |user: &str| -> u64 {
        let of_user = refused.iter().filter(|line| line["user"] == user);
        of_user.map(|line| line["count"].as_u64().expect("a number")).sum()
    };
    assert_eq!((count("nacos"), count("(unknown)")), (3, 1), "{refused:?}");
    assert!(!home.log("server").contains("misplaced-password"));
    let is_whole = |line: &serde_json::Value| {
        line["client"] == "127.0.0.1"
            && line["reason"] == "wrong_password"
            && line["node"].is_string()
    };
    assert!(refused.iter().all(is_whole), "{refused:?}");
    let denied = home.logged("server", "request denied");
    assert_eq!(denied[0]["request"], "/nacos/v1/cs/configs");
}

/// Start, stop and restart are logged as events, without a warning.
#[test]
fn clean_restart_logs_its_timeline_and_no_warning() {
    let home = Home::new();
    for _ in 0..2 {
        home.write("server.log", "");
        let server = start(&home, "--data data");
        server.stop();
        assert_eq!(home.logged("server", "node ready").len(), 1);
        let elected = home.logged("server", "leader changed");
        assert_eq!(elected.len(), 1);
        assert!(elected[0]["term"].is_u64() && elected[0]["leader"] == elected[0]["node"]);
        let text = home.log("server");
        assert!(!text.contains("\"level\":\"warn\""), "{text}");
    }
}

#[test]
fn data_directory_open_to_others_is_logged() {
    use std::os::unix::fs::PermissionsExt;
    let home = Home::new();
    let data = home.path("data");
    fs::create_dir(&data).expect("a directory");
    fs::set_permissions(&data, fs::Permissions::from_mode(0o755)).expect("ours");
    let server = start(&home, "--data data");
    server.stop();
    let narrowed = home
        .logged("server", "data directory was accessible to other users: permissions restricted");
    assert_eq!(narrowed[0]["mode"], "755");
    assert_eq!(fs::metadata(&data).expect("there").permissions().mode() & 0o777, 0o700);
}

#[test]
fn metrics_listener_serves_only_metrics() {
    let home = Home::new();
    home.write("token", "a-token-of-this-test\n");
    // The scrapes send `X-Forwarded-For`, because they would otherwise get the rights of a local
    // client.
    let scrape = |port: SocketAddr, headers: &str| {
        Connection::open(port).request("GET", "/metrics", headers, "").expect("an answer").status
    };
    let arguments = "--memory --listen-metrics 127.0.0.1:0";
    let server = start(&home, arguments);
    let address = server.address("metrics");
    let forwarded = "X-Forwarded-For: 10.0.0.1\r\n";
    assert_eq!(scrape(address, forwarded), 200);
    assert_eq!(scrape(server.address("nacos"), forwarded), 401);
    let mut stream = Connection::open(address);
    let other = stream.request("GET", "/nacos/v1/cs/configs?dataId=a&group=g", "", "");
    assert_eq!(other.expect("an answer").status, 404);
    drop(server);
    let server = start(&home, &format!("{arguments} --metrics-token-file token"));
    let bearer = format!("{forwarded}Authorization: Bearer a-token-of-this-test\r\n");
    for port in [server.address("metrics"), server.address("nacos")] {
        assert_eq!(scrape(port, forwarded), 401);
        assert_eq!(scrape(port, &bearer.replace("test", "tesT")), 401);
        assert_eq!(scrape(port, &bearer), 200);
    }
}

/// Neither the log nor the disk contains a password or a token, and the log contains no config.
#[test]
fn log_and_disk_contain_no_secrets() {
    let home = Home::new();
    home.write("password", PASSWORD);
    let arguments = "--admin-password-file password --log-level trace --data data";
    let server = start(&home, arguments);
    let login = |password: &str| {
        let body = format!("username=nacos&password={password}");
        server.request("POST", "/nacos/v1/auth/login", &body)
    };
    let Response { status, body: answer, .. } = login(PASSWORD);
    assert_eq!(status, 200);
    let token = answer.split("accessToken\":\"").nth(1).and_then(|rest| rest.split('"').next());
    let token = token.expect("a token").to_owned();
    assert_eq!(login(&format!("{PASSWORD}x")).status, 403);
    let user = format!("username=ann%1b%5b2J&password={PASSWORD}&accessToken={token}");
    server.request("POST", "/nacos/v1/auth/users", &user);
    let body = format!("dataId=k&group=g&content={CONTENT}&accessToken={token}");
    assert_eq!(server.request("POST", "/nacos/v1/cs/configs", &body).status, 200);
    let with_password =
        format!("/nacos/v1/cs/configs?dataId=k&group=g&username=nacos&password={PASSWORD}");
    assert_eq!(server.request("GET", &with_password, "").status, 200);
    server.stop();
    let written = home.log("server");
    assert!(written.contains("\"msg\":\"stopping\""), "not a terminal, so JSON: {written}");
    for line in written.lines() {
        let line: serde_json::Value = serde_json::from_str(line).expect("one JSON object a line");
        assert!(line["ts"].is_string() && line["level"].is_string() && line["msg"].is_string());
    }
    for secret in [PASSWORD, CONTENT, &token, "\u{1b}"] {
        assert!(!written.contains(secret), "{secret:?} is in the log");
    }
    let mut disk_bytes = Vec::new();
    read_all(&home.path("data"), &mut disk_bytes);
    let disk_contains =
        |text: &str| disk_bytes.windows(text.len()).any(|bytes| bytes == text.as_bytes());
    assert!(disk_contains(CONTENT), "the disk was looked at");
    assert!(!disk_contains(PASSWORD) && !disk_contains(&token), "hashes alone are kept");
}

fn read_all(directory: &Path, bytes: &mut Vec<u8>) {
    for entry in fs::read_dir(directory).expect("a directory") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            read_all(&path, bytes);
        } else {
            bytes.extend(fs::read(&path).expect("a file"));
        }
    }
}

#[test]
fn server_without_free_descriptors_accepts_again_later() {
    let server = Server::with_ulimit("-n 100", "--limits-connections 10000");
    let mut connections: Vec<Connection> = (0..150).map(|_| server.connect()).collect();
    server.wait_logged("could not be accepted");
    // Existing connections are still served.
    assert_eq!(connections[0].request("GET", "/livez", "", "").expect("an answer").status, 200);
    drop(connections);
    assert_eq!(server.request("GET", "/readyz", "").status, 200);
    let lines = server.log();
    assert!(lines.lines().count() < 20, "refusals are logged too often: {lines}");
    server.stop();
}

/// Ten thousand waiting long polls stay within a memory limit, and do not block other clients.
#[test]
fn ten_thousand_long_polls_use_bounded_memory() {
    const POLLS: usize = 10_000;
    /// Maximum memory of one waiting poll: connection, request and state of the planes.
    const POLL_BYTES_MAX: f64 = 48.0 * 1024.0;
    server::raise_open_files_limit();
    let home = Home::new();
    let arguments = "--auth off --memory";
    let server = start(&home, arguments);
    let before = server.metric("process_resident_memory_bytes")[0];
    let mut polls: Vec<Connection> = (0..POLLS).map(|_| poll(&server, "watched")).collect();
    wait_until("all polls are held", || server.metric("trine_config_listeners") == [POLLS as f64]);
    let each = (server.metric("process_resident_memory_bytes")[0] - before) / POLLS as f64;
    assert!(each < POLL_BYTES_MAX, "{each} bytes a poll");
    for round in 0..20 {
        let body = format!("serviceName=s&ip=10.0.0.1&port={}", round + 1);
        assert_eq!(server.request("POST", "/nacos/v1/ns/instance", &body).status, 200);
    }
    let body = "dataId=watched&group=g&content=now";
    assert_eq!(server.request("POST", "/nacos/v1/cs/configs", body).status, 200);
    for poll in &mut polls {
        let Response { status, body: text, .. } = poll.receive().expect("an answer");
        assert!(status == 200 && text.starts_with("watched%02g"), "{status} {text}");
    }
    wait_until("no poll is held", || server.metric("trine_config_listeners") == [0.0]);
}

/// No other client connects, so only the cache's own retry can accept the waiting client.
#[test]
#[cfg(target_os = "linux")]
fn cache_accepts_waiting_client_once_files_are_free() {
    use crate::harness::redis;
    use std::process::Command;

    let server =
        Server::with_ulimit("-n 1024", "--listen-redis 127.0.0.1:0 --cache-cluster single");
    let limit_files = |files: u32| {
        let arguments = [format!("--pid={}", server.process.0.id()), format!("--nofile={files}:")];
        assert!(Command::new("prlimit").args(arguments).status().expect("prlimit").success());
    };
    let connect = || redis::Connection::open(server.address("redis"));
    let mut first = connect();
    assert_eq!(first.ask("PING").as_deref(), Some("+PONG"));

    limit_files(3);
    let mut waiting = connect();
    waiting.send("PING").expect("sent");
    server.wait_logged("cache could not be accepted");
    limit_files(1024);
    assert_eq!(waiting.receive().as_deref(), Some("+PONG"));
}
