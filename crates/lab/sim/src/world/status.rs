//! Status of the nodes, read from outside after each event: leader, term, applied log index.

use crate::{check::seconds, history::Event, world::World};
use base::{Duration, Instant, NodeId};
use host::Host;
use membership::Role;
use std::{
    fmt,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
};

/// Minimum time between two comparisons of a node's views. Comparing after every event would slow
/// down all runs.
const AUDIT_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeStatus {
    pub node: u64,
    pub term: u64,
    /// Leader that the node knows.
    pub leader: Option<u64>,
    pub cluster: Option<u64>,
    /// Voters that the node knows.
    pub voters: Vec<u64>,
    /// Peers to which this node has a link.
    pub links: Vec<u64>,
}

#[derive(Default)]
pub(crate) struct LastStatus {
    status: Option<NodeStatus>,
    applied: Option<u64>,
    /// The voters and learners.
    members: Vec<(NodeId, Role)>,
    /// Time of the next comparison of the views.
    audit_at: Instant,
    was_audited: bool,
}

impl World {
    /// Runs assertions on the state of a machine. A failure becomes a violation, so that the report
    /// names the seed.
    pub(crate) fn audit_invariants(&mut self, machine: usize, check: impl FnOnce(&mut Self)) {
        // A planted bug must be found by its checker. A broken invariant would be found again after
        // every event.
        if self.settings.planted.is_some() || !self.violations.is_empty() {
            return;
        }
        let Err(panic) = catch_unwind(AssertUnwindSafe(|| check(self))) else { return };
        let formatted = panic.downcast_ref::<String>().map(String::as_str);
        let text = formatted.or(panic.downcast_ref::<&str>().copied()).unwrap_or_default();
        self.violations
            .push(format!("invariant: {}: broken on m{machine}: {text}", seconds(self.now)));
    }

    /// Reports the first panic in a session of this host. Its client sees only a closed connection,
    /// which no checker objects to.
    pub(crate) fn audit_sessions(&mut self, machine: usize) {
        let running = self.machines[machine].running.as_mut().expect("it has a host");
        if !running.has_broken_session && running.host.broken_sessions() > 0 {
            running.has_broken_session = true;
            let at = seconds(self.now);
            self.violations.push(format!("panic: {at}: a session of m{machine} broke; see stderr"));
        }
    }

    /// Compares the published views of a host that has processed all its inputs with views built
    /// from scratch.
    pub(crate) fn audit_views(&mut self, machine: usize, host: &Arc<Host>) {
        let last = &mut self.machines[machine].last_status;
        if self.now < last.audit_at {
            return;
        }
        let Some(outdated) = host.outdated_views() else { return };
        last.audit_at = self.now.after(AUDIT_INTERVAL);
        // The history would grow too long with every successful comparison.
        if !outdated.is_empty() || !std::mem::replace(&mut last.was_audited, true) {
            self.record(Event::Audited { machine, outdated });
        }
    }

    /// Reads the status of a machine's host, and records changes. Does nothing with a single
    /// machine.
    pub(crate) fn observe(&mut self, machine: usize, host: &Arc<Host>) {
        if self.machines.len() == 1 {
            return;
        }
        let probe = host.probe();
        if let Some(view) = &probe.cluster {
            self.observe_members(machine, view);
        }
        let status = NodeStatus {
            node: probe.node.0,
            term: probe.term.0,
            leader: probe.leader.map(|leader| leader.0),
            cluster: probe.cluster.and_then(|view| view.formation.cluster()).map(|id| id.0),
            voters: probe.voters.iter().map(|voter| voter.0).collect(),
            links: probe.peers.iter().map(|peer| peer.0).collect(),
        };
        let applied = probe.whole.then_some(probe.applied.0);
        let last = &mut self.machines[machine].last_status;
        let status_changed = last.status.as_ref() != Some(&status);
        let newly_applied = applied.filter(|applied| last.applied != Some(*applied));
        last.status = Some(status.clone());
        last.applied = applied.or(last.applied);
        if status_changed {
            self.record(Event::StatusChanged { machine, status });
        }
        if let Some(applied) = newly_applied {
            let hash = host.state_hash();
            self.record(Event::Applied { machine, applied, hash });
        }
    }

    fn observe_members(&mut self, machine: usize, view: &membership::View) {
        let roles = view.members.iter().map(|member| (member.node, member.role));
        let members = roles.filter(|(_, role)| *role != Role::None);
        let last = &mut self.machines[machine].last_status;
        if members.clone().eq(last.members.iter().copied()) {
            return;
        }
        last.members = members.collect();
        if self.is_leader(machine) {
            self.record(Event::MembersChanged { machine, engine: self.settings.engine });
        }
    }

    /// Last observed status of a machine, and what it waits for.
    pub(crate) fn describe_machine(&self, machine: usize) -> String {
        let state = &self.machines[machine];
        let Some(host) = state.host() else { return format!("m{machine} is down") };
        let Some(status) = &state.last_status.status else {
            let ready = if host.lifecycle.is_ready() { "serves" } else { "is not ready" };
            return format!("m{machine} {ready}");
        };
        let activity = if host.lifecycle.is_ready() {
            "serves"
        } else if status.cluster.is_none() {
            "waits for a cluster"
        } else if status.leader.is_none() {
            "waits for a leader"
        } else {
            "waits for the log"
        };
        format!("m{machine} {activity} ({status}, applied {:?})", state.last_status.applied)
    }

    /// Whether a machine considers itself the leader.
    #[must_use]
    pub fn is_leader(&self, machine: usize) -> bool {
        let state = &self.machines[machine];
        let status = state.last_status.status.as_ref().filter(|_| state.running.is_some());
        status.is_some_and(|status| status.leader == Some(status.node))
    }

    /// The leader. If several machines consider themselves leader, the one with the latest term.
    #[must_use]
    pub fn leader(&self) -> Option<usize> {
        let newest = |machine: &usize| {
            self.machines[*machine].last_status.status.as_ref().map_or(0, |status| status.term)
        };
        (0..self.machines.len()).filter(|machine| self.is_leader(*machine)).max_by_key(newest)
    }

    pub(crate) fn machine_of(&self, node: u64) -> Option<usize> {
        let has = |machine: &usize| {
            self.machines[*machine]
                .last_status
                .status
                .as_ref()
                .is_some_and(|status| status.node == node)
        };
        (0..self.machines.len()).find(has)
    }
}

impl fmt::Display for NodeStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let leader = self.leader.map_or_else(|| "none".to_owned(), |leader| leader.to_string());
        let voters = self.voters.len();
        write!(f, "term {}, leader {leader}, {voters} voters, links to {:?}", self.term, self.links)
    }
}
