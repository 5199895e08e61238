//! Assertions on the role of a store. Modules with private state assert their own invariants.

use crate::state::StoreState;

impl StoreState {
    /// See [`crate::StoreHost::check_invariants`].
    pub fn check_invariants(&self) {
        let is_replica = self.role.is_replica();
        assert_eq!(self.keyspace.is_replica, is_replica, "only a primary expires and evicts keys");
        assert_eq!(self.replication.link.is_some(), is_replica, "only a replica applies a stream");
        self.check_lease_invariants();
        self.check_move_invariants();
        self.check_switch_invariants();
    }
}
