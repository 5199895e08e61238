//! Recipients of key changes: transactions that watch keys, clients that cache keys, and
//! subscribers of key events.

use crate::{
    client::ClientId,
    databases::{DATABASES, Database},
    pubsub::{PubSub, Subscription},
};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Maximum size of the recorded changes. Beyond it, they are replaced by a change of all keys.
const CHANGE_BYTES_MAX: usize = 64 << 20;

/// Classes of key events, selected by the setting `notify-keyspace-events`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u16)]
pub(crate) enum Class {
    /// `g`: events from commands such as `DEL`, which work on any key type.
    Generic = 1,
    /// `$`
    String = 2,
    /// `l`
    List = 4,
    /// `s`
    Set = 8,
    /// `h`
    Hash = 16,
    /// `z`
    SortedSet = 32,
    /// `x`
    Expired = 64,
    /// `e`
    Evicted = 128,
    /// `t`
    Stream = 1024,
    /// `n`: a key was created.
    New = 2048,
    /// `m`: a command has tried to read a missing key.
    Miss = 4096,
}

/// The setting `notify-keyspace-events`. It selects the key events to publish and the channels to
/// publish them on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EventSelection {
    /// `K`: publish on `__keyspace@DATABASE__:KEY`.
    pub by_key: bool,
    /// `E`: publish on `__keyevent@DATABASE__:EVENT`.
    pub by_event: bool,
    /// Bit mask of the selected event classes. `LETTERS` lists the bits.
    pub(crate) classes: u16,
}

/// Each event class with its letter in `notify-keyspace-events` and its bit. The letter `A` selects
/// all classes except `n` and `m`. `d` selects the events of modules, so it has no effect.
const LETTERS: [(u8, u16); 12] = [
    (b'g', 1),
    (b'$', 2),
    (b'l', 4),
    (b's', 8),
    (b'h', 16),
    (b'z', 32),
    (b'x', 64),
    (b'e', 128),
    (b't', 1024),
    (b'd', 512),
    (b'n', 2048),
    (b'm', 4096),
];
const ALL: u16 = 0b110_1111_1111;

impl EventSelection {
    /// Parses a value of `notify-keyspace-events`. Returns `None` for an unknown letter.
    #[must_use]
    pub fn parse(text: &[u8]) -> Option<Self> {
        let mut selection = Self::default();
        for letter in text {
            match letter {
                b'K' => selection.by_key = true,
                b'E' => selection.by_event = true,
                b'A' => selection.classes |= ALL,
                other => selection.classes |= LETTERS.iter().find(|(letter, _)| letter == other)?.1,
            }
        }
        Some(selection)
    }

    pub(crate) fn includes(&self, class: Class) -> bool {
        self.classes & class as u16 != 0
    }

    /// Formats the selection as a value of `notify-keyspace-events`.
    #[must_use]
    pub fn text(&self) -> String {
        let all = self.classes & ALL == ALL;
        let mut text = String::from(if all { "A" } else { "" });
        let shown = if all { self.classes & !ALL } else { self.classes };
        let letters = LETTERS.iter().filter(|(_, bit)| shown & bit != 0);
        text.extend(letters.map(|(letter, _)| *letter as char).filter(|letter| *letter != 'm'));
        text.extend(self.by_key.then_some('K'));
        text.extend(self.by_event.then_some('E'));
        text.extend(self.includes(Class::Miss).then_some('m'));
        text
    }
}

/// A change of a key, for clients that cache keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyChange {
    /// The key. `None` if all keys were removed.
    pub key: Option<Box<[u8]>>,
    /// Whether a command of a client has caused the change. Otherwise the key has expired, or was
    /// evicted.
    pub is_by_command: bool,
}

type Key = Box<[u8]>;

/// The clients that watch one key.
#[derive(Debug, Default)]
struct Watchers {
    all: BTreeSet<ClientId>,
    /// Those that have begun after its last change. A change visits only these, so each watch is
    /// visited once.
    untouched: BTreeSet<ClientId>,
}

#[derive(Debug, Default)]
pub(crate) struct Observers {
    /// The database that all keys in calls belong to.
    pub selected: Database,
    /// Clients that watch a key for their transaction.
    watched: [BTreeMap<Key, Watchers>; DATABASES],
    /// The keys of `watched` by client.
    watched_by: BTreeMap<ClientId, Vec<(Database, Key)>>,
    /// Clients whose transaction must fail, because a watched key has changed.
    touched: BTreeSet<ClientId>,
    pub events: EventSelection,
    /// For each client, the Unix time in milliseconds at which the first of its watched keys
    /// expires.
    pub watch_expiries: BTreeMap<ClientId, u64>,
    /// Unix time in milliseconds since which a client watches a hash with expiring fields.
    pub watches_fields_since: BTreeMap<ClientId, u64>,
    /// Whether changes must be recorded, because a client caches keys.
    pub records_changes: bool,
    pub changes: VecDeque<KeyChange>,
    /// Size of the changes that were recorded since `changes` was empty.
    change_bytes: usize,
}

impl Observers {
    /// Whether `WATCH`, keyspace events and client-side caching are all unused. Checked for every
    /// write.
    pub fn is_idle(&self) -> bool {
        self.watched_by.is_empty() && self.events.classes == 0 && !self.records_changes
    }

    pub fn watch(&mut self, client: ClientId, key: &[u8]) -> bool {
        let watchers = self.watched[self.selected.index()].entry(key.into()).or_default();
        let is_new = watchers.all.insert(client);
        if is_new {
            watchers.untouched.insert(client);
            self.watched_by.entry(client).or_default().push((self.selected, key.into()));
        }
        is_new
    }

    /// Ends all watches of a client. Returns whether one of the watched keys has changed.
    pub fn unwatch(&mut self, client: ClientId) -> bool {
        for (database, key) in self.watched_by.remove(&client).unwrap_or_default() {
            let watched = &mut self.watched[database.index()];
            let watchers = watched.get_mut(&key).expect("both maps have the same pairs");
            watchers.all.remove(&client);
            watchers.untouched.remove(&client);
            if watchers.all.is_empty() {
                watched.remove(&key);
            }
        }
        self.watch_expiries.remove(&client);
        self.watches_fields_since.remove(&client);
        self.touched.remove(&client)
    }

    pub fn is_touched(&self, client: ClientId) -> bool {
        self.touched.contains(&client)
    }

    /// Keys that one client watches.
    pub fn watches_of(&self, client: ClientId) -> impl Iterator<Item = &(Database, Key)> {
        self.watched_by.get(&client).into_iter().flatten()
    }

    /// Keys that any client watches.
    pub fn watched_keys(&self) -> impl Iterator<Item = &[u8]> {
        self.watched[self.selected.index()].keys().map(AsRef::as_ref)
    }

    /// Records that a key has changed, so that transactions which watch this key will fail.
    pub fn touch(&mut self, key: &[u8]) {
        if let Some(watchers) = self.watched[self.selected.index()].get_mut(key) {
            self.touched.extend(std::mem::take(&mut watchers.untouched));
        }
    }

    /// Records a change for clients that cache keys. `None` stands for all keys.
    pub fn record(&mut self, key: Option<&[u8]>, is_by_command: bool) {
        if !self.records_changes {
            return;
        }
        let before = if self.changes.is_empty() { 0 } else { self.change_bytes };
        self.change_bytes = before + size_of::<KeyChange>() + key.map_or(0, <[u8]>::len);
        let fits = self.change_bytes <= CHANGE_BYTES_MAX;
        if !fits {
            self.changes.clear();
            self.change_bytes = 0;
        }
        self.changes
            .push_back(KeyChange { key: key.filter(|_| fits).map(Into::into), is_by_command });
    }

    /// Publishes an event, if it is selected.
    pub fn publish(&mut self, pubsub: &mut PubSub, class: Class, event: &str, key: &[u8]) {
        if !self.events.includes(class) {
            return;
        }
        if self.events.by_key {
            pubsub.publish(
                Subscription::Channel,
                &[format!("__keyspace@{}__:", self.selected).as_bytes(), key].concat(),
                event.as_bytes(),
            );
        }
        if self.events.by_event {
            pubsub.publish(
                Subscription::Channel,
                format!("__keyevent@{}__:{event}", self.selected).as_bytes(),
                key,
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_many_changes_become_a_change_of_all_keys() {
        let mut observers = Observers { records_changes: true, ..Observers::default() };
        let key = vec![0; CHANGE_BYTES_MAX / 4];
        (0..4).for_each(|_| observers.record(Some(&key), true));
        assert!(observers.changes == [KeyChange { key: None, is_by_command: true }]);
    }
}
