//! The simulator against theory and against measurements with real processes. `docs/protocols/comparison.md` has the sources.

use base::Engine;
use lab::{
    Column, Comparison, Network, Side, Story, compare,
    trace::{Event, EventKind, Outcome, Protocol, Text},
};
use std::{fs, path::Path};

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

/// Prints the figures that the manual sets beside those of real processes. A client writes every 50 ms.
#[test]
#[ignore = "many seeds"]
fn pauses_are_as_long_as_with_real_processes() {
    for (cluster, fault, real) in [
        ("raft 3", "kill n1", 1.0..2.0),
        ("raft 3", "split n1", 1.0..2.5),
        ("raft 3", "cut n1 n2", 1.0..3.5),
        ("slots 3", "kill n1", 2.5..3.5),
    ] {
        let text = format!(
            "> cluster {cluster}\n> set latency 0.5ms\n> set key hello\n> every 50ms write n2\n> +1s\n> {fault}\n> +6s\n"
        );
        let mut pauses: Vec<f64> = (1..=5).map(|seed| longest_pause(&text, seed)).collect();
        pauses.sort_by(f64::total_cmp);
        println!("{cluster}, {fault}: no write for {pauses:.2?} s");
        assert!(real.contains(&pauses[2]), "{cluster}, {fault}");
    }
}

fn longest_pause(text: &str, seed: u64) -> f64 {
    let trace = Story::parse("test", text).expect("no mistakes").with_seed(seed).play();
    let is_success =
        |event: &&Event| matches!(event.kind, EventKind::Answer { outcome: Outcome::Ok, .. });
    let times = trace
        .events
        .iter()
        .filter(is_success)
        .map(|event| event.at)
        .chain(trace.steps.last().map(|it| it.at));
    let times: Vec<f64> = times.map(|at| at.0.as_secs_f64()).collect();
    times.windows(2).map(|pair| pair[1] - pair[0]).fold(0.0, f64::max)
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
fn each_engine_writes_with_three_of_five_nodes_but_not_with_two() {
    for engine in Engine::ALL {
        let text = format!(
            "> cluster {engine} 5\n> kill n1 n2\n> until leader\n> write n5 a\n> until answer\nn5 ok\n\
             > kill n3\n> +3s\n> write n5 b\n> until answer\nn5 refused no-leader\n"
        );
        duration(&text, 1);
    }
}

/// Prints the rows of the manual. Only ZAB acts on a closed connection; otherwise, each engine waits for its timeout.
#[test]
#[ignore = "many seeds"]
fn time_without_a_leader() {
    for (engine, fault) in Engine::ALL.into_iter().flat_map(|it| [(it, "kill"), (it, "split")]) {
        let text =
            format!("> cluster {engine} 5\n> set latency 0.5ms\n> {fault} n1\n> until leader\n");
        let mut times: Vec<f64> = (1..=9).map(|seed| duration(&text, seed)).collect();
        times.sort_by(f64::total_cmp);
        println!("{engine}, {fault}: {:.2} s ({:.2} to {:.2})", times[4], times[0], times[8]);
        let expected = if (engine, fault) == (Engine::Zab, "kill") { 0.1..0.3 } else { 0.9..1.5 };
        assert!(expected.contains(&times[4]), "{engine}, {fault}: {times:?}");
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

/// The headings of the manual's tables.
const ENGLISH: [&str; 7] =
    ["fault", "all agree after", "one write at n1", "latency, ms", "messages", "bytes", "fsyncs"];
const CHINESE: [&str; 7] =
    ["故障", "达成一致用时", "在 n1 写入一次", "延迟（毫秒）", "消息数", "字节数", "fsync 次数"];

fn tables(comparison: &Comparison, language: fn(&Text) -> &String, words: [&str; 7]) -> String {
    let row = |first: &str, cell: &dyn Fn(&Column) -> String| {
        format!(
            "| {first} | {} |\n",
            comparison.protocols.iter().map(cell).collect::<Vec<_>>().join(" | ")
        )
    };
    let head =
        |first| row(first, &|column| column.name.to_owned()) + &row("---", &|_| "---".to_owned());
    let mut text = head(words[0]);
    for fault in &comparison.faults {
        text += &row(
            &format!("**{}**<br>{}", language(&fault.name), language(&fault.detail)),
            &|column| {
                let cell = &fault.runs[&column.id];
                let share = |(name, side): (&Text, &Side)| {
                    format!("{} {:.0} %", language(name), side.writes.median * 100.0)
                };
                let shares =
                    fault.sides.iter().zip(&cell.sides).map(share).collect::<Vec<_>>().join(", ");
                let agree = cell.agree.expect("all agree in the end").median;
                format!("**{}**<br>{shares}<br>{} {agree:.1} s", language(&cell.say), words[1])
            },
        );
    }
    text + "\n"
        + &head(words[2])
        + &row(words[3], &|column| format!("{:.1}", column.latency.median))
        + &row(words[4], &|column| format!("{:.0}", column.messages.median))
        + &row(words[5], &|column| format!("{:.0}", column.bytes.median))
        + &row(words[6], &|column| format!("{:.1}", column.fsyncs.median))
}

/// Compares the measured part of a page. `UPDATE_GOLDENFILES=1` writes it.
fn check_page(path: &str, measured: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(path);
    let page = fs::read_to_string(&path).expect("the page exists");
    let (before, rest) = page.split_once("<!-- measured -->").expect("a mark");
    let (_, after) = rest.split_once("<!-- end -->").expect("a mark");
    testkit::golden(
        &path,
        &format!("{before}<!-- measured -->\n\n{measured}\n<!-- end -->{after}"),
    );
}

/// Checks what the notes of the comparison and the manual claim.
#[test]
#[ignore = "many runs"]
fn comparison_of_five_nodes_has_the_known_outcomes() {
    let comparison = compare(5, Network::Lan).expect("a valid size");
    assert_eq!(comparison.failures, [""; 0]);
    let [never, leased, late, always] = [0.0..0.3, 0.3..0.43, 0.4..0.95, 0.99..1.01];
    for (fault, protocol, sides, loses) in [
        ("none", Protocol::RAFT, [&always, &always].as_slice(), false),
        ("none", Protocol::Distro, &[&always, &always], false),
        ("none", Protocol::Slots, &[&always, &always], false),
        ("dies", Protocol::RAFT, &[&late], false),
        ("dies", Protocol::Distro, &[&always], false),
        ("dies", Protocol::Slots, &[&late], false),
        ("split", Protocol::RAFT, &[&late, &never], false),
        ("split", Protocol::Distro, &[&always, &always], true),
        ("split", Protocol::Slots, &[&never, &never], true),
        ("link", Protocol::RAFT, &[&always, &late], false),
        ("link", Protocol::Slots, &[&always, &never], false),
        ("star", Protocol::RAFT, &[&late, &late], false),
        ("old-hub", Protocol::RAFT, &[&never, &never], false),
        ("dies", Protocol::PAXOS, &[&late], false),
        ("dies", Protocol::ZAB, &[&always], false),
        ("split", Protocol::PAXOS, &[&late, &never], false),
        ("split", Protocol::ZAB, &[&late, &never], false),
        ("star", Protocol::PAXOS, &[&late, &late], false),
        ("star", Protocol::ZAB, &[&never, &never], false),
        ("old-hub", Protocol::PAXOS, &[&late, &late], false),
        ("old-hub", Protocol::ZAB, &[&never, &never], false),
        ("slow-disk", Protocol::Distro, &[&always, &always], false),
        ("none", Protocol::Auto, &[&always, &always], false),
        ("dies", Protocol::Auto, &[&late], false),
        ("split", Protocol::Auto, &[&late, &leased], true),
        ("link", Protocol::Auto, &[&always, &never], false),
        ("star", Protocol::Auto, &[&leased, &never], false),
    ] {
        let (writes, lost) = outcome(&comparison, fault, protocol);
        let fits = writes.iter().zip(sides).all(|(share, range)| range.contains(share));
        assert!(fits && (lost > 0.0) == loses, "{fault}, {protocol:?}: {writes:?}, {lost} undone");
    }
    // Each follower gets the entry and the notice of its commit, and acknowledges the entry; in Raft, also the notice.
    let messages = comparison.protocols[..3].iter().map(|column| column.messages.median);
    assert_eq!(messages.collect::<Vec<_>>(), [16.0, 12.0, 12.0]);
    check_page("docs/protocols/comparison.md", &tables(&comparison, |text| &text.en, ENGLISH));
    check_page("docs/zh/protocols/comparison.md", &tables(&comparison, |text| &text.zh, CHINESE));
    let cell = &comparison.faults[1].runs[&Protocol::RAFT];
    assert_eq!(Story::parse(&cell.story, &cell.text).expect("a story").play(), cell.trace);
}
