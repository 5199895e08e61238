//! Checks that every list and every push contains all instances whose clients are connected.

use super::{Findings, instances::InstanceHistory, seconds};

pub(crate) fn check(instances: &InstanceHistory) -> Findings {
    let mut findings = Findings::of("living");
    for observed in &instances.lists {
        let required: Vec<_> = instances.required_in(observed).collect();
        findings.counts.required += required.len();
        findings.counts.excused +=
            instances.registered_count(observed).saturating_sub(required.len());
        for instance in required {
            if !observed.list.addresses.contains(&instance.address) {
                findings.violations.push(format!(
                    "{}: {} does not contain {}, which is registered",
                    seconds(observed.to),
                    observed.description(),
                    instance.address
                ));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::test_history::{
        TimedEvent, at, client_event, instance, listed, registered, restart, service_list,
    };
    use crate::history::{ClientEvent, Event};

    fn found(parts: &[Vec<TimedEvent>]) -> usize {
        check(&InstanceHistory::read(&parts.concat())).violations.len()
    }

    #[test]
    fn living_instance_missing_from_a_list_is_reported() {
        let empty = |s| vec![listed(s, &[])];
        assert_eq!(found(&[registered(1), vec![listed(2, &["a:1"])]]), 0);
        assert_eq!(found(&[registered(1), empty(2)]), 1);
        assert_eq!(found(&[registered(1), restart(20, true), empty(22)]), 1);
        // The instance may be missing if its registration was too recent for the warm-start
        // snapshot, or if a power loss destroyed the snapshot.
        assert_eq!(found(&[registered(15), restart(20, true), empty(22)]), 0);
        assert_eq!(found(&[registered(1), restart(20, false), empty(22)]), 0);
        assert_eq!(found(&[registered(1), restart(20, false), registered(23), empty(24)]), 1);
    }

    /// The damage affects only the next start, because the started host writes a new snapshot.
    #[test]
    fn damaged_snapshot_excuses_one_restart() {
        let damaged = |s| vec![(at(s), Event::WarmStartDamaged { machine: 0 })];
        let down = vec![(at(20), Event::Down { machine: 0, data_kept: true })];
        let ready = vec![(at(23), Event::Ready { machine: 0 })];
        let empty = |s| vec![listed(s, &[])];
        assert_eq!(found(&[registered(1), damaged(19), down.clone(), ready.clone(), empty(24)]), 0);
        assert_eq!(found(&[registered(1), down.clone(), damaged(21), ready.clone(), empty(24)]), 0);
        let again = [registered(25), restart(40, true), empty(42)].concat();
        assert_eq!(found(&[registered(1), down, damaged(21), ready, again]), 1);
    }

    #[test]
    fn scan_after_restart_is_checked() {
        let scan = Event::Scanned {
            machine: 0,
            configs: Default::default(),
            lists: vec![service_list(1, &[])],
        };
        assert_eq!(found(&[registered(1), restart(20, true), vec![(at(21), scan)]]), 1);
    }

    #[test]
    fn instance_may_expire_if_client_moved_behind_a_cut() {
        let [from, to] = [0, 1].map(crate::world::Endpoint::Machine);
        let cut = || {
            vec![
                (at(2), Event::Up { machine: 1 }),
                (at(5), Event::LinkChanged { from, to, cut: true }),
            ]
        };
        let moved = || {
            [ClientEvent::RegisterSent(instance()), ClientEvent::Registered(instance())]
                .map(|event| (at(10), Event::Client { client: 0, machine: 1, event }))
                .to_vec()
        };
        let empty = |s| vec![listed(s, &[])];
        assert_eq!(found(&[registered(1), cut(), moved(), empty(181)]), 0);
        assert_eq!(found(&[registered(1), cut(), moved(), empty(160)]), 1);
        assert_eq!(found(&[registered(1), cut(), empty(21)]), 1);
        assert_eq!(found(&[registered(1), moved(), empty(21)]), 1);
    }

    #[test]
    fn leaving_instance_may_be_missing() {
        let leaving = vec![client_event(3, ClientEvent::Leaving(instance()))];
        assert_eq!(found(&[registered(1), leaving, vec![listed(4, &[])]]), 0);
    }
}
