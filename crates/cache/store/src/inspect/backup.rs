//! The part of a store in `trine backup` and `trine cache import`: it hands out snapshots of its
//! slots or keys, and runs batches of commands that restore keys.
//!
//! # Invariants
//!
//! * A snapshot has only slots that the store serves under a valid lease when it is taken. It stays
//!   valid if they move later.
//! * A batch runs only if the store serves all its keys. So the client can send a refused one
//!   elsewhere.

use crate::{
    IMPORT_LEASE, cluster::Cluster, role::RoleState, scripts::Scripts, state::StoreState,
    store::Store,
};
use base::{Duration, Instant};
use bytes::{Bytes, BytesMut};
use edge::{BatchPiece, BatchResult, ExportPart, ExportRequest, ExportScope, KeysRefusal};
use keyspace::{
    Arguments, ClientId, Database, Keyspace, Library, LogError, LogReader, SlotWriter, read_command,
};
use slots::SlotSet;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum size of a part. Encoding it takes about a millisecond, and it fits into a response
/// between nodes.
const PART_BYTES_MAX: usize = 256 << 10;
/// Maximum number of snapshots. Each keeps the old versions of the keys that clients change.
const EXPORTS_MAX: usize = 2;
/// Maximum size of a batch. It suffices for the largest element of a collection.
const BATCH_BYTES_MAX: usize = 1 << 30;
/// A snapshot or an incomplete batch is dropped if its client is silent for this long.
const IDLE_MAX: Duration = Duration::from_secs(30);
/// Commands of a batch whose only key is their first argument, or follows their subcommand.
const KEY_COMMANDS: [&str; 17] = [
    "RESTORE",
    "SET",
    "APPEND",
    "RPUSH",
    "SADD",
    "ZADD",
    "HSET",
    "HDEL",
    "PEXPIRE",
    "PEXPIREAT",
    "HPEXPIREAT",
    "PERSIST",
    "XADD",
    "XTRIM",
    "XSETID",
    "XCLAIM",
    "XGROUP",
];

/// The backups and restores that a store takes part in.
#[derive(Default)]
pub(crate) struct Backups {
    exports: BTreeMap<u64, Export>,
    batch: Option<Batch>,
}

/// Number of changes other than flushes. Expiry and eviction do not count.
pub(crate) fn writes(keyspace: &Keyspace) -> u64 {
    keyspace.changes() - keyspace.flushes()
}

struct Export {
    slots: SlotSet,
    keys: u64,
    unix_ms: u64,
    writer: SlotWriter,
    /// Commands that were too long for the last part.
    unsent: BytesMut,
    next_part: u64,
    ends_at: Instant,
}

/// The first pieces of a batch.
struct Batch {
    id: u64,
    commands: Vec<u8>,
    ends_at: Instant,
}

impl Backups {
    pub fn deadline(&self) -> Option<Instant> {
        self.exports
            .values()
            .map(|it| it.ends_at)
            .chain(self.batch.as_ref().map(|it| it.ends_at))
            .min()
    }

    /// Drops the snapshots and the batch whose clients are silent.
    pub fn end_idle(&mut self, now: Instant, keyspace: &mut Keyspace) {
        if self.deadline().is_none_or(|deadline| now < deadline) {
            return;
        }
        self.batch.take_if(|batch| batch.ends_at <= now);
        let idle = self.exports.iter().filter(|(_, export)| export.ends_at <= now);
        for id in idle.map(|(id, _)| *id).collect::<Vec<_>>() {
            let export = self.exports.remove(&id).expect("it was just found");
            keyspace.discard_copy(export.writer);
        }
    }

    /// Adds a piece to its batch. Returns the batch if that is complete.
    fn add_piece(
        &mut self,
        piece: &BatchPiece,
        now: Instant,
    ) -> Result<Option<Vec<u8>>, KeysRefusal> {
        if self.batch.as_ref().is_some_and(|batch| batch.id != piece.id) {
            return Err(not_serving("it takes part in another restore"));
        }
        let begun = self.batch.take().filter(|_| piece.offset > 0);
        let mut commands = begun.map(|batch| batch.commands).unwrap_or_default();
        if commands.len() != piece.offset {
            return Err(not_serving("it lacks the earlier pieces of the batch"));
        }
        if piece.offset + piece.commands.len() > BATCH_BYTES_MAX {
            return Err(KeysRefusal::Failed(format!("the batch exceeds {BATCH_BYTES_MAX} bytes")));
        }
        commands.extend_from_slice(&piece.commands);
        if piece.is_last {
            return Ok(Some(commands));
        }
        let ends_at = now.after(IDLE_MAX);
        self.batch = Some(Batch { id: piece.id, commands, ends_at });
        Ok(None)
    }

    fn snapshot(
        &self,
        scope: &ExportScope,
        cluster: &Cluster,
        keyspace: &Keyspace,
        now: Instant,
    ) -> Result<Export, KeysRefusal> {
        if self.exports.len() >= EXPORTS_MAX {
            return Err(not_serving("it takes part in two other backups"));
        }
        if !cluster.has_lease(now) {
            return Err(not_serving("it has no lease"));
        }
        let (slots, keys, writer) = match scope {
            ExportScope::Slots(first, last) => copy_slots(*first, *last, cluster, keyspace)?,
            ExportScope::Keys(keys) => copy_keys(keys, cluster, keyspace)?,
        };
        let unix_ms = keyspace.now().unix_ms;
        let unsent = BytesMut::new();
        Ok(Export { slots, keys, unix_ms, writer, unsent, next_part: 0, ends_at: now })
    }
}

/// Copies those slots in a range that the store serves. Also returns them, and their number of
/// keys.
fn copy_slots(
    first: u16,
    last: u16,
    cluster: &Cluster,
    keyspace: &Keyspace,
) -> Result<(SlotSet, u64, SlotWriter), KeysRefusal> {
    let slots: SlotSet = (first..=last).filter(|slot| cluster.serves_whole(*slot)).collect();
    if slots.is_empty() {
        return Err(not_serving("the slots are moving, or belong to another store"));
    }
    let keys = slots.iter().map(|slot| keyspace.slot_len(slot) as u64).sum();
    let writer = keyspace.copy_slots(&slots);
    Ok((slots, keys, writer))
}

/// Like [`copy_slots`], for some keys. The copy has no whole slot.
fn copy_keys(
    names: &[(u8, Bytes)],
    cluster: &Cluster,
    keyspace: &Keyspace,
) -> Result<(SlotSet, u64, SlotWriter), KeysRefusal> {
    let mut stored = BTreeSet::new();
    for (number, key) in names {
        check_slot(slots::slot(key), cluster)?;
        let database = Database::new((*number).into())
            .map_err(|_| KeysRefusal::Failed(format!("it has no database {number}")))?;
        if keyspace.stored_bytes(database, key) > 0 {
            stored.insert((database, &key[..]));
        }
    }
    Ok((SlotSet::default(), stored.len() as u64, keyspace.copy_keys(stored.into_iter())))
}

fn check_slot(slot: u16, cluster: &Cluster) -> Result<(), KeysRefusal> {
    if cluster.serves_whole(slot) {
        return Ok(());
    }
    Err(not_serving(&format!("slot {slot} is moving, or belongs to another store")))
}

impl Export {
    fn next_part(&mut self) -> ExportPart {
        while self.unsent.len() < PART_BYTES_MAX
            && let Some(commands) = self.writer.next()
        {
            self.unsent.extend_from_slice(&commands);
        }
        self.next_part += 1;
        let is_last = self.unsent.len() < PART_BYTES_MAX;
        let commands = self.unsent.split_to(self.unsent.len().min(PART_BYTES_MAX)).freeze();
        let slots = self.slots.ranges().collect();
        ExportPart { slots, keys: self.keys, unix_ms: self.unix_ms, commands, is_last }
    }
}

fn not_serving(why: &str) -> KeysRefusal {
    KeysRefusal::NotServing(why.to_owned())
}

fn loads_library(args: Arguments<'_>) -> bool {
    args.len() == 4 && &args[0] == b"FUNCTION" && &args[1] == b"LOAD"
}

fn deletes_library(args: Arguments<'_>) -> bool {
    args.len() == 3 && &args[0] == b"FUNCTION" && &args[1] == b"DELETE"
}

/// The keys of a command, if a batch may contain it.
fn keys_of<'a>(args: Arguments<'a>) -> Option<impl Iterator<Item = &'a [u8]>> {
    let is = |name: &&str| name.as_bytes() == &args[0];
    let count = if ["DEL", "RENAME"].iter().any(is) { args.len() } else { 1 };
    let first = if is(&"XGROUP") { 2 } else { 1 };
    (count > 1 || KEY_COMMANDS.iter().any(is)).then(|| args.iter_from(first).take(count))
}

/// The keys must not be those of half a script, or of half a file.
fn check_idle(scripts: &Scripts, keyspace: &Keyspace) -> Result<(), KeysRefusal> {
    if scripts.is_running() {
        return Err(not_serving("it runs a script"));
    }
    if keyspace.is_loading { Err(not_serving("it loads its keys")) } else { Ok(()) }
}

/// Returns the libraries that the batch loads.
fn check_batch(
    mut commands: &[u8],
    cluster: &Cluster,
    role: &RoleState,
) -> Result<Vec<Library>, KeysRefusal> {
    let invalid = || KeysRefusal::Failed("the batch has a command that no backup has".to_owned());
    let mut spans = Vec::new();
    let mut libraries = Vec::new();
    while !commands.is_empty() {
        let (args, length) =
            read_command(commands, &mut spans).ok().flatten().ok_or_else(invalid)?;
        commands = &commands[length..];
        if &args[0] == b"SELECT" && cluster.is_sharded() {
            let why =
                "the backup has keys outside of database 0, which only the mode single can take";
            return Err(KeysRefusal::Failed(why.to_owned()));
        } else if &args[0] == b"SELECT" {
            continue;
        } else if loads_library(args) || deletes_library(args) {
            if cluster.check_library_change(role).is_err() {
                return Err(not_serving("its slots are moving, or it has none"));
            }
            libraries.extend(args.get(3).map(Library::parse).transpose().map_err(|_| invalid())?);
            continue;
        }
        let mut slots = keys_of(args).ok_or_else(invalid)?.map(slots::slot);
        let slot = slots.next().filter(|first| slots.all(|it| it == *first)).ok_or_else(invalid)?;
        check_slot(slot, cluster)?;
    }
    Ok(libraries)
}

impl Store {
    pub(super) fn export_keys(
        &mut self,
        request: ExportRequest,
    ) -> Result<ExportPart, KeysRefusal> {
        let ExportRequest { id, part, scope } = request;
        let state = &mut self.state;
        if part == 0 && !state.backups.exports.contains_key(&id) {
            check_idle(&state.scripts, &state.keyspace)?;
            let export = state.backups.snapshot(
                &scope,
                &state.cluster,
                &state.keyspace,
                state.now.instant,
            )?;
            state.backups.exports.insert(id, export);
        }
        let export = state.backups.exports.get_mut(&id).filter(|it| it.next_part == part);
        let export =
            export.ok_or_else(|| not_serving("it does not have this part of the snapshot"))?;
        export.ends_at = state.now.instant.after(IDLE_MAX);
        let part = export.next_part();
        if part.is_last {
            state.backups.exports.remove(&id);
        }
        Ok(part)
    }

    pub(super) fn import_keys(&mut self, piece: &BatchPiece) -> Result<BatchResult, KeysRefusal> {
        let now = self.state.now.instant;
        // The end can overtake a request on another connection. A late batch would undo the write
        // of a client, and a late renewal would reject it.
        if self.state.replication.client_writes.ended == Some(piece.id) {
            return Err(KeysRefusal::Failed("this import has ended".to_owned()));
        }
        // The lease must not reject its own holder.
        let own = self.state.replication.client_writes.take_lease_of(piece.id);
        // If the sender waited for its turn, it would undo a migration that has just succeeded.
        if self.state.replication.client_writes.are_rejected(now) {
            let seconds = IMPORT_LEASE.as_secs();
            let why = format!("another import is running, or was killed in the last {seconds} s");
            return Err(KeysRefusal::Failed(why));
        }
        let (result, until) = match piece.exclusive {
            Some(true) => (Ok(()), Some(now.after(IMPORT_LEASE))),
            Some(false) => {
                self.state.replication.client_writes.ended = Some(piece.id);
                (Ok(()), None)
            }
            None => (self.take_piece(piece), own),
        };
        self.state.replication.client_writes.lease = until.map(|until| (piece.id, until));
        result.map(|()| self.batch_result(piece.id))
    }

    fn take_piece(&mut self, piece: &BatchPiece) -> Result<(), KeysRefusal> {
        if let Some(commands) = self.state.backups.add_piece(piece, self.state.now.instant)? {
            self.check_operator_write().map_err(KeysRefusal::NotServing)?;
            let libraries = check_batch(&commands, &self.state.cluster, &self.state.role)?;
            // An empty batch only asks for the state, which a script does not hinder.
            if !commands.is_empty() {
                check_idle(&self.state.scripts, &self.state.keyspace)?;
                let before = self.state.keyspace.libraries().clone();
                self.state.scripts.check_restored(&before, &libraries)?;
                let result = self.run_batch(&commands);
                let after = self.state.keyspace.libraries();
                self.state.audit.record_libraries(
                    &before,
                    after,
                    &piece.user,
                    &piece.address,
                    "import",
                );
                result?;
            }
        }
        Ok(())
    }

    fn batch_result(&mut self, id: u64) -> BatchResult {
        let client_writes = self.state.replication.client_writes.watch(id);
        let StoreState { facts, replication, keyspace, cluster, persistence, .. } = &self.state;
        let (memory_bytes_max, eviction) = keyspace.memory_limit();
        BatchResult {
            history: format!("{}-{}", facts.run_id, replication.id()),
            keys: keyspace.len() as u64,
            is_sharded: cluster.is_sharded(),
            is_full: persistence.lacks_space() || keyspace.is_out_of_memory(),
            memory_bytes_max: memory_bytes_max.map(|bytes| bytes as u64),
            eviction: eviction.name(),
            disk_bytes_max: Some(persistence.space.quota_bytes).filter(|bytes| *bytes < u64::MAX),
            unix_ms: keyspace.now().unix_ms,
            client_writes,
            flushes: keyspace.flushes(),
            evicted: keyspace.evicted_keys,
        }
    }

    /// Like a single command, a batch needs room when it begins, and can then exceed the memory
    /// limit.
    fn run_batch(&mut self, commands: &[u8]) -> Result<(), KeysRefusal> {
        if self.state.persistence.lacks_space() {
            return Err(KeysRefusal::Full("disk"));
        }
        let keyspace = &mut self.state.keyspace;
        let result = match keyspace.check_memory() {
            Ok(()) => LogReader::default().apply(keyspace, commands).map_err(|it| refusal(&it)),
            Err(_) => Err(KeysRefusal::Full("memory")),
        };
        // A client that waits in `BLPOP` takes an element of the batch.
        let before = writes(keyspace);
        keyspace.serve_waiting();
        self.state.replication.client_writes.add(writes(keyspace) - before);
        self.state.report_changes(ClientId::default());
        self.deliver();
        result.map(drop)
    }
}

/// A command that builds a large string checks the memory again, also within a batch.
fn refusal(error: &LogError) -> KeysRefusal {
    match error {
        LogError::Refused { error, .. } if error.starts_with("OOM ") => KeysRefusal::Full("memory"),
        _ => KeysRefusal::Failed(error.to_string()),
    }
}

#[cfg(test)]
mod tests;
