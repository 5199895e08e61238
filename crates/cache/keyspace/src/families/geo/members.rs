//! `GEOADD`, `GEOPOS`, `GEOHASH` and `GEODIST`.

use super::{parse_unit, point::Point, reply_distance, reply_point};
use crate::{
    call::Call,
    error::CommandError,
    families::sorted_set::{AddOptions, add_members},
    value::SortedSet,
};

/// `GEOADD KEY [NX|XX] [CH] LONGITUDE LATITUDE MEMBER...`
pub(super) fn geoadd(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let is_option =
        |number: &usize| ["nx", "xx", "ch"].iter().any(|word| call.is_word(*number, word));
    let first = 2 + (2..).take_while(is_option).count();
    let [nx, xx, ch] =
        ["nx", "xx", "ch"].map(|word| (2..first).any(|number| call.is_word(number, word)));
    let rest = call.args.len() - first;
    if rest == 0 || !rest.is_multiple_of(3) || nx && xx {
        return Err(CommandError::Syntax);
    }
    let member = |number| Ok((call.arg(number + 2)?, Point::parse(call, number)?.score()));
    let members: Vec<_> =
        (first..call.args.len()).step_by(3).map(member).collect::<Result<_, CommandError>>()?;
    add_members(call, AddOptions { nx, xx, ch, ..AddOptions::default() }, members.into_iter())
}

/// `GEOPOS KEY MEMBER...`
pub(super) fn geopos(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let points = find_points(call, call.args.len() - 2)?;
    call.reply.array(points.len());
    for point in points {
        match point {
            Some(point) => reply_point(&mut call.reply, point),
            None => call.reply.null_array(),
        }
    }
    Ok(())
}

/// `GEOHASH KEY MEMBER...`
pub(super) fn geohash(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let points = find_points(call, call.args.len() - 2)?;
    call.reply.array(points.len());
    points.into_iter().for_each(|point| call.reply.optional(point.map(Point::geohash).as_deref()));
    Ok(())
}

/// `GEODIST KEY MEMBER MEMBER [UNIT]`
pub(super) fn geodist(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let unit = match call.args.len() {
        4 => 1.0,
        5 => parse_unit(call, 4)?,
        _ => return Err(CommandError::Syntax),
    };
    match find_points(call, 2)?[..] {
        [Some(from), Some(to)] => reply_distance(&mut call.reply, from.distance(to) / unit),
        _ => call.reply.null(),
    }
    Ok(())
}

/// Looks up the coordinates of the first `count` members in the arguments.
fn find_points(call: &mut Call<'_, '_>, count: usize) -> Result<Vec<Option<Point>>, CommandError> {
    let hasher = call.keyspace.keys.hasher();
    let set = call.keyspace.collection::<SortedSet>(call.at, &call.args[1])?;
    let members = call.args.iter_from(2).take(count);
    Ok(members.map(|member| set?.score(hasher, member).map(Point::from_score)).collect())
}
