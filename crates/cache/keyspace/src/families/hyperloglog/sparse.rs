//! The sparse form of a HyperLogLog: registers are run-length encoded.
//!
//! `00llllll` stands for up to 64 zeros, `01llllll llllllll` for up to 16384 zeros, and `1vvvvvll`
//! for up to 4 registers with a value of up to 32. The stored lengths `l` and values `v` are one
//! less than the real ones.

use super::{REGISTERS, dense};

/// Greatest register value that a run can have.
const VALUE_MAX: u8 = 32;
const RUN_MAX: usize = 4;
const SHORT_ZEROS_MAX: usize = 64;
/// Maximum size of all encoded runs, in bytes. A larger sketch is converted to the dense form.
/// The limit is Redis's default for `hll-sparse-max-bytes`, minus the header.
const BYTES_MAX: usize = 3000 - super::sketch::HEAD;
/// After a change, this many neighbouring runs are checked, and merged if their values are equal.
const MERGED_RUNS: usize = 5;

/// Error: the runs are malformed, or their lengths do not add up to the number of registers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Corrupt;

/// Result of `raise`: whether the value of the register was increased.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Raised {
    No,
    Yes,
    /// The sketch must be converted to the dense form first.
    NeedsDense,
}

#[derive(Clone, Copy)]
struct Run {
    /// Value of the registers. It is 0 in a run of zeros.
    value: u8,
    len: usize,
    /// Length of the encoded run in bytes.
    size: usize,
}

impl Run {
    fn read(bytes: &[u8]) -> Option<Self> {
        let first = *bytes.first()?;
        let low = usize::from(first & 63);
        Some(match first >> 6 {
            0 => Self { value: 0, len: low + 1, size: 1 },
            1 => Self { value: 0, len: (low << 8 | usize::from(*bytes.get(1)?)) + 1, size: 2 },
            _ => Self { value: (first >> 2 & 31) + 1, len: usize::from(first & 3) + 1, size: 1 },
        })
    }

    /// Writes a run, if it is not empty.
    fn write(value: u8, len: usize, output: &mut Vec<u8>) {
        let Some(stored) = len.checked_sub(1) else { return };
        if value > 0 {
            output.push(0x80 | (value - 1) << 2 | stored as u8);
        } else if len <= SHORT_ZEROS_MAX {
            output.push(stored as u8);
        } else {
            output.extend([0x40 | (stored >> 8) as u8, stored as u8]);
        }
    }
}

/// The runs of a sketch without elements.
pub fn empty() -> Vec<u8> {
    let mut runs = Vec::new();
    Run::write(0, REGISTERS, &mut runs);
    runs
}

/// Sets a register if `value` is greater than its present value. The runs begin at `start`.
pub fn raise(
    bytes: &mut Vec<u8>,
    start: usize,
    register: usize,
    value: u8,
) -> Result<Raised, Corrupt> {
    let (mut at, mut first, mut previous) = (start, 0, start);
    let run = loop {
        let run = Run::read(&bytes[at..]).ok_or(Corrupt)?;
        if register < first + run.len {
            break run;
        }
        previous = at;
        at += run.size;
        first += run.len;
    };
    if value <= run.value {
        return Ok(Raised::No);
    }
    if value > VALUE_MAX {
        return Ok(Raised::NeedsDense);
    }
    let mut runs = Vec::with_capacity(5);
    Run::write(run.value, register - first, &mut runs);
    Run::write(value, 1, &mut runs);
    Run::write(run.value, first + run.len - register - 1, &mut runs);
    let len = bytes.len() - start + runs.len() - run.size;
    if runs.len() > run.size && len > BYTES_MAX {
        return Ok(Raised::NeedsDense);
    }
    bytes.splice(at..at + run.size, runs);
    merge(bytes, previous);
    Ok(Raised::Yes)
}

/// Joins neighbouring runs of the same value.
fn merge(bytes: &mut Vec<u8>, mut at: usize) {
    for _ in 0..MERGED_RUNS {
        let Some(run) = bytes.get(at..).and_then(Run::read) else { return };
        let next = bytes.get(at + run.size..).and_then(Run::read);
        match next {
            Some(next)
                if run.value > 0 && run.value == next.value && run.len + next.len <= RUN_MAX =>
            {
                let mut joined = Vec::with_capacity(1);
                Run::write(run.value, run.len + next.len, &mut joined);
                bytes.splice(at..at + 2, joined);
            }
            _ => at += run.size,
        }
    }
}

/// Calls `accept` for each run with three arguments: the index of the run's first register, its
/// length, and its value.
pub fn for_each_run(
    mut bytes: &[u8],
    mut accept: impl FnMut(usize, usize, u8),
) -> Result<(), Corrupt> {
    let mut first = 0;
    while let Some(run) = Run::read(bytes) {
        if first + run.len > REGISTERS {
            return Err(Corrupt);
        }
        accept(first, run.len, run.value);
        first += run.len;
        bytes = &bytes[run.size..];
    }
    if first == REGISTERS && bytes.is_empty() { Ok(()) } else { Err(Corrupt) }
}

/// Merges these runs into dense `registers`. The greater value of each register remains.
pub fn merge_into(bytes: &[u8], registers: &mut [u8]) -> Result<(), Corrupt> {
    for_each_run(bytes, |first, len, value| {
        if value > 0 {
            for register in first..first + len {
                dense::raise(registers, register, value);
            }
        }
    })
}
