//! What a write reports and records.

use super::{
    laws::{proposed, stored_history},
    scripts::{key, publish, start_rollout, with_note, write_of},
};
use crate::{
    Action, Author, Change, ChangeKind, ChangedConfig, Command, Config, Details, Person, Request,
    Review, ReviewRequest, Reviewed, Settings, Verdict, format::LoggedCommand,
};
use base::{LogIndex, Now};
use testkit::{Tables, samples};

const CLAIM: &str = "why (change request 1, approved by bob)";

/// A plane whose commands pass through their encoding.
struct Member {
    config: Config,
    index: LogIndex,
    tables: Tables,
}

impl Member {
    fn new() -> Self {
        let config = Config::new(Settings::default());
        Self { config, index: LogIndex(0), tables: Tables::default() }
    }

    fn run(&mut self, request: Request) -> Vec<ChangedConfig> {
        let command = proposed(&mut self.config, Now::START, request).into_logged();
        assert_eq!(decode(&encode(&command)), Some(command.clone()));
        self.index = self.index.next();
        let applied = self.config.apply(self.index, command);
        while self.config.poll().is_some() {}
        self.tables.write(applied.rows);
        applied.changes
    }

    fn run_reviewed(&mut self, mut request: Request, review: Review) {
        write_of(&mut request).review = review;
        self.run(with_note(request, "why"));
    }

    fn approve(&mut self, request: Request) {
        self.run_reviewed(
            request,
            Review::Request(Person { name: "ann".into(), id: "ann".into() }),
        );
        let author = Author { user: "bob".into(), ..Author::default() };
        let approval =
            ReviewRequest::Decide { id: 1, verdict: Verdict::Approve, comment: "".into(), author };
        self.run(Request::Review(approval));
    }

    #[track_caller]
    fn assert_last_row(&self, note: &str, review: Option<Reviewed>) {
        let row = stored_history(&self.config, &self.tables).pop().expect("a row");
        assert_eq!((row.revision.0, &*row.note, row.review), (self.index.0, note, review));
    }
}

fn encode(command: &Command) -> Vec<u8> {
    postcard::to_allocvec(&LoggedCommand::from(command.clone())).expect("plain data")
}

fn decode(bytes: &[u8]) -> Option<Command> {
    postcard::from_bytes::<LoggedCommand>(bytes).ok()?.try_into().ok()
}

pub(super) fn batch(changes: &[(&str, Option<&str>)]) -> Request {
    let change = |&(data_id, to): &(&str, Option<&str>)| Change {
        key: key(data_id),
        cas_md5: None,
        to: to.map(|content| (content.into(), Details::default())),
    };
    Request::write(Action::replace_all(changes.iter().map(change).collect()), Author::default())
}

fn reviewable_writes() -> [Request; 4] {
    [
        publish("a", &"long".repeat(100), None),
        batch(&[("a", None)]),
        Request::write(Action::Remove { key: key("a") }, Author::default()),
        start_rollout("a", "2", &[100], None),
    ]
}

#[test]
fn batch_reports_only_what_has_changed() {
    let mut member = Member::new();
    member.run(batch(&[("a", Some("1")), ("b", Some("1")), ("same", Some("1"))]));
    let changes =
        member.run(batch(&[("a", None), ("absent", None), ("b", Some("2")), ("same", Some("1"))]));
    assert_eq!(changes, [ChangeKind::Removed.of(&key("a")), ChangeKind::Published.of(&key("b"))]);
    assert_eq!(member.run(batch(&[("unknown", None)])), []);
}

#[test]
fn purge_reports_a_change_only_if_it_drops_a_version() {
    let purge = || Request::write(Action::Purge { key: key("a") }, Author::default());
    let mut member = Member::new();
    member.run(publish("a", "1", None));
    member.run(publish("a", "2", None));
    assert_eq!(member.run(purge()), [ChangeKind::HistoryPurged.of(&key("a"))]);
    assert_eq!(member.run(purge()), []);
}

#[test]
fn note_cannot_forge_an_approval() {
    for write in reviewable_writes() {
        let mut member = Member::new();
        member.run(with_note(publish("a", "1", None), CLAIM));
        member.assert_last_row(CLAIM, None);
        member.approve(write);
        member.assert_last_row(
            "why",
            Some(Reviewed::Approved { request: 1, approver: "bob".into() }),
        );
    }
}

#[test]
fn bypass_is_in_the_history() {
    for write in reviewable_writes() {
        let mut member = Member::new();
        member.run(publish("a", "1", None));
        member.run_reviewed(write, Review::Bypass { reason: "outage".into() });
        member.assert_last_row("why", Some(Reviewed::Bypassed { reason: "outage".into() }));
    }
}

#[test]
fn every_layout_survives_its_conversion() {
    const WITH_FIELDS: &[u8] = &[12];
    const NO_FIELDS: &[u8] = &[0];
    for layout in samples::<LoggedCommand>() {
        if format!("{layout:?}").contains("Retired") {
            continue;
        }
        let bytes = postcard::to_allocvec(&layout).expect("plain data");
        let wrapped = [WITH_FIELDS, &bytes, NO_FIELDS].concat();
        let command = decode(&bytes).or_else(|| decode(&wrapped)).expect("a command");
        assert_eq!(decode(&encode(&command)), Some(command.clone()));
        // The other samples have redundant parts, such as two notes.
        if !matches!(layout, LoggedCommand::Publish { .. } | LoggedCommand::WithFields { .. }) {
            assert!(encode(&command).windows(bytes.len()).any(|part| part == bytes));
        }
    }
}

#[test]
fn write_needs_exactly_one_list_of_fields() {
    const WITH_FIELDS: [u8; 1] = [12];
    const EMPTY_IMPORT: [u8; 2] = [5, 0];
    const NO_FIELDS: [u8; 1] = [0];
    let is_read = |depth| {
        let parts = [WITH_FIELDS.repeat(depth), EMPTY_IMPORT.into(), NO_FIELDS.repeat(depth)];
        decode(&parts.concat()).is_some()
    };
    assert_eq!([0, 1, 2, 1_000_000].map(is_read), [false, true, false, false]);
}
