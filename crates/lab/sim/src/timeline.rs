//! Readable timeline of a run: faults, leaders and members, in order of time.

use crate::{
    check::seconds,
    history::{ClientEvent, ConfigOp, Event, InstanceEnd, LockEvent, Outcome},
    world::{Endpoint, NodeStatus},
};
use base::Instant;
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

/// Lines of the timeline. With `clients`, also requests and replies of clients.
#[must_use]
pub fn timeline(history: &[(Instant, Event)], clients: bool) -> Vec<String> {
    let mut timeline = Timeline::default();
    for (at, event) in history {
        timeline.add(*at, event, clients);
    }
    timeline.flush();
    timeline.lines
}

type Pairs = BTreeSet<(Endpoint, Endpoint)>;

#[derive(Default)]
struct Timeline {
    lines: Vec<String>,
    /// Machines by node id.
    machines: BTreeMap<u64, usize>,
    statuses: BTreeMap<usize, NodeStatus>,
    /// Link changes of one moment: the time, the cut directions and the mended directions. Each set
    /// becomes one line.
    link_changes: Option<(Instant, Pairs, Pairs)>,
    /// Operations of config requests without a reply, by client and number.
    config_ops: BTreeMap<(usize, u64), String>,
}

impl Timeline {
    fn push(&mut self, at: Instant, text: fmt::Arguments<'_>) {
        self.lines.push(format!("{:>10}  {text}", seconds(at)));
    }

    fn add(&mut self, at: Instant, event: &Event, clients: bool) {
        if let Event::LinkChanged { from, to, cut } = event {
            return self.link_changed(at, (*from, *to), *cut);
        }
        self.flush();
        match event {
            Event::Up { machine } => self.push(at, format_args!("m{machine} starts")),
            Event::Ready { machine } => self.push(at, format_args!("m{machine} is ready")),
            Event::Down { machine, data_kept } => {
                let how = if *data_kept { "process ended" } else { "power lost" };
                self.statuses.remove(machine);
                self.push(at, format_args!("m{machine} is down: {how}"));
            }
            Event::Paused { machine, duration } => {
                self.push(at, format_args!("m{machine} is paused for {duration:?}"));
            }
            Event::ClockChanged { machine, by_ms } => {
                self.push(at, format_args!("m{machine}'s clock changes by {by_ms} ms"));
            }
            Event::DiskFull { machine, full } => {
                let how = if *full { "is full" } else { "has free space" };
                self.push(at, format_args!("m{machine}'s disk {how}"));
            }
            Event::DiskStalled { machine, duration } => {
                self.push(at, format_args!("m{machine}'s disk stalls for {duration:?}"));
            }
            Event::PeerPortBlocked { machine, duration } => {
                self.push(at, format_args!("m{machine}'s peer port is blocked for {duration:?}"));
            }
            Event::DiskRestored { machine, .. } => {
                self.push(at, format_args!("m{machine}'s disk returns to an earlier state"));
            }
            Event::WarmStartDamaged { machine } => {
                self.push(at, format_args!("m{machine}'s warm-start snapshot is damaged"));
            }
            Event::DiskReplaced { machine } => {
                self.push(at, format_args!("m{machine} gets an empty disk"));
            }
            Event::LinkReset { from, to, .. } => {
                self.push(at, format_args!("network: m{from} → m{to} reset"));
            }
            Event::LatencyChanged { from, to, max } => {
                self.push(at, format_args!("network: m{from} → m{to} latency up to {max:?}"));
            }
            Event::Halted { machine, reason } => {
                self.push(at, format_args!("m{machine} halts: {reason}"));
            }
            Event::StatusChanged { machine, status } => self.status_changed(at, *machine, status),
            Event::Client { client, machine, event } if clients => {
                self.client_event(at, *client, *machine, event);
            }
            Event::Client { .. }
            | Event::ConnectionLost { .. }
            | Event::AskedToMove { .. }
            | Event::Scanned { .. }
            | Event::MembersChanged { .. }
            | Event::Audited { .. }
            | Event::Applied { .. }
            | Event::LinkChanged { .. } => {}
        }
    }

    fn link_changed(&mut self, at: Instant, pair: (Endpoint, Endpoint), cut: bool) {
        if self.link_changes.as_ref().is_some_and(|(since, ..)| *since != at) {
            self.flush();
        }
        let (_, cuts, mends) =
            self.link_changes.get_or_insert_with(|| (at, BTreeSet::new(), BTreeSet::new()));
        if cut {
            cuts.insert(pair)
        } else {
            mends.insert(pair)
        };
    }

    fn flush(&mut self) {
        let Some((at, cuts, mends)) = self.link_changes.take() else { return };
        for (pairs, what) in [(cuts, "cut"), (mends, "mended")] {
            if !pairs.is_empty() {
                let pairs = describe_pairs(&pairs);
                self.push(at, format_args!("network {what}: {pairs}"));
            }
        }
    }

    fn status_changed(&mut self, at: Instant, machine: usize, status: &NodeStatus) {
        self.machines.insert(status.node, machine);
        let before = self.statuses.insert(machine, status.clone());
        let previous = |f: fn(&NodeStatus) -> Option<u64>| before.as_ref().and_then(f);
        if let Some(cluster) = status.cluster
            && previous(|status| status.cluster).is_none()
        {
            self.push(at, format_args!("m{machine} is in cluster {cluster:016x}"));
        }
        let voters = before.as_ref().map_or(&[] as &[u64], |before| &before.voters);
        if voters != status.voters && !status.voters.is_empty() {
            let names: Vec<String> = status.voters.iter().map(|voter| self.name(*voter)).collect();
            self.push(at, format_args!("m{machine} has the voters {}", names.join(", ")));
        }
        let term = status.term;
        match (previous(|status| status.leader), status.leader) {
            (before, now) if before == now => {}
            (Some(_), None) => self.push(at, format_args!("m{machine} has no leader")),
            (_, Some(leader)) if leader == status.node => {
                self.push(at, format_args!("m{machine} leads term {term}"));
            }
            (_, Some(leader)) => {
                let leader = self.name(leader);
                self.push(at, format_args!("m{machine} follows {leader} in term {term}"));
            }
            (None, None) => {}
        }
    }

    fn name(&self, node: u64) -> String {
        self.machines.get(&node).map_or_else(|| format!("node {node}"), |m| format!("m{m}"))
    }

    fn client_event(&mut self, at: Instant, client: usize, machine: usize, event: &ClientEvent) {
        match event {
            ClientEvent::Registered(instance) => {
                let (service, address) = (&instance.service, &instance.address);
                self.push(at, format_args!("m{machine} registers {address} of {service}"));
            }
            ClientEvent::Ended(instance, end) => {
                let how = match end {
                    InstanceEnd::Deregistered => "is deregistered",
                    InstanceEnd::Disconnected => "ends with its connection",
                    InstanceEnd::Silent => "ends without a message",
                    InstanceEnd::NoBeats => "sends no more beats",
                };
                self.push(at, format_args!("{} of {} {how}", instance.address, instance.service));
            }
            ClientEvent::ConfigSent { number, key, op } => {
                let what = match op {
                    ConfigOp::Publish { .. } => format!("publishing {key}"),
                    ConfigOp::Remove => format!("removing {key}"),
                    ConfigOp::Query => return,
                };
                self.config_ops.insert((client, *number), what);
            }
            ClientEvent::ConfigReplied { number, outcome } => {
                let Some(what) = self.config_ops.remove(&(client, *number)) else { return };
                let outcome = match outcome {
                    Outcome::Done => "done".to_owned(),
                    Outcome::Conflict => "conflict".to_owned(),
                    Outcome::Refused(why) => format!("refused: {why}"),
                    Outcome::Unknown => "no answer".to_owned(),
                    Outcome::Found(_) | Outcome::FoundStale(_) => return,
                };
                self.push(at, format_args!("c{client} at m{machine}, {what}: {outcome}"));
            }
            ClientEvent::Lock { key, event } => match event {
                LockEvent::Requested
                | LockEvent::Renewed { .. }
                | LockEvent::ReleaseSent { .. } => {}
                LockEvent::Granted { token, .. } => {
                    self.push(
                        at,
                        format_args!("c{client} at m{machine} has {key} with token {token}"),
                    );
                }
                LockEvent::Lost { token } => {
                    self.push(
                        at,
                        format_args!("c{client} at m{machine} has lost token {token} of {key}"),
                    );
                }
            },
            ClientEvent::RegisterSent(_)
            | ClientEvent::Leaving(_)
            | ClientEvent::Listed(..)
            | ClientEvent::Pushed(_)
            | ClientEvent::Persistent(..)
            | ClientEvent::ListenSent { .. }
            | ClientEvent::ListenReplied { .. }
            | ClientEvent::Notified { .. }
            | ClientEvent::Disconnected
            | ClientEvent::FencedWrite { .. }
            | ClientEvent::LevelRead(_)
            | ClientEvent::Contradiction(_) => {}
        }
    }
}

fn describe_pairs(pairs: &BTreeSet<(Endpoint, Endpoint)>) -> String {
    let mut descriptions = Vec::new();
    for (from, to) in pairs {
        match (pairs.contains(&(*to, *from)), from < to) {
            (true, true) => descriptions.push(format!("{from} – {to}")),
            (true, false) => {}
            (false, _) => descriptions.push(format!("{from} → {to}")),
        }
    }
    descriptions.join(", ")
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Machine(machine) => write!(f, "m{machine}"),
            Self::Client(client) => write!(f, "c{client}"),
            Self::CacheClient(client) => write!(f, "r{client}"),
        }
    }
}
