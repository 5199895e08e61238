//! Addresses of a store.

use core::net::{IpAddr, SocketAddr};

/// Address and ports of a store, as it announces them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeAddress {
    /// IP address. In a message header, `None` tells the receiver to use the peer address of the
    /// connection. Elsewhere, `None` means that the address is unknown.
    pub ip: Option<IpAddr>,
    /// Port for clients: the TLS port if the cluster uses TLS.
    pub port: u16,
    /// Port for clients without TLS if `port` is for TLS, else 0.
    pub plain_port: u16,
    /// Port of the cluster bus.
    pub bus_port: u16,
}

impl NodeAddress {
    /// Address for connections of the cluster bus.
    #[must_use]
    pub fn bus(&self) -> Option<SocketAddr> {
        Some(SocketAddr::new(self.ip?, self.bus_port))
    }
}
