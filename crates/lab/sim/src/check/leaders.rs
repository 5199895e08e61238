//! Checks that a term has at most one leader, as seen by all nodes.

use super::{Findings, History, seconds};
use crate::history::Event;
use std::collections::BTreeMap;

pub(crate) fn check(history: &History) -> Findings {
    let mut findings = Findings::of("leaders");
    let mut leaders: BTreeMap<u64, u64> = BTreeMap::new();
    for (at, event) in history {
        let Event::StatusChanged { machine, status } = event else { continue };
        let Some(leader) = status.leader else { continue };
        findings.counts.required += 1;
        let first = *leaders.entry(status.term).or_insert(leader);
        if first != leader {
            findings.violations.push(format!(
                "{}: the leader of term {} is {leader} for m{machine}, and {first} for another machine",
                seconds(*at),
                status.term
            ));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::test_history::{at, status};

    #[test]
    fn second_leader_of_a_term_is_reported() {
        let leader_at = |s, machine, term, leader| (at(s), status(machine, term, Some(leader)));
        let found = |history: &History| check(history).violations.len();
        assert_eq!(
            found(&[leader_at(1, 0, 1, 7), leader_at(2, 1, 1, 7), leader_at(3, 1, 2, 8)]),
            0
        );
        assert_eq!(found(&[leader_at(1, 0, 1, 7), leader_at(2, 1, 1, 8)]), 1);
    }
}
