//! Keeps moves from undoing or missing a change of the function libraries.
//!
//! As in Redis Cluster, each shard has its own libraries, and clients send a change to every shard
//! that has slots. A move never merges two sets, because it cannot tell which one is newer. Only a
//! shard without slots takes the source's set, at the beginning of the pause. Changes that this
//! copy would overwrite or miss are rejected.

use crate::{
    cluster::{Redirect, shard::ShardMember},
    role::RoleState,
};
use keyspace::command::Command;

/// Whether a command loads or deletes libraries.
pub(in crate::cluster) fn changes_libraries(command: &Command) -> bool {
    command.is_write && command.name.starts_with("function|")
}

impl ShardMember {
    /// Checks that no move stands in the way of a change of the libraries.
    pub fn check_library_change(&self, role: &RoleState) -> Result<(), Redirect> {
        if self.has_copied_libraries() {
            Err(Redirect::LibrariesCopied)
        } else if self.moves.pause.is_some() {
            Err(Redirect::Moving)
        } else if self.awaits_libraries(role) {
            Err(Redirect::LibrariesAwaited)
        } else {
            Ok(())
        }
    }

    /// Whether this store has sent its libraries to a shard that is about to get its first slots.
    pub(super) fn has_copied_libraries(&self) -> bool {
        let Some(own) = self.moves.pause.as_ref().and_then(|_| self.led_shard()) else {
            return false;
        };
        let map = &self.topology.view.map;
        map.moves
            .of(own)
            .is_some_and(|(_, open)| open.from == own && map.shards[&open.to].slots.is_empty())
    }

    /// Whether this store leads a shard without slots, whose libraries the next move replaces.
    fn awaits_libraries(&self, role: &RoleState) -> bool {
        role.leading().and(self.shard()).is_some_and(|(_, shard)| shard.slots.is_empty())
    }
}
