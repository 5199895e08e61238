//! Carries out role changes. No other code makes a store a primary or a replica.

use super::{Assignment, Conditions, Role, Transition};
use crate::{
    commands::run_internally, replication::Replication, session::Waits, state::StoreState,
};
use keyspace::{Database, Keyspace};
use shards::{Position, PromotionEvent};

impl StoreState {
    /// Assigns a role. The store takes it at once, unless it is busy.
    pub fn assign_role(&mut self, role: Assignment) {
        self.role.assign(role);
        self.advance_role();
    }

    /// Takes the pending role if that is possible now. Must be called when loading, a script or a
    /// transaction has ended.
    pub fn advance_role(&mut self) {
        if self.role.is_pending() {
            // The position must include the last commands.
            self.flush_log();
            let conditions = self.role_conditions();
            let fits_stream = self.replication.fits_stream(&self.role, &self.keyspace);
            if self.role.advance(conditions) == Some(Transition::Change) {
                self.enter_role(fits_stream, conditions.position);
            }
        }
        self.apply_role_to_shard();
    }

    /// Begins to wait for the node's orders, whatever the role was. A role that the node has
    /// already assigned stays pending.
    pub fn reset_role(&mut self) {
        self.flush_log();
        self.role.present = Role::new(Assignment::Waiting, self.role_conditions());
        self.enter_role(false, None);
    }

    /// Whether `REPLICAOF NO ONE` has ended an incomplete full sync, so that the store must restart
    /// from its files. They still have its former keys, which may be the last copy.
    pub fn must_return_to_files(&self) -> bool {
        self.replication.has_partial_keys(&self.keyspace)
            && self.persistence.has_files()
            && !self.role.is_replica()
            && !self.cluster.assigns_roles()
    }

    fn role_conditions(&self) -> Conditions {
        let Self { cluster, role, replication, keyspace, .. } = self;
        Conditions {
            is_busy: cluster.is_loading(&self.persistence, role) || self.scripts.is_in_atomic_run(),
            can_continue: replication.backlog().is_active()
                && replication.fits_stream(role, keyspace),
            now: self.now.instant,
            position: self.position(),
        }
    }

    /// The arguments describe the keys that a new primary inherits from its former role.
    fn enter_role(&mut self, fits_stream: bool, position: Option<Position>) {
        assert!(!self.scripts.is_in_atomic_run(), "the role changes only between commands");
        let returns_to_files = self.must_return_to_files();
        self.replication.client_writes.restart();
        let Self { cluster, role, replication, keyspace, persistence, clients, .. } = self;
        replication.close_links(clients);
        keyspace.is_replica = role.is_replica();
        if role.is_replica() {
            // A replica can complete neither `BLPOP` and its relatives nor `WAIT`.
            for client in clients.select(|session| session.waits == Some(Waits::Key)) {
                keyspace.end_waiting(client, true);
            }
            replication.expire_waits();
        } else {
            replication.take_over(fits_stream, keyspace);
            if replication.has_partial_keys(keyspace) && !returns_to_files {
                keyspace.reset();
                persistence.note_loading(None, keyspace);
            }
        }
        replication.update_recording(role, persistence, keyspace);
        let Some(leading) = role.leading() else { return };
        if let Some(offset) = replication.begin_epoch(leading, position) {
            cluster.record(PromotionEvent::Continued { epoch: leading.epoch, offset });
        } else {
            replication.update_recording(role, persistence, keyspace);
            discard_keys(keyspace, replication);
        }
    }
}

/// Deletes the keys of another shard. Their files may be the last copy, so the deletion is not
/// appended to them.
fn discard_keys(keyspace: &mut Keyspace, replication: &mut Replication) {
    if !keyspace.is_empty() {
        replication.detach_files();
        keyspace.remove_libraries(|_| true);
        run_internally(keyspace, Database::FIRST, &[b"flushall", b"async"]);
    }
}
