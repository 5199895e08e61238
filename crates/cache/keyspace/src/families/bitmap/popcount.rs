//! Counts the set bits of long strings with the Harley-Seal method. Source: Muła, Kurz and Lemire,
//! arXiv:1611.07612.
//!
//! Carry-save adders reduce sixteen words to one that must be counted. That needs no special
//! instructions, and the compiler processes several lanes at once.

use std::array::from_fn;

const WORD: usize = size_of::<u64>();
/// Number of independent counters. Each takes one word of a row.
const LANES: usize = 16;
/// Number of binary digits that a counter has for each bit of a word.
const DIGITS: usize = 4;
const BLOCK_BYTES: usize = (LANES * WORD) << DIGITS;

/// Adds two words to `sum` bit by bit, and returns the carries.
fn add(sum: &mut u64, a: u64, b: u64) -> u64 {
    let carries = a & b | (a ^ b) & *sum;
    *sum ^= a ^ b;
    carries
}

pub fn count(blocks: &[[u8; BLOCK_BYTES]]) -> usize {
    if blocks.is_empty() {
        return 0;
    }
    let (mut digits, mut overflows) = ([[0; LANES]; DIGITS], 0);
    let [ones, twos, fours, eights] = &mut digits;
    for block in blocks {
        let (words, _) = block.as_chunks::<WORD>();
        for lane in 0..LANES {
            let word = |row: usize| u64::from_ne_bytes(words[row * LANES + lane]);
            let carries: [u64; 8] = from_fn(|it| add(&mut ones[lane], word(it), word(it + 8)));
            let carries: [u64; 4] =
                from_fn(|it| add(&mut twos[lane], carries[it], carries[it + 4]));
            let [low, high] = from_fn(|it| add(&mut fours[lane], carries[it], carries[it + 2]));
            overflows += add(&mut eights[lane], low, high).count_ones() as usize;
        }
    }
    digits.iter().rfold(overflows, |total, digit| {
        2 * total + digit.iter().map(|word| word.count_ones() as usize).sum::<usize>()
    })
}

#[cfg(test)]
mod tests {
    use super::{super::bits::count_ones, BLOCK_BYTES};
    use base::Rng;

    #[test]
    fn long_strings_are_counted_like_their_bytes() {
        let mut rng = Rng::from_seed([1; 32]);
        for (len, mask) in
            (0..6 * BLOCK_BYTES).step_by(333).zip([0, 0x0F, 0xFF].into_iter().cycle())
        {
            let bytes: Vec<_> = (0..len).map(|_| rng.next_u64() as u8 | mask).collect();
            let expected: u32 = bytes.iter().map(|byte| byte.count_ones()).sum();
            assert_eq!(count_ones(&bytes, 0..8 * len), expected as usize);
        }
    }
}
