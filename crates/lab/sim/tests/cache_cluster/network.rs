//! Connections of machines and clients, and their packets.

use crate::client::Write;
use testkit::Pipe;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Port {
    Bus,
    Store,
}

#[derive(Clone, Debug, Hash)]
pub enum Packet {
    /// The connection is open.
    Open,
    Bytes(Vec<u8>),
    Close,
}

/// One end of a connection. `node` counts the machines first, then the clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct End {
    pub node: usize,
    /// Generation of the machine's process at this end. Always 0 for clients.
    pub generation: u64,
}

/// A connection. `ends[0]` is the end that opened it.
pub struct Connection {
    pub port: Port,
    pub ends: [End; 2],
    /// Packets on their way to each end.
    pub packets: [Pipe<Packet>; 2],
    pub is_closed: bool,
    /// Last write that a client has sent.
    pub write: Option<Write>,
}

impl Connection {
    pub fn new(port: Port, ends: [End; 2]) -> Self {
        Self { port, ends, packets: Default::default(), is_closed: false, write: None }
    }
}
