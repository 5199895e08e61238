//! Formats floating point numbers like Redis 7.0.

/// Significant digits. With 17 digits, reading the text returns the same number.
const DIGITS: i32 = 17;

/// Formats a number like `%.17g` in C.
pub(crate) fn format_double(number: f64) -> String {
    format_general(number, DIGITS)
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
            assert_eq!(format_double(number), expected);
        }
    }
}
