//! `math.max` and `math.min`. Lua's own convert thousands of long strings to numbers in one call,
//! which nothing can interrupt.

use super::{add, parameters::Parameters};
use mlua::{Lua, Table};

pub(super) fn create(lua: &Lua) -> mlua::Result<Table> {
    let library = lua.create_table()?;
    add(lua, &library, "max", |parameters| extreme(parameters, f64::gt))?;
    add(lua, &library, "min", |parameters| extreme(parameters, f64::lt))?;
    Ok(library)
}

fn extreme(parameters: &Parameters<'_>, beats: fn(&f64, &f64) -> bool) -> mlua::Result<f64> {
    (2..=parameters.values.len()).try_fold(parameters.number(1)?, |best, number| {
        let next = parameters.number(number)?;
        Ok(if beats(&next, &best) { next } else { best })
    })
}
