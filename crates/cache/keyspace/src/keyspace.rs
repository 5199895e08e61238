//! A store: keys and values, and the clients that are notified of changes.

use crate::{
    access::Access,
    arguments::Arguments,
    call::Call,
    client::{Caller, ClientId},
    command::Command,
    databases::Databases,
    error::CommandError,
    eviction::EvictionPolicy,
    expiry::Sweep,
    growth::KEY_BYTES_DEFAULT,
    key_map::{KeyLocation, KeyMap},
    libraries::Libraries,
    log::Effects,
    observers::{Class, EventSelection, KeyChange, Observers},
    pubsub::PubSub,
    reply::ReplyWriter,
    segment::{Content, Entry, NEVER, Stored},
    table::Found,
    trash::{self, Trash},
    usage::{Lookups, Usage},
    value::{Collection, Shapes, Value},
    waiting::{self, Ticket, Waiter, Waiting},
};
use base::{Instant, Now, Rng};
use slots::SlotSet;

/// Removed values are freed gradually, in parts of up to 128 entries. One turn frees at most this
/// many parts.
const FREED_PARTS: usize = 64;

/// Keys and values of one thread, and the commands that use them.
pub struct Keyspace {
    /// The keys of the selected database.
    pub(crate) keys: KeyMap,
    pub(crate) databases: Databases,
    pub(crate) libraries: Libraries,
    pub(crate) rng: Rng,
    /// Time of the current turn.
    pub(crate) now: Now,
    /// `now` in the format in which keys store their last access.
    pub(crate) access: Access,
    /// Number of changes since the start.
    pub(crate) changes: u64,
    /// Number of calls of [`Self::clear`].
    pub(crate) flushes: u64,
    /// See [`Self::flushed_keys`].
    pub(crate) flushed_keys: usize,
    /// See [`Self::dropped_version`].
    pub(crate) dropped_version: u64,
    pub(crate) observers: Observers,
    pub(crate) waiting: Waiting,
    pub(crate) effects: Effects,
    /// The buffer of the running request, if it is so long that a copy matters. A string that fills
    /// nearly all of it keeps the buffer.
    pub long_request: Option<std::sync::Arc<Vec<u8>>>,
    /// Whether the store is loading its keys from a file or a log. No key expires during loading.
    pub is_loading: bool,
    /// Whether the store is a replica. A replica does not remove expired keys itself, but waits for
    /// the primary to send the removal. In the meantime, commands treat the key as missing.
    pub is_replica: bool,
    /// Whether writes are paused. Reads then treat expired keys as missing without removing them,
    /// and background expiry and eviction wait. A write that still runs, such as the rest of a
    /// transaction, removes keys as usual.
    pub is_paused: bool,
    /// Whether a primary must log the removal of an expired key or field before it treats it as
    /// missing. Otherwise, a successor whose clock is behind would show it again. This overrides
    /// `is_paused`, so the caller delays such reads.
    pub commits_expiry: bool,
    /// Slots for which the target of a move may already accept writes. Only set with
    /// `commits_expiry`. The sweep waits meanwhile, because the target may have extended the life
    /// of their keys.
    pub paused_slots: Option<Box<SlotSet>>,
    /// Whether a write command is running.
    pub(crate) is_writing: bool,
    /// Whether the store has only the keys of some slots. `SORT` then refuses patterns, because
    /// they can name keys of any slot.
    pub is_in_cluster: bool,
    /// Whether the cache may become sharded as soon as only database 0 has keys.
    pub awaits_sharding: bool,
    /// Unix time of the current turn in milliseconds. Relative expiry times count from this time.
    /// It differs from `now.unix_ms` only while a log is applied: `now.unix_ms` is then 0, so that
    /// no key expires.
    pub(crate) clock_ms: u64,
    pub(crate) sweep: Sweep,
    pub(crate) trash: Trash,
    shapes: Shapes,
    pub(crate) max_memory: usize,
    /// Maximum length of a key that clients create or add to.
    pub key_bytes_max: usize,
    pub(crate) eviction: EvictionPolicy,
    /// Whether the keys exceed the memory limit, and each turn should evict some.
    pub(crate) is_shrinking: bool,
    pub(crate) usage: Usage,
    /// See [`Self::take_rejected_replies`].
    rejected_replies: usize,
    /// Number of keys that have expired.
    pub expired_keys: u64,
    /// Number of hash fields that were removed because they have expired.
    pub expired_fields: u64,
    /// Number of keys that were removed because the memory was full.
    pub evicted_keys: u64,
    /// Last time at which a command was rejected, because no key could be evicted for it.
    pub last_out_of_memory: Option<Instant>,
    /// Channels and their subscribers.
    pub pubsub: PubSub,
    /// The setting `stream-node-max-entries`. Approximate trimming removes whole nodes.
    pub stream_node_entries: usize,
    /// Minimum number of keys that an eviction compares, like `maxmemory-samples` in Redis.
    pub eviction_samples: usize,
}

impl Keyspace {
    /// Creates an empty store.
    #[must_use]
    pub fn new(now: Now, mut rng: Rng) -> Self {
        let mut keyspace = Self {
            keys: KeyMap::new(&mut rng),
            databases: Databases::default(),
            libraries: Libraries::default(),
            rng,
            now,
            access: Access::default(),
            changes: 0,
            flushes: 0,
            flushed_keys: 0,
            dropped_version: 0,
            observers: Observers::default(),
            waiting: Waiting::default(),
            effects: Effects::default(),
            long_request: None,
            is_loading: false,
            is_replica: false,
            is_paused: false,
            commits_expiry: false,
            paused_slots: None,
            is_writing: false,
            is_in_cluster: false,
            awaits_sharding: false,
            clock_ms: now.unix_ms,
            sweep: Sweep::default(),
            trash: Trash::default(),
            shapes: Shapes::default(),
            max_memory: usize::MAX,
            key_bytes_max: KEY_BYTES_DEFAULT,
            eviction: EvictionPolicy::default(),
            is_shrinking: false,
            rejected_replies: 0,
            usage: Usage::default(),
            expired_keys: 0,
            expired_fields: 0,
            evicted_keys: 0,
            last_out_of_memory: None,
            pubsub: PubSub::default(),
            stream_node_entries: 100,
            eviction_samples: 5,
        };
        keyspace.begin_turn(now);
        keyspace
    }

    /// Begins a turn, which is one iteration of the thread's event loop. Sets the time for its
    /// commands, and replies to waiting clients whose timeout has passed. Also does a part of the
    /// background work: frees and defragments memory, and removes expired keys.
    pub fn begin_turn(&mut self, now: Now) {
        self.now = now;
        self.clock_ms = now.unix_ms;
        self.access = Access::new(now.instant, self.eviction.counts_accesses());
        if !self.waiting.is_empty() {
            self.waiting.end_overdue(now.instant);
        }
        // While loading its own files, the store frees all removed values at once. A replica frees
        // them gradually even while it loads: a full synchronisation removes all its old keys, and
        // freeing them at once would stall the store.
        let frees_all = self.is_loading && !self.is_replica;
        self.trash.free(if frees_all { usize::MAX } else { FREED_PARTS });
        if !self.is_loading {
            self.in_all_databases(Self::sweep);
            self.effects.end_group();
            self.shrink();
        }
        self.defragment();
    }

    /// Time at which the next turn must begin, even if no client sends a command.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        let has_work =
            !self.trash.is_empty() || self.is_shrinking && !self.is_loading && !self.is_paused;
        let work = has_work.then_some(self.now.instant);
        let defrag = self.next_defrag().map(|(at, _)| at);
        [self.waiting.deadline(), self.expiry_deadline(), work, defrag].into_iter().flatten().min()
    }

    /// Number of keys in all databases.
    #[must_use]
    pub fn len(&self) -> usize {
        self.key_maps().map(|(_, keys)| keys.len()).sum()
    }

    /// Whether there are neither keys nor function libraries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0 && self.libraries.is_empty()
    }

    /// Number of changes since the start.
    #[must_use]
    pub fn changes(&self) -> u64 {
        self.changes
    }

    /// Memory of keys and values in bytes.
    #[must_use]
    pub fn heap_size(&self) -> usize {
        self.keys.heap_size() + self.databases.heap_size
    }

    /// Estimated size of a snapshot in bytes. The real size is rarely larger.
    #[must_use]
    pub fn snapshot_size(&self) -> usize {
        self.heap_size() + self.key_maps().map(|(_, keys)| keys.expansion()).sum::<usize>()
    }

    /// Computes the location of a key from its hash. The caller can use the result twice: to
    /// prefetch the key, and to run the command.
    #[must_use]
    pub fn locate(&self, key: &[u8]) -> KeyLocation {
        self.keys.locate(key)
    }

    /// Computes the location of the first key of a command.
    #[must_use]
    pub fn locate_first(&self, command: &Command, args: Arguments<'_>) -> KeyLocation {
        command.first_key(args).map_or(KeyLocation::default(), |key| self.locate(key))
    }

    /// Prefetches the keys of a batch of commands into the processor's caches. Call it before the
    /// first command of the batch runs.
    pub fn touch(&self, locations: &[KeyLocation]) {
        self.keys.touch(locations);
    }

    /// Runs a command, and appends its reply to `output`. Returns true if the client has to wait:
    /// [`Self::take_reply`] then returns the reply later. `at` is the location of the first key.
    pub fn run(
        &mut self,
        command: &'static Command,
        args: Arguments<'_>,
        at: KeyLocation,
        caller: &Caller,
        output: &mut Vec<u8>,
    ) -> bool {
        let waiter =
            self.in_database(caller.database, |it| it.attempt(command, args, at, caller, output));
        let waits = waiter.is_some();
        waiter.into_iter().for_each(|waiter| self.waiting.add(waiter));
        waits
    }

    /// Returns how many replies have exceeded the output budget since the last call.
    pub fn take_rejected_replies(&mut self) -> usize {
        std::mem::take(&mut self.rejected_replies)
    }

    /// Removes a client that has disconnected.
    pub fn forget_client(&mut self, client: ClientId) {
        self.waiting.remove(client);
        self.observers.unwatch(client);
    }

    /// Runs a command. If the client has to wait, returns the data for running the command again.
    fn attempt(
        &mut self,
        command: &'static Command,
        args: Arguments<'_>,
        at: KeyLocation,
        caller: &Caller,
        output: &mut Vec<u8>,
    ) -> Option<Waiter> {
        let (changes, lookups) = (self.changes, self.usage.lookups);
        let is_replayed = self.is_loading || self.is_replica && command.is_write;
        if !is_replayed {
            self.usage.record(command, args, caller.database, &self.keys.foreign, &mut self.rng);
        }
        self.is_writing = command.is_write;
        self.access.is_kept = caller.keeps_access;
        if self.access.counts {
            self.access.chance = self.rng.next_u64() as u32;
        }
        let reply =
            ReplyWriter::new(output, caller.protocol).within(caller.reply_room(command.is_write));
        let mut call =
            Call { keyspace: self, args, at, reply, caller, name: command.name, wait: None };
        let result = call.run(command);
        let is_ok = result.is_ok();
        if let Err(error) = result.and(call.reply.finish()) {
            call.keyspace.rejected_replies += usize::from(error.is_output_limit());
            call.reply.clear();
            call.reply.error(&error);
        }
        let wait = call.wait.take();
        self.is_writing = false;
        self.limit_trash();
        if command.is_write {
            self.usage.lookups = lookups;
        } else if self.observers.events.includes(Class::Miss) && is_ok {
            self.publish_misses(command, args);
        }
        if self.changes == changes {
            self.effects.discard();
        } else {
            debug_assert!(
                is_ok || !self.effects.logs_verbatim(),
                "'{}' has failed after a change, so it must name its effects",
                command.name
            );
            self.effects.record(command, args);
        }
        let wait = wait?;
        if caller.may_wait {
            if let Err(error) = waiting::check_size(args) {
                ReplyWriter::new(output, caller.protocol).error(&error);
                return None;
            }
            return Some(Waiter { command, args: args.into(), caller: caller.clone(), wait });
        }
        output.extend_from_slice(&wait.timeout_reply);
        None
    }

    #[cold]
    fn publish_misses(&mut self, command: &Command, args: Arguments<'_>) {
        for (number, _) in command.keys_in(args) {
            let key = &args[number];
            if self.peek(self.locate(key), key).is_none() {
                self.observers.publish(&mut self.pubsub, Class::Miss, "keymiss", key);
            }
        }
    }

    /// Frees the trash at once if new values need its memory. Commands can remove values much
    /// faster than turns free them.
    fn limit_trash(&mut self) {
        let bytes_max = self.max_memory.saturating_add(trash::OVERDRAFT_BYTES);
        if !self.trash.is_empty() && self.heap_size() + self.trash.bytes > bytes_max {
            self.trash.free(usize::MAX);
        }
    }

    /// Serves the clients that wait for keys which now have elements. Must be called after each
    /// command and after each transaction.
    pub fn serve_waiting(&mut self) {
        self.effects.end_group();
        while let Some((database, key)) = self.waiting.take_ready() {
            self.in_database(database, |keyspace| keyspace.serve_key(key));
        }
    }

    fn serve_key(&mut self, key: Box<[u8]>) {
        let at = self.locate(&key);
        let mut served = 0;
        while let Some((ticket, client)) = self.next_ready(at, &key, served) {
            served = ticket;
            self.waiting.serve(Some(key.clone()));
            self.run_again(client);
            self.effects.end_group();
            self.waiting.serve(None);
        }
    }

    fn next_ready(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        after: Ticket,
    ) -> Option<(Ticket, ClientId)> {
        let exists = self.peek(at, key).is_some();
        let value = match self.keys.find(at, key).map(|found| found.entry().value) {
            Some(Stored::Object(value)) if exists => Some(value),
            Some(_) | None => None,
        };
        self.waiting.next_ready(key, value, after)
    }

    /// Runs the command of a waiting client. If there is a reply, the client stops waiting.
    fn run_again(&mut self, client: ClientId) {
        let Some(waiter) = self.waiting.waiter(client) else { return };
        let (command, args, caller) = (waiter.command, waiter.args.clone(), waiter.caller.clone());
        let args = args.borrow();
        let at = self.locate_first(command, args);
        let mut output = Vec::new();
        if self.attempt(command, args, at, &caller, &mut output).is_none() {
            self.waiting.remove(client);
            // `BLMOVE` can pass one element on to any number of clients, before the first reply is
            // taken.
            let reservation = caller.output_budget.map(|budget| budget.count(output.len()));
            self.waiting.reply_counted(client, output, reservation);
        }
    }

    /// Returns the next reply for a client that was waiting.
    pub fn take_reply(&mut self) -> Option<(ClientId, Vec<u8>)> {
        self.waiting.take_reply()
    }

    /// Starts or stops recording writes in the log. Replication, persistence and slot migration
    /// read this log.
    pub fn record_log(&mut self, has_reader: bool) {
        self.effects.has_reader = has_reader;
    }

    /// Size of the writes that [`Self::take_log`] has not taken yet.
    #[must_use]
    pub fn log_len(&self) -> usize {
        self.effects.len()
    }

    /// Size of the writes of the running transaction or script in the log.
    #[must_use]
    pub fn transaction_log_len(&self) -> usize {
        self.effects.group_bytes()
    }

    /// Moves the writes recorded since the last call to the end of `log`. Only whole commands and
    /// transactions are moved.
    pub fn take_log(&mut self, log: &mut Vec<u8>) {
        self.effects.take(log);
    }

    /// Finds an entry that has not expired, and returns its number for [`KeyMap::find_again`]. A
    /// reference would keep `self` borrowed while an expired key is removed.
    fn find_live(&mut self, at: KeyLocation, key: &[u8]) -> Option<usize> {
        let found = self.keys.find(at, key)?;
        if found.first_expiry() > self.now.unix_ms {
            return Some(found.number);
        }
        self.expire_on_access(at, key);
        if self.is_hidden(at, key) {
            return None;
        }
        self.keys.find(at, key).map(|found| found.number)
    }

    /// Like [`Self::find_live`], but counts a hit or a miss.
    fn find_counted(&mut self, at: KeyLocation, key: &[u8]) -> Option<Found<'_, Value>> {
        let Some(number) = self.find_live(at, key) else {
            self.usage.lookups.misses += 1;
            return None;
        };
        self.usage.lookups.hits += 1;
        Some(self.keys.find_again(at, number))
    }

    /// Returns an entry that has not expired, without marking it as used.
    pub(crate) fn peek(&mut self, at: KeyLocation, key: &[u8]) -> Option<Entry<'_, Value>> {
        let number = self.find_live(at, key)?;
        Some(self.keys.find_again(at, number).entry())
    }

    /// Like [`Self::peek`], but counts a hit or a miss, as Redis does for `EXISTS` or `TTL`.
    pub(crate) fn peek_counted(&mut self, at: KeyLocation, key: &[u8]) -> Option<Entry<'_, Value>> {
        self.find_counted(at, key).map(|found| found.entry())
    }

    /// Returns an entry that has not expired, and marks it as used.
    pub(crate) fn entry(&mut self, at: KeyLocation, key: &[u8]) -> Option<Entry<'_, Value>> {
        let access = self.access;
        let found = self.find_counted(at, key)?;
        found.set_access(access);
        Some(found.entry())
    }

    /// Returns the collection at a key, or `None` if the key is missing. Fails if the value has
    /// another type.
    pub(crate) fn collection<C: Collection>(
        &mut self,
        at: KeyLocation,
        key: &[u8],
    ) -> Result<Option<&C>, CommandError> {
        match self.entry(at, key) {
            None => Ok(None),
            Some(Entry { value: Stored::Object(value), .. }) => {
                C::from_value(value).map(Some).ok_or(CommandError::WrongType)
            }
            Some(_) => Err(CommandError::WrongType),
        }
    }

    /// Changes a collection. Creates it if the key does not exist, and removes the key if no
    /// element is left. The caller reports the change with [`Self::changed`].
    pub(crate) fn update<C: Collection, R>(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        change: impl FnOnce(&mut C) -> R,
    ) -> Result<R, CommandError> {
        let exists = self.collection::<C>(at, key)?.is_some();
        if !exists {
            let mut collection = C::default();
            let result = change(&mut collection);
            if collection.len() > 0 {
                self.set(at, key, Content::Object(collection.wrap()), NEVER);
            }
            return Ok(result);
        }
        let changed = self.keys.change(at, key, |value| {
            let collection = C::from_value_mut(value)?;
            let old_len = collection.len();
            let result = change(collection);
            let len = collection.len();
            if len != old_len {
                value.share_names(&mut self.shapes);
            }
            Some((result, len))
        });
        let (result, len) = changed.flatten().ok_or(CommandError::WrongType)?;
        if len == 0 {
            self.remove(at, key);
        }
        Ok(result)
    }

    /// Sets a key to a value, and replaces a former value of any type.
    pub(crate) fn set(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        mut content: Content<'_, Value>,
        expires_at: u64,
    ) {
        if let Content::Object(value) = &mut content {
            value.share_names(&mut self.shapes);
        }
        match self.keys.set(at, key, content, expires_at, self.access) {
            Some(Some(old)) => self.trash.add_value(old),
            None if !self.is_loading && !self.keys.foreign.contains(at.slot) => {
                self.observers.publish(&mut self.pubsub, Class::New, "new", key)
            }
            _ => {}
        }
    }

    /// Removes all keys and function libraries, without writing to the log.
    pub fn reset(&mut self) {
        self.clear();
        self.libraries.clear();
    }

    /// Removes all keys. This function writes nothing to the log; if a command such as `FLUSHALL`
    /// calls it, that command is logged.
    pub fn clear(&mut self) {
        self.in_all_databases(Self::remove_all);
        self.count_flush();
    }

    /// Removes all keys of the selected database. The caller reports that with
    /// [`Self::count_flush`].
    pub(crate) fn remove_all(&mut self) {
        if self.keys.len() > 0 {
            self.touch_all();
            self.trash.bytes += self.keys.heap_size();
            self.keys.clear().for_each(|tables| self.trash.add(tables));
            self.sweep.restart();
        }
    }

    /// Number of keys that the last `FLUSHDB` or `FLUSHALL` has removed.
    #[must_use]
    pub fn flushed_keys(&self) -> usize {
        self.flushed_keys
    }

    pub(crate) fn count_flush(&mut self) {
        self.observers.record(None, true);
        (self.changes, self.flushes) = (self.changes + 1, self.flushes + 1);
    }

    /// Removes a key. The caller reports the change with [`Self::changed`].
    pub(crate) fn remove(&mut self, at: KeyLocation, key: &[u8]) -> bool {
        let removed = self.keys.remove(at, key);
        let existed = removed.is_some();
        removed.flatten().into_iter().for_each(|object| self.trash.add_value(object));
        existed
    }

    /// Counts a change of a key by a command, and sends notifications about it.
    pub(crate) fn changed(&mut self, key: &[u8], class: Class, event: &'static str) {
        self.changes += 1;
        self.notify(key, class, event);
    }

    /// Counts a change of a key without publishing a keyspace event. Only `WATCH` and client-side
    /// caching are notified.
    pub(crate) fn changed_quietly(&mut self, key: &[u8]) {
        self.changes += 1;
        self.observers.touch(key);
        self.observers.record(Some(key), true);
    }

    /// Sends notifications about a change of a key. Call it directly only for a change without a
    /// command, such as an expiry.
    pub(crate) fn notify(&mut self, key: &[u8], class: Class, event: &'static str) {
        if !self.observers.is_idle() && !self.is_loading && !self.keys.is_foreign(key) {
            self.observers.touch(key);
            // The expiry of a hash field has the class of hashes, but no command has caused it.
            let is_unasked =
                matches!(class, Class::Expired | Class::Evicted) || event == "hexpired";
            self.observers.record(Some(key), !is_unasked);
            self.observers.publish(&mut self.pubsub, class, event, key);
        }
        if !self.waiting.is_empty() {
            self.waiting.signal(key);
        }
    }
}

/// Functions for commands that the connection handles itself, such as `CLIENT UNBLOCK`.
impl Keyspace {
    /// Time of the current turn.
    #[must_use]
    pub fn now(&self) -> Now {
        self.now
    }

    /// Ends the wait of a client, either with the reply for a timeout or with an error. Returns
    /// false if the client was not waiting.
    pub fn end_waiting(&mut self, client: ClientId, with_error: bool) -> bool {
        let Some(waiter) = self.waiting.remove(client) else { return false };
        let reply = if with_error {
            b"-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n".to_vec()
        } else {
            waiter.wait.timeout_reply
        };
        self.waiting.reply(client, reply);
        true
    }

    /// All waiting clients, each with the first key that it waits for.
    pub fn waiting_keys(&self) -> impl Iterator<Item = (ClientId, &[u8])> {
        self.waiting.first_keys()
    }

    /// Returns the number of keys that clients wait for, and of those that they wait for with
    /// `XREADGROUP`.
    #[must_use]
    pub fn count_awaited_keys(&self) -> (usize, usize) {
        (
            self.waiting.group_readers().count(),
            self.waiting.group_readers().filter(|it| *it).count(),
        )
    }

    /// Memory for the command with which a client waits; 0 if it does not wait.
    #[must_use]
    pub fn waiting_bytes(&self, client: ClientId) -> usize {
        self.waiting.bytes(client)
    }

    /// Ends the wait of a client with an error.
    pub fn refuse_waiting(&mut self, client: ClientId, error: &CommandError) {
        if let Some(waiter) = self.waiting.remove(client) {
            let mut reply = Vec::new();
            ReplyWriter::new(&mut reply, waiter.caller.protocol).error(error);
            self.waiting.reply(client, reply);
        }
    }

    /// Starts or stops recording changes of keys for [`Self::take_change`].
    pub fn record_changes(&mut self, is_needed: bool) {
        self.observers.records_changes = is_needed;
        if !is_needed {
            self.observers.changes.clear();
        }
    }

    /// Removes and returns the oldest recorded change of a key.
    pub fn take_change(&mut self) -> Option<KeyChange> {
        self.observers.changes.pop_front()
    }

    /// Whether a key exists.
    pub fn contains(&mut self, key: &[u8]) -> bool {
        self.peek(self.locate(key), key).is_some()
    }

    /// Bytes of memory that a key and its value use together.
    pub fn key_size(&mut self, key: &[u8]) -> Option<usize> {
        let entry = self.peek(self.locate(key), key)?;
        Some(entry.heap_size())
    }

    /// The kinds of keyspace events that are published (`notify-keyspace-events` in Redis).
    #[must_use]
    pub fn event_selection(&self) -> EventSelection {
        self.observers.events
    }

    /// Selects the key events that are published.
    pub fn select_events(&mut self, events: EventSelection) {
        self.observers.events = events;
    }

    /// Returns the keys in a hash slot.
    pub fn slot_keys(&self, slot: u16) -> impl Iterator<Item = &[u8]> {
        self.keys.slot_keys(slot, self.hidden_until())
    }

    /// Counts of key lookups: hits and misses. Lookups by write commands are not counted.
    #[must_use]
    pub fn lookups(&self) -> Lookups {
        self.usage.lookups
    }

    /// Resets the counts of hits, misses, expired keys and evicted keys.
    pub fn reset_statistics(&mut self) {
        self.usage.lookups = Lookups::default();
        self.expired_keys = 0;
        self.expired_fields = 0;
        self.evicted_keys = 0;
    }

    /// Number of keys in a hash slot, in all databases.
    #[must_use]
    pub fn slot_len(&self, slot: u16) -> usize {
        self.key_maps().map(|(_, keys)| keys.slot_len(slot)).sum()
    }
}
