//! Checks that a machine acknowledges no write if it is cut off from the majority from the request
//! until the reply.

use super::{Findings, History, fault_periods::FaultPeriods, requests::epochs, seconds};
use crate::history::{ConfigOp, Event};
use std::collections::BTreeSet;

pub(crate) fn check(history: &History) -> Findings {
    let mut findings = Findings::of("minority");
    let faults = FaultPeriods::read(history);
    let machines = history.iter().filter_map(|(_, event)| match event {
        Event::Up { machine } => Some(machine + 1),
        _ => None,
    });
    let count = machines.max().unwrap_or(1);
    for (key, epochs) in epochs(history) {
        for request in epochs.iter().flat_map(|epoch| &epoch.requests) {
            let Some((at, _)) = request.reply else { continue };
            if matches!(request.op, ConfigOp::Query) {
                continue;
            }
            let is_cut = |a, b| faults.was_unreachable(a, b, request.requested, at);
            if reachable_count(request.machine, count, is_cut) * 2 > count {
                continue;
            }
            findings.counts.required += 1;
            if request.acknowledged().is_some() {
                findings.violations.push(format!(
                    "{}: m{} acknowledged the write of {key} of {} without a connection to a majority",
                    seconds(at),
                    request.machine,
                    seconds(request.requested)
                ));
            }
        }
    }
    findings
}

/// Number of machines with a path from `machine` and a path back, including itself. The two can
/// differ: a new leader can find the write at a follower, commit it, and tell the former leader.
fn reachable_count(machine: usize, count: usize, is_cut: impl Fn(usize, usize) -> bool) -> usize {
    let back = reachable(machine, count, |a, b| is_cut(b, a));
    reachable(machine, count, is_cut).intersection(&back).count()
}

fn reachable(
    machine: usize,
    count: usize,
    is_cut: impl Fn(usize, usize) -> bool,
) -> BTreeSet<usize> {
    let mut reached = BTreeSet::from([machine]);
    let mut pending = vec![machine];
    while let Some(here) = pending.pop() {
        for there in (0..count).filter(|there| !is_cut(here, *there)) {
            if reached.insert(there) {
                pending.push(there);
            }
        }
    }
    reached
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        check::test_history::{at, configs},
        world::Endpoint,
    };

    /// Number of violations in a cluster of three machines, for a write that m0 receives at 10 s
    /// and acknowledges at 12 s. From second `from` on, m0 receives nothing from the machines in
    /// `cut_from`.
    fn found(cut_from: &[usize], from: u64) -> usize {
        let mut history: Vec<_> = (0..3).map(|machine| (at(0), Event::Up { machine })).collect();
        for other in cut_from {
            let (source, to) = (Endpoint::Machine(*other), Endpoint::Machine(0));
            history.push((at(from), Event::LinkChanged { from: source, to, cut: true }));
        }
        history.extend(configs("10-12 set a"));
        history.sort_by_key(|(at, _)| *at);
        check(&history).violations.len()
    }

    #[test]
    fn machines_are_reachable_through_others() {
        let cut = |pairs: &'static [(usize, usize)]| {
            move |a: usize, b: usize| pairs.contains(&(a, b)) || pairs.contains(&(b, a))
        };
        assert_eq!(reachable_count(0, 3, cut(&[(0, 1)])), 3);
        assert_eq!(reachable_count(0, 3, cut(&[(0, 1), (0, 2)])), 1);
        assert_eq!(reachable_count(4, 5, cut(&[(4, 0), (4, 1), (4, 2)])), 5);
        assert_eq!(
            reachable_count(4, 5, cut(&[(4, 0), (4, 1), (4, 2), (3, 0), (3, 1), (3, 2)])),
            2
        );
    }

    #[test]
    fn one_way_links_count_only_in_a_cycle() {
        let count =
            |cuts: [(usize, usize); 2]| reachable_count(0, 3, |a, b| cuts.contains(&(a, b)));
        assert_eq!(count([(1, 0), (0, 2)]), 3);
        assert_eq!(count([(0, 1), (0, 2)]), 1, "no way out");
        assert_eq!(count([(1, 0), (2, 0)]), 1, "no way back");
    }

    #[test]
    fn write_acknowledged_by_a_minority_is_reported() {
        assert_eq!(found(&[1], 5), 0);
        assert_eq!(found(&[1, 2], 5), 1);
        assert_eq!(found(&[1, 2], 11), 0, "requested before the cut");
    }
}
