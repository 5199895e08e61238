//! Unions, intersections and differences of sorted sets. Members of plain sets have score 1.

use super::reply_members;
use crate::{
    call::{Call, parse_float},
    compact::Item,
    error::CommandError,
    location::KeyHasher,
    observers::Class,
    value::{Set, SortedSet},
};
use std::collections::{BTreeMap, BTreeSet};

/// A plain set or a sorted set. Cloning it does not copy the members.
enum Members {
    Plain(Set),
    Sorted(SortedSet),
}

/// Different members with their scores, in the order of a sorted set.
type Ranking<'a> = Vec<(Item<'a>, f64)>;

struct Source {
    members: Members,
    weight: f64,
}

/// The `AGGREGATE` option: combines the scores of a member that is in several input sets.
#[derive(Clone, Copy, Default)]
enum Aggregate {
    #[default]
    Sum,
    Min,
    Max,
}

impl Aggregate {
    fn parse(word: &[u8]) -> Result<Self, CommandError> {
        match word {
            _ if word.eq_ignore_ascii_case(b"sum") => Ok(Self::Sum),
            _ if word.eq_ignore_ascii_case(b"min") => Ok(Self::Min),
            _ if word.eq_ignore_ascii_case(b"max") => Ok(Self::Max),
            _ => Err(CommandError::Syntax),
        }
    }

    fn combine(self, a: f64, b: f64) -> f64 {
        match self {
            Self::Sum => zero_if_nan(a + b),
            Self::Min => a.min(b),
            Self::Max => a.max(b),
        }
    }
}

/// Replaces NaN by 0. NaN results from adding opposite infinities, or from multiplying infinity
/// by 0.
fn zero_if_nan(score: f64) -> f64 {
    if score.is_nan() { 0.0 } else { score }
}

impl Source {
    fn read(call: &mut Call<'_, '_>, key: &[u8]) -> Result<Self, CommandError> {
        let at = call.keyspace.locate(key);
        let members = match call.keyspace.collection::<SortedSet>(at, key) {
            Ok(set) => Members::Sorted(set.cloned().unwrap_or_default()),
            Err(_) => Members::Plain(
                call.keyspace.collection::<Set>(at, key)?.cloned().unwrap_or_default(),
            ),
        };
        Ok(Self { members, weight: 1.0 })
    }

    fn len(&self) -> usize {
        match &self.members {
            Members::Plain(set) => set.len(),
            Members::Sorted(set) => set.len(),
        }
    }

    /// Weighted score of a member. The result can be NaN. As in Redis, `SUM` turns NaN into 0, and
    /// `MIN` and `MAX` ignore it.
    fn score(&self, hasher: KeyHasher, member: &[u8]) -> Option<f64> {
        let score = match &self.members {
            Members::Plain(set) => set.contains(&hasher, member).then_some(1.0),
            Members::Sorted(set) => set.score(hasher, member),
        };
        score.map(|score| score * self.weight)
    }

    /// Members with their weighted scores.
    fn iter(&self) -> Box<dyn Iterator<Item = (Item<'_>, f64)> + '_> {
        let weighted = |score| zero_if_nan(score * self.weight);
        match &self.members {
            Members::Plain(set) => Box::new(set.iter().map(move |member| (member, weighted(1.0)))),
            Members::Sorted(set) => {
                Box::new(set.iter().map(move |(member, score)| (member, weighted(score))))
            }
        }
    }
}

struct Request {
    sources: Vec<Source>,
    aggregate: Aggregate,
    with_scores: bool,
    limit: usize,
}

/// The options that a command accepts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Accepted {
    WeightsAndScores,
    Weights,
    Scores,
    Limit,
    Nothing,
}

impl Request {
    /// Parses the key count, the keys and the options. `numkeys` is the position of the key count
    /// among the arguments.
    fn parse(
        call: &mut Call<'_, '_>,
        numkeys: usize,
        accepted: Accepted,
    ) -> Result<Self, CommandError> {
        let count = call.integer(numkeys)?;
        if count < 1 {
            return Err(CommandError::Other(
                format!("ERR at least 1 input key is needed for '{}' command", call.name).into(),
            ));
        }
        let (count, first) = (count as usize, numkeys + 1);
        if count > call.args.len() - first {
            return Err(CommandError::Syntax);
        }
        let keys = call.args.iter_from(first).take(count);
        let sources = keys.map(|key| Source::read(call, key)).collect::<Result<_, _>>()?;
        let mut request =
            Self { sources, aggregate: Aggregate::Sum, with_scores: false, limit: usize::MAX };
        let mut number = first + count;
        while number < call.args.len() {
            number = request.parse_option(call, number, accepted)?;
        }
        Ok(request)
    }

    /// Reads the option at argument position `number`. Returns the position of the next option.
    fn parse_option(
        &mut self,
        call: &Call<'_, '_>,
        number: usize,
        accepted: Accepted,
    ) -> Result<usize, CommandError> {
        let has_weights = matches!(accepted, Accepted::Weights | Accepted::WeightsAndScores);
        let has_scores = matches!(accepted, Accepted::Scores | Accepted::WeightsAndScores);
        let (value, left) = (number + 1, call.args.len() - number - 1);
        if has_weights && left >= self.sources.len() && call.is_word(number, "weights") {
            for (source, weight) in self.sources.iter_mut().zip(call.args.iter_from(value)) {
                source.weight = parse_float(weight).ok_or("ERR weight value is not a float")?;
            }
            return Ok(value + self.sources.len());
        }
        if has_weights && left >= 1 && call.is_word(number, "aggregate") {
            self.aggregate = Aggregate::parse(call.arg(value)?)?;
            return Ok(value + 1);
        }
        if has_scores && call.is_word(number, "withscores") {
            self.with_scores = true;
            return Ok(value);
        }
        if accepted == Accepted::Limit && left >= 1 && call.is_word(number, "limit") {
            let limit = call.integer_from(value, 0, "ERR LIMIT can't be negative")?;
            self.limit = if limit == 0 { usize::MAX } else { limit };
            return Ok(value + 1);
        }
        Err(CommandError::Syntax)
    }

    /// Members that are in any source.
    fn union(&mut self) -> Ranking<'_> {
        // Starts with the smallest source, as Redis does, because the order of additions affects
        // the rounding of the sum.
        self.sources.sort_by_key(Source::len);
        let mut scores: BTreeMap<Item<'_>, f64> = BTreeMap::new();
        for (member, score) in self.sources.iter().flat_map(Source::iter) {
            let combine = |sum: &mut f64| *sum = self.aggregate.combine(*sum, score);
            scores.entry(member).and_modify(combine).or_insert(score);
        }
        rank(scores)
    }

    /// Members that are in all sources. Iterates over the smallest source, and looks up each member
    /// in the other sources.
    fn intersection(&mut self, hasher: KeyHasher) -> impl Iterator<Item = (Item<'_>, f64)> {
        self.sources.sort_by_key(Source::len);
        let aggregate = self.aggregate;
        let (smallest, others) = self.sources.split_at(1);
        smallest.iter().flat_map(Source::iter).filter_map(move |(member, score)| {
            let mut scores = others.iter().map(|source| source.score(hasher, &member));
            let combined =
                scores.try_fold(score, |sum, score| Some(aggregate.combine(sum, score?)));
            Some((member, combined?))
        })
    }

    /// Members of the first source that are in no other.
    fn difference(&self, hasher: KeyHasher) -> Ranking<'_> {
        let (first, others) = self.sources.split_at(1);
        let members = first.iter().flat_map(Source::iter);
        // Chooses the way with fewer lookups. Either of them can be slower than the other by any
        // factor.
        if others.iter().map(Source::len).sum::<usize>()
            < first[0].len().saturating_mul(others.len())
        {
            let taken: BTreeSet<Item<'_>> =
                others.iter().flat_map(Source::iter).map(|it| it.0).collect();
            return rank(members.filter(|(member, _)| !taken.contains(member)));
        }
        let is_alone =
            |member: &[u8]| others.iter().all(|other| other.score(hasher, member).is_none());
        rank(members.filter(|(member, _)| is_alone(member)))
    }
}

/// Sorts different members by score, and then by their bytes.
fn rank<'a>(members: impl IntoIterator<Item = (Item<'a>, f64)>) -> Ranking<'a> {
    // Adding zero turns `-0` into `0`.
    let mut ranking =
        Vec::from_iter(members.into_iter().map(|(member, score)| (member, score + 0.0)));
    ranking.sort_unstable_by(|a, b| a.1.total_cmp(&b.1).then_with(|| a.0.cmp(&b.0)));
    ranking
}

pub(super) fn zunion(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let mut request = Request::parse(call, 1, Accepted::WeightsAndScores)?;
    reply(call, request.with_scores, request.union())
}

pub(super) fn zinter(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let mut request = Request::parse(call, 1, Accepted::WeightsAndScores)?;
    let hasher = call.keyspace.keys.hasher();
    reply(call, request.with_scores, rank(request.intersection(hasher)))
}

pub(super) fn zdiff(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let request = Request::parse(call, 1, Accepted::Scores)?;
    let hasher = call.keyspace.keys.hasher();
    reply(call, request.with_scores, request.difference(hasher))
}

fn reply(
    call: &mut Call<'_, '_>,
    with_scores: bool,
    ranking: Ranking<'_>,
) -> Result<(), CommandError> {
    reply_members(&mut call.reply, ranking.into_iter(), with_scores);
    Ok(())
}

pub(super) fn zunionstore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let mut request = Request::parse(call, 2, Accepted::Weights)?;
    store(call, &request.union(), "zunionstore")
}

pub(super) fn zinterstore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let mut request = Request::parse(call, 2, Accepted::Weights)?;
    let hasher = call.keyspace.keys.hasher();
    store(call, &rank(request.intersection(hasher)), "zinterstore")
}

pub(super) fn zdiffstore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let request = Request::parse(call, 2, Accepted::Nothing)?;
    let hasher = call.keyspace.keys.hasher();
    store(call, &request.difference(hasher), "zdiffstore")
}

/// Stores a result at the destination key (argument 1), and replies with the number of members.
fn store(
    call: &mut Call<'_, '_>,
    ranking: &Ranking<'_>,
    event: &'static str,
) -> Result<(), CommandError> {
    let set = SortedSet::from_sorted(call.keyspace.keys.hasher(), ranking);
    call.reply.integer(set.len() as i64);
    call.keyspace.set_collection(call.at, &call.args[1], set, Class::SortedSet, event);
    Ok(())
}

pub(super) fn zintercard(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let mut request = Request::parse(call, 1, Accepted::Limit)?;
    let limit = request.limit;
    let members = request.intersection(call.keyspace.keys.hasher()).take(limit).count();
    call.reply.integer(members as i64);
    Ok(())
}
