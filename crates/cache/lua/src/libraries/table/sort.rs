//! `table.sort`: the quicksort of Lua 5.1, step by step, so that equal elements end in the same
//! order as in Redis.

use crate::{
    error::{ScriptError, raise},
    libraries::parameters::{Parameters, is_true, type_name},
    sandbox::call,
};
use mlua::{Function, Table, Value};

struct Sort<'p> {
    parameters: &'p Parameters<'p>,
    list: &'p Table,
    order: Option<&'p Function>,
}

/// `table.sort(list [, is_less])`
pub(super) fn sort(parameters: &Parameters<'_>) -> mlua::Result<()> {
    let (list, len) = super::list(parameters)?;
    let order = parameters.get(2).map(|_| parameters.function(2)).transpose()?;
    Sort { parameters, list, order }.sort(1, len)
}

impl Sort<'_> {
    fn get(&self, number: i64) -> mlua::Result<Value> {
        self.list.raw_get(number)
    }

    fn swap(&self, one: i64, other: i64) -> mlua::Result<()> {
        let (first, second) = (self.get(one)?, self.get(other)?);
        self.list.raw_set(one, second)?;
        self.list.raw_set(other, first)
    }

    /// Swaps two elements if the one at `high` is less. Returns whether it was.
    fn order_pair(&self, low: i64, high: i64) -> mlua::Result<bool> {
        let is_less = self.is_less(&self.get(high)?, &self.get(low)?)?;
        if is_less {
            self.swap(low, high)?;
        }
        Ok(is_less)
    }

    /// Recurses only into the smaller part, so the depth is logarithmic.
    fn sort(&self, mut low: i64, mut high: i64) -> mlua::Result<()> {
        while low < high {
            self.order_pair(low, high)?;
            if high - low == 1 {
                break;
            }
            let middle = (low + high) / 2;
            if !self.order_pair(low, middle)? {
                self.order_pair(middle, high)?;
            }
            if high - low == 2 {
                break;
            }
            let pivot = self.partition(low, middle, high)?;
            if pivot - low < high - pivot {
                self.sort(low, pivot - 1)?;
                low = pivot + 1;
            } else {
                self.sort(pivot + 1, high)?;
                high = pivot - 1;
            }
        }
        Ok(())
    }

    /// Moves the element at `middle` to its final position, and returns that position.
    fn partition(&self, low: i64, middle: i64, high: i64) -> mlua::Result<i64> {
        let invalid = || raise(self.parameters.lua, "invalid order function for sorting");
        let pivot = self.get(middle)?;
        self.swap(middle, high - 1)?;
        let (mut up, mut down) = (low, high - 1);
        loop {
            up += 1;
            while self.is_less(&self.get(up)?, &pivot)? {
                if up > high {
                    return invalid();
                }
                up += 1;
            }
            down -= 1;
            while self.is_less(&pivot, &self.get(down)?)? {
                if down < low {
                    return invalid();
                }
                down -= 1;
            }
            if down < up {
                self.swap(high - 1, up)?;
                return Ok(up);
            }
            self.swap(up, down)?;
        }
    }

    fn is_less(&self, one: &Value, other: &Value) -> mlua::Result<bool> {
        let by = |order| call(self.parameters.lua, order, (one, other)).map(|it| is_true(&it));
        if let Some(order) = self.order {
            return by(order);
        }
        if let (Some(one), Some(other)) = (number(one), number(other)) {
            self.parameters.spend(1)?;
            return Ok(one < other);
        }
        if let (Value::String(one), Value::String(other)) = (one, other) {
            let (one, other) = (one.as_bytes(), other.as_bytes());
            self.parameters.spend_bytes(one.len().min(other.len()))?;
            return Ok(*one < *other);
        }
        if let Some(order) = metamethod(one)?
            && metamethod(other)?.as_ref() == Some(&order)
        {
            return by(&order);
        }
        let message = match (type_name(one), type_name(other)) {
            (one, other) if one == other => format!("attempt to compare two {one} values"),
            (one, other) => format!("attempt to compare {one} with {other}"),
        };
        Err(ScriptError::Text(message).into())
    }
}

fn number(value: &Value) -> Option<f64> {
    value.as_number().or(value.as_integer().map(|number| number as f64))
}

/// The function `__lt` of a table.
fn metamethod(value: &Value) -> mlua::Result<Option<Function>> {
    let Some(metatable) = value.as_table().and_then(Table::metatable) else { return Ok(None) };
    Ok(metatable.raw_get::<Value>("__lt")?.as_function().cloned())
}
