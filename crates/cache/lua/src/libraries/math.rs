//! `math.max` and `math.min`. Lua's own convert thousands of long strings to numbers in one call,
//! which nothing can interrupt.

use crate::{
    error::Result,
    vm::{Lua, Native, Results},
};

pub(super) const FUNCTIONS: [(&str, Native); 2] =
    [("max", |lua| extreme(lua, f64::gt)), ("min", |lua| extreme(lua, f64::lt))];

fn extreme<'l>(lua: &Lua<'l>, beats: impl Fn(&f64, &f64) -> bool) -> Result<Results<'l>> {
    let mut best = lua.number(1)?;
    for number in 2..=lua.arguments_len() {
        let next = lua.number(number)?;
        if beats(&next, &best) {
            best = next;
        }
    }
    Ok(best.into())
}
