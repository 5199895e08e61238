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
    /// For a primary and a voter, the last message that arrived while the voter knew no successor.
    contacts: BTreeMap<(usize, usize), Instant>,
    /// Primaries that had such a contact after that voter's suspicion, or after their pause.
    late: BTreeSet<usize>,
    /// Late primaries whose recent contacts have added up to a majority.
    returned: BTreeSet<usize>,
}

impl Premises {
    /// Begins a calm period. The contacts stay, because leases still rest on them.
    pub fn reset(&mut self) {
        *self = Self { contacts: std::mem::take(&mut self.contacts), ..Self::default() };
    }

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

    pub fn note_pause(&mut self, hosts: &[Host], host: usize, now: Instant) {
        self.pauses.entry(host).or_insert(now.after(PAUSE));
        // The only voter is its own majority, so it returns without any contact.
        if hosts[host].bus.as_ref().is_some_and(|bus| bus.info().size == 1) {
            self.returned.insert(host);
        }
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

    pub fn note_message(
        &mut self,
        hosts: &[Host],
        (from, to): (usize, usize),
        now: Instant,
        node_timeout: Duration,
    ) {
        if hosts[from].following.is_some() || hosts[to].following.is_some() {
            return;
        }
        let nodes = hosts[to].bus.iter().flat_map(slots::Bus::nodes);
        let voters: Vec<_> = nodes.filter(|it| !it.slots.is_empty()).map(|it| it.id).collect();
        if !hosts[from].id.is_some_and(|id| voters.contains(&id)) {
            return;
        }
        self.contacts.insert((from, to), now);
        let pause_end = self.pauses.get(&from).filter(|end| **end <= now);
        if pause_end.is_some() || self.suspicions.contains(&(to, from)) {
            self.late.insert(from);
        }
        let is_recent = |time: &&Instant| {
            now.since(**time) <= slots::lease_time(node_timeout)
                && pause_end.is_none_or(|end| end <= *time)
        };
        let times = (0..hosts.len()).filter_map(|voter| self.contacts.get(&(from, voter)));
        // The primary itself completes the majority.
        if self.late.contains(&from) && times.filter(is_recent).count() >= voters.len() / 2 {
            self.returned.insert(from);
        }
    }
}
