//! Dialer: a state machine that decides when to dial which address, and which link leads to which
//! node.
//!
//! The node sets the list of wanted addresses, which are the addresses that it needs links to. A
//! wanted address is dialed until a node answers there, and again whenever the link is lost. The
//! delay between attempts doubles up to a limit. It has jitter, so that nodes do not dial at the
//! same moment. If the address leads to a node of another cluster, the delay is about
//! `REFUSED_WAIT`.
//!
//! There is one link per node. If a second address leads to the same node, its link is closed, and
//! the address is dialed again only when the first link is lost. A link to a restarted node
//! replaces the link to its earlier generation.
//!
//! DNS caches are often 30 s behind, so the name of a restarted node may lead nowhere. While dials
//! fail, every second one goes to the IP address from which that node has last authenticated.
//! Behind NAT or a proxy this address belongs to somebody else, so such a dial counts only if the
//! expected node answers.
//!
//! Invariants
//!
//! * For each node, `Output::Up` and `Output::Down` alternate, starting with `Output::Up`.
//! * `links` contains exactly the links that are being dialed or are up. Every other link is closed
//!   and forgotten.

use crate::links::LinkId;
use base::{Duration, Instant, NodeId, Now, Rng};
use membership::{Address, Introduction, LinkRefusal};
use std::{
    collections::{BTreeMap, VecDeque},
    net::{IpAddr, SocketAddr},
};

/// Delay before the next dial after the first failure. The delay doubles with each further failure.
pub(crate) const BACKOFF_MIN: Duration = Duration::from_millis(50);
/// Maximum delay before the next dial after a failure.
pub(crate) const BACKOFF_MAX: Duration = Duration::from_secs(5);
/// If a link stayed up for this long, the failure count of its address is reset.
const STAYED_UP: Duration = Duration::from_secs(5);
/// Delay before an address is dialed again after either node has refused the link.
pub(crate) const REFUSED_WAIT: Duration = Duration::from_secs(30);
/// Time after the loss of a link in which each dial that finds the port closed results in
/// `Output::Ended`. One report is not enough, because the node's last messages may be read after
/// it. They must end, because a firewall can refuse for ever.
const ENDED_REPORT_TIME: Duration = Duration::from_secs(1);

/// Maximum number of names whose IP address is remembered. A further one takes the place of
/// another.
const SEEN_MAX: usize = membership::LINKS_MAX;

/// An event for the dialer.
#[derive(Debug)]
pub(crate) enum Input {
    /// Replaces the list of wanted addresses.
    Want(Vec<Address>),
    /// The link is connected: the other node has authenticated, and the cluster admits it.
    Opened { link: LinkId, peer: Introduction },
    /// One of the two nodes refuses the link.
    Refused { link: LinkId, why: LinkRefusal },
    /// Close the link and dial its address again immediately.
    Redial { link: LinkId },
    /// The link was lost, or the attempt failed.
    Closed { link: LinkId, why: String },
    /// Like `Closed`, if the other machine has closed or reset the connection.
    ClosedByPeer { link: LinkId, why: String },
    /// The attempt failed, because nothing listens at the address.
    PortClosed { link: LinkId, why: String },
    /// Close the link from this side.
    HangUp { link: LinkId, why: &'static str },
    /// The node that advertises this address has authenticated from this IP address.
    SeenAt { address: Address, ip: IpAddr },
    /// The deadline was reached.
    Wake,
}

/// A request or report of the dialer.
#[derive(Debug)]
pub(crate) enum Output {
    Dial {
        link: LinkId,
        address: Address,
        ip: Option<IpAddr>,
    },
    /// Close the connection, if there is one. The dialer has already forgotten the link.
    HangUp(LinkId),
    Up {
        link: LinkId,
        address: Address,
        peer: Introduction,
    },
    Down {
        link: LinkId,
        node: NodeId,
    },
    /// This node has just closed its link, and now its port is closed.
    Ended(NodeId),
    /// This node or the other one refused the link.
    Refused {
        address: Address,
        why: LinkRefusal,
    },
}

#[derive(Debug)]
struct Target {
    state: State,
    /// IP address of the last dial, if that did not use the name.
    ip: Option<IpAddr>,
    /// Number of failures since a link to this address last stayed up for `STAYED_UP`.
    failures: u32,
    /// Reason for the last failure.
    why: Option<String>,
    /// The node that last closed a link at this address, and the time. A timeout does not count: a
    /// firewall causes one, too, and then refuses the next dial.
    lost: Option<(NodeId, Instant)>,
}

#[derive(Debug)]
enum State {
    Waiting {
        until: Instant,
    },
    Dialing(LinkId),
    Up(OpenLink),
    /// The address is not dialed, because its node already has a link through another address.
    Covered(NodeId),
}

#[derive(Debug)]
struct OpenLink {
    link: LinkId,
    peer: Introduction,
    since: Instant,
}

/// State of a wanted address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkState {
    pub address: Address,
    /// Node at this address, if a link to it is up. The link may have been dialed at another
    /// address.
    pub node: Option<NodeId>,
    /// The link that was dialed at this address.
    pub link: Option<LinkId>,
    /// Number of consecutive failures.
    pub failures: u32,
    /// Reason for the last failure.
    pub why: Option<String>,
}

/// Wanted addresses and the links to them.
#[derive(Debug)]
pub(crate) struct Dialer {
    rng: Rng,
    last: u64,
    targets: BTreeMap<Address, Target>,
    /// Address of every link that is dialing or up.
    links: BTreeMap<LinkId, Address>,
    peers: BTreeMap<NodeId, LinkId>,
    /// The last `Input::SeenAt` of each name.
    seen: BTreeMap<Address, IpAddr>,
    outputs: VecDeque<Output>,
}

impl Dialer {
    pub(crate) fn new(rng: Rng) -> Self {
        Self {
            rng,
            last: 0,
            targets: BTreeMap::new(),
            links: BTreeMap::new(),
            peers: BTreeMap::new(),
            seen: BTreeMap::new(),
            outputs: VecDeque::new(),
        }
    }

    pub(crate) fn step(&mut self, now: Now, input: Input) {
        let now = now.instant;
        match input {
            Input::Want(addresses) => self.want(now, addresses),
            Input::SeenAt { address, ip } => self.seen_at(now, address, ip),
            Input::Opened { link, peer }
                if self.ip_of(link).is_some() && self.address_of(link) != Some(&peer.address) =>
            {
                self.hang_up(now, link, "its last IP address leads to another node");
            }
            Input::Refused { link, .. } if self.ip_of(link).is_some() => {
                self.hang_up(now, link, "refused at its last IP address");
            }
            Input::Opened { link, peer } => self.opened(now, link, peer),
            Input::Refused { link, why } => {
                self.outputs.push_back(Output::HangUp(link));
                if let Some(address) = self.links.get(&link).cloned() {
                    self.outputs.push_back(Output::Refused { address, why });
                }
                // These refusals can end soon: a joining node receives the cluster secret, a new
                // node restarts with the right engine, and a member's name stops resolving to this
                // node or to a copy. An address that really is this node's own is no longer wanted.
                let is_temporary = matches!(
                    why,
                    LinkRefusal::UnknownKey
                        | LinkRefusal::OtherEngine(..)
                        | LinkRefusal::OtherLabel
                        | LinkRefusal::Itself
                );
                let retry = if is_temporary { Retry::AfterBackoff } else { Retry::Late };
                self.gone(now, link, format!("refused: {why}"), retry);
            }
            Input::Redial { link } => {
                self.outputs.push_back(Output::HangUp(link));
                self.gone(now, link, String::new(), Retry::AtOnce);
            }
            Input::Closed { link, why } => self.gone(now, link, why, Retry::AfterBackoff),
            Input::ClosedByPeer { link, why } => self.closed_by_peer(now, link, why),
            Input::PortClosed { link, why } => self.port_closed(now, link, why),
            Input::HangUp { link, why } => self.hang_up(now, link, why),
            Input::Wake => {}
        }
        self.dial_due(now);
    }

    pub(crate) fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        let waiting = self.targets.values().filter_map(|target| match target.state {
            State::Waiting { until } => Some(until),
            State::Dialing(_) | State::Up(_) | State::Covered(_) => None,
        });
        waiting.min()
    }

    /// Ends the backoff of an address, so that it is dialed at once. Called when the node at this
    /// address has just connected to this node.
    pub(crate) fn expect(&mut self, address: &Address) {
        if let Some(target) = self.targets.get_mut(address)
            && let State::Waiting { until } = &mut target.state
        {
            *until = Instant::START;
            target.failures = 0;
        }
    }

    /// Closes all links and forgets all addresses.
    pub(crate) fn end(&mut self) {
        let links = std::mem::take(&mut self.links);
        self.outputs.extend(links.into_keys().map(Output::HangUp));
        self.targets.clear();
        self.peers.clear();
    }

    /// The address at which a link was dialed.
    pub(crate) fn address_of(&self, link: LinkId) -> Option<&Address> {
        self.links.get(&link)
    }

    /// The link to a node, if it is up.
    pub(crate) fn link_to(&self, node: NodeId) -> Option<LinkId> {
        self.peers.get(&node).copied()
    }

    /// The node to which a link is up.
    pub(crate) fn node_of(&self, link: LinkId) -> Option<NodeId> {
        self.ups().find(|up| up.link == link).map(|up| up.peer.node)
    }

    /// The IP address at which a link was dialed, if it did not use the name.
    pub(crate) fn ip_of(&self, link: LinkId) -> Option<IpAddr> {
        self.targets.get(self.address_of(link)?)?.ip
    }

    /// States of all wanted addresses.
    pub(crate) fn states(&self) -> Vec<LinkState> {
        let states = self.targets.iter().map(|(address, target)| {
            let (node, link) = match &target.state {
                State::Waiting { .. } => (None, None),
                State::Dialing(link) => (None, Some(*link)),
                State::Up(up) => (Some(up.peer.node), Some(up.link)),
                State::Covered(node) => (Some(*node), None),
            };
            let address = address.clone();
            LinkState { address, node, link, failures: target.failures, why: target.why.clone() }
        });
        states.collect()
    }

    fn seen_at(&mut self, now: Instant, address: Address, ip: IpAddr) {
        let is_name = address.as_str().parse::<SocketAddr>().is_err();
        if !is_name || self.seen.get(&address) == Some(&ip) {
            return;
        }
        if self.seen.len() >= SEEN_MAX {
            self.seen.pop_first();
        }
        self.seen.insert(address.clone(), ip);
        let Some(target) = self.targets.get_mut(&address).filter(|it| it.why.is_some()) else {
            return;
        };
        // The new IP address is next. A dial to the old one would only run into its timeout.
        target.ip = None;
        target.failures = 0;
        if let State::Dialing(link) = target.state {
            self.hang_up(now, link, "it has a new IP address");
        }
    }

    fn closed_by_peer(&mut self, now: Instant, link: LinkId, why: String) {
        if let Some((node, address)) = self.node_of(link).zip(self.address_of(link).cloned()) {
            self.target(&address).lost = Some((node, now));
        }
        self.gone(now, link, why, Retry::AfterBackoff);
    }

    fn port_closed(&mut self, now: Instant, link: LinkId, why: String) {
        if let Some((node, at)) =
            self.address_of(link).and_then(|address| self.targets[address].lost)
            && now.since(at) <= ENDED_REPORT_TIME
            && self.link_to(node).is_none()
        {
            self.outputs.push_back(Output::Ended(node));
        }
        self.gone(now, link, why, Retry::AfterBackoff);
    }

    fn hang_up(&mut self, now: Instant, link: LinkId, why: &str) {
        self.outputs.push_back(Output::HangUp(link));
        self.gone(now, link, why.to_owned(), Retry::AfterBackoff);
    }

    fn want(&mut self, now: Instant, addresses: Vec<Address>) {
        let unwanted: Vec<Address> =
            self.targets.keys().filter(|address| !addresses.contains(address)).cloned().collect();
        for address in addresses {
            let serving = self.ups().find(|up| up.peer.address == address).map(|up| up.peer.node);
            self.targets.entry(address).or_insert_with(|| Target {
                state: serving.map_or(State::Waiting { until: now }, State::Covered),
                ip: None,
                failures: 0,
                why: None,
                lost: None,
            });
        }
        for address in unwanted {
            let target = self.targets.remove(&address).expect("just listed");
            match target.state {
                State::Waiting { .. } | State::Covered(_) => {}
                State::Dialing(link) => {
                    self.links.remove(&link);
                    self.outputs.push_back(Output::HangUp(link));
                }
                State::Up(up) => self.move_link(now, up, target.ip),
            }
        }
    }

    /// Handles a link whose address is no longer wanted. If another wanted address leads to the
    /// same node, that address takes over the link; otherwise the link is closed.
    fn move_link(&mut self, now: Instant, up: OpenLink, ip: Option<IpAddr>) {
        let node = up.peer.node;
        let heir = self
            .targets
            .iter_mut()
            .find(|(_, target)| matches!(target.state, State::Covered(served) if served == node));
        if let Some((address, target)) = heir {
            self.links.insert(up.link, address.clone());
            target.state = State::Up(up);
            target.ip = ip;
            target.why = None;
        } else {
            self.links.remove(&up.link);
            self.outputs.push_back(Output::HangUp(up.link));
            self.down(now, up.link, node);
        }
    }

    fn opened(&mut self, now: Instant, link: LinkId, peer: Introduction) {
        let Some(address) = self.links.get(&link).cloned() else {
            return self.outputs.push_back(Output::HangUp(link)); // no longer wanted
        };
        if !matches!(self.target(&address).state, State::Dialing(_)) {
            return; // already open
        }
        let node = peer.node;
        let before =
            self.ups().find(|up| up.peer.node == node).map(|up| (up.link, up.peer.generation));
        if let Some((other, generation)) = before {
            if generation >= peer.generation {
                self.links.remove(&link);
                self.target(&address).state = State::Covered(node);
                return self.outputs.push_back(Output::HangUp(link));
            }
            // The node was restarted, and the link to its earlier generation has not failed yet.
            self.outputs.push_back(Output::HangUp(other));
            self.gone(now, other, "it was restarted".to_owned(), Retry::AfterBackoff);
        }
        self.peers.insert(node, link);
        let up = OpenLink { link, peer: peer.clone(), since: now };
        let target = self.target(&address);
        target.state = State::Up(up);
        target.why = None;
        let alike = |state: &State| matches!(state, State::Waiting { .. });
        let advertised = self.targets.get_mut(&peer.address);
        if let Some(target) = advertised.filter(|target| alike(&target.state)) {
            target.state = State::Covered(node);
        }
        self.outputs.push_back(Output::Up { link, address, peer });
    }

    /// Removes a link and schedules the next attempt.
    fn gone(&mut self, now: Instant, link: LinkId, why: String, retry: Retry) {
        let Some(address) = self.links.remove(&link) else { return };
        let target = self.targets.get_mut(&address).expect("links lead to wanted addresses");
        let mut lost = None;
        if let State::Up(up) = &target.state {
            lost = Some(up.peer.node);
            if now.since(up.since) >= STAYED_UP {
                target.failures = 0;
            }
        }
        let wait = match retry {
            Retry::AtOnce => Duration::ZERO,
            Retry::AfterBackoff => {
                target.failures = target.failures.saturating_add(1);
                jittered(backoff(target.failures), &mut self.rng)
            }
            Retry::Late => jittered(REFUSED_WAIT, &mut self.rng),
        };
        target.state = State::Waiting { until: now.after(wait) };
        target.why = Some(why);
        if let Some(node) = lost {
            self.down(now, link, node);
        }
    }

    /// Reports that the link to a node is lost, and dials its other addresses.
    fn down(&mut self, now: Instant, link: LinkId, node: NodeId) {
        self.peers.remove(&node);
        self.outputs.push_back(Output::Down { link, node });
        for target in self.targets.values_mut() {
            if matches!(target.state, State::Covered(served) if served == node) {
                target.state = State::Waiting { until: now };
            }
        }
    }

    fn dial_due(&mut self, now: Instant) {
        for (address, target) in &mut self.targets {
            if matches!(target.state, State::Waiting { until } if until <= now) {
                self.last += 1;
                let link = LinkId(self.last);
                target.state = State::Dialing(link);
                self.links.insert(link, address.clone());
                let has_name_failed = target.why.is_some() && target.ip.is_none();
                target.ip = self.seen.get(address).copied().filter(|_| has_name_failed);
                self.outputs.push_back(Output::Dial {
                    link,
                    address: address.clone(),
                    ip: target.ip,
                });
            }
        }
    }

    fn ups(&self) -> impl Iterator<Item = &OpenLink> {
        self.targets.values().filter_map(|target| match &target.state {
            State::Up(up) => Some(up),
            State::Waiting { .. } | State::Dialing(_) | State::Covered(_) => None,
        })
    }

    fn target(&mut self, address: &Address) -> &mut Target {
        self.targets.get_mut(address).expect("links lead to wanted addresses")
    }
}

/// Time at which an address is dialed again.
#[derive(Clone, Copy, Debug)]
enum Retry {
    AtOnce,
    AfterBackoff,
    Late,
}

/// Delay before the next dial, after `failures` consecutive failures.
fn backoff(failures: u32) -> Duration {
    let doublings = failures.saturating_sub(1).min(16);
    BACKOFF_MIN.saturating_mul(1 << doublings).min(BACKOFF_MAX)
}

/// Random duration between half of `wait` and all of it, so that two nodes that lost their links do
/// not dial at the same moment.
fn jittered(wait: Duration, rng: &mut Rng) -> Duration {
    let half = wait / 2;
    let ms = u64::try_from(half.as_millis()).expect("waits are seconds");
    half + Duration::from_millis(rng.below(ms + 1))
}

#[cfg(test)]
mod tests;
