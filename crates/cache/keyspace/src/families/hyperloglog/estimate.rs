//! Estimates the number of elements from the registers. Source: Otmar Ertl, arXiv:1702.01284,
//! Algorithm 6.

use super::{REGISTERS, dense};

/// Counts registers by value: the entry at index `v` is the number of registers that hold `v`.
pub type Histogram = [u32; 64];

/// Greatest value that a register can have.
const VALUE_MAX: usize = 64 - REGISTERS.trailing_zeros() as usize + 1;

pub fn from_dense(registers: &[u8]) -> u64 {
    /// Neighbours often have equal values. With a histogram for each, an increment need not wait
    /// for the one before.
    const LANES: usize = 8;
    let mut lanes: [Histogram; LANES] = [[0; _]; _];
    for values in dense::values(registers) {
        for (histogram, value) in lanes.iter_mut().zip(values) {
            histogram[usize::from(value) % histogram.len()] += 1;
        }
    }
    estimate(&std::array::from_fn(|value| lanes.iter().map(|histogram| histogram[value]).sum()))
}

pub fn estimate(histogram: &Histogram) -> u64 {
    let total = REGISTERS as f64;
    let mut sum = total * tau((total - f64::from(histogram[VALUE_MAX])) / total);
    for count in histogram[1..VALUE_MAX].iter().rev() {
        sum = (sum + f64::from(*count)) * 0.5;
    }
    sum += total * sigma(f64::from(histogram[0]) / total);
    let alpha = 0.5 / std::f64::consts::LN_2;
    (alpha * total * total / sum).round() as u64
}

fn sigma(mut x: f64) -> f64 {
    if x == 1.0 {
        return f64::INFINITY;
    }
    let (mut y, mut z) = (1.0, x);
    loop {
        x *= x;
        let before = z;
        z += x * y;
        y += y;
        if z == before {
            return z;
        }
    }
}

fn tau(mut x: f64) -> f64 {
    if x == 0.0 || x == 1.0 {
        return 0.0;
    }
    let (mut y, mut z) = (1.0, 1.0 - x);
    loop {
        x = x.sqrt();
        let before = z;
        y *= 0.5;
        z -= (1.0 - x).powi(2) * y;
        if z == before {
            return z / 3.0;
        }
    }
}
