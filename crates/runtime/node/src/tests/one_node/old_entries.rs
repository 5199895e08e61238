//! Entries and rows that this build would not write.

use super::OneNode;
use crate::{DataAge, Input, OfflineState};
use base::{LogIndex, ProposalId, Row};
use testkit::Subject;

// Entries from `tests/formats/log-entries.txt`.
const INITIALIZE_V5: &[u8] = &[6, 1, 2, 3, 1, 24, 1, 4, 1, 2, b't', b'5', 6];
const INITIALIZE_V6: &[u8] = &[7, 1, 2, 3, 1, 27, 1, 4, 1, 2, b't', b'5', 6];
const FINALIZE_V5: &[u8] = &[6, 1, 2, 3, 3, 10];
const FINALIZE_V6: &[u8] = &[7, 1, 2, 3, 3, 11];

/// An empty import of config history, as protocol 4 has written it.
const OLD_CONFIG_WRITE: &[u8] = &[2, 1, 2, 3, 0, 5, 0];

const REFUSAL: &str = "halt: the cluster is too old for a rolling upgrade";

fn rows_after(entries: &[&[u8]]) -> Vec<Row> {
    let mut state = OfflineState::default();
    state.finish_restore().expect("there are no rows");
    let rows = (1..).zip(entries).map(|(index, entry)| state.apply(LogIndex(index), entry));
    rows.flat_map(|rows| rows.expect("an entry")).collect()
}

#[test]
fn finalization_counts_only_in_a_checkpoint() {
    use DataAge::{Outdated, Supported, Uninitialized};
    for (entries, in_log, in_checkpoint) in [
        (&[][..], Uninitialized, Uninitialized),
        (&[INITIALIZE_V5], Outdated, Outdated),
        (&[INITIALIZE_V5, FINALIZE_V6], Outdated, Supported),
        (&[INITIALIZE_V6], Supported, Supported),
        (&[INITIALIZE_V6, FINALIZE_V5], Supported, Supported),
    ] {
        assert_eq!(DataAge::of_entries(entries.iter().map(|it| it.to_vec().into())), in_log);
        let mut rows = rows_after(entries);
        rows.retain(|row| DataAge::tables().contains(&row.table));
        assert_eq!(DataAge::of_rows(&rows), in_checkpoint);
    }
}

#[test]
fn rows_of_an_outdated_cluster_halt_the_node() {
    let mut one = OneNode::new();
    one.node.step(one.now, Input::restore(rows_after(&[INITIALIZE_V5])));
    one.node.step(one.now, Input::Restored);
    assert!(one.output().contains(REFUSAL));
}

#[test]
fn refused_entry_is_not_stored_as_applied() {
    for (entry, reason) in [
        (INITIALIZE_V5, REFUSAL),
        (OLD_CONFIG_WRITE, "halt: log entry: a config write is older"),
        (&[99], "halt: log entry of version 99"),
    ] {
        let mut one = OneNode::new();
        for step in ["start", "fsync", "fsync"] {
            one.run_step(&[step]);
        }
        let applied = one.tables.0;
        let data = entry.to_vec().into();
        one.node.step_consensus(consensus::Input::Propose { id: ProposalId(99), data });
        let output = one.output() + &one.run_step(&["fsync"]);
        assert!(output.contains(reason), "{output}");
        assert_eq!(one.tables.0, applied);
    }
}
