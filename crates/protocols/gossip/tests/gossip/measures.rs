//! Measurements of failure detection, dissemination, false alarms and traffic. Each is one run in
//! virtual time, determined by a random seed.
#![allow(dead_code, reason = "the tests and the measuring program share it, and each uses a part")]

use crate::network::{LAN, Network, Recorded, Slow, address, description, scattered};
use base::{Duration, Instant};
use gossip::{Change, Exchange, Fact, Input, Output, Settings, State};
use std::collections::BTreeSet;
use testkit::Faults;

/// Time for a new cluster to settle, until the initial updates are spread.
const SETTLE_TIME: Duration = Duration::from_secs(4);

pub fn seconds(duration: Duration) -> f64 {
    duration.as_secs_f64()
}

/// Percentile of the values, which are sorted in place.
pub fn percentile(values: &mut [f64], share: f64) -> f64 {
    values.sort_by(f64::total_cmp);
    let rank = (values.len() as f64 * share).ceil() as usize;
    values[rank.max(1) - 1]
}

pub fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

/// Times from the death of a node to its detection.
#[derive(Clone, Copy, Debug)]
pub struct Detection {
    /// Time until the first node suspects the dead node.
    pub suspected: Duration,
    /// Time until the first node declares the dead node down.
    pub down_first: Duration,
    /// Time until all nodes list the dead node as down.
    pub down_all: Duration,
}

fn is_down(recorded: &Recorded, of: State) -> bool {
    match &recorded.output {
        Output::Changed { member, change: Change::State(_) } => member.state == of,
        Output::Changed { .. } | Output::Event(_) | Output::Send { .. } => false,
    }
}

/// Kills one of `count` nodes at a random moment.
pub fn detection(count: usize, seed: u64, faults: Faults) -> Detection {
    kill_one(&mut Network::formed(seed, faults, count, |_| {}))
}

/// Lets the cluster settle, kills a random node, and measures how long the others take to detect
/// it.
pub fn kill_one(network: &mut Network) -> Detection {
    let count = network.nodes.len();
    let phase = Duration::from_millis(network.rng.below(1000));
    network.run(SETTLE_TIME + phase);
    let victim = network.rng.below(count as u64) as usize;
    network.stop(victim);
    let (died, id) = (network.now, network.nodes[victim].id);
    network.recorded.clear();
    // With message loss, the node may already be suspect.
    let suspects = |node: &crate::network::Node| {
        let view = node.core.as_ref().and_then(|core| core.member(id));
        view.is_some_and(|member| member.state == State::Suspect)
    };
    let mut suspected = network.nodes.iter().any(suspects).then_some(died);
    let (mut down_first, mut down) = (None, 0);
    let end = died.after(Duration::from_secs(300));
    let all = network.run_until(end, |network| {
        for recorded in network.recorded.drain(..) {
            let of_it =
                matches!(&recorded.output, Output::Changed { member, .. } if member.node() == id);
            if of_it && is_down(&recorded, State::Suspect) {
                suspected.get_or_insert(recorded.at);
            }
            if of_it && is_down(&recorded, State::Down) {
                down_first.get_or_insert(recorded.at);
                down += 1;
            }
        }
        down == count - 1
    });
    assert!(all, "{down} of {} noticed", count - 1);
    let after = |at: Option<Instant>| at.expect("all noticed").since(died);
    let down_all = network.now.since(died);
    Detection { suspected: after(suspected), down_first: after(down_first), down_all }
}

/// Time until an update reaches all nodes, by dissemination or by exchanges.
pub fn spread(count: usize, seed: u64, faults: Faults) -> Duration {
    update_one(&mut Network::formed(seed, faults, count, |_| {}))
}

/// Lets the cluster settle, changes the description of a random node, and returns the time until
/// all other nodes have the change.
pub fn update_one(network: &mut Network) -> Duration {
    let count = network.nodes.len();
    let phase = Duration::from_millis(network.rng.below(1000));
    network.run(SETTLE_TIME + phase);
    network.recorded.clear();
    let sender = network.rng.below(count as u64) as usize;
    let id = network.nodes[sender].id;
    let version = network.nodes[sender].core().own().record.version;
    let began = network.now;
    let mut changed = description(network.nodes[sender].address.clone());
    changed.facts.push(Fact { key: 2, value: Box::from(*b"news") });
    network.step(sender, Input::SetLocal(changed));
    let mut informed = BTreeSet::new();
    let all = network.run_until(began.after(Duration::from_secs(120)), |network| {
        for recorded in network.recorded.drain(..) {
            let new = matches!(&recorded.output, Output::Changed { member, .. }
                if member.node() == id && member.record.version > version);
            if new {
                informed.insert(recorded.by);
            }
        }
        informed.len() == count - 1
    });
    assert!(all, "{} of {} informed", informed.len(), count - 1);
    network.now.since(began)
}

/// False alarms in a cluster without deaths.
#[derive(Clone, Copy, Debug, Default)]
pub struct Alarms {
    /// Suspicions started by failed probes.
    pub suspicions: u64,
    /// Number of times that a healthy node listed another healthy node as down.
    pub false_downs: u64,
    /// Number of times that a slow node listed a healthy node as down.
    pub false_downs_by_slow: u64,
    /// Number of times that any node listed a slow node as down.
    pub slow_downs: u64,
}

/// Counts false alarms within `duration`, while `slow` of `count` nodes hang repeatedly.
pub fn alarms(
    (count, slow): (usize, usize),
    pattern: Slow,
    seed: u64,
    faults: Faults,
    duration: Duration,
    adapt: impl Fn(&mut Settings),
) -> Alarms {
    let mut network = Network::formed(seed, faults, count, adapt);
    for node in &mut network.nodes[..slow] {
        node.slow = Some(pattern);
    }
    network.run(duration);
    let mut alarms = Alarms::default();
    for recorded in &network.recorded {
        if !is_down(recorded, State::Down) {
            continue;
        }
        let Output::Changed { member, .. } = &recorded.output else { continue };
        let of_slow = network.nodes[..slow].iter().any(|node| node.id == member.node());
        if of_slow {
            alarms.slow_downs += 1;
        } else if recorded.by < slow {
            alarms.false_downs_by_slow += 1;
        } else {
            alarms.false_downs += 1;
        }
    }
    alarms.suspicions =
        network.nodes.iter().map(|node| node.core().counters().suspected).sum::<u64>();
    alarms
}

/// Traffic per node and second.
#[derive(Clone, Copy, Debug)]
pub struct Traffic {
    pub bytes: f64,
    pub bytes_of_busiest: f64,
    pub bulk_bytes: f64,
    pub messages: f64,
}

/// Activity of the nodes during a traffic measurement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Churn {
    /// No changes at all.
    Idle,
    /// One node changes its description each second. One node dies every ten seconds and restarts
    /// five seconds later.
    Busy,
}

/// Measures the traffic over `duration`.
pub fn traffic(
    count: usize,
    seed: u64,
    exchange: Exchange,
    churn: Churn,
    duration: Duration,
) -> Traffic {
    let adapt = move |settings: &mut Settings| settings.exchange = exchange;
    let mut network = Network::formed(seed, LAN, count, adapt);
    network.records = false;
    network.run(SETTLE_TIME * 2);
    for node in &mut network.nodes {
        node.sent = Default::default();
    }
    let mut down = None;
    for second in 0..duration.as_secs() {
        if churn == Churn::Busy {
            let sender = network.rng.below(count as u64) as usize;
            let mut changed = description(network.nodes[sender].address.clone());
            let value = Box::from(second.to_be_bytes());
            changed.facts.push(Fact { key: 2, value });
            network.step(sender, Input::SetLocal(changed));
            if second % 10 == 0 {
                let victim = network.rng.below(count as u64) as usize;
                network.stop(victim);
                down = Some(victim);
            }
            if second % 10 == 5 {
                let back = down.take().expect("one died five seconds ago");
                let seeds = (1..4).map(|step| address((back + step) % count)).collect();
                network.start(back, seeds, adapt);
            }
        }
        network.run(Duration::from_secs(1));
    }
    let per_second = |total: u64| total as f64 / duration.as_secs_f64();
    let per_node = |total: u64| per_second(total) / count as f64;
    let sum = |of: fn(&crate::network::Sent) -> u64| {
        network.nodes.iter().map(|node| of(&node.sent)).sum::<u64>()
    };
    Traffic {
        bytes: per_node(sum(|sent| sent.bytes)),
        bytes_of_busiest: per_second(
            network.nodes.iter().map(|node| node.sent.bytes).max().expect("there are nodes"),
        ),
        bulk_bytes: per_node(sum(|sent| sent.bulk_bytes)),
        messages: per_node(sum(|sent| sent.messages)),
    }
}

/// Starts all nodes with three seeds. Returns the time until all views are complete, and the bytes
/// sent by each node.
pub fn formation(count: usize, seed: u64) -> (Duration, u64) {
    let mut network = Network::new(seed, LAN);
    network.records = false;
    for index in 0..count {
        network.add(scattered(index), address(index));
    }
    for index in 0..count {
        let seeds = (0..count.min(3)).map(address).collect();
        network.start(index, seeds, |_| {});
    }
    let step = Duration::from_millis(100);
    let complete =
        |network: &Network| network.nodes.iter().all(|n| n.core().present_len() == count);
    while !complete(&network) {
        assert!(network.now < Instant::START.after(Duration::from_secs(300)), "seed {seed}");
        network.run(step);
    }
    let bytes = network.nodes.iter().map(|node| node.sent.bytes).sum::<u64>() / count as u64;
    (network.now.since(Instant::START), bytes)
}

/// Splits the cluster into two halves for `cut_for`, so that they declare each other down, and then
/// heals the partition. Returns the time until all nodes are alive in all views.
pub fn healing(count: usize, seed: u64, cut_for: Duration) -> Duration {
    let mut network = Network::formed(seed, LAN, count, |_| {});
    network.records = false;
    network.run(SETTLE_TIME);
    let (ones, others): (Vec<usize>, Vec<usize>) = (0..count).partition(|index| index % 2 == 0);
    network.part(&ones, &others);
    network.run(cut_for);
    assert!(
        network.nodes.iter().all(|n| n.core().present_len() <= count.div_ceil(2)),
        "seed {seed}"
    );
    network.heal();
    let healed = network.now;
    let whole = |network: &Network| {
        let mut cores = network.nodes.iter().map(|node| node.core());
        cores.all(|core| core.members().filter(|m| m.state == State::Alive).count() == count - 1)
    };
    while !whole(&network) {
        let lasts = network.now.since(healed);
        assert!(lasts < Duration::from_secs(300), "seed {seed}: not healed after {lasts:?}");
        network.run(Duration::from_millis(100));
    }
    network.now.since(healed)
}
