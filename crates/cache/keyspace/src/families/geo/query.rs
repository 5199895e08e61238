//! Arguments of the search commands.

use super::{area::Shape, parse_unit, point::Point};
use crate::{
    call::{Call, parse_float},
    error::CommandError,
};

#[derive(Clone, Copy)]
pub(super) enum Centre<'a> {
    Point(Point),
    Member(&'a [u8]),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    NearestFirst,
    FarthestFirst,
}

#[derive(Default)]
pub(super) struct Query<'a> {
    pub centre: Option<Centre<'a>>,
    pub shape: Option<Shape>,
    /// Metres per distance unit of the query, such as 1000 for `KM`.
    pub unit: f64,
    pub order: Option<Order>,
    pub count: Option<usize>,
    /// `ANY`: the search ends when it has found `count` members, even if others are nearer.
    pub accepts_any: bool,
    pub with_distance: bool,
    pub with_hash: bool,
    pub with_point: bool,
    /// If set, the result is stored in this key instead of being sent to the client.
    pub destination: Option<&'a [u8]>,
    /// `STOREDIST`: the scores in the destination are distances instead of geohashes.
    pub stores_distance: bool,
}

impl<'a> Query<'a> {
    /// Reads a radius and its unit.
    pub fn parse_circle(&mut self, call: &Call<'_, 'a>, number: usize) -> Result<(), CommandError> {
        let radius = parse_length(call, number, "ERR need numeric radius")?;
        if radius < 0.0 {
            return Err("ERR radius cannot be negative".into());
        }
        self.unit = parse_unit(call, number + 1)?;
        self.shape = Some(Shape::Circle { radius: radius * self.unit });
        Ok(())
    }

    /// Reads a width, a height and their unit.
    fn parse_box(&mut self, call: &Call<'_, 'a>, number: usize) -> Result<(), CommandError> {
        let width = parse_length(call, number, "ERR need numeric width")?;
        let height = parse_length(call, number + 1, "ERR need numeric height")?;
        if width < 0.0 || height < 0.0 {
            return Err("ERR height or width cannot be negative".into());
        }
        self.unit = parse_unit(call, number + 2)?;
        self.shape = Some(Shape::Box { width: width * self.unit, height: height * self.unit });
        Ok(())
    }

    /// Parses the options, starting at argument position `number`.
    pub fn parse_options(
        &mut self,
        call: &Call<'_, 'a>,
        mut number: usize,
    ) -> Result<(), CommandError> {
        while number < call.args.len() {
            number += 1 + self.parse_option(call, number)?;
        }
        self.check(call)
    }

    /// Parses one option. Returns how many arguments it takes after its name, such as 1 for
    /// `COUNT 5`.
    fn parse_option(&mut self, call: &Call<'_, 'a>, number: usize) -> Result<usize, CommandError> {
        let is = |word, values| call.is_word(number, word) && number + values < call.args.len();
        let is_geosearch = call.name.starts_with("geosearch");
        // A second `STORE` or `STOREDIST` is refused, because the permission check could miss its
        // key.
        let may_store =
            matches!(call.name, "georadius" | "georadiusbymember") && self.destination.is_none();
        match () {
            () if is("withdist", 0) => self.with_distance = true,
            () if is("withhash", 0) => self.with_hash = true,
            () if is("withcoord", 0) => self.with_point = true,
            () if is("any", 0) => self.accepts_any = true,
            () if is("asc", 0) => self.order = Some(Order::NearestFirst),
            () if is("desc", 0) => self.order = Some(Order::FarthestFirst),
            () if is("storedist", 0) && call.name == "geosearchstore" => {
                self.stores_distance = true
            }
            () if is("count", 1) => {
                let count = usize::try_from(call.integer(number + 1)?).ok();
                self.count = Some(count.filter(|count| *count > 0).ok_or("ERR COUNT must be > 0")?);
                return Ok(1);
            }
            () if may_store && (is("store", 1) || is("storedist", 1)) => {
                self.destination = Some(call.arg(number + 1)?);
                self.stores_distance = is("storedist", 1);
                return Ok(1);
            }
            () if is_geosearch => return self.parse_area_option(call, number),
            () => return Err(CommandError::Syntax),
        }
        Ok(0)
    }

    /// Parses a `GEOSEARCH` option that sets the centre or the shape. Returns how many arguments it
    /// takes after its name.
    fn parse_area_option(
        &mut self,
        call: &Call<'_, 'a>,
        number: usize,
    ) -> Result<usize, CommandError> {
        let is = |word, values| call.is_word(number, word) && number + values < call.args.len();
        match (self.centre, self.shape) {
            (None | Some(Centre::Member(_)), _) if is("frommember", 1) => {
                self.centre = Some(Centre::Member(call.arg(number + 1)?));
                Ok(1)
            }
            (None | Some(Centre::Point(_)), _) if is("fromlonlat", 2) => {
                self.centre = Some(Centre::Point(Point::parse(call, number + 1)?));
                Ok(2)
            }
            (_, None | Some(Shape::Circle { .. })) if is("byradius", 2) => {
                self.parse_circle(call, number + 1).map(|()| 2)
            }
            (_, None | Some(Shape::Box { .. })) if is("bybox", 3) => {
                self.parse_box(call, number + 1).map(|()| 3)
            }
            _ => Err(CommandError::Syntax),
        }
    }

    fn check(&self, call: &Call<'_, 'a>) -> Result<(), CommandError> {
        let name = String::from_utf8_lossy(call.arg(0)?);
        let problem = if self.destination.is_some() && self.details() > 0 {
            let is_option = call.name != "geosearchstore";
            let what = if is_option { "STORE option in GEORADIUS" } else { "GEOSEARCHSTORE" };
            format!("{what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options")
        } else if self.centre.is_none() {
            format!("exactly one of FROMMEMBER or FROMLONLAT can be specified for {name}")
        } else if self.shape.is_none() {
            format!("exactly one of BYRADIUS and BYBOX can be specified for {name}")
        } else if self.accepts_any && self.count.is_none() {
            "the ANY argument requires COUNT argument".to_owned()
        } else {
            return Ok(());
        };
        Err(CommandError::Other(format!("ERR {problem}").into()))
    }

    /// Number of extra values per member in the reply: one each for `WITHDIST`, `WITHHASH` and
    /// `WITHCOORD`.
    pub fn details(&self) -> usize {
        [self.with_distance, self.with_hash, self.with_point].into_iter().map(usize::from).sum()
    }
}

fn parse_length(
    call: &Call<'_, '_>,
    number: usize,
    error: &'static str,
) -> Result<f64, CommandError> {
    parse_float(call.arg(number)?).ok_or(error.into())
}
