//! The dense form of a HyperLogLog: six bits per register, packed from the lowest bit of each byte
//! upwards.

use super::registers::{REGISTERS, Registers};

const BITS: usize = 6;
/// Total size of the packed registers, in bytes.
pub const BYTES: usize = REGISTERS * BITS / 8;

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

/// Spreads the eight registers in the low 48 bits of a word over its bytes.
fn unpack(word: u64) -> [u8; 8] {
    let halves = word & 0x00FF_FFFF | (word << 8) & 0x00FF_FFFF_0000_0000;
    let pairs = halves & 0x0000_0FFF_0000_0FFF | (halves << 4) & 0x0FFF_0000_0FFF_0000;
    (pairs & 0x003F_003F_003F_003F | (pairs << 2) & 0x3F00_3F00_3F00_3F00).to_le_bytes()
}

/// The inverse of [`unpack`].
fn pack(registers: [u8; 8]) -> u64 {
    let word = u64::from_le_bytes(registers);
    let pairs = word & 0x003F_003F_003F_003F | (word & 0x3F00_3F00_3F00_3F00) >> 2;
    let halves = pairs & 0x0000_0FFF_0000_0FFF | (pairs & 0x0FFF_0000_0FFF_0000) >> 4;
    halves & 0x00FF_FFFF | (halves & 0x00FF_FFFF_0000_0000) >> 8
}

/// Overwrites all packed registers.
pub fn store(bytes: &mut [u8], registers: &Registers) {
    for (packed, values) in
        bytes.as_chunks_mut::<BITS>().0.iter_mut().zip(registers.0.as_chunks().0)
    {
        packed.copy_from_slice(&pack(*values).to_le_bytes()[..BITS]);
    }
}

/// Raises each of `registers` to its packed counterpart. Works in batches, so that the compiler can
/// use vector instructions.
pub fn merge_into(bytes: &[u8], registers: &mut Registers) {
    const WORDS: usize = 32;
    let (batches, _) = bytes.as_chunks::<{ WORDS * BITS }>();
    for (batch, registers) in batches.iter().zip(registers.0.as_chunks_mut::<{ WORDS * 8 }>().0) {
        let mut words = [[0; 8]; WORDS];
        for (word, packed) in words.iter_mut().zip(batch.as_chunks::<BITS>().0) {
            word[..BITS].copy_from_slice(packed);
        }
        for word in &mut words {
            *word = unpack(u64::from_le_bytes(*word));
        }
        for (register, value) in registers.iter_mut().zip(words.as_flattened()) {
            *register = (*register).max(*value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merging_keeps_the_greater_value_of_each_register() {
        let mut rng = base::Rng::from_seed([1; 32]);
        let [a, b] = [(); 2].map(|()| Vec::from_iter((0..BYTES).map(|_| rng.next_u64() as u8)));
        let mut registers = Registers::new();
        merge_into(&a, &mut registers);
        merge_into(&b, &mut registers);
        assert!((0..REGISTERS).all(|it| registers.0[it] == get(&a, it).max(get(&b, it))));

        let mut stored = a;
        store(&mut stored, &registers);
        assert!((0..REGISTERS).all(|it| get(&stored, it) == registers.0[it]));
    }
}
