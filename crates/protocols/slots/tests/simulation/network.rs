//! Connections between hosts.

use slots::LinkId;
use testkit::Pipe;

/// One end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct End {
    pub host: usize,
    pub generation: u64,
    /// `None` on the accepting end until it has accepted the connection.
    pub link: Option<LinkId>,
}

/// A connection. The host at end 0 has opened it.
pub struct Connection {
    pub ends: [End; 2],
    pub closed: bool,
    /// Frames on their way to each end.
    pub frames: [Pipe<Vec<u8>>; 2],
}

impl Connection {
    pub fn new(ends: [End; 2]) -> Self {
        Self { ends, closed: false, frames: Default::default() }
    }
}
