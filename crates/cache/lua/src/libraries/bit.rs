//! `bit`: operations on 32 bits. Results are signed.

use crate::{
    error::Result,
    vm::{Lua, Native, Results},
};

/// Equals 2^52 + 2^51. Adding it to an `f64` rounds that number to an integer, and puts the integer
/// into the lowest bits of the mantissa.
const SHIFT: f64 = 6_755_399_441_055_744.0;

pub(super) const FUNCTIONS: [(&str, Native); 12] = [
    ("band", |lua| fold(lua, |a, b| a & b)),
    ("bor", |lua| fold(lua, |a, b| a | b)),
    ("bxor", |lua| fold(lua, |a, b| a ^ b)),
    ("lshift", |lua| shift(lua, |bits, count| bits << count)),
    ("rshift", |lua| shift(lua, |bits, count| bits >> count)),
    ("arshift", |lua| shift(lua, |bits, count| (bits as i32 >> count) as u32)),
    ("rol", |lua| shift(lua, u32::rotate_left)),
    ("ror", |lua| shift(lua, u32::rotate_right)),
    ("tobit", |lua| Ok(signed(bits(lua, 1)?))),
    ("bnot", |lua| Ok(signed(!bits(lua, 1)?))),
    ("bswap", |lua| Ok(signed(bits(lua, 1)?.swap_bytes()))),
    ("tohex", to_hex),
];

fn bits(lua: &Lua<'_>, number: usize) -> Result<u32> {
    Ok((lua.number(number)? + SHIFT).to_bits() as u32)
}

fn signed<'l>(bits: u32) -> Results<'l> {
    (bits as i32).into()
}

/// Combines any number of arguments.
fn fold<'l>(lua: &Lua<'l>, combine: fn(u32, u32) -> u32) -> Result<Results<'l>> {
    let mut result = bits(lua, 1)?;
    for number in 2..=lua.arguments_len() {
        result = combine(result, bits(lua, number)?);
    }
    Ok(signed(result))
}

/// Shifts or rotates a number by a count of bits.
fn shift<'l>(lua: &Lua<'l>, shift: fn(u32, u32) -> u32) -> Result<Results<'l>> {
    Ok(signed(shift(bits(lua, 1)?, bits(lua, 2)? & 31)))
}

/// `bit.tohex(number [, digits])`: a negative number of digits selects upper case.
fn to_hex<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let number = bits(lua, 1)?;
    let digits = if lua.optional(2).is_some() { bits(lua, 2)? as i32 } else { 8 };
    let text = if digits < 0 { format!("{number:08X}") } else { format!("{number:08x}") };
    let text = &text[8 - digits.unsigned_abs().min(8) as usize..];
    lua.create_string(text.as_bytes()).map(Results::from)
}
