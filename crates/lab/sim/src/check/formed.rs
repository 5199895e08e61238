//! Checks that exactly one cluster forms, and that no node acknowledges a write before it has
//! joined the cluster.

use super::{Findings, History, seconds};
use crate::history::{ClientEvent, Event, Outcome};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) fn check(history: &History) -> Findings {
    let mut findings = Findings::of("formed");
    let mut clusters: BTreeMap<u64, usize> = BTreeMap::new();
    let mut members: BTreeSet<usize> = BTreeSet::new();
    let is_cluster = history.iter().any(|(_, event)| matches!(event, Event::StatusChanged { .. }));
    for (at, event) in history {
        match event {
            Event::StatusChanged { machine, status } => {
                let Some(cluster) = status.cluster else { continue };
                findings.counts.required += 1;
                members.insert(*machine);
                let count = clusters.len();
                clusters.entry(cluster).or_insert(*machine);
                if count == 1 && clusters.len() == 2 {
                    findings.violations.push(format!(
                        "{}: m{machine} is in a second cluster: {clusters:?}",
                        seconds(*at)
                    ));
                }
            }
            Event::Client {
                machine,
                event: ClientEvent::ConfigReplied { outcome: Outcome::Done, .. },
                ..
            } if is_cluster && !members.contains(machine) => {
                findings.violations.push(format!(
                    "{}: m{machine} acknowledged a write outside of a cluster",
                    seconds(*at)
                ));
            }
            _ => {}
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::test_history::{at, client_event, status_in_cluster};

    #[test]
    fn second_cluster_or_early_write_is_reported() {
        let status = |s, machine, cluster| (at(s), status_in_cluster(machine, cluster));
        let done =
            |s| client_event(s, ClientEvent::ConfigReplied { number: 1, outcome: Outcome::Done });
        let found = |history: &History| check(history).violations.len();
        assert_eq!(
            found(&[status(1, 0, None), status(2, 0, Some(5)), done(3), status(4, 1, Some(5))]),
            0
        );
        assert_eq!(found(&[status(1, 0, Some(5)), status(2, 1, Some(6))]), 1);
        assert_eq!(found(&[status(1, 0, None), done(2)]), 1);
    }
}
