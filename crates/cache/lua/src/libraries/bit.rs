//! `bit`: operations on 32 bits. Results are signed.

use super::parameters::Parameters;
use mlua::{Lua, MultiValue, Table};

/// Equals 2^52 + 2^51. Adding it to an `f64` rounds that number to an integer, and puts the integer
/// into the lowest bits of the mantissa.
const SHIFT: f64 = 6_755_399_441_055_744.0;

fn bits(parameters: &Parameters<'_>, number: usize) -> mlua::Result<u32> {
    Ok((parameters.number(number)? + SHIFT).to_bits() as u32)
}

type Fold = fn(u32, u32) -> u32;

/// Functions that combine any number of arguments.
const FOLDS: [(&str, Fold); 3] =
    [("band", |a, b| a & b), ("bor", |a, b| a | b), ("bxor", |a, b| a ^ b)];

/// Functions that shift or rotate a number by a count of bits.
const SHIFTS: [(&str, Fold); 5] = [
    ("lshift", |bits, count| bits << (count & 31)),
    ("rshift", |bits, count| bits >> (count & 31)),
    ("arshift", |bits, count| (bits as i32 >> (count & 31)) as u32),
    ("rol", |bits, count| bits.rotate_left(count & 31)),
    ("ror", |bits, count| bits.rotate_right(count & 31)),
];

type Convert = fn(u32) -> u32;

/// Functions of one number.
const CONVERSIONS: [(&str, Convert); 3] =
    [("tobit", |bits| bits), ("bnot", |bits| !bits), ("bswap", u32::swap_bytes)];

pub(super) fn create(lua: &Lua) -> mlua::Result<Table> {
    let table = lua.create_table()?;
    for (name, fold) in FOLDS {
        let function = move |lua: &Lua, values: MultiValue| {
            let parameters = Parameters::new(lua, values);
            let mut result = bits(&parameters, 1)?;
            for number in 2..=parameters.values.len() {
                result = fold(result, bits(&parameters, number)?);
            }
            Ok(result as i32)
        };
        table.raw_set(name, lua.create_function(function)?)?;
    }
    for (name, shift) in SHIFTS {
        let function = move |lua: &Lua, values: MultiValue| {
            let parameters = Parameters::new(lua, values);
            Ok(shift(bits(&parameters, 1)?, bits(&parameters, 2)?) as i32)
        };
        table.raw_set(name, lua.create_function(function)?)?;
    }
    for (name, convert) in CONVERSIONS {
        let function = move |lua: &Lua, values: MultiValue| {
            Ok(convert(bits(&Parameters::new(lua, values), 1)?) as i32)
        };
        table.raw_set(name, lua.create_function(function)?)?;
    }
    table.raw_set("tohex", lua.create_function(to_hex)?)?;
    Ok(table)
}

/// `bit.tohex(number [, digits])`: a negative number of digits selects upper case.
fn to_hex(lua: &Lua, values: MultiValue) -> mlua::Result<String> {
    let parameters = Parameters::new(lua, values);
    let bits = bits(&parameters, 1)?;
    let digits = if parameters.get(2).is_some() { self::bits(&parameters, 2)? as i32 } else { 8 };
    let text = if digits < 0 { format!("{bits:08X}") } else { format!("{bits:08x}") };
    Ok(text[8 - digits.unsigned_abs().min(8) as usize..].to_owned())
}
