//! The searches of ZAB. Its network, too, may reorder messages, which includes every schedule of
//! ordered lanes with loss.

use super::{Event::*, Setup::*, *};
use crate::zab::Zab;

/// Most searches do without these messages, because `Follow` and `TimeOut` have the same effects.
const ELECTION: &[&str] = &["LOOKING", "LEADING", "Close"];

/// Makes n1 the leader of epoch 2, with its no-op committed at index 2, and continues with `then`.
fn first_leader(then: impl IntoIterator<Item = Setup>) -> Vec<Setup> {
    [Do(2, Follow(1)), Do(3, Follow(1)), Settle(ALL)].into_iter().chain(then).collect()
}

#[test]
fn change_of_leader() {
    Scenario {
        start: first_leader([]),
        moves: vec![
            Moves(1, &[1], vec![X]),
            Moves(1, &[2], vec![TimeOut]),
            Moves(1, &[1, 3], vec![Follow(2)]),
            Moves(1, &[2], vec![Y]),
        ],
        lost: ELECTION,
        reaches: &["second leader", "both values acknowledged", "DIFF"],
        ..Scenario::default()
    }
    .search::<Zab>();
}

/// x is committed on n1 and n2, which does not know that. n3 lacks it, and synchronizes with the
/// next epoch of n1.
#[test]
fn crash_during_synchronization() {
    Scenario {
        start: first_leader([
            Do(1, X),
            Deliver("PROPOSAL", 2),
            Deliver("ACK", 1),
            Do(1, TimeOut),
            LoseMessages,
            Do(3, Follow(1)),
        ]),
        moves: vec![Moves(1, &[3], vec![Crash]), Moves(1, &[2], vec![Follow(3)])],
        slow_disks: &[3],
        lost: ELECTION,
        reaches: &["second leader", "crash loses write", "DIFF"],
        ..Scenario::default()
    }
    .search::<Zab>();
}

/// Only n1 has x, and commits it as part of the initial history of its next epoch.
#[test]
fn commit_of_the_initial_history() {
    Scenario {
        start: first_leader([
            Do(1, X),
            Settle(&[1]),
            Do(1, TimeOut),
            LoseMessages,
            Do(3, Follow(1)),
        ]),
        moves: vec![Moves(1, &[1, 3], vec![Crash]), Moves(1, &[2], vec![Follow(3)])],
        slow_disks: &[1, 3],
        lost: ELECTION,
        reaches: &["second leader", "value committed", "crash loses write"],
        ..Scenario::default()
    }
    .search::<Zab>();
}

/// n1 has x and y, n2 only x, and n3 neither. n2 leads the next epoch.
#[test]
fn return_of_the_old_leader() {
    Scenario {
        start: first_leader([
            Do(1, X),
            Deliver("PROPOSAL", 2),
            Do(1, Y),
            Do(2, TimeOut),
            LoseMessages,
            Do(3, Follow(2)),
        ]),
        moves: vec![Moves(1, &[1], vec![Follow(2)])],
        lost: ELECTION,
        reaches: &["second leader", "value committed", "proposal lost", "DIFF", "TRUNC"],
        ..Scenario::default()
    }
    .search::<Zab>();
}

/// n1 and n2 both believe that they have won the election, and n3 goes back and forth between them.
#[test]
fn two_winners_of_one_election() {
    Scenario {
        moves: vec![Moves(3, &[3], vec![Follow(1), Follow(2)]), Moves(1, &[3], vec![Crash])],
        lost: &["LOOKING", "LEADING", "Close", "PROPOSAL", "UPTODATE"],
        reaches: &["ACKEPOCH", "NEWLEADER", "COMMIT"],
        ..Scenario::default()
    }
    .search::<Zab>();
}

/// n2 has x, but its `ACK` is lost with the session. The next session must commit x without a
/// further proposal.
#[test]
fn new_session_in_the_same_epoch() {
    Scenario {
        start: first_leader([Do(1, X), Deliver("PROPOSAL", 2), LoseMessages]),
        moves: vec![Moves(1, &[2], vec![Follow(1)]), Moves(1, &[1], vec![Wait])],
        lost: ELECTION,
        reaches: &["DIFF", "UPTODATE", "value committed"],
        ..Scenario::default()
    }
    .search::<Zab>();
}

/// The old leader reads, too, while the new one writes.
#[test]
fn read_during_a_change_of_leader() {
    Scenario {
        start: first_leader([Do(2, TimeOut), Do(3, Follow(2))]),
        moves: vec![Moves(1, &[2], vec![Y]), Moves(1, &[1, 2], vec![Read { applied: 0 }])],
        lost: ELECTION,
        reaches: &["second leader", "read after write"],
        ..Scenario::default()
    }
    .search::<Zab>();
}

/// n1 has led before and after a restart, and n2 has replaced it. A repeated `FOLLOWERINFO` and a
/// heartbeat's reply of n3, both from the first time, are still under way. They must not confirm a
/// read.
#[test]
fn late_messages_of_an_ended_session() {
    Scenario {
        start: vec![
            Do(3, Follow(1)),
            Do(3, Wait),
            Deliver("FOLLOWERINFO", 1),
            Do(1, Wait),
            Deliver("Heartbeat", 3),
            Do(1, Crash),
            Do(2, Follow(1)),
            Settle(&[1, 2]),
            Do(2, TimeOut),
            Do(3, Follow(2)),
            Settle(&[2, 3]),
            Do(2, Y),
            Settle(&[2, 3]),
        ],
        moves: vec![Moves(1, &[1, 2], vec![Read { applied: 0 }])],
        lost: ELECTION,
        reaches: &["FOLLOWERINFO", "HeartbeatAck", "read after write"],
        ..Scenario::default()
    }
    .search::<Zab>();
}

/// The election is the engine's own here. n1 is gone, and only n2 has x.
#[test]
fn real_election() {
    Scenario {
        start: first_leader([Do(1, X), Deliver("PROPOSAL", 2), Deliver("ACK", 1), LoseMessages]),
        moves: vec![Moves(2, &[2, 3], vec![TimeOut]), Moves(3, &[2, 3], vec![Wait])],
        lost: &["Close", "Heartbeat", "PING"],
        reaches: &["LOOKING", "second leader", "entries of two terms committed"],
        ..Scenario::default()
    }
    .search::<Zab>();
}

/// n2 becomes the leader, both others may join it, and any one node may crash at any moment.
#[test]
#[ignore = "slow without optimisation"]
fn any_crash_during_a_change_of_leader() {
    for victim in [&[1], &[2], &[3]] {
        Scenario {
            start: first_leader([]),
            moves: vec![
                Moves(1, &[1], vec![X]),
                Moves(1, &[2], vec![TimeOut]),
                Moves(1, &[1], vec![Follow(2)]),
                Moves(1, &[3], vec![Follow(2)]),
                Moves(1, &[2], vec![Y]),
                Moves(1, victim, vec![Crash]),
            ],
            slow_disks: victim,
            lost: ELECTION,
            reaches: &[
                "second leader",
                "both values acknowledged",
                "proposal lost",
                "crash loses write",
                "TRUNC",
            ],
            ..Scenario::default()
        }
        .search::<Zab>();
    }
}

#[test]
#[ignore = "slow without optimisation"]
fn any_two_elections() {
    Scenario {
        start: first_leader([]),
        moves: vec![
            Moves(1, &[1], vec![X]),
            Moves(1, ALL, vec![TimeOut]),
            Moves(2, ALL, vec![Follow(1), Follow(2), Follow(3)]),
            Moves(1, &[2, 3], vec![Y]),
        ],
        lost: ELECTION,
        reaches: &["second leader", "both values acknowledged", "proposal lost", "TRUNC"],
        ..Scenario::default()
    }
    .search::<Zab>();
}

#[test]
fn duplicates() {
    Scenario {
        start: first_leader([]),
        moves: vec![
            Moves(1, &[1], vec![X]),
            Moves(1, &[2], vec![TimeOut]),
            Moves(1, &[1, 3], vec![Follow(2)]),
            Moves(1, &[2], vec![Y]),
        ],
        lost: ELECTION,
        duplicates: 1,
        reaches: &["second leader", "both values acknowledged"],
        ..Scenario::default()
    }
    .search::<Zab>();
}
