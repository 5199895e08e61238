//! Events that a session reports for the metrics. The server takes them after each step, so that
//! they do not accumulate.

use access::DeniedRequest;
use base::{Duration, Limit};
use naming::ServiceKey;
use std::sync::Arc;

/// Instance whose registration was denied.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DeniedInstance {
    pub service: ServiceKey,
    /// Address of the instance, as `ip:port`.
    pub address: Arc<str>,
}

/// Request that was accepted under `Login::Warn`, but would be refused under `Login::Required`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdmittedRequest {
    /// The denial that would be reported under `Login::Required`.
    pub denied: DeniedRequest,
    /// SDK or program, as the client reports it; may be empty.
    pub agent: Arc<str>,
    /// Purpose of the request, such as `read configs`.
    pub purpose: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Metric {
    /// A request was refused because of this limit.
    Rejected(Limit),
    Denied {
        request: DeniedRequest,
        /// The right that the request needed, in words.
        needed: String,
        /// Instances that the request would have registered. For a batch, only the first few are
        /// listed.
        instances: Vec<DeniedInstance>,
    },
    /// A client has sent the right password.
    LoggedIn(audit::Event),
    /// A login has failed under `Login::Warn`, so its client has received a placeholder token.
    LoginFailed(DeniedRequest),
    /// A request was accepted under `Login::Warn`, but would be refused under `Login::Required`.
    Admitted(AdmittedRequest),
    /// A client confirmed a message on its stream.
    Acknowledged {
        /// Plane that the message belongs to.
        plane: PushKind,
        /// Time between sending and confirmation.
        waited: Duration,
    },
    /// A client did not confirm a message on its stream in time.
    Unacknowledged(PushKind),
}

/// Plane that a message on the stream belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PushKind {
    /// Service lists of the registry.
    Registry,
    /// Change notifications of the config center.
    Config,
}
