//! Options that `SCAN`, `HSCAN`, `SSCAN` and `ZSCAN` have in common.

use crate::{call::Call, error::CommandError, glob::Search, reply::ReplyWriter};

/// Options that follow the cursor.
#[derive(Debug)]
pub(super) struct Options<'a> {
    /// Number of elements to examine.
    pub count: usize,
    search: Option<Search<'a>>,
    /// `TYPE`: only keys of this type are returned. Only `SCAN` has this option.
    pub kind: Option<&'a [u8]>,
    /// Whether the values of fields are left out, only for `HSCAN`.
    pub without_values: bool,
}

impl<'a> Options<'a> {
    /// Reads the options of a command from argument `first` on.
    pub fn parse(call: &Call<'_, 'a>, first: usize) -> Result<Self, CommandError> {
        let mut options = Self { count: 10, search: None, kind: None, without_values: false };
        let mut number = first;
        while number < call.args.len() {
            if call.name == "hscan" && call.is_word(number, "novalues") {
                options.without_values = true;
                number += 1;
                continue;
            }
            let value = call.arg(number + 1)?;
            if call.is_word(number, "count") {
                let count = usize::try_from(call.integer(number + 1)?).unwrap_or(0);
                options.count = if count > 0 { count } else { return Err(CommandError::Syntax) };
            } else if call.is_word(number, "match") {
                options.search = Some(Search::new(value)?);
            } else if call.name == "scan" && call.is_word(number, "type") {
                options.kind = Some(value);
            } else {
                return Err(CommandError::Syntax);
            }
            number += 2;
        }
        Ok(options)
    }

    pub fn matches(&self, name: &[u8]) -> bool {
        self.search.as_ref().is_none_or(|search| search.matches(name))
    }

    /// Fails if the pattern has taken too many steps, so that matches are missing.
    pub fn finish(&self) -> Result<(), CommandError> {
        self.search.as_ref().map_or(Ok(()), Search::finish)
    }
}

pub(super) fn parse_cursor(text: &[u8]) -> Result<u64, CommandError> {
    let cursor = std::str::from_utf8(text).ok().and_then(|text| text.parse().ok());
    cursor.ok_or("ERR invalid cursor".into())
}

pub(super) fn reply(reply: &mut ReplyWriter<'_>, cursor: u64, found: &[&[u8]]) {
    reply.array(2);
    reply.bulk(cursor.to_string().as_bytes());
    reply.array(found.len());
    found.iter().for_each(|element| reply.bulk(element));
}
