//! Windows.

use super::Stop;
use std::{
    fs, io,
    path::Path,
    process::{Child, Command, ExitStatus},
    time::Duration,
};
use tokio::signal::windows::{CtrlBreak, CtrlC, CtrlClose, ctrl_break, ctrl_c, ctrl_close};

pub(crate) use rpassword::prompt_password;

pub(crate) const HOME_VARIABLE: &str = "USERPROFILE";

/// A job is polled, because nothing could kill a `Child` while a thread waits for it.
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Receives Ctrl-C, Ctrl-Break and the closing of the console.
pub(crate) struct StopSignals {
    interrupt: CtrlC,
    terminate: CtrlBreak,
    close: CtrlClose,
}

impl StopSignals {
    pub(crate) fn listen() -> io::Result<Self> {
        Ok(Self { interrupt: ctrl_c()?, terminate: ctrl_break()?, close: ctrl_close()? })
    }

    pub(crate) async fn recv(&mut self) -> Stop {
        tokio::select! {
            biased;
            _ = self.terminate.recv() => Stop::Terminate,
            _ = self.close.recv() => Stop::Terminate,
            _ = self.interrupt.recv() => Stop::Interrupt,
        }
    }
}

/// A child process that can be awaited and stopped.
pub(crate) struct Job(Child);

impl Job {
    pub(crate) fn new(child: Child) -> Self {
        Self(child)
    }

    pub(crate) async fn exited(&mut self) {
        while let Ok(None) = self.0.try_wait() {
            tokio::time::sleep(EXIT_POLL_INTERVAL).await;
        }
    }

    pub(crate) fn send(&mut self, stop: Stop) {
        match stop {
            // The console sends Ctrl-C to all its processes.
            Stop::Interrupt => {}
            Stop::Terminate | Stop::Kill => {
                // `kill` alone would end only the interpreter of a batch file, whose program would
                // go on without the lock.
                let id = self.0.id().to_string();
                let _ = Command::new("taskkill").args(["/T", "/F", "/PID", &id]).output();
                // Fails only if the process has already exited.
                let _ = self.0.kill();
            }
        }
    }

    pub(crate) fn wait(mut self) -> io::Result<ExitStatus> {
        self.0.wait()
    }
}

pub(crate) fn exit_code(status: ExitStatus) -> Option<i32> {
    status.code()
}

/// A new file inherits its access rules from its directory, so only the attributes are copied.
pub(crate) fn copy_access(from: &fs::Metadata, to: &fs::File) -> io::Result<()> {
    to.set_permissions(from.permissions())
}

/// Does nothing, because a new directory inherits its access rules.
pub(crate) fn copy_owner(_from: &fs::Metadata, _to: &Path) -> io::Result<()> {
    Ok(())
}
