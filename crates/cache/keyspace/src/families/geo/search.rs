//! `GEOSEARCH`, `GEOSEARCHSTORE`, and their predecessors `GEORADIUS` and `GEORADIUSBYMEMBER`.

use super::{
    area::Area,
    point::Point,
    query::{Centre, Order, Query},
    reply_distance, reply_point,
};
use crate::{
    call::Call, compact::Item, double::format_double, error::CommandError, observers::Class,
    reply::ReplyWriter, value::SortedSet,
};

struct Match<'a> {
    member: Item<'a>,
    score: f64,
    /// Distance from the centre, in the unit of the query.
    distance: f64,
}

/// `GEORADIUS KEY LONGITUDE LATITUDE RADIUS UNIT [OPTION...]`
pub(super) fn georadius(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    run(call, 1, |call, query| {
        query.centre = Some(Centre::Point(Point::parse(call, 2)?));
        query.parse_circle(call, 4)?;
        query.parse_options(call, 6)
    })
}

/// `GEORADIUSBYMEMBER KEY MEMBER RADIUS UNIT [OPTION...]`
pub(super) fn georadiusbymember(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    run(call, 1, |call, query| {
        query.centre = Some(Centre::Member(call.arg(2)?));
        query.parse_circle(call, 3)?;
        query.parse_options(call, 5)
    })
}

/// `GEOSEARCH KEY OPTION...`
pub(super) fn geosearch(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    run(call, 1, |call, query| query.parse_options(call, 2))
}

/// `GEOSEARCHSTORE DESTINATION KEY OPTION...`
pub(super) fn geosearchstore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    run(call, 2, |call, query| {
        query.destination = Some(call.arg(1)?);
        query.parse_options(call, 3)
    })
}

/// Runs a search command and writes the reply. `source` is the position of the argument that names
/// the sorted set.
fn run<'a>(
    call: &mut Call<'_, 'a>,
    source: usize,
    parse: impl FnOnce(&Call<'_, 'a>, &mut Query<'a>) -> Result<(), CommandError>,
) -> Result<(), CommandError> {
    let mut query = Query::default();
    let parsed = parse(call, &mut query);
    let (key, hasher) = (call.arg(source)?, call.keyspace.keys.hasher());
    let at = call.keyspace.locate(key);
    let set = call.keyspace.collection::<SortedSet>(at, key)?;
    let centre = match (query.centre, set) {
        (Some(Centre::Point(point)), _) => Some(point),
        (Some(Centre::Member(member)), Some(set)) => Some(Point::from_score(
            set.score(hasher, member).ok_or("ERR could not decode requested zset member")?,
        )),
        _ => None,
    };
    // Parse errors are returned only now, because Redis reports a wrong key type or a missing
    // member first.
    parsed?;
    let matches = match (set, centre, query.shape) {
        (Some(set), Some(centre), Some(shape)) => search(set, Area { centre, shape }, &query),
        _ => Vec::new(),
    };
    let Some(destination) = query.destination else {
        reply_matches(&mut call.reply, &matches, &query);
        return Ok(());
    };
    let mut result = SortedSet::default();
    for Match { member, score, distance } in matches {
        result.set(hasher, &member, if query.stores_distance { distance } else { score });
    }
    store(call, destination, result);
    Ok(())
}

/// Returns the members that match the query. Without `ASC` or `DESC`, they are ordered by score.
/// As an exception, `COUNT` without `ANY` puts the nearest member first.
fn search<'a>(set: &'a SortedSet, area: Area, query: &Query<'_>) -> Vec<Match<'a>> {
    let inside = area
        .score_ranges()
        .flat_map(|scores| set.range(set.count_below(scores.start)..set.count_below(scores.end)))
        .filter_map(|(member, score)| {
            let distance = area.distance(Point::from_score(score))? / query.unit;
            Some(Match { member, score, distance })
        });
    let count = query.count.unwrap_or(usize::MAX);
    let mut matches: Vec<_> =
        inside.take(if query.accepts_any { count } else { usize::MAX }).collect();
    let wants_nearest = query.count.is_some() && !query.accepts_any;
    match query.order.or(wants_nearest.then_some(Order::NearestFirst)) {
        Some(Order::NearestFirst) => matches.sort_by(|a, b| a.distance.total_cmp(&b.distance)),
        Some(Order::FarthestFirst) => matches.sort_by(|a, b| b.distance.total_cmp(&a.distance)),
        None => {}
    }
    matches.truncate(count);
    matches
}

fn reply_matches(reply: &mut ReplyWriter<'_>, matches: &[Match<'_>], query: &Query<'_>) {
    reply.array(matches.len());
    for found in matches {
        if query.details() > 0 {
            reply.array(1 + query.details());
        }
        reply.bulk(&found.member);
        if query.with_distance {
            reply_distance(reply, found.distance);
        }
        if query.with_hash {
            reply.integer(found.score as i64);
        }
        if query.with_point {
            reply_point(reply, Point::from_score(found.score));
        }
    }
}

/// Stores the result in the destination key. The log gets the result instead of the search command,
/// because rounding or search order could give a replica a different result.
fn store(call: &mut Call<'_, '_>, key: &[u8], result: SortedSet) {
    call.keyspace.effects.name([b"DEL", key]);
    let pairs =
        result.iter().map(|(member, score)| [format_double(score).into_bytes(), member.to_vec()]);
    call.keyspace.effects.name_in_parts(&[b"ZADD", key], pairs, &[]);
    call.reply.integer(result.len() as i64);
    let event = if call.name == "geosearchstore" { call.name } else { "georadiusstore" };
    let at = call.keyspace.locate(key);
    call.keyspace.set_collection(at, key, result, Class::SortedSet, event);
}
