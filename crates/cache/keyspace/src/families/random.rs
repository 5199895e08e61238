//! Arguments that `SRANDMEMBER` and `HRANDFIELD` have in common.

use crate::{call::Call, error::CommandError};

const OUT_OF_RANGE: &str = "ERR value is out of range, value must between -9223372036854775807 and \
                            9223372036854775807";

/// Number of random elements that a client requests.
#[derive(Clone, Copy, Debug)]
pub(super) enum Count {
    /// Up to this many different elements.
    Different(usize),
    /// Exactly this many. Elements are drawn independently, so they can occur several times.
    Repeated(usize),
}

impl Count {
    /// Reads a count. A negative count allows repetitions.
    pub fn parse(call: &Call<'_, '_>, number: usize) -> Result<Self, CommandError> {
        match call.integer(number)? {
            i64::MIN => Err(OUT_OF_RANGE.into()),
            count @ ..0 => Ok(Self::Repeated(count.unsigned_abs() as usize)),
            count => Ok(Self::Different(count as usize)),
        }
    }
}
