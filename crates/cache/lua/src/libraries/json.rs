//! `cjson`: JSON.

mod encode;
mod parse;

use super::parameters::Parameters;
use crate::error;
use mlua::{IntoLua, Lua, MultiValue, Table, Value};
use std::{cell::Cell, rc::Rc};

/// Treatment of numbers that JSON cannot represent: infinities and NaN.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum InvalidNumbers {
    Refused,
    Written,
    Null,
}

/// Settings of `cjson`. A script can change them; each run begins with the defaults.
#[derive(Clone, Copy, Debug)]
struct Settings {
    /// Whether sparse arrays are written as objects. If false, they cause an error.
    converts_sparse_arrays: bool,
    /// An array is sparse if its highest index exceeds its number of elements times this ratio.
    sparse_ratio: f64,
    /// An array whose highest index is at most this value never counts as sparse.
    sparse_safe: f64,
    encode_depth: f64,
    decode_depth: f64,
    invalid_numbers: InvalidNumbers,
    reads_invalid_numbers: bool,
    /// Significant digits of written numbers.
    precision: f64,
    /// Value of `encode_keep_buffer`. It has no effect, because this encoder never reuses a buffer.
    keeps_buffer: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            converts_sparse_arrays: false,
            sparse_ratio: 2.0,
            sparse_safe: 10.0,
            encode_depth: 1000.0,
            decode_depth: 1000.0,
            invalid_numbers: InvalidNumbers::Refused,
            reads_invalid_numbers: true,
            precision: 14.0,
            keeps_buffer: true,
        }
    }
}

/// Settings that the functions of one `cjson` table share.
#[derive(Clone, Default)]
pub(crate) struct SharedSettings(Rc<Cell<Settings>>);

impl SharedSettings {
    pub fn reset(&self) {
        self.0.take();
    }
}

/// Changes a setting if the call has an argument, and returns the current value.
type Configure = fn(&mut Settings, &Parameters<'_>) -> mlua::Result<MultiValue>;

const SETTINGS: [(&str, Configure); 7] = [
    ("encode_sparse_array", |settings, parameters| {
        let converts = switch(parameters, &mut settings.converts_sparse_arrays)?;
        let ratio = limit(parameters, 2, &mut settings.sparse_ratio, 0.0, i32::MAX.into())?;
        let safe = limit(parameters, 3, &mut settings.sparse_safe, 0.0, i32::MAX.into())?;
        Ok([converts, ratio, safe].into_iter().collect())
    }),
    ("encode_max_depth", |settings, parameters| {
        single(limit(parameters, 1, &mut settings.encode_depth, 1.0, i32::MAX.into()))
    }),
    ("decode_max_depth", |settings, parameters| {
        single(limit(parameters, 1, &mut settings.decode_depth, 1.0, i32::MAX.into()))
    }),
    ("encode_number_precision", |settings, parameters| {
        single(limit(parameters, 1, &mut settings.precision, 1.0, 14.0))
    }),
    ("encode_keep_buffer", |settings, parameters| {
        single(switch(parameters, &mut settings.keeps_buffer))
    }),
    ("decode_invalid_numbers", |settings, parameters| {
        single(switch(parameters, &mut settings.reads_invalid_numbers))
    }),
    ("encode_invalid_numbers", |settings, parameters| {
        let is_null = matches!(parameters.get(1), Some(Value::String(word)) if *word == "null");
        if is_null {
            settings.invalid_numbers = InvalidNumbers::Null;
        } else if parameters.get(1).is_some() {
            let mut are_written = false;
            switch(parameters, &mut are_written)?;
            settings.invalid_numbers =
                if are_written { InvalidNumbers::Written } else { InvalidNumbers::Refused };
        }
        single(match settings.invalid_numbers {
            InvalidNumbers::Null => "null".into_lua(parameters.lua),
            other => Ok(Value::Boolean(other == InvalidNumbers::Written)),
        })
    }),
];

fn single(value: mlua::Result<Value>) -> mlua::Result<MultiValue> {
    value.map(|value| [value].into_iter().collect())
}

/// Updates `setting` from the first argument, if there is one: `true`, `false`, `"on"` or `"off"`.
/// Returns the resulting value.
fn switch(parameters: &Parameters<'_>, setting: &mut bool) -> mlua::Result<Value> {
    match parameters.get(1) {
        None => {}
        Some(Value::Boolean(value)) => *setting = *value,
        Some(_) => match &*parameters.text(1)? {
            b"on" => *setting = true,
            b"off" => *setting = false,
            word => {
                let word = error::text(word);
                return parameters.refuse(1, &format!("invalid option '{word}'"));
            }
        },
    }
    Ok(Value::Boolean(*setting))
}

fn limit(
    parameters: &Parameters<'_>,
    number: usize,
    setting: &mut f64,
    min: f64,
    max: f64,
) -> mlua::Result<Value> {
    if parameters.get(number).is_some() {
        let value = parameters.number(number)?.trunc();
        if !(min..=max).contains(&value) {
            let reason = format!("expected integer between {min} and {max}");
            return parameters.refuse(number, &reason);
        }
        *setting = value;
    }
    Ok(Value::Number(*setting))
}

pub(super) fn create(lua: &Lua, SharedSettings(settings): SharedSettings) -> mlua::Result<Table> {
    let table = lua.create_table()?;
    for (name, configure) in SETTINGS {
        let settings = settings.clone();
        let function = move |lua: &Lua, values: MultiValue| {
            let mut changed = settings.get();
            let result = configure(&mut changed, &Parameters::new(lua, values))?;
            settings.set(changed);
            Ok(result)
        };
        table.raw_set(name, lua.create_function(function)?)?;
    }
    let encoding = settings.clone();
    let encode = move |lua: &Lua, values: MultiValue| {
        let parameters = Parameters::new(lua, values);
        if parameters.values.len() != 1 {
            return parameters.refuse(1, "expected 1 argument");
        }
        encode::encode(lua, encoding.get(), &parameters.values[0])
    };
    let decode = move |lua: &Lua, values: MultiValue| {
        let parameters = Parameters::new(lua, values);
        if parameters.values.len() != 1 {
            return parameters.refuse(1, "expected 1 argument");
        }
        parse::parse(lua, settings.get(), &parameters.text(1)?)
    };
    table.raw_set("encode", lua.create_function(encode)?)?;
    table.raw_set("decode", lua.create_function(decode)?)?;
    table.raw_set("new", lua.create_function(|lua, ()| create(lua, SharedSettings::default()))?)?;
    table.raw_set("null", Value::NULL)?;
    table.raw_set("_NAME", "cjson")?;
    table.raw_set("_VERSION", "2.1.0")?;
    Ok(table)
}
