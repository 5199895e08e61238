//! Basic functions: `collectgarbage`, `load`, `loadstring` and `unpack`.

use super::{RESULTS_MAX, parameters::c_string};
use crate::{
    budget::Buffer,
    error::{self, Result, raise, refuse},
    sandbox::{call, catch},
    vm::{BINARY_MARK, Function, Lua, Native, Results, Value},
};

/// Maximum length of code, whatever memory a script has. A gigabyte of it overflows a counter of
/// the lexer (CVE-2025-46819).
const CODE_BYTES_MAX: usize = 64 << 20;

pub(super) const FUNCTIONS: [(&str, Native); 4] = [
    ("collectgarbage", collect_garbage),
    ("load", load),
    ("loadstring", load_string),
    ("unpack", unpack),
];

/// A function, or the error of the parser.
type Compiled<'l> = std::result::Result<Function<'l>, Value<'l>>;

/// `collectgarbage([option])`. Options that would change the collector for later scripts have no
/// effect.
fn collect_garbage<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    match c_string(lua.text_or(1, b"collect")?) {
        b"collect" => lua.collect_garbage()?,
        b"count" => return Ok((lua.used_memory() as f64 / 1024.0).into()),
        b"step" => return lua.step_collector().map(Results::from),
        b"stop" | b"restart" | b"setpause" | b"setstepmul" => {}
        other => return refuse(1, &format!("invalid option '{}'", error::text(other))),
    }
    lua.check()?;
    Ok(0.into())
}

/// `loadstring(code [, name])`
fn load_string<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let code = lua.text(1)?;
    compile(lua, code, lua.text_or(2, code)?).map(loaded)
}

/// `load(reader [, name])`. It calls the reader before the parser starts, so that no script runs
/// within the parser.
fn load<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (reader, name) = (lua.function(1)?, lua.text_or(2, b"=(load)")?);
    let mut code = Buffer::new(lua);
    match read_code(lua, reader, &mut code) {
        Ok(true) => compile(lua, &code.into_bytes(), name).map(loaded),
        Ok(false) => Ok(loaded(Err(lua.create("reader function must return a string".into())?))),
        Err(error) => Ok(loaded(Err(catch(lua, error)?))),
    }
}

/// Appends what the reader returns. Returns whether all of it was text.
fn read_code(lua: &mut Lua<'_>, reader: Function<'_>, code: &mut Buffer<'_>) -> Result<bool> {
    loop {
        let lua = &lua.scope();
        let part = call(lua, reader, &[])?;
        match lua.to_text(part)? {
            Some(text) if !text.is_empty() => code.push(&text)?,
            text => return Ok(text.is_some() || part.is_nil()),
        }
    }
}

fn loaded(result: Compiled<'_>) -> Results<'_> {
    result.map_or_else(|reason| Results::List(vec![Value::Nil, reason]), Results::from)
}

/// Compiles the text of a function.
///
/// # Errors
/// If the script must end.
pub(crate) fn compile<'l>(lua: &Lua<'l>, code: &[u8], name: &[u8]) -> Result<Compiled<'l>> {
    let invalid = |reason: &str| Ok(Err(lua.create_string(reason.as_bytes())?.into()));
    if code.first() == Some(&BINARY_MARK) {
        return invalid("binary code cannot be loaded");
    }
    if code.len() > CODE_BYTES_MAX {
        return invalid(&format!("the code is longer than {} MiB", CODE_BYTES_MAX >> 20));
    }
    match lua.load(code, lua.create_string(c_string(name))?) {
        Ok(function) => Ok(Ok(function)),
        Err(error) => catch(lua, error).map(Err),
    }
}

/// `unpack(list [, first [, last]])`
fn unpack<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let list = lua.table(1)?;
    let (first, last) = (lua.int_or(2, 1)?, lua.int_or(3, lua.len(list) as i64)?);
    let len = (last - first + 1).max(0) as usize;
    // In C, arguments and results share the limit of the stack.
    if lua.arguments_len() + len > RESULTS_MAX {
        return raise("too many results to unpack");
    }
    lua.spend(len)?;
    (first..=last).map(|number| lua.get(list, number)).collect::<Result<_>>().map(Results::List)
}
