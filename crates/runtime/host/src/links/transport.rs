//! Methods for the owner of the peer sockets (`server` or `sim`). `crate::links` describes the order of the calls.

use super::{
    AcceptError, BadFrame, Dial, Flow, InboundId, KeyName, LinkId, LinkState, Links, Reading,
    dialer,
};
use crate::{Host, mutex::lock};
use base::{Lane, NodeId, Now};
use bytes::Bytes;
use membership::{Admission, Introduction, LinkRefusal, Secret};
use node::Input;
use std::{
    net::IpAddr,
    sync::{Arc, atomic::Ordering},
    task::Waker,
};

impl Host {
    /// Takes the addresses to dial.
    #[must_use]
    pub fn take_dials(&self) -> Vec<Dial> {
        std::mem::take(&mut lock(&self.links).dials)
    }

    /// Takes the links to close. The host has already forgotten them, and some may never have been connected.
    #[must_use]
    pub fn take_hangups(&self) -> Vec<LinkId> {
        std::mem::take(&mut lock(&self.links).hangups)
    }

    /// Introduction that this node sends on every link; `None` before it has read its disk.
    #[must_use]
    pub fn introduction(&self) -> Option<Introduction> {
        Some(self.views.cluster()?.me.clone())
    }

    /// Current view of the cluster; `None` before the node has read its disk. `signals.link` is raised when it changes.
    #[must_use]
    pub fn cluster(&self) -> Option<Arc<membership::View>> {
        self.views.cluster()
    }

    /// Names of the nodes. A change raises `signals.state`.
    #[must_use]
    pub fn names(&self) -> membership::Names {
        self.views.cluster().map(|view| view.names.clone()).unwrap_or_default()
    }

    /// Returns the shared key with this name, or `None` if this node does not know it. Both ends of a link prove that
    /// they know the key.
    #[must_use]
    pub fn peer_key(&self, now: Now, name: KeyName) -> Option<Secret> {
        let view = self.views.cluster();
        match name {
            KeyName::Cluster => {
                let known = view.and_then(|view| view.secret.clone());
                known.or_else(|| lock(&self.links).secret.clone())
            }
            KeyName::Token(id) => {
                let given = self.settings.cluster.token.as_ref().filter(|token| token.id == id);
                given
                    .map(|token| token.key.clone())
                    .or_else(|| view.and_then(|view| view.token_key(id, now.unix_ms).cloned()))
            }
        }
    }

    /// Returns [`Self::peer_key`], followed by the next cluster secret during a rotation. Two nodes can link if they have
    /// one of these keys in common.
    #[must_use]
    pub fn peer_keys(&self, now: Now, name: KeyName) -> Vec<Secret> {
        let Some(current) = self.peer_key(now, name) else { return Vec::new() };
        let next = self.settings.cluster.next_secret.clone().filter(|_| name == KeyName::Cluster);
        std::iter::once(current).chain(next).collect()
    }

    /// Reports that both lanes of a dialed link are connected and that both ends have authenticated. If this node
    /// authenticated with a join token, `welcome` is the cluster secret that the peer has sent. The link is then closed and
    /// dialed again with that secret.
    pub fn link_opened(&self, now: Now, link: LinkId, peer: Introduction, welcome: Option<Secret>) {
        let Some(view) = self.views.cluster() else {
            return self.link_closed(now, link, "this node is not there yet".to_owned());
        };
        let dialed = lock(&self.links).dialer.address_of(link).cloned();
        let is_misdirected = dialed.is_some_and(|dialed| view.is_misdirected(&dialed, &peer));
        let input = match (view.admits(&peer), welcome) {
            (Err(why), _) => dialer::Input::Refused { link, why },
            (Ok(()), _) if is_misdirected => {
                dialer::Input::HangUp { link, why: "the address leads to another member" }
            }
            (Ok(()), Some(secret)) => {
                lock(&self.links).secret = Some(secret.clone());
                self.push_input(Input::Welcome(secret));
                dialer::Input::Redial { link }
            }
            (Ok(()), None) => dialer::Input::Opened { link, peer },
        };
        self.with_links(|links| links.dial(now, input));
        self.run(now, &[]);
    }

    /// Whether this link is up. It can be `false` right after `link_opened`, because the host closes a second link to the
    /// same node.
    #[must_use]
    pub fn is_link_up(&self, link: LinkId) -> bool {
        lock(&self.links).outboxes.contains_key(&link)
    }

    /// Reports that the other node refused the link.
    pub fn link_refused(&self, now: Now, link: LinkId, why: LinkRefusal) {
        self.with_links(|links| links.dial(now, dialer::Input::Refused { link, why }));
        self.run(now, &[]);
    }

    /// Reports that a link was lost, or that dialing failed.
    pub fn link_closed(&self, now: Now, link: LinkId, reason: String) {
        let input = dialer::Input::Closed { link, why: reason };
        self.with_links(|links| links.dial(now, input));
        self.run(now, &[]);
    }

    /// Like [`Self::link_closed`], if the other machine has closed or reset the connection.
    pub fn link_closed_by_peer(&self, now: Now, link: LinkId, reason: String) {
        let input = dialer::Input::ClosedByPeer { link, why: reason };
        self.with_links(|links| links.dial(now, input));
        self.run(now, &[]);
    }

    /// Reports that dialing failed because the other machine has answered that nothing listens at the port (`ECONNREFUSED`).
    pub fn link_port_closed(&self, now: Now, link: LinkId, reason: String) {
        let input = dialer::Input::PortClosed { link, why: reason };
        self.with_links(|links| links.dial(now, input));
        self.run(now, &[]);
    }

    /// Takes the next frame to write to a lane of a link.
    #[must_use]
    pub fn take_frame(&self, link: LinkId, lane: Lane) -> Option<Bytes> {
        let (queued, transfers) = {
            let mut links = lock(&self.links);
            let queued = links.outboxes.get_mut(&link)?.of(lane).pop()?;
            (queued, !links.outgoing.is_empty())
        };
        if transfers {
            self.with_links(Links::read_pieces);
        }
        Some(queued.frame.into_value())
    }

    /// Registers a waker that is called when `take_frame` has a frame. Call `take_frame` once more after registering,
    /// because a frame may have been queued just before.
    pub fn listen_link(&self, link: LinkId, lane: Lane, waker: Waker) {
        if let Some(lanes) = lock(&self.links).outboxes.get_mut(&link) {
            lanes.of(lane).signal.listen(waker);
        }
    }

    /// Accepts a connection from a peer that has authenticated with `key` and has sent its `Introduction`. Closes an
    /// earlier connection with the same node and lane.
    ///
    /// # Errors
    /// If the connection is rejected. The caller must close it, unless the error is `AcceptError::Undecided`; in that case,
    /// try again shortly.
    pub fn accept(
        &self,
        now: Now,
        peer: &Introduction,
        lane: Lane,
        key: KeyName,
    ) -> Result<InboundId, AcceptError> {
        let view = self.views.cluster().filter(|_| self.halted().is_none());
        let view = view.ok_or(AcceptError::NotRunning)?;
        let accepted = view
            .admits(peer)
            .map_err(AcceptError::Refused)
            .and_then(|()| self.check_invitation(now, &view, peer.node, key))
            .and_then(|()| self.with_links(|links| links.accept(peer, lane)));
        if accepted.as_ref().is_err_and(|why| *why != AcceptError::Undecided) {
            self.counters.links.not_accepted();
        }
        if let Err(AcceptError::Refused(why)) = accepted
            && matches!(why, LinkRefusal::OtherCluster | LinkRefusal::OtherEngine(..))
        {
            self.push_input(Input::PeerRefused { address: peer.address.clone(), why });
            self.run(now, &[]);
        }
        accepted
    }

    /// Reports the IP address from which an accepted peer has connected. It is dialed if the peer's name leads nowhere.
    pub fn peer_seen_at(&self, now: Now, peer: &Introduction, ip: IpAddr) {
        let input = dialer::Input::SeenAt { address: peer.address.clone(), ip: ip.to_canonical() };
        self.with_links(|links| links.dial(now, input));
    }

    /// The [`Dial::ip`] of the link to a node. Further connections to that node should use it, too.
    #[must_use]
    pub fn link_ip(&self, node: NodeId) -> Option<IpAddr> {
        let dialer = &lock(&self.links).dialer;
        dialer.ip_of(dialer.link_to(node)?)
    }

    /// Reports that more bytes of an incomplete frame have arrived. Call this about twice a second during a long frame.
    pub fn peer_progress(&self, now: Now, inbound: InboundId) {
        self.with_links(|links| links.note_activity(inbound));
        self.run(now, &[]);
    }

    /// Reports that a node at the address `by` has dialed this node and treats it as a member of its cluster. This node
    /// has no cluster secret, so it could not authenticate the dialing node.
    pub fn member_expected(&self, now: Now, by: IpAddr) {
        self.push_input(Input::MemberExpected { by });
        self.run(now, &[]);
    }

    /// If the connecting `node` authenticated with a join token, checks whether the token admits that node.
    fn check_invitation(
        &self,
        now: Now,
        view: &membership::View,
        node: NodeId,
        key: KeyName,
    ) -> Result<(), AcceptError> {
        let KeyName::Token(token) = key else { return Ok(()) };
        match view.tokens.get(&token).map(|token| token.admits) {
            Some(Admission::All) => Ok(()),
            Some(Admission::Node(first)) if first == node => Ok(()),
            Some(Admission::First) => {
                self.push_input(Input::Invited { token, node });
                self.run(now, &[]);
                Err(AcceptError::Undecided)
            }
            Some(Admission::Node(_)) | None => Err(AcceptError::TokenUsed),
        }
    }

    /// Processes a frame from an accepted connection, and then steps the node with the resulting input.
    ///
    /// # Errors
    /// If the frame is invalid. The caller must close the connection; nothing else changed.
    pub fn peer_frame(&self, now: Now, inbound: InboundId, frame: Bytes) -> Result<Flow, BadFrame> {
        // Before another thread can take the message: a voter must not date a lease earlier than its request.
        lock(&self.lanes).advance(now);
        if let Err(bad) = self.received(now, inbound, frame) {
            if bad != BadFrame::Closed {
                self.counters.links.bad_frame();
            }
            self.with_links(|links| links.close_inbound(inbound));
            return Err(bad);
        }
        self.run(now, &[]);
        Ok(if self.reading(inbound) == Reading::Pause { Flow::Pause } else { Flow::Go })
    }

    /// Reports that an accepted connection was closed.
    pub fn inbound_closed(&self, now: Now, inbound: InboundId) {
        self.with_links(|links| links.close_inbound(inbound));
        self.run(now, &[]);
    }

    /// Whether the caller can read from this connection.
    #[must_use]
    pub fn reading(&self, inbound: InboundId) -> Reading {
        {
            let links = lock(&self.links);
            if links.inbounds.get(inbound).is_none() {
                return Reading::Closed;
            }
            if links.is_disk_behind(inbound) {
                return Reading::Pause;
            }
        }
        let is_crowded = || lock(&self.lanes).peers_crowded();
        if !is_crowded() {
            return Reading::Go;
        }
        // The flag is set before the second check. So a thread that makes room after this check sees the flag and
        // resumes the readers.
        self.inbounds_paused.store(true, Ordering::Relaxed);
        if is_crowded() { Reading::Pause } else { Reading::Go }
    }

    /// Registers a waker that is called when the result of `reading` may have changed. Call `reading` once more after
    /// registering, because the result may have changed just before.
    pub fn listen_inbound(&self, inbound: InboundId, waker: Waker) {
        lock(&self.links).inbounds.listen(inbound, waker);
    }

    /// Closes all links, because the node halted.
    pub(crate) fn end_links(&self) {
        lock(&self.links).end();
        lock(&self.timers).links = None;
        self.signals.link.raise();
    }

    /// States of all addresses that the node wants a link to.
    #[must_use]
    pub fn link_states(&self) -> Vec<LinkState> {
        lock(&self.links).dialer.states()
    }
}
