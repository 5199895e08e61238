//! `ZADD` and `ZINCRBY`.

use crate::{
    call::{Call, parse_float},
    error::CommandError,
    location::KeyHasher,
    observers::Class,
    value::SortedSet,
};

/// Options of `ZADD`.
#[derive(Clone, Copy, Default)]
pub(crate) struct AddOptions {
    /// `NX`: add only new members.
    pub nx: bool,
    /// `XX`: change only existing members.
    pub xx: bool,
    /// `GT`: change a score only to a greater one.
    pub gt: bool,
    /// `LT`: change a score only to a lesser one.
    pub lt: bool,
    /// `CH`: count updated members in the reply, in addition to new members.
    pub ch: bool,
    /// `INCR`: add the score to the existing one.
    pub incr: bool,
}

impl AddOptions {
    /// Reads the options. Also returns the position of the first score among the arguments.
    fn parse(call: &Call<'_, '_>) -> Result<(Self, usize), CommandError> {
        let mut options = Self::default();
        let mut number = 2;
        loop {
            let option = match () {
                () if call.is_word(number, "nx") => &mut options.nx,
                () if call.is_word(number, "xx") => &mut options.xx,
                () if call.is_word(number, "gt") => &mut options.gt,
                () if call.is_word(number, "lt") => &mut options.lt,
                () if call.is_word(number, "ch") => &mut options.ch,
                () if call.is_word(number, "incr") => &mut options.incr,
                () => break,
            };
            *option = true;
            number += 1;
        }
        options.check(call.args.len() - number)?;
        Ok((options, number))
    }

    fn check(self, scores_and_members: usize) -> Result<(), CommandError> {
        let Self { nx, xx, gt, lt, incr, .. } = self;
        if scores_and_members == 0 || scores_and_members % 2 == 1 {
            return Err(CommandError::Syntax);
        }
        if nx && xx {
            return Err("ERR XX and NX options at the same time are not compatible".into());
        }
        if (nx && (gt || lt)) || (gt && lt) {
            return Err("ERR GT, LT, and/or NX options at the same time are not compatible".into());
        }
        if incr && scores_and_members > 2 {
            return Err("ERR INCR option supports a single increment-element pair".into());
        }
        Ok(())
    }

    /// Adds or changes a member, if the options allow it.
    fn apply(
        self,
        set: &mut SortedSet,
        hasher: KeyHasher,
        member: &[u8],
        score: f64,
    ) -> Result<Outcome, CommandError> {
        let former = set.update(hasher, member, |former| self.decide(former, score).ok()?.score());
        self.decide(former, score)
    }

    /// What happens to a member with this former score.
    fn decide(self, former: Option<f64>, mut score: f64) -> Result<Outcome, CommandError> {
        let Some(former) = former else {
            return Ok(if self.xx { Outcome::Refused } else { Outcome::Added(score) });
        };
        if self.nx {
            return Ok(Outcome::Refused);
        }
        if self.incr {
            score += former;
        }
        if score.is_nan() {
            return Err("ERR resulting score is not a number (NaN)".into());
        }
        if (self.lt && score >= former) || (self.gt && score <= former) {
            return Ok(Outcome::Refused);
        }
        Ok(if score == former { Outcome::Unchanged(score) } else { Outcome::Updated(score) })
    }
}

/// Result of adding or updating one member. The number is the member's score afterwards.
#[derive(Clone, Copy, PartialEq)]
enum Outcome {
    Added(f64),
    Updated(f64),
    Unchanged(f64),
    /// An option did not allow the change.
    Refused,
}

impl Outcome {
    fn score(self) -> Option<f64> {
        match self {
            Self::Added(score) | Self::Updated(score) | Self::Unchanged(score) => Some(score),
            Self::Refused => None,
        }
    }
}

pub(super) fn zadd(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (options, first) = AddOptions::parse(call)?;
    add(call, options, first)
}

pub(super) fn zincrby(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    add(call, AddOptions { incr: true, ..AddOptions::default() }, 2)
}

/// Adds members. `first` is the position of the first score among the arguments.
fn add(call: &mut Call<'_, '_>, options: AddOptions, first: usize) -> Result<(), CommandError> {
    let scores = call.args.iter_from(first).step_by(2);
    let members = call.args.iter_from(first + 1).step_by(2);
    // All scores are checked before the first member is added.
    let scores: Vec<f64> =
        scores.map(parse_float).collect::<Option<_>>().ok_or(CommandError::NotFloat)?;
    add_members(call, options, members.zip(scores))
}

/// Adds members with their scores to the sorted set at the command's first key, and replies like
/// `ZADD`.
pub(crate) fn add_members<'a>(
    call: &mut Call<'_, 'a>,
    options: AddOptions,
    members: impl Iterator<Item = (&'a [u8], f64)>,
) -> Result<(), CommandError> {
    let (key, hasher) = (&call.args[1], call.keyspace.keys.hasher());
    let outcomes = call.keyspace.update(call.at, key, |set: &mut SortedSet| {
        let apply = |(member, score): (&[u8], f64)| options.apply(set, hasher, member, score);
        members.map(apply).collect::<Result<Vec<_>, _>>()
    })??;
    let count = |wanted: fn(&Outcome) -> bool| outcomes.iter().filter(|o| wanted(o)).count() as i64;
    let added = count(|outcome| matches!(outcome, Outcome::Added(_)));
    let updated = count(|outcome| matches!(outcome, Outcome::Updated(_)));
    if added + updated > 0 {
        call.keyspace.changed(key, Class::SortedSet, if options.incr { "zincr" } else { "zadd" });
    }
    match outcomes.first().and_then(|outcome| outcome.score()) {
        Some(score) if options.incr => call.reply.double(score),
        None if options.incr => call.reply.null(),
        _ => call.reply.integer(if options.ch { added + updated } else { added }),
    }
    Ok(())
}
