//! Classifies the peers that this node cannot reach. It needs no quorum.
//!
//! ```text
//! present ──unreachable──► silent ──alive──► returning ──synchronized──► present
//!    │                        │ silence limit, or an operator
//!    └──left, or ended────► gone ──alive──► present
//! ```
//!
//! A returning peer still counts as silent, because its instances have not arrived yet. Nodes
//! report silences to each other and store them in the warm-start snapshot, so a restart does not
//! renew a silence.

#[cfg(test)]
mod tests;

use crate::Settings;
use base::{Duration, HybridTime, Instant, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Interval of reports and reviews while a peer is absent.
const REVIEW_INTERVAL: Duration = distro::DIGEST_PERIOD;
/// Longest wait for the records of a returning peer. Without a direct link they are never compared,
/// but a third node relays them.
const RETURN_TIME_MAX: Duration = Duration::from_secs(30);
/// Time within which all nodes notice a silence. A shorter silence preserves nothing yet.
const DETECTION_TIME: Duration = Duration::from_secs(10);

/// State of another member, according to gossip.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// It answers this node or another one.
    Alive,
    /// It is suspected or down.
    Unreachable,
    /// It has announced its shutdown.
    Left,
}

/// Another member of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Member {
    /// Its newest known run.
    pub generation: Option<HybridTime>,
    /// State of that run.
    pub presence: Presence,
}

/// A silent peer, for operators.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Silence {
    /// The silent peer.
    pub node: NodeId,
    /// Time since the silence began.
    pub age: Duration,
    /// Remaining time for which its instances stay in all lists.
    pub hold_left: Duration,
    /// Remaining time until it counts as gone.
    pub fallback_left: Duration,
}

/// A silent or gone peer, in a message or in the warm-start snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SilenceReport {
    node: NodeId,
    generation: Option<HybridTime>,
    kind: ReportedState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum ReportedState {
    Silent { age_ms: u64, is_witnessed: bool },
    Gone(Reason),
}

/// The reason why a peer counts as gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Reason {
    /// It has announced its shutdown, or its process has ended.
    Ended,
    /// An operator has declared it dead.
    Declared,
    /// It was silent up to the limit. Another node may have heard it since.
    TimedOut,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// `has_ended` is set if its process has ended, and gossip has not noticed yet.
    Present {
        has_ended: bool,
    },
    Silent(SilentState),
    Gone(Reason),
}

const PRESENT: State = State::Present { has_ended: false };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct SilentState {
    /// Start of the silence plus the silence limit. The start itself can lie before the start of
    /// this node's clock.
    gone_at: Instant,
    /// Whether a node saw the silence begin. If not, it is counted from the start of a node, and
    /// may be older.
    is_witnessed: bool,
    /// Time at which gossip reported it alive again.
    returned_at: Option<Instant>,
    /// Whether its messages arrive again, which can be before gossip notices.
    is_heard: bool,
}

impl SilentState {
    /// Every start of a node, and every false suspicion, is a silence of a few seconds.
    fn is_lasting(self, now: Instant, limit: Duration) -> bool {
        self.gone_at.since(now) + DETECTION_TIME <= limit
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Peer {
    generation: Option<HybridTime>,
    state: State,
}

/// The state of each other member. All times are on the monotonic clock.
#[derive(Debug, Default)]
pub(crate) struct Silences {
    hold_time: Duration,
    limit: Duration,
    peers: BTreeMap<NodeId, Peer>,
    /// `peers` at the last `take_change`.
    previous: BTreeMap<NodeId, Peer>,
    last_silent_at: Option<Instant>,
    last_healed_at: Option<Instant>,
    last_without_majority_at: Option<Instant>,
    /// The silent peers whose silence has been lasting at some time. Its age cannot tell: that
    /// begins anew if this node or another has seen the peer alive, because a new hold is then due.
    long_absent: BTreeSet<NodeId>,
    /// The hold time after the return from the last lasting silence.
    aftermath_until: Instant,
    next_review: Instant,
}

impl Silences {
    pub(crate) fn new(settings: &Settings) -> Self {
        Self {
            hold_time: settings.hold_time,
            limit: settings.preservation_limit(),
            ..Self::default()
        }
    }

    /// Restores the silences of an earlier run. `elapsed` is the time since they were stored.
    pub(crate) fn restore(&mut self, now: Instant, stored: &[SilenceReport], elapsed: Duration) {
        if elapsed >= self.limit {
            return;
        }
        for SilenceReport { node, generation, kind } in stored.iter().copied() {
            let state = match kind {
                // It may have started again while this node was down. If not, a reachable peer says
                // so.
                ReportedState::Gone(Reason::Ended) => self.silent(now, Duration::ZERO, false),
                kind => self.state_of(now, kind, elapsed),
            };
            self.peers.insert(node, Peer { generation, state });
        }
    }

    /// Replaces the other members. A node that is missing has been removed.
    pub(crate) fn set_members(&mut self, now: Instant, members: &BTreeMap<NodeId, Member>) {
        let next = |(node, member): (&NodeId, &Member)| {
            let known = self.peers.get(node).copied();
            let generation = member.generation.max(known.and_then(|peer| peer.generation));
            (*node, Peer { generation, state: self.next_state(now, known, *member) })
        };
        self.peers = members.iter().map(next).collect();
    }

    fn next_state(&self, now: Instant, known: Option<Peer>, member: Member) -> State {
        let known_run = known.and_then(|peer| peer.generation);
        let has_restarted = known_run.is_some() && member.generation > known_run;
        match (member.presence, known.map(|peer| peer.state)) {
            (Presence::Left, _) => State::Gone(Reason::Ended),
            (Presence::Alive, Some(State::Silent(silent))) => State::Silent(SilentState {
                returned_at: silent.returned_at.or(Some(now)),
                ..silent
            }),
            (Presence::Alive, Some(present @ State::Present { .. })) if !has_restarted => present,
            (Presence::Alive, _) => PRESENT,
            (Presence::Unreachable, None) => self.silent(now, Duration::ZERO, false),
            (Presence::Unreachable, _) if has_restarted => self.silent(now, Duration::ZERO, false),
            (Presence::Unreachable, Some(state)) => match state {
                State::Present { has_ended: true } => State::Gone(Reason::Ended),
                State::Gone(_) | State::Silent(SilentState { returned_at: None, .. }) => state,
                PRESENT | State::Silent(_) => self.silent(now, Duration::ZERO, true),
            },
        }
    }

    fn silent(&self, now: Instant, age: Duration, is_witnessed: bool) -> State {
        if age >= self.limit {
            return State::Gone(Reason::TimedOut);
        }
        let gone_at = now.after(self.limit - age);
        State::Silent(SilentState { gone_at, is_witnessed, returned_at: None, is_heard: false })
    }

    fn state_of(&self, now: Instant, kind: ReportedState, elapsed: Duration) -> State {
        match kind {
            ReportedState::Silent { age_ms, is_witnessed } => {
                self.silent(now, Duration::from_millis(age_ms) + elapsed, is_witnessed)
            }
            ReportedState::Gone(reason) => State::Gone(reason),
        }
    }

    /// Notes that a peer has closed its link and refused the next dial.
    pub(crate) fn ended(&mut self, node: NodeId) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        peer.state = match peer.state {
            State::Silent(SilentState { returned_at: None, .. }) | State::Gone(_) => {
                State::Gone(Reason::Ended)
            }
            State::Silent(_) | State::Present { .. } => State::Present { has_ended: true },
        };
    }

    /// Notes a new link, which refutes an earlier [`Self::ended`]. The peer gets a report at once.
    pub(crate) fn linked(&mut self, now: Instant, node: NodeId) {
        if let Some(Peer { state: State::Present { has_ended }, .. }) = self.peers.get_mut(&node) {
            *has_ended = false;
        }
        self.next_review = now;
    }

    /// Notes a message of a peer. At the start of a silence, it may only have been delayed.
    pub(crate) fn record_activity(&mut self, now: Instant, node: NodeId) {
        if let Some(Peer { state: State::Silent(silent), .. }) = self.peers.get_mut(&node) {
            silent.is_heard |= silent.is_lasting(now, self.limit);
        }
    }

    /// Returns `false`, and changes nothing, if the node is alive or no member.
    pub(crate) fn declare_dead(&mut self, node: NodeId) -> bool {
        let Some(peer) = self.peers.get_mut(&node) else { return false };
        if let State::Silent(SilentState { returned_at: None, .. }) | State::Gone(_) = peer.state {
            peer.state = State::Gone(Reason::Declared);
        }
        matches!(peer.state, State::Gone(_))
    }

    /// Adopts a peer's better knowledge about nodes that are silent here.
    pub(crate) fn receive(&mut self, now: Instant, report: &[SilenceReport]) {
        for SilenceReport { node, generation, kind } in report.iter().copied() {
            let state = self.state_of(now, kind, Duration::ZERO);
            if let Some(peer) = self.peers.get_mut(&node)
                && generation >= peer.generation
                && is_better(state, peer.state)
            {
                *peer = Peer { generation, state };
            }
        }
    }

    /// Ends the silences that are over. `covered_at` gives the time at which this node last listed
    /// everything that a peer did. Equal lists would be too much to ask, because the silence itself
    /// can hold an orphan that the peer has hidden.
    pub(crate) fn review(&mut self, now: Instant, covered_at: impl Fn(NodeId) -> Option<Instant>) {
        if !self.has_majority() {
            self.last_without_majority_at = Some(now);
        }
        for (node, peer) in &mut self.peers {
            let State::Silent(silent) = peer.state else { continue };
            self.last_silent_at = Some(now);
            if silent.is_lasting(silent.returned_at.unwrap_or(now), self.limit) {
                self.long_absent.insert(*node);
            }
            match silent.returned_at {
                Some(at) if covered_at(*node) >= Some(at) || now.since(at) >= RETURN_TIME_MAX => {
                    peer.state = PRESENT;
                    self.last_healed_at = Some(now);
                    if self.long_absent.contains(node) {
                        self.aftermath_until = now.after(self.hold_time);
                    }
                }
                None if silent.gone_at <= now => peer.state = State::Gone(Reason::TimedOut),
                Some(_) | None => {}
            }
        }
        let is_silent = |peer: &Peer| matches!(peer.state, State::Silent(_));
        self.long_absent.retain(|node| self.peers.get(node).is_some_and(is_silent));
    }

    /// Whether anything has changed since the last call. A change makes a report due.
    pub(crate) fn take_change(&mut self, now: Instant) -> bool {
        if self.previous == self.peers {
            return false;
        }
        self.previous.clone_from(&self.peers);
        self.next_review = now;
        true
    }

    /// The report for the peers, if one is due.
    pub(crate) fn take_report(&mut self, now: Instant) -> Option<Vec<SilenceReport>> {
        if self.deadline()? > now {
            return None;
        }
        self.next_review = now.after(REVIEW_INTERVAL);
        Some(self.report(now)).filter(|report| !report.is_empty())
    }

    /// The silent and gone peers. It is empty if preservation is off, because this node then takes
    /// silence for an end.
    pub(crate) fn report(&self, now: Instant) -> Vec<SilenceReport> {
        let report = |(node, peer): (&NodeId, &Peer)| {
            let kind = match peer.state {
                State::Silent(silent) if silent.returned_at.is_none() => {
                    let age_ms = self.silence(now, *node, silent).age.as_millis() as u64;
                    ReportedState::Silent { age_ms, is_witnessed: silent.is_witnessed }
                }
                State::Gone(reason) if !self.limit.is_zero() => ReportedState::Gone(reason),
                State::Gone(_) | State::Silent(_) | State::Present { .. } => {
                    return None;
                }
            };
            Some(SilenceReport { node: *node, generation: peer.generation, kind })
        };
        self.peers.iter().filter_map(report).collect()
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        let is_absent = |peer: &Peer| !matches!(peer.state, State::Present { .. });
        self.peers.values().any(is_absent).then_some(self.next_review)
    }

    pub(crate) fn is_silent(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| matches!(peer.state, State::Silent(_)))
    }

    /// Whether the node is silent, and has not returned yet.
    pub(crate) fn is_unreachable(&self, node: NodeId) -> bool {
        let state = self.peers.get(&node).map(|peer| peer.state);
        matches!(state, Some(State::Silent(SilentState { returned_at: None, .. })))
    }

    /// The peers whose processes have ended, whether or not gossip has noticed.
    pub(crate) fn ended_peers(&self) -> BTreeSet<NodeId> {
        let ended = self.peers.iter().filter(|(_, peer)| {
            matches!(peer.state, State::Present { has_ended: true } | State::Gone(Reason::Ended))
        });
        ended.map(|(node, _)| *node).collect()
    }

    /// Whether any peer is silent.
    pub(crate) fn is_any_silent(&self) -> bool {
        self.peers.values().any(|peer| matches!(peer.state, State::Silent(_)))
    }

    /// Whether this node and the present peers are more than half of the members.
    pub(crate) fn has_majority(&self) -> bool {
        let present = self.peers.values().filter(|it| matches!(it.state, State::Present { .. }));
        2 * (present.count() + 1) > self.peers.len() + 1
    }

    /// Whether this node has had a majority at that time, and ever since.
    pub(crate) fn has_majority_since(&self, at: Instant) -> bool {
        self.has_majority() && self.last_without_majority_at < Some(at)
    }

    /// Whether the cluster may be working without this node. Its own network is then the likely
    /// reason for losing clients.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.is_any_silent() && !self.has_majority()
    }

    /// Until this time, every loss leaves a fallback. The fault behind a silence may have cut off
    /// clients too, and they can return later than the peer does.
    pub(crate) fn fallbacks_until(&self, now: Instant) -> Instant {
        self.all(now).map(|it| now.after(it.fallback_left)).fold(self.aftermath_until, Instant::max)
    }

    /// The last time at which a silence ended because the peer was back.
    pub(crate) fn last_healed_at(&self) -> Option<Instant> {
        self.last_healed_at
    }

    /// Whether the records of a silent peer are arriving, so that this node has only a part of
    /// them.
    pub(crate) fn is_healing(&self) -> bool {
        self.peers.values().any(|peer| matches!(peer.state, State::Silent(it) if it.is_heard || it.returned_at.is_some()))
    }

    /// Whether any peer is silent, or was within this time.
    pub(crate) fn was_any_silent(&self, now: Instant, within: Duration) -> bool {
        self.is_any_silent() || self.last_silent_at.is_some_and(|at| now.since(at) < within)
    }

    /// All silent peers.
    pub(crate) fn all(&self, now: Instant) -> impl Iterator<Item = Silence> {
        self.peers.iter().filter_map(move |(node, peer)| match peer.state {
            State::Silent(silent) => Some(self.silence(now, *node, silent)),
            State::Present { .. } | State::Gone(_) => None,
        })
    }

    /// The silences that are long enough to concern an operator.
    pub(crate) fn lasting(&self, now: Instant) -> Vec<Silence> {
        self.all(now).filter(|silence| silence.age >= DETECTION_TIME).collect()
    }

    fn silence(&self, now: Instant, node: NodeId, silent: SilentState) -> Silence {
        let fallback_left = silent.gone_at.since(now);
        let age = self.limit.saturating_sub(fallback_left);
        Silence { node, age, hold_left: self.hold_time.saturating_sub(age), fallback_left }
    }
}

/// Whether a reported state is better evidence than this node's own.
fn is_better(reported: State, own: State) -> bool {
    let own = match own {
        State::Silent(own) if own.returned_at.is_none() => own,
        State::Silent(_) | State::Present { .. } | State::Gone(_) => return false,
    };
    let State::Silent(reported) = reported else {
        return reported != State::Gone(Reason::TimedOut) || !own.is_witnessed;
    };
    match (reported.is_witnessed, own.is_witnessed) {
        (true, false) => true,
        (false, true) => false,
        // The peer has heard the node later. Without the margin, the delays of the reports would
        // add up.
        (true, true) => reported.gone_at > own.gone_at.after(DETECTION_TIME),
        // The peer has been waiting for longer.
        (false, false) => reported.gone_at.after(DETECTION_TIME) < own.gone_at,
    }
}
