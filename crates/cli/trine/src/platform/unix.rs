//! Linux and macOS.

use std::{
    io,
    os::unix::process::CommandExt,
    process::{Command, ExitCode},
};
use tokio::signal::unix::{Signal, SignalKind, signal};

/// Whether a socket needs `SO_REUSEADDR` for a port that closed connections still use.
pub(crate) const NEEDS_REUSE_ADDRESS: bool = true;

/// Runs the program on a stack that is large enough.
pub(crate) fn run_main(main: fn() -> ExitCode) -> ExitCode {
    main()
}

/// Replaces this process. Returns only if that fails.
pub(crate) fn exec(command: &mut Command) -> io::Error {
    command.exec()
}

/// Ctrl-C and SIGTERM, which stop the server, and signals that would otherwise kill the process.
pub(crate) struct Signals {
    interrupt: Signal,
    terminate: Signal,
    hangup: Signal,
    user1: Signal,
    user2: Signal,
}

impl Signals {
    /// Registers the signal handlers.
    ///
    /// # Errors
    /// If the operating system refuses a handler.
    pub(crate) fn listen() -> io::Result<Self> {
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hangup: signal(SignalKind::hangup())?,
            user1: signal(SignalKind::user_defined1())?,
            user2: signal(SignalKind::user_defined2())?,
        })
    }

    /// Waits for a stop signal. Until then, calls `reload` at each SIGHUP.
    pub(crate) async fn stop(&mut self, reload: impl Fn()) {
        loop {
            tokio::select! {
                biased;
                _ = self.interrupt.recv() => return,
                _ = self.terminate.recv() => return,
                _ = self.hangup.recv() => reload(),
                _ = self.user1.recv() => tracing::info!("SIGUSR1 ignored"),
                _ = self.user2.recv() => tracing::info!("SIGUSR2 ignored"),
            }
        }
    }
}
