//! `struct`: converts values to and from the memory layout of C.

use super::RESULTS_MAX;
use crate::{
    budget::{Budget, Buffer},
    error::{Result, raise, refuse},
    vm::{Lua, Native, Results, Value},
};

pub(super) const FUNCTIONS: [(&str, Native); 3] =
    [("pack", pack), ("unpack", unpack), ("size", size)];

/// Maximum length of an integer in bytes.
const INTEGER_BYTES_MAX: usize = 32;
/// Alignment that `!` selects if no number follows.
const ALIGNMENT: usize = 8;

/// One element of a format such as `>I2c0`.
struct Element {
    option: u8,
    size: usize,
    /// Bytes of padding before the element.
    padding: usize,
    is_big_endian: bool,
}

/// Reads a format, element by element.
struct Format<'l> {
    budget: &'l Budget<'l>,
    rest: &'l [u8],
    next: usize,
    is_big_endian: bool,
    alignment: usize,
}

impl<'l> Format<'l> {
    fn new(lua: &Lua<'l>) -> Result<Self> {
        let is_big_endian = cfg!(target_endian = "big");
        Ok(Self {
            budget: &lua.host().budget,
            rest: lua.text(1)?,
            next: 0,
            is_big_endian,
            alignment: 1,
        })
    }

    fn number(&mut self, default: usize) -> Result<usize> {
        let digits = self.rest[self.next..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        let text = &self.rest[self.next..self.next + digits];
        self.next += digits;
        if digits == 0 {
            return Ok(default);
        }
        let number = std::str::from_utf8(text).ok().and_then(|text| text.parse::<i32>().ok());
        match number {
            Some(number) => Ok(number as usize),
            None => raise("integral size overflow"),
        }
    }

    fn integer_size(&mut self) -> Result<usize> {
        let size = self.number(4)?;
        if size <= INTEGER_BYTES_MAX {
            return Ok(size);
        }
        let limit = INTEGER_BYTES_MAX;
        raise(format!("integral size {size} is larger than limit of {limit}"))
    }

    /// Returns the next element of the format. Its padding begins at `position`.
    fn next(&mut self, position: usize) -> Result<Option<Element>> {
        while let Some(&option) = self.rest.get(self.next).filter(|option| **option != 0) {
            self.next += 1;
            self.budget.spend(1)?;
            let size = match option {
                b'b' | b'B' | b'x' => 1,
                b'h' | b'H' => 2,
                b'f' => 4,
                b'l' | b'L' | b'T' | b'd' => 8,
                b'i' | b'I' => self.integer_size()?,
                b'c' => self.number(1)?,
                b's' => 0,
                _ => {
                    self.control(option)?;
                    continue;
                }
            };
            let unit = if option == b'c' { 0 } else { size.min(self.alignment) };
            let padding = if unit == 0 { 0 } else { (unit - (position & (unit - 1))) & (unit - 1) };
            return Ok(Some(Element { option, size, padding, is_big_endian: self.is_big_endian }));
        }
        Ok(None)
    }

    fn control(&mut self, option: u8) -> Result<()> {
        match option {
            b' ' => {}
            b'>' => self.is_big_endian = true,
            b'<' => self.is_big_endian = false,
            b'!' => {
                self.alignment = self.number(ALIGNMENT)?;
                if !self.alignment.is_power_of_two() {
                    let alignment = self.alignment;
                    return raise(format!("alignment {alignment} is not a power of 2"));
                }
            }
            _ => {
                let reason = format!("invalid format option '{}'", option.escape_ascii());
                return refuse(1, &reason);
            }
        }
        Ok(())
    }
}

/// Appends the bytes of a little-endian number in the wanted byte order.
fn push_bytes(output: &mut Buffer<'_>, bytes: &[u8], is_big_endian: bool) -> Result<()> {
    if is_big_endian {
        output.write(bytes.len(), |output| output.extend(bytes.iter().rev()))
    } else {
        output.push(bytes)
    }
}

/// Rejects a missing argument of `struct.pack` as nil, as Redis does.
fn require(lua: &Lua<'_>, number: usize, kind: &str) -> Result<()> {
    if number > lua.arguments_len() {
        return refuse(number, &format!("{kind} expected, got nil"));
    }
    Ok(())
}

/// `struct.pack(format, value...)`
fn pack<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    require(lua, 1, "string")?;
    let mut format = Format::new(lua)?;
    let (mut output, mut argument) = (Buffer::new(lua), 2);
    while let Some(element) = format.next(output.len())? {
        output.push(&[0; INTEGER_BYTES_MAX][..element.padding])?;
        if element.option == b'x' {
            output.push(&[0])?;
            continue;
        }
        let is_text = matches!(element.option, b'c' | b's');
        require(lua, argument, if is_text { "string" } else { "number" })?;
        let big = element.is_big_endian;
        match element.option {
            b'f' => {
                let number = lua.number(argument)? as f32;
                push_bytes(&mut output, &number.to_le_bytes(), big)?;
            }
            b'd' => push_bytes(&mut output, &lua.number(argument)?.to_le_bytes(), big)?,
            b'c' | b's' => {
                let text = lua.text(argument)?;
                let size = if element.size == 0 { text.len() } else { element.size };
                let Some(text) = text.get(..size) else {
                    return refuse(argument + 1, "string too short");
                };
                output.push(text)?;
                output.push(if element.option == b's' { &[0] } else { &[] })?;
            }
            _ => {
                let number = lua.number(argument)?;
                let number = if number < 0.0 { number as i64 as u64 } else { number as u64 };
                let mut bytes = [0; INTEGER_BYTES_MAX];
                bytes[..8].copy_from_slice(&number.to_le_bytes());
                push_bytes(&mut output, &bytes[..element.size], big)?;
            }
        }
        argument += 1;
    }
    output.into_string(lua).map(Results::from)
}

/// `struct.unpack(format, data [, position])` returns the values and the next position.
fn unpack<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let mut format = Format::new(lua)?;
    let data = lua.text(2)?;
    let first = lua.number_or(3, 1.0)?;
    // Negative numbers and NaN become 0.
    let Some(mut at) = (first as usize).checked_sub(1) else {
        return refuse(3, "offset must be 1 or greater");
    };
    let mut results: Vec<Value<'l>> = Vec::new();
    while let Some(element) = format.next(at)? {
        if results.len() >= RESULTS_MAX {
            return raise("stack overflow (too many results)");
        }
        at = at.saturating_add(element.padding);
        let mut size = element.size;
        if element.option == b'c' && size == 0 {
            let Some(count) = lua.to_number(results.pop().unwrap_or_default())? else {
                return raise("format 'c0' needs a previous size");
            };
            size = count as usize;
        }
        let Some(bytes) = data.get(at..at.saturating_add(size)) else {
            return refuse(2, "data string too short");
        };
        at += size;
        lua.spend_bytes(size)?;
        match element.option {
            b'x' => {}
            b'c' => results.push(Value::String(lua.create_string(bytes)?)),
            b's' => {
                let Some(end) = memchr::memchr(0, &data[at..]) else {
                    return raise("unfinished string in data");
                };
                results.push(Value::String(lua.create_string(&data[at..at + end])?));
                at += end + 1;
            }
            _ => results.push(Value::Number(number(&element, bytes))),
        }
    }
    results.push((at + 1).into());
    Ok(Results::List(results))
}

/// Reads an integer or a floating point number.
fn number(element: &Element, bytes: &[u8]) -> f64 {
    let mut lowest_first = bytes.to_vec();
    if element.is_big_endian {
        lowest_first.reverse();
    }
    let is_negative = lowest_first.last().is_some_and(|byte| byte & 0x80 != 0);
    let is_signed = element.option.is_ascii_lowercase();
    let filling = if is_signed && is_negative { 0xff } else { 0 };
    lowest_first.resize(lowest_first.len().max(8), filling);
    let mut word = [0; 8];
    word.copy_from_slice(&lowest_first[..8]);
    let bits = u64::from_le_bytes(word);
    match element.option {
        b'f' => f32::from_bits(bits as u32).into(),
        b'd' => f64::from_bits(bits),
        _ if is_signed => bits as i64 as f64,
        _ => bits as f64,
    }
}

/// `struct.size(format)`
fn size<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let mut format = Format::new(lua)?;
    let mut size = 0;
    while let Some(element) = format.next(size)? {
        if element.option == b's' {
            return refuse(1, "option 's' has no fixed size");
        }
        if element.option == b'c' && element.size == 0 {
            return refuse(1, "option 'c0' has no fixed size");
        }
        size += element.padding + element.size;
    }
    Ok(size.into())
}
