//! Tests of a real process: orderly stop, too few file descriptors, many connections, and the
//! content of its log and disk.

use std::{
    fs,
    io::{BufRead, BufReader, Read, Write},
    net::{SocketAddr, TcpStream},
    path::Path,
    process::{Child, Command, ExitStatus, Stdio},
    time::{Duration, Instant},
};

/// Maximum time for any expected event. A working server needs much less.
const PATIENCE: Duration = Duration::from_secs(110);
const PASSWORD: &str = "Pa55-of-this-test-only";
/// Content that must not appear in a log.
const CONTENT: &str = "c0ntent-that-no-log-shows";

struct Process {
    child: Child,
    api: SocketAddr,
    /// Address that serves only metrics.
    metrics: Option<SocketAddr>,
    /// Address of the cache.
    redis: Option<SocketAddr>,
}

impl Process {
    /// Starts a server. `files` limits its open files; its log is written to a file.
    fn start(files: Option<u32>, arguments: &str, log: &Path) -> Self {
        let limit = files.map_or_else(String::new, |files| format!("ulimit -n {files}; "));
        Self::run(&limit, &format!("server {arguments}"), log)
    }

    fn run(limit: &str, arguments: &str, log: &Path) -> Self {
        let line = format!("{limit}exec '{}' {arguments}", env!("CARGO_BIN_EXE_trine"));
        let mut child = Command::new("sh")
            .args(["-c", &line])
            .stdout(Stdio::piped())
            .stderr(fs::File::create(log).expect("a log"))
            .spawn()
            .expect("a shell");
        let lines = BufReader::new(child.stdout.take().expect("piped")).lines();
        let (mut api, mut metrics, mut redis) = (None, None, None);
        for line in lines.map_while(Result::ok) {
            if let Some(rest) = line.trim().strip_prefix("nacos ") {
                api = rest.split_whitespace().next().and_then(|text| text.parse().ok());
            }
            if let Some(rest) = line.trim().strip_prefix("redis ") {
                redis = rest.split_whitespace().next().and_then(|text| text.parse().ok());
            }
            if let Some((_, rest)) = line.split_once(" http://")
                && line.trim().starts_with("metrics")
            {
                metrics = rest.strip_suffix("/metrics").and_then(|text| text.parse().ok());
            }
            if line.trim().starts_with("ready") {
                break;
            }
        }
        let api = api.expect("the banner contains the address once the node is ready");
        Self { child, api, metrics, redis }
    }

    fn connect(&self) -> TcpStream {
        let stream = TcpStream::connect(self.api).expect("it listens");
        stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
        stream
    }

    fn request(&self, verb: &str, target: &str, body: &str) -> (u16, String) {
        exchange(&mut self.connect(), verb, target, body).expect("an answer")
    }

    fn metric(&self, name: &str) -> f64 {
        let (_, page) = self.request("GET", "/metrics", "");
        let value = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        value.unwrap_or_else(|| panic!("no {name}")).parse().expect("a number")
    }

    fn signal(&self, name: &str) {
        let status = Command::new("kill").args([name, &self.child.id().to_string()]).status();
        assert!(status.expect("kill").success());
    }

    fn wait_for_exit(mut self) -> ExitStatus {
        let until = Instant::now() + PATIENCE;
        loop {
            if let Some(status) = self.child.try_wait().expect("a child") {
                return status;
            }
            assert!(Instant::now() < until, "it does not end");
            std::thread::yield_now();
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Errors are ignored, because the process may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn request(verb: &str, target: &str, headers: &str, body: &str) -> String {
    format!(
        "{verb} {target} HTTP/1.1\r\nhost: t\r\n{headers}\
         content-type: application/x-www-form-urlencoded\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    )
}

fn exchange(stream: &mut TcpStream, verb: &str, target: &str, body: &str) -> Option<(u16, String)> {
    stream.write_all(request(verb, target, "", body).as_bytes()).ok()?;
    answer(stream)
}

/// Reads the next reply; `None` if the connection was closed.
fn answer(stream: &mut TcpStream) -> Option<(u16, String)> {
    let mut head = Vec::new();
    let mut byte = [0];
    while !head.ends_with(b"\r\n\r\n") {
        if stream.read(&mut byte).ok()? == 0 {
            return None;
        }
        head.push(byte[0]);
    }
    let head = String::from_utf8(head).ok()?.to_ascii_lowercase();
    let status = head.split(' ').nth(1)?.parse().ok()?;
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "))?;
    let mut body = vec![0; length.trim().parse().ok()?];
    stream.read_exact(&mut body).ok()?;
    Some((status, String::from_utf8(body).ok()?))
}

fn poll(process: &Process, data_id: &str) -> TcpStream {
    let mut stream = process.connect();
    let body = format!("Listening-Configs={data_id}%02g%02%01");
    let request =
        request("POST", "/nacos/v1/cs/configs/listener", "Long-Pulling-Timeout: 120000\r\n", &body);
    stream.write_all(request.as_bytes()).expect("sent");
    stream
}

fn until(what: &str, mut condition: impl FnMut() -> bool) {
    let until = Instant::now() + PATIENCE;
    while !condition() {
        assert!(Instant::now() < until, "did not happen: {what}");
        // Pauses between the checks, because each check may send a request.
        std::thread::park_timeout(Duration::from_millis(20));
    }
}

/// After SIGTERM the server answers waiting polls, closes idle connections, and exits with 0. A restart has every
/// acknowledged write.
#[test]
fn stop_signal_answers_polls_and_keeps_acknowledged_writes() {
    let directory = tempfile::tempdir().expect("a directory");
    let (data, log) = (directory.path().join("data"), directory.path().join("log"));
    let arguments = format!(
        "--listen-api 127.0.0.1:0 --auth off --stop-timeout 10s --data '{}'",
        data.display()
    );
    let process = Process::start(None, &arguments, &log);
    let mut held = poll(&process, "held");
    until("the poll is held", || process.metric("trine_config_listeners") == 1.0);
    // Another client publishes continuously on one connection.
    let mut writer = process.connect();
    // Publishes once before the thread starts, so that an acknowledged write exists even if the
    // stop signal arrives before the thread's first write.
    let first = exchange(&mut writer, "POST", "/nacos/v1/cs/configs", "dataId=k&group=g&content=0");
    assert!(first.is_some_and(|(status, _)| status == 200));
    let writing = std::thread::spawn(move || {
        let mut acknowledged = 0;
        for value in 1_u64.. {
            let body = format!("dataId=k&group=g&content={value}");
            match exchange(&mut writer, "POST", "/nacos/v1/cs/configs", &body) {
                Some((200, _)) => acknowledged = value,
                Some((status, body)) => assert_eq!(status, 503, "{body}"),
                None => break,
            }
        }
        acknowledged
    });
    // Sends one request first, because a stopping server would reset a connection that it has not accepted yet.
    let mut idle = process.connect();
    assert!(exchange(&mut idle, "GET", "/livez", "").is_some_and(|(status, _)| status == 200));
    process.signal("-TERM");
    let started = Instant::now();
    assert_eq!(answer(&mut held), Some((200, String::new())), "nothing has changed");
    assert_eq!(idle.read(&mut [0]).expect("closed in order"), 0);
    let acknowledged = writing.join().expect("it wrote until the end");
    assert_eq!(process.wait_for_exit().code(), Some(0));
    assert!(started.elapsed() < Duration::from_secs(10), "{:?}", started.elapsed());
    let process = Process::start(None, &arguments, &log);
    let (status, value) = process.request("GET", "/nacos/v1/cs/configs?dataId=k&group=g", "");
    assert!(status == 200 && value.parse::<u64>().expect("a number") >= acknowledged, "{value}");
    process.signal("-TERM");
    assert_eq!(process.wait_for_exit().code(), Some(0));
}

#[test]
fn hangup_and_user_signals_do_not_end_the_server() {
    let directory = tempfile::tempdir().expect("a directory");
    let log = directory.path().join("log");
    let process = Process::start(None, "--listen-api 127.0.0.1:0 --auth off --memory", &log);
    for (name, message) in
        [("-HUP", "settings reloaded"), ("-USR1", "SIGUSR1 ignored"), ("-USR2", "SIGUSR2 ignored")]
    {
        process.signal(name);
        until("the signal is taken", || {
            fs::read_to_string(&log).is_ok_and(|log| log.contains(message))
        });
    }
    assert_eq!(process.request("GET", "/readyz", "").0, 200);
    process.signal("-TERM");
    assert_eq!(process.wait_for_exit().code(), Some(0));
    let text = fs::read_to_string(&log).expect("a log of text");
    for message in ["\"settings reloaded\"", "\"stopping\"", "\"stopped\""] {
        let line = text.lines().find(|line| line.contains(message)).expect(message);
        assert!(line.contains("\"node\":\"n"), "{line}");
    }
}

/// Without a login, only requests from the same machine are accepted.
#[test]
fn dev_server_refuses_forwarded_requests() {
    let directory = tempfile::tempdir().expect("a directory");
    let log = directory.path().join("log");
    let process =
        Process::run("", "dev --nodes 1 --memory --listen-api 127.0.0.1:0 --listen-peer ''", &log);
    let target = "/nacos/v1/cs/configs?dataId=a&group=g";
    let request = |headers: &str| {
        let mut stream = process.connect();
        stream.write_all(request("GET", target, headers, "").as_bytes()).expect("sent");
        answer(&mut stream).expect("an answer")
    };
    assert_eq!(request("").0, 404);
    for header in ["X-Forwarded-For: 127.0.0.1", "Forwarded: for=10.0.0.1", "X-Real-IP: ::1"] {
        let (status, text) = request(&format!("{header}\r\n"));
        assert!(status == 403 && text.contains("`trine server --auth off`"), "{status} {text}");
    }
}

fn lines(log: &Path, message: &str) -> Vec<serde_json::Value> {
    let text = fs::read_to_string(log).expect("a log of text");
    let lines =
        text.lines().map(|line| serde_json::from_str(line).expect("one JSON object a line"));
    lines.filter(|line: &serde_json::Value| line["msg"] == message).collect()
}

#[test]
fn refused_login_is_logged_with_user_and_address() {
    let directory = tempfile::tempdir().expect("a directory");
    let log = directory.path().join("log");
    let process = Process::start(None, "--listen-api 127.0.0.1:0 --memory", &log);
    for _ in 0..3 {
        let login = "username=ann&password=wrong";
        assert_eq!(process.request("POST", "/nacos/v1/auth/login", login).0, 403);
    }
    let json = r#"{"username":"bob","password":"wrong"}"#;
    assert_eq!(process.request("POST", "/v1/login", json).0, 401);
    assert_eq!(process.request("GET", "/nacos/v1/cs/configs?dataId=a&group=g", "").0, 403);
    assert_eq!(process.metric(r#"trine_auth_failures_total{reason="wrong_password"}"#), 4.0);
    process.signal("-TERM");
    assert_eq!(process.wait_for_exit().code(), Some(0));
    let refused = lines(&log, "login refused");
    let count = |user: &str| -> u64 {
        let of_user = refused.iter().filter(|line| line["user"] == user);
        of_user.map(|line| line["count"].as_u64().expect("a number")).sum()
    };
    assert_eq!((count("ann"), count("bob")), (3, 1), "{refused:?}");
    let is_whole = |line: &serde_json::Value| {
        line["client"] == "127.0.0.1"
            && line["reason"] == "wrong_password"
            && line["node"].is_string()
    };
    assert!(refused.iter().all(is_whole), "{refused:?}");
    let denied = lines(&log, "request denied");
    assert_eq!(denied[0]["request"], "/nacos/v1/cs/configs");
}

/// Start, stop and restart are logged as events, without a warning.
#[test]
fn clean_restart_logs_its_timeline_and_no_warning() {
    let directory = tempfile::tempdir().expect("a directory");
    let (data, log) = (directory.path().join("data"), directory.path().join("log"));
    let arguments = format!("--listen-api 127.0.0.1:0 --data '{}'", data.display());
    for _ in 0..2 {
        let process = Process::start(None, &arguments, &log);
        process.signal("-TERM");
        assert_eq!(process.wait_for_exit().code(), Some(0));
        assert_eq!(lines(&log, "node ready").len(), 1);
        let elected = lines(&log, "leader changed");
        assert_eq!(elected.len(), 1);
        assert!(elected[0]["term"].is_u64() && elected[0]["leader"] == elected[0]["node"]);
        let text = fs::read_to_string(&log).expect("a log of text");
        assert!(!text.contains("\"level\":\"warn\""), "{text}");
    }
}

#[test]
fn data_directory_open_to_others_is_logged() {
    use std::os::unix::fs::PermissionsExt;
    let directory = tempfile::tempdir().expect("a directory");
    let (data, log) = (directory.path().join("data"), directory.path().join("log"));
    fs::create_dir(&data).expect("a directory");
    fs::set_permissions(&data, fs::Permissions::from_mode(0o755)).expect("ours");
    let arguments = format!("--listen-api 127.0.0.1:0 --data '{}'", data.display());
    let process = Process::start(None, &arguments, &log);
    process.signal("-TERM");
    assert_eq!(process.wait_for_exit().code(), Some(0));
    let narrowed =
        lines(&log, "data directory was accessible to other users: permissions restricted");
    assert_eq!(narrowed[0]["mode"], "755");
    assert_eq!(fs::metadata(&data).expect("there").permissions().mode() & 0o777, 0o700);
}

#[test]
fn metrics_listener_serves_only_metrics() {
    let directory = tempfile::tempdir().expect("a directory");
    let (log, token) = (directory.path().join("log"), directory.path().join("token"));
    fs::write(&token, "a-token-of-this-test\n").expect("a file");
    // The scrapes send `X-Forwarded-For`, because they would otherwise get the rights of a local
    // client.
    let scrape = |port: SocketAddr, headers: &str| {
        let mut stream = TcpStream::connect(port).expect("it listens");
        stream.write_all(request("GET", "/metrics", headers, "").as_bytes()).expect("sent");
        answer(&mut stream).expect("an answer").0
    };
    let arguments = "--listen-api 127.0.0.1:0 --memory --listen-metrics 127.0.0.1:0";
    let process = Process::start(None, arguments, &log);
    let address = process.metrics.expect("the banner names it");
    let forwarded = "X-Forwarded-For: 10.0.0.1\r\n";
    assert_eq!(scrape(address, forwarded), 200);
    assert_eq!(scrape(process.api, forwarded), 401);
    let mut stream = TcpStream::connect(address).expect("it listens");
    let other = exchange(&mut stream, "GET", "/nacos/v1/cs/configs?dataId=a&group=g", "");
    assert_eq!(other.expect("an answer").0, 404);
    drop(process);
    let arguments = format!("{arguments} --metrics-token-file '{}'", token.display());
    let process = Process::start(None, &arguments, &log);
    let bearer = format!("{forwarded}Authorization: Bearer a-token-of-this-test\r\n");
    for port in [process.metrics.expect("the banner names it"), process.api] {
        assert_eq!(scrape(port, forwarded), 401);
        assert_eq!(scrape(port, &bearer.replace("test", "tesT")), 401);
        assert_eq!(scrape(port, &bearer), 200);
    }
}

/// Neither the log nor the disk contains a password or a token, and the log contains no config.
#[test]
fn log_and_disk_contain_no_secrets() {
    let directory = tempfile::tempdir().expect("a directory");
    let (data, log) = (directory.path().join("data"), directory.path().join("log"));
    let password_file = directory.path().join("password");
    fs::write(&password_file, PASSWORD).expect("a file");
    let arguments = format!(
        "--listen-api 127.0.0.1:0 --admin-password-file '{}' --log-level trace --data '{}'",
        password_file.display(),
        data.display()
    );
    let process = Process::start(None, &arguments, &log);
    let login = |password: &str| {
        let body = format!("username=nacos&password={password}");
        process.request("POST", "/nacos/v1/auth/login", &body)
    };
    let (status, answer) = login(PASSWORD);
    assert_eq!(status, 200);
    let token = answer.split("accessToken\":\"").nth(1).and_then(|rest| rest.split('"').next());
    let token = token.expect("a token").to_owned();
    assert_eq!(login(&format!("{PASSWORD}x")).0, 403);
    let user = format!("username=ann%1b%5b2J&password={PASSWORD}&accessToken={token}");
    process.request("POST", "/nacos/v1/auth/users", &user);
    let body = format!("dataId=k&group=g&content={CONTENT}&accessToken={token}");
    assert_eq!(process.request("POST", "/nacos/v1/cs/configs", &body).0, 200);
    let with_password =
        format!("/nacos/v1/cs/configs?dataId=k&group=g&username=nacos&password={PASSWORD}");
    assert_eq!(process.request("GET", &with_password, "").0, 200);
    process.signal("-TERM");
    assert_eq!(process.wait_for_exit().code(), Some(0));
    let written = fs::read_to_string(&log).expect("a log of text");
    assert!(written.contains("\"msg\":\"stopping\""), "not a terminal, so JSON: {written}");
    for line in written.lines() {
        let line: serde_json::Value = serde_json::from_str(line).expect("one JSON object a line");
        assert!(line["ts"].is_string() && line["level"].is_string() && line["msg"].is_string());
    }
    for secret in [PASSWORD, CONTENT, &token, "\u{1b}"] {
        assert!(!written.contains(secret), "{secret:?} is in the log");
    }
    let mut disk_bytes = Vec::new();
    read_all(&data, &mut disk_bytes);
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
    let directory = tempfile::tempdir().expect("a directory");
    let log = directory.path().join("log");
    let arguments = "--listen-api 127.0.0.1:0 --auth off --memory --limits-connections 10000";
    let process = Process::start(Some(100), arguments, &log);
    let mut connections: Vec<TcpStream> = (0..150).map(|_| process.connect()).collect();
    until("the server runs out of descriptors", || {
        fs::read_to_string(&log).is_ok_and(|log| log.contains("could not be accepted"))
    });
    // Existing connections are still served.
    assert_eq!(exchange(&mut connections[0], "GET", "/livez", "").expect("an answer").0, 200);
    drop(connections);
    assert_eq!(process.request("GET", "/readyz", "").0, 200);
    let lines = fs::read_to_string(&log).expect("a log");
    assert!(lines.lines().count() < 20, "refusals are logged too often: {lines}");
    process.signal("-TERM");
    assert_eq!(process.wait_for_exit().code(), Some(0));
}

/// Ten thousand waiting long polls stay within a memory limit, and do not slow down other clients.
#[test]
#[ignore = "full run"]
fn ten_thousand_long_polls_use_bounded_memory() {
    const POLLS: usize = 10_000;
    /// Maximum memory of one waiting poll: connection, request and state of the planes.
    const POLL_BYTES_MAX: f64 = 48.0 * 1024.0;
    let directory = tempfile::tempdir().expect("a directory");
    let log = directory.path().join("log");
    let arguments = "--listen-api 127.0.0.1:0 --auth off --memory";
    let process = Process::start(None, arguments, &log);
    let before = process.metric("process_resident_memory_bytes");
    let mut polls: Vec<TcpStream> = (0..POLLS).map(|_| poll(&process, "watched")).collect();
    until("all polls are held", || process.metric("trine_config_listeners") == POLLS as f64);
    let each = (process.metric("process_resident_memory_bytes") - before) / POLLS as f64;
    assert!(each < POLL_BYTES_MAX, "{each} bytes a poll");
    let mut slowest = Duration::ZERO;
    for round in 0..20 {
        let started = Instant::now();
        let body = format!("serviceName=s&ip=10.0.0.1&port={}", round + 1);
        assert_eq!(process.request("POST", "/nacos/v1/ns/instance", &body).0, 200);
        slowest = slowest.max(started.elapsed());
    }
    assert!(slowest < Duration::from_secs(2), "{slowest:?}");
    let body = "dataId=watched&group=g&content=now";
    assert_eq!(process.request("POST", "/nacos/v1/cs/configs", body).0, 200);
    for poll in &mut polls {
        let (status, text) = answer(poll).expect("an answer");
        assert!(status == 200 && text.starts_with("watched%02g"), "{status} {text}");
    }
    assert_eq!(process.metric("trine_config_listeners"), 0.0);
}

/// No other client connects, so only the cache's own retry can accept the waiting client.
#[test]
#[cfg(target_os = "linux")]
fn cache_accepts_waiting_client_once_files_are_free() {
    let directory = tempfile::tempdir().expect("a directory");
    let log = directory.path().join("log");
    let arguments = "--memory --auth off --listen-api 127.0.0.1:0 --listen-redis 127.0.0.1:0 --cache-cluster single";
    let process = Process::start(Some(1024), arguments, &log);
    let limit_files = |files: u32| {
        let arguments = [format!("--pid={}", process.child.id()), format!("--nofile={files}:")];
        assert!(Command::new("prlimit").args(arguments).status().expect("prlimit").success());
    };
    let ping = || {
        let mut client = TcpStream::connect(process.redis.expect("a cache")).expect("it listens");
        client.set_read_timeout(Some(PATIENCE)).expect("a socket");
        client.write_all(b"PING\r\n").expect("sent");
        BufReader::new(client).lines()
    };
    let mut first = ping();
    assert_eq!(first.next().expect("a line").expect("a reply"), "+PONG");

    limit_files(3);
    let mut waiting = ping();
    let until = Instant::now() + PATIENCE;
    while !fs::read_to_string(&log).expect("a log").contains("cache could not be accepted") {
        assert!(Instant::now() < until, "no accept has failed");
        std::thread::yield_now();
    }
    limit_files(1024);
    assert_eq!(waiting.next().expect("a line").expect("a reply"), "+PONG");
}
