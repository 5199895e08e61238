//! Tests with a node that needs entries that the leader's log no longer contains.

use super::net::Net;
use crate::mutex::lock;
use base::Duration;
use std::sync::OnceLock;
use storage::SimDisk;

const AWAY: usize = 2;

const LOG_BYTES_MAX: usize = 1 << 20;
const CONFIGS: usize = 120;

/// Creates three nodes with a short log. The third node is stopped, and has missed more writes than
/// the log holds.
fn far_behind() -> (Net, usize) {
    static DISKS: OnceLock<Vec<SimDisk>> = OnceLock::new();
    let disks = DISKS.get_or_init(|| {
        let mut net = Net::new(3, LOG_BYTES_MAX);
        net.run_until_ready();
        net.crash(AWAY);
        let noise: String = (0..40_000u32).map(|i| char::from(b'a' + (i * i % 23) as u8)).collect();
        for n in 0..CONFIGS {
            net.publish(0, &format!("d{n}"), &format!("{n}-{noise}"));
        }
        (0..3).for_each(|machine| net.crash(machine));
        net.machines.into_iter().map(|machine| machine.disk).collect()
    });
    let mut net = Net::of_disks(disks.iter().map(SimDisk::copy).collect(), LOG_BYTES_MAX);
    (0..3).filter(|machine| *machine != AWAY).for_each(|machine| net.start(machine));
    net.run_until("two of three serve", |net| {
        net.host(0).lifecycle.is_ready() && net.host(1).lifecycle.is_ready()
    });
    (net, AWAY)
}

fn has_all(net: &mut Net, machine: usize) -> bool {
    (0..CONFIGS).all(|n| {
        net.config(machine, &format!("d{n}")).is_some_and(|c| c.starts_with(&format!("{n}-")))
    })
}

fn is_receiving(net: &Net, machine: usize) -> bool {
    lock(&net.host(machine).links.table).incoming.is_some()
}

#[test]
fn lagging_node_receives_snapshot_over_links() {
    let (mut net, away) = far_behind();
    net.start(away);
    net.run_until("a snapshot was sent", |net| net.snapshots_sent() > 0);
    net.run_until("it serves", |net| net.host(away).lifecycle.is_ready());
    assert!(has_all(&mut net, away));
    net.publish(away, "after", "it");
    assert_eq!(net.config(away, "after").as_deref(), Some("it"));
    // The installed snapshot is on disk.
    net.crash(away);
    net.start(away);
    net.run_until("it serves again", |net| net.host(away).lifecycle.is_ready());
    assert!(has_all(&mut net, away));
    assert_eq!(net.snapshots_sent(), 1);
}

#[test]
#[ignore = "slow without optimisation"]
fn interrupted_snapshot_transfer_restarts() {
    let (mut net, away) = far_behind();
    net.step_frames_max = 1;
    net.start(away);
    net.run_until("it is on its way", |net| is_receiving(net, away));
    net.run(Duration::from_millis(50));
    net.isolate(away);
    net.run(Duration::from_millis(500));
    net.heal();
    net.step_frames_max = usize::MAX;
    net.run_until("it serves", |net| net.host(away).lifecycle.is_ready());
    assert!(has_all(&mut net, away));
    let failed: u64 = (0..3).map(|m| net.host(m).counters.links.counts().snapshots_failed).sum();
    assert!(failed > 0);
}

#[test]
fn snapshot_receiver_recovers_from_crash() {
    for ms in testkit::thinned((0..300).step_by(50)) {
        let (mut net, away) = far_behind();
        net.step_frames_max = 1;
        net.start(away);
        net.run_until("it is on its way", |net| is_receiving(net, away));
        net.run(Duration::from_millis(ms));
        net.crash(away);
        net.start(away);
        net.run_until("it serves", |net| net.host(away).lifecycle.is_ready());
        assert!(has_all(&mut net, away), "crashed after {ms} ms");
    }
}
