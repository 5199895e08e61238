//! Checks that a pushed list is empty only if no instance is registered. This case has its own
//! checker, because an empty push is worse than a lost push: callers stop sending requests to the
//! service.

use super::{Findings, instances::InstanceHistory, seconds};

pub(crate) fn check(instances: &InstanceHistory) -> Findings {
    let mut findings = Findings::of("empty-push");
    for observed in instances.lists.iter().filter(|observed| observed.is_push) {
        if instances.registered_count(observed) > 0 {
            findings.counts.require_unless(instances.required_in(observed).next().is_none());
        }
        if !observed.list.addresses.is_empty() {
            continue;
        }
        let living: Vec<&str> =
            instances.required_in(observed).map(|instance| instance.address.as_str()).collect();
        if living.is_empty() {
            continue;
        }
        findings.violations.push(format!(
            "{}: {} is empty, but {living:?} are registered",
            seconds(observed.to),
            observed.description()
        ));
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::test_history::{
        TimedEvent, client_event, instance, pushed, registered, restart,
    };
    use crate::history::{ClientEvent, InstanceEnd};

    fn found(parts: &[Vec<TimedEvent>]) -> usize {
        check(&InstanceHistory::read(&parts.concat())).violations.len()
    }

    #[test]
    fn empty_push_with_living_instances_is_reported() {
        let empty = |s| vec![pushed(s, 1, &[])];
        let left = vec![
            client_event(5, ClientEvent::Leaving(instance())),
            client_event(5, ClientEvent::Ended(instance(), InstanceEnd::Deregistered)),
        ];
        assert_eq!(found(&[registered(1), left, empty(6)]), 0);
        assert_eq!(found(&[registered(1), empty(6)]), 1);
        assert_eq!(found(&[registered(1), restart(20, true), empty(22)]), 1, "after a kill");
        assert_eq!(found(&[registered(1), restart(20, false), empty(22)]), 0, "no snapshot");
        assert_eq!(found(&[registered(1), vec![pushed(6, 1, &["a:1"])]]), 0);
    }
}
