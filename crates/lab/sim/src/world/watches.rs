//! Watches of the `/v1` API, for hand-written scenarios.

use crate::world::{World, host_io::machine_address, scan::OPERATOR};
use bytes::Bytes;
use edge::{CallId, Login};
use host::{Arrival, Chunk, StreamId, TransportId};
use std::task::{Poll, Waker};

const CALL: CallId = CallId(1);

/// An open response with server-sent events.
#[derive(Clone, Copy, Debug)]
pub struct OpenWatch {
    machine: usize,
    connection: TransportId,
}

impl World {
    /// Sends the request for a watch to a running node.
    pub fn open_watch(&mut self, machine: usize, request: http::request::Builder) -> OpenWatch {
        let host = self.machines[machine].host().expect("the node runs");
        let now = self.machines[machine].now(self.now);
        let connection =
            host.connections.open(now, OPERATOR, machine_address(machine, 8848), Login::Open);
        let request = request.body(Bytes::new()).expect("the path is plain");
        host.deliver(now, connection, Arrival::Http { call: CALL, forwarded: None, request });
        self.process_host_outputs(machine);
        OpenWatch { machine, connection }
    }

    /// Takes the text that a watch has received since the last call.
    pub fn read_watch(&mut self, OpenWatch { machine, connection }: OpenWatch) -> String {
        let host = self.machines[machine].host().expect("the node runs");
        let now = self.machines[machine].now(self.now);
        let mut text = String::new();
        while let Poll::Ready(Some(Chunk::Bytes(part))) =
            host.poll_stream(now, connection, StreamId::Events(CALL), Waker::noop())
        {
            text.push_str(&String::from_utf8_lossy(&part));
        }
        self.process_host_outputs(machine);
        text
    }
}
