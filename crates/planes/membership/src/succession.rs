//! Chooses the node that should lead, for all transfers of the leadership that no operator directs.
//!
//! # Ranking
//!
//! Voters are ranked by their health, then by their broken links, then by their zone. A leader
//! that stops or is removed hands over to the best one. Any other leader does so when it is
//! outranked.
//!
//! Each node judges by its own settings whether it is in the preferred zone, and publishes the
//! result. So all nodes see the same ranking, even if their settings contradict each other.
//!
//! # Back-off
//!
//! Some faults follow the leadership. If large packets to one node vanish, the broken link is
//! always that of the leader, because only the leader sends large messages. So a node that has
//! handed over because of a fault *backs off*: for a while, it neither takes the leadership nor
//! gives it away. A leader that lags, stops or is removed ignores this. So does one that hears
//! nothing at all from a live voter, because such a cut stays where it is.
//!
//! # The choice of an operator
//!
//! A node that an operator has made leader does not hand over for the sake of a zone. It alone
//! remembers this, until another node leads.

use crate::{Body, Cluster, Effect, Output};
use base::{Duration, Instant, NodeId};
use gossip::Roles;
use std::collections::BTreeSet;

/// A node of the preferred zone takes over after it has been healthy, and has heard all live
/// voters, for this long.
const SETTLE_TIME: Duration = Duration::from_secs(60);
/// The back-off grows by one step if the fault returns within twice the length of the last one.
const BACK_OFFS: [Duration; 3] =
    [Duration::from_secs(60), Duration::from_secs(600), Duration::from_secs(3600)];
/// A transfer that has had no effect after this time has failed.
const ATTEMPT_TIME: Duration = Duration::from_secs(10);
/// Each failed transfer delays writes, so the time until the next one doubles, at most this often.
const DOUBLINGS_MAX: u32 = 6;

/// In `Body::TransferLeader`, this reserved id tells the receiver that an operator has chosen it.
/// Older releases ignore it, whereas their own id would make a Paxos leader campaign again.
pub(crate) const CHOSEN: NodeId = NodeId(0);

// The bits of `gossip::Roles`. Unlike a fact, they always fit into the record. Releases that do not
// know them pass them on unchanged. `non_voter` has the next bit.
const PREFERRED: u32 = 1;
/// Preferred, and healthy for [`SETTLE_TIME`].
const SETTLED: u32 = 1 << 1;
const DEGRADED: u32 = 1 << 2;
const BACKS_OFF: u32 = 1 << 3;

/// What a node knows about its own fitness to lead.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Fitness {
    /// Whether it reports good health to its peers.
    pub is_serving: bool,
    /// Why another node should lead, for operators: its disk is bad, or it lags.
    pub fault: Option<&'static str>,
    /// Whether an operator has drained its stores.
    pub is_drained: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Health {
    Good,
    /// It has a fault, but still serves.
    Degraded,
    Bad,
}

/// The lowest rank is the best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    health: Health,
    broken_links: usize,
    is_outside_zone: bool,
    is_unsettled: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reason {
    Fault(&'static str),
    Zone,
}

/// The last transfer that this node has begun because it was outranked.
#[derive(Clone, Copy, Debug)]
struct Attempt {
    at: Instant,
    reason: Reason,
    /// Number of failed attempts before it.
    failures: u32,
}

#[derive(Clone, Copy, Debug)]
struct BackOff {
    /// Index into [`BACK_OFFS`].
    step: usize,
    until: Instant,
}

#[derive(Debug, Default)]
pub(crate) struct Succession {
    fitness: Fitness,
    healthy_since: Option<Instant>,
    /// The bits in the gossip record of this node.
    roles: Roles,
    /// Whether this node is the last known leader.
    has_led: bool,
    attempt: Option<Attempt>,
    back_off: Option<BackOff>,
    /// Time at which an operator has last asked for this node.
    requested_at: Option<Instant>,
    /// Whether it leads at the request of an operator.
    is_chosen: bool,
}

impl Succession {
    pub(crate) fn roles(&self) -> Roles {
        self.roles
    }

    fn backs_off(&self, now: Instant) -> bool {
        self.back_off.is_some_and(|it| now < it.until)
    }

    fn is_waiting(&self, now: Instant, is_urgent: bool) -> bool {
        let wait = |it: Attempt| {
            ATTEMPT_TIME * (1 << if is_urgent { 0 } else { it.failures.min(DOUBLINGS_MAX) })
        };
        self.attempt.is_some_and(|it| now.since(it.at) < wait(it))
            || self.backs_off(now) && !is_urgent
    }

    /// Begins the [`SETTLE_TIME`] again.
    fn unsettle(&mut self, now: Instant) {
        self.healthy_since = self.healthy_since.map(|_| now);
    }

    /// Notes that a leader is known: this node, or another.
    pub(crate) fn leader_changed(&mut self, now: Instant, is_self: bool) {
        let is_recent = |at: Instant| now.since(at) < ATTEMPT_TIME;
        self.is_chosen = is_self && (self.is_chosen || self.requested_at.is_some_and(is_recent));
        if !std::mem::replace(&mut self.has_led, is_self) || is_self {
            return;
        }
        // Otherwise a node that keeps losing elections would get the leadership back at once.
        self.unsettle(now);
        if self.attempt.take().is_some_and(|it| is_recent(it.at) && it.reason != Reason::Zone) {
            let last = self.back_off.filter(|it| now < it.until.after(BACK_OFFS[it.step] * 2));
            let step = last.map_or(0, |it| (it.step + 1).min(BACK_OFFS.len() - 1));
            self.back_off = Some(BackOff { step, until: now.after(BACK_OFFS[step]) });
        }
    }
}

impl Cluster {
    pub(crate) fn set_fitness(&mut self, fitness: Fitness) {
        let succession = &mut self.succession;
        if std::mem::replace(&mut succession.fitness, fitness) != fitness {
            let is_healthy = fitness.is_serving && fitness.fault.is_none() && !fitness.is_drained;
            let since = succession.healthy_since.unwrap_or(self.now.instant);
            succession.healthy_since = is_healthy.then_some(since);
            self.review_succession();
        }
    }

    /// Tells a node that an operator wants it to lead.
    pub(crate) fn note_choice(&mut self, node: NodeId) {
        if node != self.me.node {
            return self.send(node, Body::TransferLeader(CHOSEN));
        }
        self.succession.requested_at = Some(self.now.instant);
        self.succession.is_chosen |= self.membership.leads;
    }

    /// Publishes what the ranking needs to know of this node.
    pub(crate) fn publish_roles(&mut self) {
        let roles = self.own_roles();
        if std::mem::replace(&mut self.succession.roles, roles) != roles {
            self.gossip_step(gossip::Input::SetLocal(self.description()));
        }
    }

    /// Hands over if this node is outranked.
    pub(crate) fn review_succession(&mut self) {
        if !self.unreachable.is_empty() {
            self.succession.unsettle(self.now.instant);
        }
        self.publish_roles();
        if let Some((next, reason)) = self.better_leader() {
            self.hand_over(next, reason);
        }
    }

    /// The best successor of a leader that must go.
    pub(crate) fn successor(&self) -> Option<NodeId> {
        self.candidates().min().map(|(_, node)| node)
    }

    /// The nodes that should take over from this one for the sake of their zone.
    pub(crate) fn preferred_successors(&self) -> BTreeSet<NodeId> {
        let others = self.alive.keys().copied().filter(|_| !self.settings.is_preferred);
        others.filter(|node| self.has_role(*node, SETTLED)).collect()
    }

    fn own_roles(&self) -> Roles {
        let (now, succession) = (self.now.instant, &self.succession);
        let is_settled = succession.healthy_since.is_some_and(|at| now.since(at) >= SETTLE_TIME);
        let bits = [
            (PREFERRED, self.settings.is_preferred),
            (SETTLED, self.settings.is_preferred && is_settled),
            (DEGRADED, succession.fitness.fault.is_some()),
            (BACKS_OFF, succession.backs_off(now)),
        ];
        Roles(bits.into_iter().filter_map(|(bit, is_set)| is_set.then_some(bit)).sum())
    }

    pub(crate) fn has_role(&self, peer: NodeId, bit: u32) -> bool {
        let member = self.gossip.as_ref().and_then(|gossip| gossip.member(peer));
        member.is_some_and(|member| member.record.description.roles.0 & bit != 0)
    }

    /// The other voters that this node reaches.
    fn candidates(&self) -> impl Iterator<Item = (Rank, NodeId)> {
        let voters = self.membership.voters.iter().copied();
        let reached = voters.filter(|node| {
            *node != self.me.node
                && self.links.up.contains_key(node)
                && self.is_alive(*node)
                && !self.unreachable.contains(node)
                && !self.is_banned(*node)
        });
        reached.map(|node| (self.rank(node), node))
    }

    fn rank(&self, peer: NodeId) -> Rank {
        let health = match self.membership.serving.contains(&peer) {
            true if self.has_role(peer, DEGRADED) => Health::Degraded,
            true => Health::Good,
            false => Health::Bad,
        };
        Rank {
            health,
            broken_links: self.broken_links(peer),
            is_outside_zone: !self.has_role(peer, PREFERRED),
            is_unsettled: !self.has_role(peer, SETTLED),
        }
    }

    /// The node to which this one should hand over now.
    fn better_leader(&self) -> Option<(NodeId, Reason)> {
        let Fitness { is_serving, fault, .. } = self.succession.fitness;
        let health = match fault {
            None => Health::Good,
            Some(_) if is_serving => Health::Degraded,
            Some(_) => Health::Bad,
        };
        let is_cut = self.unreachable.iter().any(|node| !self.is_heard(*node));
        let is_urgent = health == Health::Bad || is_cut;
        if !self.membership.leads
            || self.leaving.is_some()
            || self.succession.is_waiting(self.now.instant, is_urgent)
            || fault.is_none() && self.may_mistake_a_crash()
        {
            return None;
        }
        let willing =
            self.candidates().filter(|(_, node)| is_urgent || !self.has_role(*node, BACKS_OFF));
        let (rank, next) = willing.min().filter(|(rank, _)| rank.health != Health::Bad)?;
        let order =
            (rank.health, rank.broken_links).cmp(&(health, self.broken_links(self.me.node)));
        if order.is_lt() {
            let fault = fault.filter(|_| rank.health < health);
            return Some((next, Reason::Fault(fault.unwrap_or("more voters reach it"))));
        }
        let may_stay = self.settings.is_preferred || self.succession.is_chosen;
        (order.is_eq() && !rank.is_unsettled && !may_stay).then_some((next, Reason::Zone))
    }

    fn hand_over(&mut self, next: NodeId, reason: Reason) {
        let failures = self.succession.attempt.map_or(0, |it| it.failures.saturating_add(1));
        self.succession.attempt = Some(Attempt { at: self.now.instant, reason, failures });
        let why = match reason {
            Reason::Fault(why) => why,
            Reason::Zone => "it is in the preferred zone",
        };
        let name = self.replicated.names.of(next);
        self.log_warning(format!("transferring the leadership to {name}: {why}"));
        self.outputs.push_back(Output::Effect(Effect::TransferLeader(next)));
    }
}
