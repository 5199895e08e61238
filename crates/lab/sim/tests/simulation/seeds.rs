//! Runs of a single node: faults, a calm phase, then everything must recover.

use crate::common::assert_sweep_passes;
use sim::RunSettings;

#[test]
fn seeds_of_one_node_pass() {
    assert_sweep_passes(RunSettings::new(0, 1), testkit::seeds(1..=24));
}
