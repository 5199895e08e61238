//! Geospatial indexes: sorted sets whose scores are geohashes of 52 bits.
//!
//! Scores, distances and replies are the same as in Redis 7.0, so Trine and Redis can read each
//! other's geospatial indexes.

mod area;
mod members;
mod point;
mod query;
mod search;

use crate::{call::Call, command::Handler, error::CommandError, reply::ReplyWriter};
use point::Point;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("geoadd", members::geoadd),
    ("geodist", members::geodist),
    ("geohash", members::geohash),
    ("geopos", members::geopos),
    ("georadius", search::georadius),
    ("georadius_ro", search::georadius),
    ("georadiusbymember", search::georadiusbymember),
    ("georadiusbymember_ro", search::georadiusbymember),
    ("geosearch", search::geosearch),
    ("geosearchstore", search::geosearchstore),
];

/// Parses a distance unit. Returns the metres per unit, such as 1000 for `KM`.
fn parse_unit(call: &Call<'_, '_>, number: usize) -> Result<f64, CommandError> {
    const UNITS: [(&str, f64); 4] = [("m", 1.0), ("km", 1000.0), ("ft", 0.3048), ("mi", 1609.34)];
    let unit = UNITS.iter().find(|(name, _)| call.is_word(number, name));
    let error = "ERR unsupported unit provided. please use M, KM, FT, MI";
    unit.map(|(_, metres)| *metres).ok_or(error.into())
}

fn reply_distance(reply: &mut ReplyWriter<'_>, distance: f64) {
    reply.bulk(format!("{distance:.4}").as_bytes());
}

fn reply_point(reply: &mut ReplyWriter<'_>, point: Point) {
    reply.array(2);
    for degrees in [point.longitude, point.latitude] {
        reply.decimal(format!("{degrees:.17}").trim_end_matches('0').trim_end_matches('.'));
    }
}
