//! Arguments that `LMPOP`, `ZMPOP` and their blocking forms have in common.

use crate::{call::Call, error::CommandError};

/// `numkeys key [key ...] END [COUNT count]`
pub(super) struct ManyKeys<E> {
    /// Position of the first key among the arguments.
    first: usize,
    keys: usize,
    /// The end to pop from: `LEFT` or `RIGHT` for a list, `MIN` or `MAX` for a sorted set.
    pub end: E,
    pub count: usize,
}

impl<E> ManyKeys<E> {
    /// Parses the arguments from position `numkeys` on. The argument at that position is the number
    /// of keys.
    pub fn parse(
        call: &Call<'_, '_>,
        numkeys: usize,
        parse_end: fn(&[u8]) -> Result<E, CommandError>,
    ) -> Result<Self, CommandError> {
        let keys = call.integer_from(numkeys, 1, "ERR numkeys should be greater than 0")?;
        let first = numkeys + 1;
        let after = first.checked_add(keys).ok_or(CommandError::Syntax)?;
        let end = parse_end(call.arg(after)?)?;
        let options = call.args.len() - after - 1;
        let has_count = options >= 2 && call.is_word(after + 1, "count");
        let mut count = 1;
        if has_count {
            count = call.integer_from(after + 2, 1, "ERR count should be greater than 0")?;
        }
        if options > 2 * usize::from(has_count) {
            return Err(CommandError::Syntax);
        }
        Ok(Self { first, keys, end, count })
    }

    pub fn keys<'a>(&self, call: &Call<'_, 'a>) -> impl Iterator<Item = &'a [u8]> + use<'a, E> {
        call.args.iter_from(self.first).take(self.keys)
    }
}
