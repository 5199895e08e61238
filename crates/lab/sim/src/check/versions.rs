//! Checks that the version of a list (`lastRefTime`) never decreases from one push to the next. A
//! list with instances must also not be older than any list that the client received before. Both
//! rules hold across restarts. They matter because SDKs drop older lists, and would keep outdated
//! instances forever.
//!
//! There are two exceptions after a client has moved to another node. An older list is harmless if
//! it has the same content. An older reply is harmless if a newer list follows soon. This happens
//! over HTTP, where the server first replies to a list request, and then adds the client as a
//! subscriber.

use super::{
    Findings, History,
    fault_periods::{CONVERGE_TIME, FaultPeriods, instant_before, none_during},
    seconds,
};
use crate::history::{ClientEvent, Event, ServiceList};
use base::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum time until a new HTTP subscriber receives a newer list. The list arrives in a push or,
/// if the push is lost, in the reply to the next request.
const SUBSCRIBE_TIME: Duration = Duration::from_secs(10);

/// Lists of one service that a client has received.
#[derive(Default)]
struct ReceivedLists<'a> {
    /// Greatest version of a pushed list.
    newest_push: u64,
    /// Greatest version of any list.
    newest: u64,
    /// Machine that returned the newest list.
    machine: usize,
    /// List that the client uses. The client drops older ones.
    current: Option<&'a ServiceList>,
}

pub(crate) fn check(history: &History) -> Findings {
    let mut findings = Findings::of("versions");
    let mut all: BTreeMap<(usize, &str), ReceivedLists<'_>> = BTreeMap::new();
    let faults = FaultPeriods::read(history);
    let (mut clocks_differ, mut started) = (false, BTreeSet::new());
    let mut is_restored = false;
    for (index, (at, event)) in history.iter().enumerate() {
        // After a restore, the host does not know which versions it has issued. Until it starts,
        // lists of its former process can still arrive.
        is_restored |= matches!(event, Event::DiskRestored { .. });
        if matches!(event, Event::Up { .. }) && std::mem::take(&mut is_restored) {
            all.clear();
        }
        clocks_differ |= match event {
            Event::ClockChanged { .. } => true,
            // The versions of a restarted node begin above all versions that it may have issued
            // before. They can be up to a minute ahead of the clock.
            Event::Up { machine } => !started.insert(*machine),
            _ => false,
        };
        let Event::Client { client, machine, event } = event else { continue };
        let is_push = matches!(event, ClientEvent::Pushed(_));
        let (ClientEvent::Listed(_, list) | ClientEvent::Pushed(list)) = event else { continue };
        let received = all.entry((*client, &list.service)).or_default();
        let version =
            if !list.addresses.is_empty() { received.newest } else { received.newest_push };
        let older = list.version < version && (is_push || !list.addresses.is_empty());
        let same = received.current.is_some_and(|current| current.addresses == list.addresses);
        let moved = *machine != received.machine;
        let disconnected = || {
            let faults = faults.near(*machine, received.machine);
            !none_during(&faults, instant_before(*at, CONVERGE_TIME), *at)
        };
        let newer_list_follows = || {
            let until = at.after(SUBSCRIBE_TIME);
            let mut later = lists_from(&history[index..], *client, *machine, &list.service);
            later.any(|(at, later)| at <= until && later.version > received.newest)
        };
        if older && moved && !is_push && newer_list_follows() {
            findings.counts.excused += 1;
            continue; // The client ignores the older list.
        }
        if older && moved && clocks_differ && disconnected() {
            // A known limit, not a violation: see "Wrong clocks" in
            // `docs/reference/guarantees.md`.
            *received = ReceivedLists::default();
            findings.counts.excused += 1;
        } else if older && !(same && moved) {
            let kind = if is_push { "push" } else { "list" };
            findings.violations.push(format!(
                "{}: client {client} received a {kind} of m{machine} with version {} of {} after {version} of m{}",
                seconds(*at),
                list.version,
                list.service,
                received.machine,
            ));
        }
        if received.current.is_some() {
            findings.counts.require_unless(older && same && moved);
        }
        if list.version >= received.newest {
            (received.newest, received.machine, received.current) =
                (list.version, *machine, Some(list));
        }
        if is_push {
            received.newest_push = received.newest_push.max(list.version);
        }
    }
    findings
}

/// Lists of a service that this client receives from this machine.
fn lists_from<'a>(
    history: &'a History,
    client: usize,
    machine: usize,
    service: &'a str,
) -> impl Iterator<Item = (Instant, &'a ServiceList)> {
    history.iter().filter_map(move |(at, event)| {
        let Event::Client { client: to, machine: from, event } = event else { return None };
        let (ClientEvent::Listed(_, list) | ClientEvent::Pushed(list)) = event else { return None };
        ((*to, *from, list.service.as_str()) == (client, machine, service)).then_some((*at, list))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        check::test_history::{TimedEvent, at, listed, pushed, restart},
        world::Endpoint,
    };

    #[test]
    fn decreasing_version_is_reported() {
        let found = |history: &History| check(history).violations.len();
        assert_eq!(found(&[pushed(1, 5, &[]), pushed(2, 5, &[]), pushed(3, 6, &[])]), 0);
        assert_eq!(found(&[pushed(1, 5, &[]), pushed(2, 4, &[])]), 1);
        assert_eq!(found(&[pushed(1, 5, &[]), listed(2, &["a:1"])]), 1, "the list has version 1");
        assert_eq!(found(&[listed(1, &[]), pushed(2, 0, &["a:1"])]), 1);
        assert_eq!(found(&[listed(1, &[]), pushed(2, 0, &[])]), 0, "both empty");
        let over = [vec![pushed(1, 5, &[])], restart(2, false), vec![pushed(4, 4, &[])]];
        assert_eq!(found(&over.concat()), 1, "after a restart");
    }

    #[test]
    fn restored_disk_excuses_only_the_lists_of_the_next_start() {
        let restored = (at(2), Event::DiskRestored { machine: 0, as_of: at(0) });
        let up = |seconds| (at(seconds), Event::Up { machine: 0 });
        let found = |later: &[TimedEvent]| {
            check(&[&[pushed(1, 5, &[]), restored.clone()], later].concat()).violations.len()
        };
        assert_eq!(found(&[pushed(3, 6, &[]), up(4), pushed(5, 4, &[])]), 0, "6 was in flight");
        assert_eq!(found(&[pushed(3, 4, &[])]), 1, "before the start");
        assert_eq!(found(&[up(3), pushed(4, 4, &[]), pushed(5, 3, &[])]), 1, "after the start");
        assert_eq!(found(&[up(3), pushed(4, 4, &[]), up(5), pushed(6, 3, &[])]), 1, "two starts");
    }

    #[test]
    fn older_list_of_another_node_needs_equal_content() {
        let found = |history: &History| check(history).violations.len();
        let elsewhere = |addresses: &[&str]| {
            let (at, mut event) = pushed(2, 4, addresses);
            if let Event::Client { machine, .. } = &mut event {
                *machine = 1;
            }
            (at, event)
        };
        assert_eq!(found(&[pushed(1, 5, &["a:1"]), elsewhere(&["a:1"])]), 0);
        assert_eq!(found(&[pushed(1, 5, &["a:1"]), elsewhere(&["a:1", "b:2"])]), 1);
        assert_eq!(found(&[pushed(1, 5, &["a:1"]), pushed(2, 4, &["a:1"])]), 1, "the same node");
    }

    #[test]
    fn older_reply_of_another_node_needs_newer_list() {
        let found = |later: &[TimedEvent]| {
            let mut history = vec![pushed(1, 5, &["a:1"]), listed(2, &["b:2"])];
            history.extend_from_slice(later);
            for (_, event) in &mut history[1..] {
                if let Event::Client { machine, .. } = event {
                    *machine = 1;
                }
            }
            check(&history).violations.len()
        };
        assert_eq!(found(&[pushed(3, 6, &["b:2"])]), 0);
        assert_eq!(found(&[pushed(3, 4, &["b:2"])]), 2, "also older");
        assert_eq!(found(&[pushed(13, 6, &["b:2"])]), 1, "too late");
        assert_eq!(found(&[]), 1);
    }

    #[test]
    fn clock_ahead_permits_older_lists_only_during_cut() {
        let (from, to) = (Endpoint::Machine(0), Endpoint::Machine(1));
        let found = |cause: Option<Event>, cut: bool| {
            let mut history = vec![(at(0), Event::Up { machine: 0 })];
            history.push((at(0), Event::Up { machine: 1 }));
            history.extend(cause.map(|event| (at(1), event)));
            history.extend(cut.then_some((at(1), Event::LinkChanged { from, to, cut })));
            history.push(pushed(2, 5, &["a:1"]));
            let (at, mut event) = pushed(3, 4, &["b:2"]);
            if let Event::Client { machine, .. } = &mut event {
                *machine = 1;
            }
            history.push((at, event));
            check(&history).violations.len()
        };
        for cause in [Event::ClockChanged { machine: 0, by_ms: 9 }, Event::Up { machine: 0 }] {
            assert_eq!(found(Some(cause.clone()), true), 0);
            assert_eq!(found(Some(cause), false), 1);
        }
        assert_eq!(found(None, true), 1);
    }
}
