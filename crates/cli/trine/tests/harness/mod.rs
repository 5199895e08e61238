//! Servers of the binary under test, on top of `testkit::process`, and clients for HTTP and Redis.
//!
//! A test creates a [`Home`], and starts a [`Server`] in it. Processes and files end with the test,
//! also after a panic.

mod home;
pub mod http;
pub mod redis;
mod server;

pub use home::{Home, PROGRAM, engine};
pub use server::Server;
pub use testkit::process::{Ended, PATIENCE, Process, wait_for, wait_until};

use std::net::{SocketAddr, TcpStream};

pub fn connect(address: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect(address).expect("it listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
    stream
}
