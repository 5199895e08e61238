//! Runs of fixed seeds: faults, a calm phase, then everything must recover.

use sim::run;

fn pass(seeds: std::ops::RangeInclusive<u64>) {
    for seed in testkit::sweep(seeds) {
        let report = run(seed, None, false);
        assert!(report.passed(), "{report}");
    }
}

#[test]
fn seeds_1_to_12_pass() {
    pass(1..=12);
}

#[test]
fn seeds_13_to_24_pass() {
    pass(13..=24);
}
