use super::*;
use crate::tests::{NAME, terms};
use base::{Instant, LogIndex};

const IDLE: Conditions = Conditions { is_busy: false, has_link_stopped: false, position: None };
const BUSY: Conditions = Conditions { is_busy: true, ..IDLE };

fn assign(state: &mut RoleState, role: Role, conditions: Conditions) -> Option<Transition> {
    state.assign(role);
    state.advance(conditions)
}

fn replica(port: u16, upstream: Upstream) -> Role {
    Role::Replica { host: "10.0.0.2".to_owned(), port, upstream }
}

#[test]
fn busy_store_takes_only_the_last_role_afterwards() {
    let mut state = RoleState::default();
    assert_eq!(assign(&mut state, replica(1, Upstream::Address), BUSY), None);
    assert_eq!(assign(&mut state, replica(2, Upstream::Address), BUSY), None);
    assert!(!state.is_replica());
    assert_eq!(state.advance(IDLE), Some(Transition::Change));
    assert_eq!(state.present, replica(2, Upstream::Address));
    assert_eq!(state.advance(IDLE), None);
}

#[test]
fn busy_primary_renews_and_loses_its_lease_at_once() {
    let mut state = RoleState::default();
    assign(&mut state, Role::Leading(terms()), IDLE);
    let renewed = Leading { lease_end: Instant::from_nanos(u64::MAX), ..terms() };
    assert_eq!(assign(&mut state, Role::Leading(renewed.clone()), BUSY), Some(Transition::Update));
    assert_eq!(state.terms(), Some(&renewed));
    for next in [Role::Waiting, Role::Leading(Leading { epoch: LogIndex(9), ..terms() })] {
        assert_eq!(assign(&mut state, next, BUSY), None);
        assert_eq!(state.terms(), None);
    }
}

#[test]
fn store_that_lost_keys_refuses_only_that_epoch() {
    let at = |offset| Some(Position { lineage: 1, epoch: LogIndex(1), offset });
    let elected = Role::Leading(Leading { start: at(100), ..terms() });
    for position in [None, at(99)] {
        let mut state = RoleState::default();
        assign(&mut state, elected.clone(), Conditions { position, ..IDLE });
        assert_eq!(assign(&mut state, elected.clone(), IDLE), None);
        assert!(state.has_refused() && state.is_replica());
        let next = Leading { epoch: LogIndex(9), start: position, ..terms() };
        assign(&mut state, Role::Leading(next), Conditions { position, ..IDLE });
        assert!(!state.has_refused() && state.terms().is_some());
    }
}

/// The node repeats its orders all the time, and each new link would delete the keys for a full sync.
#[test]
fn stopped_link_restarts_only_by_address() {
    let stopped = Conditions { has_link_stopped: true, ..IDLE };
    let by_node = Upstream::Store(NAME, LogIndex(1));
    for (upstream, expected) in
        [(Upstream::Address, Transition::Change), (by_node, Transition::Update)]
    {
        let mut state = RoleState::default();
        assign(&mut state, replica(1, upstream), IDLE);
        assert_eq!(assign(&mut state, replica(1, upstream), IDLE), Some(Transition::Update));
        assert_eq!(assign(&mut state, replica(1, upstream), stopped), Some(expected));
    }
}
