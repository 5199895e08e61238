//! Areas to search, and the ranges of scores that cover them.
//!
//! All geohashes with a common prefix form a rectangle on the map. In the sorted set, they form one
//! contiguous range of scores. A search reads the few rectangles that overlap the bounding box of
//! its area, and checks each member in them.

use super::point::{EARTH_RADIUS, LATITUDE, LONGITUDE, Point, interleave};
use std::{collections::BTreeSet, f64::consts::FRAC_PI_2, ops::Range};

/// Added to each side of a bounding box, in degrees, so that rounding cannot exclude a member on
/// its edge.
const MARGIN: f64 = 1e-5;

/// Shape of a search area. Lengths are in metres.
#[derive(Clone, Copy, Debug)]
pub(super) enum Shape {
    Circle { radius: f64 },
    Box { width: f64, height: f64 },
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Area {
    pub centre: Point,
    pub shape: Shape,
}

impl Area {
    /// Distance of a point from the centre in metres, or `None` if the point is outside.
    pub fn distance(self, point: Point) -> Option<f64> {
        let distance = self.centre.distance(point);
        let is_inside = match self.shape {
            Shape::Circle { radius } => distance <= radius,
            Shape::Box { width, height } => {
                let on_meridian = Point { longitude: self.centre.longitude, ..point };
                on_meridian.distance(self.centre) <= height / 2.0
                    && point.distance(on_meridian) <= width / 2.0
            }
        };
        is_inside.then_some(distance)
    }

    /// Returns ranges of scores in ascending order. Together, they cover all points of the area.
    pub fn score_ranges(self) -> impl Iterator<Item = Range<f64>> {
        let Point { longitude, latitude } = self.centre;
        let (east, north) = self.half_extent();
        // Drops the lowest `shift` bits of each coordinate, so that the rectangles get larger. The
        // bounding box is then at most five rectangles wide and five high.
        let cells = LONGITUDE.cell(2.0 * east - LONGITUDE.limit);
        let cells = cells.max(LATITUDE.cell(2.0 * north - LATITUDE.limit));
        let shift = cells.max(2).ilog2() - 1;
        let rows =
            LATITUDE.cell(latitude - north) >> shift..=LATITUDE.cell(latitude + north) >> shift;
        let mut prefixes = BTreeSet::new();
        // An area that crosses the 180th meridian continues at the other end of the map.
        for centre in [longitude - 360.0, longitude, longitude + 360.0] {
            if centre.abs() - east > LONGITUDE.limit {
                continue;
            }
            let column = |degrees| LONGITUDE.cell(degrees) >> shift;
            for column in column(centre - east)..=column(centre + east) {
                prefixes.extend(rows.clone().map(|row| interleave(column, row)));
            }
        }
        let score = move |prefix: u64| (prefix << (2 * shift)) as f64;
        prefixes.into_iter().map(move |prefix| score(prefix)..score(prefix + 1))
    }

    /// Half the width and half the height of the bounding box, in degrees.
    fn half_extent(self) -> (f64, f64) {
        let (east, north) = match self.shape {
            Shape::Circle { radius } => (radius, radius),
            Shape::Box { width, height } => (width / 2.0, height / 2.0),
        };
        let north = (north / EARTH_RADIUS).to_degrees() + MARGIN;
        // Degrees of longitude get shorter towards the poles, so the width is computed at the
        // latitude closest to a pole.
        let polar = (self.centre.latitude.abs() + north).min(LATITUDE.limit);
        let sine = (east / EARTH_RADIUS / 2.0).min(FRAC_PI_2).sin() / polar.to_radians().cos();
        (2.0 * sine.min(1.0).asin().to_degrees() + MARGIN, north)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Generates coordinates from `-limit` to `limit`. The two limits themselves are generated
    /// often.
    fn degrees(limit: f64) -> impl Strategy<Value = f64> {
        (-1.1..1.1_f64).prop_map(move |share| share.clamp(-1.0, 1.0) * limit)
    }

    proptest! {
        /// The point lies on the edge of the area, which is the hardest case.
        #[test]
        fn score_ranges_contain_each_point_of_the_area(
            (longitude, latitude) in (degrees(LONGITUDE.limit), degrees(LATITUDE.limit)),
            (east, north, scale) in (-1.0..1.0_f64, -1.0..1.0_f64, -20..9_i32),
        ) {
            let centre = Point { longitude, latitude };
            let step = 2_f64.powi(scale);
            let longitude = (longitude + east * step + 180.0).rem_euclid(360.0) - 180.0;
            let score = Point { longitude, latitude: latitude + north * step }.score();
            let point = Point::from_score(score);
            let on_meridian = Point { longitude: centre.longitude, ..point };
            let (width, height) = (2.0 * point.distance(on_meridian), 2.0 * on_meridian.distance(centre));
            for shape in [Shape::Circle { radius: centre.distance(point) }, Shape::Box { width, height }] {
                let area = Area { centre, shape };
                prop_assert!(area.distance(point).is_some());
                prop_assert_eq!(area.score_ranges().filter(|range| range.contains(&score)).count(), 1);
                prop_assert!(area.score_ranges().count() <= 40);
            }
        }
    }
}
