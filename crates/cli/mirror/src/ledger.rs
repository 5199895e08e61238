//! Records where the target may differ from the source.

use crate::{Changes, Error, Job, Key, Scope, Snapshot, TargetStore};
use base::{Duration, Instant};
use keyspace::{Arguments, Database, Keyspace, command, read_command, write_command};
use slots::{SLOTS, SlotSet};
use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
};

/// Maximum number of times that an unchanged key or library is sent.
const ATTEMPTS_MAX: u8 = 3;
/// Maximum number of changed keys, which pile up while the target is unavailable. Beyond it, all
/// slots are scanned instead.
const CHANGED_MAX: usize = 1_000_000;
/// A scan ends with the slot that reaches one of these limits.
const SCAN_SLOTS_MAX: u16 = 1024;
const SCAN_KEYS_MAX: usize = 20_000;
const SCAN_BYTES_MAX: usize = 16 << 20;
/// Maximum size of the names in one read. Encoded, they fit into a request of the API.
const NAME_BYTES_MAX: usize = 384 << 10;
/// What a name counts besides its length.
const NAME_OVERHEAD: usize = 24;
/// A read ends with the key at which the values reach this size.
const VALUE_BYTES_MAX: usize = SCAN_BYTES_MAX;
/// Keys from this size on rest after they were sent.
const LARGE_BYTES_MIN: usize = 64 << 10;
/// Rate at which one large, busy key is sent.
const LARGE_BYTES_PER_SECOND: u64 = 1 << 20;

/// The keys map to the number of times that their present value was sent. No key is in both maps,
/// or in an unverified slot.
#[derive(Default)]
pub(crate) struct Ledger {
    stores: Vec<TargetStore>,
    unverified: SlotSet,
    changed: BTreeMap<Key, u8>,
    sent: BTreeMap<Key, u8>,
    /// Large keys, and the time from which they may be sent again.
    resting: BTreeMap<Key, Instant>,
    /// The libraries that differ on some store.
    stale_libraries: BTreeSet<Arc<str>>,
    library_attempts: u8,
    /// The slots that were scanned at least once. No other slot has received a write.
    scanned: SlotSet,
    /// Number of keys that the first scan of their slot has found, and that the source lacked.
    pub deleted: usize,
    /// Like `deleted`, for the keys that differed on the source.
    pub replaced: usize,
}

/// Changes of the source and of the target.
impl Ledger {
    /// Forgets all that is known about some slots.
    pub fn invalidate(&mut self, slots: &SlotSet) {
        self.unverified = &self.unverified | slots;
        self.changed.retain(|key, _| !slots.contains(key.slot));
        self.sent.retain(|key, _| !slots.contains(key.slot));
    }

    pub fn invalidate_all(&mut self) {
        self.invalidate(&SlotSet::all());
        self.library_attempts = 0;
    }

    /// Every scan compares the libraries of its store, so one slot of each store suffices.
    fn invalidate_libraries(&mut self) {
        let firsts = self.stores.iter().filter_map(|store| store.slots.iter().next()).collect();
        self.invalidate(&firsts);
    }

    /// Records the effects of the source's commands. Describes the first change that is no expiry.
    pub fn record_effects(
        &mut self,
        source: &Keyspace,
        mut effects: &[u8],
        is_expiry: impl Fn(Database, Arguments<'_>) -> bool,
    ) -> Option<String> {
        let mut spans = Vec::new();
        let mut database = Database::FIRST;
        let mut first_write = None;
        while let Some((args, length)) = read_command(effects, &mut spans).expect("a valid log") {
            effects = &effects[length..];
            let is = |name: &str| args[0].eq_ignore_ascii_case(name.as_bytes());
            if is("select") {
                database = Database::parse(&args[1]).expect("a store has selected it");
            } else if is("function") {
                self.library_attempts = 0;
                self.invalidate_libraries();
                first_write.get_or_insert_with(|| "a function library".to_owned());
            } else if !is("multi") && !is("exec") {
                let key = self.record_command(source, database, args);
                if first_write.is_none() && !is_expiry(database, args) {
                    let key = key.map(|name| Key::new(database, name).to_string());
                    first_write = Some(key.unwrap_or_else(|| "a whole database".to_owned()));
                }
            }
        }
        if self.changed.len() > CHANGED_MAX {
            self.invalidate_all();
        }
        first_write
    }

    /// Returns the first key. A command without keys, such as `SWAPDB`, may have changed any.
    fn record_command<'a>(
        &mut self,
        source: &Keyspace,
        database: Database,
        args: Arguments<'a>,
    ) -> Option<&'a [u8]> {
        let command = command::find_for(args);
        let positions = command.map(|command| command.keys_in(args)).unwrap_or_default();
        let names: Vec<&[u8]> = positions.iter().filter_map(|(at, _)| args.get(*at)).collect();
        if names.is_empty() {
            self.invalidate_all();
        }
        let mut databases = vec![database];
        if command.is_some_and(|command| ["move", "copy"].contains(&command.name)) {
            // If their destination is empty by now, a later effect says so.
            databases.extend(source.database_sizes().map(|(other, ..)| other));
        }
        for database in databases {
            for name in &names {
                let key = Key::new(database, name);
                if !self.unverified.contains(key.slot) {
                    self.sent.remove(&key);
                    self.changed.insert(key, 0);
                }
            }
        }
        names.first().copied()
    }

    /// Records the result of a probe. Returns the stores whose slots must be verified again.
    pub fn record_stores(&mut self, stores: Vec<TargetStore>) -> Result<Vec<String>, Error> {
        let mut changed = Vec::new();
        for store in &stores {
            let is_same = |it: &&TargetStore| it.name == store.name && it.history == store.history;
            let former = self.stores.iter().find(is_same);
            // Writes from before the first probe are no concern of the import.
            let known_writes = former.map_or(0, |former| former.client_writes);
            if !self.stores.is_empty() && store.client_writes != known_writes {
                return Err(Error::ClientWrote(store.name.clone()));
            }
            let doubtful = match former {
                // `CONFIG RESETSTAT` can lower the count.
                Some(former) if store.evicted != former.evicted && store.evicted > 0 => {
                    return Err(Error::Evicted(store.name.clone()));
                }
                Some(former)
                    if (store.flushes, store.evicted) == (former.flushes, former.evicted) =>
                {
                    &store.slots - &former.slots
                }
                Some(_) | None => store.slots.clone(),
            };
            if !doubtful.is_empty() {
                self.invalidate(&doubtful);
                self.library_attempts = 0;
                changed.extend((!self.stores.is_empty()).then(|| store.name.clone()));
            }
        }
        self.stores = stores;
        Ok(changed)
    }
}

/// The work that is left.
impl Ledger {
    /// Whether all slots were scanned since they were last in doubt.
    pub fn is_verified(&self) -> bool {
        self.unverified.is_empty() && self.stale_libraries.is_empty()
    }

    /// Whether nothing can differ.
    pub fn is_settled(&self) -> bool {
        self.is_verified() && self.changed.is_empty() && self.sent.is_empty()
    }

    pub fn unverified_keys(&self, source: &Keyspace) -> Option<usize> {
        let keys = self.unverified.iter().map(|slot| source.slot_len(slot));
        (!self.unverified.is_empty()).then(|| keys.sum())
    }

    fn owner(&self, slot: u16) -> &TargetStore {
        let owner = self.stores.iter().find(|store| store.slots.contains(slot));
        owner.expect("a probe covers all slots")
    }

    fn is_sharded(&self) -> bool {
        self.stores.iter().any(|store| store.is_sharded)
    }

    pub fn check_databases(&self, source: &Keyspace) -> Result<(), Error> {
        let mut databases = source.database_sizes().map(|(database, ..)| database);
        match databases.find(|database| *database != Database::FIRST) {
            Some(other) if self.is_sharded() => Err(Error::OtherDatabase(other.index())),
            Some(_) | None => Ok(()),
        }
    }

    /// Number of keys that wait to be sent.
    pub fn changed_len(&self) -> usize {
        self.changed.len()
    }

    /// The store of the next range of unverified slots, that range, and the source's number of keys
    /// in it.
    pub fn next_scan(&self, source: &Keyspace) -> Option<(String, Scope, usize)> {
        let first = self.unverified.iter().next()?;
        let store = self.owner(first);
        let mut last = first;
        let mut keys = 0;
        let mut bytes = 0;
        for slot in first..(first + SCAN_SLOTS_MAX).min(SLOTS as u16) {
            let is_wanted = self.unverified.contains(slot) && store.slots.contains(slot);
            if !is_wanted || keys >= SCAN_KEYS_MAX || bytes >= SCAN_BYTES_MAX {
                break;
            }
            keys += source.slot_len(slot);
            bytes += source.slot_bytes(slot);
            last = slot;
        }
        Some((store.name.clone(), Scope::Slots(first, last), keys))
    }

    /// The next keys to confirm, and their store.
    pub fn next_confirmation(&self, source: &Keyspace) -> Option<(String, Scope)> {
        let (first, _) = self.sent.first_key_value()?;
        let store = self.owner(first.slot);
        let mut keys = Vec::new();
        let mut name_bytes = 0;
        let mut value_bytes = 0;
        for key in self.sent.keys().filter(|key| store.slots.contains(key.slot)) {
            name_bytes += NAME_OVERHEAD + key.name.len();
            if name_bytes > NAME_BYTES_MAX || value_bytes >= VALUE_BYTES_MAX {
                break;
            }
            value_bytes += source.stored_bytes(key.database, &key.name);
            keys.push(key.clone());
        }
        // A name that fits into no request is read with its slot.
        let scope =
            if keys.is_empty() { Scope::Slots(first.slot, first.slot) } else { Scope::Keys(keys) };
        Some((store.name.clone(), scope))
    }

    /// The job that replaces the libraries that differ, on all stores.
    pub fn take_libraries(&mut self, source: &Keyspace) -> Result<Option<Job>, Error> {
        let Some(first) = self.stale_libraries.first() else { return Ok(None) };
        if self.library_attempts == ATTEMPTS_MAX {
            return Err(Error::Differs(format!("the function library '{first}'")));
        }
        self.library_attempts += 1;
        self.invalidate_libraries();
        let names = Vec::from_iter(mem::take(&mut self.stale_libraries));
        let present = names.iter().filter_map(|name| source.libraries().get(name.as_bytes()));
        let libraries = present.cloned().collect();
        Ok(Some(Job::ReplaceLibraries(names, libraries)))
    }

    /// Takes the changed keys, and returns their slots, too. Large keys that rest stay, unless
    /// `is_urgent`.
    pub fn take_changes(
        &mut self,
        source: &Keyspace,
        now: Instant,
        is_urgent: bool,
    ) -> Result<Option<(Changes, SlotSet)>, Error> {
        self.check_databases(source)?;
        self.resting.retain(|_, until| now < *until && !is_urgent);
        let is_sharded = self.is_sharded();
        let mut present = Vec::new();
        let mut deleted = Vec::new();
        for (key, attempts) in mem::take(&mut self.changed) {
            if self.resting.contains_key(&key) {
                self.changed.insert(key, attempts);
                continue;
            }
            if attempts == ATTEMPTS_MAX {
                return Err(Error::Differs(key.to_string()));
            }
            // Neither side has keys there.
            if is_sharded && key.database != Database::FIRST {
                continue;
            }
            let bytes = source.stored_bytes(key.database, &key.name);
            if bytes >= LARGE_BYTES_MIN {
                let rest = Duration::from_millis(bytes as u64 * 1000 / LARGE_BYTES_PER_SECOND);
                self.resting.insert(key.clone(), now.after(rest));
            }
            self.sent.insert(key.clone(), attempts + 1);
            if bytes > 0 { present.push(key) } else { deleted.push(key) }
        }
        let slots: SlotSet = present.iter().chain(&deleted).map(|key| key.slot).collect();
        if slots.is_empty() {
            return Ok(None);
        }
        let values = source.copy_keys(present.iter().map(|key| (key.database, &*key.name)));
        Ok(Some((Changes { deletions: write_deletions(deleted), values }, slots)))
    }

    /// Records that a write to the libraries has failed, so it has proved nothing about them.
    pub fn forgive_library_attempt(&mut self) {
        self.library_attempts = self.library_attempts.saturating_sub(1);
    }
}

/// The comparison. It uses the source's present keys, however old the snapshot is: nothing else
/// writes to the target meanwhile.
impl Ledger {
    pub fn compare(&mut self, source: &Keyspace, scope: Scope, target: &Snapshot) {
        let is_equal = |database, name: &[u8]| {
            let [ours, theirs] =
                [source, &target.keyspace].map(|it| it.digest(database, name, target.unix_ms));
            ours == theirs
        };
        match scope {
            Scope::Keys(keys) => {
                for key in keys {
                    // Otherwise, it has changed again.
                    if let Some(attempts) = self.sent.remove(&key)
                        && !is_equal(key.database, &key.name)
                    {
                        self.changed.insert(key, attempts);
                    }
                }
            }
            Scope::Slots(..) => {
                for slot in target.slots.iter() {
                    let theirs = BTreeSet::from_iter(target.keyspace.keys_at(slot, target.unix_ms));
                    let ours = source.keys_at(slot, target.unix_ms);
                    let missing = ours.filter(|key| !theirs.contains(key));
                    let wrong = theirs.iter().copied().filter(|(at, name)| !is_equal(*at, name));
                    let is_first_scan = !self.scanned.contains(slot);
                    for (database, name) in missing.chain(wrong) {
                        if is_first_scan && theirs.contains(&(database, name)) {
                            let stays = source.digest(database, name, target.unix_ms).is_some();
                            self.replaced += usize::from(stays);
                            self.deleted += usize::from(!stays);
                        }
                        let key = Key::new(database, name);
                        let attempts = self.sent.remove(&key).unwrap_or(0);
                        self.changed.entry(key).or_insert(attempts);
                    }
                    self.unverified.remove(slot);
                }
                self.scanned = &self.scanned | &target.slots;
                self.sent.retain(|key, _| !target.slots.contains(key.slot));
                self.compare_libraries(source, &target.keyspace);
            }
        }
    }

    fn compare_libraries(&mut self, source: &Keyspace, target: &Keyspace) {
        for (one, other) in [(source, target), (target, source)] {
            let unmatched = one.libraries().iter().filter(|it| !other.libraries().contains(it));
            self.stale_libraries.extend(unmatched.map(|library| library.name().clone()));
        }
    }
}

fn write_deletions(mut keys: Vec<Key>) -> Vec<u8> {
    keys.sort_by_key(|key| key.database);
    let mut commands = Vec::new();
    let mut selected = Database::FIRST;
    for Key { database, name, .. } in keys {
        if database != selected {
            write_command(&mut commands, [b"SELECT", database.to_string().as_bytes()].into_iter());
            selected = database;
        }
        write_command(&mut commands, [&b"DEL"[..], &name].into_iter());
    }
    commands
}
