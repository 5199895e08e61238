//! Linux and macOS.

use super::Stop;
use rustix::{
    process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid},
    termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr},
};
use std::{
    fs, io,
    os::unix::{
        fs::{MetadataExt, fchown, lchown},
        process::ExitStatusExt,
    },
    path::Path,
    process::{Child, ExitStatus},
};
use tokio::{
    signal::unix::{self, SignalKind, signal},
    task::JoinHandle,
};

/// The environment variable with the user's home directory.
pub(crate) const HOME_VARIABLE: &str = "HOME";

/// Receives the requests to end this process.
pub(crate) struct StopSignals {
    terminate: unix::Signal,
    interrupt: unix::Signal,
}

impl StopSignals {
    pub(crate) fn listen() -> io::Result<Self> {
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    pub(crate) async fn recv(&mut self) -> Stop {
        tokio::select! {
            biased;
            _ = self.terminate.recv() => Stop::Terminate,
            _ = self.interrupt.recv() => Stop::Interrupt,
        }
    }
}

/// A child process that can be awaited and stopped.
pub(crate) struct Job {
    child: Child,
    exited: JoinHandle<()>,
}

impl Job {
    pub(crate) fn new(child: Child) -> Self {
        Self { exited: wait_for_exit(Pid::from_child(&child)), child }
    }

    /// Completes when the process has exited. It can be canceled and called again, until it has
    /// completed.
    pub(crate) async fn exited(&mut self) {
        let _ = (&mut self.exited).await;
    }

    pub(crate) fn send(&mut self, stop: Stop) {
        let signal = match stop {
            Stop::Interrupt => Signal::INT,
            Stop::Terminate => Signal::TERM,
            Stop::Kill => Signal::KILL,
        };
        // Fails only if the process has already exited.
        let _ = kill_process(Pid::from_child(&self.child), signal);
    }

    /// Blocks until the process has exited, and reaps it.
    pub(crate) fn wait(mut self) -> io::Result<ExitStatus> {
        self.child.wait()
    }
}

/// Completes when the process has exited, but does not reap it. So its pid cannot be reused until
/// `Child::wait` is called.
fn wait_for_exit(pid: Pid) -> JoinHandle<()> {
    tokio::task::spawn_blocking(move || {
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        while let Err(rustix::io::Errno::INTR) = waitid(WaitId::Pid(pid), options) {}
    })
}

/// The exit code, or 128 plus the signal that ended the process.
pub(crate) fn exit_code(status: ExitStatus) -> Option<i32> {
    status.code().or_else(|| status.signal().map(|signal| 128 + signal))
}

/// Reads a password from the terminal. Switches echo off before the prompt appears. `rpassword`
/// alone does so only after the prompt, so a password that is pasted or typed immediately could
/// become visible.
pub(crate) fn prompt_password(prompt: &str) -> io::Result<String> {
    let terminal = fs::File::open("/dev/tty")?;
    let before = tcgetattr(&terminal)?;
    let mut silent = before.clone();
    silent.local_modes.remove(LocalModes::ECHO);
    tcsetattr(&terminal, OptionalActions::Now, &silent)?;
    let password = rpassword::prompt_password(prompt);
    tcsetattr(&terminal, OptionalActions::Now, &before)?;
    password
}

/// Gives a file the owner, the group and the permissions of another.
pub(crate) fn copy_access(from: &fs::Metadata, to: &fs::File) -> io::Result<()> {
    fchown(to, Some(from.uid()), Some(from.gid()))?;
    to.set_permissions(from.permissions())
}

/// Gives a directory the owner and the group of another. It follows no link.
pub(crate) fn copy_owner(from: &fs::Metadata, to: &Path) -> io::Result<()> {
    lchown(to, Some(from.uid()), Some(from.gid()))
}
