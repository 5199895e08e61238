//! The only way in which tests start the binary, and their clients for HTTP and Redis.
//!
//! A test creates a [`Home`], and starts a [`Server`] in it. Processes and files end with the test, also after a panic.

mod home;
pub mod http;
mod process;
pub mod redis;
mod server;

pub use home::{Home, PROGRAM, engine};
pub use process::{Ended, Process};
pub use server::Server;

use std::{
    net::{SocketAddr, TcpStream},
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
        std::thread::park_timeout(Duration::from_millis(10));
    }
}

/// Repeats a check until it succeeds.
#[track_caller]
pub fn wait_until(expected: &str, mut check: impl FnMut() -> bool) {
    wait_for(expected, || check().then_some(()));
}

fn connect(address: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect(address).expect("it listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
    stream
}
