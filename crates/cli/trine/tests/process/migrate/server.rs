//! Trine server in memory, with a logged-in administrator.

use serde_json::Value;
use std::{
    io::{BufRead, BufReader, Write},
    path::PathBuf,
    process::{Child, Command, Output, Stdio},
};

const TRINE: &str = env!("CARGO_BIN_EXE_trine");

pub struct Server {
    process: Child,
    url: String,
    /// Directory for login tokens.
    config: PathBuf,
}

impl Server {
    pub fn start() -> Self {
        let mut process = Command::new(TRINE)
            .args(["server", "--memory", "--listen-api", "127.0.0.1:0", "--listen-grpc", ""])
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("the binary was built");
        let mut lines = BufReader::new(process.stdout.take().expect("piped")).lines();
        let mut find = |start: &str| loop {
            let line = lines.next().expect("the banner contains it").expect("text");
            if let Some((_, rest)) = line.split_once(start) {
                break rest.split_whitespace().next().expect("a word").to_owned();
            }
        };
        let url = format!("http://{}", find("http://").trim_end_matches("/v1"));
        let password = find("password ");
        find("ready in");
        let config = std::env::temp_dir().join(format!("trine-migrate-{}", process.id()));
        let server = Self { process, url, config };
        let (code, _, errors) = server.run_with("login", &format!("{password}\n"));
        assert_eq!(code, 0, "{errors}");
        server
    }

    /// Runs a command to its end. Returns exit code, standard output and standard error.
    pub fn run_with(&self, line: &str, input: &str) -> (i32, String, String) {
        finish(self.spawn(line, input))
    }

    /// Starts a command.
    pub fn spawn(&self, line: &str, input: &str) -> Child {
        let mut child = Command::new(TRINE)
            .args(line.split_whitespace())
            .env("TRINE_SERVER", &self.url)
            .env("XDG_CONFIG_HOME", &self.config)
            .env_remove("TRINE_TOKEN_FILE")
            .env_remove("TRINE_NAMESPACE")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the binary was built");
        // A write error is ignored, because the command may exit without reading its input.
        let _ = child.stdin.take().expect("piped").write_all(input.as_bytes());
        child
    }

    /// Command that names this server as the source.
    pub fn migrate_from_itself(&self) -> String {
        format!("migrate {} --yes", self.url.replace("http://", "nacos://"))
    }

    /// Runs a command that must succeed and print JSON.
    pub fn json(&self, line: &str) -> Value {
        let (code, output, errors) = self.run_with(&format!("{line} -o json"), "");
        assert_eq!(code, 0, "{line}: {errors}");
        serde_json::from_str(&output).expect("JSON")
    }
}

/// Waits for the end of a command. Returns exit code, standard output and standard error.
pub fn finish(command: Child) -> (i32, String, String) {
    let Output { status, stdout, stderr } = command.wait_with_output().expect("it ends");
    let text = |bytes| String::from_utf8(bytes).expect("plain text");
    (status.code().expect("not killed"), text(stdout), text(stderr))
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
        let _ = std::fs::remove_dir_all(&self.config);
    }
}
