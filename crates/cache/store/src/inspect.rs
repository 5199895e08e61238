//! Answers the requests of operators, such as listing keys. These requests run between the commands
//! of Redis clients.

mod backup;
mod keys;
mod stores;

pub(crate) use backup::{Backups, writes};

use crate::{state::StoreState, store::Store};
use edge::{CacheReply, CacheRequest};
use keyspace::command;

impl Store {
    /// Answers a request. The caller has checked the rights.
    pub fn answer(&mut self, request: CacheRequest) -> CacheReply {
        let uses_keys = matches!(request, CacheRequest::Key { .. } | CacheRequest::Write { .. });
        // Refuses to read or write a key in two cases:
        // - A script is running. The request's changes would be recorded as part of the script's
        //   transaction.
        // - The store is loading. The request could delete an expired key that later commands in
        //   the append-only file still use.
        if uses_keys && (self.is_running_script() || self.state.keyspace.is_loading) {
            return CacheReply::Unavailable;
        }
        let StoreState { cluster, role, pauses, keyspace, now, .. } = &mut self.state;
        if let Some(redirect) = stores::redirect(&request, cluster, keyspace, now.instant) {
            return CacheReply::Redirect(redirect);
        }
        if cluster.rejects_operator_read(&request, role, pauses, keyspace, now.instant) {
            return CacheReply::Unavailable;
        }
        match request {
            // A store cannot restart itself.
            CacheRequest::Restart { .. } => CacheReply::Unavailable,
            CacheRequest::Status => CacheReply::Status(Box::new(self.store_state())),
            CacheRequest::Keys { database, pattern, cursor, limit, rights, store: _ } => {
                self.list_keys(database, &pattern, (cursor, limit), &rights)
            }
            CacheRequest::Memory { prefix, cursor, limit, rights, store: _ } => {
                CacheReply::Memory(keyspace.memory_usage(&prefix, cursor, limit, &rights))
            }
            CacheRequest::Key { database, key, part } => self.read_key(database, &key, part),
            CacheRequest::Write { database, key, write } => {
                CacheReply::Write(self.write_key(database, &key, &write))
            }
            CacheRequest::Export { request, .. } => CacheReply::Export(self.export_keys(request)),
            CacheRequest::Import { piece, .. } => CacheReply::Import(self.import_keys(&piece)),
            CacheRequest::HotKeys { limit, rights } => self.hot_keys(limit, &rights),
            CacheRequest::Slots { limit } => {
                let largest = keyspace.largest_slots(limit);
                CacheReply::Slots(Box::new(self.store_state()), largest)
            }
            CacheRequest::Explain(subject) => CacheReply::Slot(Box::new(self.slot_state(&subject))),
        }
    }

    /// Checks whether the store accepts writes at all.
    fn check_operator_write(&self) -> Result<(), String> {
        let command = command::find(b"set").expect("a command of Redis");
        self.state.check_state(command, true).map_err(|error| error.to_string())?;
        if self.state.pauses.holds_writes() {
            return Err("writes are paused by `CLIENT PAUSE`, `MIGRATE` or a failover".to_owned());
        }
        if self.state.role.lacks_replica() {
            return Err("writes wait for a replica, and none is in sync".to_owned());
        }
        if !self.may_acknowledge(self.state.now.instant) {
            return Err("the store has no write lease: most voters have not answered it".to_owned());
        }
        Ok(())
    }
}
