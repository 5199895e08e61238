//! The simulator against theory and against measurements with real processes. `docs/protocols/comparison.md` has the sources.

use lab::{Comparison, Network, Story, compare, trace::Protocol};

/// Time of the last step, in seconds.
fn duration(text: &str, seed: u64) -> f64 {
    let trace = Story::parse("test", text).expect("no mistakes").with_seed(seed).play();
    assert_eq!(trace.failures, [""; 0]);
    trace.steps.last().expect("a step").at.0.as_secs_f64()
}

/// With timeouts in [T, 2T] and s live nodes, an election takes T · (1 + 1/(s + 1)) minus half a heartbeat (Ongaro 2014, ch. 9).
#[test]
#[ignore = "many seeds"]
fn raft_fails_over_as_fast_as_in_theory() {
    for (nodes, expected) in [(3, 1.28), (5, 1.15)] {
        let text = format!(
            "> cluster raft {nodes}\n> set latency 0.5ms\n> +1s\n> kill n1\n> until leader\n"
        );
        let mean = (1..=40).map(|seed| duration(&text, seed) - 1.0).sum::<f64>() / 40.0;
        println!("{nodes} nodes: a new leader after {mean:.2} s, in theory {expected} s");
        assert!((mean - expected).abs() < 0.15, "{nodes} nodes: {mean}");
    }
}

#[test]
fn raft_write_takes_one_round_trip_and_two_at_a_follower() {
    for (node, trips) in [("n1", 1.0), ("n2", 2.0)] {
        let time = duration(
            &format!("> cluster raft 3\n> set latency 50ms\n> write {node}\n> until answer\n"),
            1,
        );
        assert!((time / 0.1 - trips).abs() < 0.2, "{node}: {time}");
    }
}

#[test]
fn hub_of_a_star_leads_if_its_log_is_current() {
    let star = "> cluster raft 5\n> kill n1\n> cut n2 n3\n> cut n2 n4\n> cut n3 n4\n> +1ms\n> until leader\nn5 leader term=3\n";
    assert!(duration(star, 1) < 2.1);
}

/// Share of the fault's time in which each side writes, and the number of writes undone.
fn outcome(comparison: &Comparison, fault: &str, protocol: Protocol) -> (Vec<f64>, f64) {
    let cell =
        &comparison.faults.iter().find(|row| row.id == fault).expect("a fault").runs[&protocol];
    (cell.sides.iter().map(|side| side.writes.median).collect(), cell.lost.max)
}

/// Checks what the notes of the comparison and the manual claim.
#[test]
#[ignore = "72 runs"]
fn comparison_of_five_nodes_has_the_known_outcomes() {
    let comparison = compare(5, Network::Lan).expect("a valid size");
    assert_eq!(comparison.failures, [""; 0]);
    let [never, late, always] = [0.0..0.3, 0.4..0.95, 0.99..1.01];
    for (fault, protocol, sides, loses) in [
        ("none", Protocol::Raft, [&always, &always].as_slice(), false),
        ("none", Protocol::Distro, &[&always, &always], false),
        ("none", Protocol::Slots, &[&always, &always], false),
        ("dies", Protocol::Raft, &[&late], false),
        ("dies", Protocol::Distro, &[&always], false),
        ("dies", Protocol::Slots, &[&late], false),
        ("split", Protocol::Raft, &[&late, &never], false),
        ("split", Protocol::Distro, &[&always, &always], true),
        ("split", Protocol::Slots, &[&never, &never], true),
        ("link", Protocol::Raft, &[&always, &late], false),
        ("link", Protocol::Slots, &[&always, &never], false),
        ("star", Protocol::Raft, &[&late, &late], false),
        ("old-hub", Protocol::Raft, &[&never, &never], false),
        ("slow-disk", Protocol::Distro, &[&always, &always], false),
    ] {
        let (writes, lost) = outcome(&comparison, fault, protocol);
        let fits = writes.iter().zip(sides).all(|(share, range)| range.contains(share));
        assert!(fits && (lost > 0.0) == loses, "{fault}, {protocol:?}: {writes:?}, {lost} undone");
    }
    // Each follower gets the entry and the notice of its commit, and acknowledges both.
    assert_eq!(comparison.protocols[0].messages.median, 16.0);
    for cell in comparison.faults.iter().flat_map(|row| row.runs.values()) {
        assert!(cell.agree.is_some(), "{}", cell.story);
    }
    let cell = &comparison.faults[1].runs[&Protocol::Raft];
    assert_eq!(Story::parse(&cell.story, &cell.text).expect("a story").play(), cell.trace);
}
