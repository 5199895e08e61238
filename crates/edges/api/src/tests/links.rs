//! Links that are open, but carry nothing.

use super::{fake, scripts::status};
use api_types::Cluster;
use base::NodeId;
use membership::State;

/// The members as n1 sees them, while n2 is in `state` and receives nothing from `silent`.
fn links(state: State, silent: u64) -> Vec<String> {
    let mut view = fake::three_nodes();
    for member in &mut view.members {
        member.state = State::Alive;
        member.is_linked = true;
    }
    view.members[1].state = state;
    view.members[1].unreachable = vec![NodeId(silent)];
    let members = Cluster::of(Some(&view)).with_lags(&status()).members.into_iter();
    members
        .map(|it| format!("{} {:?} {:?}", it.linked, it.broken_links, it.round_trip_us))
        .collect()
}

#[test]
fn silent_link_between_others_is_shown_at_both_ends() {
    let expected = ["true [] None", r#"true ["n3"] Some(420)"#, r#"true ["n2"] None"#];
    assert_eq!(links(State::Alive, 3), expected);
}

#[test]
fn own_silent_link_is_down_and_has_no_round_trip() {
    let expected = [r#"true ["n2"] None"#, r#"false ["n1"] None"#, "true [] None"];
    assert_eq!(links(State::Alive, 1), expected);
}

#[test]
fn last_report_of_a_dead_node_breaks_no_link() {
    assert_eq!(links(State::Down, 3), ["true [] None", "true [] Some(420)", "true [] None"]);
}
