//! The searches of Multi-Paxos.

use super::{Event::*, Setup::*, *};
use crate::paxos::Paxos;

/// Most searches do without these messages. An `Accept` carries the same news as `Heartbeat` and
/// `Chosen`, and a leader that never hears `Preempted` is the more dangerous one.
const NOTICES: &[&str] = &["Heartbeat", "Chosen", "Preempted"];

/// Makes n1 the leader of ballot 2, with its no-op chosen in slot 2, and continues with `then`.
fn first_leader(then: impl IntoIterator<Item = Setup>) -> Vec<Setup> {
    [Do(1, Campaign(2)), Settle(ALL)].into_iter().chain(then).collect()
}

#[test]
fn change_of_leader() {
    Scenario {
        start: first_leader([]),
        moves: vec![
            Moves(1, &[1], vec![X]),
            Moves(1, &[2], vec![Campaign(3)]),
            Moves(1, &[2], vec![Y]),
        ],
        lost: NOTICES,
        reaches: &["second leader", "both values acknowledged", "proposal lost"],
        ..Scenario::default()
    }
    .search::<Paxos>();
}

#[test]
fn learning_from_a_new_leader() {
    Scenario {
        start: first_leader([Do(1, X)]),
        moves: vec![Moves(1, &[2], vec![Campaign(3)])],
        lost: &["HeartbeatAck"],
        reaches: &["second leader", "proposal lost", "Chosen", "Heartbeat", "Preempted"],
        ..Scenario::default()
    }
    .search::<Paxos>();
}

/// The leader's `Accept` is under way before its own write is durable.
#[test]
fn crash_of_the_leader() {
    Scenario {
        start: first_leader([Do(1, X)]),
        moves: vec![Moves(1, &[1], vec![Crash]), Moves(1, &[1, 2], vec![Campaign(3)])],
        slow_disks: &[1],
        lost: NOTICES,
        reaches: &["second leader", "value committed", "crash loses write"],
        ..Scenario::default()
    }
    .search::<Paxos>();
}

#[test]
fn crash_of_an_acceptor() {
    Scenario {
        start: first_leader([Do(1, X)]),
        moves: vec![Moves(1, &[3], vec![Crash]), Moves(1, &[2], vec![Campaign(3)])],
        slow_disks: &[3],
        lost: NOTICES,
        reaches: &["second leader", "value committed", "crash loses write"],
        ..Scenario::default()
    }
    .search::<Paxos>();
}

/// Slot 3 has x on n1 alone and a no-op of ballot 3 on n2 alone. Both campaign again.
#[test]
fn two_values_in_one_slot() {
    Scenario {
        start: first_leader([
            Do(1, X),
            Do(2, Campaign(3)),
            Deliver("Prepare", 3),
            Deliver("Promise", 2),
            LoseMessages,
        ]),
        moves: vec![Moves(1, &[1], vec![Campaign(4)]), Moves(1, &[2], vec![Campaign(5)])],
        lost: NOTICES,
        reaches: &["value committed", "proposal lost"],
        ..Scenario::default()
    }
    .search::<Paxos>();
}

/// The origin rule: n1 alone has y in slot 4, beyond the slots that the second leader fills.
#[test]
fn return_of_an_old_write() {
    Scenario {
        start: first_leader([Do(1, X), Do(1, Y), LoseMessages]),
        moves: vec![Moves(1, &[2], vec![Campaign(3)]), Moves(1, &[3], vec![Campaign(4)])],
        lost: NOTICES,
        reaches: &["old write skipped", "both values committed"],
        ..Scenario::default()
    }
    .search::<Paxos>();
}

/// Only n1 knows that x is chosen.
#[test]
fn read_on_a_new_leader() {
    Scenario {
        start: first_leader([Do(1, X), Deliver("Accept", 3), Deliver("Accepted", 1), LoseMessages]),
        moves: vec![
            Moves(1, &[2], vec![Campaign(3)]),
            Moves(1, &[1, 2], vec![Read { applied: 0 }]),
        ],
        lost: &["Chosen", "Preempted"],
        reaches: &["second leader", "read after write"],
        ..Scenario::default()
    }
    .search::<Paxos>();
}

/// The pre-vote is the engine's own here.
#[test]
fn real_election() {
    Scenario {
        start: first_leader([Do(1, X), Deliver("Accept", 2), Deliver("Accepted", 1), LoseMessages]),
        moves: vec![Moves(2, &[2, 3], vec![TimeOut])],
        lost: NOTICES,
        reaches: &["PreVoteOk", "second leader", "entries of two terms committed"],
        ..Scenario::default()
    }
    .search::<Paxos>();
}

/// The `Accept` of x is lost, so y is chosen first, or a probe reveals the gap.
#[test]
fn repair_of_gaps() {
    Scenario {
        start: first_leader([Do(1, X), LoseMessages]),
        moves: vec![Moves(1, &[1], vec![Y]), Moves(1, &[1], vec![Wait])],
        lost: NOTICES,
        reaches: &["both values acknowledged", "Probe", "ProbeAck"],
        ..Scenario::default()
    }
    .search::<Paxos>();
}

#[test]
#[ignore = "slow without optimisation"]
fn any_crash_during_a_change_of_leader() {
    for victim in [&[1], &[2], &[3]] {
        Scenario {
            start: first_leader([]),
            moves: vec![
                Moves(1, &[1], vec![X]),
                Moves(1, &[2], vec![Campaign(3)]),
                Moves(1, &[2], vec![Y]),
                Moves(1, victim, vec![Crash]),
            ],
            slow_disks: victim,
            lost: NOTICES,
            reaches: &[
                "second leader",
                "both values acknowledged",
                "proposal lost",
                "crash loses write",
            ],
            ..Scenario::default()
        }
        .search::<Paxos>();
    }
}

/// Two candidates compete, for the same ballot or for successive ones.
#[test]
#[ignore = "slow without optimisation"]
fn two_elections() {
    Scenario {
        start: first_leader([]),
        moves: vec![
            Moves(1, &[1], vec![X]),
            Moves(1, &[2], vec![Campaign(3)]),
            Moves(1, &[1, 3], vec![Campaign(3)]),
        ],
        lost: NOTICES,
        reaches: &["second leader", "value committed", "proposal lost"],
        ..Scenario::default()
    }
    .search::<Paxos>();
}

#[test]
#[ignore = "slow without optimisation"]
fn duplicates() {
    Scenario {
        start: first_leader([]),
        moves: vec![
            Moves(1, &[1], vec![X]),
            Moves(1, &[2], vec![Campaign(3)]),
            Moves(1, &[2], vec![Y]),
        ],
        lost: NOTICES,
        duplicates: 1,
        reaches: &["second leader", "both values acknowledged", "proposal lost"],
        ..Scenario::default()
    }
    .search::<Paxos>();
}
