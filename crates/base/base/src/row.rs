//! Rows: changes of replicated state.

use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// A changed row of a plane's replicated state. Rows are stored in the state tables on disk and
/// sent in snapshots, and the plane restores itself from them at start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    /// Number of the table within its plane. On disk, a per-plane offset is added, so that the
    /// tables of different planes do not collide.
    pub table: u8,
    /// Key of the row. Rows are sorted by these bytes.
    pub key: Vec<u8>,
    /// The new value; `None` deletes the row.
    pub value: Option<Vec<u8>>,
}
