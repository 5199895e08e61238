//! Finds out what the keys of a backup need, so that a restore can fail before its first write.
//!
//! A dry run applies every change to a scratch keyspace. That validates the commands, and measures
//! the keys in the encodings that a store would choose.

use super::rewrite::{CHANGE_BYTES, Change, Outcome, Rewriter};
use crate::command::cache::mebibytes;
use api_types::CacheCapacity;
use base::{Now, Rng};
use keyspace::{Database, EvictionPolicy, Keyspace, LogError, LogReader, SLOTS, write_command};

/// The scratch keyspace is emptied after the key with which it exceeds this size.
const SCRATCH_BYTES_MAX: usize = 16 << 20;
/// A store keeps room for its next base file beside the present one.
const DISK_PER_MEMORY: u64 = 2;

/// Memory of the keys of a slot, in bytes.
#[derive(Clone, Copy, Default)]
struct SlotMemory {
    lasting: u64,
    expiring: u64,
    largest_key: u64,
}

/// What the keys of a backup need from their target.
pub(crate) struct Needs {
    pub has_other_databases: bool,
    /// Upper bound for the size of a batch.
    pub batch_bytes: usize,
    /// Memory of a store without keys.
    empty_bytes: u64,
    slots: Vec<SlotMemory>,
}

pub(super) struct DryRun {
    now: Now,
    has_other_databases: bool,
    scratch: Keyspace,
    /// Size of `scratch` before the current key.
    counted_bytes: usize,
    total_change_bytes: usize,
    largest_change_bytes: usize,
    slots: Vec<SlotMemory>,
}

fn empty_keyspace(now: Now) -> Keyspace {
    Keyspace::new(now, Rng::from_seed([1; 32]))
}

impl DryRun {
    pub(super) fn new(now: Now) -> Self {
        let scratch = empty_keyspace(now);
        Self {
            now,
            has_other_databases: false,
            counted_bytes: scratch.heap_size(),
            scratch,
            total_change_bytes: 0,
            largest_change_bytes: 0,
            slots: vec![SlotMemory::default(); SLOTS],
        }
    }

    pub(super) fn apply(&mut self, change: &Change) -> Result<(), LogError> {
        LogReader::default().apply(&mut self.scratch, &change.commands)?;
        self.count_change(&change.commands);
        self.has_other_databases |= change.database != 0;
        let bytes = self.scratch.heap_size().saturating_sub(self.counted_bytes);
        let memory = &mut self.slots[usize::from(change.slot)];
        match change.outcome {
            Outcome::Staged => return Ok(()),
            Outcome::Lasting => memory.lasting += bytes as u64,
            Outcome::Expiring(at) if at > self.now.unix_ms => memory.expiring += bytes as u64,
            Outcome::Expiring(_) => {}
        }
        memory.largest_key = memory.largest_key.max(bytes as u64);
        self.counted_bytes += bytes;
        if self.counted_bytes > SCRATCH_BYTES_MAX {
            self.scratch = empty_keyspace(self.now);
            self.counted_bytes = self.scratch.heap_size();
        }
        Ok(())
    }

    fn count_change(&mut self, commands: &[u8]) {
        self.total_change_bytes += commands.len();
        self.largest_change_bytes = self.largest_change_bytes.max(commands.len());
    }

    /// Ends the run. `rewriter` has produced its changes.
    pub(super) fn finish(mut self, rewriter: &Rewriter) -> Needs {
        for library in rewriter.libraries.values() {
            let mut commands = Vec::new();
            write_command(&mut commands, library.load_command().into_iter());
            self.count_change(&commands);
        }
        Needs {
            has_other_databases: self.has_other_databases,
            batch_bytes: self.total_change_bytes.min(CHANGE_BYTES + self.largest_change_bytes),
            empty_bytes: empty_keyspace(self.now).heap_size() as u64,
            slots: self.slots,
        }
    }
}

impl Needs {
    /// The needs of keys that are already in memory.
    pub(crate) fn of_keyspace(keyspace: &Keyspace) -> Self {
        let memory = |slot| SlotMemory {
            lasting: keyspace.slot_bytes(slot) as u64,
            ..SlotMemory::default()
        };
        Self {
            has_other_databases: keyspace.database_sizes().any(|(it, ..)| it != Database::FIRST),
            batch_bytes: keyspace.snapshot_size(),
            empty_bytes: empty_keyspace(Now::START).heap_size() as u64,
            slots: (0..SLOTS as u16).map(memory).collect(),
        }
    }

    /// Says why a store has no room for the keys of its slots. Its present keys do not count,
    /// because those of the backup may replace them.
    pub(crate) fn shortage(&self, slots: &[u16], capacity: &CacheCapacity) -> Option<String> {
        if capacity.full {
            return Some("its memory or disk is already full".to_owned());
        }
        let slots = || slots.iter().map(|slot| self.slots[usize::from(*slot)]);
        let lasting: u64 = slots().map(|it| it.lasting).sum();
        let all: u64 = slots().map(|it| it.lasting + it.expiring).sum();
        let largest_key = slots().map(|it| it.largest_key).max().unwrap_or(0);
        let not_evictable = match EvictionPolicy::parse(&capacity.eviction) {
            Some(EvictionPolicy::NoEviction) => all,
            Some(policy) if policy.needs_expiry() => lasting,
            Some(_) | None => 0,
        };
        let memory = self.empty_bytes + not_evictable.max(largest_key);
        let disk = DISK_PER_MEMORY * all.min(capacity.memory_bytes_max.unwrap_or(u64::MAX));
        describe_excess("memory", memory, capacity.memory_bytes_max)
            .or_else(|| describe_excess("disk space", disk, capacity.disk_bytes_max))
    }
}

fn describe_excess(resource: &str, needed: u64, limit: Option<u64>) -> Option<String> {
    let limit = mebibytes(limit.filter(|limit| needed > *limit)?);
    Some(format!("its keys need about {} of {resource}, but it has {limit}", mebibytes(needed)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Duration;

    fn dry_run(lines: &[String]) -> Result<Needs, LogError> {
        let mut commands = Vec::new();
        for line in lines {
            write_command(&mut commands, line.split(' ').map(str::as_bytes));
        }
        let mut rewriter = Rewriter::new(7);
        let mut changes = rewriter.push(&commands)?;
        changes.extend(rewriter.finish()?);
        let mut run = DryRun::new(Now::START.after(Duration::from_secs(1)));
        for change in &changes {
            run.apply(change)?;
        }
        Ok(run.finish(&rewriter))
    }

    #[test]
    fn only_keys_that_must_stay_need_room() {
        // Keys of 1 MiB: 4 have expired, 8 will expire, and 8 last.
        let mut lines = Vec::new();
        for number in 0..20 {
            lines.push(format!("SET {{a}}{number} {}", "x".repeat(1 << 20)));
            if number < 12 {
                lines.push(format!("PEXPIREAT {{a}}{number} {}", 997 + number));
            }
        }
        let needs = dry_run(&lines).unwrap();
        let fits = |tag: &[u8], eviction: &str, memory: u64, disk: u64| {
            let capacity = CacheCapacity {
                sharded: true,
                full: false,
                memory_bytes_max: Some(memory << 20),
                eviction: eviction.to_owned(),
                disk_bytes_max: Some(disk << 20),
            };
            needs.shortage(&[keyspace::slot(tag)], &capacity).is_none()
        };
        for (eviction, memory) in [("noeviction", 16), ("volatile-lru", 8), ("allkeys-lru", 1)] {
            assert!(fits(b"a", eviction, memory + 1, 2 * memory + 2), "{eviction}");
            assert!(!fits(b"a", eviction, memory, 99), "{eviction}");
            assert!(!fits(b"a", eviction, memory + 1, 2 * memory), "{eviction}");
            assert!(fits(b"b", eviction, 1, 1), "{eviction}");
        }
    }

    #[test]
    fn command_that_a_store_would_refuse_fails() {
        assert!(dry_run(&["ZADD k nan member".to_owned()]).is_err());
    }
}
