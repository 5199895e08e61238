//! The directory in which the commands of a test run.

use super::{Ended, Process};
use base::Engine;
use serde_json::Value;
use std::{
    env, fs,
    path::PathBuf,
    process::{Command, Stdio},
    sync::Arc,
};
use tempfile::TempDir;
use testkit::process::trine_command;

/// Path of the binary under test.
pub const PROGRAM: &str = env!("CARGO_BIN_EXE_trine");

/// Consensus engine of the servers that tests start: the one in the variable `CONSENSUS`, or Raft.
pub fn engine() -> Engine {
    env::var("CONSENSUS").map_or(Engine::Raft, |name| name.parse().expect("CONSENSUS"))
}

/// Temporary working directory, which also holds logs and login tokens. Clones share it.
#[derive(Clone)]
pub struct Home(Arc<TempDir>);

impl Home {
    pub fn new() -> Self {
        Self(Arc::new(tempfile::tempdir().expect("a directory")))
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::write(self.path(name), content).expect("a file");
    }

    /// `trine` with the words of `line` as arguments, and with pipes. `--flag=` passes an empty
    /// value.
    pub fn command(&self, line: &str) -> Command {
        self.command_through(&[PROGRAM], line)
    }

    /// Like `command`, for another build, or for a program that starts `trine`, such as `prlimit`.
    pub fn command_through(&self, program: &[&str], line: &str) -> Command {
        let mut command = trine_command(program, &line.split_whitespace().collect::<Vec<_>>());
        command.env("TRINE_CONSENSUS", engine().name());
        command.env("XDG_CONFIG_HOME", self.path("config")).current_dir(self.0.path());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Runs a command to its end.
    pub fn run(&self, line: &str) -> Ended {
        Process::spawn(&mut self.command(line)).finish()
    }

    /// Log of all servers that have run here under this name.
    pub fn log(&self, name: &str) -> String {
        let bytes = fs::read(self.path(&format!("{name}.log"))).expect("a log");
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Lines of that log with this message.
    pub fn logged(&self, name: &str, message: &str) -> Vec<Value> {
        let log = self.log(name);
        let lines = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        lines.filter(|line| line["msg"] == message).collect()
    }
}

impl Drop for Home {
    /// Prints the end of each log if the test has failed.
    fn drop(&mut self) {
        if !std::thread::panicking() || Arc::strong_count(&self.0) > 1 {
            return;
        }
        let files = fs::read_dir(self.0.path()).into_iter().flatten().flatten();
        for file in files.filter(|file| file.path().extension().is_some_and(|it| it == "log")) {
            let log = fs::read_to_string(file.path()).unwrap_or_default();
            let tail: Vec<&str> = log.lines().rev().take(30).collect();
            eprintln!("{}, newest first:\n{}", file.file_name().display(), tail.join("\n"));
        }
    }
}
