//! Starts Trine and other programs, for tests and benchmarks. Scripts use `tests/launcher`.
#![allow(clippy::disallowed_methods, reason = "real processes need real time and threads")]
#![allow(clippy::missing_panics_doc, reason = "a panic fails the test that uses the process")]

use crate::reserve_port;
use std::{
    env,
    ffi::OsStr,
    fs::{self, File},
    io::{self, Read, Write},
    path::Path,
    process::{Child, Command},
    thread,
    time::{Duration, Instant},
};

/// Maximum time for any expected event. A working server needs much less.
pub const PATIENCE: Duration = Duration::from_secs(110);

/// Repeats a check until it returns a value.
#[track_caller]
pub fn wait_for<T>(expected: &str, mut check: impl FnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        if let Some(value) = check() {
            return value;
        }
        assert!(began.elapsed() < PATIENCE, "not within {PATIENCE:?}: {expected}");
        thread::park_timeout(Duration::from_millis(10));
    }
}

/// Repeats a check until it succeeds.
#[track_caller]
pub fn wait_until(expected: &str, mut check: impl FnMut() -> bool) {
    wait_for(expected, || check().then_some(()));
}

/// The command `trine ARGUMENTS`, isolated from the developer's settings and from other tests.
///
/// `program` is the binary, or the words of a command that runs it, such as `prlimit`.
pub fn trine_command(program: &[impl AsRef<OsStr>], arguments: &[&str]) -> Command {
    let mut command = Command::new(&program[0]);
    command.args(&program[1..]).args(arguments);
    for (name, _) in env::vars_os() {
        if name.as_encoded_bytes().starts_with(b"TRINE_") {
            command.env_remove(name);
        }
    }
    let has_peer_address = arguments.iter().any(|word| word.starts_with("--listen-peer"));
    if arguments.first() == Some(&"server") && !has_peer_address {
        // The default port, on all interfaces, would block the clusters of other tests.
        command.env("TRINE_LISTEN_PEER", format!("127.0.0.1:{}", reserve_port()));
    }
    command
}

/// Exit code, standard output and standard error.
pub type Ended = (i32, String, String);

/// A process that is killed when this value is dropped.
#[derive(Debug)]
pub struct Process(pub Child);

impl Process {
    /// Starts a program that must exist.
    pub fn spawn(command: &mut Command) -> Self {
        Self(command.spawn().unwrap_or_else(|error| panic!("{command:?}: {error}")))
    }

    /// Starts a server. In `folder`, its output replaces `NAME.out`, and its log is appended to
    /// `NAME.log`.
    ///
    /// # Errors
    /// If a file cannot be opened, or the program cannot be started.
    pub fn spawn_server(command: &mut Command, folder: &Path, name: &str) -> io::Result<Self> {
        let output = File::create(folder.join(format!("{name}.out")))?;
        let log =
            File::options().create(true).append(true).open(folder.join(format!("{name}.log")))?;
        command.stdout(output).stderr(log).spawn().map(Self)
    }

    /// Writes the whole standard input.
    #[must_use]
    pub fn with_input(mut self, input: &str) -> Self {
        // A write error is ignored, because the command may exit without reading its input.
        let _ = self.0.stdin.take().expect("piped").write_all(input.as_bytes());
        self
    }

    /// Waits for the next line of standard output.
    pub fn output_line(&mut self) -> String {
        read_line(self.0.stdout.as_mut().expect("piped"))
    }

    /// Waits for the next line of standard error.
    pub fn error_line(&mut self) -> String {
        read_line(self.0.stderr.as_mut().expect("piped"))
    }

    /// Sends a signal, such as `TERM`. After `STOP` on Linux, waits until no thread runs any more.
    pub fn signal(&self, name: &str) {
        let id = self.0.id().to_string();
        let sent = Command::new("kill").args([&format!("-{name}"), &id]).status();
        assert!(sent.expect("kill is installed").success(), "kill -{name}");
        if cfg!(target_os = "linux") && name == "STOP" {
            let threads = || fs::read_dir(format!("/proc/{id}/task")).expect("a process");
            wait_until("all threads stop", || threads().all(is_stopped));
        }
    }

    /// Exit code, if the process has ended.
    pub fn exit_code(&mut self) -> Option<i32> {
        let status = self.0.try_wait().expect("a child")?;
        Some(status.code().unwrap_or_else(|| panic!("no exit code: {status}")))
    }

    /// Waits until the process ends by itself. Returns the unread rest of its output.
    #[must_use]
    pub fn finish(mut self) -> Ended {
        drop(self.0.stdin.take());
        let (output, errors) = (read_all(self.0.stdout.take()), read_all(self.0.stderr.take()));
        let code = wait_for("the process ends", || self.exit_code());
        (code, output.join().expect("plain text"), errors.join().expect("plain text"))
    }

    /// Sends `SIGKILL`, and waits for the end.
    pub fn kill(&mut self) {
        // Errors are ignored, because the process may have ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Reads without a buffer, so that the rest stays in the pipe.
fn read_line(pipe: &mut impl Read) -> String {
    let (mut line, mut byte) = (Vec::new(), [0]);
    loop {
        pipe.read_exact(&mut byte).expect("a further line");
        if byte == *b"\n" {
            return String::from_utf8(line).expect("plain text");
        }
        line.extend(byte);
    }
}

fn read_all(pipe: Option<impl Read + Send + 'static>) -> thread::JoinHandle<String> {
    thread::spawn(|| pipe.map(|it| io::read_to_string(it).expect("plain text")).unwrap_or_default())
}

fn is_stopped(thread: io::Result<fs::DirEntry>) -> bool {
    let stat = fs::read_to_string(thread.expect("a thread").path().join("stat"));
    // In `stat`, the thread's state follows its name in parentheses. `T` means stopped.
    stat.is_ok_and(|stat| stat.rsplit(") ").next().is_some_and(|rest| rest.starts_with('T')))
}
