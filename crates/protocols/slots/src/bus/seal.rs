//! A *sealed* bus has handed its store over to another owner of the slots. It has no connections
//! and changes nothing, also after a restart. To the other stores it looks like a process that has
//! stopped, so the protocol needs no rule for it.

use super::{Bus, Output};
use crate::NodesFile;
use base::Now;

impl Bus {
    /// Seals the bus. [`Output::Sealed`] follows when that is durable. The nodes file keeps `label`
    /// for the caller.
    pub fn seal(&mut self, now: Now, label: u64) {
        self.begin(now);
        self.sealed = Some(label);
        self.restart_links();
        self.changed_durably();
        self.output(Output::Sealed);
        self.finish();
    }

    /// The label of the seal, if there is one.
    #[must_use]
    pub fn sealed(&self) -> Option<u64> {
        self.sealed
    }

    /// Starts a sealed bus anew, from `file` or else from its own view. [`Output::Reopened`]
    /// follows when that is durable.
    ///
    /// # Panics
    /// Like [`Self::new`].
    pub fn reopen(&mut self, now: Now, file: Option<NodesFile>) {
        let file = NodesFile { sealed: None, ..file.unwrap_or_else(|| self.nodes_file()) };
        *self = Self {
            next_link: self.next_link,
            slot_map_version: self.slot_map_version,
            outputs: core::mem::take(&mut self.outputs),
            is_reopened: true,
            ..Self::new(self.settings.clone(), Some(&file), now, self.rng.fork())
        };
        self.changed_durably();
        if self.members.me().is_voter() {
            self.begin_lease_wait();
        }
        self.output(Output::Reopened);
        self.follow_primary();
        self.finish();
    }
}
