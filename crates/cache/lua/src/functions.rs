//! The functions of the table `redis`.

use crate::{
    arguments,
    budget::{Budget, Buffer},
    error::{self, Result, ScriptError, complete, error_table, raise},
    random::Random48,
    registration::{self, Registration},
    reply_to_lua::ReplyReader,
    sandbox::Failure,
    surface::{LogLevel, Output, ScriptId},
    vm::{Lua, Native, Results, Table, Value},
};
use keyspace::Protocol;
use std::cell::{Cell, RefCell};

/// Value of `redis.REPL_ALL`, the highest argument of `redis.set_repl`. It sends the script's
/// writes to both the append-only file and the replicas.
const REPLICATE_ALL: f64 = 3.0;

const FUNCTIONS: [(&str, Native); 12] = [
    ("call", |lua| call(lua, true)),
    ("pcall", |lua| call(lua, false)),
    ("acl_check_cmd", check_rights),
    ("log", log),
    ("setresp", choose_protocol),
    ("set_repl", check_replication),
    ("random", random),
    ("randomseed", seed),
    ("clock", |lua| Ok(lua.host().budget.age().as_secs_f64().into())),
    ("sha1hex", sha1hex),
    ("error_reply", |lua| single_text(lua, true).map(Results::from)),
    ("status_reply", |lua| single_text(lua, false).map(Results::from)),
];

/// State of the running script outside of Lua.
pub(crate) struct Host<'y> {
    pub budget: Budget<'y>,
    /// Protocol version of the replies that the script receives.
    pub protocol: Cell<Protocol>,
    pub random: Cell<Random48>,
    pub registration: RefCell<Registration>,
    pub failure: Cell<Option<Failure>>,
}

impl<'y> Host<'y> {
    pub fn new(budget: Budget<'y>) -> Self {
        Self {
            budget,
            protocol: Cell::default(),
            random: Cell::new(Random48::new(0)),
            registration: RefCell::default(),
            failure: Cell::default(),
        }
    }
}

/// Creates the functions that access the running script. `sandbox.lua` puts them into the tables
/// that scripts see. For `loading`, see [`Sandbox`](crate::sandbox::Sandbox).
pub(crate) fn create<'l>(lua: &mut Lua<'l>, loading: Table<'_>) -> Result<Table<'l>> {
    let table = lua.create_library(&FUNCTIONS, &[])?;
    let register = lua.create_function(registration::register_function, &[loading.into()])?;
    lua.set(table, "register_function", register)?;
    Ok(table)
}

/// `redis.call` and `redis.pcall`
fn call<'l>(lua: &mut Lua<'l>, raises: bool) -> Result<Results<'l>> {
    let Host { budget, protocol, .. } = lua.host();
    let reply = match arguments::command(lua)? {
        Err(error) => [b"-ERR ", error.as_bytes()].concat(),
        Ok(command) => budget.request(Output::Call { command, protocol: protocol.get() })?,
    };
    budget.raise_heap_limit(lua);
    budget.check_room(reply.len())?;
    if reply.starts_with(b"-") {
        let error = complete(&reply);
        if raises {
            return Err(ScriptError::Reply(error::text(&error)).into());
        }
        return error_table(lua, &error).map(Results::from);
    }
    ReplyReader::new(&reply).read(lua).map(Results::One)
}

/// `redis.acl_check_cmd`
fn check_rights<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let command = arguments::command(lua)?.map_err(reply_error)?;
    let reply = lua.host().budget.request(Output::CheckRights(command))?;
    if reply.starts_with(b"-") {
        return Err(reply_error("Invalid command passed to redis.acl_check_cmd()"));
    }
    Ok(reply.starts_with(b":1").into())
}

fn number_at(lua: &Lua<'_>, number: usize) -> Result<Option<f64>> {
    lua.to_number(lua.argument(number).unwrap_or_default())
}

/// `redis.log`
fn log<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    if lua.arguments_len() < 2 {
        return Err(reply_error("redis.log() requires two arguments or more."));
    }
    let level = match number_at(lua, 1)? {
        Some(0.0) => LogLevel::Debug,
        Some(1.0) => LogLevel::Verbose,
        Some(2.0) => LogLevel::Notice,
        Some(3.0) => LogLevel::Warning,
        Some(_) => return Err(reply_error("Invalid debug level.")),
        None => return Err(reply_error("First argument must be a number (log level).")),
    };
    let mut line = Buffer::new(lua);
    for value in lua.arguments().skip(1) {
        let Some(text) = lua.to_text(value)? else { continue };
        if line.len() > 0 {
            line.push(b" ")?;
        }
        line.push_lossy(&text)?;
    }
    let line = String::from_utf8_lossy(&line.into_bytes()).into_owned();
    let budget = &lua.host().budget;
    budget.keep(line.len());
    budget.request(Output::Log(level, line))?;
    Ok(Results::NONE)
}

/// `redis.setresp`
fn choose_protocol<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    if lua.arguments_len() != 1 {
        return Err(reply_error("redis.setresp() requires one argument."));
    }
    lua.host().protocol.set(match number_at(lua, 1)? {
        Some(2.0) => Protocol::V2,
        Some(3.0) => Protocol::V3,
        _ => return Err(reply_error("RESP version must be 2 or 3.")),
    });
    Ok(Results::NONE)
}

/// `redis.set_repl` only checks its argument. Every write is logged, because a later command could
/// not be replayed without it.
fn check_replication<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    if lua.arguments_len() != 1 {
        return Err(reply_error("redis.set_repl() requires two arguments."));
    }
    if !(0.0..=REPLICATE_ALL).contains(&number_at(lua, 1)?.unwrap_or(0.0).trunc()) {
        return Err(reply_error(
            "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.",
        ));
    }
    Ok(Results::NONE)
}

/// `math.random`
fn random<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let mut random = lua.host().random.get();
    let part = random.next();
    lua.host().random.set(random);
    let bound = |number| match number_at(lua, number)? {
        Some(bound) => Ok(bound.trunc()),
        None => raise("bad argument #1 to 'random' (number expected)"),
    };
    let (low, high) = match lua.arguments_len() {
        0 => return Ok(part.into()),
        1 => (1.0, bound(1)?),
        2 => (bound(1)?, bound(2)?),
        _ => return raise("wrong number of arguments"),
    };
    if low > high {
        let number = lua.arguments_len();
        return raise(format!("bad argument #{number} to 'random' (interval is empty)"));
    }
    Ok(((part * (high - low + 1.0)).floor() + low).into())
}

/// `math.randomseed`
fn seed<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let Some(seed) = number_at(lua, 1)? else {
        return raise("bad argument #1 to 'randomseed' (number expected)");
    };
    lua.host().random.set(Random48::new(seed as i64 as u32));
    Ok(Results::NONE)
}

pub(crate) fn reply_error(text: &str) -> Box<ScriptError> {
    ScriptError::Reply(format!("ERR {text}")).into()
}

/// `redis.error_reply` and `redis.status_reply`
fn single_text<'l>(lua: &Lua<'l>, is_error: bool) -> Result<Table<'l>> {
    let (Some(Value::String(text)), 1) = (lua.argument(1), lua.arguments_len()) else {
        return error_table(lua, b"ERR wrong number or type of arguments");
    };
    if !is_error {
        return lua.create_single("ok", text);
    }
    lua.spend_bytes(text.len())?;
    let text = text.strip_prefix(b"-").unwrap_or(&text);
    error_table(lua, &complete(&[b"-", text].concat()))
}

fn sha1hex<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (Some(value), 1) = (lua.argument(1), lua.arguments_len()) else {
        return Err(reply_error("wrong number of arguments"));
    };
    let id = ScriptId::of(lua.to_text(value)?.as_deref().unwrap_or_default());
    lua.check()?;
    lua.create_string(id.as_bytes()).map(Results::from)
}
