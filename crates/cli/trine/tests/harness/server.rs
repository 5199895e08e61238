//! A running `trine server` or `trine dev`, and the command line as its client.

use super::{Ended, Home, PROGRAM, Process, http, wait_for, wait_until};
use serde_json::Value;
use std::{fs, net::SocketAddr, process::Command};

/// A server that is killed when this value is dropped.
pub struct Server {
    pub process: Process,
    pub home: Home,
    /// Name of its log in `home`.
    name: String,
    /// Standard output until the server was ready.
    banner: String,
}

impl Server {
    /// Runs `trine LINE`, and waits until the server is ready.
    pub fn start(home: &Home, line: &str) -> Self {
        let mut server = Self::spawn(home, "server", home.command(line));
        server.wait_ready();
        server
    }

    /// Starts a server without a data directory, and logs in as its administrator.
    pub fn logged_in() -> Self {
        let server = Self::in_memory();
        server.log_in();
        server
    }

    /// Starts a server without a data directory. It requires a login.
    pub fn in_memory() -> Self {
        Self::start(&Home::new(), "server --memory --listen-api 127.0.0.1:0 --listen-grpc=")
    }

    /// Starts a server without a data directory or logins, after `ulimit LIMIT`.
    pub fn with_ulimit(limit: &str, options: &str) -> Self {
        let home = Home::new();
        let shell = ["sh", "-c", &format!(r#"ulimit {limit} && exec "$0" "$@""#), PROGRAM];
        let line = format!("server --listen-api 127.0.0.1:0 --auth off --memory {options}");
        let mut server = Self::spawn(&home, "server", home.command_through(&shell, &line));
        server.wait_ready();
        server
    }

    /// Starts a server without waiting for it. It appends to the log with this name.
    pub fn spawn(home: &Home, name: &str, mut command: Command) -> Self {
        let process = Process::spawn_server(&mut command, &home.path(""), name)
            .unwrap_or_else(|error| panic!("{command:?}: {error}"));
        Self { process, home: home.clone(), name: name.to_owned(), banner: String::new() }
    }

    /// Waits until the server answers clients. It may still be catching up.
    pub fn wait_ready(&mut self) {
        let file = self.home.path(&format!("{}.out", self.name));
        self.banner = wait_for(&format!("{} is ready", self.name), || {
            let code = self.process.exit_code();
            let banner = fs::read_to_string(&file).expect("plain text");
            let is_ready = banner.contains("\n  ready") || banner.contains("\n  starting");
            assert!(is_ready || code.is_none(), "{} has ended with {code:?}", self.name);
            is_ready.then_some(banner)
        });
    }

    /// Sends `SIGTERM`, and waits for a clean exit.
    pub fn stop(self) {
        self.process.signal("TERM");
        assert_eq!(self.process.finish().0, 0);
    }

    /// Words of the banner that follow this word, such as `redis` or `password`.
    fn after<'a>(&'a self, word: &'a str) -> impl Iterator<Item = &'a str> {
        let words = self.banner.split_whitespace();
        words.clone().zip(words.skip(1)).filter(move |(it, _)| *it == word).map(|(_, next)| next)
    }

    /// Addresses that the banner shows for a listener: `nacos`, `grpc`, `redis`, `peers` or
    /// `metrics`.
    pub fn addresses(&self, listener: &str) -> Vec<SocketAddr> {
        let parts = self.after(listener).flat_map(|url| url.split(['/', ',']));
        parts.filter_map(|part| part.parse().ok()).collect()
    }

    pub fn address(&self, listener: &str) -> SocketAddr {
        *self.addresses(listener).first().unwrap_or_else(|| panic!("{listener}: {}", self.banner))
    }

    /// URL of the API, without a path.
    pub fn url(&self) -> &str {
        let url = self.after("api").chain(self.after("console")).next();
        url.expect("the banner shows it").trim_end_matches("/v1").trim_end_matches('/')
    }

    /// Password that the server has generated for its administrator.
    pub fn password(&self) -> &str {
        self.after("password").next().expect("the banner shows it")
    }

    pub fn log(&self) -> String {
        self.home.log(&self.name)
    }

    #[track_caller]
    pub fn wait_logged(&self, text: &str) {
        wait_until(&format!("`{text}` is logged"), || self.log().contains(text));
    }

    /// Standard output so far.
    pub fn printed(&self) -> String {
        fs::read_to_string(self.home.path(&format!("{}.out", self.name))).expect("plain text")
    }

    #[track_caller]
    pub fn wait_printed(&self, text: &str) {
        wait_until(&format!("`{text}` is printed"), || self.printed().contains(text));
    }

    /// Opens a connection to the API.
    pub fn connect(&self) -> http::Connection {
        http::Connection::open(self.address("nacos"))
    }

    /// Sends a request on a new connection.
    pub fn request(&self, verb: &str, target: &str, body: &str) -> http::Response {
        self.connect().request(verb, target, "", body).expect("an answer")
    }

    /// Values of a metric, one for each set of labels. `name` may include the labels.
    pub fn metric(&self, name: &str) -> Vec<f64> {
        let page = self.request("GET", "/metrics", "").body;
        let series = page.lines().filter_map(|line| line.strip_prefix(name));
        let values = series.filter(|rest| rest.starts_with([' ', '{']));
        values.filter_map(|rest| rest.rsplit(' ').next()?.parse().ok()).collect()
    }

    /// `trine LINE`, as a client of this server.
    pub fn command(&self, line: &str) -> Command {
        let mut command = self.home.command(line);
        command.env("TRINE_SERVER", self.url());
        command
    }

    /// Starts a command that keeps running.
    pub fn spawn_command(&self, line: &str) -> Process {
        Process::spawn(&mut self.command(line))
    }

    /// Runs a command to its end.
    pub fn run_with(&self, line: &str, input: &str) -> Ended {
        self.spawn_command(line).with_input(input).finish()
    }

    /// Runs a command that must succeed. Returns its standard output.
    #[track_caller]
    pub fn run(&self, line: &str) -> String {
        let (code, output, errors) = self.run_with(line, "");
        assert_eq!(code, 0, "{line}: {errors}");
        output
    }

    /// Runs a command that must succeed. Returns its output as JSON.
    #[track_caller]
    pub fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run(&format!("{line} -o json"))).expect("JSON")
    }

    /// Runs a command that must fail with this code, and without output. Returns its standard
    /// error.
    #[track_caller]
    pub fn fails(&self, exit: i32, line: &str) -> String {
        let (code, output, errors) = self.run_with(line, "");
        assert_eq!((code, output.as_str()), (exit, ""), "{line}: {errors}");
        errors
    }

    /// Logs in with the generated password.
    pub fn log_in(&self) {
        let (code, _, errors) = self.run_with("login", &format!("{}\n", self.password()));
        assert_eq!(code, 0, "{errors}");
    }
}
