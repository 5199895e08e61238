//! What the history stores, and what it drops.

use super::{
    laws::{by_bob, proposed, stored_history},
    scripts::{first_change, key, publish, publish_gray, start_rollout},
};
use crate::{
    Action, Author, Command, Config, DetailsPatch, GrayName, GrayRule, HistoryRow, Input,
    Operation, Outcome, Output, Refusal, Reply, Request, RetentionPatch, RolloutCommand, Settings,
    SizeLimit, VoterDisks, format::rows,
};
use base::{ConnectionId, HybridTime, LogIndex, NodeId, Now, RequestId, Revision};
use testkit::Tables;

const MIB: u64 = 1 << 20;
const DAY_MS: u64 = 86_400_000;

pub(super) struct Node {
    pub(super) config: Config,
    pub(super) tables: Tables,
    index: LogIndex,
    /// Size of all values that were written to the tables.
    written_bytes: usize,
}

impl Node {
    pub(super) fn new() -> Self {
        let config = Config::new(Settings::default());
        Self { config, tables: Tables::default(), index: LogIndex(0), written_bytes: 0 }
    }

    pub(super) fn run(&mut self, request: Request) -> Outcome {
        let command = proposed(&mut self.config, Now { unix_ms: 7, ..Now::START }, request);
        self.apply(command)
    }

    pub(super) fn apply(&mut self, command: Command) -> Outcome {
        self.index = self.index.next();
        let applied = self.config.apply(self.index, command);
        while self.config.poll().is_some() {}
        let values = applied.rows.iter().filter_map(|row| row.clone().into_value().value);
        self.written_bytes += values.map(|value| value.len()).sum::<usize>();
        self.tables.write(applied.rows);
        applied.outcome
    }

    /// Applies the leader's commands until it has no more.
    fn maintain(&mut self, reached_ms: u64, disks: Option<VoterDisks>) {
        loop {
            self.config.step(Now::START, Input::MaintainHistory { reached_ms, disks });
            let Some(Output::ProposeInternal(command)) = self.config.poll() else { return };
            self.apply(command);
        }
    }

    /// Returns the reason if the node halts.
    pub(super) fn restart(&mut self) -> Option<String> {
        self.config = Config::new(Settings::default());
        self.config.step(Now::START, Input::Restore(self.tables.rows().into()));
        self.config.step(Now::START, Input::Restored);
        std::iter::from_fn(|| self.config.poll()).find_map(|output| match output {
            Output::Halt(why) => Some(why),
            _ => None,
        })
    }

    /// The first letter of the content of each history row, after a restart that must change
    /// nothing.
    pub(super) fn history(&mut self) -> String {
        let before = (self.config.history.clone(), self.config.views_from_scratch());
        assert_eq!(self.restart(), None);
        assert!(before == (self.config.history.clone(), self.config.views_from_scratch()));
        stored_history(&self.config, &self.tables)
            .iter()
            .map(|row| &row.entry.content[..1])
            .collect()
    }
}

fn large(letter: &str) -> String {
    letter.repeat(100_000)
}

fn remove(data_id: &str) -> Request {
    Request::write(Action::Remove { key: key(data_id) }, Author::default())
}

fn describe(text: &str) -> Request {
    let details = DetailsPatch { description: Some(text.into()), ..DetailsPatch::default() };
    Request::write(Action::Describe { key: key("app"), details: details.into() }, Author::default())
}

fn beta(letter: &str) -> Request {
    publish_gray("app", GrayRule::Beta("1".into()), &large(letter), None)
}

fn promote() -> Request {
    Request::write(
        Action::PromoteGray { key: key("app"), name: GrayName::Beta, cas_md5: None },
        Author::default(),
    )
}

#[test]
fn removal_with_grays_leaves_a_revertible_history() {
    let remove_all =
        || Request::write(Action::RemoveWithGrays { key: key("app") }, Author::default());
    let mut node = Node::new();
    node.run(beta("b"));
    assert_eq!(node.run(remove_all()), Outcome::Removed { existed: false });
    assert_eq!(node.config.current_versions(&key("app")).count(), 1);
    node.run(publish("app", &large("a"), None));
    node.run(publish_gray("app", GrayRule::Tag("blue".into()), "t", None));
    node.run(start_rollout("app", "r", &[50, 100], None));
    let command = proposed(&mut node.config, Now::START, remove_all());
    assert_eq!(command.protocol(), 7);
    assert_eq!(node.apply(command.into_logged()), Outcome::Removed { existed: true });
    assert_eq!(node.config.current_versions(&key("app")).count(), 0);
    assert_eq!(node.config.contents_bytes(), 0);
    assert_eq!(node.history(), "batra");
    let query = crate::ChangeQuery::of(Revision(6));
    let Ok(Reply::Changes(page)) = node.config.changes(query) else { panic!("no page") };
    let undo = crate::plan_revert(&page.changes, |_| false).expect("it can be reverted");
    assert_eq!(undo.iter().map(|it| it.restores).collect::<Vec<_>>(), [Some(Revision(6))]);
}

#[test]
fn each_content_is_written_once() {
    let mut node = Node::new();
    for request in [publish("app", &large("a"), None), describe("why"), beta("b"), promote()] {
        node.run(request);
    }
    node.run(start_rollout("app", &large("c"), &[50, 100], None));
    for step in 0..3 {
        node.history();
        node.apply(Command::Rollout(RolloutCommand::Continue {
            key: key("app"),
            started: Revision(5),
            step,
            below: 0,
            baseline: crate::Baseline::default(),
            at_ms: 0,
        }));
    }
    let removal = proposed(&mut node.config, Now::START, remove("app"));
    assert!(node.config.copied_bytes(&removal) < 100);
    node.apply(removal);
    assert_eq!(node.history(), "aabbccc");
    assert_eq!(node.written_bytes / 10_000, 30);
}

#[test]
fn contents_with_one_md5_are_not_confused() {
    let mut node = Node::new();
    for letter in ["a", "b"] {
        let mut request = publish("app", &large(letter), None);
        first_change(&mut request).to.as_mut().expect("a content").md5 = "collision".into();
        node.run(request);
    }
    assert_eq!(node.history(), "ab");
    assert_eq!(node.config.history_bytes() / 100_000, 1);
}

#[test]
fn old_rows_with_inline_contents_keep_working() {
    for has_history in [true, false] {
        let mut new = Node::new();
        new.run(publish("app", &large("a"), None));
        let entry = new.config.entry(&key("app")).expect("published").clone();
        let mut old = Node { index: new.index, ..Node::new() };
        old.tables.write(vec![rows::entry(&entry, None)]);
        if has_history {
            let row = HistoryRow::new(entry.revision, Operation::Insert, (*entry).clone(), None);
            old.tables.write(vec![rows::history(&row, None)]);
            super::laws::order_by_name(&mut old.tables);
        }
        assert_eq!(old.restart(), None);
        for request in [describe("one"), describe("two"), remove("app")] {
            assert_eq!(old.run(request.clone()), new.run(request));
        }
        assert_eq!(old.history(), if has_history { "aaaa" } else { "aaa" });
        assert_eq!(old.written_bytes / 10_000, 10);
        assert_eq!(old.config.history_bytes() / 100_000, if has_history { 2 } else { 1 });
        assert_eq!(new.config.history_bytes() / 100_000, 1);
    }
}

#[test]
fn missing_content_halts_node() {
    let mut node = Node::new();
    node.run(publish("app", &large("a"), None));
    node.tables.0.retain(|(table, _), _| *table != rows::CONTENTS);
    assert!(node.restart().expect("a halt").contains("it is missing"));
    assert_eq!(node.config.entries_count(), 0);
}

#[test]
fn purge_keeps_only_what_clients_can_read() {
    let mut node = Node::new();
    let purge = || Request::write(Action::Purge { key: key("app") }, Author::default());
    node.run(publish("other", "o", None));
    node.run(remove("other"));
    for request in
        [beta("s"), promote(), publish("app", &large("a"), None), describe("why"), beta("b")]
    {
        node.run(request);
    }
    assert_eq!(node.run(purge()), Outcome::Purged { versions: 3 });
    assert_eq!(node.history(), "aboo");
    assert_eq!(node.config.retention().forgotten_until_ms, 0);
    for request in [promote(), remove("app"), purge()] {
        node.run(request);
    }
    assert_eq!(node.history(), "oo");
    assert_eq!(node.config.retention().forgotten_until_ms, 7);
}

#[test]
fn size_limit_follows_smallest_disk() {
    let mut node = Node::new();
    for number in 0..30 {
        node.run(publish("app", &large(&(number % 10).to_string()), None));
    }
    let mut limit_for = |mib, is_complete| {
        node.maintain(0, Some(VoterDisks { smallest_bytes: mib * MIB, is_complete }));
        let retention = node.config.retention();
        assert!(!retention.is_evicting(DAY_MS));
        (retention.bytes_max() / MIB, node.history().len(), retention.is_evicting(0))
    };
    assert_eq!(limit_for(256, true), (32, 30, false));
    assert_eq!(limit_for(247, true), (32, 30, false));
    assert_eq!(limit_for(8, false), (1, 11, true));
    assert_eq!(limit_for(256, false), (1, 11, true));
    assert_eq!(limit_for(1 << 20, true), (8192, 11, false));
}

#[test]
fn lower_limits_apply_to_existing_history() {
    let mut node = Node::new();
    for number in 0..100 {
        node.run(publish("app", &number.to_string(), None));
    }
    let patch = RetentionPatch { versions: Some(20), age_ms: Some(DAY_MS), size: None };
    node.run(Request::SetRetention { patch });
    node.maintain(DAY_MS, None);
    assert_eq!(node.history().len(), 20);
    node.maintain(2 * DAY_MS, None);
    assert_eq!(node.history().len(), 10);
}

#[test]
fn trim_obeys_an_age_that_was_raised_after_its_proposal() {
    let mut node = Node::new();
    node.run(publish("app", "a", None));
    node.run(remove("app"));
    node.config.step(Now::START, Input::MaintainHistory { reached_ms: 31 * DAY_MS, disks: None });
    let Some(Output::ProposeInternal(trim)) = node.config.poll() else { panic!("no proposal") };
    let patch = RetentionPatch { age_ms: Some(90 * DAY_MS), ..RetentionPatch::default() };
    node.run(Request::SetRetention { patch });
    node.apply(trim);
    assert_eq!(node.history(), "aa");
}

#[test]
fn promoted_gray_version_expires() {
    let mut node = Node::new();
    for request in [beta("b"), promote(), remove("app")] {
        node.run(request);
    }
    node.maintain(31 * DAY_MS, None);
    assert_eq!(node.history(), "");
}

#[test]
fn deleted_configs_have_limited_rows() {
    let mut node = Node::new();
    node.config.deleted_rows_max = 4;
    node.run(publish("app", "a", None));
    node.run(publish("app", "b", None));
    for name in (0..10).map(|number| number.to_string()) {
        node.run(publish(&name, &name, None));
        node.run(remove(&name));
    }
    assert_eq!(node.history(), "8899ab");
}

#[test]
fn rollout_can_be_rolled_back_on_a_full_disk() {
    let stop = by_bob(Action::StopRollout { key: key("app") }, 0);
    let report = RolloutCommand::Unhealthy {
        key: key("app"),
        started: Revision(1),
        instances: Vec::new(),
        at_ms: 0,
    };
    assert!(stop.frees_space());
    assert!(Command::Rollout(report).frees_space());
}

#[test]
fn invalid_limits_are_refused() {
    let none = RetentionPatch::default();
    for patch in [
        none,
        RetentionPatch { age_ms: Some(30), ..none },
        RetentionPatch { versions: Some(0), ..none },
        RetentionPatch { versions: Some(1001), ..none },
        RetentionPatch { size: Some(SizeLimit::Bytes(MIB - 1)), ..none },
    ] {
        assert!(patch.into_command().is_err(), "{patch:?}");
    }
}

#[test]
fn history_is_not_reported_empty_while_a_snapshot_loads() {
    let mut node = Node::new();
    node.run(publish("app", "a", None));
    node.config.step(Now::START, Input::Reset);
    let from = ConnectionId { node: NodeId(1), boot: HybridTime(0), counter: 1 };
    for request in [
        Request::History { key: key("app"), before: None, limit: 1 },
        Request::HistoryPage { key: key("app"), offset: 0, limit: 1 },
    ] {
        node.config.step(Now::START, Input::Request { from, id: RequestId(1), request });
        let Some(Output::Reply { reply, .. }) = node.config.poll() else { panic!("no reply") };
        assert!(matches!(reply, Reply::Refused(Refusal::HistoryBusy(_))), "{reply:?}");
    }
}

#[test]
fn deletion_outlasts_its_history() {
    let endings: [fn(&mut Node); 3] = [
        |_| {},
        |node| drop(node.run(Request::write(Action::Purge { key: key("app") }, Author::default()))),
        |node| node.maintain(31 * DAY_MS, None),
    ];
    let remove_beta = Request::write(
        Action::RemoveGray { key: key("app"), name: GrayName::Beta },
        Author::default(),
    );
    let lives = [
        vec![publish("app", "a", None), remove("app")],
        vec![beta("b"), remove_beta],
        vec![remove("app")],
    ];
    for end in endings {
        for life in &lives {
            let mut node = Node::new();
            for request in life {
                node.run(request.clone());
            }
            end(&mut node);
            assert!(!node.config.is_unknown(&key("app")));
            assert_eq!(node.restart(), None);
            assert!(!node.config.is_unknown(&key("app")));
            assert!(node.config.is_unknown(&key("other")));
        }
    }
}
