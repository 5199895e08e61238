//! The simulator against theory and against measurements with real processes.
//! `crates/lab/README.md` has the sources.

use base::Engine;
use lab::{
    Column, Comparison, Effects, Network, Story,
    trace::{Event, EventKind, Outcome, Text},
};
use std::{fs, path::Path};

/// Time of the last step, in seconds.
fn duration(text: &str, seed: u64) -> f64 {
    let trace = Story::parse("test", text).expect("no mistakes").with_seed(seed).play();
    assert_eq!(trace.failures, [""; 0]);
    trace.steps.last().expect("a step").at.0.as_secs_f64()
}

/// With timeouts in [T, 2T] and s live nodes, an election takes T · (1 + 1/(s + 1)) minus half a
/// heartbeat (Ongaro 2014, ch. 9). That leaves out split votes, which need another timeout. With
/// three nodes, about one run in ten takes that long.
#[test]
fn raft_fails_over_as_fast_as_in_theory() {
    for (nodes, expected) in [(3, 1.28), (5, 1.15)] {
        let text = format!(
            "> cluster raft {nodes}\n> set latency 0.5ms\n> +1s\n> power-off n1\n> until leader\n"
        );
        let times = (1..=40).map(|seed| duration(&text, seed) - 1.0);
        let (first_rounds, splits): (Vec<f64>, Vec<f64>) = times.partition(|time| *time <= 2.0);
        assert!(splits.len() <= 8, "{nodes} nodes: {splits:?}");
        let mean = first_rounds.iter().sum::<f64>() / first_rounds.len() as f64;
        println!("{nodes} nodes: a new leader after {mean:.2} s, in theory {expected} s");
        assert!((mean - expected).abs() < 0.15, "{nodes} nodes: {mean}");
    }
}

/// Prints the figures that the README sets beside those of real processes. A client writes every
/// 50 ms.
#[test]
fn pauses_are_as_long_as_with_real_processes() {
    for (cluster, fault, real) in [
        ("raft 3", "kill n1", 0.05..0.3),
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

/// Prints the rows of the manual. Each engine notices a killed leader at once, and waits for its
/// timeout after a split.
#[test]
fn time_without_a_leader() {
    for (engine, fault) in Engine::ALL.into_iter().flat_map(|it| [(it, "kill"), (it, "split")]) {
        let text =
            format!("> cluster {engine} 5\n> set latency 0.5ms\n> {fault} n1\n> until leader\n");
        let mut times: Vec<f64> = (1..=9).map(|seed| duration(&text, seed)).collect();
        times.sort_by(f64::total_cmp);
        println!("{engine}, {fault}: {:.2} s ({:.2} to {:.2})", times[4], times[0], times[8]);
        let expected = if fault == "kill" { 0.05..0.3 } else { 0.9..1.5 };
        assert!(expected.contains(&times[4]), "{engine}, {fault}: {times:?}");
    }
}

#[test]
fn hub_of_a_star_leads_if_its_log_is_current() {
    let star = "> cluster raft 5\n> power-off n1\n> cut n2 n3\n> cut n2 n4\n> cut n3 n4\n> +1ms\n> until leader\nn5 leader term=3\n";
    assert!(duration(star, 1) < 2.1);
}

pub(super) fn recorded() -> Comparison {
    Comparison::recorded(5, Network::Lan).expect("the default is recorded")
}

fn effects(fault: &str, protocol: &str) -> Effects {
    let row = recorded().faults.into_iter().find(|row| row.id == fault).expect("a fault");
    row.runs[protocol].effects.clone()
}

/// The headings of the manual's tables.
const ENGLISH: [&str; 6] =
    ["fault", "one write at n1", "latency, ms", "messages", "bytes", "fsyncs"];
const CHINESE: [&str; 6] =
    ["故障", "在 n1 写入一次", "延迟（毫秒）", "消息数", "字节数", "fsync 次数"];

fn tables(comparison: &Comparison, language: fn(&Text) -> &String, words: [&str; 6]) -> String {
    let [fault, write, latency, messages, bytes, fsyncs] = words;
    let row = |first: &str, cell: &dyn Fn(&Column) -> String| {
        let columns = comparison.protocols.iter().filter(|column| !column.is_stale_fallback);
        format!("| {first} | {} |\n", columns.map(cell).collect::<Vec<_>>().join(" | "))
    };
    let head = |first| {
        row(first, &|column| language(&column.name).clone()) + &row("---", &|_| "---".to_owned())
    };
    let mut text = head(fault);
    for fault in &comparison.faults {
        let name = format!("**{}**<br>{}", language(&fault.name), language(&fault.detail));
        text += &row(&name, &|column| language(&fault.runs[column.id].say).clone());
    }
    text + "\n"
        + &head(write)
        + &row(latency, &|column| format!("{:.1}", column.costs.latency.median))
        + &row(messages, &|column| format!("{:.0}", column.costs.messages.median))
        + &row(bytes, &|column| format!("{:.0}", column.costs.bytes.median))
        + &row(fsyncs, &|column| format!("{:.1}", column.costs.fsyncs.median))
}

/// Compares the measured part of a page. `UPDATE_GOLDENFILES=1` writes it.
pub(super) fn check_page(path: &str, measured: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(path);
    let page = fs::read_to_string(&path).expect("the page exists");
    let (before, rest) = page.split_once("<!-- measured -->").expect("a mark");
    let (_, after) = rest.split_once("<!-- end -->").expect("a mark");
    testkit::golden(
        &path,
        &format!("{before}<!-- measured -->\n\n{measured}\n<!-- end -->{after}"),
    );
}

fn check_manual(comparison: &Comparison) {
    check_page("docs/protocols/comparison.md", &tables(comparison, |text| &text.en, ENGLISH));
    check_page("docs/zh/protocols/comparison.md", &tables(comparison, |text| &text.zh, CHINESE));
}

/// The tests below read the recording. This one ties it to the code.
#[test]
fn recorded_comparison_is_current() {
    let comparison = Comparison::run(5, Network::Lan, &|_| {}).expect("a valid size");
    assert_eq!(comparison.failures, [""; 0]);
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("comparison.json");
    testkit::golden(&path, &comparison.results.to_json());
    check_manual(&comparison);
}

#[test]
fn manual_shows_the_recorded_comparison() {
    check_manual(&recorded());
}

#[test]
fn other_setups_do_not_get_the_recorded_results() {
    assert_eq!(Comparison::recorded(3, Network::Lan), None);
    assert_eq!(Comparison::recorded(5, Network::Wan), None);
}

#[test]
fn linearizable_columns_have_no_lost_write_or_stale_read() {
    for engine in Engine::ALL.map(Engine::name).into_iter().chain(["linearizable"]) {
        for row in recorded().faults {
            let Effects { sides, lost, .. } = &row.runs[engine].effects;
            let is_fresh = sides.iter().all(|side| side.staleness.max == 0.0);
            assert!(is_fresh && lost.max == 0.0, "{engine}, {}", row.id);
        }
        // Under its lease, the isolated cache serves reads until the first write that it cannot
        // commit.
        let reads_max = if engine == "linearizable" { 0.1 } else { 0.01 };
        assert!(effects("split", engine).sides[1].reads.max < reads_max, "{engine}");
    }
}

#[test]
fn isolated_node_is_stale_even_if_it_accepts_writes() {
    let fallback = effects("split", "raft-stale").sides[1].staleness.median;
    assert!((5.0..7.0).contains(&fallback), "{fallback}");
    for side in effects("split", "distro").sides {
        assert!((fallback..7.5).contains(&side.staleness.median), "{side:?}");
    }
    assert!(effects("none", "distro").sides.iter().all(|side| side.staleness.max < 0.1));
}

#[test]
fn short_election_counts_as_a_pause() {
    for engine in Engine::ALL {
        let pause = effects("killed", engine.name()).sides[0].pause;
        assert!(pause.min > 0.05 && pause.max < 0.3, "{engine}: {pause:?}");
    }
    for column in recorded().protocols {
        assert!(effects("none", column.id).sides.iter().all(|side| side.write.is_empty()));
    }
}

#[test]
fn dead_host_costs_an_election_timeout() {
    for engine in Engine::ALL {
        let pause = effects("dead-host", engine.name()).sides[0].pause;
        assert!(pause.min > 0.8 && pause.max < 2.5, "{engine}: {pause:?}");
    }
}

#[test]
fn cell_names_the_loss_of_its_worst_run() {
    for cell in recorded().faults.iter().flat_map(|row| row.runs.values()) {
        let lost = cell.effects.lost.max;
        assert_eq!(cell.say.en.contains(&format!(" {lost} write")), lost > 0.0, "{}", cell.story);
    }
}

#[test]
fn auto_caches_differ_only_in_their_consistency() {
    let runs = &recorded().faults[0].runs;
    let steps = |id: &str| -> Vec<&str> {
        let steps = runs[id].text.lines().filter(|line| line.starts_with('>'));
        steps.filter(|line| *line != "> set consistency linearizable").collect()
    };
    assert_eq!(steps("auto"), steps("linearizable"));
}

#[test]
fn write_latency_shows_who_waits_for_a_disk() {
    let latency = |fault, protocol, side: usize| {
        effects(fault, protocol).sides[side].latency.expect("writes succeed").median
    };
    let [others, n1] = [0, 1];
    assert!(latency("none", "raft", n1) > 5.0 * latency("none", "auto", n1));
    assert!(latency("slow-disk", "raft", others) < 10.0);
    assert!(latency("slow-disk", "raft", n1) > 400.0);
    assert!(latency("slow-disk", "linearizable", others) > 400.0);
    assert_eq!(effects("split", "raft").sides[n1].latency, None);
}

/// Checks what the notes of the comparison and the manual claim.
#[test]
fn comparison_of_five_nodes_has_the_known_outcomes() {
    let [never, leased, late, soon, always] =
        [0.0..0.3, 0.3..0.43, 0.4..0.95, 0.95..0.99, 0.99..1.01];
    let recovers = soon.start..1.0;
    for (fault, protocol, sides, loses) in [
        ("none", "raft", [&always, &always].as_slice(), false),
        ("none", "distro", &[&always, &always], false),
        ("none", "gossip", &[&always, &always], false),
        ("killed", "raft", &[&recovers], false),
        ("killed", "distro", &[&always], false),
        ("killed", "gossip", &[&late], false),
        ("split", "raft", &[&late, &never], false),
        ("split", "distro", &[&soon, &always], true),
        ("split", "gossip", &[&late, &leased], true),
        ("link", "raft", &[&always, &late], false),
        ("link", "gossip", &[&always, &never], false),
        ("star", "raft", &[&late, &late], false),
        ("old-hub", "raft", &[&never, &never], false),
        ("killed", "paxos", &[&recovers], false),
        ("killed", "zab", &[&soon], false),
        ("split", "paxos", &[&late, &never], false),
        ("split", "zab", &[&late, &never], false),
        ("star", "paxos", &[&late, &late], false),
        ("star", "zab", &[&never, &never], false),
        ("old-hub", "paxos", &[&late, &late], false),
        ("old-hub", "zab", &[&never, &never], false),
        ("slow-disk", "distro", &[&always, &always], false),
        ("none", "auto", &[&always, &always], false),
        ("killed", "auto", &[&late], false),
        ("split", "auto", &[&late, &leased], true),
        ("link", "auto", &[&always, &never], false),
        ("star", "auto", &[&soon, &late], false),
        ("none", "linearizable", &[&always, &always], false),
        ("killed", "linearizable", &[&late], false),
        ("split", "linearizable", &[&late, &never], false),
    ] {
        let effects = effects(fault, protocol);
        let writes: Vec<f64> = effects.sides.iter().map(|side| side.writes.median).collect();
        let lost = effects.lost.max;
        let fits = writes.iter().zip(sides).all(|(share, range)| range.contains(share));
        assert!(fits && (lost > 0.0) == loses, "{fault}, {protocol}: {writes:?}, {lost} lost");
    }
    // Each follower gets the entry and the notice of its commit, and acknowledges the entry; in
    // Raft, also the notice.
    let columns = recorded().protocols;
    let messages =
        |id| columns.iter().find(|it| it.id == id).expect("a column").costs.messages.median;
    assert_eq!(["raft", "paxos", "zab"].map(messages), [16.0, 12.0, 12.0]);
}
