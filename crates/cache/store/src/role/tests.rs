use super::*;
use crate::{
    replication::PrimaryAddress,
    tests::{NAME, first_epoch},
};
use base::{Instant, LogIndex};

const IDLE: Conditions =
    Conditions { is_busy: false, can_continue: false, now: Instant::START, position: None };
const BUSY: Conditions = Conditions { is_busy: true, ..IDLE };

fn assign(state: &mut RoleState, role: Assignment, conditions: Conditions) -> Option<Transition> {
    state.assign(role);
    state.advance(conditions)
}

fn replica(port: u16, upstream: Upstream) -> Assignment {
    Assignment::Replica(PrimaryAddress { host: "10.0.0.2".to_owned(), port, upstream })
}

#[test]
fn busy_store_takes_only_the_last_role_afterwards() {
    let mut state = RoleState::default();
    assert_eq!(assign(&mut state, replica(1, Upstream::Address), BUSY), None);
    assert_eq!(assign(&mut state, replica(2, Upstream::Address), BUSY), None);
    assert!(!state.is_replica());
    assert_eq!(state.advance(IDLE), Some(Transition::Change));
    assert_eq!(state.assigned(), replica(2, Upstream::Address));
    assert_eq!(state.advance(IDLE), None);
}

#[test]
fn busy_primary_renews_and_loses_its_lease_at_once() {
    let mut state = RoleState::default();
    assign(&mut state, Assignment::Leading(first_epoch()), IDLE);
    let renewed = Leading { lease_end: Instant::from_nanos(u64::MAX), ..first_epoch() };
    assert_eq!(
        assign(&mut state, Assignment::Leading(renewed.clone()), BUSY),
        Some(Transition::Update)
    );
    assert_eq!(state.leading(), Some(&renewed));
    for next in
        [Assignment::Waiting, Assignment::Leading(Leading { epoch: LogIndex(9), ..first_epoch() })]
    {
        assert_eq!(assign(&mut state, next, BUSY), None);
        assert_eq!(state.leading(), None);
    }
}

#[test]
fn store_that_lost_keys_refuses_only_that_epoch() {
    let at = |offset| Some(Position { lineage: 1, epoch: LogIndex(1), offset });
    let elected = Assignment::Leading(Leading { start: at(100), ..first_epoch() });
    for position in [None, at(99)] {
        let mut state = RoleState::default();
        assign(&mut state, elected.clone(), Conditions { position, ..IDLE });
        assert_eq!(assign(&mut state, elected.clone(), IDLE), None);
        assert!(state.has_refused() && state.is_replica());
        let next = Leading { epoch: LogIndex(9), start: position, ..first_epoch() };
        assign(&mut state, Assignment::Leading(next), Conditions { position, ..IDLE });
        assert!(!state.has_refused() && state.leading().is_some());
    }
}

/// The node repeats its orders all the time, and each new link would delete the keys for a full
/// sync.
#[test]
fn stopped_link_restarts_only_by_address() {
    let by_node = Upstream::Store(NAME, LogIndex(1));
    for (upstream, expected) in
        [(Upstream::Address, Transition::Change), (by_node, Transition::Update)]
    {
        let mut state = RoleState::default();
        assign(&mut state, replica(1, upstream), IDLE);
        assert_eq!(assign(&mut state, replica(1, upstream), IDLE), Some(Transition::Update));
        state.link_mut().expect("a replica").stop();
        assert_eq!(assign(&mut state, replica(1, upstream), IDLE), Some(expected));
    }
}

#[test]
fn acknowledged_position_survives_a_renewal_only() {
    let mut state = RoleState::default();
    assign(&mut state, Assignment::Leading(first_epoch()), IDLE);
    state.acknowledge(7);
    assign(&mut state, Assignment::Leading(first_epoch()), IDLE);
    assert_eq!(state.acknowledged().map(|it| it.offset), Some(7));
    assign(&mut state, Assignment::Waiting, BUSY);
    assert_eq!(state.acknowledged(), None);
}

#[test]
fn waiting_store_is_a_replica_without_a_link() {
    let mut state = RoleState::default();
    assign(&mut state, Assignment::Waiting, Conditions { can_continue: true, ..IDLE });
    assert!(state.is_stale() && state.can_continue() && state.link().is_none());
    assert_eq!(state.link_status().expect("a replica").primary, None);
}
