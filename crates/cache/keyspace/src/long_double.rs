//! Floating point numbers of `INCRBYFLOAT` and `HINCRBYFLOAT`.
//!
//! Redis adds them as `long double` with 64 bits of mantissa and prints 17 decimals. With an `f64`,
//! the last digit of `0.1 + 0.2` would differ from Redis.

use crate::error::CommandError;
use num_bigint::{BigInt, BigUint, Sign};

const MANTISSA_BITS: i64 = 64;
/// Maximum number of digits that are printed after the decimal point.
const DECIMALS: usize = 17;
/// `parse` refuses a text of this many bytes or more.
const TEXT_MAX: usize = 5 * 1024;
/// Numbers must be less than `2^EXPONENT_MAX`.
const EXPONENT_MAX: i64 = 16_384;

/// Adds two numbers that are given as text. Returns the sum as text.
pub(crate) fn add(a: &[u8], b: &[u8]) -> Result<String, CommandError> {
    let parse = |text| LongDouble::parse(text).ok_or(CommandError::NotFloat);
    let (a, b) = (parse(a)?, parse(b)?);
    Some(a.add(&b))
        .filter(|sum| a.is_finite() && b.is_finite() && sum.is_finite())
        .map(|sum| sum.to_string())
        .ok_or("ERR increment would produce NaN or Infinity".into())
}

/// The number `mantissa × 2^exponent`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LongDouble {
    mantissa: BigInt,
    exponent: i64,
}

impl LongDouble {
    pub const ZERO: Self = Self { mantissa: BigInt::ZERO, exponent: 0 };

    /// Reads a number in decimal notation. Also accepts infinity.
    pub fn parse(text: &[u8]) -> Option<Self> {
        if text.len() >= TEXT_MAX {
            return None;
        }
        let text = std::str::from_utf8(text).ok()?;
        let number: f64 = text.parse().ok()?;
        if number.is_nan() {
            return None;
        }
        let (sign, digits) = match text.strip_prefix('-') {
            Some(digits) => (Sign::Minus, digits),
            None => (Sign::Plus, text.trim_start_matches('+')),
        };
        if digits.starts_with(['i', 'I']) {
            return Some(Self::infinite(sign));
        }
        let (digits, power) = digits.split_once(['e', 'E']).unwrap_or((digits, "0"));
        let (whole, decimals) = digits.split_once('.').unwrap_or((digits, ""));
        let digits: BigUint = format!("{whole}{decimals}").parse().ok()?;
        // An exponent that does not fit into 32 bits is out of range anyway.
        let power = power.parse::<i32>().ok()? as i64 - decimals.len() as i64;
        if digits == BigUint::ZERO {
            return Some(Self::ZERO);
        }
        if power.abs() > EXPONENT_MAX {
            return None;
        }
        let factor = BigUint::from(10_u32).pow(power.unsigned_abs() as u32);
        let one = BigUint::from(1_u32);
        let (numerator, denominator) =
            if power < 0 { (digits, factor) } else { (digits * factor, one) };
        let number = Self::round(sign, &numerator, &denominator);
        (number.is_finite() && number.exponent > -EXPONENT_MAX - MANTISSA_BITS).then_some(number)
    }

    fn infinite(sign: Sign) -> Self {
        Self { mantissa: BigInt::from_biguint(sign, BigUint::from(1_u32)), exponent: EXPONENT_MAX }
    }

    pub fn is_finite(&self) -> bool {
        self.mantissa.bits() as i64 + self.exponent <= EXPONENT_MAX
    }

    /// Rounds `numerator / denominator` to the nearest number with a 64-bit mantissa.
    fn round(sign: Sign, numerator: &BigUint, denominator: &BigUint) -> Self {
        // With this shift, the quotient has `MANTISSA_BITS` bits or one more. An extra bit is
        // removed below.
        let mut shift = MANTISSA_BITS - (numerator.bits() as i64 - denominator.bits() as i64);
        let mut mantissa = divide(numerator, denominator, shift);
        if mantissa.bits() as i64 > MANTISSA_BITS {
            shift -= 1;
            mantissa = divide(numerator, denominator, shift);
        }
        Self { mantissa: BigInt::from_biguint(sign, mantissa), exponent: -shift }
    }

    pub fn add(&self, other: &Self) -> Self {
        let exponent = self.exponent.min(other.exponent);
        let sum = (&self.mantissa << (self.exponent - exponent))
            + (&other.mantissa << (other.exponent - exponent));
        let (sign, sum) = sum.into_parts();
        if sum == BigUint::ZERO {
            return Self::ZERO;
        }
        let rounded = Self::round(sign, &sum, &BigUint::from(1_u32));
        Self { exponent: rounded.exponent + exponent, ..rounded }
    }
}

impl std::fmt::Display for LongDouble {
    /// Prints the number without exponent and without zeros at the end.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let scaled = self.mantissa.magnitude() * BigUint::from(10_u32).pow(DECIMALS as u32);
        let scaled = divide(&scaled, &BigUint::from(1_u32), self.exponent);
        let digits = format!("{scaled:0>width$}", width = DECIMALS + 1);
        let (whole, decimals) = digits.split_at(digits.len() - DECIMALS);
        let text = format!("{whole}.{decimals}");
        let text = text.trim_end_matches('0').trim_end_matches('.');
        let is_negative = self.mantissa.sign() == Sign::Minus && text != "0";
        write!(f, "{}{text}", if is_negative { "-" } else { "" })
    }
}

/// Returns `numerator × 2^shift / denominator`, rounded to the nearest integer. Ties are rounded to
/// the even integer.
fn divide(numerator: &BigUint, denominator: &BigUint, shift: i64) -> BigUint {
    let numerator = numerator << shift.max(0);
    let denominator = denominator << (-shift).max(0);
    let (quotient, rest) = (&numerator / &denominator, &numerator % &denominator);
    let twice = rest << 1_u32;
    let is_up = twice > denominator || twice == denominator && quotient.bit(0);
    quotient + u32::from(is_up)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_are_printed_as_in_redis() {
        for (a, b, expected) in [
            ("0.1", "0.2", "0.3"),
            ("10.50", "0.1", "10.6"),
            ("5.0e3", "2.0e2", "5200"),
            ("1.23", "-1.23", "0"),
            ("1", "-1e-18", "1"),
            ("0", "-1e-18", "0"),
            ("-3", "1.5", "-1.5"),
            ("17179869184", "1.5", "17179869185.5"),
            ("1000.1", "0.1", "1000.19999999999999996"),
            ("100000.1", "0.2", "100000.30000000000000426"),
            ("123456789012345678901234567890", "0", "123456789012345678899921813504"),
        ] {
            let sum = LongDouble::parse(a.as_bytes())
                .zip(LongDouble::parse(b.as_bytes()))
                .map(|(a, b)| a.add(&b).to_string());
            assert_eq!(sum.as_deref(), Some(expected), "{a} + {b}");
        }
    }

    #[test]
    fn only_numbers_in_range_are_read() {
        for text in ["", " 1", "1 ", "abc", "nan", "1e5000", "1e-6000", "1e99999999999"] {
            assert_eq!(LongDouble::parse(text.as_bytes()), None, "{text:?}");
        }
        assert!(!LongDouble::parse(b"-inf").is_some_and(|number| number.is_finite()));
        let most = LongDouble::parse(b"1e4932").expect("a number in range");
        assert!(most.is_finite() && !most.add(&most).is_finite());
    }
}
