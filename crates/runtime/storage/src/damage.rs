//! Damage that a running node finds when it reads its tables.
//!
//! The node does not stop for it, because its log and its state in memory are intact. Damage often
//! shows while another node is being replaced, and the cluster then needs this node's vote to elect
//! a leader that can send the snapshot.

use crate::{Error, database::catch_panic, tables::FILE};
use std::sync::{Arc, OnceLock};

/// The first damage that was found in the tables since they were opened. All clones share it.
#[derive(Clone, Debug, Default)]
pub struct Damage(Arc<OnceLock<Error>>);

impl Damage {
    /// Checks that no read has found damage.
    ///
    /// # Errors
    /// [`Error::Damaged`].
    pub fn check(&self) -> Result<(), Error> {
        self.0.get().cloned().map_or(Ok(()), Err)
    }

    /// Runs a read of the tables, and records the damage that it finds.
    pub(crate) fn watch<T>(&self, read: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
        catch_panic(FILE, read).map_err(|error| match error {
            Error::Corrupt { where_, .. } => {
                self.0.get_or_init(|| Error::Damaged { where_ }).clone()
            }
            other => other,
        })
    }
}
