//! Clients and their calls.

use access::Principal;
use base::{ConnectionId, Now};
use naming::{InstanceAddress, ServiceKey};
use std::{fmt, net::SocketAddr, sync::Arc};

/// Identifies one HTTP request or one gRPC call on a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CallId(pub u64);

/// Sender whose requests count against one limit: a user, or an IP address if the request has no
/// user.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum QuotaOwner {
    /// Name of the user.
    User(Arc<str>),
    /// IP address of the client, without a port.
    Address(Arc<str>),
}

impl QuotaOwner {
    /// The sender of a request with this principal from this IP address.
    #[must_use]
    pub fn new(principal: &Principal, address: &Arc<str>) -> Self {
        match principal {
            Principal::User(name) => Self::User(Arc::clone(name)),
            Principal::Anonymous | Principal::Open | Principal::Guest => {
                Self::Address(Arc::clone(address))
            }
        }
    }
}

/// Whether a listen address requires a login.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Login {
    /// Every request needs a token or a password.
    Required,
    /// Login is optional: a client without a valid credential is `Principal::Open`. So an old token
    /// of another cluster causes no error.
    Open,
    /// Clients of the Nacos API without a sufficient login are still served, as `Principal::Guest`.
    /// The node lists them for operators.
    Warn,
}

/// Address of a node's API, for clients that should connect to another node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostPort {
    /// An IP address or a name; an IPv6 address without brackets.
    pub host: String,
    /// HTTP port. SDKs add 1000 to it for gRPC.
    pub port: u16,
}

impl HostPort {
    /// Parses `host:port`; an IPv6 address stands in brackets.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (host, port) = base::split_host_port(text)?;
        let is_host = !host.is_empty() && (text.starts_with('[') || !host.contains(':'));
        (is_host && port > 0).then(|| Self { host: host.to_owned(), port })
    }
}

impl fmt::Display for HostPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&base::join_host_port(&self.host, self.port))
    }
}

/// Selects clients of this node that should connect to another node. Without a target, a client
/// picks any other member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MoveClients {
    /// All clients except the given number.
    AllBut {
        /// Number of clients that may stay.
        stay: usize,
        /// Target of the other clients.
        to: Option<HostPort>,
    },
    /// A single client.
    One {
        /// Name of the client, see [`ConnectedClient::name`].
        name: String,
        /// Target of the client.
        to: Option<HostPort>,
    },
}

/// A client that is connected by a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConnectedClient {
    /// Id of the connection within the cluster.
    pub connection: ConnectionId,
    /// Connection id that the SDK knows.
    pub name: String,
    /// SDK and version, as the client reports them.
    pub agent: Arc<str>,
    /// Application name, as the client reports it; may be empty.
    pub application: Arc<str>,
    /// Address of the client.
    pub remote: SocketAddr,
    /// Local address of the connection.
    pub local: SocketAddr,
    /// Start of the connection, in milliseconds since the Unix epoch.
    pub since_ms: u64,
    /// The users whose credentials it has shown. An SDK has one.
    pub users: Vec<Arc<str>>,
    /// The ephemeral instances that end with it, sorted by service.
    pub instances: Arc<Vec<ServiceInstances>>,
}

/// The ephemeral instances of one connection in one service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceInstances {
    /// Their service.
    pub service: ServiceKey,
    /// Never empty.
    pub addresses: Arc<[InstanceAddress]>,
}

/// An ephemeral instance whose registration or heartbeat a user has sent to this node over HTTP.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpRegistration {
    /// Its service.
    pub service: ServiceKey,
    /// Its IP address or host name.
    pub ip: Arc<str>,
    /// Its port.
    pub port: u16,
    /// The users of its last registration and of its last heartbeat.
    pub users: Vec<Arc<str>>,
}

/// A text that no other login has, for [`access::View::issue`].
#[must_use]
pub fn login_nonce(connection: ConnectionId, now: Now) -> String {
    format!("{:x}-{:x}-{:x}", connection.node.0, connection.counter, now.instant.as_nanos())
}

#[cfg(test)]
mod tests {
    use super::HostPort;

    #[test]
    fn address_survives_text_round_trip() {
        for text in ["10.0.0.1:8848", "[::1]:8848", "nacos-0.nacos:80"] {
            assert_eq!(HostPort::parse(text).expect("an address").to_string(), text);
        }
        for wrong in ["", ":1", "a", "a:", "a:0", "a:65536", "::1:8848", "[]:1"] {
            assert_eq!(HostPort::parse(wrong), None, "{wrong}");
        }
    }
}
