//! Interface and events that the sessions of all client protocols share.

use crate::{CallId, Reply, Views};
use base::{Instant, Now, RequestId};
use config::ConfigKey;
use naming::{ClusterNames, ServiceKey, ServiceView};
use std::sync::Arc;

/// State machine of one edge for one client connection.
///
/// The host creates it when the client first uses the edge. A connection can have one session of
/// each edge. The node knows each of them under its own `ConnectionId`.
pub trait Session {
    /// Inputs of the session: every [`SessionEvent`], and the inputs that only this edge has.
    type Input: From<SessionEvent>;
    /// Outputs, which the host carries out in order.
    type Output;

    /// Processes one input.
    fn step(&mut self, now: Now, views: &impl Views, input: Self::Input);

    /// Next output, in order.
    fn poll(&mut self) -> Option<Self::Output>;

    /// Time at which the session needs [`SessionEvent::Wake`], if nothing else happens before.
    fn deadline(&self) -> Option<Instant>;
}

/// Event that the session of any edge can receive.
#[derive(Clone, Debug, PartialEq)]
pub enum SessionEvent {
    /// Reply to a request of the session.
    Reply {
        /// Id of the request, unique within the session.
        id: RequestId,
        /// Reply of the node or the host.
        reply: Reply,
    },
    /// Change of something that the session subscribes to, listens to or watches.
    Notification(Notification),
    /// The access tables have changed. Only sessions that watch them receive this.
    AccessChanged,
    /// The client no longer waits for this call.
    Dropped(CallId),
    /// The node is about to stop. Clients should connect to another one.
    Drain,
    /// The deadline has passed.
    Wake,
}

/// Message of a plane to a session, without a request. The new state is already published.
#[derive(Clone, Debug, PartialEq)]
pub enum Notification {
    /// New list of a subscribed service.
    Service {
        /// Cluster names of the subscription; empty means all.
        clusters: ClusterNames,
        /// The new list.
        view: Arc<ServiceView>,
    },
    /// A service was created or removed whose name matches a watched pattern.
    ServiceExistence(ServiceKey),
    /// A config has changed.
    Config {
        /// Number of the listener within the session.
        listener: u64,
        /// Key of the config.
        key: ConfigKey,
    },
    /// A config was created or removed whose name matches a watched pattern.
    ConfigExistence {
        /// Key of the config.
        key: ConfigKey,
        /// Whether the config exists now.
        exists: bool,
    },
}
