//! Runs seeds and prints the reports. Examples: `cargo sim 7 --trace`, `cargo sim 1000 --seeds 500`.
//! The exit code is 1 if a run fails, or if a checker has required nothing in a whole sweep.
#![forbid(unsafe_code)]

use sim::{Coverage, Drill, PlantedBug, RunSettings};
use std::process::ExitCode;

const USAGE: &str = "usage: sim [[--seed] SEED] [--seeds COUNT] [--nodes COUNT] [--consensus raft|paxos|zab] [--drill crashes|partitions|lost-fsyncs|bit-flips|locks|reads|gray|no-faults|bootstrap] [--timeline] [--trace] [--planted BUG]
  a drill needs several nodes";

/// With fewer seeds, a checker can be idle by chance.
const SWEEP_SEEDS_MIN: u64 = 12;

struct Options {
    first: RunSettings,
    count: u64,
    timeline: bool,
    trace: bool,
}

fn options() -> Option<Options> {
    let mut first = RunSettings::new(1, 1);
    let (mut count, mut timeline, mut trace) = (1, false, false);
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--seed" => first.seed = arguments.next()?.parse().ok()?,
            "--seeds" => count = arguments.next()?.parse().ok()?,
            "--nodes" => first.machines = arguments.next()?.parse().ok()?,
            "--consensus" => first.engine = arguments.next()?.parse().ok()?,
            "--drill" => first.drill = Some(Drill::named(&arguments.next()?)?),
            "--timeline" => timeline = true,
            "--trace" => trace = true,
            "--planted" => first.bug = Some(PlantedBug::named(&arguments.next()?)?),
            seed => first.seed = seed.parse().ok()?,
        }
    }
    let is_valid = first.machines > 1 || first.drill.is_none();
    is_valid.then_some(Options { first, count, timeline, trace })
}

fn main() -> ExitCode {
    let Some(options) = options() else {
        let bugs: Vec<&str> = PlantedBug::ALL.iter().map(|(name, _)| *name).collect();
        eprintln!("{USAGE}\n  BUG is one of {}", bugs.join(", "));
        return ExitCode::from(2);
    };
    let mut failed = false;
    let mut sweep = Coverage::default();
    for seed in options.first.seed..options.first.seed + options.count {
        let report = RunSettings { seed, ..options.first }.run(options.trace);
        for line in report.timeline.iter().filter(|_| options.timeline) {
            println!("{line}");
        }
        for line in report.trace.lines() {
            println!("{line}");
        }
        println!("{report}");
        failed |= !report.passed();
        sweep.merge(&report.coverage);
    }
    if options.count > 1 {
        println!("{} seeds: {sweep}", options.count);
    }
    let idle = options.first.idle_checkers(&sweep);
    if options.count >= SWEEP_SEEDS_MIN && !idle.is_empty() {
        println!("FAILED: these checkers have required nothing: {}", idle.join(", "));
        failed = true;
    }
    ExitCode::from(u8::from(failed))
}
