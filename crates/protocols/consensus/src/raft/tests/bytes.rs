//! Tests with untrusted bytes and messages: invalid input causes a typed error, never a panic.

use super::{scripts::blank, *};
use crate::{
    codec::NUMBER_MAX,
    content::{Blob, Content},
    protocol::{self, Protocol},
};
use proptest::prelude::*;
use wire::{HardState, LogEntry, SnapshotMeta, encode};

fn kinds() -> impl Strategy<Value = MessageKind> {
    prop::sample::select(vec![
        MessageKind::Append,
        MessageKind::AppendReply,
        MessageKind::Vote,
        MessageKind::VoteReply,
        MessageKind::PreVote,
        MessageKind::PreVoteReply,
        MessageKind::Snapshot,
        MessageKind::Heartbeat,
        MessageKind::HeartbeatReply,
        MessageKind::TimeoutNow,
        MessageKind::ReadIndex,
        MessageKind::ReadIndexReply,
    ])
}

/// Mostly small numbers, which are likely to match the node's terms and indexes, and some huge ones
/// to provoke overflows.
fn number() -> impl Strategy<Value = u64> {
    prop_oneof![8 => 0_u64..8, 1 => Just(NUMBER_MAX), 1 => Just(u64::MAX), 1 => any::<u64>()]
}

fn ids() -> impl Strategy<Value = Vec<NodeId>> {
    prop::collection::vec((0_u64..5).prop_map(NodeId), 0..4)
}

prop_compose! {
    fn members()(voters in ids(), learners in ids(), voters_outgoing in ids(), learners_next in ids(), auto_leave: bool) -> Members {
        Members { voters, learners, voters_outgoing, learners_next, auto_leave }
    }
}

fn content() -> impl Strategy<Value = Content> {
    let change = (0..3, 0_u64..5).prop_map(|(kind, id)| match kind {
        0 => MemberChange::AddVoter(NodeId(id)),
        1 => MemberChange::AddLearner(NodeId(id)),
        _ => MemberChange::Remove(NodeId(id)),
    });
    prop_oneof![
        any::<Vec<u8>>().prop_map(|data| Content::Data(data.into())),
        prop::collection::vec(change, 0..3).prop_map(Content::Members),
    ]
}

prop_compose! {
    fn messages()(
        kind in kinds(),
        numbers in [number(), number(), number(), number(), number(), number()],
        reject: bool,
        context: Vec<u8>,
        entries in prop::collection::vec((number(), number(), content(), any::<bool>()), 0..4),
        snapshot in prop::option::of((number(), number(), members())),
    ) -> Message {
        let [term, log_term, index, commit, commit_term, reject_hint] = numbers;
        let mut message = blank(kind, term);
        message.log_term = log_term;
        message.index = index;
        message.commit = commit;
        message.commit_term = commit_term;
        message.reject = reject;
        message.reject_hint = reject_hint;
        message.context = Blob(context.into());
        message.entries = entries.into_iter().enumerate().map(|(n, (at, of, content, fits))| {
            // Most entries are consistent. Otherwise the first check would refuse every message.
            let next = index.wrapping_add(n as u64 + 1);
            LogEntry { index: if fits { next } else { at }, term: if fits { term } else { of }, content }
        }).collect();
        message.snapshot = snapshot.map(|(index, term, members)| {
            SnapshotMeta { index, term, members, checksum: Some(7) }.into()
        });
        message
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::cases(32, 256)))]

    #[test]
    fn message_round_trips(message in messages()) {
        let message = crate::Message::from(message);
        prop_assert_eq!(crate::Message::decode(&message.encode()), Ok(message));
    }

    #[test]
    fn truncated_or_extended_message_is_refused(message in messages(), cut: usize) {
        let mut bytes = crate::Message::from(message).encode();
        let cut = cut % bytes.len();
        prop_assert!(crate::Message::decode(&bytes[..cut]).is_err());
        bytes.push(0);
        prop_assert!(crate::Message::decode(&bytes).is_err());
    }

    #[test]
    fn arbitrary_peer_messages_never_panic_node(
        role in 0..3,
        steps in prop::collection::vec((2_u64..4, messages()), 1..12)
    ) {
        let mut world = World::new(Engine::Raft, 1, if role == 2 { &[] } else { &[1, 2, 3] });
        if role == 2 {
            world.add(1, &[]);
        }
        if role == 1 {
            world.run(3000);
        }
        let id = if role == 1 { world.leader().unwrap() } else { 1 };
        let node = world.nodes.get_mut(&id).unwrap().running.as_mut().unwrap();
        for (from, message) in steps {
            node.step(world.now, Input::Message { from: NodeId(from), message: message.into() });
            while let Some(output) = node.poll() {
                if let Output::Persist { id, .. } = output {
                    node.step(world.now, Input::Persisted(id));
                }
            }
        }
    }

    #[test]
    fn random_bytes_on_disk_never_panic_recovery(
        hard_state: Option<Vec<u8>>, snapshot: Option<Vec<u8>>, entries: Vec<(u64, Vec<u8>)>, applied: u64
    ) {
        let entries = entries.into_iter().map(|(index, bytes)| (LogIndex(index), bytes)).collect();
        let recovered = RecoveredLog { hard_state, snapshot, entries, applied: LogIndex(applied) };
        let _ = Consensus::recover(Settings::new(NodeId(1), vec![], 1), Now::START, recovered);
    }

    #[test]
    fn inconsistent_records_never_panic_recovery(
        hard in [number(), number(), number()],
        snapshot in (number(), number(), members()),
        entries in prop::collection::vec((number(), content()), 0..4),
        applied in number(),
    ) {
        let [term, vote, commit] = hard;
        let (index, of, members) = snapshot;
        let entries = entries.into_iter().enumerate().map(|(n, (term, content))| {
            let index = index.wrapping_add(n as u64 + 1);
            (LogIndex(index), encode(&LogEntry { term, index, content }))
        }).collect();
        let recovered = RecoveredLog {
            hard_state: Some(encode(&HardState { term, vote, commit })),
            snapshot: Some(encode(&SnapshotMeta { index, term: of, members, checksum: Some(0) })),
            entries,
            applied: LogIndex(applied),
        };
        if let Ok(mut node) = Consensus::recover(Settings::new(NodeId(1), vec![], 1), Now::START, recovered) {
            while node.poll().is_some() {}
        }
    }
}

/// The engine reports term 0 for any index that is not in its log, so an append with `log_term` 0
/// would match a missing entry.
#[test]
fn append_without_preceding_entry_is_refused() {
    let mut world = World::new(Engine::Raft, 1, &[1, 2, 3]);
    let mut message = blank(MessageKind::Append, 1);
    message.index = 2;
    message.entries = vec![LogEntry { term: 1, index: 3, content: Content::Data(vec![7].into()) }];
    world.step(1, Input::Message { from: NodeId(2), message: message.into() });
    let (_, last) = world.outputs.last().unwrap();
    let why = MessageFault::Invalid("it names no preceding entry");
    assert_eq!(*last, Output::MessageRefused { from: NodeId(2), why });
}

/// A follower acknowledges entries that this leader never sent, which happens only if the term has
/// a second leader. The engine would count the acknowledgement and commit entries that do not
/// exist.
#[test]
fn impossible_acknowledgement_ends_the_term() {
    let mut world = World::new(Engine::Raft, 2, &[1, 2, 3]);
    world.run(3000);
    let leader = world.leader().unwrap();
    let other = (1..=3).find(|id| *id != leader).unwrap();
    let mut message =
        blank(MessageKind::AppendReply, world.nodes[&leader].running.as_ref().unwrap().term().0);
    message.index = 1000;
    world.step(leader, Input::Message { from: NodeId(other), message: message.into() });
    let why = MessageFault::TwoLeaders("it acknowledges entries that were never sent");
    let refused = Output::MessageRefused { from: NodeId(other), why };
    assert!(world.outputs.contains(&(leader, refused)));
    assert!(!world.leads(leader));
    world.run(3000);
    assert!(world.leader().is_some(), "a new term has begun");
}

/// A valid log with the entries 2 to 4 after the initial snapshot.
fn whole() -> RecoveredLog {
    let members = Members { voters: vec![NodeId(1)], ..Members::default() };
    let entry = |index| LogEntry { term: 2, index, content: Content::Data(b"x".to_vec().into()) };
    RecoveredLog {
        hard_state: Some(encode(&HardState { term: 2, vote: 1, commit: 3 })),
        snapshot: Some(encode(&SnapshotMeta { index: 1, term: 1, checksum: Some(0), members })),
        entries: (2..=4).map(|index| (LogIndex(index), encode(&entry(index)))).collect(),
        applied: LogIndex(2),
    }
}

fn recover(recovered: RecoveredLog) -> Result<Consensus, Error> {
    Consensus::recover(Settings::new(NodeId(1), vec![NodeId(1)], 1), Now::START, recovered)
}

#[test]
fn inconsistent_log_error_names_index() {
    let why = |change: &dyn Fn(&mut RecoveredLog)| {
        let mut recovered = whole();
        change(&mut recovered);
        recover(recovered).map(|_| ()).unwrap_err().to_string()
    };
    assert!(recover(whole()).is_ok());
    for (change, wanted) in [
        (
            &(|r: &mut RecoveredLog| {
                r.entries.remove(1);
            }) as &dyn Fn(&mut RecoveredLog),
            "index 4",
        ),
        (&|r| r.entries.truncate(1), "index 3: committed entries are missing"),
        (&|r| r.entries[1].0 = LogIndex(9), "index 9"),
        (&|r| r.entries.swap(0, 1), "index 3"),
        (&|r| r.applied = LogIndex(5), "the state tables are ahead of the log"),
        (&|r| r.hard_state = None, "the hard state is missing"),
        (&|r| r.snapshot = None, "the entry is missing or misplaced"),
        (&|r| r.hard_state.as_mut().unwrap()[0] = 9, "version 9"),
        (&|r| r.entries[0].1[0] = 7, "version 7"),
        (&|r| r.entries[0].1.truncate(2), "a log entry cannot be read"),
        (
            &|r| r.hard_state = Some(encode(&HardState { term: 1, vote: 0, commit: 1 })),
            "newer than the hard state",
        ),
    ] {
        let told = why(change);
        assert!(told.contains(wanted), "{told}");
    }
}

/// The state tables are durable with an applied index above the durable commit index. This
/// situation has made Qdrant nodes unable to start. It is harmless here, because applied entries
/// are committed and on disk, so the commit index can be raised.
#[test]
fn tables_ahead_of_durable_commit_are_accepted() {
    let mut recovered = whole();
    recovered.applied = LogIndex(4);
    let mut node = recover(recovered).unwrap();
    assert_eq!(node.durable_commit(), LogIndex(3));
    let mut outputs = Vec::new();
    while let Some(output) = node.poll() {
        outputs.push(output);
    }
    assert!(!outputs.iter().any(|output| matches!(output, Output::Apply { .. })), "applied twice");
    assert_eq!(node.applied(), LogIndex(4));
}

/// A power loss between installing a snapshot and writing its hard state.
#[test]
fn snapshot_ahead_of_hard_state_raises_it() {
    let members = Members { voters: vec![NodeId(1), NodeId(2)], ..Members::default() };
    let recovered = RecoveredLog {
        hard_state: Some(encode(&HardState { term: 2, vote: 2, commit: 3 })),
        snapshot: Some(encode(&SnapshotMeta { index: 90, term: 5, checksum: Some(0), members })),
        entries: Vec::new(),
        applied: LogIndex(90),
    };
    let mut node =
        Raft::recover(Settings::new(NodeId(1), vec![], 1), Now::START, recovered).unwrap();
    while protocol::poll(&mut node).is_some() {}
    assert_eq!((node.replica.reported, node.leadership().term), (90, 5));
    assert_eq!(node.raw.raft.vote, 0, "the vote was for an older term");
}

#[test]
fn contradictory_settings_are_refused() {
    let settings = Settings::new(NodeId(1), vec![NodeId(1)], 1);
    for wrong in [
        Settings { id: NodeId(0), ..settings.clone() },
        Settings { voters: vec![NodeId(2)], ..settings.clone() },
        Settings { voters: vec![NodeId(1), NodeId(1)], ..settings.clone() },
        Settings { voters: vec![NodeId(1), NodeId(0)], ..settings.clone() },
        Settings { heartbeat_interval: Duration::ZERO, ..settings.clone() },
        Settings { election_timeout: settings.heartbeat_interval, ..settings.clone() },
        Settings { log_bytes_max: 1, ..settings },
    ] {
        let result = Consensus::recover(wrong.clone(), Now::START, RecoveredLog::default());
        assert!(matches!(result, Err(Error::Settings { .. })), "{wrong:?}");
    }
}

/// Regression test for a bug of the `raft` crate 0.7.0: a delayed rejection could set the next
/// index of a follower to its match index or lower.
#[test]
fn delayed_rejection_keeps_next_index_above_match() {
    let voters = [1, 2].map(NodeId).to_vec();
    let settings = Settings::new(NodeId(1), voters, 1);
    let mut node = Raft::recover(settings, Now::START, RecoveredLog::default()).unwrap();
    node.raw.raft.become_candidate();
    node.raw.raft.become_leader();
    for _ in 0..3 {
        node.raw.propose(Vec::new(), vec![1]).unwrap();
    }
    let mut step = |input| {
        protocol::step(&mut node, Now::START, input);
        while protocol::poll(&mut node).is_some() {}
    };
    let reply = |index, reject| {
        let message =
            Message { index, reject, reject_hint: 1, ..blank(MessageKind::AppendReply, 2) };
        Input::Message { from: NodeId(2), message: message.into() }
    };
    step(reply(5, false));
    step(Input::Unreachable { peer: NodeId(2) });
    step(reply(5, true));
    let progress = node.raw.raft.prs().get(2).unwrap();
    assert_eq!(progress.matched, 5);
    assert!(progress.next_idx > progress.matched, "{progress:?}");
}

#[test]
fn full_follower_does_not_invite_entries() {
    let mut settings = Settings::new(NodeId(1), [1, 2, 3].map(NodeId).to_vec(), 1);
    settings.log_bytes_max = 4000;
    settings.entry_bytes_max = 1000;
    let mut node = Raft::recover(settings, Now::START, RecoveredLog::default()).unwrap();
    let entry = |index| LogEntry { term: 2, index, content: Content::Data(vec![7; 1000].into()) };
    let entries = (2..=11).map(entry).collect();
    let append = Message { index: 1, log_term: 1, entries, ..blank(MessageKind::Append, 2) };
    assert_eq!(node.receive(NodeId(2), append.into()), Ok(()));
    let probe = |node: &mut Raft, index| {
        let probe = Message { index, log_term: 2, commit: 20, ..blank(MessageKind::Append, 2) };
        node.receive(NodeId(2), probe.into())
    };
    assert_eq!(probe(&mut node, 11), Ok(()), "it commits the log");
    assert_eq!(probe(&mut node, 20), Ok(()), "its rejection stops the leader's entries");
    assert_eq!(probe(&mut node, 11), Err(MessageFault::LogFull));
    node.replica.settings.log_bytes_max *= 2;
    assert_eq!(probe(&mut node, 11), Ok(()), "the log has room again");
}

/// Records of version 1 differ only in the version byte and the missing checksum.
#[test]
fn records_of_first_version_are_read() {
    let first_version = |mut bytes: Vec<u8>| {
        bytes[0] = 1;
        bytes
    };
    let members = Members { voters: vec![NodeId(1)], ..Members::default() };
    let snapshot = SnapshotMeta { index: 5, term: 2, members, checksum: None };
    let mut snapshot = first_version(encode(&snapshot));
    assert_eq!(snapshot.pop(), Some(0), "the checksum comes last");
    let entry = LogEntry { term: 2, index: 6, content: Content::Data(vec![7].into()) };
    let recovered = RecoveredLog {
        hard_state: Some(first_version(encode(&HardState { term: 2, vote: 1, commit: 6 }))),
        snapshot: Some(snapshot),
        entries: vec![(LogIndex(6), first_version(encode(&entry)))],
        applied: LogIndex(5),
    };
    let settings = Settings::new(NodeId(1), vec![], 1);
    let mut node = Consensus::recover(settings, Now::START, recovered).expect("it is read");
    let applied = std::iter::from_fn(|| node.poll())
        .any(|output| matches!(output, Output::Apply { index: LogIndex(6), .. }));
    assert!(applied);
}
