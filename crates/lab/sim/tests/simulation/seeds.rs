//! Runs of fixed seeds: faults, a calm phase, then everything must recover.

use crate::common::assert_sweep_passes;

#[test]
fn seeds_1_to_12_pass() {
    assert_sweep_passes(1, testkit::sweep(1..=12));
}

#[test]
fn seeds_13_to_24_pass() {
    assert_sweep_passes(1, testkit::sweep(13..=24));
}
