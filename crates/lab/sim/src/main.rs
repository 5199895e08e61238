//! Runs seeds and prints the reports. Examples: `cargo sim 7 --trace`, `cargo sim 1000 --seeds 500`.
//! The exit code is 1 if a run fails.
#![forbid(unsafe_code)]

use sim::{Drill, PlantedBug, run, run_cluster, run_drill};
use std::process::ExitCode;

const USAGE: &str = "usage: sim [[--seed] SEED] [--seeds COUNT] [--nodes COUNT] [--drill crashes|partitions|lost-fsyncs|bit-flips|locks|no-faults|bootstrap] [--timeline] [--trace] [--planted BUG]";

struct Options {
    first: u64,
    count: u64,
    nodes: usize,
    drill: Option<Drill>,
    timeline: bool,
    trace: bool,
    bug: Option<PlantedBug>,
}

fn options() -> Option<Options> {
    let mut options = Options {
        first: 1,
        count: 1,
        nodes: 1,
        drill: None,
        timeline: false,
        trace: false,
        bug: None,
    };
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--seed" => options.first = arguments.next()?.parse().ok()?,
            "--seeds" => options.count = arguments.next()?.parse().ok()?,
            "--nodes" => options.nodes = arguments.next()?.parse().ok()?,
            "--drill" => options.drill = Some(Drill::named(&arguments.next()?)?),
            "--timeline" => options.timeline = true,
            "--trace" => options.trace = true,
            "--planted" => {
                options.bug = Some(PlantedBug::named(&arguments.next()?)?);
            }
            seed => options.first = seed.parse().ok()?,
        }
    }
    Some(options)
}

fn main() -> ExitCode {
    let Some(options) = options() else {
        let bugs: Vec<&str> = PlantedBug::ALL.iter().map(|(name, _)| *name).collect();
        eprintln!("{USAGE}\n  BUG is one of {}", bugs.join(", "));
        return ExitCode::from(2);
    };
    let mut failed = false;
    for seed in options.first..options.first + options.count {
        let report = match (options.nodes, &options.drill) {
            (0 | 1, _) => run(seed, options.bug, options.trace),
            (nodes, None) => run_cluster(seed, nodes, options.bug, options.trace),
            (nodes, Some(drill)) => run_drill(seed, nodes, drill, options.bug, options.trace),
        };
        for line in report.timeline.iter().filter(|_| options.timeline) {
            println!("{line}");
        }
        for line in report.trace.lines() {
            println!("{line}");
        }
        println!("{report}");
        failed |= !report.passed();
    }
    ExitCode::from(u8::from(failed))
}
