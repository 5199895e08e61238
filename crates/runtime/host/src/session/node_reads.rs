//! Answers requests that another node has forwarded on behalf of its clients. Each one has its own
//! session, which ends with the response.

use super::{
    Sessions,
    connection::{Connection, ConnectionFacts, Sending},
    slot::{AnySlot, HostedSession},
};
use crate::work::{ForwardedRequest, WorkLane};
use access::Principal;
use base::{ConnectionId, NodeId, Now};
use bytes::Bytes;
use edge::{CallId, Login, NodeResponse};
use node::{Forwarded, Input, QueryId, QueryReply};
use std::{net::Ipv4Addr, sync::Arc};

impl Sessions {
    /// Runs a session that answers the read. Its response is passed to `end_node_read`. Returns
    /// `false` if it is too late.
    #[must_use]
    pub(crate) fn answer_node_read(&self, now: Now, requested: ForwardedRequest) -> bool {
        let ForwardedRequest { query, request, received } = requested;
        if now.instant.since(received.instant) >= node::REPLY_TIMEOUT {
            // The node that forwarded the read no longer waits for the response.
            return false;
        }
        let nobody = (Ipv4Addr::UNSPECIFIED, 0).into();
        // The other node has already authenticated the client.
        let facts = ConnectionFacts {
            // The time in the queue also counts against the timeout of heavy steps.
            accepted: received,
            remote: nobody,
            local: nobody,
            login: Login::Required,
            is_client: false,
        };
        let connection = Connection::of_node_read(facts, query, heavy_lane(&request));
        let call = CallId(1);
        match request {
            Forwarded::Read(read) if nacos::serves(&read.uri) => {
                self.run_once::<nacos::Session>(
                    now,
                    connection,
                    nacos::Input::NodeRead { call, read },
                );
            }
            Forwarded::Read(read) => {
                self.run_once::<api::Session>(now, connection, api::Input::NodeRead { call, read });
            }
            Forwarded::Write(write) => {
                self.run_once::<api::Session>(
                    now,
                    connection,
                    api::Input::NodeWrite { call, write },
                );
            }
        }
        true
    }

    /// Starts a session with its only request.
    fn run_once<S: HostedSession>(&self, now: Now, connection: Connection, request: S::Input) {
        let slot = self.slots.begin::<S>(Arc::new(connection));
        slot.receive(request);
        slot.step(self, now);
    }

    /// Sends a response to the client of a session, or to the node whose read the session answers.
    pub(super) fn send_http(
        &self,
        slot: &dyn AnySlot,
        call: CallId,
        response: http::Response<Bytes>,
        principal: Principal,
    ) {
        match slot.connection().answers {
            Some(query) => self.end_node_read(slot.id(), query, &response),
            None => {
                let response = response.map(|body| slot.connection().hold(body));
                slot.connection().send(Sending::Http { call, response, principal });
            }
        }
    }

    /// Sends the response to the node that requested the read, and ends the session.
    fn end_node_read(
        &self,
        session: ConnectionId,
        (to, id): (NodeId, QueryId),
        response: &http::Response<Bytes>,
    ) {
        self.slots.remove(session);
        let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
        let headers = response.headers().iter();
        let response = NodeResponse {
            status: response.status().as_u16(),
            headers: headers
                .map(|(name, value)| (name.to_string(), text(value.as_bytes())))
                .collect(),
            body: text(response.body()),
        };
        self.lanes.push(Input::ClientsReply { to, id, reply: QueryReply::Response(response) });
    }
}

fn heavy_lane(request: &Forwarded) -> WorkLane {
    match request {
        // Only a request that is passed on as a whole has the address of its client.
        Forwarded::Read(read) if read.address.is_none() => WorkLane::Parts,
        Forwarded::Read(_) | Forwarded::Write(_) => WorkLane::Forwarded,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forwarded_request_does_not_share_the_lane_of_parts() {
        let lane = |address| {
            let (uri, seen) = ("/v1/warnings".into(), base::LogIndex(0));
            let read = edge::NodeRead { uri, principal: Principal::Open, seen, address };
            heavy_lane(&Forwarded::Read(read))
        };
        assert_eq!(lane(Some("127.0.0.1".into())), WorkLane::Forwarded);
        assert_eq!(lane(None), WorkLane::Parts);
    }
}
