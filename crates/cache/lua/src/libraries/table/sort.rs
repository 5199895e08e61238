//! `table.sort`: the quicksort of Lua 5.1, step by step, so that equal elements end in the same
//! order as in Redis.

use crate::{
    error::{Result, ScriptError, raise},
    sandbox::call,
    vm::{Function, Lua, Results, Table, Value},
};

struct Sort<'l> {
    list: Table<'l>,
    order: Option<Function<'l>>,
}

/// `table.sort(list [, is_less])`
///
/// In the callback, `error` counts one more stack level than in Redis. With a level that points
/// behind the callback, the message has another line number, or none.
pub(super) fn sort<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (list, len) = super::list(lua)?;
    let order = lua.optional(2).map(|_| lua.function(2)).transpose()?;
    Sort { list, order }.sort(lua, 1, len)?;
    Ok(Results::NONE)
}

impl Sort<'_> {
    fn swap(&self, lua: &mut Lua<'_>, one: i64, other: i64) -> Result<()> {
        let lua = lua.scope();
        let (first, second) = (lua.get(self.list, one)?, lua.get(self.list, other)?);
        lua.set(self.list, one, second)?;
        lua.set(self.list, other, first)
    }

    /// Swaps two elements if the one at `high` is less. Returns whether it was.
    fn order_pair(&self, lua: &mut Lua<'_>, low: i64, high: i64) -> Result<bool> {
        let lua = &mut lua.scope();
        let is_less = self.is_less(lua, lua.get(self.list, high)?, lua.get(self.list, low)?)?;
        if is_less {
            self.swap(lua, low, high)?;
        }
        Ok(is_less)
    }

    /// Recurses only into the smaller part, so the depth is logarithmic.
    fn sort(&self, lua: &mut Lua<'_>, mut low: i64, mut high: i64) -> Result<()> {
        while low < high {
            self.order_pair(lua, low, high)?;
            if high - low == 1 {
                break;
            }
            let middle = (low + high) / 2;
            if !self.order_pair(lua, low, middle)? {
                self.order_pair(lua, middle, high)?;
            }
            if high - low == 2 {
                break;
            }
            let pivot = self.partition(&mut lua.scope(), low, middle, high)?;
            if pivot - low < high - pivot {
                self.sort(lua, low, pivot - 1)?;
                low = pivot + 1;
            } else {
                self.sort(lua, pivot + 1, high)?;
                high = pivot - 1;
            }
        }
        Ok(())
    }

    /// Moves the element at `middle` to its final position, and returns that position.
    fn partition(&self, lua: &mut Lua<'_>, low: i64, middle: i64, high: i64) -> Result<i64> {
        let invalid = || raise("invalid order function for sorting");
        let pivot = lua.get(self.list, middle)?;
        let is_before = |lua: Lua<'_>, at| self.is_less(&lua, lua.get(self.list, at)?, pivot);
        let is_behind = |lua: Lua<'_>, at| self.is_less(&lua, pivot, lua.get(self.list, at)?);
        self.swap(lua, middle, high - 1)?;
        let (mut up, mut down) = (low, high - 1);
        loop {
            up += 1;
            while is_before(lua.scope(), up)? {
                if up > high {
                    return invalid();
                }
                up += 1;
            }
            down -= 1;
            while is_behind(lua.scope(), down)? {
                if down < low {
                    return invalid();
                }
                down -= 1;
            }
            if down < up {
                self.swap(lua, high - 1, up)?;
                return Ok(up);
            }
            self.swap(lua, up, down)?;
        }
    }

    fn is_less(&self, lua: &Lua<'_>, one: Value<'_>, other: Value<'_>) -> Result<bool> {
        if let Some(order) = self.order {
            return call(lua, order, &[one, other]).map(Value::is_true);
        }
        if let (Value::Number(one), Value::Number(other)) = (one, other) {
            lua.spend(1)?;
            return Ok(one < other);
        }
        if let (Value::String(one), Value::String(other)) = (one, other) {
            lua.spend_bytes(one.len().min(other.len()))?;
            return Ok(*one < *other);
        }
        if let Value::Function(order) = metamethod(lua, one)?
            && lua.address(metamethod(lua, other)?) == lua.address(order.into())
        {
            return call(lua, order, &[one, other]).map(Value::is_true);
        }
        let message = match (one.type_name(), other.type_name()) {
            (one, other) if one == other => format!("attempt to compare two {one} values"),
            (one, other) => format!("attempt to compare {one} with {other}"),
        };
        Err(ScriptError::Text(message).into())
    }
}

/// The `__lt` of a table, or nil.
fn metamethod<'l>(lua: &Lua<'l>, value: Value<'_>) -> Result<Value<'l>> {
    let Value::Table(table) = value else { return Ok(Value::Nil) };
    lua.metatable(table)?.map_or(Ok(Value::Nil), |metatable| lua.field(metatable, "__lt"))
}
