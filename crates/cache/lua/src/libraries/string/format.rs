//! `string.format`: the conversions of C's `printf` that Lua 5.1 allows, and `%q`.

use crate::{
    budget::Buffer,
    error::{Result, raise, refuse},
    libraries::parameters::{c_string, to_long},
    vm::{Lua, Results},
};

const FLAGS: &[u8] = b"-+ #0";
/// Lua copies a string of this length unchanged, unless the conversion has a precision.
const LONG_STRING_BYTES: usize = 100;

/// A conversion such as `%-8.3f`.
struct Conversion<'f> {
    flags: &'f [u8],
    width: usize,
    precision: Option<usize>,
    letter: u8,
}

/// `string.format(format, value...)`
pub(super) fn format<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let format = lua.text(1)?;
    let (mut rest, mut output, mut number) = (format, Buffer::new(lua), 1);
    while let Some(mark) = memchr::memchr(b'%', rest) {
        output.push(&rest[..mark])?;
        rest = &rest[mark + 1..];
        if let Some(next) = rest.strip_prefix(b"%") {
            output.push(b"%")?;
            rest = next;
            continue;
        }
        number += 1;
        if number > lua.arguments_len() {
            return refuse(number, "no value");
        }
        Conversion::parse(&mut rest)?.write(lua, number, &mut output)?;
    }
    output.push(rest)?;
    output.into_string(lua).map(Results::from)
}

/// Removes up to `len_max` bytes of a kind from the start of `rest`.
fn take<'f>(rest: &mut &'f [u8], len_max: usize, is_wanted: impl Fn(&u8) -> bool) -> &'f [u8] {
    let len = rest.iter().take(len_max).take_while(|byte| is_wanted(byte)).count();
    let taken;
    (taken, *rest) = rest.split_at(len);
    taken
}

fn take_number(rest: &mut &[u8]) -> usize {
    let digits = take(rest, 2, u8::is_ascii_digit);
    digits.iter().fold(0, |number, digit| number * 10 + usize::from(digit - b'0'))
}

impl<'f> Conversion<'f> {
    fn parse(rest: &mut &'f [u8]) -> Result<Self> {
        if let [letter @ b'a'..=b'z', next @ ..] = *rest {
            *rest = next;
            return Ok(Self { flags: &[], width: 0, precision: None, letter: *letter });
        }
        let flags = take(rest, FLAGS.len() + 1, |byte| FLAGS.contains(byte));
        if flags.len() > FLAGS.len() {
            return raise("invalid format (repeated flags)");
        }
        let width = take_number(rest);
        let has_precision = !take(rest, 1, |byte| *byte == b'.').is_empty();
        let precision = has_precision.then(|| take_number(rest));
        let letter = take(rest, 1, |_| true).first().copied().unwrap_or(0);
        if letter.is_ascii_digit() {
            return raise("invalid format (width or precision too long)");
        }
        Ok(Self { flags, width, precision, letter })
    }

    /// Whether the conversion is only a letter, so that its value needs no padding.
    fn is_plain(&self) -> bool {
        self.flags.is_empty() && self.width == 0 && self.precision.is_none()
    }

    fn has(&self, flag: u8) -> bool {
        self.flags.contains(&flag)
    }

    fn write(&self, lua: &Lua<'_>, number: usize, output: &mut Buffer<'_>) -> Result<()> {
        let text = match self.letter {
            b'd' | b'i' if self.is_plain() => {
                return output.push(itoa::Buffer::new().format(lua.long(number)?).as_bytes());
            }
            b'c' => self.pad("", &[lua.long(number)? as u8], false),
            b'd' | b'i' => {
                let value = lua.long(number)?;
                self.integer(self.sign(value < 0), value.unsigned_abs())
            }
            b'o' | b'u' | b'x' | b'X' => self.integer("", to_unsigned(lua.number(number)?)),
            b'e' | b'E' | b'f' | b'g' | b'G' => self.float(lua.number(number)?),
            b'q' => return quote(lua.text(number)?, output),
            b's' => {
                let text = lua.text(number)?;
                if self.precision.is_none() && text.len() >= LONG_STRING_BYTES {
                    return output.push(text);
                }
                if self.is_plain() {
                    return output.push(c_string(text));
                }
                let len = text.len().min(self.precision.unwrap_or(usize::MAX));
                self.pad("", c_string(&text[..len]), false)
            }
            letter => {
                let letter = String::from_utf8_lossy(c_string(&[letter])).into_owned();
                return raise(format!("invalid option '%{letter}' to 'format'"));
            }
        };
        output.push(c_string(&text))
    }

    fn sign(&self, is_negative: bool) -> &'static str {
        match is_negative {
            true => "-",
            false if self.has(b'+') => "+",
            false if self.has(b' ') => " ",
            false => "",
        }
    }

    /// Fills `prefix` and `body` up to the width. Zeros go between them.
    fn pad(&self, prefix: &str, body: &[u8], allows_zeros: bool) -> Vec<u8> {
        let (prefix, len) =
            (prefix.as_bytes(), self.width.saturating_sub(prefix.len() + body.len()));
        if self.has(b'-') {
            [prefix, body, &b" ".repeat(len)].concat()
        } else if self.has(b'0') && allows_zeros {
            [prefix, &b"0".repeat(len), body].concat()
        } else {
            [&b" ".repeat(len), prefix, body].concat()
        }
    }

    fn integer(&self, sign: &str, value: u64) -> Vec<u8> {
        let digits = match self.letter {
            _ if value == 0 => String::new(),
            b'o' => format!("{value:o}"),
            b'x' => format!("{value:x}"),
            b'X' => format!("{value:X}"),
            _ => value.to_string(),
        };
        let digits = format!("{digits:0>len$}", len = self.precision.unwrap_or(1));
        let prefix = match self.letter {
            b'o' if self.has(b'#') && !digits.starts_with('0') => "0",
            b'x' if self.has(b'#') && value != 0 => "0x",
            b'X' if self.has(b'#') && value != 0 => "0X",
            _ => sign,
        };
        self.pad(prefix, digits.as_bytes(), self.precision.is_none())
    }

    fn float(&self, value: f64) -> Vec<u8> {
        let (size, precision) = (value.abs(), self.precision.unwrap_or(6));
        let mut text = match self.letter.to_ascii_lowercase() {
            _ if value.is_nan() => "nan".to_owned(),
            _ if value.is_infinite() => "inf".to_owned(),
            b'f' => self.with_point(format!("{size:.precision$}")),
            b'e' => {
                let (mantissa, exponent) = scientific(size, precision);
                format!("{}e{exponent:+03}", self.with_point(mantissa))
            }
            _ => self.general(size, precision.max(1)),
        };
        if self.letter.is_ascii_uppercase() {
            text.make_ascii_uppercase();
        }
        self.pad(self.sign(value.is_sign_negative()), text.as_bytes(), value.is_finite())
    }

    /// `%g` with this many significant digits.
    fn general(&self, size: f64, digits: usize) -> String {
        let (mantissa, exponent) = scientific(size, digits - 1);
        let (number, suffix) = match usize::try_from(digits as i32 - 1 - exponent) {
            Ok(decimals) if exponent >= -4 => (format!("{size:.decimals$}"), String::new()),
            _ => (mantissa, format!("e{exponent:+03}")),
        };
        if self.has(b'#') || !number.contains('.') {
            return self.with_point(number) + &suffix;
        }
        number.trim_end_matches('0').trim_end_matches('.').to_owned() + &suffix
    }

    /// Adds the decimal point that the flag `#` demands.
    fn with_point(&self, number: String) -> String {
        if self.has(b'#') && !number.contains('.') { number + "." } else { number }
    }
}

/// Mantissa and exponent of a finite number.
fn scientific(size: f64, decimals: usize) -> (String, i32) {
    let text = format!("{size:.decimals$e}");
    let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    (mantissa.to_owned(), exponent.parse().unwrap_or(0))
}

/// Casts a number to `unsigned long`, as C does on x86-64.
fn to_unsigned(number: f64) -> u64 {
    const HALF: u64 = 1 << 63;
    if number >= HALF as f64 {
        return to_long(number - HALF as f64) as u64 ^ HALF;
    }
    to_long(number) as u64
}

/// `%q`: writes a string as Lua reads it.
fn quote(text: &[u8], output: &mut Buffer<'_>) -> Result<()> {
    output.push(b"\"")?;
    for byte in text {
        match byte {
            b'"' | b'\\' | b'\n' => output.push(&[b'\\', *byte])?,
            b'\r' => output.push(b"\\r")?,
            0 => output.push(b"\\000")?,
            _ => output.push(&[*byte])?,
        }
    }
    output.push(b"\"")
}
