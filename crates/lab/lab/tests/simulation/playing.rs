//! Stories of users: mistakes, failures, limits, and stepping in.

use base::Duration;
use lab::{Story, Trace, find_story, trace::EventKind};

/// Each `;` in the text begins a step.
fn text(steps: &str) -> String {
    steps.split(';').map(|step| format!("> {}\n", step.trim())).collect()
}

fn play(steps: &str) -> Trace {
    Story::parse("test", &text(steps)).expect("no mistakes").play()
}

fn captions(trace: &Trace) -> Vec<&str> {
    trace.steps.iter().map(|step| step.say.en.as_str()).collect()
}

#[test]
fn mistake_has_its_line_and_the_nearest_word() {
    for (steps, line, why) in [
        ("cluster rat 3", 1, "did you mean `raft`?"),
        ("cluster raft 3; splt n1", 2, "did you mean `split`?"),
        ("cluster raft 3; +1s; until leeder", 3, "did you mean `leader`?"),
        ("cluster raft 3; kill n4", 2, "`n4` is not a node (n1, n2, n3)"),
        ("cluster raft 3; client Bob n1; write bob x", 3, "did you mean `Bob`?"),
        ("cluster raft 3; read n1 consistency=linear", 2, "did you mean `linearizable`?"),
        ("cluster raft 3; cut n1 n1", 2, "`n1` is not a node (n2, n3)"),
        ("cluster raft 3; announce n1", 2, "is not a step of this cluster"),
        ("cluster raft 3; write n1 a/b", 2, "`a/b` is not a value"),
        ("cluster raft 3; heal n1", 2, "the step ends too early"),
        ("cluster raft 3; show all", 2, "`all` is too much"),
        ("cluster raft 3; +1s; set seed 2", 3, "comes too late"),
        ("cluster raft 3; +1e99s", 2, "out of range"),
        ("cluster raft 3; +NaNs", 2, "is not a time"),
        ("cluster raft 3; every 1ms write n1", 2, "out of range"),
        ("cluster raft 3; cluster raft 3", 2, "only one cluster"),
        ("cluster raft 8", 1, "from 1 to 7"),
        ("cluster slots 3; set detail low", 2, "has no `detail low`"),
        ("cluster slots 3; set detail keys", 2, "has no `detail keys`"),
        ("cluster slots 3+3; register n1", 2, "is not a step of this cluster"),
        ("cluster auto 3; set slots unassigned", 2, "needs `cluster slots`"),
        ("cluster slots 3; set consistency linearizable", 2, "needs `cluster auto` or `shard`"),
        ("cluster gossip 3; configure consistency eventual", 2, "is not a step of this cluster"),
        ("cluster shard 3; configure consistency linearisable", 2, "did you mean `linearizable`?"),
        ("cluster shard 2", 1, "from 3 to 7"),
        ("cluster gossip 101", 1, "from 2 to 100"),
        ("cluster gossip 6; sweep 1000 1000", 2, "at most 1500 nodes"),
        ("write n1 a", 1, "begins with a cluster"),
        ("set seed 2", 1, "begins with a cluster"),
    ] {
        let error = Story::parse("test", &text(steps)).expect_err(steps);
        assert!(error.line == line && error.why.contains(why), "{steps}: {error}");
    }
    let error = Story::parse("test", "> cluster raft 3\n> show\nkill n1\n").expect_err("no `>`");
    assert!(error.line == 3 && error.why.contains("begins with `> `"), "{error}");
    let unknown = find_story("bob-tom").expect_err("unknown").to_string();
    assert!(unknown.ends_with("did you mean `bob-and-tom`?"), "{unknown}");
}

#[test]
fn other_outcome_than_the_recorded_one_fails() {
    let trace = play("cluster raft 3; split n2; write n2 a; until answer\nn2 ok");
    assert_eq!(trace.failures, ["line 4 `> until answer`: recorded `n2 ok`, but got `n2 unknown`"]);
    assert!(trace.text.ends_with("> until answer\nn2 unknown\n"));
}

#[test]
fn run_ends_at_its_limits() {
    let trace = play("cluster gossip 2; cut n1 n2; announce n1; until agreed; show");
    assert_eq!(trace.failures, ["line 4 `> until agreed`: this has not happened within 60s"]);
    let trace = play("cluster gossip 2; +200s; +200s");
    assert_eq!(trace.failures, ["line 3 `> +200s`: a run lasts at most 300s: shorten the story"]);
    let trace = play("cluster distro 2; kill n1 n2; every 20ms list n1; +60s");
    assert!(trace.failures[0].contains("2000 requests"), "{:?}", trace.failures);
}

#[test]
fn text_of_a_trace_gives_the_same_trace() {
    let story = find_story("sally").expect("a story").without_outcomes();
    let trace = story.clone().with_seed(7).play();
    assert_eq!(Story::parse("sally", &trace.text).expect("its own text").play(), trace);
    assert_ne!(story.play().events, trace.events);
}

#[test]
fn branch_keeps_the_past_and_drops_later_captions() {
    let story = find_story("bob-and-tom").expect("a story");
    let original = story.play();
    // A reader stands at the end of a passage, or in the middle of one.
    for at in [original.steps[2].at.0, original.steps[2].at.0 + Duration::from_millis(300)] {
        let branched = story.branch(at, "heal", &|| true).expect("a valid step").play();
        assert_eq!(branched.failures, [""; 0]);
        assert_eq!(branched.steps[..3], original.steps[..3]);
        assert_eq!(
            captions(&branched)[3..5],
            ["All links work again.", "Bob's `write bob` succeeds."]
        );
        // The fate of a message may lie in the future.
        let past = |trace: &Trace| {
            let events = trace.events.iter().filter(|event| event.at.0 < at);
            events
                .filter(|event| !matches!(event.kind, EventKind::Message(_)))
                .cloned()
                .collect::<Vec<_>>()
        };
        assert_eq!(past(&branched), past(&original));
        assert!(branched.steps.is_sorted_by(|a, b| a.at < b.at));
    }
    assert!(story.branch(Duration::ZERO, "heal\n> kill n1", &|| true).is_err());
}

#[test]
fn each_cluster_recovers_from_each_fault_twice() {
    for (cluster, write) in [
        ("raft 3", "write"),
        ("distro 3", "write"),
        ("slots 3", "write"),
        ("auto 3", "write"),
        ("shard 3; set consistency linearizable", "write"),
        ("gossip 5", "announce"),
    ] {
        let faults = format!(
            "stop n1; start n1; {write} n2; until agreed; kill n2; pause n3 1s; cut n1 -> n3; {write} n1; +1s; \
             heal; start n2; {write} n3; until agreed"
        );
        let again = faults.replace("kill", "power-off");
        let trace = play(&format!("cluster {cluster}; {faults}; {again}"));
        assert_eq!(trace.failures, [""; 0], "{cluster}");
    }
}

#[test]
fn clean_stop_of_the_leader_needs_no_election_timeout() {
    let time = |fault| {
        play(&format!("cluster raft 3; +1s; {fault} n1; until leader"))
            .steps
            .last()
            .expect("a step")
            .at
            .0
    };
    assert!(time("stop") < Duration::from_millis(1200));
    assert!(time("power-off") > Duration::from_millis(1900));
}

#[test]
fn isolated_primary_acknowledges_only_if_eventual() {
    for (consistency, outcome) in [("eventual", "ok"), ("linearizable", "unknown")] {
        let trace = play(&format!(
            "cluster shard 3; set consistency {consistency}; split n1; write n1 a; until answer\nn1 {outcome}"
        ));
        assert_eq!(trace.failures, [""; 0], "{consistency}");
    }
}

#[test]
fn first_leader_is_no_news_after_a_fault() {
    assert!(!play("cluster raft 3; kill n1; until leader").text.contains("n1 leader"));
}

#[test]
fn fault_must_fit_the_state_of_the_process() {
    assert_eq!(
        play("cluster gossip 3; start n1").failures,
        ["line 2 `> start n1`: n1 runs already"]
    );
    let trace = play("cluster gossip 3; pause n2 1s; kill n2; start n2; pause n2 9s; +2s; stop n2");
    assert_eq!(trace.failures, ["line 7 `> stop n2`: n2 is paused: wait, or kill it"]);
}

#[test]
fn checkers_accept_concurrent_writes_and_spare_nodes() {
    for steps in [
        "cluster raft 3; power-off n1; every 50ms write n2; every 50ms write n3; +800ms; every off; +4s; read n2; until answer",
        "cluster raft 3+2; split n4 n5; start n4 n5; split n3; +100ms; write n1 a; until answer",
    ] {
        assert_eq!(play(steps).failures, [""; 0]);
    }
}

#[test]
fn unwanted_run_ends() {
    let trace = find_story("sally").expect("a story").play_while(&|| false);
    assert!(trace.failures[0].ends_with("the run was cancelled"));
}
