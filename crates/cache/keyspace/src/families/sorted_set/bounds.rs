//! Ranges of members: by rank, by score, or by name.

use crate::{
    call::parse_integer, compact::partition_point, error::CommandError, sequence::resolve_range,
    value::SortedSet,
};
use std::ops::Range;

/// Specifies whether the ends of a range are ranks, scores or member names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RangeKind {
    Rank,
    Score,
    /// The ends are member names. This requires that all members have the same score.
    Name,
}

/// One end of a range.
#[derive(Clone, Copy, Debug)]
pub(super) struct Bound<T> {
    value: T,
    is_included: bool,
}

/// One end of a range by name: a member name, `-` (before all names) or `+` (after all names).
#[derive(Clone, Copy, Debug)]
pub(super) enum Name<'a> {
    Least,
    Greatest,
    Member(&'a [u8]),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Bounds<'a> {
    Rank(i64, i64),
    Score(Bound<f64>, Bound<f64>),
    Name(Bound<Name<'a>>, Bound<Name<'a>>),
}

impl Bound<f64> {
    fn parse(text: &[u8]) -> Result<Self, CommandError> {
        let (number, is_included) =
            text.strip_prefix(b"(").map_or((text, true), |number| (number, false));
        // Like `strtod` in C, reads an empty text as 0, and a number that is too large as infinity.
        let value = if number.is_empty() {
            Some(0.0)
        } else {
            std::str::from_utf8(number).ok().and_then(|number| number.trim_start().parse().ok())
        };
        let value = value.filter(|value: &f64| !value.is_nan());
        value.map(|value| Self { value, is_included }).ok_or("ERR min or max is not a float".into())
    }
}

impl<'a> Bound<Name<'a>> {
    fn parse(text: &'a [u8]) -> Result<Self, CommandError> {
        let (value, is_included) = match text {
            b"-" => (Name::Least, true),
            b"+" => (Name::Greatest, true),
            [b'[', name @ ..] => (Name::Member(name), true),
            [b'(', name @ ..] => (Name::Member(name), false),
            _ => return Err("ERR min or max not valid string range item".into()),
        };
        Ok(Self { value, is_included })
    }

    /// Counts the members whose name is less than this bound. With `with_equal`, an equal name
    /// counts too. As in Redis, the result is correct only if all members have the same score.
    fn count_below(&self, set: &SortedSet, with_equal: bool) -> usize {
        let wanted = match self.value {
            Name::Least => return 0,
            Name::Greatest => return set.len(),
            Name::Member(name) => name,
        };
        partition_point(set.len(), |rank| {
            set.range(rank..rank + 1)
                .all(|(name, _)| *name < *wanted || with_equal && *name == *wanted)
        })
    }
}

impl<'a> Bounds<'a> {
    pub fn parse(kind: RangeKind, min: &'a [u8], max: &'a [u8]) -> Result<Self, CommandError> {
        Ok(match kind {
            RangeKind::Rank => {
                let rank = |text| parse_integer(text).ok_or(CommandError::NotInteger);
                Self::Rank(rank(min)?, rank(max)?)
            }
            RangeKind::Score => Self::Score(Bound::<f64>::parse(min)?, Bound::<f64>::parse(max)?),
            RangeKind::Name => {
                Self::Name(Bound::<Name<'_>>::parse(min)?, Bound::<Name<'_>>::parse(max)?)
            }
        })
    }

    /// Ranks of the members in the range.
    pub fn resolve(&self, set: &SortedSet) -> Range<usize> {
        let (first, end) = match self {
            Self::Rank(first, last) => return resolve_range(*first, *last, set.len()),
            Self::Score(min, max) => {
                let count = |score, with_equal| {
                    if with_equal { set.count_up_to(score) } else { set.count_below(score) }
                };
                (count(min.value, !min.is_included), count(max.value, max.is_included))
            }
            Self::Name(min, max) => {
                (min.count_below(set, !min.is_included), max.count_below(set, max.is_included))
            }
        };
        first..end.max(first)
    }
}
