//! Each story is a test: its outputs must equal the recorded ones. `UPDATE_GOLDENFILES=1` records
//! them anew; then read the captions, which may have become false. If chance now takes a story
//! another way, give it a new seed: `trine lab run stories/NAME.txt --find-seed --record`.

use base::Engine;
use lab::{STORIES, Trace, find_story, trace::EventKind};
use std::path::Path;

fn check(test: &str) {
    let name = test.replace('_', "-");
    let trace = find_story(&name).expect("a story").play();
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("stories/{name}.txt"));
    testkit::golden(&file, &trace.text);
    let violations: Vec<_> =
        trace.failures.iter().filter(|it| !it.contains("`: recorded `")).collect();
    assert!(violations.is_empty(), "{violations:?}");
    check_awaited_messages(&trace);
    let captions =
        trace.steps.iter().flat_map(|step| [Some(&step.say), step.note.as_ref()]).flatten();
    let captions: Vec<_> = captions.chain([&trace.title]).chain(&trace.topic).collect();
    assert_eq!(
        captions.len(),
        trace.text.matches("#en ").count(),
        "each caption has a moment of its own"
    );
    assert_eq!(
        captions.len(),
        trace.text.matches("#zh ").count(),
        "each caption has both languages"
    );
    check_recording(trace);
}

fn check_recording(trace: Trace) {
    let Some(recorded) = lab::recorded_trace(&trace.story) else { return };
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("{}.json.gz", trace.story));
    if recorded != serde_json::json!(trace) {
        let may_record = std::env::var_os("UPDATE_GOLDENFILES").is_some();
        assert!(may_record, "{} is outdated: UPDATE_GOLDENFILES=1 records it", file.display());
        std::fs::write(file, trace.into_recording()).expect("the recording can be written");
    }
}

/// Each message that a passage waits for travels within that passage, and has the mark that makes
/// the page draw it. `web/test/lab_stories.test.ts` checks the drawing itself.
fn check_awaited_messages(trace: &Trace) {
    let mut since = None;
    for (number, step) in (1..).zip(&trace.steps) {
        let mut marked = Vec::new();
        for event in trace.events.iter().filter(|event| event.at <= step.at) {
            if let EventKind::Message(it) = &event.kind
                && Some(it.end) > since
                && it.awaited.iter().any(|at| Some(*at) > since && *at <= step.at)
            {
                let value = it.value.as_deref().unwrap_or_default();
                marked.push(format!("{} -> {} {} {value}", it.from, it.to, it.name));
            }
        }
        for (line, output) in step.lines.iter().zip(&step.lines[1..]) {
            if line.starts_with("> until sent") || line.starts_with("> until arrived") {
                let is_marked = marked.iter().any(|message| message.trim_end() == output);
                assert!(is_marked, "step {number} does not show `{output}`, only {marked:?}");
            }
        }
        since = Some(step.at);
    }
}

#[test]
fn caption_quotes_the_real_versions_of_a_conflict() {
    let trace = find_story("two-plus-one").expect("a story").play();
    let caption = &trace.steps.iter().rev().nth(1).expect("the step that heals").say.en;
    for value in ["blue", "green"] {
        let version = trace.events.iter().find_map(|event| match &event.kind {
            EventKind::Record(it) if it.value.as_deref() == Some(value) => Some(it.version),
            _ => None,
        });
        let quote =
            format!("`{value}` ({} ms)", version.expect("it is written").since.0.as_millis());
        assert!(caption.contains(&quote), "{quote} is not in: {caption}");
    }
}

/// The steps of each story about consensus satisfy the checkers with another engine, and all their
/// requests end.
fn replay_all(engine: Engine) {
    let stories = STORIES.iter().map(|file| find_story(file.name).expect("a story"));
    for story in stories.filter(|story| story.engine().is_some_and(|own| own != engine)) {
        let trace = story.replayed_with(engine).expect("it is about consensus").play();
        assert_eq!(trace.protocol, lab::trace::Protocol::Consensus(engine));
        assert_eq!(trace.failures, [""; 0], "{}", trace.text);
        assert!(!trace.text.contains("not within 30s"), "{}", trace.text);
    }
}

#[test]
fn replays_with_raft() {
    replay_all(Engine::Raft);
}

#[test]
fn replays_with_paxos() {
    replay_all(Engine::Paxos);
}

#[test]
fn replays_with_zab() {
    replay_all(Engine::Zab);
}

#[test]
fn replay_claims_nothing_and_its_text_reproduces_it() {
    let text = "> cluster raft 3\n> write n2 a\n> until arrived Vote\nwrong\n#en A claim\n";
    let story = lab::Story::parse("test", text).expect("no mistakes");
    let trace = story.replayed_with(Engine::Zab).expect("it is about consensus").play();
    let steps = "> cluster zab 3\n> write n2 a\n> until arrived Vote or 5s\nnot within 5s\n";
    assert_eq!(trace.text, format!("#en ZAB: test\n#zh ZAB：test\n{steps}"));
    assert_eq!(trace.failures, [""; 0]);
    assert_eq!(lab::Story::parse("test", &trace.text).expect("no mistakes").play(), trace);
    let refusal = find_story("rumour").expect("a story").replayed_with(Engine::Zab);
    assert_eq!(refusal.expect_err("no engine").why, "`cluster gossip` is not about consensus");
}

macro_rules! stories {
    ($($name:ident)+) => {
        $(#[test] fn $name() { check(stringify!($name)) })+

        #[test]
        fn every_story_is_listed_and_tested() {
            let listed: Vec<String> = STORIES.iter().map(|story| story.name.replace('-', "_")).collect();
            assert_eq!(listed, [$(stringify!($name)),+]);
            let files = Path::new(env!("CARGO_MANIFEST_DIR")).join("stories").read_dir();
            assert_eq!(files.expect("the folder of stories").count(), listed.len());
        }
    };
}

stories! {
    introduction
    cold_start election sally bob_and_tom older_term late_answer log_matching old_log_cannot_lead batching transfer star
    responsible_node new_node verify_and_repair node_dies two_plus_one
    rumour join_and_fail slot_map moved failover three_plus_three
    auto_failover linearizable_cache slot_move hot_shard
    paxos_two_phases paxos_duel paxos_recovery paxos_star
    zab_broadcast zab_recovery zab_star
    strong_or_eventual copies_or_shards stale_list adaptive_reads
}
