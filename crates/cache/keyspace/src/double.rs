//! Formats floating point numbers like Redis 7.2.

/// Whole numbers up to this magnitude are written with all their digits.
const INTEGER_MAX: f64 = (1_u64 << 62) as f64;

/// Formats a number with the fewest digits from which it can be read back exactly.
#[must_use]
pub fn format_double(number: f64) -> String {
    if number == 0.0 || !number.is_finite() {
        return number.to_string().to_ascii_lowercase();
    }
    if number.fract() == 0.0 && number.abs() <= INTEGER_MAX {
        return (number as i64).to_string();
    }
    let scientific = format!("{number:e}");
    let (mantissa, exponent) = scientific.split_once('e').expect("the format has an exponent");
    let exponent: i32 = exponent.parse().expect("an exponent is an integer");
    let digits = mantissa.bytes().filter(u8::is_ascii_digit).count() as i32;
    // Redis chooses the notation by the powers of ten of the first and the last digit.
    let last_exponent = exponent - (digits - 1);
    if (-3..=3).contains(&exponent) || (-6..=7).contains(&last_exponent) {
        number.to_string()
    } else {
        format!("{mantissa}e{exponent:+}")
    }
}

/// Formats a number like `%.Ng` in C, where N is `precision`. Trailing zeros are dropped.
/// Very large and very small numbers get an exponent.
#[must_use]
pub fn format_general(number: f64, precision: i32) -> String {
    if number.fract() == 0.0
        && number.abs() < 1e14
        && precision >= 14
        && !(number == 0.0 && number.is_sign_negative())
    {
        return (number as i64).to_string();
    }
    if !number.is_finite() {
        return number.to_string().to_ascii_lowercase();
    }
    let text = format!("{:.*e}", precision as usize - 1, number.abs());
    let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    let exponent: i32 = exponent.parse().unwrap_or(0);
    let digits = mantissa.replace('.', "");
    let digits = digits.trim_end_matches('0');
    let sign = if number.is_sign_negative() { "-" } else { "" };
    if digits.is_empty() {
        return format!("{sign}0");
    }
    match exponent {
        -4..0 => format!("{sign}0.{}{digits}", "0".repeat(-exponent as usize - 1)),
        0.. if exponent < precision => {
            let whole = exponent as usize + 1;
            if digits.len() <= whole {
                return format!("{sign}{digits:0<whole$}");
            }
            format!("{sign}{}.{}", &digits[..whole], &digits[whole..])
        }
        _ => {
            let (first, rest) = digits.split_at(1);
            let point = if rest.is_empty() { "" } else { "." };
            let exponent_sign = if exponent < 0 { '-' } else { '+' };
            format!("{sign}{first}{point}{rest}e{exponent_sign}{:02}", exponent.abs())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Expected texts are those of `printf("%.17g")`.
    #[test]
    fn numbers_are_written_as_in_c() {
        for (number, expected) in [
            (0.0, "0"),
            (-0.0, "-0"),
            (3.0, "3"),
            (-1.5, "-1.5"),
            (0.1, "0.10000000000000001"),
            (3.15, "3.1499999999999999"),
            (0.0001, "0.0001"),
            (0.00012, "0.00012"),
            (0.00001, "1.0000000000000001e-05"),
            (1e15, "1000000000000000"),
            (1e16, "10000000000000000"),
            (1e17, "1e+17"),
            (1.5e300, "1.5000000000000001e+300"),
            (2e300, "2.0000000000000001e+300"),
            (123_456_789_012_345_678.0, "1.2345678901234568e+17"),
            (1.0 + 2_f64.powi(-17), "1.0000076293945312"),
            (5e-324, "4.9406564584124654e-324"),
            (f64::INFINITY, "inf"),
            (f64::NEG_INFINITY, "-inf"),
        ] {
            assert_eq!(format_general(number, 17), expected);
        }
    }
}
