//! Methods for the owner of the peer sockets (`server` or `sim`). `crate::links` describes the
//! order of the calls.

use super::{
    AcceptError, BadFrame, Dial, InboundId, KeyName, LinkId, LinkState, LinkTable, Links, Reading,
    dialer,
};
use crate::{mutex::lock, timers::Timer};
use base::{Lane, NodeId, Now};
use bytes::Bytes;
use membership::{Admission, Introduction, LabelClaim, LinkRefusal, Secret, WrongAddress};
use node::Input;
use std::{net::IpAddr, sync::atomic::Ordering, task::Waker};

impl Links {
    /// Takes the addresses to dial.
    #[must_use]
    pub fn take_dials(&self) -> Vec<Dial> {
        std::mem::take(&mut lock(&self.table).dials)
    }

    /// Takes the links to close. The host has already forgotten them, and some may never have been
    /// connected.
    #[must_use]
    pub fn take_hangups(&self) -> Vec<LinkId> {
        std::mem::take(&mut lock(&self.table).hangups)
    }

    /// Returns the shared key with this name, or `None` if this node does not know it. Both ends of
    /// a link prove that they know the key.
    #[must_use]
    pub fn peer_key(&self, now: Now, name: KeyName) -> Option<Secret> {
        let view = self.views.cluster();
        match name {
            KeyName::Cluster => {
                let known = view.and_then(|view| view.secret.clone());
                known.or_else(|| lock(&self.table).secret.clone())
            }
            KeyName::Token(id) => {
                let given = self.token.as_ref().filter(|token| token.id == id);
                given
                    .map(|token| token.key.clone())
                    .or_else(|| view.and_then(|view| view.token_key(id, now.unix_ms).cloned()))
            }
        }
    }

    /// Returns [`Self::peer_key`], followed by the next cluster secret during a rotation. Two nodes
    /// can link if they have one of these keys in common.
    #[must_use]
    pub fn peer_keys(&self, now: Now, name: KeyName) -> Vec<Secret> {
        let Some(current) = self.peer_key(now, name) else { return Vec::new() };
        let next = self.next_secret.clone().filter(|_| name == KeyName::Cluster);
        std::iter::once(current).chain(next).collect()
    }

    /// What this node states about its label. It becomes strict once the node has its state.
    #[must_use]
    pub fn label_claim(&self) -> LabelClaim {
        let protocol = self.views.cluster().map_or(0, |view| view.protocol);
        LabelClaim { label: self.label, is_strict: protocol >= LabelClaim::PROTOCOL }
    }

    /// Decides whether a peer that has introduced itself may communicate with this node, on a link
    /// or any other connection.
    ///
    /// # Errors
    /// If the cluster does not admit it, or it would displace a running node.
    pub fn admit(&self, now: Now, peer: &Introduction) -> Result<(), AcceptError> {
        let view = self.views.cluster().ok_or(AcceptError::NotRunning)?;
        view.admits(peer).map_err(AcceptError::Refused)?;
        match lock(&self.table).incumbents.get_mut(&peer.node) {
            Some(incumbent) => incumbent.admit(now.instant, peer.generation),
            None => Ok(()),
        }
    }

    /// Decides whether a dialed link is used, closed, or dialed again with the secret in `welcome`.
    pub(crate) fn opened(
        &self,
        now: Now,
        link: LinkId,
        peer: Introduction,
        welcome: Option<Secret>,
    ) {
        let Some(view) = self.views.cluster() else {
            let why = "this node is not there yet".to_owned();
            return self.step_dialer(now, dialer::Input::Closed { link, why });
        };
        let dialed = lock(&self.table).dialer.address_of(link).cloned();
        let is_misdirected = dialed.is_some_and(|dialed| view.is_misdirected(&dialed, &peer));
        let input = match (self.admit(now, &peer), welcome) {
            (Err(AcceptError::Refused(why)), _) if !halts_refused_node(why) => {
                dialer::Input::Refused { link, why }
            }
            (Err(_), _) => {
                dialer::Input::HangUp { link, why: "the address leads to a copy or a removed node" }
            }
            (Ok(()), _) if is_misdirected => {
                dialer::Input::HangUp { link, why: "the address leads to another member" }
            }
            (Ok(()), Some(secret)) => {
                lock(&self.table).secret = Some(secret.clone());
                self.lanes.push(Input::Welcome(secret));
                dialer::Input::Redial { link }
            }
            (Ok(()), None) => dialer::Input::Opened { link, peer },
        };
        self.step_dialer(now, input);
    }

    /// Whether this link is up. It can be `false` right after `Host::link_opened`, because the host
    /// closes a second link to the same node.
    #[must_use]
    pub fn is_up(&self, link: LinkId) -> bool {
        lock(&self.table).outboxes.contains_key(&link)
    }

    /// Takes the next frame to write to a lane of a link.
    #[must_use]
    pub fn take_frame(&self, link: LinkId, lane: Lane) -> Option<Bytes> {
        let (queued, transfers) = {
            let mut links = lock(&self.table);
            let queued = links.outboxes.get_mut(&link)?.of(lane).pop()?;
            (queued, !links.outgoing.is_empty())
        };
        if transfers {
            self.with_table(LinkTable::read_pieces);
        }
        Some(queued.frame.into_value())
    }

    /// Registers a waker that is called when `take_frame` has a frame. Call `take_frame` once more
    /// after registering, because a frame may have been queued just before.
    pub fn listen_link(&self, link: LinkId, lane: Lane, waker: Waker) {
        if let Some(lanes) = lock(&self.table).outboxes.get_mut(&link) {
            lanes.of(lane).signal.listen(waker);
        }
    }

    /// Accepts a connection, if the cluster and the key admit the peer.
    pub(crate) fn accept(
        &self,
        now: Now,
        peer: &Introduction,
        lane: Lane,
        key: KeyName,
    ) -> Result<InboundId, AcceptError> {
        let view = self.views.cluster().filter(|_| self.lifecycle.halted().is_none());
        let view = view.ok_or(AcceptError::NotRunning)?;
        let accepted = self
            .admit(now, peer)
            .and_then(|()| self.check_invitation(&view, peer.node, key))
            .and_then(|()| self.with_table(|links| links.accept(peer, lane)));
        if accepted.as_ref().is_err_and(|why| *why != AcceptError::Undecided) {
            self.counters.links.not_accepted();
        }
        if let Err(AcceptError::Refused(why)) = accepted
            && is_stranger(why)
        {
            self.lanes.push(Input::PeerRefused { address: peer.address.clone(), why });
        }
        accepted
    }

    /// Reports the IP address from which an accepted peer has connected. It is dialed if the peer's
    /// name leads nowhere.
    pub fn peer_seen_at(&self, now: Now, peer: &Introduction, ip: IpAddr) {
        let input = dialer::Input::SeenAt { address: peer.address.clone(), ip: ip.to_canonical() };
        self.step_dialer(now, input);
    }

    pub(crate) fn check_address(&self, inbound: InboundId, from: IpAddr, to: IpAddr) {
        let Some(me) = self.views.introduction() else { return };
        self.with_table(|links| {
            links.inbounds.check_address(inbound, |peer| WrongAddress::of(&me, peer, from, to));
            links.report_wrong_addresses();
        });
    }

    /// The [`Dial::ip`] of the link to a node. Further connections to that node should use it, too.
    #[must_use]
    pub fn ip_of(&self, node: NodeId) -> Option<IpAddr> {
        let dialer = &lock(&self.table).dialer;
        dialer.ip_of(dialer.link_to(node)?)
    }

    /// Tells the node that data arrives on an accepted connection.
    pub(crate) fn note_activity(&self, inbound: InboundId) {
        self.with_table(|links| links.note_activity(inbound));
    }

    /// If the connecting `node` authenticated with a join token, checks whether the token admits
    /// that node.
    fn check_invitation(
        &self,
        view: &membership::View,
        node: NodeId,
        key: KeyName,
    ) -> Result<(), AcceptError> {
        let KeyName::Token(token) = key else { return Ok(()) };
        match view.tokens.get(&token).map(|token| token.admits) {
            Some(Admission::All) => Ok(()),
            Some(Admission::Node(first)) if first == node => Ok(()),
            Some(Admission::First) => {
                self.lanes.push(Input::Invited { token, node });
                Err(AcceptError::Undecided)
            }
            Some(Admission::Node(_)) | None => Err(AcceptError::TokenUsed),
        }
    }

    /// Processes a frame from an accepted connection. An invalid frame closes the connection.
    pub(crate) fn receive(
        &self,
        now: Now,
        inbound: InboundId,
        frame: Bytes,
    ) -> Result<(), BadFrame> {
        // Before another thread can take the message: a voter must not date a lease earlier than
        // its request.
        self.lanes.advance(now);
        let replaced = lock(&self.table).inbounds.note_frame(inbound);
        replaced.into_iter().for_each(|earlier| self.close_inbound(earlier));
        if let Err(bad) = self.dispatch_frame(now, inbound, frame) {
            if bad != BadFrame::Closed {
                self.counters.links.bad_frame();
            }
            self.close_inbound(inbound);
            return Err(bad);
        }
        Ok(())
    }

    /// Forgets an accepted connection, and the snapshot that was arriving on it.
    pub(crate) fn close_inbound(&self, inbound: InboundId) {
        self.with_table(|links| links.close_inbound(inbound));
    }

    /// Whether the caller can read from this connection.
    #[must_use]
    pub fn reading(&self, inbound: InboundId) -> Reading {
        {
            let links = lock(&self.table);
            if links.inbounds.get(inbound).is_none() {
                return Reading::Closed;
            }
            if links.is_disk_behind(inbound) {
                return Reading::Pause;
            }
        }
        let is_crowded = || self.lanes.peers_crowded();
        if !is_crowded() {
            return Reading::Go;
        }
        // The flag is set before the second check. So a thread that makes room after this check
        // sees the flag and resumes the readers.
        self.inbounds_paused.store(true, Ordering::Relaxed);
        if is_crowded() { Reading::Pause } else { Reading::Go }
    }

    /// Registers a waker that is called when the result of `reading` may have changed. Call
    /// `reading` once more after registering, because the result may have changed just before.
    pub fn listen_inbound(&self, inbound: InboundId, waker: Waker) {
        lock(&self.table).inbounds.listen(inbound, waker);
    }

    /// Closes all links, because the node halted.
    pub(crate) fn end(&self) {
        lock(&self.table).end();
        self.timers.set(Timer::Links, None);
        self.signal.raise();
    }

    /// States of all addresses that the node wants a link to.
    #[must_use]
    pub fn states(&self) -> Vec<LinkState> {
        lock(&self.table).dialer.states()
    }
}

impl AcceptError {
    /// Whether [`Links::accept`] has queued an input for the node about this rejection.
    pub(crate) fn is_reported_to_node(&self) -> bool {
        *self == Self::Undecided || matches!(self, Self::Refused(why) if is_stranger(*why))
    }
}

/// A node that is told of such a refusal takes it for a verdict on itself.
fn halts_refused_node(why: LinkRefusal) -> bool {
    matches!(why, LinkRefusal::Removed | LinkRefusal::DuplicateIdentity)
}

/// Whether the refused node belongs to another cluster or runs another engine, which operators
/// should learn.
fn is_stranger(why: LinkRefusal) -> bool {
    matches!(why, LinkRefusal::OtherCluster | LinkRefusal::OtherEngine(..))
}
