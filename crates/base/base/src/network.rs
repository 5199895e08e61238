//! Ranges of IP addresses.

use alloc::{format, string::String};
use cidr::IpInet;
use core::{fmt, net::IpAddr, str::FromStr};

/// An IP network, such as `10.0.0.0/8`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Network(IpInet);

impl Network {
    /// Whether an address belongs to the network.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.contains(&address)
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The alternate form shows the prefix length of a single address, too.
        write!(f, "{:#}", self.0)
    }
}

impl FromStr for Network {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        text.trim().parse().map(Self).map_err(|_| {
            format!("`{text}` is not a network: write 10.0.0.0/8, fd00::/8 or an address")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;

    #[test]
    fn network_may_be_an_address_or_have_host_bits() {
        for (text, shown, inside, outside) in [
            ("10.1.2.3/8", "10.1.2.3/8", "10.255.0.1", "11.0.0.0"),
            (" 10.1.2.3", "10.1.2.3/32", "10.1.2.3", "10.1.2.2"),
            ("0.0.0.0/0", "0.0.0.0/0", "8.8.8.8", "::1"),
            ("fd00::/8", "fd00::/8", "fdff::1", "fe00::1"),
            ("::1", "::1/128", "::1", "127.0.0.1"),
        ] {
            let network: Network = text.parse().expect(text);
            assert_eq!(network.to_string(), shown);
            assert!(network.contains(inside.parse().expect(inside)), "{text}");
            assert!(!network.contains(outside.parse().expect(outside)), "{text}");
        }
    }
}
