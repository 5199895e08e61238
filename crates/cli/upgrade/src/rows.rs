//! Rows that nodes no longer read. Each names its version, whichever release has left it.

use base::Row;

/// The tables on disk have the number `16 * plane + table`.
const JOIN_TOKENS: u8 = 64;
const MEMBERSHIP_END: u8 = 80;
const SHARD_HEAD: u8 = 96;
const SHARDS: u8 = 97;
const SHARD_SWITCHES: u8 = 98;

/// Rewrites a row in the oldest format that the planes read. Later versions have only appended
/// fields, and a zero byte is the default of each.
pub(crate) fn translate(row: &mut Row) {
    let Some(value) = &mut row.value else { return };
    let (version, new_fields) = match (row.table, value.first()) {
        // `admits`: any number of nodes.
        (JOIN_TOKENS, Some(1)) => (2, 1),
        (JOIN_TOKENS..MEMBERSHIP_END, Some(1)) => (2, 0),
        // `losses`
        (SHARD_HEAD, Some(1)) => (4, 1),
        // `is_frozen`, `lost_nodes` and `is_linearizable`, one with each version.
        (SHARDS, Some(&found @ 1..=3)) => (4, 4 - found),
        (SHARD_HEAD | SHARD_SWITCHES, Some(1..=3)) => (4, 0),
        _ => return,
    };
    value[0] = version;
    value.resize(value.len() + usize::from(new_fields), 0);
}
