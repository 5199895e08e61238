//! Probes all nodes as a load balancer does, and passes the answers to
//! [`crate::check::ReadinessChecker`].

use crate::{
    check::NodeSample,
    world::{Endpoint, World},
};
use edge::HealthState;

impl World {
    /// Whether `/readyz` of this machine returns 200.
    #[must_use]
    pub fn reports_ready(&self, machine: usize) -> bool {
        let state = &self.machines[machine];
        state.paused_until <= self.now
            && state.host().is_some_and(|host| host.lifecycle.health().is_ready)
    }

    pub(super) fn check_readiness(&mut self) {
        if self.readiness.is_due(self.now) {
            let samples: Vec<_> = (0..self.machines.len()).flat_map(|it| self.sample(it)).collect();
            self.violations.extend(self.readiness.observe(self.now, &samples));
        }
    }

    /// `None` if the node is down, paused or stopping.
    fn sample(&self, machine: usize) -> Option<NodeSample> {
        let state = &self.machines[machine];
        let host = state.host().filter(|_| state.paused_until <= self.now)?;
        if host.lifecycle.health().state == HealthState::Stopping {
            return None;
        }
        let probe = host.probe();
        let is_reachable = |other: &usize| {
            let (here, there) = (Endpoint::Machine(machine), Endpoint::Machine(*other));
            self.network.passes(here, there) && self.network.passes(there, here)
        };
        let linked = probe.peers.iter().filter_map(|peer| self.machine_of(peer.0));
        let has_working_disk = !probe.disk_full && state.disk_hung_until <= self.now;
        Some(NodeSample {
            machine,
            run: state.generation,
            is_ready: self.reports_ready(machine),
            has_data: probe.ready,
            follows_log: probe.leader.is_some() && has_working_disk,
            members: probe.cluster.as_ref().map_or(1, |view| view.members.len()),
            applied: probe.applied.0,
            reaches: linked.filter(is_reachable).collect(),
        })
    }
}
