//! Checks that a persistent instance is listed from its acknowledged registration until its
//! deregistration, and no longer. This must hold across all crashes.

use super::{
    Findings, History,
    fault_periods::{CONVERGE_TIME, FaultPeriods, instant_before, none_during},
    seconds,
};
use crate::{
    Endpoint,
    history::{ClientEvent, Event, Instance, PersistentStep, ServiceList},
};
use base::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum time until an acknowledged change appears in the lists of all other nodes.
const SPREAD_TIME: Duration = Duration::from_secs(2);

/// Whether an instance is listed, and the time since which that is certain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Expected {
    Listed(Instant),
    Either,
    Absent(Instant),
}

/// Event that changes whether an instance is listed.
#[derive(Clone, Copy)]
enum Change {
    Step(PersistentStep),
    Restored { as_of: Instant },
}

#[derive(Default)]
struct PersistentHistory<'a> {
    instances: BTreeMap<&'a Instance, Vec<(Instant, Change)>>,
    services: BTreeSet<&'a str>,
}

pub(crate) fn check(history: &History) -> Findings {
    let mut findings = Findings::of("persistent");
    let faults = FaultPeriods::read(history);
    let instances = PersistentHistory::read(history, &faults);
    for (at, event) in history {
        let (machine, lists): (usize, Vec<(Instant, &ServiceList)>) = match event {
            Event::Scanned { machine, lists, .. } => {
                (*machine, lists.iter().map(|list| (*at, list)).collect())
            }
            Event::Client { machine, event: ClientEvent::Listed(requested, list), .. } => {
                (*machine, vec![(*requested, list)])
            }
            Event::Client { machine, event: ClientEvent::Pushed(list), .. } => {
                (*machine, vec![(faults.oldest_push(*at), list)])
            }
            _ => continue,
        };
        let around = [faults.around(machine), faults.unwritable_disk(machine).collect()].concat();
        for (from, list) in lists {
            if !instances.services.contains(list.service.as_str()) {
                continue;
            }
            let from = if faults.is_cluster {
                // A node that was healthy until now has applied everything that was committed
                // `SPREAD_TIME` ago.
                if !none_during(&around, instant_before(from, CONVERGE_TIME), *at)
                    && !faults.has_quorum(machine, from, *at)
                {
                    findings.counts.excused += 1;
                    continue;
                }
                instant_before(from, SPREAD_TIME)
            } else {
                from
            };
            findings.counts.required += 1;
            findings.violations.extend(instances.check_list(from, *at, list));
        }
    }
    findings
}

/// The instances whose state depends on an unanswered request. A node executes such a request when
/// a pause or a cut ends, even if another node has acknowledged the opposite one meanwhile.
///
/// Clients may repeat their requests only for these. Any other repetition could repair a lost write
/// before the last scan.
pub(crate) fn uncertain_instances(history: &History, now: Instant) -> Vec<Instance> {
    PersistentHistory::read(history, &FaultPeriods::read(history))
        .instances
        .into_iter()
        .filter(|(_, events)| expected(events, now, now) == Expected::Either)
        .map(|(instance, _)| instance.clone())
        .collect()
}

impl<'a> PersistentHistory<'a> {
    fn read(history: &'a History, faults: &FaultPeriods) -> Self {
        let mut instances = Self::default();
        for (at, event) in history {
            if let Event::Client {
                client,
                machine,
                event: ClientEvent::Persistent(instance, step),
            } = event
            {
                instances.services.insert(&instance.service);
                // A request runs when a cut or a pause ends, even if the client has given up and
                // gone on elsewhere.
                let is_request =
                    matches!(step, PersistentStep::RegisterSent | PersistentStep::DeregisterSent);
                let arrived = end_of_cut(history, *client, *machine, *at).unwrap_or(*at);
                let executed = faults.pause_end(*machine, (arrived, arrived)).unwrap_or(arrived);
                let late = (is_request && executed > *at).then_some(executed);
                let changes = [*at].into_iter().chain(late).map(|at| (at, Change::Step(*step)));
                instances.instances.entry(instance).or_default().extend(changes);
            } else if let Event::DiskRestored { as_of, .. } = event {
                for events in instances.instances.values_mut() {
                    events.push((*at, Change::Restored { as_of: *as_of }));
                }
            }
        }
        instances.instances.values_mut().for_each(|events| events.sort_by_key(|(at, _)| *at));
        instances
    }

    fn check_list(&self, from: Instant, to: Instant, list: &ServiceList) -> Vec<String> {
        let mut found = Vec::new();
        let mut report = |address: &str, what: &str| {
            let service = &list.service;
            found.push(format!("{}: a list of {service} {what} {address}", seconds(to)));
        };
        for (instance, events) in
            self.instances.iter().filter(|(instance, _)| instance.service == list.service)
        {
            let listed = list.addresses.contains(&instance.address);
            match expected(events, from, to) {
                Expected::Listed(_) if !listed => {
                    report(&instance.address, "does not contain the registered")
                }
                Expected::Absent(_) if listed => {
                    report(&instance.address, "still contains the deregistered")
                }
                Expected::Listed(_) | Expected::Either | Expected::Absent(_) => {}
            }
        }
        for address in &list.addresses {
            let instance = Instance { service: list.service.clone(), address: address.clone() };
            if !self.instances.contains_key(&instance) {
                report(address, "contains the never registered");
            }
        }
        found
    }
}

/// Time at which the link from a client to a machine is mended, if it is cut at `at`.
fn end_of_cut(history: &History, client: usize, machine: usize, at: Instant) -> Option<Instant> {
    let link = (Endpoint::Client(client), Endpoint::Machine(machine));
    let mut later = history.iter().filter(|(time, _)| *time > at);
    let (time, cut) = later.find_map(|(time, event)| match event {
        Event::LinkChanged { from, to, cut } if (*from, *to) == link => Some((*time, *cut)),
        _ => None,
    })?;
    (!cut).then_some(time)
}

/// Expected state of an instance in a list that was read between `from` and `to`. `Either` if the
/// state is uncertain at any moment of this span.
fn expected(events: &[(Instant, Change)], from: Instant, to: Instant) -> Expected {
    let mut expected = Expected::Absent(Instant::START);
    for (at, change) in events.iter().filter(|(at, _)| *at <= to) {
        expected = match (change, expected) {
            (Change::Step(PersistentStep::RegisterSent), Expected::Listed(_))
            | (Change::Step(PersistentStep::DeregisterSent), Expected::Absent(_)) => expected,
            (Change::Step(PersistentStep::RegisterSent | PersistentStep::DeregisterSent), _) => {
                Expected::Either
            }
            (Change::Step(PersistentStep::Registered), _) if *at <= from => Expected::Listed(*at),
            (Change::Step(PersistentStep::Deregistered), _) if *at <= from => Expected::Absent(*at),
            (Change::Step(PersistentStep::Registered), Expected::Listed(since)) => {
                Expected::Listed(since)
            }
            (Change::Step(PersistentStep::Registered | PersistentStep::Deregistered), _) => {
                Expected::Either
            }
            (Change::Restored { as_of }, Expected::Listed(since) | Expected::Absent(since)) => {
                if since > *as_of {
                    Expected::Either
                } else {
                    expected
                }
            }
            (Change::Restored { .. }, Expected::Either) => Expected::Either,
        };
    }
    expected
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::test_history::{TimedEvent, at, client_event, instance, listed, restart};

    fn found(parts: &[Vec<TimedEvent>]) -> usize {
        check(&parts.concat()).violations.len()
    }

    fn step(s: u64, step: PersistentStep) -> Vec<TimedEvent> {
        vec![client_event(s, ClientEvent::Persistent(instance(), step))]
    }

    #[test]
    fn persistent_instance_lost_in_a_crash_is_reported() {
        let registered =
            [step(1, PersistentStep::RegisterSent), step(2, PersistentStep::Registered)].concat();
        let shown = |s| vec![listed(s, &["a:1"])];
        let empty = |s| vec![listed(s, &[])];
        assert_eq!(found(&[registered.clone(), shown(3)]), 0);
        assert_eq!(found(&[registered.clone(), empty(3)]), 1);
        assert_eq!(found(&[registered.clone(), restart(3, false), empty(5)]), 1);
        let leaving = step(3, PersistentStep::DeregisterSent);
        assert_eq!(found(&[registered.clone(), leaving.clone(), empty(4), shown(5)]), 0);
        let left = [leaving, step(4, PersistentStep::Deregistered)].concat();
        assert_eq!(found(&[registered.clone(), left.clone(), empty(5)]), 0);
        assert_eq!(found(&[registered.clone(), left, restart(5, false), shown(7)]), 1);
        assert_eq!(found(&[registered, vec![listed(3, &["a:1", "b:2"])]]), 1, "never registered");
    }

    #[test]
    fn request_to_a_paused_node_can_take_effect_when_it_resumes() {
        use PersistentStep::{DeregisterSent, Deregistered, RegisterSent};
        let pause = vec![(at(1), Event::Paused { machine: 0, duration: Duration::from_secs(9) })];
        let steps = [pause, step(2, RegisterSent), step(3, DeregisterSent), step(4, Deregistered)];
        assert_eq!(found(&[steps.concat(), vec![listed(5, &["a:1"])]]), 1);
        assert_eq!(found(&[steps.concat(), vec![listed(11, &["a:1"])]]), 0);
    }

    #[test]
    fn only_an_overlapping_pause_delays_a_request_further() {
        use PersistentStep::{DeregisterSent, Deregistered, RegisterSent};
        let pause =
            |s| vec![(at(s), Event::Paused { machine: 0, duration: Duration::from_secs(9) })];
        let found_with = |second_pause| {
            let left = [step(12, DeregisterSent), step(13, Deregistered)].concat();
            let shown = vec![listed(21, &["a:1"])];
            found(&[pause(1), step(2, RegisterSent), pause(second_pause), left, shown])
        };
        assert_eq!(found_with(9), 0);
        assert_eq!(found_with(11), 1, "the request has run between the pauses");
    }

    #[test]
    fn only_an_unanswered_opposite_request_leaves_doubt() {
        use PersistentStep::{DeregisterSent, Deregistered, RegisterSent, Registered};
        // Machine 0 is paused from 5 s to 10 s. Each step has its time and its machine.
        let is_uncertain = |steps: &[(u64, usize, PersistentStep)]| {
            let mut history =
                vec![(at(5), Event::Paused { machine: 0, duration: Duration::from_secs(5) })];
            for &(second, machine, step) in steps {
                let event = ClientEvent::Persistent(instance(), step);
                history.push((at(second), Event::Client { client: 0, machine, event }));
            }
            history.sort_by_key(|(at, _)| *at);
            uncertain_instances(&history, at(60)) == [instance()]
        };
        for (sent, done, opposite) in [
            (RegisterSent, Registered, DeregisterSent),
            (DeregisterSent, Deregistered, RegisterSent),
        ] {
            assert!(is_uncertain(&[(6, 0, opposite), (8, 1, sent), (9, 1, done)]));
            assert!(!is_uncertain(&[(1, 0, sent), (2, 0, done)]), "answered before the pause");
            assert!(!is_uncertain(&[(9, 0, sent), (11, 0, done)]), "answered after the pause");
            assert!(!is_uncertain(&[(6, 0, sent), (8, 1, sent), (9, 1, done)]), "the same request");
            assert!(
                !is_uncertain(&[(6, 0, opposite), (12, 1, sent), (13, 1, done)]),
                "overwritten"
            );
        }
    }

    #[test]
    fn request_over_a_cut_link_can_take_effect_when_it_is_mended() {
        use PersistentStep::{DeregisterSent, Deregistered, RegisterSent};
        let found_with = |client, cut_at, listed_at| {
            let (from, to) = (Endpoint::Client(client), Endpoint::Machine(0));
            let link = |s, cut| (at(s), Event::LinkChanged { from, to, cut });
            let mut history =
                [step(2, RegisterSent), step(3, DeregisterSent), step(4, Deregistered)].concat();
            history.extend([link(cut_at, true), link(10, false), listed(listed_at, &["a:1"])]);
            history.sort_by_key(|(at, _)| *at);
            found(&[history])
        };
        assert_eq!(found_with(0, 1, 11), 0);
        assert_eq!(found_with(0, 1, 5), 1, "still cut");
        assert_eq!(found_with(0, 5, 11), 1, "cut after the requests");
        assert_eq!(found_with(1, 1, 11), 1, "another client's link");
    }

    #[test]
    fn restored_disk_explains_a_missing_instance() {
        let registered =
            [step(1, PersistentStep::RegisterSent), step(5, PersistentStep::Registered)].concat();
        let restored = |as_of| vec![(at(6), Event::DiskRestored { machine: 0, as_of: at(as_of) })];
        assert_eq!(found(&[registered.clone(), restored(3), vec![listed(7, &[])]]), 0);
        assert_eq!(found(&[registered, restored(5), vec![listed(7, &[])]]), 1);
    }
}
