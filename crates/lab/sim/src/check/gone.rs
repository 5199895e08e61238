//! Checks that no list or push contains an instance that ended too long ago or was never
//! registered. The time limit depends on how the instance ended (`InstanceEnd`).

use super::{Findings, instances::InstanceHistory, seconds};
use crate::history::Instance;

pub(crate) fn check(instances: &InstanceHistory) -> Findings {
    let mut findings = Findings::of("gone");
    for observed in &instances.lists {
        let is_allowed = |instance: &Instance| {
            instances.may_be_in_all_lists(instance, observed)
                || instances.may_be_fallback(instance, observed)
        };
        let mut ended = instances.ended_before(observed).peekable();
        if ended.peek().is_some() {
            let are_all_allowed = ended.all(is_allowed);
            findings.counts.require_unless(are_all_allowed);
        }
        for address in &observed.list.addresses {
            let instance =
                Instance { service: observed.list.service.clone(), address: address.clone() };
            let why = match instances.instances.get(&instance) {
                None => "was never registered",
                Some(_) if !is_allowed(&instance) => "has ended",
                Some(_) => continue,
            };
            findings.violations.push(format!(
                "{}: {} contains {address}, which {why}",
                seconds(observed.to),
                observed.description()
            ));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Endpoint;
    use crate::check::test_history::{
        TimedEvent, at, client_event, instance, listed, pushed, registered, restart, status,
    };
    use crate::history::{ClientEvent, Event, InstanceEnd};
    use base::Duration;

    fn found(parts: &[Vec<TimedEvent>]) -> usize {
        check(&InstanceHistory::read(&parts.concat())).violations.len()
    }

    /// After a silence, an empty service may go on listing the instance as a fallback.
    fn found_beyond_hold(parts: &[Vec<TimedEvent>]) -> usize {
        let instances = InstanceHistory::read(&parts.concat());
        instances.lists.iter().filter(|it| !instances.may_be_in_all_lists(&instance(), it)).count()
    }

    #[test]
    fn loss_in_a_silence_is_excused_for_the_hold_time_after_it() {
        let shown = |s| {
            let mut history = minority_history(InstanceEnd::Disconnected, 100);
            history.sort_by_key(|(at, _)| *at);
            found(&[history, vec![listed(s, &["a:1"])]])
        };
        assert_eq!([280, 305].map(shown), [0, 1]);
    }

    #[test]
    fn ended_instance_listed_too_long_is_reported() {
        let left = |end| {
            vec![
                client_event(10, ClientEvent::Leaving(instance())),
                client_event(10, ClientEvent::Ended(instance(), end)),
            ]
        };
        let shown = |s| vec![listed(s, &["a:1"])];
        for (end, longest) in [
            (InstanceEnd::Deregistered, 0),
            (InstanceEnd::Disconnected, 3),
            (InstanceEnd::Silent, 28),
        ] {
            assert_eq!(found(&[registered(1), left(end), shown(9 + longest)]), 0, "{end:?}");
            assert_eq!(found(&[registered(1), left(end), shown(11 + longest)]), 1, "{end:?}");
        }
        let left = left(InstanceEnd::Deregistered);
        let over = |s| found(&[registered(1), left.clone(), restart(11, true), shown(s)]);
        assert_eq!((over(29), over(31)), (0, 1));
        assert_eq!(found(&[vec![listed(1, &["b:2"])]]), 1, "never registered");
    }

    /// Machine 1 pauses from 5 s to 25 s. The client gives up there, and deregisters at machine 0.
    #[test]
    fn delayed_registration_may_leave_a_fallback() {
        let shown = |sent: Option<u64>, deregistered, second| {
            let event = ClientEvent::RegisterSent(instance());
            let mut history = vec![
                (at(0), Event::Up { machine: 1 }),
                (at(0), Event::Ready { machine: 0 }),
                (at(0), Event::Ready { machine: 1 }),
                (at(5), Event::Paused { machine: 1, duration: Duration::from_secs(20) }),
                client_event(
                    deregistered,
                    ClientEvent::Ended(instance(), InstanceEnd::Deregistered),
                ),
                listed(second, &["a:1"]),
            ];
            history.extend(sent.map(|s| (at(s), Event::Client { client: 0, machine: 1, event })));
            history.extend(registered(10));
            history.sort_by_key(|(at, _)| *at);
            found(&[history])
        };
        assert_eq!(shown(Some(6), 12, 100), 0);
        assert_eq!(shown(Some(6), 12, 240), 1, "too long");
        assert_eq!(shown(Some(6), 30, 100), 1, "it has run before the deregistration");
        assert_eq!(shown(Some(1), 12, 100), 1, "it was not delayed");
        assert_eq!(shown(None, 12, 100), 1, "there was none");
    }

    /// Machine 1 is without power from 5 s to 60 s, so the request to it never runs.
    #[test]
    fn registration_at_a_dead_machine_leaves_no_fallback() {
        let event = ClientEvent::RegisterSent(instance());
        let mut history = vec![
            (at(0), Event::Up { machine: 1 }),
            (at(0), Event::Ready { machine: 0 }),
            (at(0), Event::Ready { machine: 1 }),
            (at(5), Event::Down { machine: 1, data_kept: false }),
            (at(6), Event::Client { client: 0, machine: 1, event }),
            client_event(12, ClientEvent::Ended(instance(), InstanceEnd::Deregistered)),
            (at(60), Event::Ready { machine: 1 }),
            listed(200, &["a:1"]),
        ];
        history.extend(registered(10));
        history.sort_by_key(|(at, _)| *at);
        assert_eq!(found(&[history]), 1);
    }

    #[test]
    fn restart_of_another_machine_keeps_only_an_http_instance() {
        let shown = |end, down, second| {
            let rest = vec![
                (at(0), Event::Up { machine: 1 }),
                (at(0), Event::Ready { machine: 0 }),
                (at(0), Event::Ready { machine: 1 }),
                client_event(10, ClientEvent::Ended(instance(), end)),
                (at(down), Event::Down { machine: 1, data_kept: true }),
                (at(down + 1), Event::Up { machine: 1 }),
                (at(down + 2), Event::Ready { machine: 1 }),
                listed(second, &["a:1"]),
            ];
            let mut history = [registered(1), rest].concat();
            history.sort_by_key(|(at, _)| *at);
            found(&[history])
        };
        assert_eq!(shown(InstanceEnd::NoBeats, 37, 50), 0);
        assert_eq!(shown(InstanceEnd::NoBeats, 37, 60), 1, "too long");
        assert_eq!(shown(InstanceEnd::NoBeats, 45, 50), 1, "it had timed out before");
        assert_eq!(shown(InstanceEnd::Silent, 37, 50), 1, "its own machine has kept running");
    }

    #[test]
    fn fallback_is_excused_only_if_needed_after_a_mass_loss() {
        let ends = |end, others: usize| {
            let lost = (1..=others).map(|it| Event::ConnectionLost { client: 10 + it, machine: 0 });
            let mut events: Vec<TimedEvent> = lost.map(|event| (at(10), event)).collect();
            events.push(client_event(10, ClientEvent::Ended(instance(), end)));
            [registered(1), events].concat()
        };
        let shown = |s| vec![listed(s, &["a:1"])];
        assert_eq!(found(&[ends(InstanceEnd::Disconnected, 2), shown(100)]), 0);
        assert_eq!(found(&[ends(InstanceEnd::Disconnected, 2), shown(3700)]), 1, "too long");
        assert_eq!(found(&[ends(InstanceEnd::Disconnected, 1), shown(100)]), 1, "too few");
        assert_eq!(found(&[ends(InstanceEnd::Deregistered, 3), shown(100)]), 1, "not lost");
        let other = Instance { address: "b:2".to_owned(), ..instance() };
        let live = vec![
            client_event(50, ClientEvent::RegisterSent(other.clone())),
            client_event(50, ClientEvent::Registered(other)),
        ];
        assert_eq!(found(&[ends(InstanceEnd::Disconnected, 2), live, shown(52)]), 1, "not needed");
    }

    #[test]
    fn only_http_addresses_count_as_providers_of_their_own() {
        let ends = |end, addresses: &[&str]| {
            let ended = addresses.iter().map(|it| Instance { address: (*it).into(), ..instance() });
            let ended = ended.map(|it| client_event(10, ClientEvent::Ended(it, end)));
            found(&[registered(1), ended.collect(), vec![listed(100, &["a:1"])]])
        };
        assert_eq!(ends(InstanceEnd::NoBeats, &["a:1", "a:2", "a:3"]), 0);
        assert_eq!(ends(InstanceEnd::NoBeats, &["a:1", "a:2"]), 1);
        assert_eq!(ends(InstanceEnd::Silent, &["a:1", "a:2", "a:3"]), 1);
    }

    #[test]
    fn fallback_is_not_excused_after_a_replacement_or_a_reuse() {
        let after = |other: &Instance, left| {
            let lost = [1, 2].map(|client| (at(10), Event::ConnectionLost { client, machine: 0 }));
            let rest = vec![
                client_event(10, ClientEvent::Ended(instance(), InstanceEnd::Disconnected)),
                client_event(50, ClientEvent::RegisterSent(other.clone())),
                client_event(50, ClientEvent::Registered(other.clone())),
                client_event(left, ClientEvent::Ended(other.clone(), InstanceEnd::Deregistered)),
                listed(100, &["a:1"]),
            ];
            found(&[registered(1), lost.to_vec(), rest])
        };
        let sibling = Instance { address: "b:2".to_owned(), ..instance() };
        assert_eq!([after(&sibling, 60), after(&sibling, 70)], [0, 1]);
        assert_eq!(after(&Instance { service: "t".to_owned(), ..instance() }, 60), 1);
    }

    #[test]
    fn reuse_is_excused_only_within_the_start_of_one_process() {
        // The client of machine 1 dies at 10 s, and machine 0 lists its instance at 100 s.
        let shown = |reused, stop| {
            let other = Instance { service: "t".to_owned(), ..instance() };
            let lost = [1, 2].map(|client| (at(10), Event::ConnectionLost { client, machine: 0 }));
            let event = ClientEvent::Ended(instance(), InstanceEnd::Silent);
            let rest = vec![
                (at(10), Event::Client { client: 0, machine: 1, event }),
                client_event(reused, ClientEvent::RegisterSent(other.clone())),
                client_event(reused, ClientEvent::Registered(other)),
                (at(stop), Event::Down { machine: 1, data_kept: true }),
                listed(100, &["a:1"]),
            ];
            let mut history = [registered(1), lost.to_vec(), rest].concat();
            history.sort_by_key(|(at, _)| *at);
            found(&[history])
        };
        assert_eq!([shown(11, 200), shown(13, 200)], [0, 1]);
        assert_eq!(shown(20, 30), 1, "its machine has stopped before it noticed the death");
    }

    /// The client dies at 10 s with machine 1, which stays silent. Machine 0 lists its instance.
    #[test]
    fn fallback_at_an_occupied_address_is_not_excused() {
        let shown = |reused: Option<u64>, second| {
            let other = Instance { service: "t".to_owned(), ..instance() };
            let on_dead = |s, event| (at(s), Event::Client { client: 1, machine: 1, event });
            let mut history = vec![
                (at(0), Event::Up { machine: 1 }),
                (at(0), Event::Ready { machine: 0 }),
                (at(0), Event::Ready { machine: 1 }),
                on_dead(1, ClientEvent::RegisterSent(instance())),
                on_dead(1, ClientEvent::Registered(instance())),
                on_dead(10, ClientEvent::Ended(instance(), InstanceEnd::Silent)),
                (at(10), Event::Down { machine: 1, data_kept: false }),
                listed(second, &["a:1"]),
            ];
            for event in [ClientEvent::RegisterSent(other.clone()), ClientEvent::Registered(other)]
            {
                history.extend(reused.map(|s| client_event(s, event)));
            }
            history.sort_by_key(|(at, _)| *at);
            found(&[history])
        };
        assert_eq!([None, Some(5), Some(11), Some(100)].map(|it| shown(it, 300)), [0, 1, 1, 1]);
        assert_eq!(shown(Some(11), 150), 0, "it is held");
        assert_eq!(shown(Some(299), 300), 0, "the news is on its way");
    }

    /// Machine 0 is cut off from 5 s until `healed`. The instance ends at 20 s.
    fn minority_history(end: InstanceEnd, healed: u64) -> Vec<TimedEvent> {
        let from = Endpoint::Machine(1);
        let link = |cut| Event::LinkChanged { from, to: Endpoint::Machine(0), cut };
        let events = vec![
            (at(0), Event::Up { machine: 1 }),
            (at(0), status(0, 1, Some(1))),
            (at(0), status(1, 1, Some(1))),
            (at(5), link(true)),
            (at(5), status(0, 1, None)),
            client_event(20, ClientEvent::Ended(instance(), end)),
            (at(healed), link(false)),
            (at(healed), status(0, 1, Some(1))),
        ];
        [events, registered(10), registered(15)].concat()
    }

    #[test]
    fn move_excuses_only_an_unnoticed_death_in_a_minority() {
        use InstanceEnd::{Deregistered, Disconnected, Silent};
        let asked = |machine, client, s| (at(s), Event::AskedToMove { client, machine });
        let is_excused = |mut history: Vec<TimedEvent>, asked, s| {
            history.extend([asked, listed(s, &["a:1"])]);
            history.sort_by_key(|(at, _)| *at);
            let instances = InstanceHistory::read(&history);
            instances.may_seem_moved(&instance(), &instances.lists[0])
        };
        let ends = |end| minority_history(end, 300);
        assert!(is_excused(ends(Silent), asked(0, 0, 40), 220));
        assert!(is_excused(ends(Disconnected), asked(0, 0, 19), 100), "it died on its way");
        assert!(!is_excused(ends(Silent), asked(0, 0, 40), 231), "too long");
        assert!(!is_excused(ends(Silent), asked(0, 1, 40), 100), "another client was asked");
        assert!(!is_excused(ends(Silent), asked(1, 0, 40), 100), "the majority asked");
        assert!(!is_excused(ends(Silent), asked(0, 0, 12), 100), "it had returned");
        assert!(!is_excused(ends(Silent), asked(0, 0, 50), 100), "it had timed out");
        assert!(!is_excused(ends(Disconnected), asked(0, 0, 25), 100), "it had closed");
        assert!(!is_excused(ends(Deregistered), asked(0, 0, 19), 100), "not lost");
        assert!(!is_excused(minority_history(Silent, 6), asked(0, 0, 40), 100), "no minority");
        assert!(!is_excused(minority_history(Silent, 80), asked(0, 0, 40), 100), "healed");
        let mut uncut = ends(Silent);
        uncut.retain(|(_, event)| !matches!(event, Event::LinkChanged { .. }));
        assert!(!is_excused(uncut, asked(0, 0, 40), 100), "no silence");
    }

    #[test]
    fn paused_node_lists_again_what_restarted_nodes_forgot() {
        let up = (0..3).flat_map(|machine| {
            [(at(0), Event::Up { machine }), (at(0), Event::Ready { machine })]
        });
        let up: Vec<TimedEvent> = up.collect();
        let pause = Event::Paused { machine: 2, duration: Duration::from_secs(40) };
        let ended = [
            (at(9), pause),
            client_event(10, ClientEvent::Leaving(instance())),
            client_event(10, ClientEvent::Ended(instance(), InstanceEnd::Deregistered)),
        ];
        let shown = |restarted: &[usize], s| {
            let mut history = [up.clone(), registered(1), ended.to_vec()].concat();
            for &machine in restarted {
                history.extend([
                    (at(11), Event::Down { machine, data_kept: true }),
                    (at(12), Event::Up { machine }),
                    (at(13), Event::Ready { machine }),
                ]);
            }
            history.push(listed(s, &["a:1"]));
            found_beyond_hold(&[history])
        };
        assert_eq!((shown(&[0, 1], 64), shown(&[0, 1], 70)), (0, 1));
        assert_eq!(shown(&[0], 64), 1, "the second one remembers");
    }

    /// The client moves from machine 1, which is paused until 49 s, to machine 0, and deregisters
    /// there.
    #[test]
    fn resumed_owner_excuses_no_push_from_before_it_resumed() {
        let on_paused = |event| (at(1), Event::Client { client: 0, machine: 1, event });
        let shown = |s| {
            let up = (0..2).flat_map(|machine| {
                [(at(0), Event::Up { machine }), (at(0), Event::Ready { machine })]
            });
            let first = vec![
                on_paused(ClientEvent::RegisterSent(instance())),
                on_paused(ClientEvent::Registered(instance())),
                (at(9), Event::Paused { machine: 1, duration: Duration::from_secs(40) }),
            ];
            let ended = vec![
                client_event(14, ClientEvent::Leaving(instance())),
                client_event(14, ClientEvent::Ended(instance(), InstanceEnd::Deregistered)),
            ];
            found(&[up.collect(), first, registered(12), ended, vec![pushed(s, 1, &["a:1"])]])
        };
        assert_eq!([48, 49, 75].map(shown), [1, 0, 1]);
    }

    /// Two machines are paused when the instance ends. The third machine restarts at `restarted`.
    #[test]
    fn paused_nodes_do_not_know_what_the_third_forgot() {
        let shown = |restarted, s| {
            let mut history: Vec<TimedEvent> =
                (0..3).map(|machine| (at(0), Event::Ready { machine })).collect();
            history.push((at(0), Event::Up { machine: 2 }));
            history.extend(registered(1));
            for (machine, seconds) in [(1, 20), (2, 40)] {
                let duration = Duration::from_secs(seconds);
                history.push((at(9), Event::Paused { machine, duration }));
            }
            history.push(client_event(10, ClientEvent::Leaving(instance())));
            let end = ClientEvent::Ended(instance(), InstanceEnd::Deregistered);
            history.push(client_event(10, end));
            history.extend(restart(restarted, true));
            history.push(listed(s, &["a:1"]));
            found_beyond_hold(&[history])
        };
        assert_eq!((shown(18, 66), shown(18, 68)), (0, 1));
        assert_eq!(shown(45, 66), 1, "the second one was informed before the restart");
    }

    /// All machines crash right after a deregistration. The first is then alone until 60 s.
    #[test]
    fn only_an_http_orphan_may_wait_for_a_heartbeat() {
        let shown = |has_beats, s| {
            let start =
                |machine, s| [(at(s), Event::Up { machine }), (at(s), Event::Ready { machine })];
            let mut history: Vec<TimedEvent> = (0..3).flat_map(|it| start(it, 0)).collect();
            history.extend(registered(1));
            if has_beats {
                history.extend(registered(6));
            }
            let end = ClientEvent::Ended(instance(), InstanceEnd::Deregistered);
            history.push(client_event(10, end));
            for machine in 0..3 {
                history.push((at(11), Event::Down { machine, data_kept: true }));
            }
            history.extend([start(0, 20), start(1, 60), start(2, 60)].concat());
            history.push(listed(s, &["a:1"]));
            found_beyond_hold(&[history])
        };
        assert_eq!([shown(true, 80), shown(true, 88), shown(false, 80)], [0, 1, 1]);
    }

    /// The warm-start snapshot of the third machine is older than the end of the instance.
    #[test]
    fn old_snapshot_explains_an_orphan_if_no_node_remembers() {
        let leaving = || vec![client_event(10, ClientEvent::Leaving(instance()))];
        let ended =
            || vec![client_event(10, ClientEvent::Ended(instance(), InstanceEnd::Deregistered))];
        let first = [0, 1, 2].map(|machine| (at(0), Event::Ready { machine }));
        let up = (0..3).map(|machine| (at(0), Event::Up { machine })).chain(first);
        let up: Vec<TimedEvent> = up.collect();
        let shown = |downs: &[(usize, u64, u64)], s| {
            let mut outages: Vec<TimedEvent> = Vec::new();
            for &(machine, from, until) in downs {
                outages.push((at(from), Event::Down { machine, data_kept: true }));
                outages.extend([
                    (at(until), Event::Up { machine }),
                    (at(until), Event::Ready { machine }),
                ]);
            }
            outages.push(listed(s, &["a:1"]));
            outages.sort_by_key(|(at, _)| *at);
            found_beyond_hold(&[up.clone(), registered(1), leaving(), ended(), outages])
        };
        let (third, others) = ((2, 12, 40), [(1, 21, 31), (0, 20, 30)]);
        let all = [third, others[0], others[1]];
        assert_eq!((shown(&all, 41), shown(&all, 57), shown(&all, 59)), (0, 0, 1));
        assert_eq!(shown(&[third, others[1]], 41), 1, "the second one remembers");
        assert_eq!(shown(&[third, others[0]], 41), 1, "the first one itself remembers");
        let late = (2, 18, 40);
        assert_eq!(shown(&[late, others[0], others[1]], 41), 1, "its snapshot was written in time");
    }
}
