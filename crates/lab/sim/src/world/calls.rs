//! HTTP requests of callers outside the world. Unlike [`World::request`], they do not wait for the
//! response, so several can be pending. The tap reports the responses.

use crate::world::{
    MachineEvent, QueuedEvent, World,
    host_io::machine_address,
    scan::{OPERATOR, take_response},
    tap::Tapped,
};
use base::Duration;
use bytes::Bytes;
use edge::{CallId, Login};
use host::{Arrival, Host, Sending, TransportId};

/// Time from a caller to the node beside it.
const LOOPBACK_TIME: Duration = Duration::from_micros(100);

/// A request that a node has received and not answered.
pub(crate) struct PendingCall {
    number: u64,
    connection: TransportId,
}

impl World {
    /// Sends a request to the node of a machine. [`Tapped::NodeReplied`] follows, with the number
    /// `call`.
    pub fn call_node(&mut self, machine: usize, call: u64, request: http::Request<Bytes>) {
        let event = MachineEvent::Call { number: call, request: Box::new(request) };
        self.queue.push(self.now.after(LOOPBACK_TIME), QueuedEvent::Machine(machine, event));
    }

    pub(super) fn receive_call(
        &mut self,
        machine: usize,
        number: u64,
        request: http::Request<Bytes>,
    ) {
        let Some(host) = self.machines[machine].host().cloned() else {
            return self.tap.report(Tapped::NodeReplied { call: number, response: None });
        };
        let now = self.machines[machine].now(self.now);
        let connection =
            host.connections.open(now, OPERATOR, machine_address(machine, 8848), Login::Open);
        host.deliver(now, connection, Arrival::Http { call: CallId(1), forwarded: None, request });
        self.machines[machine].calls.push(PendingCall { number, connection });
    }

    pub(super) fn answer_calls(&mut self, machine: usize, host: &Host) {
        let (now, tap) = (self.machines[machine].now(self.now), &mut self.tap);
        self.machines[machine].calls.retain(|call| {
            let Some(sending) = take_response(host, call.connection) else { return true };
            let response =
                if let Sending::Http { response, .. } = sending { Some(response) } else { None };
            tap.report(Tapped::NodeReplied { call: call.number, response });
            host.close(now, call.connection, "the request is complete");
            false
        });
    }

    /// Ends the calls to a machine whose process has ended.
    pub(crate) fn abort_calls(&mut self, machine: usize) {
        for call in std::mem::take(&mut self.machines[machine].calls) {
            self.tap.report(Tapped::NodeReplied { call: call.number, response: None });
        }
    }
}
