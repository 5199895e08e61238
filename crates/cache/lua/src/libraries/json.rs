//! `cjson`: JSON.

mod encode;
mod parse;

use crate::{
    error::{self, Result, refuse},
    vm::{Lua, Native, Results, Table, Value},
};

const INT_MAX: f64 = i32::MAX as f64;
/// Number of fields in [`Settings`].
const SETTINGS_LEN: usize = 9;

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

impl Settings {
    fn to_numbers(self) -> [f64; SETTINGS_LEN] {
        [
            self.converts_sparse_arrays.into(),
            self.sparse_ratio,
            self.sparse_safe,
            self.encode_depth,
            self.decode_depth,
            (self.invalid_numbers as u8).into(),
            self.reads_invalid_numbers.into(),
            self.precision,
            self.keeps_buffer.into(),
        ]
    }

    fn from_numbers(numbers: [f64; SETTINGS_LEN]) -> Self {
        use InvalidNumbers::{Null, Refused, Written};
        Self {
            converts_sparse_arrays: numbers[0] != 0.0,
            sparse_ratio: numbers[1],
            sparse_safe: numbers[2],
            encode_depth: numbers[3],
            decode_depth: numbers[4],
            invalid_numbers: [Refused, Written, Null][numbers[5] as usize],
            reads_invalid_numbers: numbers[6] != 0.0,
            precision: numbers[7],
            keeps_buffer: numbers[8] != 0.0,
        }
    }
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

/// Settings that the functions of one `cjson` table share as their upvalue. They are a list of
/// numbers, whose first is nil for the defaults.
#[derive(Clone, Copy)]
pub(crate) struct SharedSettings<'l>(Table<'l>);

impl<'l> SharedSettings<'l> {
    pub fn new(lua: &Lua<'l>) -> Result<Self> {
        lua.create_table(SETTINGS_LEN, 0).map(Self)
    }

    fn of_function(lua: &Lua<'l>) -> Result<Self> {
        Ok(Self(lua.upvalue(0)?.as_table().expect("`create` has passed the settings")))
    }

    pub fn reset(self, lua: &Lua<'_>) -> Result<()> {
        if lua.get(self.0, 1)?.is_nil() { Ok(()) } else { lua.set(self.0, 1, Value::Nil) }
    }

    fn read(self, lua: &Lua<'_>) -> Result<Settings> {
        let mut numbers = [0.0; SETTINGS_LEN];
        for (offset, number) in numbers.iter_mut().enumerate() {
            let Value::Number(stored) = lua.get(self.0, offset + 1)? else {
                return Ok(Settings::default());
            };
            *number = stored;
        }
        Ok(Settings::from_numbers(numbers))
    }

    fn write(self, lua: &Lua<'_>, settings: Settings) -> Result<()> {
        let mut numbers = settings.to_numbers().into_iter().enumerate();
        numbers.try_for_each(|(offset, number)| lua.set(self.0, offset + 1, number))
    }
}

const FUNCTIONS: [(&str, Native); 10] = [
    ("encode_sparse_array", |lua| {
        configure(lua, |settings| {
            Ok(Results::List(vec![
                switch(lua, &mut settings.converts_sparse_arrays)?.into(),
                limit(lua, 2, &mut settings.sparse_ratio, 0.0, INT_MAX)?.into(),
                limit(lua, 3, &mut settings.sparse_safe, 0.0, INT_MAX)?.into(),
            ]))
        })
    }),
    ("encode_max_depth", |lua| {
        configure(lua, |it| limit(lua, 1, &mut it.encode_depth, 1.0, INT_MAX))
    }),
    ("decode_max_depth", |lua| {
        configure(lua, |it| limit(lua, 1, &mut it.decode_depth, 1.0, INT_MAX))
    }),
    ("encode_number_precision", |lua| {
        configure(lua, |it| limit(lua, 1, &mut it.precision, 1.0, 14.0))
    }),
    ("encode_keep_buffer", |lua| configure(lua, |it| switch(lua, &mut it.keeps_buffer))),
    ("decode_invalid_numbers", |lua| {
        configure(lua, |it| switch(lua, &mut it.reads_invalid_numbers))
    }),
    ("encode_invalid_numbers", |lua| configure(lua, |it| choose(lua, &mut it.invalid_numbers))),
    ("encode", encode::encode),
    ("decode", parse::parse),
    ("new", |lua| {
        let settings = SharedSettings::new(lua)?;
        create(lua, settings).map(Results::from)
    }),
];

fn settings_for_one_argument(lua: &Lua<'_>) -> Result<Settings> {
    if lua.arguments_len() != 1 {
        return refuse(1, "expected 1 argument");
    }
    SharedSettings::of_function(lua)?.read(lua)
}

/// `change` changes a setting if the call has an argument, and returns the current value.
fn configure<'l, R: Into<Results<'l>>>(
    lua: &Lua<'l>,
    change: impl FnOnce(&mut Settings) -> Result<R>,
) -> Result<Results<'l>> {
    let shared = SharedSettings::of_function(lua)?;
    let mut settings = shared.read(lua)?;
    let results = change(&mut settings)?;
    shared.write(lua, settings)?;
    Ok(results.into())
}

/// Like [`switch`], with the third value `"null"`.
fn choose<'l>(lua: &Lua<'l>, setting: &mut InvalidNumbers) -> Result<Value<'l>> {
    match lua.optional(1) {
        None => {}
        Some(Value::String(word)) if *word == *b"null" => *setting = InvalidNumbers::Null,
        Some(_) if switch(lua, &mut false)? => *setting = InvalidNumbers::Written,
        Some(_) => *setting = InvalidNumbers::Refused,
    }
    match *setting {
        InvalidNumbers::Null => lua.create("null".into()),
        other => Ok(Value::Boolean(other == InvalidNumbers::Written)),
    }
}

/// Updates `setting` from the first argument, if there is one: `true`, `false`, `"on"` or `"off"`.
/// Returns the resulting value.
fn switch(lua: &Lua<'_>, setting: &mut bool) -> Result<bool> {
    match lua.optional(1) {
        None => {}
        Some(Value::Boolean(value)) => *setting = value,
        Some(_) => match lua.text(1)? {
            b"on" => *setting = true,
            b"off" => *setting = false,
            word => {
                let word = error::text(word);
                return refuse(1, &format!("invalid option '{word}'"));
            }
        },
    }
    Ok(*setting)
}

fn limit(lua: &Lua<'_>, number: usize, setting: &mut f64, min: f64, max: f64) -> Result<f64> {
    if lua.optional(number).is_some() {
        let value = lua.number(number)?.trunc();
        if !(min..=max).contains(&value) {
            let reason = format!("expected integer between {min} and {max}");
            return refuse(number, &reason);
        }
        *setting = value;
    }
    Ok(*setting)
}

pub(super) fn create<'l>(lua: &mut Lua<'l>, settings: SharedSettings<'_>) -> Result<Table<'l>> {
    let table = lua.create_library(&FUNCTIONS, &[settings.0.into()])?;
    lua.set(table, "null", Value::Null)?;
    lua.set(table, "_NAME", "cjson")?;
    lua.set(table, "_VERSION", "2.1.0")?;
    Ok(table)
}
