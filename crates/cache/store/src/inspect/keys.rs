//! Reads and changes single keys for operators.

use super::writes;
use crate::store::Store;
use edge::{CacheReply, KeyWrite, KeyWritten, MissingKey};
use keyspace::{Caller, ClientId, Database, Rights, Use, ValuePart, command};

/// Client id for commands of operators. No connection has this id.
const OPERATOR: ClientId = ClientId(0);

impl Store {
    /// Whether a client could select this database.
    fn has_database(&self, database: Database) -> bool {
        database == Database::FIRST || !self.state.cluster.is_sharded()
    }

    fn missing(&self, key: &[u8]) -> MissingKey {
        MissingKey { elsewhere: self.state.keyspace.databases_with(key) }
    }

    pub(super) fn list_keys(
        &mut self,
        database: Database,
        pattern: &[u8],
        (cursor, limit): (u64, usize),
        rights: &Rights,
    ) -> CacheReply {
        if !self.has_database(database) {
            return CacheReply::Keys(Vec::new(), None);
        }
        let keyspace = &mut self.state.keyspace;
        match keyspace.in_database(database, |it| it.list_keys(pattern, cursor, limit, rights)) {
            Ok((keys, next)) => CacheReply::Keys(keys, next),
            Err(_) => CacheReply::SlowPattern,
        }
    }

    pub(super) fn hot_keys(&self, limit: usize, rights: &Rights) -> CacheReply {
        let (_, mut keys) = self.state.keyspace.hot_keys(usize::MAX);
        keys.retain(|hot| rights.allow(&hot.key, Use::READ));
        let samples = keys.iter().map(|hot| hot.samples).sum();
        keys.truncate(limit);
        CacheReply::HotKeys(samples, keys)
    }

    pub(super) fn read_key(
        &mut self,
        database: Database,
        key: &[u8],
        part: ValuePart,
    ) -> CacheReply {
        let view = if self.has_database(database) {
            self.state.keyspace.in_database(database, |it| it.view_part(key, part))
        } else {
            None
        };
        CacheReply::Key(view.map(Box::new).ok_or_else(|| self.missing(key)))
    }

    /// Runs the command of a write. The error is that of the command, or says why it cannot run.
    pub(super) fn write_key(
        &mut self,
        database: Database,
        key: &[u8],
        write: &KeyWrite,
    ) -> Result<KeyWritten, String> {
        if !self.has_database(database) {
            return Err("a sharded cache has only database 0".to_owned());
        }
        self.check_operator_write()?;
        if self.state.cluster.paused_slots().is_some_and(|it| it.contains(keyspace::slot(key))) {
            return Err("the slot is moving to another shard".to_owned());
        }
        let args = write.command(key);
        let args = args.borrow();
        let command = command::find(&args[0]).expect("a command of Redis");
        let keyspace = &mut self.state.keyspace;
        let existed = keyspace.in_database(database, |it| it.contains(key));
        let at = keyspace.locate(key);
        let caller = Caller { database, ..Caller::new(OPERATOR, Rights::all()) };
        let mut output = Vec::new();
        let before = writes(keyspace);
        keyspace.run(command, args, at, &caller, &mut output);
        keyspace.serve_waiting();
        self.state.backups.client_writes += writes(keyspace) - before;
        self.deliver();
        match &output[..] {
            // Of these commands, only a conditional `SET` depends on the type of the key.
            reply if reply == b"$-1\r\n" || reply.starts_with(b"-WRONGTYPE") => {
                Ok(KeyWritten::Unmet)
            }
            [b'-', error @ ..] => Err(String::from_utf8_lossy(error).trim_end().to_owned()),
            b":0\r\n" if existed => Ok(KeyWritten::Unchanged),
            b":0\r\n" => Ok(KeyWritten::Missing(self.missing(key))),
            _ => Ok(KeyWritten::Changed),
        }
    }
}
