//! State of the plane, with `step` and `poll`.

use crate::{
    Audience, ConfigKey, Details, Effect, Entry, Grays, HistoryRow, Input, LoadedRows, Output,
    Refusal, Reply, Request, Rollout, ViewUpdate,
    check::{self, CONTENT_BYTES_MAX},
    history::{HISTORY_REPLY_BYTES_MAX, HISTORY_REPLY_ROWS_MAX, History, HistoryRead},
    listeners::{LISTENERS_MAX, Listener, Listeners},
    many,
    model::Pattern,
    restore::CurrentVersion,
    retention::{HISTORY_DELETED_ROWS_MAX, Retention},
    review::RequestStore,
    rollout::Driver,
    unknown::{Deletions, has_content},
};
use base::{ConnectionId, Instant, Now, RequestId, Revision};
use data_encoding::HEXLOWER;
use md5::{Digest, Md5};
use plane::{Outbox, Usage, Watchers, WorkBudget};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

/// Maximum size of all current entries (1 GiB), which are held in memory. Not a setting, because
/// `apply` must give the same result on every node.
pub const CONTENTS_BYTES_MAX: u64 = 1 << 30;
/// Maximum number of history reads that wait for the disk.
pub const LOADS_MAX: usize = 1024;

/// Settings that may differ between nodes. `apply` uses none of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Defaults to [`LISTENERS_MAX`].
    pub listeners_max: usize,
    /// Defaults to [`CONTENT_BYTES_MAX`].
    pub content_bytes_max: usize,
    /// Size of the [`WorkBudget`] for notifications; at least 1.
    pub work_per_wake: usize,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            listeners_max: LISTENERS_MAX,
            content_bytes_max: CONTENT_BYTES_MAX,
            work_per_wake: plane::WORK_PER_WAKE,
        }
    }
}

#[derive(Debug)]
pub struct Config {
    pub(crate) settings: Settings,
    pub(crate) retention: Retention,
    /// Differs from `retention` only within `apply`, and during a restore.
    pub(crate) published_retention: Retention,
    pub(crate) deleted_rows_max: u64,
    pub(crate) contents_bytes_max: u64,
    pub(crate) entries: BTreeMap<ConfigKey, Arc<Entry>>,
    /// Gray versions by config. A config without gray versions has no entry in this map.
    pub(crate) grays: BTreeMap<ConfigKey, Arc<Grays>>,
    /// Size of all entries and gray versions.
    pub(crate) contents_bytes: Usage,
    pub(crate) history: History,
    /// No history row is newer than this, and all future ones will be.
    pub(crate) newest_revision: Revision,
    pub(crate) deletions: Deletions,
    /// Time at which this node proposed a command for `Input::MaintainHistory` that is not applied
    /// yet.
    pub(crate) maintenance_proposed: Option<Instant>,
    /// During a restore, the versions whose content has not arrived yet, by the key of its row in
    /// [`crate::format::KeyOrder::ByName`].
    pub(crate) awaiting_content: BTreeMap<Vec<u8>, Vec<CurrentVersion>>,
    /// Entries from before the last `Reset` whose keys the restore has not delivered yet. Readers
    /// still see them until the restore ends.
    pub(crate) before_reset: BTreeMap<ConfigKey, Arc<Entry>>,
    /// Gray versions as readers currently see them. During a restore, this map keeps the old
    /// versions while `grays` is rebuilt, so that no client briefly falls back to the formal
    /// version. At all other times, it equals `grays`.
    pub(crate) published_grays: BTreeMap<ConfigKey, Arc<Grays>>,
    /// For each config, its running rollout or the result of its most recent rollout.
    pub(crate) rollouts: BTreeMap<ConfigKey, Arc<Rollout>>,
    pub(crate) driver: Driver,
    pub(crate) change_requests: RequestStore,
    pub(crate) restoring: bool,
    /// The views contain everything that was committed before this time.
    pub(crate) confirmed: Option<Instant>,
    pub(crate) listeners: Listeners,
    pub(crate) outbox: Outbox<ConfigKey, Listener>,
    pub(crate) budget: WorkBudget,
    /// Time of the latest step.
    now: Instant,
    pub(crate) watchers: Watchers<Pattern>,
    loads: BTreeMap<u64, HistoryReader>,
    load_last: u64,
    pub(crate) outputs: VecDeque<Output>,
}

/// A request that waits for history rows.
#[derive(Clone, Copy, Debug)]
struct HistoryReader {
    to: ConnectionId,
    id: RequestId,
    /// Total number of history rows of the config. Set only for a `Request::HistoryPage`.
    count: Option<usize>,
}

impl HistoryReader {
    fn reply(self, rows: Result<Vec<HistoryRow>, String>) -> Output {
        let reply = match (rows, self.count) {
            (Ok(rows), None) => Reply::History(rows),
            (Ok(rows), Some(count)) => Reply::HistoryPage { count, rows },
            (Err(why), _) => Reply::Refused(Refusal::Unreadable(why)),
        };
        Output::Reply { to: self.to, id: self.id, reply }
    }
}

impl Config {
    #[must_use]
    pub fn new(settings: Settings) -> Self {
        Self {
            settings,
            retention: Retention::default(),
            published_retention: Retention::default(),
            deleted_rows_max: HISTORY_DELETED_ROWS_MAX,
            contents_bytes_max: CONTENTS_BYTES_MAX,
            entries: BTreeMap::new(),
            grays: BTreeMap::new(),
            contents_bytes: Usage::default(),
            history: History::default(),
            newest_revision: Revision(0),
            deletions: Deletions::default(),
            maintenance_proposed: None,
            awaiting_content: BTreeMap::new(),
            before_reset: BTreeMap::new(),
            published_grays: BTreeMap::new(),
            rollouts: BTreeMap::new(),
            driver: Driver::default(),
            change_requests: RequestStore::default(),
            restoring: false,
            confirmed: None,
            listeners: Listeners::default(),
            outbox: Outbox::default(),
            budget: WorkBudget::new(settings.work_per_wake),
            now: Instant::START,
            watchers: Watchers::default(),
            loads: BTreeMap::new(),
            load_last: 0,
            outputs: VecDeque::new(),
        }
    }

    /// Number of (listener, config key) pairs.
    #[must_use]
    pub fn listeners_len(&self) -> usize {
        self.listeners.len()
    }

    /// Work since the start, in the items of a [`WorkBudget`]: keys that listeners have requested
    /// or left.
    #[must_use]
    pub fn work_done(&self) -> u64 {
        self.listeners.work_done()
    }

    pub fn step(&mut self, now: Now, input: Input) {
        self.now = now.instant;
        match input {
            Input::Closed(connection) => {
                self.listeners.close(connection);
                self.watchers.close(connection);
            }
            Input::Request { from, id, request } => self.request(now, from, id, request),
            Input::Restore(piece) => self.restore(piece),
            Input::Reset => self.reset(),
            Input::Restored => self.finish_restore(),
            Input::Confirmed(at) => {
                self.confirmed = Some(at);
                self.notify_confirmed();
            }
            Input::Loaded { id, rows } => self.loaded(id, rows),
            Input::Leads(is_leader) => self.set_leader(now, is_leader),
            Input::Applied => self.update_step_timers(now),
            Input::Observed { rollout, started, instances, listeners } => {
                self.continue_rollout(now, (rollout, started), instances, listeners);
            }
            Input::Decided(decision) => self.rollout_decided(decision),
            Input::MaintainHistory { reached_ms, disks } => {
                self.maintain_history(now.instant, reached_ms, disks);
            }
            Input::Wake => {
                self.budget.refill();
                self.notify_confirmed();
                self.observe_rollouts(now);
            }
        }
    }

    /// Next output to carry out, if any.
    pub fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Time at which `Input::Wake` is due.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        let is_idle = self.outbox.is_empty()
            && !self.watchers.is_announcing()
            && self.next_confirmed().is_none();
        if is_idle { self.driver.deadline() } else { Some(self.now) }
    }

    #[must_use]
    pub fn entry(&self, key: &ConfigKey) -> Option<&Arc<Entry>> {
        self.entries.get(key)
    }

    /// All configs, ordered by their keys.
    pub fn entries(&self) -> impl Iterator<Item = &Arc<Entry>> {
        self.entries.values()
    }

    /// Views of all configs, then of all gray versions, then of the retention, for checkers.
    #[must_use]
    pub fn views_from_scratch(&self) -> Vec<ViewUpdate> {
        let entries = self.entries.values().cloned().map(ViewUpdate::Entry);
        let grays = self.grays.values().cloned().map(ViewUpdate::Grays);
        entries.chain(grays).chain([ViewUpdate::Retention(self.retention)]).collect()
    }

    #[must_use]
    pub fn entries_count(&self) -> usize {
        self.entries.len()
    }

    /// Size of all configs and gray versions in bytes, as it counts against [`CONTENTS_BYTES_MAX`].
    #[must_use]
    pub fn contents_bytes(&self) -> u64 {
        self.contents_bytes.total()
    }

    fn request(&mut self, now: Now, to: ConnectionId, id: RequestId, request: Request) {
        let refuse = |refusal| Output::Reply { to, id, reply: Reply::Refused(refusal) };
        let answer = self.answer(now, to, id, request).unwrap_or_else(refuse);
        self.outputs.push_back(answer);
    }

    /// The proposal, the reply or the disk read that a request leads to.
    fn answer(
        &mut self,
        now: Now,
        to: ConnectionId,
        id: RequestId,
        request: Request,
    ) -> Result<Output, Refusal> {
        let propose = |command| Output::Propose { to, id, command };
        let reply = |reply| Output::Reply { to, id, reply };
        match request {
            Request::Write(write) => self.command_for(write, now.unix_ms).map(propose),
            Request::ReadRollout { key } => {
                Ok(reply(Reply::Rollout(self.rollouts.get(&key).cloned())))
            }
            Request::Review(request) => self.review_request(now, to, id, request),
            Request::CheckMany { patches } => {
                self.check_many(patches).map(Reply::Checked).map(reply)
            }
            Request::Listen { listener, items, audience, is_confirmed } => {
                self.listen((to, listener), items, audience, is_confirmed).map(reply)
            }
            Request::Received { listener, key, md5 } => {
                self.listeners.set_held_md5((to, listener), &key, md5);
                Ok(reply(Reply::Listening(Vec::new())))
            }
            Request::Unlisten { listener, keys } => {
                self.listeners.unlisten((to, listener), &keys);
                Ok(reply(Reply::Listening(Vec::new())))
            }
            Request::Changes { query } => self.changes(query).map(reply),
            Request::Deleted { after } => self.deleted(&after).map(reply),
            Request::History { key, before, limit } => {
                self.load(HistoryReader { to, id, count: None }, &key, before, 0, limit)
            }
            Request::HistoryPage { key, offset, limit } => {
                let count = Some(self.history.count(&key));
                self.load(HistoryReader { to, id, count }, &key, None, offset, limit)
            }
            Request::SetRetention { patch } => patch.into_command().map(propose),
            Request::Watch { pattern } => self.watch(to, pattern).map(reply),
            Request::Unwatch { pattern } => Ok(reply(self.unwatch(to, &pattern))),
            Request::ListenersAt { address } => Ok(reply(self.listeners.at(&address))),
            Request::Listeners { key } => Ok(reply(self.listeners.list(&key))),
        }
    }

    fn watch(&mut self, connection: ConnectionId, pattern: Pattern) -> Result<Reply, Refusal> {
        let watching = self.watchers.watch(connection, pattern);
        watching.map(|()| Reply::Watching).map_err(|limit| Refusal::TooManyPatterns { limit })
    }

    fn unwatch(&mut self, connection: ConnectionId, pattern: &Pattern) -> Reply {
        self.watchers.unwatch(connection, pattern);
        Reply::Watching
    }

    /// Registers a listener. The reply lists the keys whose current md5 differs from the md5 that
    /// the client sent. Notifications are sent only for changes that happen after this call, and
    /// for differences that cannot be reported yet.
    fn listen(
        &mut self,
        listener: (ConnectionId, u64),
        items: Vec<(ConfigKey, Arc<str>)>,
        audience: Audience,
        is_confirmed: bool,
    ) -> Result<Reply, Refusal> {
        let mut current = BTreeMap::new();
        let mut differing = Vec::new();
        let mut kept = Vec::new();
        for (key, held) in items {
            check::key(&key)?;
            let md5 = if has_content(&held) && self.is_unknown(&key) {
                kept.push(key.clone());
                Arc::clone(&held)
            } else if is_confirmed {
                self.visible_md5(&key, &audience)
            } else {
                // It may be newer than this node's: md5s have no order, and an empty one may stand
                // for a deletion.
                Arc::clone(&held)
            };
            let differs = md5 != held;
            if current.insert(key.clone(), (held, md5)).is_none() && differs {
                differing.push(key);
            }
        }
        let limit = self.settings.listeners_max;
        let withheld_since = (!is_confirmed).then_some(self.now);
        self.listeners.listen(listener, current, audience, limit, withheld_since)?;
        for key in kept {
            self.listeners.keep(listener, key);
        }
        Ok(Reply::Listening(differing))
    }

    fn load(
        &mut self,
        reader: HistoryReader,
        key: &ConfigKey,
        before: Option<Revision>,
        offset: usize,
        limit: usize,
    ) -> Result<Output, Refusal> {
        self.require_whole_history()?;
        let limit = limit.min(HISTORY_REPLY_ROWS_MAX);
        let wanted = self.history.newest(key, before, offset, limit, HISTORY_REPLY_BYTES_MAX);
        if wanted.is_empty() {
            return Ok(reader.reply(Ok(Vec::new())));
        }
        if self.loads.len() >= LOADS_MAX {
            return Err(Refusal::HistoryBusy(format!(
                "{LOADS_MAX} history reads are waiting for the disk: try again"
            )));
        }
        self.load_last += 1;
        self.loads.insert(self.load_last, reader);
        let read = HistoryRead { key: key.clone(), revisions: wanted };
        Ok(Output::Effect(Effect::Load { id: self.load_last, read }))
    }

    fn loaded(&mut self, load: u64, rows: LoadedRows) {
        let reader = self.loads.remove(&load).expect("each Load is answered once");
        self.outputs.push_back(reader.reply(rows));
    }

    /// Stores an entry, publishes it and notifies its listeners.
    pub(crate) fn put(&mut self, entry: Arc<Entry>) {
        self.contents_bytes.add(&entry.key.namespace, weight_of(&entry));
        self.outputs.push_back(Output::Publish(ViewUpdate::Entry(Arc::clone(&entry))));
        if let Some(replaced) = self.entries.insert(entry.key.clone(), Arc::clone(&entry)) {
            self.contents_bytes.remove(&entry.key.namespace, weight_of(&replaced));
        }
        self.notify(&entry.key);
    }

    /// Removes an entry and its view, and notifies its listeners.
    pub(crate) fn retire(&mut self, key: &ConfigKey) {
        let Some(entry) = self.entries.remove(key) else { return };
        self.contents_bytes.remove(&key.namespace, weight_of(&entry));
        self.outputs.push_back(Output::Publish(ViewUpdate::Removed(key.clone())));
        self.notify(key);
        self.announce(key);
    }

    /// The formal version that readers see, also during a restore.
    pub(crate) fn published_entry(&self, key: &ConfigKey) -> Option<&Arc<Entry>> {
        self.entries.get(key).or_else(|| self.before_reset.get(key))
    }
}

pub(crate) fn subject(key: &ConfigKey) -> journal::Subject {
    let ConfigKey { namespace, group, data_id } = key.clone();
    journal::Subject::Config { namespace, group, data_id }
}

/// Size of an entry as it counts against the quota, in bytes.
pub(crate) fn weight_of(entry: &Entry) -> u64 {
    weight(&entry.content, &entry.details)
}

/// Quota usage of an entry with this content and these details, in bytes: the lengths of the
/// texts, plus a fixed 512 bytes for names, content type and all other fields.
pub(crate) fn weight(content: &Arc<str>, details: &Details) -> u64 {
    const ENTRY_BYTES: usize = 512;
    (ENTRY_BYTES + content.len() + many::bytes_of(details) - details.content_type.len()) as u64
}

/// MD5 of a UTF-8 text in lower-case hex, as SDKs compute it to compare contents. Not suitable for
/// secrets.
#[must_use]
pub fn md5_hex(text: &str) -> String {
    HEXLOWER.encode(&Md5::digest(text.as_bytes()))
}
