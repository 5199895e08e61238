//! Entries and rows that this build would not write.

use super::OneNode;
use crate::{DataAge, Input, OfflineState};
use base::{LogIndex, Row};

// Entries from `tests/formats/log-entries.txt`.
const INITIALIZE: &[u8] = &[2, 1, 2, 3, 1, 0, 1, 4, 1, 2, b't', b'5', 6];
const INITIALIZE_V5: &[u8] = &[6, 1, 2, 3, 1, 24, 1, 4, 1, 2, b't', b'5', 6];
const FINALIZE_V5: &[u8] = &[6, 1, 2, 3, 3, 10];

const REFUSAL: &str = "halt: the cluster has not finalized its upgrade";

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
        (&[INITIALIZE], Outdated, Outdated),
        (&[INITIALIZE, FINALIZE_V5], Outdated, Supported),
        (&[INITIALIZE_V5], Supported, Supported),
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
    one.node.step(one.now, Input::restore(rows_after(&[INITIALIZE])));
    one.node.step(one.now, Input::Restored);
    assert!(one.output().contains(REFUSAL));
}
