//! Order in which applications move from Nacos to Trine.
//!
//! An application on Trine sees the instances of all others, because those on Nacos are copied. An
//! application on Nacos does not see instances on Trine. So callers move before the services that
//! they call. Applications that call each other, directly or through others, move together.

use std::collections::{BTreeMap, BTreeSet};

/// Applications that must move together.
pub type Group = BTreeSet<String>;

/// Calls between applications: each caller with the applications that it calls.
pub type Calls = BTreeMap<String, BTreeSet<String>>;

/// Returns the steps of the move, in order. Groups of the same step can move in any order.
#[must_use]
pub fn steps(calls: &Calls) -> Vec<Vec<Group>> {
    let reached: BTreeMap<&String, BTreeSet<&String>> =
        calls.keys().map(|start| (start, reached_from(start, calls))).collect();
    let calls_back = |a: &String, b: &String| reached[a].contains(b) && reached[b].contains(a);
    let mut groups: Vec<Group> = Vec::new();
    for name in calls.keys() {
        let first = |group: &Group| group.first().is_some_and(|first| calls_back(first, name));
        match groups.iter_mut().find(|group| first(group)) {
            Some(group) => {
                group.insert(name.clone());
            }
            None => groups.push(Group::from([name.clone()])),
        }
    }
    let mut steps = Vec::new();
    while !groups.is_empty() {
        let is_called = |group: &Group| {
            let others = groups.iter().filter(|other| *other != group);
            let reaches = |caller| group.iter().any(|name| reached[caller].contains(name));
            others.flatten().any(reaches)
        };
        let (waiting, next): (Vec<Group>, Vec<Group>) =
            groups.iter().cloned().partition(|group| is_called(group));
        steps.push(next);
        groups = waiting;
    }
    steps
}

/// Applications that `start` calls, directly or through others.
fn reached_from<'a>(start: &String, calls: &'a Calls) -> BTreeSet<&'a String> {
    let (mut reached, mut open) = (BTreeSet::new(), vec![start]);
    while let Some(caller) = open.pop() {
        for called in calls.get(caller).into_iter().flatten() {
            if let Some((called, _)) = calls.get_key_value(called)
                && reached.insert(called)
            {
                open.push(called);
            }
        }
    }
    reached
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn calls(pairs: &[(&str, &[&str])]) -> Calls {
        let texts = |names: &[&str]| names.iter().map(ToString::to_string).collect();
        pairs.iter().map(|(caller, called)| (caller.to_string(), texts(called))).collect()
    }

    #[test]
    fn callers_move_first_and_mutual_callers_together() {
        let calls = calls(&[
            ("gateway", &["orders", "users"]),
            ("orders", &["stock"]),
            ("stock", &["orders", "mail"]),
            ("users", &["mail"]),
            ("mail", &[]),
            ("report", &["unknown"]),
        ]);
        let steps: Vec<Vec<String>> = steps(&calls)
            .iter()
            .map(|step| step.iter().map(|group| Vec::from_iter(group.clone()).join("+")).collect())
            .collect();
        let expected = [vec!["gateway", "report"], vec!["orders+stock", "users"], vec!["mail"]];
        assert_eq!(steps, expected);
    }

    proptest! {
        #[test]
        fn no_caller_moves_after_a_service_that_it_calls(
            pairs in prop::collection::btree_set((0..9_u8, 0..9_u8), 0..25)
        ) {
            let mut calls: Calls = (0..9).map(|n| (n.to_string(), BTreeSet::new())).collect();
            for (caller, called) in &pairs {
                calls.get_mut(&caller.to_string()).expect("added").insert(called.to_string());
            }
            let steps = steps(&calls);
            let at = |name: u8| {
                let has = |group: &Group| group.contains(&name.to_string());
                let step = steps.iter().position(|step| step.iter().any(has));
                let step = step.expect("every application moves");
                (step, steps[step].iter().position(has))
            };
            prop_assert_eq!(steps.iter().flatten().map(BTreeSet::len).sum::<usize>(), 9);
            for (caller, called) in pairs {
                prop_assert!(at(caller).0 < at(called).0 || at(caller) == at(called));
            }
        }
    }
}
