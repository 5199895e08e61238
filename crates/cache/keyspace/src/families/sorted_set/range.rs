//! `ZRANGE` in all its forms.

use super::{
    bounds::{Bounds, RangeKind},
    reply_members,
};
use crate::{call::Call, error::CommandError, observers::Class, value::SortedSet};
use std::ops::Range;

/// Options that follow from the command name. For example, `ZREVRANGEBYSCORE` selects by score, in
/// reverse order. `None` means that the client sets the option in the arguments, as with `ZRANGE`.
#[derive(Clone, Copy)]
struct Form {
    kind: Option<RangeKind>,
    is_reversed: Option<bool>,
    /// Position of the source key among the arguments. The range and the options follow.
    source: usize,
}

const ANY: Form = Form { kind: None, is_reversed: None, source: 1 };

struct Request<'a> {
    bounds: Bounds<'a>,
    is_reversed: bool,
    with_scores: bool,
    offset: i64,
    /// Maximum number of members. A negative value means no limit.
    limit: i64,
}

impl<'a> Request<'a> {
    fn parse(call: &Call<'_, 'a>, form: Form) -> Result<Self, CommandError> {
        let Form { mut kind, mut is_reversed, source } = form;
        let (mut with_scores, mut offset, mut limit) = (false, 0, -1);
        let mut number = source + 3;
        while number < call.args.len() {
            if source == 1 && call.is_word(number, "withscores") {
                with_scores = true;
            } else if call.is_word(number, "limit") && number + 2 < call.args.len() {
                (offset, limit) = (call.integer(number + 1)?, call.integer(number + 2)?);
                number += 2;
            } else if form.is_reversed.is_none() && call.is_word(number, "rev") {
                is_reversed = Some(true);
            } else if kind.is_none() && call.is_word(number, "bylex") {
                kind = Some(RangeKind::Name);
            } else if kind.is_none() && call.is_word(number, "byscore") {
                kind = Some(RangeKind::Score);
            } else {
                return Err(CommandError::Syntax);
            }
            number += 1;
        }
        let kind = kind.unwrap_or(RangeKind::Rank);
        let is_reversed = is_reversed.unwrap_or(false);
        if limit != -1 && kind == RangeKind::Rank {
            return Err("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX".into());
        }
        if with_scores && kind == RangeKind::Name {
            return Err(
                "ERR syntax error, WITHSCORES not supported in combination with BYLEX".into()
            );
        }
        let (mut min, mut max) = (call.arg(source + 1)?, call.arg(source + 2)?);
        if is_reversed && kind != RangeKind::Rank {
            std::mem::swap(&mut min, &mut max);
        }
        let bounds = Bounds::parse(kind, min, max)?;
        Ok(Self { bounds, is_reversed, with_scores, offset, limit })
    }

    /// Ranks of the wanted members.
    fn resolve(&self, set: &SortedSet) -> Range<usize> {
        let range = self.bounds.resolve(set);
        if matches!(self.bounds, Bounds::Rank(..)) {
            // In reverse order, the client's rank 0 is the last member. Converts such ranks to
            // ascending ranks.
            let from_end = |rank| set.len() - rank;
            return if self.is_reversed {
                from_end(range.end)..from_end(range.start)
            } else {
                range
            };
        }
        let offset = usize::try_from(self.offset).map_or(range.len(), |skip| skip.min(range.len()));
        let left = range.len() - offset;
        let count = usize::try_from(self.limit).map_or(left, |limit| limit.min(left));
        if self.is_reversed {
            range.end - offset - count..range.end - offset
        } else {
            range.start + offset..range.start + offset + count
        }
    }
}

fn range(call: &mut Call<'_, '_>, form: Form) -> Result<(), CommandError> {
    let request = Request::parse(call, form)?;
    let Some(set) = call.keyspace.collection::<SortedSet>(call.at, &call.args[1])? else {
        call.reply.array(0);
        return Ok(());
    };
    let members = set.range(request.resolve(set));
    if request.is_reversed {
        reply_members(&mut call.reply, members.rev(), request.with_scores);
    } else {
        reply_members(&mut call.reply, members, request.with_scores);
    }
    Ok(())
}

pub(super) fn zrange(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    range(call, ANY)
}

pub(super) fn zrevrange(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    range(call, Form { kind: Some(RangeKind::Rank), is_reversed: Some(true), ..ANY })
}

pub(super) fn zrangebyscore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    range(call, Form { kind: Some(RangeKind::Score), is_reversed: Some(false), ..ANY })
}

pub(super) fn zrevrangebyscore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    range(call, Form { kind: Some(RangeKind::Score), is_reversed: Some(true), ..ANY })
}

pub(super) fn zrangebylex(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    range(call, Form { kind: Some(RangeKind::Name), is_reversed: Some(false), ..ANY })
}

pub(super) fn zrevrangebylex(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    range(call, Form { kind: Some(RangeKind::Name), is_reversed: Some(true), ..ANY })
}

pub(super) fn zrangestore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let request = Request::parse(call, Form { source: 2, ..ANY })?;
    let (source, hasher) = (&call.args[2], call.keyspace.keys.hasher());
    let at = call.keyspace.locate(source);
    let mut result = SortedSet::default();
    if let Some(set) = call.keyspace.collection::<SortedSet>(at, source)? {
        for (member, score) in set.range(request.resolve(set)) {
            result.set(hasher, &member, score);
        }
    }
    call.reply.integer(result.len() as i64);
    let destination = &call.args[1];
    call.keyspace.set_collection(call.at, destination, result, Class::SortedSet, "zrangestore");
    Ok(())
}
