//! Carries out role changes. No other code makes a store a primary or a replica.

use super::{Conditions, Role, Transition};
use crate::{replication::Upstream, state::StoreState};

impl StoreState {
    /// Assigns a role. The store takes it at once, unless it is busy.
    pub fn assign_role(&mut self, role: Role) {
        self.role.assign(role);
        self.advance_role();
    }

    /// Takes the pending role if that is possible now. Must be called when loading, a script or a transaction has ended.
    pub fn advance_role(&mut self) {
        if self.role.is_pending() {
            // The position must include the last commands.
            self.flush_log();
            match self.role.advance(self.role_conditions()) {
                Some(Transition::Update) => self.update_primary_address(),
                Some(Transition::Change) => self.enter_role(),
                None => {}
            }
        }
        self.follow_terms();
    }

    /// Begins to wait for the node's orders, whatever the role was. A role that the node has already assigned stays pending.
    pub fn reset_role(&mut self) {
        self.flush_log();
        self.role.present = Role::Waiting;
        self.enter_role();
    }

    fn role_conditions(&self) -> Conditions {
        let is_loading = match self.shard() {
            Some(shard) => !shard.is_loaded(),
            // A replica must be able to leave a primary whose keys never arrive.
            None => self.persistence.loading().is_some() && !self.role.is_replica(),
        };
        Conditions {
            is_busy: is_loading || self.scripts.is_in_atomic_run(),
            has_link_stopped: self.replication.link.as_ref().is_some_and(|it| it.has_stopped()),
            position: self.position(),
        }
    }

    fn update_primary_address(&mut self) {
        if let Role::Replica { host, port, .. } = &self.role.present {
            let link = self.replication.link.as_mut().expect("a replica has a link");
            link.host.clone_from(host);
            link.port = *port;
        }
    }

    fn enter_role(&mut self) {
        assert!(!self.scripts.is_in_atomic_run(), "the role changes only between commands");
        self.close_replication_links();
        self.keyspace.is_replica = self.role.is_replica();
        match self.role.present.clone() {
            Role::Primary => self.take_over_stream(),
            Role::Leading(terms) => self.begin_epoch(&terms),
            Role::Replica { host, port, upstream } => self.follow_stream(host, port, upstream),
            Role::Waiting => self.follow_stream(String::new(), 0, Upstream::None),
        }
    }
}
