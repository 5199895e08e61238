//! Points on the earth, their geohashes and their distances.

use crate::{
    call::{Call, parse_float},
    error::CommandError,
};

/// Radius of the sphere on which Redis measures distances, in metres.
pub(super) const EARTH_RADIUS: f64 = 6_372_797.560_856;
/// Number of bits per coordinate in a geohash.
const BITS: u32 = 26;
const CELLS: f64 = (1_u32 << BITS) as f64;

pub(super) const LONGITUDE: Axis = Axis { limit: 180.0 };
/// Range of valid latitudes. Like the Web Mercator projection (EPSG:3857), it excludes the poles.
pub(super) const LATITUDE: Axis = Axis { limit: 85.051_128_78 };
/// Latitude range of standard geohashes, which includes the poles. Only the `GEOHASH` command uses
/// it.
const STANDARD_LATITUDE: Axis = Axis { limit: 90.0 };

/// The longitude or latitude axis. It runs from `-limit` to `limit` degrees, and is divided into
/// cells of equal size.
#[derive(Clone, Copy)]
pub(super) struct Axis {
    pub limit: f64,
}

impl Axis {
    /// Index of the cell that contains a coordinate. A coordinate equal to `limit` gets the extra
    /// index `CELLS`.
    pub fn cell(self, degrees: f64) -> u32 {
        ((self.clamp(degrees) + self.limit) / (2.0 * self.limit) * CELLS) as u32
    }

    fn centre(self, cell: u32) -> f64 {
        let edge = |cell: f64| -self.limit + cell / CELLS * (2.0 * self.limit);
        self.clamp((edge(f64::from(cell)) + edge(f64::from(cell) + 1.0)) / 2.0)
    }

    fn clamp(self, degrees: f64) -> f64 {
        degrees.clamp(-self.limit, self.limit)
    }
}

/// A position in degrees.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Point {
    pub longitude: f64,
    pub latitude: f64,
}

impl Point {
    /// Reads two arguments: the longitude at `number`, and the latitude after it.
    pub fn parse(call: &Call<'_, '_>, number: usize) -> Result<Self, CommandError> {
        let degrees = |number| parse_float(call.arg(number)?).ok_or(CommandError::NotFloat);
        let (longitude, latitude) = (degrees(number)?, degrees(number + 1)?);
        if longitude.abs() > LONGITUDE.limit || latitude.abs() > LATITUDE.limit {
            let text = format!("ERR invalid longitude,latitude pair {longitude:.6},{latitude:.6}");
            return Err(CommandError::Other(text.into()));
        }
        Ok(Self { longitude, latitude })
    }

    /// Decodes a score as a geohash. Returns the centre of the map cell that the geohash
    /// identifies.
    pub fn from_score(score: f64) -> Self {
        let hash = score as u64;
        let every_other_bit = |bits: u64| {
            (0..32).fold(0, |cell, bit| cell | (((bits >> (2 * bit)) & 1) as u32) << bit)
        };
        Self {
            longitude: LONGITUDE.centre(every_other_bit(hash >> 1)),
            latitude: LATITUDE.centre(every_other_bit(hash)),
        }
    }

    pub fn score(self) -> f64 {
        interleave(LONGITUDE.cell(self.longitude), LATITUDE.cell(self.latitude)) as f64
    }

    /// Returns the standard geohash with 11 characters. The last character is always `0`, because
    /// 52 bits fill only ten characters.
    pub fn geohash(self) -> Vec<u8> {
        const ALPHABET: &[u8; 32] = b"0123456789bcdefghjkmnpqrstuvwxyz";
        let hash =
            interleave(LONGITUDE.cell(self.longitude), STANDARD_LATITUDE.cell(self.latitude));
        let character = |number: u32| ALPHABET[(hash >> (2 * BITS - 5 * number)) as usize % 32];
        (1..=10).map(character).chain([b'0']).collect()
    }

    /// Great-circle distance in metres, by the haversine formula.
    pub fn distance(self, other: Self) -> f64 {
        let (from, to) = (self.latitude.to_radians(), other.latitude.to_radians());
        let east = ((other.longitude.to_radians() - self.longitude.to_radians()) / 2.0).sin();
        if east == 0.0 {
            return EARTH_RADIUS * (to - from).abs();
        }
        let north = ((to - from) / 2.0).sin();
        let haversine = north * north + from.cos() * to.cos() * east * east;
        // For opposite points, rounding can push the value above 1.
        2.0 * EARTH_RADIUS * haversine.min(1.0).sqrt().asin()
    }
}

/// Builds the geohash of a cell by interleaving the bits of its column and its row. In each pair,
/// the column's bit is the higher one.
pub(super) fn interleave(column: u32, row: u32) -> u64 {
    let spread =
        |cell: u32| (0..32).fold(0, |bits, bit| bits | u64::from((cell >> bit) & 1) << (2 * bit));
    (spread(column) << 1) | spread(row)
}
