//! Links between machines, with the behavior of TCP. The *dialer* opens a link, and the *receiver*
//! accepts it. A link has two *lanes*: one connection for urgent frames and one for bulk frames.
//!
//! A link is up after a few round trips for connection, authentication and introduction. Then
//! frames travel in order on each lane, until a crash, a reset or a long stall ends the link.

use crate::world::{
    MachineEvent, QueuedEvent, TappedMessage, World,
    network::{Channel, Endpoint},
};
use base::{Duration, Instant, Lane, Now};
use bytes::Bytes;
use host::{AcceptError, BadFrame, Dial, Flow, Host, InboundId, LinkId, Reading};
use membership::{Address, Introduction, LinkRefusal, Secret};
use std::{collections::VecDeque, sync::Arc};

/// Port on which machines accept connections from peers.
const PEER_PORT: u16 = 7848;
/// Maximum time until a new link is up.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum time from sending a frame until the receiver reads it. After that, the link is closed.
const FRAME_TIMEOUT: Duration = Duration::from_secs(10);
/// Number of one-way messages for connection, TLS and authentication.
const HANDSHAKE_MESSAGES: u32 = 5;
/// Maximum number of bytes in flight on a lane.
pub(crate) const WINDOW_BYTES: usize = 256 * 1024;
/// Interval of retransmissions to a machine that is off.
const RETRANSMIT_INTERVAL: Duration = Duration::from_secs(1);
const LANES: [Lane; 2] = [Lane::Urgent, Lane::Bulk];

/// A link that one host dialed to another.
pub(crate) struct PeerLink {
    pub(crate) from: usize,
    from_generation: u64,
    dial: LinkId,
    pub(crate) to: usize,
    to_generation: u64,
    up: bool,
    /// Whether the dialer has closed the link. Frames sent before still arrive, even after a cut,
    /// unless the link stalls for too long.
    closing: bool,
    lanes: [LaneState; 2],
}

#[derive(Default)]
struct LaneState {
    inbound: Option<InboundId>,
    /// Send time and length of each frame in flight.
    in_flight: VecDeque<(Instant, usize)>,
    last_arrival: Instant,
    /// Frames that arrived while the receiver did not read.
    unread: VecDeque<Bytes>,
    paused: bool,
}

pub(crate) enum PeerLinkEvent {
    /// At the receiver: a node has connected and proven its key.
    Connect { link: u64, key: host::KeyName, secrets: Vec<Secret>, introduction: Introduction },
    /// At the dialer: the receiver has accepted and introduced itself.
    Accepted { link: u64, introduction: Introduction, secret: Option<Secret> },
    /// At the dialer: the receiver refuses the link.
    Refused { link: u64, why: LinkRefusal },
    /// At the dialer: the connection is closed.
    Closed { link: u64, why: &'static str },
    /// At the dialer: the other machine runs, but nothing listens at its port.
    PortClosed { link: u64 },
    /// At the dialer: the status of the receiver.
    Status { link: u64, bytes: Bytes },
    /// At the receiver: a frame on a lane.
    Frame { link: u64, lane: Lane, bytes: Bytes, tapped: Option<u64> },
    /// At the receiver: the dialer has closed a lane, and all its frames have arrived.
    LaneClosed { link: u64, lane: Lane },
    /// At the receiver: these connections are closed.
    ConnectionsClosed { inbounds: Vec<InboundId>, generation: u64 },
    /// At the dialer: the receiver has read a frame, so more can be sent.
    FrameTaken,
    /// At the dialer: timeout of the handshake.
    HandshakeTimeout { link: u64 },
    /// At the dialer: timeout of a frame that was sent at this time.
    FrameTimeout { link: u64, lane: Lane, sent: Instant },
}

/// Name and port at which other nodes dial a machine.
pub(crate) fn peer_address(machine: usize) -> Address {
    Address::new(&format!("m{machine}:{PEER_PORT}")).expect("an address is plain text")
}

fn lane_index(lane: Lane) -> usize {
    match lane {
        Lane::Urgent => 0,
        Lane::Bulk => 1,
    }
}

impl World {
    /// Network direction in which an event travels; `None` if a cut does not hold it back.
    pub(crate) fn peer_channel(
        &self,
        at: usize,
        event: &PeerLinkEvent,
    ) -> Option<(Channel, Endpoint, Endpoint)> {
        let (link, lane) = match event {
            PeerLinkEvent::Connect { link, .. } => (link, 2),
            PeerLinkEvent::Frame { link, lane, .. } | PeerLinkEvent::LaneClosed { link, lane } => {
                (link, lane_index(*lane) as u8)
            }
            PeerLinkEvent::Accepted { link, .. }
            | PeerLinkEvent::Status { link, .. }
            | PeerLinkEvent::Refused { link, .. }
            | PeerLinkEvent::PortClosed { link }
            | PeerLinkEvent::Closed { link, .. } => (link, 3),
            // These events are local, or their order does not matter.
            PeerLinkEvent::ConnectionsClosed { .. }
            | PeerLinkEvent::FrameTaken
            | PeerLinkEvent::HandshakeTimeout { .. }
            | PeerLinkEvent::FrameTimeout { .. } => return None,
        };
        let ends = self.peer_links.get(link)?;
        let other = if ends.to == at { ends.from } else { ends.to };
        Some((Channel::Peer(*link, lane), Endpoint::Machine(other), Endpoint::Machine(at)))
    }

    fn send_peer(&mut self, at: Instant, machine: usize, event: PeerLinkEvent) {
        self.queue.push(at, QueuedEvent::Machine(machine, MachineEvent::Peer(event)));
    }

    /// Processes the outputs of a host for its peers: closed links, new links and frames.
    pub(crate) fn process_peer_outputs(&mut self, machine: usize, host: &Arc<Host>) {
        for link in host.links.take_hangups() {
            self.trace.line(self.now, format_args!("m{machine} closes link {}", link.0));
            let generation = self.machines[machine].generation;
            let is_closed = |peer: &PeerLink| {
                (peer.from, peer.from_generation, peer.dial) == (machine, generation, link)
            };
            let ids: Vec<u64> = self.links_where(is_closed);
            ids.into_iter().for_each(|id| self.close_link(id));
        }
        for dial in host.links.take_dials() {
            self.dial(machine, host, dial);
        }
        for id in self.links_where(|peer| peer.to == machine) {
            self.resume_reading(id, host);
            self.send_status(id, host);
        }
        for id in self.links_where(|peer| peer.from == machine && peer.up) {
            self.send_frames(id, host);
        }
    }

    fn links_where(&self, wanted: impl Fn(&PeerLink) -> bool) -> Vec<u64> {
        self.peer_links.iter().filter(|(_, peer)| wanted(peer)).map(|(id, _)| *id).collect()
    }

    fn dial(&mut self, machine: usize, host: &Arc<Host>, dial: Dial) {
        let Dial { link, address: wanted, ip, key } = dial;
        let to = (0..self.machines.len())
            .find(|machine| wanted == peer_address(*machine))
            .map(|named| *self.misdirected.get(&named).filter(|_| ip.is_none()).unwrap_or(&named));
        let now = self.machines[machine].now(self.now);
        let (Some(to), Some(introduction)) = (to, host.views.introduction()) else {
            return host.link_closed(now, link, "no such host".to_owned());
        };
        self.trace.line(self.now, format_args!("m{machine} dials m{to} as link {}", link.0));
        self.peer_links_opened += 1;
        let id = self.peer_links_opened;
        let from_generation = self.machines[machine].generation;
        let lanes = [LaneState::default(), LaneState::default()];
        let peer = PeerLink {
            from: machine,
            from_generation,
            dial: link,
            to,
            to_generation: 0,
            up: false,
            closing: false,
            lanes,
        };
        self.peer_links.insert(id, peer);
        let secrets = host.links.peer_keys(now, key);
        let (here, there) = (Endpoint::Machine(machine), Endpoint::Machine(to));
        let took = (0..HANDSHAKE_MESSAGES).map(|_| self.latency(here, there)).sum();
        let connect = PeerLinkEvent::Connect { link: id, key, secrets, introduction };
        if self.network.finds_peer_port(self.now, to, ip) {
            self.send_peer(self.now.after(took), to, connect);
        }
        self.send_peer(
            self.now.after(HANDSHAKE_TIMEOUT),
            machine,
            PeerLinkEvent::HandshakeTimeout { link: id },
        );
    }

    /// Sends queued frames of a link until the buffers of both connections are full.
    fn send_frames(&mut self, id: u64, host: &Arc<Host>) {
        for lane in LANES {
            loop {
                let Some(peer) = self.peer_links.get_mut(&id) else { return };
                let (from, to, dial) = (peer.from, peer.to, peer.dial);
                let lane_state = &mut peer.lanes[lane_index(lane)];
                let in_flight: usize = lane_state.in_flight.iter().map(|(_, bytes)| bytes).sum();
                if in_flight >= WINDOW_BYTES {
                    break;
                }
                let Some(bytes) = host.links.take_frame(dial, lane) else { break };
                let first = lane_state.in_flight.is_empty();
                lane_state.in_flight.push_back((self.now, bytes.len()));
                let latency = self.latency(Endpoint::Machine(from), Endpoint::Machine(to))
                    + self.settings.delay_of(lane);
                let lane_state = &mut self.peer_links.get_mut(&id).expect("just there").lanes;
                let last = &mut lane_state[lane_index(lane)].last_arrival;
                let transfer_time = self.network.transfer_time(from, to, bytes.len());
                let at = self.now.after(latency).max(*last).after(transfer_time);
                *last = at;
                let message = || Some(TappedMessage::Frame { from, to, bytes: bytes.clone() });
                let tapped = self.tap.report_sent(at, message);
                self.spring_ambushes(from, to, &bytes);
                self.send_peer(at, to, PeerLinkEvent::Frame { link: id, lane, bytes, tapped });
                if first {
                    self.schedule_frame_timeout(id, from, lane, self.now);
                }
            }
        }
    }

    fn schedule_frame_timeout(&mut self, link: u64, from: usize, lane: Lane, sent: Instant) {
        self.send_peer(
            sent.after(FRAME_TIMEOUT),
            from,
            PeerLinkEvent::FrameTimeout { link, lane, sent },
        );
    }

    pub(crate) fn handle_peer_event(&mut self, machine: usize, event: PeerLinkEvent) {
        match event {
            PeerLinkEvent::Connect { link, key, secrets, introduction } => {
                self.accept_link(machine, link, key, &secrets, &introduction);
            }
            PeerLinkEvent::Accepted { link, introduction, secret } => {
                self.link_accepted(link, introduction, secret)
            }
            PeerLinkEvent::Refused { link, why } => {
                if let Some((host, dial)) = self.dialer_of(link) {
                    host.link_refused(self.machines[machine].now(self.now), dial, why);
                }
                self.remove_link(link, true);
            }
            PeerLinkEvent::Closed { link, why } => {
                self.end_link(link, why, Host::link_closed_by_peer)
            }
            PeerLinkEvent::PortClosed { link } => {
                self.end_link(link, "connection refused", Host::link_port_closed)
            }
            PeerLinkEvent::Frame { link, lane, bytes, .. } => {
                self.receive_frame(machine, link, lane, bytes)
            }
            PeerLinkEvent::LaneClosed { link, lane } => self.close_lane(machine, link, lane),
            PeerLinkEvent::ConnectionsClosed { inbounds, generation } => {
                if let Some(host) = self.running_host(machine, generation) {
                    let now = self.machines[machine].now(self.now);
                    inbounds.into_iter().for_each(|inbound| host.inbound_closed(now, inbound));
                }
            }
            PeerLinkEvent::Status { link, bytes } => self.receive_status(machine, link, &bytes),
            PeerLinkEvent::FrameTaken => {}
            PeerLinkEvent::HandshakeTimeout { link } => {
                if self.peer_links.get(&link).is_some_and(|peer| !peer.up && !peer.closing) {
                    self.break_link(link, "handshake timeout");
                }
            }
            PeerLinkEvent::FrameTimeout { link, lane, sent } => {
                let Some(peer) = self.peer_links.get(&link) else { return };
                let from = peer.from;
                match peer.lanes[lane_index(lane)].in_flight.front() {
                    Some((oldest, _)) if *oldest == sent => {
                        self.break_link(link, "send timeout");
                    }
                    Some((oldest, _)) => {
                        let oldest = *oldest;
                        self.schedule_frame_timeout(link, from, lane, oldest);
                    }
                    None => {}
                }
            }
        }
    }

    /// Host that dialed the link, unless it has restarted since.
    fn dialer_of(&self, link: u64) -> Option<(Arc<Host>, LinkId)> {
        let peer = self.peer_links.get(&link)?;
        Some((self.running_host(peer.from, peer.from_generation)?, peer.dial))
    }

    fn reply_to_dialer(&mut self, link: u64, event: PeerLinkEvent) {
        let Some(peer) = self.peer_links.get(&link) else { return };
        let (from, to) = (peer.from, peer.to);
        let at = self.now.after(self.latency(Endpoint::Machine(to), Endpoint::Machine(from)));
        self.send_peer(at, from, event);
    }

    fn send_status(&mut self, link: u64, host: &Host) {
        let Some(peer) = self.peer_links.get(&link) else { return };
        let is_current = peer.up && peer.to_generation == self.machines[peer.to].generation;
        let inbound = peer.lanes[lane_index(Lane::Urgent)].inbound.filter(|_| is_current);
        if let Some(bytes) = inbound.and_then(|inbound| host.links.take_status(inbound)) {
            // A fixed latency keeps the reports of a link in order.
            let dialer = peer.from;
            let (_, latency) =
                self.latency_range(Endpoint::Machine(peer.to), Endpoint::Machine(dialer));
            self.send_peer(self.now.after(latency), dialer, PeerLinkEvent::Status { link, bytes });
        }
    }

    fn receive_status(&mut self, machine: usize, link: u64, bytes: &[u8]) {
        let Some((host, dial)) = self.dialer_of(link) else { return };
        if let Err(bad) = host.link_status(self.machines[machine].now(self.now), dial, bytes) {
            self.violations.push(format!("m{machine} rejected a status: {bad}"));
        }
    }

    /// Notifies the dialer that its connection is closed.
    fn report_closed(&mut self, link: u64, why: &'static str) {
        self.reply_to_dialer(link, PeerLinkEvent::Closed { link, why });
    }

    fn accept_link(
        &mut self,
        machine: usize,
        link: u64,
        key: host::KeyName,
        secrets: &[Secret],
        introduction: &Introduction,
    ) {
        let Some(peer) = self.peer_links.get(&link) else { return };
        let dialer = (peer.from, peer.from_generation);
        let running =
            self.machines[machine].host().filter(|host| host.lifecycle.halted().is_none()).cloned();
        let Some(host) = running else {
            if self.machines[machine].kernel_runs {
                return self.reply_to_dialer(link, PeerLinkEvent::PortClosed { link });
            }
            return self.report_closed(link, "no route to host");
        };
        let now = self.machines[machine].now(self.now);
        if !host.links.peer_keys(now, key).iter().any(|known| secrets.contains(known)) {
            self.readiness.record_rejection(self.now, dialer, machine);
            let why = LinkRefusal::UnknownKey;
            return self.reply_to_dialer(link, PeerLinkEvent::Refused { link, why });
        }
        let Some(me) = host.views.introduction() else {
            return self.report_closed(link, "not ready to accept");
        };
        for lane in LANES {
            match host.accept(now, introduction, lane, key) {
                Ok(inbound) => {
                    let generation = self.machines[machine].generation;
                    let peer = self.peer_links.get_mut(&link).expect("looked up above");
                    peer.to_generation = generation;
                    peer.lanes[lane_index(lane)].inbound = Some(inbound);
                }
                Err(AcceptError::Refused(why)) => {
                    return self.reply_to_dialer(link, PeerLinkEvent::Refused { link, why });
                }
                // Temporary reasons: the dialer tries again.
                Err(
                    AcceptError::NotRunning
                    | AcceptError::Occupied
                    | AcceptError::TooMany
                    | AcceptError::Undecided
                    | AcceptError::TokenUsed,
                ) => {
                    return self.report_closed(link, "not accepted");
                }
            }
        }
        host.links.peer_seen_at(
            now,
            introduction,
            self.network.peer_ip(self.peer_links[&link].from),
        );
        let secret_for_dialer = match key {
            host::KeyName::Cluster => None,
            host::KeyName::Token(_) => host.links.peer_key(now, host::KeyName::Cluster),
        };
        self.reply_to_dialer(
            link,
            PeerLinkEvent::Accepted { link, introduction: me, secret: secret_for_dialer },
        );
    }

    fn link_accepted(&mut self, link: u64, introduction: Introduction, secret: Option<Secret>) {
        let Some((host, dial)) = self.dialer_of(link) else { return };
        let peer = self.peer_links.get_mut(&link).expect("it has a dialer");
        peer.up = true;
        self.readiness.record_authenticated((peer.from, peer.from_generation));
        self.readiness.record_authenticated((peer.to, peer.to_generation));
        let (from, to) = (peer.from, peer.to);
        self.trace.line(self.now, format_args!("m{from} is linked to m{to}"));
        host.link_opened(self.machines[from].now(self.now), dial, introduction, secret);
    }

    /// Frees the place of a dropped frame in the send window, so that the link does not time out.
    pub(super) fn forget_frame(&mut self, link: u64, lane: Lane) {
        if let Some(peer) = self.peer_links.get_mut(&link) {
            peer.lanes[lane_index(lane)].in_flight.pop_front();
        }
    }

    fn receive_frame(&mut self, machine: usize, link: u64, lane: Lane, bytes: Bytes) {
        let Some(peer) = self.peer_links.get_mut(&link) else { return };
        let (from, generation) = (peer.from, peer.to_generation);
        let Some(host) = self.running_host(machine, generation) else {
            if self.machines[machine].running.is_none() {
                // The machine is off. Its peer retransmits until the machine is back and resets the
                // unknown connection.
                let at = self.now.after(RETRANSMIT_INTERVAL);
                let frame = PeerLinkEvent::Frame { link, lane, bytes, tapped: None };
                return self.send_peer(at, machine, frame);
            }
            return self.report_closed(link, "connection reset");
        };
        let peer = self.peer_links.get_mut(&link).expect("just looked up");
        let lane_state = &mut peer.lanes[lane_index(lane)];
        if lane_state.paused {
            lane_state.unread.push_back(bytes);
            return;
        }
        lane_state.in_flight.pop_front();
        let Some(inbound) = lane_state.inbound else { return };
        let length = bytes.len();
        let name = if lane == Lane::Urgent { "urgent" } else { "bulk" };
        self.trace.line(self.now, format_args!("m{machine} <= m{from} {name} {length} bytes"));
        match host.peer_frame(self.machines[machine].now(self.now), inbound, bytes) {
            Ok(Flow::Go) => {}
            Ok(Flow::Pause) => {
                let peer = self.peer_links.get_mut(&link).expect("just looked up");
                peer.lanes[lane_index(lane)].paused = true;
            }
            Err(BadFrame::Closed) => {
                self.report_closed(link, "closed by the other end");
            }
            Err(bad) => {
                self.violations.push(format!("m{machine} rejected a frame from m{from}: {bad}"));
                self.report_closed(link, "invalid frame");
            }
        }
        let at = self.now.after(self.latency(Endpoint::Machine(machine), Endpoint::Machine(from)));
        self.send_peer(at, from, PeerLinkEvent::FrameTaken);
    }

    /// Delivers unread frames once the receiver reads again. If the receiver has closed a lane,
    /// notifies the dialer.
    fn resume_reading(&mut self, link: u64, host: &Arc<Host>) {
        for lane in LANES {
            let Some(peer) = self.peer_links.get_mut(&link) else { return };
            let (machine, generation) = (peer.to, peer.to_generation);
            let lane_state = &mut peer.lanes[lane_index(lane)];
            let Some(inbound) = lane_state.inbound else { continue };
            if generation != self.machines[machine].generation {
                continue;
            }
            match host.links.reading(inbound) {
                Reading::Go if lane_state.paused => {
                    lane_state.paused = false;
                    while let Some(peer) = self.peer_links.get_mut(&link)
                        && !peer.lanes[lane_index(lane)].paused
                        && let Some(bytes) = peer.lanes[lane_index(lane)].unread.pop_front()
                    {
                        self.receive_frame(machine, link, lane, bytes);
                    }
                }
                Reading::Go | Reading::Pause => {}
                Reading::Closed => {
                    lane_state.inbound = None;
                    self.report_closed(link, "closed by the other end");
                }
            }
        }
    }

    /// Removes a broken link and notifies both ends.
    fn break_link(&mut self, link: u64, why: &'static str) {
        self.end_link(link, why, Host::link_closed);
    }

    fn end_link(&mut self, link: u64, why: &str, notify_dialer: fn(&Host, Now, LinkId, String)) {
        let Some(peer) = self.peer_links.get(&link) else { return };
        let (from, to) = (peer.from, peer.to);
        self.trace.line(self.now, format_args!("m{from} loses its link to m{to}: {why}"));
        let dialer = self.dialer_of(link);
        self.remove_link(link, true);
        if let Some((host, dial)) = dialer {
            notify_dialer(&host, self.machines[from].now(self.now), dial, why.to_owned());
        }
    }

    /// Closes a link at its dialer. The dialer's kernel still delivers the frames that were sent
    /// before.
    fn close_link(&mut self, link: u64) {
        let Some(peer) = self.peer_links.get_mut(&link) else { return };
        if !std::mem::take(&mut peer.up) {
            return self.remove_link(link, true);
        }
        peer.closing = true;
        let (from, to) = (peer.from, peer.to);
        let last = LANES.map(|lane| peer.lanes[lane_index(lane)].last_arrival);
        for (lane, last) in LANES.into_iter().zip(last) {
            let latency = self.latency(Endpoint::Machine(from), Endpoint::Machine(to));
            let at = self.now.after(latency).max(last);
            self.send_peer(at, to, PeerLinkEvent::LaneClosed { link, lane });
        }
    }

    fn close_lane(&mut self, machine: usize, link: u64, lane: Lane) {
        let Some(peer) = self.peer_links.get_mut(&link) else { return };
        let (generation, inbound) =
            (peer.to_generation, peer.lanes[lane_index(lane)].inbound.take());
        if peer.lanes.iter().all(|lane_state| lane_state.inbound.is_none()) {
            self.peer_links.remove(&link);
        }
        if let (Some(host), Some(inbound)) = (self.running_host(machine, generation), inbound) {
            host.inbound_closed(self.machines[machine].now(self.now), inbound);
        }
    }

    fn remove_link(&mut self, link: u64, notify_receiver: bool) {
        let Some(peer) = self.peer_links.remove(&link) else { return };
        let inbounds: Vec<InboundId> =
            peer.lanes.iter().filter_map(|lane_state| lane_state.inbound).collect();
        let (from, to) = (Endpoint::Machine(peer.from), Endpoint::Machine(peer.to));
        if notify_receiver && !inbounds.is_empty() && self.network.passes(from, to) {
            let at = self.now.after(self.latency(from, to));
            self.send_peer(
                at,
                peer.to,
                PeerLinkEvent::ConnectionsClosed { inbounds, generation: peer.to_generation },
            );
        }
    }

    /// Resets all links that the first machine dialed to the second.
    pub(crate) fn reset_links(&mut self, from: usize, to: usize) {
        for link in self.links_where(|peer| (peer.from, peer.to) == (from, to)) {
            self.break_link(link, "connection reset");
        }
    }

    /// Removes the links of a dead process. The machine's kernel notifies the peers, unless the
    /// power has failed.
    pub(crate) fn remove_links_of(&mut self, machine: usize, kernel_runs: bool) {
        for link in self.links_where(|peer| peer.from == machine) {
            self.remove_link(link, kernel_runs);
        }
        if !kernel_runs {
            return;
        }
        for link in self.links_where(|peer| peer.to == machine && peer.up) {
            self.report_closed(link, "connection reset");
        }
    }
}
