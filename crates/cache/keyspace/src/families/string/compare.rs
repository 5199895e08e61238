//! Commands that compare strings.

use crate::{
    call::Call,
    error::CommandError,
    segment::{Entry, Stored},
    strings::VALUE_BYTES_MAX,
};
use std::ops::Range;

#[derive(Default)]
struct LcsOptions {
    /// `IDX`: replies with the positions of the matches.
    positions: bool,
    /// `LEN`: replies with the length only.
    length: bool,
    /// `WITHMATCHLEN`
    match_lengths: bool,
    /// `MINMATCHLEN`
    min_match: i64,
}

impl LcsOptions {
    fn read(call: &Call<'_, '_>) -> Result<Self, CommandError> {
        let mut options = Self::default();
        let mut number = 3;
        while number < call.args.len() {
            if call.is_word(number, "IDX") {
                options.positions = true;
            } else if call.is_word(number, "LEN") {
                options.length = true;
            } else if call.is_word(number, "WITHMATCHLEN") {
                options.match_lengths = true;
            } else if call.is_word(number, "MINMATCHLEN") {
                number += 1;
                options.min_match = call.integer(number)?;
            } else {
                return Err(CommandError::Syntax);
            }
            number += 1;
        }
        if options.length && options.positions {
            return Err("ERR If you want both the length and indexes, please just use IDX.".into());
        }
        Ok(options)
    }
}

/// Longest common subsequence of two strings.
pub fn lcs(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let mut string = |number| {
        let key = call.arg(number)?;
        match call.keyspace.entry(call.keyspace.locate(key), key) {
            None => Ok(Vec::new()),
            Some(Entry { value: Stored::Bytes(value), .. }) => Ok(value.to_vec()),
            Some(_) => Err(CommandError::from("ERR The specified keys must contain string values")),
        }
    };
    let (first, second) = (string(1)?, string(2)?);
    let options = LcsOptions::read(call)?;
    let lengths = Lengths::compute(&first, &second)?;
    if options.length {
        call.reply.integer(i64::from(lengths.at(first.len(), second.len())));
        return Ok(());
    }
    let (common, matches) = lengths.trace_back(&first, &second);
    if !options.positions {
        call.reply.bulk(&common);
        return Ok(());
    }
    let shown = |found: &&Match| found.first.len() as i64 >= options.min_match;
    call.reply.map(2);
    call.reply.bulk(b"matches");
    call.reply.array(matches.iter().filter(shown).count());
    for found in matches.iter().filter(shown) {
        call.reply.array(2 + usize::from(options.match_lengths));
        for range in [&found.first, &found.second] {
            call.reply.array(2);
            call.reply.integer(range.start as i64);
            call.reply.integer(range.end as i64 - 1);
        }
        if options.match_lengths {
            call.reply.integer(found.first.len() as i64);
        }
    }
    call.reply.bulk(b"len");
    call.reply.integer(common.len() as i64);
    Ok(())
}

/// A run of consecutive bytes that occurs in both strings.
struct Match {
    first: Range<usize>,
    second: Range<usize>,
}

/// Dynamic programming table for `LCS`. Cell `(i, j)` compares the first `i` bytes of one string
/// with the first `j` bytes of the other. It holds the length of their longest common subsequence.
struct Lengths {
    columns: usize,
    cells: Vec<u32>,
}

impl Lengths {
    fn compute(first: &[u8], second: &[u8]) -> Result<Self, CommandError> {
        let columns = second.len() + 1;
        let count = columns.saturating_mul(first.len() + 1);
        if count.saturating_mul(size_of::<u32>()) > VALUE_BYTES_MAX {
            return Err(CommandError::from(
                "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len",
            ));
        }
        let mut cells = vec![0; count];
        for (row, a) in first.iter().enumerate() {
            let (previous, current) = cells[row * columns..].split_at_mut(columns);
            let mut length = 0;
            for ((b, above), cell) in second.iter().zip(previous.windows(2)).zip(&mut current[1..])
            {
                length = if a == b { above[0] + 1 } else { above[1].max(length) };
                *cell = length;
            }
        }
        Ok(Self { columns, cells })
    }

    fn at(&self, first: usize, second: usize) -> u32 {
        self.cells[first * self.columns + second]
    }

    /// Returns the longest common subsequence, and the positions of its parts in both strings. The
    /// last part is listed first.
    fn trace_back(&self, first: &[u8], second: &[u8]) -> (Vec<u8>, Vec<Match>) {
        let (mut common, mut matches) = (Vec::new(), Vec::<Match>::new());
        let (mut row, mut column) = (first.len(), second.len());
        while row > 0 && column > 0 {
            if first[row - 1] == second[column - 1] {
                match matches.last_mut() {
                    Some(last) if (last.first.start, last.second.start) == (row, column) => {
                        (last.first.start, last.second.start) = (row - 1, column - 1);
                    }
                    _ => matches.push(Match { first: row - 1..row, second: column - 1..column }),
                }
                common.push(first[row - 1]);
                (row, column) = (row - 1, column - 1);
            } else if self.at(row - 1, column) > self.at(row, column - 1) {
                row -= 1;
            } else {
                column -= 1;
            }
        }
        common.reverse();
        (common, matches)
    }
}
