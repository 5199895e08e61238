//! Checks that nodes with equal log index have equal state, and that all nodes list the same
//! instances at the end of the run.

use super::{Findings, History, seconds};
use crate::history::Event;
use base::Instant;
use std::collections::BTreeMap;

type Lists<'a> = BTreeMap<&'a str, Vec<&'a str>>;

pub(crate) fn check(history: &History) -> Findings {
    let mut findings = Findings::of("replicas");
    let mut states: BTreeMap<u64, (usize, u64)> = BTreeMap::new();
    let mut scans: BTreeMap<Instant, (usize, Lists<'_>)> = BTreeMap::new();
    for (at, event) in history {
        if let Event::Applied { machine, applied, hash } = event {
            findings.counts.required += usize::from(states.contains_key(applied));
            let (other, first) = *states.entry(*applied).or_insert((*machine, *hash));
            if first != *hash {
                findings.violations.push(format!(
                    "{}: m{machine} has another state than m{other} at log index {applied}",
                    seconds(*at)
                ));
            }
        }
        let Event::Scanned { machine, lists, .. } = event else { continue };
        let lists: Lists<'_> = lists
            .iter()
            .map(|list| {
                let addresses = list.addresses.iter().map(String::as_str).collect();
                (list.service.as_str(), addresses)
            })
            .collect();
        let (other, first) = scans.entry(*at).or_insert_with(|| (*machine, lists.clone()));
        for (service, shown) in &lists {
            let before = first.get(service).unwrap_or(shown);
            if before != shown {
                findings.violations.push(format!(
                    "{}: m{machine} lists {shown:?} for {service}, and m{other} lists {before:?}",
                    seconds(*at)
                ));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::test_history::{at, service_list};

    #[test]
    fn different_state_at_equal_index_is_reported() {
        let applied =
            |s, machine, applied, hash| (at(s), Event::Applied { machine, applied, hash });
        let found = |history: &History| check(history).violations.len();
        assert_eq!(found(&[applied(1, 0, 5, 9), applied(2, 1, 5, 9), applied(2, 1, 6, 8)]), 0);
        assert_eq!(found(&[applied(1, 0, 5, 9), applied(2, 1, 5, 8)]), 1);
    }

    #[test]
    fn different_lists_at_one_moment_are_reported() {
        let scan = |s, machine, addresses: &[&str]| {
            let lists = vec![service_list(1, addresses)];
            (at(s), Event::Scanned { machine, configs: BTreeMap::new(), lists })
        };
        let found = |history: &History| check(history).violations.len();
        assert_eq!(found(&[scan(5, 0, &["a:1"]), scan(5, 1, &["a:1"])]), 0);
        assert_eq!(found(&[scan(5, 0, &["a:1"]), scan(5, 1, &[])]), 1);
        assert_eq!(found(&[scan(5, 0, &["a:1"]), scan(6, 1, &[])]), 0, "at different moments");
    }
}
