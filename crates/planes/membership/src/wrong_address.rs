//! Detects peers that advertise an address at which this node cannot reach them.
//!
//! Containers on different hosts all have the same address, and a badly chosen one can be loopback.
//! The nodes still link through the addresses in `join`, and consensus works. But gossip and the
//! cache use the advertised address. Such a peer is reported and never refused, because refusing it
//! would take the quorum from a cluster that runs.

use crate::{Address, Introduction};
use base::NodeId;
use std::net::{IpAddr, SocketAddr};

/// A connected peer whose advertised address does not lead to it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WrongAddress {
    pub node: NodeId,
    pub advertised: Address,
    /// Source address of its connection.
    pub from: IpAddr,
}

impl WrongAddress {
    /// Checks a peer that has connected from the address `from` to the address `to` of this node.
    #[must_use]
    pub fn of(me: &Introduction, peer: &Introduction, from: IpAddr, to: IpAddr) -> Option<Self> {
        let is_elsewhere = !from.is_loopback() && from != to;
        let is_wrong = peer.address == me.address || is_elsewhere && is_loopback(&peer.address);
        is_wrong.then(|| Self { node: peer.node, advertised: peer.address.clone(), from })
    }

    /// Names the problem and its solution. `this` and `peer` are the names of the two nodes.
    #[must_use]
    pub fn explain(&self, this: &str, peer: &str) -> String {
        let Self { advertised, from, .. } = self;
        format!(
            "{peer} connects from {from}, but advertises {advertised}, which leads {this} to itself: set \
             `advertise` on {peer} to an address that the other nodes reach"
        )
    }
}

/// Whether the address is loopback on every machine, whatever the name servers say.
#[must_use]
pub fn is_loopback(address: &Address) -> bool {
    let text = address.as_str();
    text.starts_with("localhost:")
        || text.parse().is_ok_and(|it: SocketAddr| it.ip().to_canonical().is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_address_and_loopback_from_elsewhere_are_wrong() {
        let node = |id, address| Introduction {
            node: NodeId(id),
            generation: base::HybridTime(1),
            cluster: None,
            address: Address::new(address).expect("an address"),
            protocols: crate::PROTOCOLS,
            engine: base::Engine::Raft,
        };
        let ip = |text: &str| text.parse().expect("an IP address");
        for (advertised, from, is_wrong) in [
            ("172.17.0.2:7848", "10.0.0.2", true),
            ("127.0.0.1:7848", "10.0.0.2", true),
            ("[::1]:7848", "10.0.0.2", true),
            ("localhost:7848", "10.0.0.2", true),
            ("172.17.0.2:7849", "172.17.0.2", false),
            ("127.0.0.1:7849", "172.17.0.2", false),
            ("127.0.0.2:7848", "127.0.0.1", false),
            ("n2:7848", "10.0.0.2", false),
        ] {
            let (me, peer) = (node(1, "172.17.0.2:7848"), node(2, advertised));
            let found = WrongAddress::of(&me, &peer, ip(from), ip("172.17.0.2"));
            assert_eq!(found.is_some(), is_wrong, "{advertised} from {from}");
        }
    }
}
