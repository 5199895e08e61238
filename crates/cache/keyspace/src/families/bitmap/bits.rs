//! Reads and writes integers of any width at any bit position.

use std::ops::Range;

/// Reads an integer of at most 64 bits. Bits after the end of the bytes count as zeros.
pub fn read(bytes: &[u8], offset: usize, width: u32) -> u64 {
    let mut window = [0; 16];
    let part = bytes.get(offset / 8..).unwrap_or_default();
    let len = part.len().min(9);
    window[..len].copy_from_slice(&part[..len]);
    let unused = 128 - (offset % 8) as u32 - width;
    (u128::from_be_bytes(window) >> unused) as u64 & (u64::MAX >> (64 - width))
}

/// Writes the lowest `width` bits of an integer. The bytes must already exist.
pub fn write(bytes: &mut [u8], offset: usize, width: u32, number: u64) {
    for bit in 0..width as usize {
        let is_set = number >> (width as usize - 1 - bit) & 1 == 1;
        let mask = 0x80 >> ((offset + bit) % 8);
        let byte = &mut bytes[(offset + bit) / 8];
        *byte = if is_set { *byte | mask } else { *byte & !mask };
    }
}

/// Number of bits in this range that are 1.
pub fn count_ones(bytes: &[u8], bits: Range<usize>) -> usize {
    let edges = edges(bytes, &bits);
    let at_edges = edges.first.count_ones() + edges.last.count_ones();
    simd_popcnt::popcnt(&bytes[edges.whole]) as usize + at_edges as usize
}

/// Position of the first bit in this range that has the wanted value: 1 if `one` is true,
/// otherwise 0.
pub fn find(bytes: &[u8], mut bits: Range<usize>, one: bool) -> Option<usize> {
    let skipped = if one { 0 } else { 0xFF };
    while !bits.is_empty() {
        if bits.start.is_multiple_of(8) {
            // Skips whole bytes in which no bit has the wanted value.
            let whole = &bytes[bits.start / 8..bits.end / 8];
            let len = whole.iter().position(|byte| *byte != skipped).unwrap_or(whole.len());
            bits.start += len * 8;
        }
        let end = bits.end.min((bits.start / 8 + 1) * 8);
        if let Some(found) = (bits.start..end).find(|bit| (read(bytes, *bit, 1) == 1) == one) {
            return Some(found);
        }
        bits.start = end.max(bits.start);
    }
    None
}

/// A bit range split at byte boundaries into leading bits, whole bytes and trailing bits.
struct Edges {
    first: u8,
    whole: Range<usize>,
    last: u8,
}

fn edges(bytes: &[u8], bits: &Range<usize>) -> Edges {
    let part = |bits: Range<usize>| match bits.len() {
        0 => 0,
        len => read(bytes, bits.start, len as u32) as u8,
    };
    let (start, end) = (bits.start.div_ceil(8), bits.end / 8);
    if start > end {
        return Edges { first: part(bits.clone()), whole: 0..0, last: 0 };
    }
    Edges { first: part(bits.start..start * 8), whole: start..end, last: part(end * 8..bits.end) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn bit(bytes: &[u8], number: usize) -> bool {
        bytes.get(number / 8).is_some_and(|byte| byte >> (7 - number % 8) & 1 == 1)
    }

    proptest! {
        #[test]
        fn numbers_are_read_as_written(
            mut bytes in prop::collection::vec(any::<u8>(), 20),
            offset in 0_usize..96,
            width in 1_u32..=64,
            number: u64,
        ) {
            let before = bytes.clone();
            write(&mut bytes, offset, width, number);
            prop_assert_eq!(read(&bytes, offset, width), number & (u64::MAX >> (64 - width)));
            for number in (0..160).filter(|number| !(offset..offset + width as usize).contains(number)) {
                prop_assert_eq!(bit(&bytes, number), bit(&before, number));
            }
        }

        #[test]
        fn ranges_are_searched_bit_by_bit(
            bytes in prop::collection::vec(prop_oneof![Just(0_u8), Just(0xFF), any::<u8>()], 0..600),
            start: usize,
            len: usize,
        ) {
            let start = start % (bytes.len() * 8 + 1);
            let bits = start..start + len % (bytes.len() * 8 - start + 1);
            let ones = bits.clone().filter(|number| bit(&bytes, *number));
            prop_assert_eq!(count_ones(&bytes, bits.clone()), ones.count());
            for one in [false, true] {
                let expected = bits.clone().find(|number| bit(&bytes, *number) == one);
                prop_assert_eq!(find(&bytes, bits.clone(), one), expected);
            }
        }
    }
}
