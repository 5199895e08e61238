//! Windows.

use std::{
    io, panic,
    process::{Command, ExitCode},
    thread,
};
use tokio::signal::windows::{CtrlBreak, CtrlC, ctrl_break, ctrl_c};

/// Here, `SO_REUSEADDR` would share a port with another program's listener.
pub(crate) const NEEDS_REUSE_ADDRESS: bool = false;

/// As on Linux. Microsoft's linker gives the main thread 1 MiB, which an unoptimized build nearly
/// fills.
const MAIN_STACK_BYTES: usize = 8 << 20;

pub(crate) fn run_main(main: fn() -> ExitCode) -> ExitCode {
    let builder = thread::Builder::new().name("main".to_owned()).stack_size(MAIN_STACK_BYTES);
    let thread = builder.spawn(main).expect("a new process can start a thread");
    thread.join().unwrap_or_else(|cause| panic::resume_unwind(cause))
}

/// Only `trine server` needs this, and it does not start on Windows.
pub(crate) fn exec(_command: &mut Command) -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, "Windows cannot replace a process")
}

/// Ctrl-C and Ctrl-Break, which stop the server.
pub(crate) struct Signals {
    interrupt: CtrlC,
    terminate: CtrlBreak,
}

impl Signals {
    pub(crate) fn listen() -> io::Result<Self> {
        Ok(Self { interrupt: ctrl_c()?, terminate: ctrl_break()? })
    }

    /// Waits for a stop signal. Windows has no signal for a reload.
    pub(crate) async fn stop(&mut self, _reload: impl Fn()) {
        tokio::select! {
            biased;
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
        }
    }
}
