//! HyperLogLog: the approximate number of different elements, in at most 12 KB.
//!
//! The stored format is the same as in Redis: a header of 16 bytes, then 16384 registers. The
//! registers are run-length encoded (`sparse`), or take six bits each (`dense`). See Philippe
//! Flajolet et al., "HyperLogLog", and Otmar Ertl, arXiv:1702.01284.

mod commands;
mod dense;
mod estimate;
mod hash;
mod sketch;
mod sparse;

use crate::command::Handler;

/// Number of registers.
const REGISTERS: usize = 1 << 14;

pub(super) const COMMANDS: &[(&str, Handler)] =
    &[("pfadd", commands::pfadd), ("pfcount", commands::pfcount), ("pfmerge", commands::pfmerge)];
