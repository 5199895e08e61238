//! Changes that overtake the notifications of earlier ones.

use super::scripts::key;
use crate::{Action, Config, Effect, Input, Output, Request, Settings};
use base::{ConnectionId, HybridTime, LogIndex, NodeId, Now, RequestId};
use proptest::{collection::vec, prelude::*};
use std::collections::BTreeSet;

const BUDGET: usize = 8;

fn ask(config: &mut Config, request: Request) -> Option<Output> {
    let from = ConnectionId { node: NodeId(1), boot: HybridTime(0), counter: 1 };
    config.step(Now::START, Input::Request { from, id: RequestId(1), request });
    config.poll()
}

/// Publishes one of two contents in turn, so a listener that misses a change finds its old md5
/// again.
fn change(config: &mut Config, index: u64) {
    let content = ["a", "b"][index as usize % 2].into();
    let (cas_md5, details, author) = Default::default();
    let request = Request::write(Action::publish(key("k"), content, cas_md5, details), author);
    let Some(Output::Propose { command, .. }) = ask(config, request) else { panic!("refused") };
    config.apply(LogIndex(index), command);
}

fn notified(config: &mut Config) -> Vec<u64> {
    let listener = |output| match output {
        Output::Effect(Effect::Notify { listener, .. }) => Some(listener),
        _ => None,
    };
    let all: Vec<u64> = std::iter::from_fn(|| config.poll()).filter_map(listener).collect();
    assert!(all.len() <= BUDGET);
    all
}

#[test]
fn overlapping_changes_spare_listeners_that_see_none_of_them() {
    let config = &mut Config::new(Settings { work_per_wake: BUDGET, ..Settings::default() });
    for listener in 0..70 {
        let (items, audience) = (vec![(key("k"), "".into())], crate::Audience::default());
        ask(config, Request::Listen { listener, items, audience, is_confirmed: true });
    }
    // As after gray versions for other clients.
    (0..20).for_each(|_| config.notify(&key("k")));
    assert!(notified(config).is_empty());
    assert_eq!(config.deadline(), None);
}

#[test]
fn confirmed_listeners_are_checked_in_portions() {
    let config = &mut Config::new(Settings::default());
    let many = (0..5_000).map(|n| (key(&format!("a{n}")), "".into())).collect();
    for (listener, items) in [(0, many), (1, vec![(key("k"), "".into())])] {
        let audience = crate::Audience::default();
        ask(config, Request::Listen { listener, items, audience, is_confirmed: false });
    }
    change(config, 1);

    config.step(Now::START, Input::Confirmed(Now::START.instant));
    assert!(notified(config).is_empty());
    assert!(config.deadline().is_some());
    config.step(Now::START, Input::Wake);
    assert_eq!(notified(config), [1]);
    assert_eq!(config.deadline(), None);
}

proptest! {
    #[test]
    fn each_listener_is_notified_once_after_the_last_change(count in 0..70_u64, wakes in vec(0..4_usize, 1..12)) {
        let config = &mut Config::new(Settings { work_per_wake: BUDGET, ..Settings::default() });
        for listener in 0..count {
            let (items, audience) = (vec![(key("k"), "".into())], crate::Audience::default());
            ask(config, Request::Listen { listener, items, audience, is_confirmed: true });
        }
        let (mut ever, mut latest) = (BTreeSet::new(), Vec::new());
        for (index, wakes) in (1..).zip(&wakes) {
            change(config, index);
            latest = notified(config);
            for _ in 0..*wakes {
                config.step(Now::START, Input::Wake);
                latest.extend(notified(config));
            }
            ever.extend(latest.clone());
        }
        let room = (1 + wakes.iter().sum::<usize>()) * BUDGET;
        prop_assert_eq!(ever.len(), room.min(count as usize), "none starves");
        while config.deadline().is_some() {
            config.step(Now::START, Input::Wake);
            latest.extend(notified(config));
        }
        latest.sort_unstable();
        prop_assert_eq!(latest, Vec::from_iter(0..count));
    }
}
