//! Client addresses as the limits on logins see them.

use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use serde::{Deserialize, Serialize};

/// An IPv4 address, or the /64 prefix of an IPv6 address, within which a host can choose any
/// address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ClientNetwork(IpAddr);

impl ClientNetwork {
    /// The address with which the node checks its own passwords. It is the lowest value.
    pub(super) const UNSPECIFIED: Self = Self(IpAddr::V4(Ipv4Addr::UNSPECIFIED));

    /// The network of an address without a port. All texts that are no IP address share one
    /// network.
    #[must_use]
    pub fn of(address: &str) -> Self {
        let address = address.parse().unwrap_or(IpAddr::V4(Ipv4Addr::BROADCAST));
        match address.to_canonical() {
            IpAddr::V4(Ipv4Addr::LOCALHOST) | IpAddr::V6(Ipv6Addr::LOCALHOST) => {
                Self(Ipv4Addr::LOCALHOST.into())
            }
            IpAddr::V4(address) => Self(address.into()),
            IpAddr::V6(address) => {
                Self(Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into())
            }
        }
    }

    /// Whether this is `localhost` or the node itself.
    pub(super) fn is_local(self) -> bool {
        self == Self::UNSPECIFIED || self.0 == Ipv4Addr::LOCALHOST
    }
}
