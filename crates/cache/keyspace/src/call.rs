//! One command while it runs.

use crate::{
    arguments::Arguments, client::Caller, error::CommandError, key_map::KeyLocation,
    keyspace::Keyspace, reply::ReplyWriter, waiting::Wait,
};

/// Context of a running command: its arguments, the client, the store and the reply writer.
pub(crate) struct Call<'c, 'a> {
    pub keyspace: &'c mut Keyspace,
    pub args: Arguments<'a>,
    /// Location of the command's first key in the store.
    pub at: KeyLocation,
    pub reply: ReplyWriter<'c>,
    pub caller: &'c Caller,
    /// Name of the command, for error messages.
    pub name: &'static str,
    /// Set by a blocking command, such as `BLPOP`, that has found no elements and must wait.
    pub wait: Option<Wait>,
}

impl<'a> Call<'_, 'a> {
    /// Returns an argument. Mandatory arguments always exist, because their number was checked
    /// before.
    pub fn arg(&self, number: usize) -> Result<&'a [u8], CommandError> {
        self.args.get(number).ok_or(CommandError::Syntax)
    }

    /// Reads an argument as integer.
    pub fn integer(&self, number: usize) -> Result<i64, CommandError> {
        parse_integer(self.arg(number)?).ok_or(CommandError::NotInteger)
    }

    /// Reads an argument as an integer of at least `min`. Fails with the text `error` otherwise.
    pub fn integer_from(
        &self,
        number: usize,
        min: i64,
        error: &'static str,
    ) -> Result<usize, CommandError> {
        let number = parse_integer(self.arg(number)?).filter(|number| *number >= min);
        number.map(|number| number as usize).ok_or(error.into())
    }

    /// Whether the command comes from a log, and has therefore succeeded before.
    pub fn is_replayed(&self) -> bool {
        self.caller.ignores_memory_limit && self.caller.output_budget.is_none()
    }

    /// Whether an argument is this word, in any letter case.
    pub fn is_word(&self, number: usize, word: &str) -> bool {
        self.args.get(number).is_some_and(|arg| arg.eq_ignore_ascii_case(word.as_bytes()))
    }
}

/// Reads a number as Redis does: decimal, without leading zeros, blanks or `+`.
#[must_use]
pub fn parse_integer(text: &[u8]) -> Option<i64> {
    let digits = text.strip_prefix(b"-").unwrap_or(text);
    if !matches!(digits, [b'1'..=b'9', ..]) {
        return (text == b"0").then_some(0);
    }
    let mut size = 0_u64;
    for digit in digits {
        let digit = char::from(*digit).to_digit(10)?;
        size = size.checked_mul(10)?.checked_add(digit.into())?;
    }
    if digits.len() < text.len() { 0_i64.checked_sub_unsigned(size) } else { size.try_into().ok() }
}

/// Reads a floating point number. Accepts `inf`, but not `nan` or numbers that are out of range for
/// an `f64`.
pub(crate) fn parse_float(text: &[u8]) -> Option<f64> {
    let number: f64 = std::str::from_utf8(text).ok()?.parse().ok()?;
    let mantissa = text.split(|byte| matches!(byte, b'e' | b'E')).next()?;
    let overflows = number.is_infinite() && mantissa.iter().any(u8::is_ascii_digit);
    let underflows = number == 0.0 && mantissa.iter().any(|byte| matches!(byte, b'1'..=b'9'));
    (!number.is_nan() && !overflows && !underflows).then_some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_canonical_integers_are_read() {
        for (text, expected) in [
            ("0", Some(0)),
            ("-1", Some(-1)),
            ("9223372036854775807", Some(i64::MAX)),
            ("-9223372036854775808", Some(i64::MIN)),
            ("9223372036854775808", None),
            ("-9223372036854775809", None),
            ("18446744073709551617", None),
            ("-0", None),
            ("01", None),
            ("+1", None),
            (" 1", None),
            ("", None),
            ("-", None),
            ("1.0", None),
        ] {
            assert_eq!(parse_integer(text.as_bytes()), expected, "{text:?}");
        }
    }
}
