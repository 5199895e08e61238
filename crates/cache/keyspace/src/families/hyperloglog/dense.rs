//! The dense form of a HyperLogLog: six bits per register, packed from the lowest bit of each byte upwards.

use super::registers::REGISTERS;

const BITS: usize = 6;
/// Total size of the packed registers, in bytes.
pub const BYTES: usize = REGISTERS * BITS / 8;

pub fn get(bytes: &[u8], register: usize) -> u8 {
    let (byte, shift) = (register * BITS / 8, register * BITS % 8);
    let next = bytes.get(byte + 1).copied().unwrap_or(0);
    (u16::from_le_bytes([bytes[byte], next]) >> shift) as u8 & 63
}

/// Sets a register if `value` is greater than its present value. Returns whether the register has changed.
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
