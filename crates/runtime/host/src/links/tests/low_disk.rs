//! Disks that are low on space, but not yet full.

use super::net::Net;
use crate::{disk::RECLAIM_INTERVAL_FULL, timers::Timer};
use base::Duration;

const LOW: u64 = 1 << 20;
const CAPACITY: u64 = 1 << 30;

/// Measures twice, so that the second round knows the reports of the peers.
fn set_available(net: &mut Net, available: [u64; 3]) {
    for _ in 0..2 {
        for (machine, bytes) in available.into_iter().enumerate() {
            net.host(machine).set_disk_capacity(net.now, CAPACITY);
            net.host(machine).set_disk_available(net.now, bytes);
        }
        net.run(Duration::from_secs(2));
    }
}

fn assert_alarms(net: &mut Net, expected: [bool; 3]) {
    for (machine, is_raised) in expected.into_iter().enumerate() {
        let host = net.host(machine);
        assert_eq!(host.gauges(net.now).disk_full, is_raised);
        assert_eq!(host.disk.must_urge_reclaim(), is_raised);
    }
    let (_, warnings) = net.ask(0, "GET", "/v1/warnings");
    assert_eq!(warnings.contains("disk-full"), expected[0], "{warnings}");
}

#[test]
fn filling_disk_warns_before_publishes_are_rejected() {
    let mut net = Net::new(3, crate::LOG_BYTES_MAX);
    net.run_until_ready();
    for (available, is_raised) in
        [([CAPACITY / 3; 3], true), ([LOW, CAPACITY, CAPACITY], true), ([CAPACITY / 2; 3], false)]
    {
        set_available(&mut net, available);
        assert_alarms(&mut net, [false; 3]);
        assert_eq!(net.host(0).gauges(net.now).disk_filling, is_raised);
        let (_, warnings) = net.ask(0, "GET", "/v1/warnings");
        assert_eq!(warnings.contains("disk-filling"), is_raised, "{warnings}");
    }
}

#[test]
fn low_quorum_warns_and_reclaims_until_it_has_space() {
    let mut net = Net::new(3, crate::LOG_BYTES_MAX);
    net.run_until_ready();
    set_available(&mut net, [LOW, CAPACITY, CAPACITY]);
    assert_alarms(&mut net, [false; 3]);
    let (status, body) = net.ask_with(0, "PUT", "/v1/configs/a", "1".to_owned());
    assert!(status < 300, "{body}");

    set_available(&mut net, [LOW, LOW, CAPACITY]);
    assert_alarms(&mut net, [true, true, false]);
    assert!(
        net.host(0).timers.is_due(Timer::Reclaim, net.now.instant.after(RECLAIM_INTERVAL_FULL))
    );
    for machine in 0..3 {
        assert_eq!(net.ask_with(machine, "PUT", "/v1/configs/a", "2".to_owned()).0, 507);
    }
    for uri in ["/v1/configs/a", "/v1/configs/a/history"] {
        let (status, body) = net.ask(0, "DELETE", uri);
        assert!(status < 300, "{uri}: {body}");
    }

    set_available(&mut net, [CAPACITY; 3]);
    assert_alarms(&mut net, [false; 3]);
    net.publish(0, "a", "3");
}
