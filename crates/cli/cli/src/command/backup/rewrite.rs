//! Turns the commands of a backup, which expect an empty store, into *changes* that replace keys in
//! a running one.
//!
//! A store runs each change in one turn. A large value grows under a temporary key of the same
//! slot, which is renamed at the end. So clients never see half a value, even if the restore is
//! interrupted.

use keyspace::{Arguments, Library, LogError, OwnedArguments, read_command, slot, write_command};
use std::{collections::BTreeMap, mem, sync::Arc};

/// A change ends with the command that exceeds this size.
pub(super) const CHANGE_BYTES: usize = 128 << 10;
/// The temporary key of an interrupted restore expires after this time.
const TEMPORARY_MS: &[u8] = b"600000";

/// Commands for one key or function library.
pub(crate) struct Change {
    pub slot: u16,
    pub database: u8,
    /// Empty for a library.
    pub key: Vec<u8>,
    pub commands: Vec<u8>,
    pub outcome: Outcome,
}

/// What a change leaves in the store.
#[derive(Clone, Copy)]
pub(crate) enum Outcome {
    /// A part of a large value.
    Staged,
    /// A key without an expiry, or a library.
    Lasting,
    /// A key that expires at this Unix time, in milliseconds.
    Expiring(u64),
}

#[derive(Default)]
pub(crate) struct Rewriter {
    /// Random number in the names of temporary keys.
    id: u64,
    /// The beginning of a command.
    input: Vec<u8>,
    value: Option<Value>,
    database: u8,
    changes: Vec<Change>,
    /// The function libraries by name. Each section has those of its shard; if they differ, the
    /// later snapshot wins.
    pub libraries: BTreeMap<Arc<str>, Library>,
}

/// The key whose commands are being read.
#[derive(Default)]
struct Value {
    key: Vec<u8>,
    database: u8,
    is_hash: bool,
    /// Commands that are in no change yet, and their size.
    commands: Vec<OwnedArguments>,
    bytes: usize,
    expires_at: Option<u64>,
    temporary: Option<Vec<u8>>,
}

fn write(commands: &mut Vec<u8>, args: &[&[u8]]) {
    write_command(commands, args.iter().copied());
}

fn key_position(args: Arguments<'_>) -> usize {
    if &args[0] == b"XGROUP" { 2 } else { 1 }
}

impl Rewriter {
    pub(crate) fn new(id: u64) -> Self {
        Self { id, ..Self::default() }
    }

    /// Reads the next bytes of a section, and returns the changes that are complete.
    pub(crate) fn push(&mut self, bytes: &[u8]) -> Result<Vec<Change>, LogError> {
        let (mut input, mut spans, mut done) = (mem::take(&mut self.input), Vec::new(), 0);
        input.extend_from_slice(bytes);
        while let Some((args, length)) = read_command(&input[done..], &mut spans)? {
            self.accept(args, length).ok_or(LogError::Malformed)?;
            done += length;
        }
        input.drain(..done);
        self.input = input;
        Ok(mem::take(&mut self.changes))
    }

    /// Ends a section, and returns the change for its last key.
    pub(crate) fn finish(&mut self) -> Result<Vec<Change>, LogError> {
        if !self.input.is_empty() {
            return Err(LogError::Malformed);
        }
        self.select(0);
        Ok(mem::take(&mut self.changes))
    }

    fn select(&mut self, database: u8) {
        self.changes.extend(self.value.take().map(Value::finish));
        self.database = database;
    }

    fn accept(&mut self, args: Arguments<'_>, length: usize) -> Option<()> {
        if &args[0] == b"SELECT" {
            self.select(str::from_utf8(args.get(1)?).ok()?.parse().ok()?);
            return Some(());
        }
        if &args[0] == b"FUNCTION" {
            let library = Library::parse(args.get(3)?).ok()?;
            self.libraries.insert(library.name().clone(), library);
            return Some(());
        }
        let key = args.get(key_position(args))?;
        self.changes.extend(self.value.take_if(|value| value.key != key).map(Value::finish));
        let is_hash = &args[0] == b"HSET";
        let value = self.value.get_or_insert_with(|| Value {
            key: key.to_vec(),
            database: self.database,
            is_hash,
            ..Value::default()
        });
        if &args[0] == b"PEXPIREAT" {
            value.expires_at = Some(str::from_utf8(args.get(2)?).ok()?.parse().ok()?);
            return Some(());
        }
        if value.bytes >= CHANGE_BYTES {
            self.changes.push(value.stage(self.id));
        }
        value.commands.push(args.into());
        value.bytes += length;
        Some(())
    }
}

impl Value {
    /// Each change begins and ends in database 0, so that any changes can form a batch.
    fn change(&self, key: Vec<u8>, mut body: Vec<u8>, outcome: Outcome) -> Change {
        let (slot, database) = (slot(&key), self.database);
        if database == 0 {
            return Change { slot, database, key, commands: body, outcome };
        }
        let mut commands = Vec::new();
        write(&mut commands, &[b"SELECT", database.to_string().as_bytes()]);
        commands.append(&mut body);
        write(&mut commands, &[b"SELECT", b"0"]);
        Change { slot, database, key, commands, outcome }
    }

    /// Writes the waiting commands, for another key.
    fn drain(&mut self, key: &[u8], commands: &mut Vec<u8>) {
        for command in self.commands.drain(..) {
            let args = command.borrow();
            let at = key_position(args);
            write_command(
                commands,
                args.iter_from(0).take(at).chain([key]).chain(args.iter_from(at + 1)),
            );
        }
        self.bytes = 0;
    }

    /// Adds the waiting commands to the temporary key.
    fn stage(&mut self, id: u64) -> Change {
        let (slot, mut commands) = (slot(&self.key), Vec::new());
        let name = if let Some(name) = self.temporary.take() {
            // Fails if the key was evicted, which would otherwise leave half a value.
            write(&mut commands, &[b"RENAME", &name, &name]);
            name
        } else {
            let mut names =
                (0_u32..).map(|tag| format!("trine-restore:{id:x}:{{{tag}}}").into_bytes());
            let name =
                names.find(|name| keyspace::slot(name) == slot).expect("every slot has a tag");
            write(&mut commands, &[b"DEL", &name]);
            if self.is_hash {
                // Keeps the key alive if all its other fields expire.
                write(&mut commands, &[b"HSET", &name, &name, b""]);
            }
            name
        };
        self.drain(&name, &mut commands);
        write(&mut commands, &[b"PEXPIRE", &name, TEMPORARY_MS]);
        self.temporary = Some(name);
        self.change(self.key.clone(), commands, Outcome::Staged)
    }

    fn finish(mut self) -> Change {
        let (key, mut commands) = (mem::take(&mut self.key), Vec::new());
        let temporary = self.temporary.take();
        if let Some(name) = &temporary {
            write(&mut commands, &[b"RENAME", name, &key]);
            write(&mut commands, &[b"PERSIST", &key]);
        } else if self.commands.first().is_none_or(|first| &first.borrow()[0] != b"SET") {
            write(&mut commands, &[b"DEL", &key]);
        }
        self.drain(&key, &mut commands);
        if let Some(name) = temporary.filter(|_| self.is_hash) {
            write(&mut commands, &[b"HDEL", &key, &name]);
        }
        if let Some(time) = &self.expires_at {
            write(&mut commands, &[b"PEXPIREAT", &key, time.to_string().as_bytes()]);
        }
        self.change(key, commands, self.expires_at.map_or(Outcome::Lasting, Outcome::Expiring))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{Now, Rng};
    use keyspace::{Keyspace, LogReader};

    /// The changes for a list that takes three of them.
    fn long_list() -> Vec<Change> {
        let (mut commands, mut rewriter) = (Vec::new(), Rewriter::new(7));
        (0..3).for_each(|_| write(&mut commands, &[b"RPUSH", b"k", &vec![b'x'; CHANGE_BYTES]]));
        let mut changes: Vec<_> =
            commands.chunks(1000).flat_map(|it| rewriter.push(it).unwrap()).collect();
        changes.extend(rewriter.finish().unwrap());
        changes
    }

    #[test]
    fn large_value_replaces_its_key_in_the_last_change() {
        let mut keyspace = Keyspace::new(Now::START, Rng::from_seed([1; 32]));
        let mut old = Vec::new();
        write(&mut old, &[b"SET", b"k", b"old"]);
        LogReader::default().apply(&mut keyspace, &old).unwrap();
        let states = long_list().into_iter().map(|change| {
            LogReader::default().apply(&mut keyspace, &change.commands).unwrap();
            let view = keyspace.view_key(b"k", 0).unwrap();
            (view.kind, view.len, keyspace.len(), keyspace.expiring())
        });
        assert_eq!(
            states.collect::<Vec<_>>(),
            [("string", 3, 2, 1), ("string", 3, 2, 1), ("list", 3, 1, 0)]
        );
    }

    #[test]
    fn keys_return_to_their_databases() {
        let [mut source, mut target] =
            [1, 2].map(|it| Keyspace::new(Now::START, Rng::from_seed([it; 32])));
        let (mut log, mut rewriter) = (Vec::new(), Rewriter::new(7));
        for (database, key) in [(b"0", b"k"), (b"3", b"k"), (b"9", b"k"), (b"9", b"l")] {
            write(&mut log, &[b"SELECT", database]);
            write(&mut log, &[b"RPUSH", key, database]);
        }
        LogReader::default().apply(&mut source, &log).unwrap();
        let backup = source.copy_slots(&(0..keyspace::SLOTS as u16).collect());
        let mut changes: Vec<_> = backup.flat_map(|part| rewriter.push(&part).unwrap()).collect();
        changes.extend(rewriter.finish().unwrap());
        let batch: Vec<u8> = changes.into_iter().rev().flat_map(|it| it.commands).collect();
        LogReader::default().apply(&mut target, &batch).unwrap();
        assert!(target.len() == 4 && target.database_sizes().eq(source.database_sizes()));
    }

    #[test]
    fn change_fails_if_the_temporary_key_is_gone() {
        let mut keyspace = Keyspace::new(Now::START, Rng::from_seed([1; 32]));
        for change in &long_list()[1..] {
            assert!(LogReader::default().apply(&mut keyspace, &change.commands).is_err());
        }
        assert!(keyspace.is_empty());
    }
}
