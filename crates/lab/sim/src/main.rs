//! Runs seeds and prints the reports. Examples: `cargo sim 7 --trace`,
//! `cargo sim 1000 --seeds 500`. The exit code is 1 if a run fails, or if a checker has required
//! nothing in a whole sweep.
#![forbid(unsafe_code)]

use sim::{Drill, PlantedBug, Report, RunSettings};
use std::process::ExitCode;

const USAGE: &str = "usage: sim [[--seed] SEED] [--seeds COUNT] [--nodes COUNT] [--consensus raft|paxos|zab] [--drill crashes|partitions|lost-fsyncs|bit-flips|locks|reads|gray|silence|lifetimes|no-faults|bootstrap] [--timeline] [--trace] [--planted BUG]
  a drill needs several nodes";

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
    let is_valid = count > 0 && (first.machines > 1 || first.drill.is_none());
    is_valid.then_some(Options { first, count, timeline, trace })
}

fn main() -> ExitCode {
    let Some(options) = options() else {
        let bugs: Vec<&str> = PlantedBug::ALL.iter().map(|(name, _)| *name).collect();
        eprintln!("{USAGE}\n  BUG is one of {}", bugs.join(", "));
        return ExitCode::from(2);
    };
    let mut failed = false;
    let mut print = |report: &Report| {
        for line in report.timeline.iter().filter(|_| options.timeline) {
            println!("{line}");
        }
        for line in report.trace.lines() {
            println!("{line}");
        }
        println!("{report}");
        failed |= !report.passed();
    };
    let first = options.first;
    if options.count == 1 {
        let report = first.run(options.trace);
        print(&report);
        for checker in first.idle_checkers(&report.coverage) {
            eprintln!("  this run has not tested `{checker}`");
        }
    } else {
        match first.sweep(first.seed..first.seed + options.count, options.trace, print) {
            Ok(coverage) => println!("all seeds: {coverage}"),
            Err(idle) => {
                println!("FAILED: {idle}");
                failed = true;
            }
        }
    }
    ExitCode::from(u8::from(failed))
}
