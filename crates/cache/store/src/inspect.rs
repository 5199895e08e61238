//! Answers the requests of operators, such as listing keys. These requests run between the commands
//! of Redis clients.

mod backup;
mod stores;

pub(crate) use backup::{Backups, writes};

use crate::{state::StoreState, store::Store};
use edge::{CacheKey, CacheReply, CacheRequest, HotCacheKey, KeyWritten};
use keyspace::{Caller, ClientId, OwnedArguments, Rights, command};

/// Client id for commands of operators. No connection has this id.
const OPERATOR: ClientId = ClientId(0);

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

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
            CacheRequest::Keys { pattern, cursor, limit, store: _ } => {
                match keyspace.list_keys(pattern.as_bytes(), cursor, limit) {
                    Ok((keys, next)) => CacheReply::Keys(keys, next),
                    Err(_) => CacheReply::SlowPattern,
                }
            }
            CacheRequest::Key { key, cursor } => {
                let view = keyspace.view_key(key.as_bytes(), cursor);
                CacheReply::Key(view.map(|view| {
                    CacheKey {
                        kind: view.kind,
                        ttl_ms: view.ttl_ms,
                        slot: keyspace::slot(key.as_bytes()),
                        len: view.len,
                        bytes: view.bytes,
                        value: view.value.as_deref().map(text),
                        elements: view
                            .elements
                            .iter()
                            .map(|(name, value)| (text(name), value.as_deref().map(text)))
                            .collect(),
                        next: view.next,
                    }
                }))
            }
            CacheRequest::Write { key, write } => {
                CacheReply::Write(self.run_for_operator(&write.command(&key)))
            }
            CacheRequest::Export { request, .. } => CacheReply::Export(self.export_keys(request)),
            CacheRequest::Import { piece, .. } => CacheReply::Import(self.import_keys(&piece)),
            CacheRequest::HotKeys { limit } => {
                let (samples, keys) = keyspace.hot_keys(limit);
                let keys = keys.into_iter().map(|hot| HotCacheKey {
                    key: text(&hot.key),
                    slot: keyspace::slot(&hot.key),
                    samples: hot.samples,
                });
                CacheReply::HotKeys(samples, keys.collect())
            }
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

    /// Runs a command on one key, whose reply is 0 if it changes nothing.
    fn run_for_operator(&mut self, args: &OwnedArguments) -> Result<KeyWritten, String> {
        let args = args.borrow();
        let Some(command) = command::find(&args[0]) else {
            return Err("there is no such command".to_owned());
        };
        self.check_operator_write()?;
        if self.state.cluster.paused_slots().is_some_and(|it| it.contains(keyspace::slot(&args[1])))
        {
            return Err("the slot is moving to another shard".to_owned());
        }
        let keyspace = &mut self.state.keyspace;
        let existed = keyspace.contains(&args[1]);
        let rights = Rights::all();
        let at = keyspace.locate(&args[1]);
        let caller = Caller::new(OPERATOR, rights);
        let mut output = Vec::new();
        let before = writes(keyspace);
        keyspace.run(command, args, at, &caller, &mut output);
        keyspace.serve_waiting();
        self.state.replication.client_writes.add(writes(keyspace) - before);
        self.deliver();
        match output.strip_prefix(b"-") {
            Some(error) => Err(text(error).trim_end().to_owned()),
            None if output != b":0\r\n" => Ok(KeyWritten::Changed),
            None if existed => Ok(KeyWritten::Unchanged),
            None => Ok(KeyWritten::Missing),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Facts;
    use base::{Now, Rng};

    #[test]
    fn pages_show_each_element_of_a_collection_once() {
        let mut store = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
        let client = store.connect("10.0.0.9:1", "10.0.0.1:6379");
        for n in 0..1000 {
            let commands =
                format!("hset h m{n} {n}\r\nrpush l m{n}\r\nsadd s m{n}\r\nzadd z {n}.5 m{n}\r\n");
            store.receive(client, commands.as_bytes());
        }
        store.receive(client, format!("rpush long {}\r\n", "x".repeat(999)).as_bytes());
        let mut read =
            |key: &str| {
                let mut all = Vec::new();
                let mut next = Some(0);
                while let Some(cursor) = next {
                    let reply = store.answer(CacheRequest::Key { key: key.into(), cursor });
                    let CacheReply::Key(Some(page)) = reply else { panic!("{reply:?}") };
                    assert!(page.elements.len() < 200, "{key}: {}", page.elements.len());
                    all.extend(page.elements.iter().map(|(name, value)| {
                        format!("{name} {}", value.as_deref().unwrap_or("-"))
                    }));
                    next = page.next;
                }
                all.sort_unstable();
                all
            };
        for (key, form) in [("h", "m# #"), ("l", "# m#"), ("s", "m# -"), ("z", "m# #.5")] {
            let mut expected = Vec::from_iter((0..1000).map(|n| form.replace('#', &n.to_string())));
            expected.sort_unstable();
            assert_eq!(read(key), expected);
        }
        assert_eq!(read("long"), [format!("0 {}…", "x".repeat(256))]);
    }

    /// `MIGRATE` copies a key and then deletes it, so a write in between would be lost. It
    /// therefore pauses all writes, including those of operators.
    #[test]
    fn operator_cannot_write_during_pause() {
        let mut clients = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
        let client = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
        let set = CacheRequest::Write {
            key: "a".into(),
            write: edge::KeyWrite::Set { value: "1".into(), ttl_ms: None },
        };
        clients.receive(client, b"client pause 1000 write\r\n");
        assert!(matches!(clients.answer(set.clone()), CacheReply::Write(Err(_))));
        clients.receive(client, b"client unpause\r\n");
        assert!(matches!(clients.answer(set), CacheReply::Write(Ok(_))));
    }
}
