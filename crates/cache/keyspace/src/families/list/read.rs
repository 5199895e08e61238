//! `LLEN`, `LINDEX`, `LRANGE` and `LPOS`.

use crate::{
    call::Call,
    compact::Item,
    error::CommandError,
    sequence::{resolve_index, resolve_range},
    value::List,
};

pub(super) fn llen(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let list = call.keyspace.collection::<List>(call.at, &call.args[1])?;
    call.reply.integer(list.map_or(0, List::len) as i64);
    Ok(())
}

pub(super) fn lindex(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let index = call.integer(2);
    let Some(list) = call.keyspace.collection::<List>(call.at, &call.args[1])? else {
        call.reply.null();
        return Ok(());
    };
    match resolve_index(index?, list.len()).and_then(|index| list.get(index)) {
        Some(element) => call.reply.bulk(&element),
        None => call.reply.null(),
    }
    Ok(())
}

pub(super) fn lrange(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (first, last) = (call.integer(2)?, call.integer(3)?);
    let Some(list) = call.keyspace.collection::<List>(call.at, &call.args[1])? else {
        call.reply.array(0);
        return Ok(());
    };
    let range = resolve_range(first, last, list.len());
    call.reply.array(range.len());
    list.range(range).for_each(|element| call.reply.bulk(&element));
    Ok(())
}

struct Search {
    /// `RANK`: the result starts with the n-th match, counted from 1. A negative rank searches from
    /// the end of the list.
    rank: i64,
    /// Number of matches to return, 0 for all.
    count: Option<usize>,
    /// Number of elements to compare, 0 for all.
    max_compared: usize,
}

impl Search {
    fn parse(call: &Call<'_, '_>) -> Result<Self, CommandError> {
        let mut search = Self { rank: 1, count: None, max_compared: 0 };
        for option in (3..call.args.len()).step_by(2) {
            let value = option + 1;
            if value == call.args.len() {
                return Err(CommandError::Syntax);
            } else if call.is_word(option, "rank") {
                search.rank = call.integer(value)?;
                if search.rank == i64::MIN {
                    return Err("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807".into());
                }
                if search.rank == 0 {
                    return Err("ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list".into());
                }
            } else if call.is_word(option, "count") {
                search.count = Some(call.integer_from(value, 0, "ERR COUNT can't be negative")?);
            } else if call.is_word(option, "maxlen") {
                search.max_compared =
                    call.integer_from(value, 0, "ERR MAXLEN can't be negative")?;
            } else {
                return Err(CommandError::Syntax);
            }
        }
        Ok(search)
    }

    /// Returns the indexes of the matches.
    fn find(&self, list: &List, wanted: &[u8]) -> Vec<usize> {
        let at_most = |count| if count == 0 { usize::MAX } else { count };
        let matches = |(index, element): (usize, Item<'_>)| (*element == *wanted).then_some(index);
        let (compared, skipped, count) = (
            at_most(self.max_compared),
            self.rank.unsigned_abs() as usize - 1,
            at_most(self.count.unwrap_or(1)),
        );
        let elements = list.iter().enumerate();
        if self.rank > 0 {
            elements.take(compared).filter_map(matches).skip(skipped).take(count).collect()
        } else {
            elements.rev().take(compared).filter_map(matches).skip(skipped).take(count).collect()
        }
    }
}

pub(super) fn lpos(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let search = Search::parse(call)?;
    let list = call.keyspace.collection::<List>(call.at, &call.args[1])?;
    let found = list.map_or(Vec::new(), |list| search.find(list, &call.args[2]));
    if search.count.is_some() {
        call.reply.array(found.len());
        found.iter().for_each(|index| call.reply.integer(*index as i64));
    } else if let Some(index) = found.first() {
        call.reply.integer(*index as i64);
    } else {
        call.reply.null();
    }
    Ok(())
}
