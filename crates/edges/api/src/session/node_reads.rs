//! Reads that nodes forward to each other: `node=`, and routes that merge the state of all nodes.

use super::{Call, Received, Session};
use crate::{
    Output,
    operation::{ARCHIVE, HttpResponse},
    params::Params,
    problem::Problem,
};
use base::{LogIndex, Now};
use bytes::Bytes;
use edge::{
    CallId, INDEX_HEADER, NODE_RESPONSE_BYTES_MAX, NodeRead, NodeResponse, NodeWrite, Views,
};
use http::{Request, Response};

/// Returns a problem if the response does not fit into a message between nodes.
pub(super) fn refuse(response: &HttpResponse) -> Option<Problem> {
    if response.content_type == ARCHIVE {
        return Some(Problem::invalid(
            "archives are not passed on by another node",
            "messages between nodes contain text only",
            "leave out `node`: all nodes have the same configs",
        ));
    }
    (response.body.len() > NODE_RESPONSE_BYTES_MAX).then(|| {
        Problem::new(
            413,
            "too-large",
            "the response is too long to be passed on by another node",
            format!("its limit is {} MiB", NODE_RESPONSE_BYTES_MAX >> 20),
            "ask for a smaller page, or ask the node at its own address, with its name in `node`",
        )
    })
}

impl Session {
    /// Answers a read that another node has forwarded.
    pub(super) fn node_read(&mut self, now: Now, views: &dyn Views, call: CallId, read: NodeRead) {
        let node = crate::names::of_nodes(views).of(self.facts.connection.node);
        let location = format!("GET {} on {node}", read.uri);
        self.answered_read = Some(location.clone());
        let request = Request::get(&*read.uri).body(Bytes::new()).map_err(|error| {
            Problem::invalid("the other node sent an invalid path", error.to_string(), "report it")
        });
        let request = request.and_then(|request| {
            Params::parse(request.uri().query().unwrap_or_default())?.refuse_watch()?;
            Ok(request)
        });
        match request {
            Ok(request) => {
                let address = read.address.unwrap_or_default();
                let of_node = Some((read.principal, read.seen));
                self.request(now, views, Received { call, address, request, of_node });
            }
            Err(problem) => self.refuse(views, call, read.principal, &location, problem),
        }
    }

    /// Carries out a write that another node has forwarded. Only cache keys are accepted, because
    /// all other writes need the client's token, so that the log can check its permissions again.
    pub(super) fn node_write(
        &mut self,
        now: Now,
        views: &dyn Views,
        call: CallId,
        write: NodeWrite,
    ) {
        let NodeWrite { method, uri, body, principal, address } = write;
        match Request::builder().method(&*method).uri(&*uri).body(Bytes::from(body)) {
            Ok(request) if uri.starts_with("/v1/cache/keys/") => {
                let of_node = Some((principal, LogIndex(0)));
                self.request(now, views, Received { call, address, request, of_node });
            }
            Ok(_) | Err(_) => {
                let problem = Problem::invalid(
                    "nothing was changed",
                    "another node has forwarded a request that is not about a cache key",
                    "check that all nodes run the same version",
                );
                self.refuse(views, call, principal, &format!("{method} {uri}"), problem);
            }
        }
    }

    /// Sends the response of another node, with its headers.
    pub(super) fn relay(&mut self, views: &dyn Views, call: &Call, response: NodeResponse) {
        if call.dropped {
            return;
        }
        let mut head = Response::builder().status(response.status);
        for (name, value) in response.headers {
            if name == INDEX_HEADER {
                // Later reads of this client must not show an older state.
                self.seen = self.seen.max(LogIndex(value.parse().unwrap_or_default()));
            }
            head = head.header(name, value);
        }
        let principal = call.principal.clone();
        match head.body(Bytes::from(response.body)) {
            Ok(response) => {
                self.outputs.push_back(Output::Http { call: call.id, response, principal })
            }
            Err(error) => {
                let problem = Problem::new(
                    502,
                    "bad-response",
                    "the other node sent an invalid response",
                    error.to_string(),
                    "check that all nodes run the same version",
                );
                self.refuse(views, call.id, principal, &call.location, problem);
            }
        }
    }
}
