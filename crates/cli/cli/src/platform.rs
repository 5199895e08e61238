//! Signals, child processes, file owners and the terminal, which differ between operating systems.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub(crate) use unix::*;
#[cfg(windows)]
pub(crate) use windows::*;

/// A request to end a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// Ctrl-C. The process may handle it.
    Interrupt,
    /// SIGTERM. The process may handle it, except on Windows.
    Terminate,
    /// SIGKILL.
    Kill,
}
