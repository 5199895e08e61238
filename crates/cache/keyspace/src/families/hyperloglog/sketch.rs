//! A stored HyperLogLog (a sketch): its header, and the registers in either form.

use super::{
    dense,
    estimate::{self, Histogram},
    hash,
    sparse::{self, Corrupt, Raised},
};

/// Length of the header: `HYLL`, the form, three unused bytes, and the last estimate.
pub const HEAD: usize = 16;
const FORM: usize = 4;
const DENSE: u8 = 0;
const SPARSE: u8 = 1;
const ESTIMATE: usize = 8;
/// Flag in the last byte of the header. It is set if the stored estimate is outdated.
const OUTDATED: u8 = 0x80;

/// Creates the bytes of a sketch without elements.
pub fn empty() -> Vec<u8> {
    let mut bytes = b"HYLL\x01\0\0\0\0\0\0\0\0\0\0\0".to_vec();
    bytes.extend(sparse::empty());
    bytes
}

/// Whether a string has a valid HyperLogLog header. For the dense form, the total length is checked
/// too.
pub fn is_sketch(bytes: &[u8]) -> bool {
    bytes.len() >= HEAD
        && bytes.starts_with(b"HYLL")
        && (bytes[FORM] == SPARSE || bytes[FORM] == DENSE && bytes.len() == HEAD + dense::BYTES)
}

pub fn is_dense(bytes: &[u8]) -> bool {
    bytes[FORM] == DENSE
}

/// Adds an element. Returns whether a register has changed.
pub fn add(bytes: &mut Vec<u8>, element: &[u8]) -> Result<bool, Corrupt> {
    let (register, value) = hash::register(element);
    raise(bytes, register, value)
}

/// Sets a register if `value` is greater than its present value. Returns whether the register has
/// changed.
pub fn raise(bytes: &mut Vec<u8>, register: usize, value: u8) -> Result<bool, Corrupt> {
    if !is_dense(bytes) {
        match sparse::raise(bytes, HEAD, register, value)? {
            Raised::No => return Ok(false),
            Raised::Yes => return Ok(true),
            Raised::NeedsDense => make_dense(bytes)?,
        }
    }
    Ok(dense::raise(&mut bytes[HEAD..], register, value))
}

/// Changes the form of the registers to `dense`.
pub fn make_dense(bytes: &mut Vec<u8>) -> Result<(), Corrupt> {
    if is_dense(bytes) {
        return Ok(());
    }
    let mut registers = vec![0; dense::BYTES];
    sparse::merge_into(&bytes[HEAD..], &mut registers)?;
    bytes.truncate(HEAD);
    bytes.extend(registers);
    bytes[FORM] = DENSE;
    Ok(())
}

/// Merges the sketch into `union`, which is a dense sketch, or `None` before the first one.
pub fn merge_into(bytes: &[u8], union: &mut Option<Vec<u8>>) -> Result<(), Corrupt> {
    let Some(union) = union else { return make_dense(union.insert(bytes.to_vec())) };
    if !is_dense(bytes) {
        return sparse::merge_into(&bytes[HEAD..], &mut union[HEAD..]);
    }
    dense::merge_into(&bytes[HEAD..], &mut union[HEAD..]);
    Ok(())
}

/// Stores the registers of `union`, into which this sketch must have been merged.
pub fn store_union(bytes: &mut Vec<u8>, union: &[u8]) -> Result<(), Corrupt> {
    if is_dense(bytes) {
        bytes[HEAD..].copy_from_slice(&union[HEAD..]);
        return Ok(());
    }
    let groups = dense::values(&union[HEAD..]).enumerate();
    for (group, values) in groups.filter(|(_, values)| *values != [0; 8]) {
        for (register, value) in (group * values.len()..).zip(values) {
            if value > 0 {
                raise(bytes, register, value)?;
            }
        }
    }
    Ok(())
}

/// Marks the stored estimate as outdated.
pub fn forget_estimate(bytes: &mut [u8]) {
    bytes[HEAD - 1] |= OUTDATED;
}

/// Returns the stored estimate, if no register has changed since it was stored.
pub fn stored_estimate(bytes: &[u8]) -> Option<u64> {
    let estimate = bytes[ESTIMATE..HEAD].try_into().map(u64::from_le_bytes).ok();
    estimate.filter(|_| bytes[HEAD - 1] & OUTDATED == 0)
}

pub fn store_estimate(bytes: &mut [u8], estimate: u64) {
    bytes[ESTIMATE..HEAD].copy_from_slice(&estimate.to_le_bytes());
}

/// Estimates the number of elements.
pub fn estimate(bytes: &[u8]) -> Result<u64, Corrupt> {
    if is_dense(bytes) {
        return Ok(estimate::from_dense(&bytes[HEAD..]));
    }
    let mut histogram: Histogram = [0; 64];
    sparse::for_each_run(&bytes[HEAD..], |_, len, value| {
        histogram[usize::from(value)] += len as u32;
    })?;
    Ok(estimate::estimate(&histogram))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::ops::Range;

    fn sketch(elements: Range<u32>) -> Vec<u8> {
        let mut bytes = empty();
        for element in elements {
            add(&mut bytes, &element.to_le_bytes()).expect("a valid sketch");
        }
        bytes
    }

    fn dense_sketch(elements: Range<u32>) -> Vec<u8> {
        let mut bytes = sketch(elements);
        make_dense(&mut bytes).expect("a valid sketch");
        bytes
    }

    #[test]
    fn union_of_any_forms_has_all_elements() {
        let forms = [sketch, dense_sketch];
        for (first, second) in forms.into_iter().flat_map(|it| forms.map(|other| (it, other))) {
            let mut target = first(0..200);
            let mut union = None;
            for source in [&target, &second(100..300)] {
                merge_into(source, &mut union).expect("a valid sketch");
            }
            store_union(&mut target, &union.expect("two sources")).expect("a valid sketch");
            make_dense(&mut target).expect("a valid sketch");
            assert_eq!(target, dense_sketch(0..300));
        }
    }

    /// The sparse and the dense form must have equal registers after each added element.
    #[test]
    fn sparse_and_dense_forms_agree() {
        let (mut small, mut large) = (empty(), empty());
        make_dense(&mut large).expect("an empty sketch is valid");
        for element in 0..5000_u32 {
            let element = element.to_le_bytes();
            assert_eq!(add(&mut small, &element), add(&mut large, &element));
            if element[0] == 0 {
                assert_eq!(estimate(&small), estimate(&large));
            }
        }
        assert!(is_dense(&small));
        assert_eq!(small, large);
    }

    proptest! {
        /// A sketch is an ordinary string, so clients can put any bytes after a valid header.
        #[test]
        fn corrupt_sketch_causes_no_panic(runs: Vec<u8>, element: u64) {
            let mut bytes = b"HYLL\x01\0\0\0\0\0\0\0\0\0\0\0".to_vec();
            bytes.extend(runs);
            let _ = estimate(&bytes);
            let _ = merge_into(&bytes, &mut None);
            let _ = merge_into(&bytes, &mut Some(dense_sketch(0..1)));
            let _ = add(&mut bytes, &element.to_le_bytes());
            let _ = make_dense(&mut bytes);
        }
    }
}
