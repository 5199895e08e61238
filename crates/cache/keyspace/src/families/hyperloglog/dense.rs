//! The dense form of a HyperLogLog: six bits per register, packed from the lowest bit of each byte
//! upwards.

use super::REGISTERS;
use std::array;

const BITS: usize = 6;
/// Total size of the packed registers, in bytes.
pub const BYTES: usize = REGISTERS * BITS / 8;
/// Size of the parts that are merged at once: the least for whole registers in vectors of 16 bytes.
const BLOCK_BYTES: usize = 48;

fn get(bytes: &[u8], register: usize) -> u8 {
    let (byte, shift) = (register * BITS / 8, register * BITS % 8);
    let next = bytes.get(byte + 1).copied().unwrap_or(0);
    (u16::from_le_bytes([bytes[byte], next]) >> shift) as u8 & 63
}

/// Sets a register if `value` is greater than its present value. Returns whether the register has
/// changed.
pub fn raise(bytes: &mut [u8], register: usize, value: u8) -> bool {
    let old = get(bytes, register);
    if value <= old {
        return false;
    }
    let (byte, shift) = (register * BITS / 8, register * BITS % 8);
    let [low, high] = (u16::from(old ^ value) << shift).to_le_bytes();
    bytes[byte] ^= low;
    if high != 0 {
        bytes[byte + 1] ^= high;
    }
    true
}

/// Returns the values of all registers, eight at a time.
pub fn values(bytes: &[u8]) -> impl Iterator<Item = [u8; 8]> {
    bytes.as_chunks::<BITS>().0.iter().map(|packed| {
        let mut word = [0; 8];
        word[..BITS].copy_from_slice(packed);
        let word = u64::from_le_bytes(word);
        array::from_fn(|number| (word >> (number * BITS)) as u8 & 63)
    })
}

/// Raises each register of `union` to its counterpart in `bytes`, without unpacking them.
///
/// Three words of 16 bits hold eight registers. Six of them lie within one word. The other two
/// cross its end, so they lie within the words that begin one byte later.
pub fn merge_into(bytes: &[u8], union: &mut [u8]) {
    for (block, union) in
        bytes.as_chunks::<BLOCK_BYTES>().0.iter().zip(union.as_chunks_mut::<BLOCK_BYTES>().0)
    {
        // A copy stays in the processor's registers.
        let block = *block;
        raise_masked(&block, union, [63, 63 << 2, 63 << 4]);
        raise_masked(&block, union, [63 << 6, 63 << 8, 63 << 10]);
    }
    const CROSSING: [u16; 3] = [63 << 4, 63 << 6, 0];
    let (blocks, rest) = bytes[1..].as_chunks::<BLOCK_BYTES>();
    let (union_blocks, union_rest) = union[1..].as_chunks_mut::<BLOCK_BYTES>();
    for (block, union) in blocks.iter().zip(union_blocks) {
        raise_masked(block, union, CROSSING);
    }
    raise_masked(rest, union_rest, CROSSING);
}

/// Raises one register in each word of a block. The masks repeat every three words.
///
/// Once it is inlined with constant masks, the compiler uses vector instructions.
#[inline(always)]
fn raise_masked(block: &[u8], union: &mut [u8], masks: [u16; 3]) {
    let masks: [u16; BLOCK_BYTES / 2] = array::from_fn(|word| masks[word % 3]);
    let words = union.as_chunks_mut().0.iter_mut().zip(block.as_chunks().0);
    for ((word, other), mask) in words.zip(masks) {
        let old = u16::from_le_bytes(*word);
        let increase = (u16::from_le_bytes(*other) & mask).saturating_sub(old & mask);
        *word = (old + increase).to_le_bytes();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merging_keeps_the_greater_value_of_each_register() {
        let mut rng = base::Rng::from_seed([1; 32]);
        let [a, b] = [(); 2].map(|()| Vec::from_iter((0..BYTES).map(|_| rng.next_u64() as u8)));
        let expected = Vec::from_iter((0..REGISTERS).map(|it| get(&a, it).max(get(&b, it))));
        for (bytes, mut union) in [(&a, b.clone()), (&b, a.clone())] {
            merge_into(bytes, &mut union);
            assert_eq!(Vec::from_iter(values(&union).flatten()), expected);
        }
    }
}
