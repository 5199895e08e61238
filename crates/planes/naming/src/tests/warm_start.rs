//! When the warm-start snapshot is written, and restarts from one whose writing was interrupted.

use super::net::{Net, client, deregister, id, register, service, three};
use crate::{Input, Instance, Member, Presence, Settings, warm_start::stored_deletions};
use base::{Duration, HybridTime};

fn shown_after_restart(pieces: &[Vec<u8>]) -> String {
    let mut net = Net::new(1, &Settings::default());
    net.step(0, Input::WarmStart(pieces.to_vec()));
    net.wait(Duration::from_secs(1));
    net.shown(0).join(" ")
}

#[test]
fn crash_between_two_pieces_keeps_the_former_list() {
    let settings = Settings { work_per_wake: 2, ..Settings::default() };
    let mut net = Net::new(1, &settings);
    for number in 1..=7 {
        net.request(0, register(&client(number)));
    }
    net.wait(settings.warm_start_interval);
    let complete = net.snapshots[0].len();
    net.request(0, deregister(&client(7)));
    net.wait(settings.warm_start_interval);

    let pieces = &net.snapshots[0];
    assert!(pieces.len() >= complete + 3, "the change takes several pieces");
    for written in complete..pieces.len() {
        assert_eq!(shown_after_restart(&pieces[..written]), "1 2 3 4 5 6 7");
    }
    assert_eq!(shown_after_restart(pieces), "1 2 3 4 5 6");
}

#[test]
fn broken_snapshot_is_written_anew() {
    let settings = Settings { work_per_wake: 2, ..Settings::default() };
    let mut net = Net::new(1, &settings);
    for number in 1..=7 {
        net.request(0, register(&client(number)));
    }
    net.wait(settings.warm_start_interval);
    net.snapshots[0].clear();
    net.step(0, Input::WarmStartBroken);
    net.wait(settings.warm_start_interval);
    assert_eq!(shown_after_restart(&net.snapshots[0]), "1 2 3 4 5 6 7");
}

#[test]
fn crash_at_any_write_keeps_the_fallbacks() {
    for work_per_wake in [2, 100] {
        let settings = Settings { work_per_wake, ..Settings::default() };
        let mut net = Net::new(1, &settings);
        let connections: Vec<_> = (1..=7).map(|number| net.connect(service(), number)).collect();
        net.wait(settings.warm_start_interval);
        for connection in connections {
            net.step(0, Input::Closed(connection));
        }
        net.wait(settings.warm_start_interval * 2);

        // The first run has appended the fallbacks. The second writes a new snapshot with them.
        let mut restarted = Net::new(1, &settings);
        restarted.step(0, Input::WarmStart(net.snapshots[0].clone()));
        restarted.wait(settings.warm_start_interval * 2);

        for run in [net, restarted] {
            assert_eq!(run.nodes[0].lost_instances().count, 7);
            let pieces = &run.snapshots[0];
            for written in run.completed_pieces[0]..=pieces.len() {
                assert_eq!(shown_after_restart(&pieces[..written]), "1 2 3 4 5 6 7", "{written}");
            }
        }
    }
}

#[test]
fn deregistration_is_written_at_once_on_every_node() {
    let settings = Settings::default();
    let mut net = three();
    for number in 1..=2 {
        net.request(0, register(&client(number)));
    }
    net.wait(settings.warm_start_interval + Duration::from_secs(1));
    net.request(0, deregister(&client(2)));
    net.wait(Duration::from_millis(500));
    for pieces in &net.snapshots {
        assert_eq!(shown_after_restart(pieces), "1");
    }
}

fn at_port(port: u16) -> Instance {
    Instance { port, ..client(1) }
}

/// For five seconds, an instance joins and leaves a service of this size every 20 ms. Returns the
/// number of writes, and their size in bytes.
fn cost_of_deregistrations(instances: u16) -> (usize, usize) {
    let settings = Settings { work_per_wake: 1_000_000, ..Settings::default() };
    let mut net = Net::new(1, &settings);
    for port in 1..=instances {
        net.request(0, register(&at_port(port)));
    }
    let before = net.snapshots[0].len();
    for _ in 0..250 {
        net.request(0, register(&client(2)));
        net.request(0, deregister(&client(2)));
        net.wait(Duration::from_millis(20));
    }
    let pieces = &net.snapshots[0][before..];
    (pieces.len() / 2, pieces.iter().map(Vec::len).sum())
}

#[test]
fn deregistrations_cause_bounded_writes() {
    let (writes, _) = cost_of_deregistrations(1);
    assert!((45..=51).contains(&writes), "{writes}");
    let (_, bytes) = cost_of_deregistrations(1_000);
    assert!((400_000..650_000).contains(&bytes), "{bytes}");
}

/// A node whose only peer is silent.
fn cut_off_node() -> Net {
    let mut net = Net::new(1, &Settings::default());
    let silent = Member { generation: Some(HybridTime(1)), presence: Presence::Unreachable };
    net.step(0, Input::Members([(id(1), silent)].into()));
    net
}

/// The other side of the partition may have the instance.
#[test]
fn deregistration_of_unknown_instance_is_written_in_silence() {
    let mut net = cut_off_node();
    net.wait(Duration::from_secs(6));
    net.request(0, deregister(&client(1)));
    net.wait(Duration::from_millis(10));
    assert_eq!(stored_deletions(&net.snapshots[0]), 1);
}

#[test]
fn new_snapshot_is_complete_only_with_all_deletions() {
    let mut net = cut_off_node();
    for port in 1..=5_000 {
        net.request(0, deregister(&at_port(port)));
    }
    net.wait(Duration::from_secs(20));

    let mut restarted = Net::new(1, &Settings::default());
    restarted.step(0, Input::WarmStart(net.snapshots[0].clone()));
    restarted.wait(Duration::from_secs(20));
    let replacement = &restarted.snapshots[0][..restarted.completed_pieces[0]];
    assert_eq!(stored_deletions(replacement), 5_000);
}
