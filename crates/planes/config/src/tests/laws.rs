//! Property tests: `apply` is deterministic, matches a simple model, and its rows restore the same
//! state.

use super::scripts::{connection, first_change, key, publish, publish_gray};
use crate::{
    Action, Audience, Author, Command, Config, Effect, Entry, Gray, GrayName, GrayRule,
    HistoryCommand, HistoryRead, HistoryRow, Input, Operation, Outcome, Output, Settings,
    SizeLimit, ViewUpdate, Write,
    format::{key_order::by_name, rows},
    md5_hex,
};
use base::{ConnectionId, Duration, LogIndex, Now, RequestId, Revision, Row};
use proptest::prelude::*;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use testkit::Tables;

const VERSIONS_MAX: usize = 4;
const HISTORY_BYTES_MAX: u64 = 10_000;
const QUOTA: u64 = 3 * 512 + 2500;

#[derive(Clone, Debug)]
enum Change {
    Publish { key: u8, content: String, cas: Option<String> },
    Remove { key: u8 },
    Purge { key: u8 },
    PublishGray { key: u8, rule: GrayRule, content: String, cas: Option<String> },
    RemoveGray { key: u8, name: GrayName },
    Many(Vec<(u8, Option<String>, Option<String>)>),
}

fn gray_rules() -> impl Strategy<Value = GrayRule> {
    prop_oneof![
        "[12](,[34])?".prop_map(|addresses| GrayRule::Beta(addresses.into())),
        "[abc]".prop_map(|tag| GrayRule::Tag(tag.into())),
    ]
}

fn changes() -> impl Strategy<Value = Vec<(Change, u64)>> {
    let content = prop_oneof![Just("x".to_string()), Just("y".repeat(600)), Just("z".repeat(1900))];
    let cas = proptest::option::weighted(0.3, content.clone());
    let gray = (0..4u8, gray_rules(), content.clone(), cas.clone())
        .prop_map(|(key, rule, content, cas)| Change::PublishGray { key, rule, content, cas });
    let ungray = (0..4u8, gray_rules())
        .prop_map(|(key, rule)| Change::RemoveGray { key, name: rule.name() });
    let publish = (0..4u8, content, cas).prop_map(|(key, content, cas)| Change::Publish {
        key,
        content,
        cas,
    });
    let remove = (0..4u8).prop_map(|key| Change::Remove { key });
    let purge = (0..4u8).prop_map(|key| Change::Purge { key });
    let remove = prop_oneof![3 => remove, 1 => purge];
    let some = || prop_oneof![Just("x".to_string()), Just("y".repeat(600))];
    let one = (proptest::option::weighted(0.7, some()), proptest::option::weighted(0.2, some()));
    let many = proptest::collection::btree_map(0..4u8, one, 1..4).prop_map(|changes| {
        Change::Many(changes.into_iter().map(|(key, (to, cas))| (key, to, cas)).collect())
    });
    // Times may go back, because proposing nodes have different clocks.
    proptest::collection::vec(
        (prop_oneof![4 => publish, 2 => remove, 2 => gray, 1 => ungray, 2 => many], 0..120u64),
        1..60,
    )
}

fn command(change: &Change, at_ms: u64) -> Command {
    match change {
        Change::Publish { key, content, cas } => {
            let cas = cas.as_deref().map(md5_hex);
            let request = publish(&key.to_string(), content, cas.as_deref());
            let now = Now::START.after(Duration::from_millis(at_ms));
            proposed(&mut Config::new(Settings::default()), now, request)
        }
        Change::PublishGray { key, rule, content, cas } => {
            let cas = cas.as_deref().map(md5_hex);
            let request = publish_gray(&key.to_string(), rule.clone(), content, cas.as_deref());
            let now = Now::START.after(Duration::from_millis(at_ms));
            proposed(&mut Config::new(Settings::default()), now, request)
        }
        Change::Many(changes) => {
            let one = |(id, to, cas): &(u8, Option<String>, Option<String>)| crate::Change {
                key: key(&id.to_string()),
                cas_md5: cas.as_deref().map(|cas| md5_hex(cas).into()),
                to: to.as_deref().map(|to| (to.into(), crate::Details::default())),
            };
            let changes = changes.iter().map(one).collect();
            let author = Author { user: "bob".into(), ..Author::default() };
            let now = Now::START.after(Duration::from_millis(at_ms));
            let request = crate::Request::write(Action::replace_all(changes), author);
            proposed(&mut Config::new(Settings::default()), now, request)
        }
        Change::RemoveGray { key: id, name } => {
            by_bob(Action::RemoveGray { key: key(&id.to_string()), name: name.clone() }, at_ms)
        }
        Change::Purge { key: id } => by_bob(Action::Purge { key: key(&id.to_string()) }, at_ms),
        Change::Remove { key: id } => by_bob(Action::Remove { key: key(&id.to_string()) }, at_ms),
    }
}

pub(super) fn by_bob(action: Action, at_ms: u64) -> Command {
    let write = Box::new(Write::new(action, Author { user: "bob".into(), ..Author::default() }));
    Command::Write { write, at_ms }
}

pub(super) fn proposed(config: &mut Config, now: Now, request: crate::Request) -> Command {
    let from = ConnectionId { node: base::NodeId(1), boot: base::HybridTime(0), counter: 1 };
    config.step(now, Input::Request { from, id: RequestId(1), request });
    match config.poll() {
        Some(Output::Propose { command, .. }) => command,
        other => panic!("not proposed: {other:?}"),
    }
}

fn small() -> Config {
    let mut config = Config::new(Settings::default());
    config.retention.versions = VERSIONS_MAX as u32;
    config.retention.size = SizeLimit::Bytes(HISTORY_BYTES_MAX);
    config.published_retention = config.retention;
    // The model has one namespace, which gets half of the total.
    config.contents_bytes_max = 2 * QUOTA;
    config
}

fn is_equal(a: &Entry, b: &Entry) -> bool {
    (&a.content, &a.details) == (&b.content, &b.details)
}

/// Simple reference implementation of `apply`. It searches lists instead of using indexes.
#[derive(Default)]
struct Model {
    entries: Vec<Entry>,
    grays: Vec<Gray>,
    history: Vec<HistoryRow>,
}

impl Model {
    fn apply(&mut self, index: u64, command: &Command) -> Outcome {
        let Command::Write { write, at_ms } = command.clone() else { panic!("not a write") };
        let before = self.entries.clone();
        let outcome = self.write(index, write.action, write.author, at_ms);
        let published = self.entries.iter().filter(|it| it.revision.0 == index).count();
        let removed =
            before.iter().filter(|old| self.entries.iter().all(|it| it.key != old.key)).count();
        for row in self.history.iter_mut().filter(|it| it.revision.0 == index && it.gray.is_none())
        {
            row.batch_size = Some((published + removed) as u16);
        }
        outcome
    }

    fn write(&mut self, index: u64, action: Action, author: Author, at_ms: u64) -> Outcome {
        let revision = Revision(index);
        match action {
            Action::PublishGray { key, rule, to, cas_md5 } => {
                let crate::StampedContent { content, md5, details } = to;
                let same = |gray: &&Gray| gray.entry.key == key && gray.rule.name() == rule.name();
                let old = self.grays.iter().find(same).cloned();
                if let (Some(old), Some(cas)) = (&old, cas_md5)
                    && old.entry.md5 != cas
                {
                    return Outcome::conflict(old.entry.md5.clone());
                }
                let first = old.as_ref().map(|old| (old.entry.created, old.entry.created_ms));
                let (created, created_ms) = first.unwrap_or((revision, at_ms));
                let modified_ms = at_ms;
                #[rustfmt::skip]
                let entry = Entry {
                    key, content, md5, details: *details, revision, created, created_ms, modified_ms, author,
                };
                let gray = Gray { rule: rule.clone(), entry: entry.clone() };
                let before = old.as_ref().map_or(0, gray_weight);
                if (self.weight() - before + gray_weight(&gray)) as u64 > QUOTA
                    && gray_weight(&gray) > before
                {
                    return Outcome::QuotaExceeded { bytes_max: QUOTA };
                }
                if old.as_ref().is_some_and(|old| old.rule == rule && is_equal(&old.entry, &entry))
                {
                    return Outcome::Unchanged;
                }
                self.grays.retain(|other| Some(other) != old.as_ref());
                self.grays.push(gray);
                let operation = if old.is_some() { Operation::Update } else { Operation::Insert };
                self.remember(HistoryRow::new(revision, operation, entry, Some(rule)));
                Outcome::Published(revision)
            }
            Action::Publish(changes) => {
                let old = |key: &crate::ConfigKey| {
                    self.entries.iter().find(|entry| entry.key == *key).cloned()
                };
                let conflict = |(at, change): (usize, &crate::StampedChange)| {
                    let wanted = change.cas_md5.as_ref()?;
                    let current = old(&change.key).map(|entry| entry.md5);
                    if current.is_none() && change.may_create {
                        return None;
                    }
                    let current_md5 = current.unwrap_or_default();
                    (*wanted != current_md5).then_some(crate::Conflict { at, current_md5 })
                };
                let conflicts: Vec<_> = changes.iter().enumerate().filter_map(conflict).collect();
                if !conflicts.is_empty() {
                    return Outcome::Conflicts(conflicts);
                }
                let before: usize =
                    changes.iter().filter_map(|change| old(&change.key)).map(|e| weight(&e)).sum();
                let contents = changes.iter().filter_map(|change| change.to.as_ref());
                let after: usize = contents.map(|to| 512 + to.content.len()).sum();
                if after > before && (self.weight() - before + after) as u64 > QUOTA {
                    return Outcome::QuotaExceeded { bytes_max: QUOTA };
                }
                let entries_before = self.entries.clone();
                for (place, change) in changes.into_iter().enumerate() {
                    let crate::StampedChange { key, to, .. } = change;
                    let (author, Some(to)) = (author.clone(), to) else {
                        let author = author.clone();
                        self.write(index, Action::Remove { key }, author, at_ms);
                        continue;
                    };
                    let crate::StampedContent { content, md5, details } = to;
                    let old = self.entries.iter().find(|entry| entry.key == key).cloned();
                    let first = old.as_ref().map(|old| (old.created, old.created_ms));
                    let new = (Revision(index + ((place as u64) << 44)), at_ms);
                    let ((created, created_ms), modified_ms) = (first.unwrap_or(new), at_ms);
                    #[rustfmt::skip]
                    let entry = Entry {
                        key, content, md5, details: *details, revision, created, created_ms, modified_ms, author,
                    };
                    if old.as_ref().is_some_and(|old| is_equal(old, &entry)) {
                        continue;
                    }
                    self.entries.retain(|other| other.key != entry.key);
                    self.entries.push(entry.clone());
                    let operation = old.map_or(Operation::Insert, |_| Operation::Update);
                    self.remember(HistoryRow::new(revision, operation, entry, None));
                }
                if self.entries == entries_before {
                    Outcome::Unchanged
                } else {
                    Outcome::Published(revision)
                }
            }
            Action::RemoveGray { key, name } => {
                let same = |gray: &Gray| gray.entry.key == key && gray.rule.name() == name;
                let Some(at) = self.grays.iter().position(same) else {
                    return Outcome::Removed { existed: false };
                };
                let Gray { rule, mut entry } = self.grays.remove(at);
                (entry.author, entry.modified_ms) = (author, at_ms);
                let (operation, gray) = (Operation::Delete, Some(rule));
                self.remember(HistoryRow::new(revision, operation, entry, gray));
                Outcome::Removed { existed: true }
            }
            Action::Remove { key } => {
                let Some(at) = self.entries.iter().position(|entry| entry.key == key) else {
                    return Outcome::Removed { existed: false };
                };
                let mut entry = self.entries.remove(at);
                (entry.author, entry.modified_ms) = (author, at_ms);
                let operation = Operation::Delete;
                self.remember(HistoryRow::new(revision, operation, entry, None));
                Outcome::Removed { existed: true }
            }
            Action::Purge { key } => {
                let past: Vec<_> =
                    self.past().filter(|row| row.entry.key == key).cloned().collect();
                self.history.retain(|row| !past.contains(row));
                Outcome::Purged { versions: past.len() }
            }
            other => unreachable!("other modules test {other:?}"),
        }
    }

    fn remember(&mut self, row: HistoryRow) {
        let key = row.entry.key.clone();
        self.history.push(row);
        let of_key = self.history.iter().filter(|row| row.entry.key == key).count();
        for _ in VERSIONS_MAX..of_key {
            let oldest = self.past().find(|row| row.entry.key == key).cloned();
            self.history.retain(|row| Some(row) != oldest.as_ref());
        }
        while self.history_bytes() > HISTORY_BYTES_MAX {
            let age =
                |row: &&HistoryRow| (self.next(row).unwrap_or(row).revision, row.entry.key.clone());
            let oldest = self.past().min_by_key(age).cloned();
            self.history.retain(|row| Some(row) != oldest.as_ref());
        }
    }

    fn past(&self) -> impl Iterator<Item = &HistoryRow> {
        self.history.iter().filter(|row| {
            let mut current = self.entries.iter().chain(self.grays.iter().map(|gray| &gray.entry));
            !current.any(|entry| *entry == row.entry)
        })
    }

    fn next(&self, row: &HistoryRow) -> Option<&HistoryRow> {
        self.history.iter().find(|it| it.entry.key == row.entry.key && it.revision > row.revision)
    }

    fn history_bytes(&self) -> u64 {
        let version =
            |row: &HistoryRow| (row.gray.as_ref().map(GrayRule::name), row.entry.md5.clone());
        let size = |row: &HistoryRow| {
            let is_shared = row.operation != Operation::Delete
                && row.entry.content.len() > rows::INLINE_BYTES_MAX
                && self.next(row).map(version) == Some(version(row));
            let content = if is_shared { 0 } else { row.entry.content.len() };
            1024 + "text".len() + content + row.gray.as_ref().map_or(0, |rule| rule.text().len())
        };
        self.past().map(size).sum::<usize>() as u64
    }

    fn weight(&self) -> usize {
        self.entries.iter().map(weight).chain(self.grays.iter().map(gray_weight)).sum()
    }
}

/// Reads the whole history, by key and revision. Asserts that the tables hold no other history row
/// and no other content.
pub(super) fn stored_history(config: &Config, tables: &Tables) -> Vec<HistoryRow> {
    let keys = tables.0.keys().filter(|(table, _)| [rows::HISTORY, rows::CONTENTS].contains(table));
    let unread = std::cell::RefCell::new(BTreeSet::from_iter(keys.cloned()));
    let mut found = Vec::new();
    for (key, revision) in config.history_rows() {
        let rows = HistoryRead { key: key.clone(), revisions: vec![revision] }.run(|table, key| {
            let key = (table, key.to_vec());
            unread.borrow_mut().remove(&key);
            Ok(tables.0.get(&key).cloned())
        });
        found.extend(rows.expect("readable"));
    }
    assert_eq!(unread.into_inner(), BTreeSet::new());
    found
}

/// Gives the history rows and contents the keys that they had before protocol 6.
pub(super) fn order_by_name(tables: &mut Tables) {
    for ((table, key), value) in std::mem::take(&mut tables.0) {
        let is_ordered = [rows::HISTORY, rows::CONTENTS].contains(&table);
        let key = if is_ordered { by_name(&key) } else { key };
        tables.0.insert((table, key), value);
    }
}

fn weight(entry: &Entry) -> usize {
    512 + entry.content.len()
}

fn gray_weight(gray: &Gray) -> usize {
    weight(&gray.entry) + gray.rule.text().len()
}

fn restored(tables: &Tables, piece: usize) -> Config {
    let mut config = small();
    // Any order works, as long as the contents come last.
    let mut rows = tables.rows();
    if piece % 2 == 1 {
        rows.reverse();
        rows.sort_by_key(|row| row.table == rows::CONTENTS);
    }
    for rows in rows.chunks(piece) {
        config.step(Now::START, Input::Restore(rows.to_vec().into()));
    }
    config.step(Now::START, Input::Restored);
    while config.poll().is_some() {}
    config
}

proptest! {
    #[test]
    fn apply_matches_model_and_rows_restore_state(
        changes in changes(),
        piece in 1..9usize,
        finalized: proptest::sample::Index,
    ) {
        let (mut one, mut two, mut model) = (small(), small(), Model::default());
        let mut tables = Tables::default();
        let mut clock_ms = 0;
        for (at, (change, jitter)) in changes.iter().enumerate() {
            clock_ms += 10;
            let command = command(change, clock_ms + jitter);
            let index = at as u64 + 1;
            if at == finalized.index(changes.len()) {
                order_by_name(&mut tables);
            }
            let applied = one.apply(LogIndex(index), command.clone());
            prop_assert_eq!(&applied, &two.apply(LogIndex(index), command.clone()));
            prop_assert_eq!(&applied.outcome, &model.apply(index, &command));
            while one.poll().is_some() {}
            tables.write(applied.rows);
            model.history.sort_by_key(|row| (row.entry.key.clone(), row.revision));
            prop_assert_eq!(&stored_history(&one, &tables), &model.history, "after {}", index);
            prop_assert_eq!(one.history_bytes(), model.history_bytes());
            for entry in &model.entries {
                prop_assert_eq!(entry, &*one.entries[&entry.key]);
            }
            for gray in &model.grays {
                prop_assert_eq!(gray, &*one.grays[&gray.entry.key].versions[&gray.rule.name()]);
            }
            prop_assert_eq!(one.contents_bytes(), model.weight() as u64);
            // Restores `two` from the rows, as after a restart. This must not change later results.
            two = restored(&tables, piece);
            prop_assert_eq!(&one.entries, &two.entries);
            prop_assert_eq!(&one.grays, &two.grays);
            prop_assert_eq!(&one.grays, &one.published_grays);
            prop_assert_eq!(&two.grays, &two.published_grays);
            prop_assert_eq!(&one.contents_bytes, &two.contents_bytes);
            prop_assert_eq!(&one.history, &two.history);
        }
    }

    #[test]
    fn junk_rows_never_panic(table in 0..4u8, key: Vec<u8>, mut value: Vec<u8>) {
        value.insert(0, 2);
        let mut config = small();
        config.step(Now::START, Input::Restore(vec![Row { table, key, value: Some(value) }].into()));
        prop_assert!(matches!(config.poll(), Some(Output::Halt(_))));
    }
}

/// Properties of one of the six test clients. The clients use four addresses, and some of them have
/// a tag.
fn audience(client: u64) -> Audience {
    Audience {
        addresses: vec![(client % 4 + 1).to_string().as_str().into()],
        tag: (!client.is_multiple_of(3)).then(|| ["a", "b"][(client % 2) as usize].into()),
        ..Audience::default()
    }
}

fn listen(config: &mut Config, client: u64, held: &BTreeMap<(u64, u8), Arc<str>>) {
    let from = ConnectionId { node: base::NodeId(1), boot: base::HybridTime(0), counter: client };
    let item = |id: u8| {
        let md5 = held.get(&(client, id)).cloned().unwrap_or_default();
        (key(&id.to_string()), md5)
    };
    let items = (0..4).map(item).collect();
    let request = crate::Request::Listen {
        listener: 0,
        items,
        audience: audience(client),
        is_confirmed: true,
    };
    config.step(Now::START, Input::Request { from, id: RequestId(1), request });
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    /// A client that follows the notifications always knows the md5 it would read, and receives no
    /// redundant notification. Restoring an identical snapshot notifies nobody.
    #[test]
    fn notified_listeners_know_current_md5(changes in changes()) {
        let mut config = small();
        let mut held: BTreeMap<(u64, u8), Arc<str>> = BTreeMap::new();
        let mut tables = Tables::default();
        for client in 0..6 {
            listen(&mut config, client, &held);
        }
        while config.poll().is_some() {}
        for (at, (change, jitter)) in changes.iter().enumerate() {
            let index = at as u64 + 1;
            let command = command(change, index * 10 + jitter);
            tables.write(config.apply(LogIndex(index), command).rows);
            while let Some(output) = config.poll() {
                if let Output::Effect(Effect::Notify { to, key, md5, .. }) = output {
                    let id = key.data_id.parse().expect("a number");
                    let before = held.insert((to.counter, id), md5.clone()).unwrap_or_default();
                    prop_assert_ne!(before, md5);
                }
            }
            for (client, id) in (0..6).flat_map(|client| (0..4).map(move |id| (client, id))) {
                let seen = config.visible_md5(&key(&id.to_string()), &audience(client));
                let known = held.get(&(client, id)).cloned().unwrap_or_default();
                prop_assert_eq!(known, seen, "client {} and config {} after {}", client, id, index);
            }
        }
        config.step(Now::START, Input::Reset);
        for row in tables.rows() {
            config.step(Now::START, Input::Restore(vec![row].into()));
        }
        config.step(Now::START, Input::Restored);
        while let Some(output) = config.poll() {
            prop_assert!(!matches!(output, Output::Effect(Effect::Notify { .. }) | Output::Publish(ViewUpdate::Removed(_))), "{output:?}");
        }
    }
}

#[test]
fn namespace_uses_up_only_its_own_quotas() {
    let mut config = small();
    config.retention.versions = 100;
    let mut index = LogIndex(0);
    let mut put = |namespace: &str, content: String| {
        index = index.next();
        let mut request = publish("a", &content, None);
        let key = &mut first_change(&mut request).key;
        key.namespace = namespace.into();
        let key = key.clone();
        let command = proposed(&mut config, Now::START, request);
        let outcome = config.apply(index, command).outcome;
        while config.poll().is_some() {}
        (matches!(outcome, Outcome::Published(_)), config.history.count(&key))
    };
    assert_eq!(put("quiet", "first".into()), (true, 1));
    assert_eq!(put("quiet", "past".into()), (true, 2));
    assert_eq!(put("greedy", "x".repeat(QUOTA as usize)), (false, 0));
    for number in 0..20 {
        assert!(put("greedy", format!("{number:3000}")).0);
    }
    assert_eq!(put("quiet", "second".into()), (true, 3));
}

#[test]
fn gray_changes_do_not_age_formal_versions() {
    let publish = |number: u32| Change::Publish { key: 0, content: number.to_string(), cas: None };
    let gray = |number: u32| {
        let rule = GrayRule::Tag("a".into());
        Change::PublishGray { key: 0, rule, content: number.to_string(), cas: None }
    };
    let removal = Change::RemoveGray { key: 0, name: GrayName::Tag("a".into()) };
    let changes = (0..2).map(publish).chain((0..20).map(gray)).chain([removal]);
    let commands = changes.map(|change| command(&change, 0));
    let mut config = Config::new(Settings::default());
    let mut tables = Tables::default();
    let trim = Command::History(HistoryCommand::Trim { at_ms: config.retention.age_ms + 1 });
    for (index, command) in (1..).zip(commands.chain([trim])) {
        tables.write(config.apply(LogIndex(index), command).rows);
    }
    assert_eq!(config.history.newest(&key("0"), None, 0, 100, u64::MAX), [2, 1].map(Revision));
    assert_eq!(restored(&tables, 1).history, config.history);
}

#[test]
fn entry_may_shrink_above_quota() {
    let mut config = Config::new(Settings::default());
    let mut index = LogIndex(0);
    let mut put = |config: &mut Config, content: &str| {
        index = index.next();
        let command = proposed(config, Now::START, publish("a", content, None));
        let outcome = config.apply(index, command).outcome;
        while config.poll().is_some() {}
        outcome
    };
    put(&mut config, "content");
    // Simulates an upgrade to a version with a smaller quota.
    config.contents_bytes_max = 200;
    assert_eq!(put(&mut config, "contents"), Outcome::QuotaExceeded { bytes_max: 100 });
    assert_eq!(put(&mut config, "another"), Outcome::Published(Revision(3)));
    assert_eq!(put(&mut config, "less"), Outcome::Published(Revision(4)));
}

#[test]
fn restore_takes_decoded_content_by_reference() {
    let mut tables = Tables::default();
    let mut config = small();
    let (from, id) = (connection("1"), RequestId(1));
    let request = publish("k", "content", None);
    config.step(Now::START, Input::Request { from, id, request });
    let Some(Output::Propose { command, .. }) = config.poll() else { panic!("refused") };
    tables.write(config.apply(LogIndex(1), command).rows);
    let decoded = crate::DecodedRows::from(tables.rows());
    let restored = || {
        let mut config = small();
        config.step(Now::START, Input::Restore(decoded.clone()));
        config.entry(&key("k")).expect("restored").content.clone()
    };
    assert!(Arc::ptr_eq(&restored(), &restored()));
}
