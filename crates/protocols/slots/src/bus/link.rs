//! Connections to other stores. Each store opens a connection to every other store, so each pair of
//! stores has two. A store sends its messages over the connection that it has opened. There are two
//! exceptions, which use the connection on which a ping arrived: the answer to that ping, and the
//! list of members for a new store.

use super::member::Member;
use super::{Bus, LinkId, Output};
use crate::StoreId;
use crate::message::{Body, MessageFlags};
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use base::{Duration, Instant, Now};
use core::net::{IpAddr, SocketAddr};

#[derive(Clone, Debug)]
pub struct Link {
    /// The store at the other end, if it is known.
    pub member: Option<StoreId>,
    pub inbound: bool,
    pub open: bool,
    pub created: Instant,
    /// Address of the other end.
    pub peer_ip: IpAddr,
    /// Address of this end, for inbound connections.
    pub local_ip: Option<IpAddr>,
    /// Times of unanswered pings. Answers arrive in the same order.
    pub pings: VecDeque<Instant>,
    pub last_ping: Option<Instant>,
    /// Whether a message on this connection was ignored because of an implausible epoch. Only the
    /// first such message is logged.
    pub has_impossible_epochs: bool,
}

impl Link {
    pub fn ping_sent(&mut self, now: Instant) {
        self.last_ping = Some(now);
        self.pings.push_back(now);
    }
}

impl Bus {
    /// Adds a connection that another store has opened from address `peer` to address `local`.
    pub fn link_accepted(&mut self, now: Now, peer: IpAddr, local: IpAddr) -> LinkId {
        self.begin(now);
        self.add_link(Link {
            member: None,
            inbound: true,
            open: true,
            created: now.instant,
            peer_ip: peer.to_canonical(),
            local_ip: Some(local.to_canonical()),
            pings: VecDeque::new(),
            last_ping: None,
            has_impossible_epochs: false,
        })
    }

    /// Reports that `Output::Connect` has succeeded.
    pub fn link_opened(&mut self, now: Now, id: LinkId) {
        self.begin(now);
        if let Some(link) = self.links.get_mut(&id) {
            link.open = true;
            if let Some(member) = link.member {
                self.ping(member);
            } else {
                // A probe, see `search`.
                let gossip = self.gossip();
                self.send(Some(id), Body::Ping(gossip), MessageFlags::default());
            }
        }
        self.finish();
    }

    /// Reports that a connection has ended, or that `Output::Connect` has failed.
    pub fn link_closed(&mut self, now: Now, id: LinkId) {
        self.begin(now);
        if let Some(link) = self.remove_link(id)
            && !link.open
            && let Some(member) = link.member
        {
            // A failed connection attempt counts as an unanswered ping. Otherwise a dead store
            // would never be suspected.
            self.members[member].ping_sent.get_or_insert(now.instant);
        }
        self.finish();
    }

    pub(super) fn connect(&mut self, member: StoreId) {
        let Some(address) = self.members[member].address.bus() else { return };
        self.members[member].link = Some(self.open_link(Some(member), address));
    }

    pub(super) fn open_link(&mut self, member: Option<StoreId>, address: SocketAddr) -> LinkId {
        let link = self.add_link(Link {
            member,
            inbound: false,
            open: false,
            created: self.now.instant,
            peer_ip: address.ip(),
            local_ip: None,
            pings: VecDeque::new(),
            last_ping: None,
            has_impossible_epochs: false,
        });
        self.output(Output::Connect { link, address });
        link
    }

    /// Closes a connection, if there is one.
    pub(super) fn disconnect(&mut self, link: Option<LinkId>) {
        if let Some(link) = link
            && self.remove_link(link).is_some()
        {
            self.output(Output::Disconnect(link));
        }
    }

    /// Closes all connections when the store resumes after a hang. The bus has answered no pings
    /// during the hang. Other stores still wait for these answers, and would not ping again on the
    /// same connection.
    pub(super) fn restart_links(&mut self) {
        for id in self.links.keys().copied().collect::<Vec<_>>() {
            self.disconnect(Some(id));
        }
        for member in self.members.iter_mut() {
            member.ping_sent = None;
        }
    }

    /// Whether the connection to a member is open, has no unanswered ping, and has had no ping for
    /// `interval`.
    pub(super) fn is_ping_due(&self, member: &Member, interval: Duration) -> bool {
        member.link.and_then(|link| self.links.get(&link)).is_some_and(|link| {
            link.open
                && link.pings.is_empty()
                && link.last_ping.is_none_or(|time| self.now.instant.since(time) >= interval)
        })
    }

    /// Records which store has opened an inbound connection.
    pub(super) fn identify_inbound(&mut self, id: LinkId, sender: StoreId) {
        let Some(link) = self.links.get_mut(&id).filter(|link| link.inbound) else { return };
        if link.member == Some(sender) {
            // During its handshake, the sender sends only one message per connection. A second
            // message proves that it has completed the handshake and knows this store.
            self.members[sender].may_not_know_me = false;
            return;
        }
        let previous = link.member.replace(sender);
        if let Some(previous) = previous {
            self.members[previous].inbound = None;
        }
        let older = self.members[sender].inbound.replace(id);
        self.disconnect(older);
        self.members[sender].inbound = Some(id);
    }

    fn add_link(&mut self, link: Link) -> LinkId {
        let id = LinkId(self.next_link);
        self.next_link += 1;
        self.links.insert(id, link);
        id
    }

    fn remove_link(&mut self, id: LinkId) -> Option<Link> {
        let link = self.links.remove(&id)?;
        if let Some(member) = link.member {
            let member = &mut self.members[member];
            if member.link == Some(id) {
                member.link = None;
            }
            if member.inbound == Some(id) {
                member.inbound = None;
            }
        }
        Some(link)
    }
}
