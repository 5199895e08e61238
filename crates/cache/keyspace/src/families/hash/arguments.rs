//! Arguments of the commands for expiring fields. The errors have the texts of Redis 8.

use crate::{call::Call, error::CommandError};
use std::ops::Range;

/// Maximum expiry time of a field, as Unix time in milliseconds. Redis 8 stores this time in 46
/// bits.
const EXPIRY_MAX: u64 = (1 << 46) - 1;

pub(super) const INVALID_NUMBER: &str = "ERR Number of fields must be a positive integer";

/// Unit of an expiry argument, and whether it is relative.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Unit {
    pub milliseconds: u64,
    /// Whether the time is relative to the current time.
    pub is_relative: bool,
}

impl Unit {
    pub const EX: Self = Self { milliseconds: 1000, is_relative: true };
    pub const PX: Self = Self { milliseconds: 1, is_relative: true };
    pub const EXAT: Self = Self { milliseconds: 1000, is_relative: false };
    pub const PXAT: Self = Self { milliseconds: 1, is_relative: false };
}

/// Parses an expiry argument that is given in `unit`, and converts it to Unix time in milliseconds.
pub(super) fn expiry(call: &Call<'_, '_>, number: usize, unit: Unit) -> Result<u64, CommandError> {
    let time = call.integer(number)?;
    let time = u64::try_from(time).map_err(|_| "ERR invalid expire time, must be >= 0")?;
    let origin = if unit.is_relative { call.keyspace.clock_ms } else { 0 };
    time.checked_mul(unit.milliseconds)
        .and_then(|time| time.checked_add(origin))
        .filter(|time| *time <= EXPIRY_MAX)
        .ok_or(CommandError::InvalidExpiry(call.name))
}

/// Reads `EX`, `PX`, `EXAT` or `PXAT` with its time, if one of them is at this position.
pub(super) fn expiry_option(
    call: &Call<'_, '_>,
    number: usize,
) -> Result<Option<u64>, CommandError> {
    const UNITS: [(&str, Unit); 4] =
        [("ex", Unit::EX), ("px", Unit::PX), ("exat", Unit::EXAT), ("pxat", Unit::PXAT)];
    let unit = UNITS.iter().find(|(word, _)| call.is_word(number, word));
    unit.map(|(_, unit)| expiry(call, number + 1, *unit)).transpose()
}

/// Reads `FIELDS number field …`, which must be the last arguments. Returns the positions of the
/// fields.
pub(super) fn fields(
    call: &Call<'_, '_>,
    position: usize,
    invalid_number: &'static str,
) -> Result<Range<usize>, CommandError> {
    if !call.is_word(position, "fields") {
        return Err("ERR Mandatory argument FIELDS is missing or not at the right position".into());
    }
    let first = position + 2;
    let number = call.integer(position + 1).ok().and_then(|number| usize::try_from(number).ok());
    let number = number.filter(|number| *number > 0).ok_or(invalid_number)?;
    if first.checked_add(number) != Some(call.args.len()) {
        return Err("ERR The `numfields` parameter must match the number of arguments".into());
    }
    Ok(first..call.args.len())
}
