//! Finds stores whose addresses have changed.
//!
//! A store that has moved tells the others with its next ping. If all have moved, no ping arrives.
//! The host then supplies the addresses of the machines, and this store sends a *probe* to each: a
//! ping on a connection of its own. A member that receives the probe learns the address of this
//! store, and its answer shows its own. Other stores ignore the probe.

use super::member::Member;
use super::{Bus, LinkId};
use crate::NodeFlags;
use crate::message::Header;
use alloc::collections::{BTreeMap, BTreeSet};
use base::Now;
use core::net::{IpAddr, SocketAddr};

#[derive(Debug, Default)]
pub(super) struct Search {
    probes: BTreeMap<LinkId, SocketAddr>,
    /// Addresses that have answered since a store was lost. They get no second probe, because a
    /// probe replaces the connection that its receiver has from this store.
    answered: BTreeSet<SocketAddr>,
}

impl Search {
    pub fn is_probe(&self, link: LinkId) -> bool {
        self.probes.contains_key(&link)
    }
}

impl Bus {
    /// Whether some store does not answer at its known address. The host should then call
    /// [`Self::search`] every few seconds.
    #[must_use]
    pub fn has_lost_stores(&self) -> bool {
        self.members.iter().any(|member| self.is_lost(member))
    }

    fn is_lost(&self, member: &Member) -> bool {
        let is_silent = member.flags.any(NodeFlags::FAILING | NodeFlags::NO_ADDRESS)
            || member.data_received.is_none();
        is_silent && member.id != self.id() && !member.in_handshake()
    }

    /// Looks for lost stores on these machines, at the bus ports that stores have had so far. Ends
    /// the previous search.
    pub fn search(&mut self, now: Now, machines: &[IpAddr]) {
        if self.sealed.is_some() {
            return;
        }
        self.begin(now);
        for link in core::mem::take(&mut self.search.probes).into_keys() {
            self.disconnect(Some(link));
        }
        let ports = self.members.iter().flat_map(|it| [it.address.bus_port, it.former_bus_port]);
        let ports: BTreeSet<u16> = ports.filter(|port| *port != 0).collect();
        let known: BTreeSet<_> = self.members.iter().filter_map(|it| it.address.bus()).collect();
        for (ip, port) in machines.iter().flat_map(|ip| ports.iter().map(move |port| (ip, port))) {
            let address = SocketAddr::new(*ip, *port);
            if !known.contains(&address) && !self.search.answered.contains(&address) {
                let link = self.open_link(None, address);
                self.search.probes.insert(link, address);
            }
        }
        self.finish();
    }

    /// Forgets the answers to probes once no store is lost.
    pub(super) fn end_search(&mut self) {
        if !self.search.answered.is_empty() && !self.has_lost_stores() {
            self.search.answered.clear();
        }
    }

    /// Handles a message on the connection of a probe.
    pub(super) fn receive_probe_answer(&mut self, link: LinkId, header: &Header) {
        self.search.answered.extend(self.search.probes.remove(&link));
        let sender = header.sender;
        if self.members.get(sender).is_some_and(|member| self.is_lost(member)) {
            self.update_address(link, sender, header);
        }
        self.disconnect(Some(link));
    }
}
