//! A replica that has lost its position still reports its files, which may be the last copy.

use super::{FIRST, Machine, Mode, SECOND, link, view};
use crate::{DiskSpace, Input, Membership, Persist, Setup, tests::host::directory};
use aof::RealDirectory;
use base::LogIndex;
use shards::{AssignedRole, DiskState, KeyState};
use std::sync::Arc;
use tempfile::TempDir;

/// Gives an order, which the replica answers with a report.
fn follow(replica: &mut Machine) {
    replica.order(view(Mode::Auto, FIRST), AssignedRole::Follow(FIRST, LogIndex(2)));
}

/// A replica whose files have the string `b`.
fn synced_replica(directory: &TempDir) -> Machine {
    let mut primary = Machine::member(Mode::Auto, FIRST);
    primary.query("set b 1");
    let directory = Arc::new(RealDirectory::new(directory.path()).unwrap());
    let cluster = Some((Membership::Shards(SECOND), Default::default()));
    let setup = Setup { cluster, files: Some((directory, Persist::Everysec)), ..Setup::default() };
    let mut replica = Machine::new(setup);
    follow(&mut replica);
    assert!(!replica.report.has_old_files);
    link(&mut primary, &mut replica);
    for _ in 0..3 {
        replica.run_disk();
    }
    follow(&mut replica);
    assert!(!replica.report.has_old_files);
    replica
}

#[test]
fn full_disk_does_not_hide_a_broken_full_sync() {
    let directory = directory();
    let mut replica = synced_replica(&directory);
    replica.step(Input::DiskSpace(DiskSpace { quota_bytes: 1, limit_bytes: 1 }));
    replica.step(Input::PrimaryClosed("reset".to_owned()));
    replica.idle(200);
    replica.step(Input::PrimaryOpened);
    let head = format!("{}+FULLRESYNC {} 0\r\n$100\r\n", "+OK\r\n".repeat(6), "a".repeat(40));
    replica.step(Input::FromPrimary(head.as_bytes()));
    replica.step(Input::PrimaryClosed("reset".to_owned()));
    follow(&mut replica);
    assert_eq!(replica.report.key_state, KeyState::Empty);
    assert_eq!(replica.report.disk, DiskState::Failed);
    assert!(replica.report.has_old_files);
}

#[test]
fn diverged_replica_still_has_its_files() {
    let directory = directory();
    let mut replica = synced_replica(&directory);
    replica.step(Input::FromPrimary(b"*3\r\n$5\r\nLPUSH\r\n$1\r\nb\r\n$1\r\nx\r\n"));
    follow(&mut replica);
    assert_eq!(replica.report.key_state, KeyState::Empty);
    assert!(replica.report.has_old_files);
}
