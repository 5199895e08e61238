//! What a write reports and records, in the formats of protocols 4 and 5.

use super::{
    laws::{proposed, stored_history},
    scripts::{key, publish, start_rollout, with_note, write_of},
};
use crate::{
    Action, Author, Change, ChangeKind, ChangedConfig, Command, Config, Details, Outcome, Person,
    Request, Review, ReviewRequest, Reviewed, Settings, Verdict,
    format::{Format, LoggedCommand, rows::DELETED_NAMES},
    md5_hex,
};
use base::{Deferred, LogIndex, Now};
use testkit::{Tables, samples};

const CLAIM: &str = "why (change request 1, approved by bob)";

impl Command {
    /// The command as it is read from an entry of protocol 4 or 5.
    pub(super) fn for_protocol(self, protocol: u16) -> Self {
        self.into_logged().with_format(if protocol == 4 { Format::V4 } else { Format::NEWEST })
    }

    fn with_format(mut self, new: Format) -> Self {
        if let Self::Write { format, .. } | Self::Decide { format, .. } = &mut self {
            *format = new;
        }
        self
    }
}

/// A plane whose commands pass through their encoding.
struct Member {
    protocol: u16,
    config: Config,
    index: LogIndex,
    tables: Tables,
}

impl Member {
    fn new(protocol: u16) -> Self {
        let config = Config::new(Settings::default());
        Self { protocol, config, index: LogIndex(0), tables: Tables::default() }
    }

    fn run(&mut self, request: Request) -> Vec<ChangedConfig> {
        let command = proposed(&mut self.config, Now::START, request).for_protocol(self.protocol);
        assert_eq!(decode(&encode(&command)), Some(command.clone().for_protocol(5)));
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
    let mut member = Member::new(5);
    member.run(batch(&[("a", Some("1")), ("b", Some("1")), ("same", Some("1"))]));
    let changes =
        member.run(batch(&[("a", None), ("absent", None), ("b", Some("2")), ("same", Some("1"))]));
    assert_eq!(changes, [ChangeKind::Removed.of(&key("a")), ChangeKind::Published.of(&key("b"))]);
    assert_eq!(member.run(batch(&[("unknown", None)])), []);
}

#[test]
fn purge_reports_a_change_only_if_it_drops_a_version() {
    let purge = || Request::write(Action::Purge { key: key("a") }, Author::default());
    let mut member = Member::new(5);
    member.run(publish("a", "1", None));
    member.run(publish("a", "2", None));
    assert_eq!(member.run(purge()), [ChangeKind::HistoryPurged.of(&key("a"))]);
    assert_eq!(member.run(purge()), []);
}

#[test]
fn note_cannot_forge_an_approval() {
    for write in reviewable_writes() {
        let mut member = Member::new(5);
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
fn approval_in_protocol_4_stays_in_the_note() {
    for write in reviewable_writes() {
        let mut member = Member::new(4);
        member.run(publish("a", "1", None));
        member.approve(write);
        member.assert_last_row(CLAIM, None);
    }
}

#[test]
fn bypass_is_in_the_history_from_protocol_5() {
    for (protocol, review) in [(4, None), (5, Some(Reviewed::Bypassed { reason: "outage".into() }))]
    {
        for write in reviewable_writes() {
            let mut member = Member::new(protocol);
            member.run(publish("a", "1", None));
            member.run_reviewed(write, Review::Bypass { reason: "outage".into() });
            member.assert_last_row("why", review.clone());
        }
    }
}

#[test]
fn every_layout_survives_its_conversion() {
    for layout in samples::<LoggedCommand>() {
        let bytes = postcard::to_allocvec(&layout).expect("plain data");
        let command = decode(&bytes).expect("a command");
        assert_eq!(decode(&encode(&command)), Some(command.clone().with_format(Format::NEWEST)));
        // The samples of later layouts have redundant parts, such as two notes.
        if layout.protocol() < 4 && !matches!(layout, LoggedCommand::Publish { .. }) {
            assert!(encode(&command).windows(bytes.len()).any(|part| part == bytes));
        }
    }
}

#[test]
fn deeply_nested_command_is_rejected() {
    const BYPASS: [u8; 2] = [10, 2];
    const EMPTY_IMPORT: [u8; 2] = [5, 0];
    let is_read = |depth| decode(&[BYPASS.repeat(depth), EMPTY_IMPORT.into()].concat()).is_some();
    assert_eq!([2, 3, 1_000_000].map(is_read), [true, false, false]);
}

#[test]
fn commands_of_0_1_0_keep_their_effects() {
    let records = include_str!("../../tests/formats/effects-0.1.0.txt").split("\n\n").skip(1);
    let mut config = Config::new(Settings::default());
    for (index, record) in (1..).zip(records) {
        let (hex, recorded) = record.trim_end().split_once("\n= ").expect("bytes and effects");
        let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hex digits");
        let bytes: Vec<u8> = (0..hex.len()).step_by(2).map(byte).collect();
        let command = decode(&bytes).expect("a command");
        assert!(command.is_reported_as_requested());
        assert_eq!(effects(&mut config, LogIndex(index), command), recorded, "entry {index}");
    }
    assert!(config.history_bytes() > 0, "the file has records");
}

fn effects(config: &mut Config, index: LogIndex, command: Command) -> String {
    let cost = config.copied_bytes(&command);
    let frees = command.frees_space();
    let applied = config.apply(index, command);
    let outcome = match applied.outcome {
        Outcome::ChangeRequest(request) => format!("request {}", request.id),
        other => format!("{other:?}"),
    };
    let rows = applied.rows.into_iter().map(Deferred::into_value);
    // A finalized cluster adds these rows to the recorded ones.
    let rows = rows.filter(|row| row.table != DELETED_NAMES);
    let rows: Vec<_> = rows.map(|row| (row.table, row.key, row.value)).collect();
    let rows = md5_hex(&format!("{rows:?}"));
    let history = config.history_bytes();
    format!("{outcome}, rows {rows}, history {history}, cost {cost}, frees {frees}")
}
