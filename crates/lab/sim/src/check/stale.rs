//! Checks that a read is marked as stale only with a reason: a recent fault in the cluster, a full
//! disk of the machine that replies, a transfer of the leadership because of a full disk, or a
//! network too slow to confirm a read in time. With ZAB or a high latency, a reset of one of the
//! machine's own links is a reason, too. A member of a working quorum has no reason, except while
//! Multi-Paxos changes its members.

use super::{
    Findings, History,
    fault_periods::{CONVERGE_TIME, FaultPeriods, instant_before, none_during},
    requests::epochs,
    seconds,
};
use crate::history::Outcome;
use base::{Duration, Instant};

pub(crate) fn check(history: &History) -> Findings {
    let mut findings = Findings::of("stale");
    let faults = FaultPeriods::read(history);
    for (key, epochs) in epochs(history) {
        for request in epochs.iter().flat_map(|epoch| &epoch.requests) {
            let Some((at, outcome @ (Outcome::Found(_) | Outcome::FoundStale(_)))) = request.reply
            else {
                continue;
            };
            let is_excused = is_explained(&faults, request.machine, request.requested, at);
            findings.counts.require_unless(is_excused);
            let Outcome::FoundStale(found) = outcome else { continue };
            if !is_excused {
                findings.violations.push(format!(
                    "{}: m{} marks a read of {key} as stale without a fault",
                    seconds(at),
                    request.machine
                ));
            }
            let written = |request: &super::requests::Request<'_>| {
                request.effect() == Some(found.as_deref()) && request.requested <= at
            };
            let requests = epochs.iter().flat_map(|epoch| &epoch.requests);
            if found.is_some() && !requests.into_iter().any(written) {
                let text: String = found.iter().flat_map(|text| text.chars().take(20)).collect();
                findings.violations.push(format!(
                    "{}: m{} returned {text:?} for {key}, which was never published",
                    seconds(at),
                    request.machine
                ));
            }
        }
    }
    findings
}

/// Whether a fault may have kept this machine from confirming a read between these times.
pub(super) fn is_explained(
    faults: &FaultPeriods,
    machine: usize,
    from: Instant,
    to: Instant,
) -> bool {
    if !none_during(faults.reconfigurations(), from, to) {
        return true;
    }
    if faults.has_quorum(machine, from, to) {
        return false;
    }
    // Messages that were in transit when the latency dropped still arrive late.
    let slow_since = instant_before(from, Duration::from_secs(1));
    !(none_during(&faults.delaying_reads(machine), instant_before(from, CONVERGE_TIME), to)
        && none_during(&faults.slow_links(machine), slow_since, to)
        && none_during(faults.resynchronizations(machine), from, to)
        && none_during(&faults.handovers(machine), from, to))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        check::test_history::{at, configs, status},
        history::{ClientEvent, Event},
        world::NodeStatus,
    };
    use base::Engine;

    /// Number of violations for a stale read of `content` at 30 s. `down` is the span, in seconds,
    /// in which another machine was down.
    fn found(content: &str, down: Option<(u64, u64)>) -> usize {
        let down = down.into_iter().flat_map(|(from, to)| {
            [
                (at(from), Event::Down { machine: 1, data_kept: true }),
                (at(to), Event::Ready { machine: 1 }),
            ]
        });
        found_after(content, down.collect())
    }

    /// Same as `found`, but takes arbitrary fault events instead of one outage.
    fn found_after(content: &str, faults: Vec<(Instant, Event)>) -> usize {
        let mut history = vec![(at(0), Event::Up { machine: 1 })];
        history.extend(configs(&format!("1-2 set a; 30-31 get {content}")));
        for (_, event) in &mut history {
            if let Event::Client { event: ClientEvent::ConfigReplied { outcome, .. }, .. } = event
                && let Outcome::Found(found) = outcome
            {
                *outcome = Outcome::FoundStale(found.clone());
            }
        }
        history.extend(faults);
        history.sort_by_key(|(at, _)| *at);
        check(&history).violations.len()
    }

    #[test]
    fn stale_read_without_a_fault_is_reported() {
        assert_eq!(found("a", Some((25, 29))), 0);
        assert_eq!(found("a", None), 1);
        assert_eq!(found("a", Some((5, 9))), 1, "long ago");
        assert_eq!(found("b", Some((25, 29))), 1, "never published");
    }

    #[test]
    fn replaced_disk_does_not_excuse_a_working_quorum() {
        let follows = |second, machine, voters: &[u64]| {
            let status = NodeStatus {
                node: machine as u64,
                term: 1,
                leader: Some(0),
                cluster: None,
                voters: voters.to_vec(),
                links: vec![0, 1],
            };
            (at(second), Event::StatusChanged { machine, status })
        };
        let mut faults = vec![
            follows(1, 0, &[0, 1, 2]),
            follows(1, 1, &[0, 1, 2]),
            (at(25), Event::Down { machine: 2, data_kept: true }),
            (at(25), Event::DiskReplaced { machine: 2 }),
        ];
        assert_eq!(found_after("a", faults.clone()), 1);
        faults.push(follows(30, 0, &[0, 1, 3]));
        assert_eq!(found_after("a", faults), 0, "the voters change during the read");
    }

    #[test]
    fn change_of_the_members_explains_a_stale_read_only_with_paxos() {
        let changed = |second, engine| {
            found_after("a", vec![(at(second), Event::MembersChanged { machine: 1, engine })])
        };
        assert_eq!(changed(30, Engine::Paxos), 0);
        assert_eq!(changed(29, Engine::Paxos), 1, "before the read");
        assert_eq!(changed(32, Engine::Paxos), 1, "after the read");
        assert_eq!(changed(30, Engine::Raft), 1);
        assert_eq!(changed(30, Engine::Zab), 1);
    }

    #[test]
    fn handover_with_full_disk_explains_a_stale_read() {
        let full = (at(25), Event::DiskFull { machine: 1, full: true });
        let leaderless = |s| vec![(at(s), status(0, 2, None)), (at(s + 1), status(0, 3, Some(0)))];
        let both = |s| [vec![full.clone()], leaderless(s)].concat();
        assert_eq!(found_after("a", both(30)), 0);
        assert_eq!(found_after("a", both(27)), 1, "before the read");
        let second = vec![(at(25), Event::DiskFull { machine: 2, full: true })];
        assert_eq!(found_after("a", [second.clone(), both(27)].concat()), 0, "no first commit");
        assert_eq!(found_after("a", [second, both(25)].concat()), 1, "time for a first commit");
        assert_eq!(found_after("a", leaderless(30)), 1, "no full disk");
        assert_eq!(found_after("a", vec![full.clone()]), 1, "no handover");
    }

    #[test]
    fn reset_of_a_fast_link_explains_a_stale_read_only_with_zab() {
        let latency = Duration::from_millis(2);
        let reset = |second, (from, to), engine| {
            found_after("a", vec![(at(second), Event::LinkReset { from, to, engine, latency })])
        };
        assert_eq!(reset(29, (0, 1), Engine::Zab), 0);
        assert_eq!(reset(29, (1, 0), Engine::Zab), 0);
        assert_eq!(reset(29, (1, 2), Engine::Zab), 1, "the link of other machines");
        assert_eq!(reset(25, (0, 1), Engine::Zab), 1, "long ago");
        assert_eq!(reset(29, (0, 1), Engine::Raft), 1);
        assert_eq!(reset(29, (0, 1), Engine::Paxos), 1);
    }

    #[test]
    fn slow_reconnect_explains_a_stale_read() {
        let reset = |second, ms| {
            let (engine, latency) = (Engine::Raft, Duration::from_millis(ms));
            found_after(
                "a",
                vec![(at(second), Event::LinkReset { from: 1, to: 0, engine, latency })],
            )
        };
        assert_eq!(reset(30, 80), 0);
        assert_eq!(reset(29, 80), 1, "connected again");
        assert_eq!(reset(30, 40), 1, "fast enough");
    }

    #[test]
    fn slow_link_explains_a_stale_read() {
        let slow = |from_to: (usize, usize), ms, until| {
            let slowed = |s, ms| {
                let (from, to) = from_to;
                (at(s), Event::LatencyChanged { from, to, max: Duration::from_millis(ms) })
            };
            found_after("a", vec![slowed(20, ms), slowed(until, 2)])
        };
        assert_eq!(slow((0, 1), 300, 40), 0);
        assert_eq!(slow((1, 0), 300, 40), 0);
        assert_eq!(slow((1, 2), 300, 40), 1, "the link of other machines");
        assert_eq!(slow((0, 1), 100, 40), 1, "fast enough");
        assert_eq!(slow((0, 1), 300, 25), 1, "no longer slow");
    }
}
