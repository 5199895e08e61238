//! Asks a client to use another node.

use super::{Session, setup, slow_sdks::is_slow_to_register_again};
use crate::{Output, server_ops::members};
use base::{Duration, Instant};
use edge::{HostPort, Views};
use std::net::IpAddr;

/// Time within which a client must disconnect after it was asked to use another node.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);
/// The same for a Java SDK that must find a node by itself. It waits 3 s for each dead one, and
/// reconnects twice if its old connection closes meanwhile. The Go and Python SDKs begin to search
/// only when their connection closes.
const JAVA_SEARCH_TIMEOUT: Duration = Duration::from_secs(12);

/// The machine or pod of a client, as far as a node can tell.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClientHost {
    remote: IpAddr,
    /// The address that the SDK reports. It tells apart the clients behind a load balancer.
    reported: Option<IpAddr>,
}

/// A client with a gRPC stream that can be asked to use another node.
#[derive(Clone, Copy, Debug)]
pub struct MovableClient {
    /// Where it runs.
    pub host: ClientHost,
    /// Age of its connection.
    pub connected_for: Duration,
}

impl Session {
    /// `None` if the client has no stream, is already moving, or could lose its instances by moving
    /// now.
    #[must_use]
    pub fn movable(&self, now: Instant) -> Option<MovableClient> {
        if !self.client.registered || !self.client.is_streaming() || self.liveness.is_draining() {
            return None;
        }
        let connected_for = self.liveness.connected_for(now);
        // The instances of its previous connection would expire if it were disconnected when its
        // timer fires.
        let may_register_late = is_slow_to_register_again(&self.client.agent)
            && self.client.instances.all().is_empty()
            && connected_for < naming::SLOW_ORPHAN_LISTED_TIME;
        if may_register_late {
            return None;
        }
        let reported = self.client.address.parse().ok();
        let host = ClientHost { remote: self.facts.remote.ip(), reported };
        Some(MovableClient { host, connected_for })
    }

    /// Asks an SDK to use another node, and sets the time at which it is disconnected.
    pub(super) fn send_away(&mut self, now: Instant, views: &impl Views) {
        if !self.client.registered {
            return;
        }
        if !self.liveness.is_draining() && self.client.is_streaming() {
            self.reset(views, None);
        }
        let searches =
            views.health().is_in_minority && self.client.agent.starts_with("Nacos-Java-Client");
        let timeout = if searches { JAVA_SEARCH_TIMEOUT } else { DRAIN_TIMEOUT };
        self.liveness.drain_by(now.after(timeout));
    }

    /// Asks the client to reconnect to `to`. If `to` is `None`, another member is chosen
    /// round-robin.
    pub(super) fn reset(&mut self, views: &impl Views, to: Option<HostPort>) {
        let to = to.or_else(|| members::next_alive_member(views, self.facts.connection.counter));
        // Keeps the client's locks when this connection closes, because the client will renew them
        // through the next node.
        self.set_ends_locks(false);
        let request = self.client.next_request();
        self.outputs.push_back(Output::Stream(setup::reset(request, to.as_ref())));
        self.outputs.push_back(Output::Moving);
    }
}
