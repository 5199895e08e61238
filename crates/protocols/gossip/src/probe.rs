//! Probing members, directly and through helpers.

use crate::{Address, Body, Gossip, Seq, State};
use alloc::{collections::BTreeMap, vec::Vec};
use base::{Instant, NodeId, Now};

/// Maximum number of concurrent probes on behalf of other nodes. Further requests are ignored,
/// because the prober has other helpers.
pub const RELAYS_LEN_MAX: usize = 256;

/// A helper without an ack sends its nack after this many tenths of the probe timeout, so that the
/// nack arrives before the prober's interval ends.
const NACK_TENTHS: u32 = 8;

/// The probe of the current interval.
#[derive(Debug)]
pub(crate) struct Probe {
    seq: Seq,
    target: NodeId,
    sent: Instant,
    acked: bool,
    /// Time at which to request indirect probes if no ack has arrived; `None` once they are
    /// requested.
    indirect_at: Option<Instant>,
    helpers: Vec<NodeId>,
    nacks: Vec<NodeId>,
}

/// A probe on behalf of another node.
#[derive(Debug)]
struct Relay {
    origin: NodeId,
    address: Address,
    seq: Seq,
    target: NodeId,
    nack_at: Option<Instant>,
    forget_at: Instant,
}

impl Relay {
    fn due(&self) -> Instant {
        self.nack_at.unwrap_or(self.forget_at)
    }
}

/// All running probes.
#[derive(Debug, Default)]
pub(crate) struct Probes {
    current: Option<Probe>,
    relays: BTreeMap<Seq, Relay>,
    seq: u32,
}

impl Probes {
    pub(crate) fn deadline(&self) -> Option<Instant> {
        let ask = self.current.as_ref().filter(|p| !p.acked).and_then(|p| p.indirect_at);
        ask.into_iter().chain(self.relays.values().map(Relay::due)).min()
    }

    /// Drops all running probes without a result.
    pub(crate) fn abandon(&mut self) {
        self.current = None;
        self.relays.clear();
    }

    fn next_seq(&mut self) -> Seq {
        self.seq = self.seq.wrapping_add(1);
        Seq(self.seq)
    }
}

impl Gossip {
    /// Evaluates the last probe and starts the next one.
    pub(crate) fn probe_tick(&mut self, now: Now) {
        if let Some(probe) = self.probes.current.take() {
            self.evaluate(now, probe);
        }
        let interval = self.health.scale(self.settings.probe_interval);
        self.timers.probe = (self.table.present_len() > 0).then(|| now.instant.after(interval));
        let Some(target) = self.table.next_target(&mut self.rng) else { return };
        let seq = self.probes.next_seq();
        let timeout = self.health.scale(self.settings.probe_timeout);
        self.probes.current = Some(Probe {
            seq,
            target,
            sent: now.instant,
            acked: false,
            indirect_at: Some(now.instant.after(timeout)),
            helpers: Vec::new(),
            nacks: Vec::new(),
        });
        self.counters.probes += 1;
        self.send_to(target, Body::Probe { seq, target });
    }

    fn evaluate(&mut self, now: Now, probe: Probe) {
        if probe.acked {
            self.health.improve();
            return;
        }
        let present = self.table.get(probe.target).is_some_and(|member| member.state.is_present());
        if !present {
            return;
        }
        self.counters.probes_failed += 1;
        // Each missing nack suggests that this node itself is unreachable, and lowers its health.
        // Without helpers, the fault may equally be on either side, so the failed probe counts as
        // one such sign.
        let missing = probe.helpers.len() - probe.nacks.len();
        self.health.worsen(if probe.helpers.is_empty() { 1 } else { missing });
        let own = self.own.node();
        self.suspect_present(now, probe.target, own);
    }

    /// Handles due timeouts: indirect probes, nacks and expired relays.
    pub(crate) fn probe_wake(&mut self, now: Now) {
        let due = |at: Option<Instant>| at.is_some_and(|at| at <= now.instant);
        if let Some(probe) = &mut self.probes.current
            && !probe.acked
            && due(probe.indirect_at)
        {
            probe.indirect_at = None;
            let (seq, target) = (probe.seq, probe.target);
            self.send_indirect_probes(seq, target);
        }
        let relays = self.probes.relays.iter().filter(|(_, relay)| relay.due() <= now.instant);
        let relays: Vec<Seq> = relays.map(|(seq, _)| *seq).collect();
        for seq in relays {
            let relay = self.probes.relays.get_mut(&seq).expect("found above");
            if relay.nack_at.take().is_some() {
                let (to, address, seq) = (relay.origin, relay.address.clone(), relay.seq);
                self.send(Some(to), address, Body::Nack { seq });
            }
        }
        self.probes.relays.retain(|_, relay| relay.forget_at > now.instant);
    }

    fn send_indirect_probes(&mut self, seq: Seq, target: NodeId) {
        let Some(member) = self.table.get(target) else { return };
        let address = member.record.address().clone();
        let suits =
            |member: &crate::Member| member.state == State::Alive && member.node() != target;
        let helpers = self.table.pick(&mut self.rng, self.settings.indirect_probes, suits);
        for helper in &helpers {
            self.counters.indirect_probes += 1;
            let address = address.clone();
            self.send_to(*helper, Body::IndirectProbe { seq, target, address });
        }
        let probe = self.probes.current.as_mut().expect("called for the current probe");
        probe.helpers = helpers;
    }

    pub(crate) fn probed(&mut self, from: NodeId, address: Address, seq: Seq, target: NodeId) {
        if target != self.own.node() {
            self.counters.misdirected += 1;
            return;
        }
        self.send(Some(from), address, Body::Ack { seq });
    }

    pub(crate) fn acked(&mut self, now: Now, from: NodeId, seq: Seq) {
        if let Some(probe) = &mut self.probes.current
            && probe.seq == seq
            && (probe.target == from || probe.helpers.contains(&from))
        {
            if probe.target == from && !probe.acked {
                self.table.add_round_trip(from, now.instant.since(probe.sent));
            }
            probe.acked = true;
            return;
        }
        if self.probes.relays.get(&seq).is_some_and(|relay| relay.target == from) {
            let relay = self.probes.relays.remove(&seq).expect("found above");
            self.send(Some(relay.origin), relay.address, Body::Ack { seq: relay.seq });
        }
    }

    pub(crate) fn nacked(&mut self, from: NodeId, seq: Seq) {
        if let Some(probe) = &mut self.probes.current
            && probe.seq == seq
            && probe.helpers.contains(&from)
            && !probe.nacks.contains(&from)
        {
            probe.nacks.push(from);
        }
    }

    /// Probes `target` at `target_address` on behalf of `from` at `address`.
    pub(crate) fn relay_probe(
        &mut self,
        now: Now,
        (from, address): (NodeId, Address),
        seq: Seq,
        (target, target_address): (NodeId, Address),
    ) {
        if target == self.own.node() {
            // The target is this node itself, so it acks at once. Its ack to the direct probe may
            // have been lost, or the prober may use a wrong address.
            self.send(Some(from), address, Body::Ack { seq });
            return;
        }
        if self.probes.relays.len() == RELAYS_LEN_MAX {
            self.counters.relays_refused += 1;
            return;
        }
        let relay_seq = self.probes.next_seq();
        let relay = Relay {
            origin: from,
            address,
            seq,
            target,
            nack_at: Some(now.instant.after(self.settings.probe_timeout * NACK_TENTHS / 10)),
            forget_at: now.instant.after(self.health.scale(self.settings.probe_interval)),
        };
        self.probes.relays.insert(relay_seq, relay);
        self.send(Some(target), target_address, Body::Probe { seq: relay_seq, target });
    }
}
