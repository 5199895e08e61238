//! The conditions under which the fence excludes two primaries for one slot. They are observed from
//! outside the bus, so that a bug in the fence cannot excuse itself.

use super::host::Host;
use base::{Duration, Instant};
use slots::{Command, FailoverMode, NodeFlags};
use std::collections::{BTreeMap, BTreeSet};

/// Time for which a primary waits for the result of a planned failover.
const PAUSE: Duration = Duration::from_secs(5);

/// The events since the cluster last was calm.
#[derive(Default)]
pub struct Premises {
    /// Whether an operator has changed slots, epochs or members, or has forced a failover.
    pub is_overruled: bool,
    /// Each promotion after the first one had other voters.
    pub promotions: usize,
    /// Pairs of a host and a host that it has suspected.
    suspicions: BTreeSet<(usize, usize)>,
    /// For each primary, the end of its first pause.
    pauses: BTreeMap<usize, Instant>,
    /// Primaries that have reached a voter after its suspicion or after their pause, while that
    /// voter knew no successor.
    returned: BTreeSet<usize>,
}

impl Premises {
    /// Whether `host` may be able to write beside its successor.
    pub fn excuse(&self, host: usize) -> bool {
        self.have_voters_changed() || self.returned.contains(&host)
    }

    pub fn have_voters_changed(&self) -> bool {
        self.is_overruled || self.promotions > 1
    }

    pub fn note_command(&mut self, command: &Command) {
        self.is_overruled |= !matches!(
            command,
            Command::Failover(FailoverMode::Coordinated)
                | Command::Meet { .. }
                | Command::Replicate(_)
        );
    }

    pub fn note_pause(&mut self, host: usize, now: Instant) {
        self.pauses.entry(host).or_insert(now.after(PAUSE));
    }

    /// A restart ends a pause.
    pub fn note_start(&mut self, host: usize, now: Instant) {
        self.pauses.entry(host).and_modify(|end| *end = now.min(*end));
    }

    pub fn note_suspicions(&mut self, hosts: &[Host], host: usize) {
        let nodes = hosts[host].bus.as_ref().expect("the process runs").nodes();
        for node in nodes.iter().filter(|node| node.flags.any(NodeFlags::PFAIL | NodeFlags::FAIL)) {
            let suspect = hosts.iter().position(|it| it.id == Some(node.id));
            self.suspicions.extend(suspect.map(|suspect| (host, suspect)));
        }
    }

    pub fn note_message(&mut self, hosts: &[Host], from: usize, to: usize, now: Instant) {
        let is_late = self.suspicions.contains(&(to, from))
            || self.pauses.get(&from).is_some_and(|end| *end <= now);
        if !is_late || self.excuse(from) || hosts[to].following.is_some() {
            return;
        }
        let mut nodes = hosts[to].bus.iter().flat_map(slots::Bus::nodes);
        if nodes.any(|node| Some(node.id) == hosts[from].id && !node.slots.is_empty()) {
            self.returned.insert(from);
        }
    }
}
