//! Selection of the addresses to connect to.

use crate::{Address, Cluster, Effect, Introduction, LinkRefusal, Output, View};
use base::NodeId;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of links of a node. Further addresses wait until another link is no longer
/// needed.
pub const LINKS_MAX: usize = 128;
/// Maximum number of addresses for which this node remembers the id of the node that answered.
const MATCHED_MAX: usize = 1024;

/// An open link.
#[derive(Clone, Debug)]
pub(crate) struct Linked {
    pub(crate) dialed: Address,
    pub(crate) peer: Introduction,
}

/// Known addresses and open links.
#[derive(Debug, Default)]
pub(crate) struct Links {
    pub(crate) up: BTreeMap<NodeId, Linked>,
    /// Last node that answered at each address.
    matched: BTreeMap<Address, NodeId>,
    /// Addresses of members that send to this node, but to which this node has no link.
    pub(crate) reported: BTreeMap<NodeId, Address>,
    /// Addresses that turned out to lead to this node itself.
    own_names: BTreeSet<Address>,
    /// Content of the last `Effect::Links`.
    wanted: Vec<Address>,
}

impl Links {
    /// The linked node at an address.
    pub(crate) fn at(&self, address: &Address) -> Option<NodeId> {
        let mut up = self.up.iter();
        up.find(|(_, linked)| linked.dialed == *address || linked.peer.address == *address)
            .map(|(node, _)| *node)
    }

    pub(crate) fn opened(&mut self, dialed: Address, peer: Introduction) {
        self.own_names.remove(&dialed);
        // The reported address is no longer needed once a link is up.
        self.reported.retain(|node, address| *node != peer.node && *address != dialed);
        if self.matched.len() < MATCHED_MAX || self.matched.contains_key(&dialed) {
            self.matched.insert(dialed.clone(), peer.node);
        }
        match self.up.get_mut(&peer.node) {
            // A second link to the same process. Only the address of the first one stays in
            // `Effect::Links`.
            Some(linked) if linked.peer.generation == peer.generation => linked.peer = peer,
            Some(_) | None => {
                self.up.insert(peer.node, Linked { dialed, peer });
            }
        }
    }

    pub(crate) fn refused(&mut self, dialed: Address, why: LinkRefusal) {
        if why == LinkRefusal::Itself && self.own_names.len() < MATCHED_MAX {
            self.own_names.insert(dialed);
        }
    }
}

impl View {
    /// Whether the address of one member has led to another member. This happens while a name still
    /// resolves to an IP that has changed hands. Such a link must not stay, or the name would never
    /// be resolved again.
    #[must_use]
    pub fn is_misdirected(&self, dialed: &Address, peer: &Introduction) -> bool {
        *dialed != peer.address && self.peers.contains(dialed) && self.peers.contains(&peer.address)
    }
}

impl Cluster {
    /// Emits the wanted links if they have changed.
    pub(crate) fn refresh_links(&mut self) {
        let wanted = self.wanted_links();
        if wanted != self.links.wanted {
            self.links.wanted.clone_from(&wanted);
            self.outputs.push_back(Output::Effect(Effect::Links(wanted)));
        }
    }

    /// Remembers the address of a member that sends messages to this node, but to which this node
    /// has no link. The address in gossip may be outdated, for example after a copied node has
    /// stopped.
    pub(crate) fn note_address(&mut self, from: NodeId, address: &Address) {
        let is_other = from != self.me.node && self.membership.is_member(from);
        if is_other
            && !self.links.up.contains_key(&from)
            && self.links.reported.get(&from) != Some(address)
        {
            self.links.reported.insert(from, address.clone());
            self.links_are_old = true;
        }
    }

    /// Whether the address leads to this node itself. The address of another member does so only
    /// until its name is right again, so it does not count.
    pub(crate) fn is_own_address(&self, address: &Address) -> bool {
        *address == self.settings.advertise
            || self.links.own_names.contains(address) && !self.identity.peers.contains(address)
    }

    /// Whether there is a link to every member.
    fn is_fully_linked(&self) -> bool {
        let mut members = self.membership.voters.iter().chain(&self.membership.learners);
        !self.membership.voters.is_empty()
            && members.all(|node| *node == self.me.node || self.links.up.contains_key(node))
    }

    /// Addresses to connect to: all members that have not left, and newcomers. A linked node keeps
    /// the address that was dialed.
    ///
    /// Addresses whose node is unknown are included until all members are linked. Afterwards such
    /// an address can only belong to a removed node, or to a new node that connects by itself. A
    /// node that is alone in its cluster keeps dialing all such addresses, to detect nodes of
    /// another cluster.
    fn wanted_links(&self) -> Vec<Address> {
        let is_fully_linked = self.is_fully_linked() && self.ignored_seeds().is_empty();
        let mut wanted = BTreeSet::new();
        let removed = |node: &NodeId| self.is_removed(*node);
        let members = self.gossip.iter().flat_map(gossip::Gossip::members);
        let members = members.filter(|member| member.state != gossip::State::Left);
        let members = members.map(|member| (member.node(), member.record.address()));
        let nodes = members.chain(self.bootstrap.newcomers(self.now.instant));
        for (node, address) in nodes.filter(|(node, _)| !removed(node)) {
            let linked = self.links.up.get(&node);
            wanted.insert(linked.map_or(address, |linked| &linked.dialed).clone());
        }
        for address in self.settings.seeds.iter().chain(&self.identity.peers) {
            match self.links.matched.get(address) {
                Some(node) if removed(node) => {}
                Some(node) => match self.links.up.get(node) {
                    Some(linked) => {
                        wanted.insert(linked.dialed.clone());
                    }
                    None => {
                        wanted.insert(address.clone());
                    }
                },
                None if is_fully_linked => {}
                None => {
                    wanted.insert(address.clone());
                }
            }
        }
        let reported = self.links.reported.iter();
        wanted.extend(
            reported
                .filter(|(node, _)| !self.links.up.contains_key(node) && !removed(node))
                .map(|(_, address)| address.clone()),
        );
        wanted.retain(|address| !self.is_own_address(address));
        wanted.into_iter().take(LINKS_MAX).collect()
    }
}
