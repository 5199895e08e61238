//! The functions of the table `redis`.

use crate::{
    arguments,
    budget::{Budget, Buffer},
    error::{self, ScriptError, complete, error_table, raise},
    random::Random48,
    registration,
    reply_to_lua::ReplyReader,
    surface::{Input, LogLevel, Output, ScriptId},
};
use corosensei::Yielder;
use keyspace::Protocol;
use mlua::{Function, Lua, MultiValue, Scope, Table, Value};
use std::{cell::Cell, rc::Rc};

/// Value of `redis.REPL_ALL`, the highest argument of `redis.set_repl`. It sends the script's
/// writes to both the append-only file and the replicas.
const REPLICATE_ALL: f64 = 3.0;

/// State of the running script that the functions of the table `redis` use.
pub(crate) struct Host<'y> {
    pub yielder: &'y Yielder<Option<Input>, Output>,
    /// Protocol version of the replies that the script receives.
    pub protocol: Cell<Protocol>,
    pub budget: Rc<Budget>,
    pub random: Cell<Random48>,
}

impl Host<'_> {
    /// Suspends the script, and passes `output` to the caller. Returns the reply with which the
    /// caller resumes the script.
    fn request(&self, output: Output) -> mlua::Result<Vec<u8>> {
        self.budget.check_abort()?;
        let error = match self.yielder.suspend(output) {
            Some(Input::Reply(reply)) => return Ok(reply),
            Some(Input::Continue) => return Ok(Vec::new()),
            Some(Input::TimeOut(limit)) => format!(
                "ERR Script stopped at the time limit of {limit:?} (cache.script_time_limit). Its earlier writes stay."
            ),
            _ => "ERR Script killed by user with SCRIPT KILL...".to_owned(),
        };
        self.budget.abort(error.clone());
        Err(ScriptError::Aborted(error).into())
    }

    /// Suspends the script, so that the store can serve other clients.
    fn pause(&self) -> mlua::Result<()> {
        self.request(Output::Pause).map(drop)
    }

    /// `redis.call` and `redis.pcall`
    fn call(&self, lua: &Lua, values: &MultiValue, raises: bool) -> mlua::Result<Value> {
        let reply = match arguments::command(lua, &self.budget, values)? {
            Err(error) => [b"-ERR ", error.as_bytes()].concat(),
            Ok(command) => self.request(Output::Call { command, protocol: self.protocol.get() })?,
        };
        self.budget.raise_heap_limit(lua)?;
        self.budget.check_room(reply.len())?;
        if reply.starts_with(b"-") {
            let error = complete(&reply);
            if raises {
                return Err(ScriptError::Reply(error::text(&error)).into());
            }
            return error_table(lua, &error).map(Value::Table);
        }
        ReplyReader::new(lua, &reply).read()
    }

    /// `redis.acl_check_cmd`
    fn check_rights(&self, lua: &Lua, values: &MultiValue) -> mlua::Result<bool> {
        let command = arguments::command(lua, &self.budget, values)?.map_err(reply_error)?;
        let reply = self.request(Output::CheckRights(command))?;
        if reply.starts_with(b"-") {
            return Err(reply_error("Invalid command passed to redis.acl_check_cmd()"));
        }
        Ok(reply.starts_with(b":1"))
    }

    /// `redis.log`
    fn log(&self, lua: &Lua, values: &MultiValue) -> mlua::Result<()> {
        let Some(level) = values.front().filter(|_| values.len() > 1) else {
            return Err(reply_error("redis.log() requires two arguments or more."));
        };
        let level = match arguments::number(lua, level) {
            Some(0.0) => LogLevel::Debug,
            Some(1.0) => LogLevel::Verbose,
            Some(2.0) => LogLevel::Notice,
            Some(3.0) => LogLevel::Warning,
            Some(_) => return Err(reply_error("Invalid debug level.")),
            None => return Err(reply_error("First argument must be a number (log level).")),
        };
        let mut line = Buffer::new(lua);
        for value in values.iter().skip(1) {
            let Some(text) = lua.coerce_string(value.clone())? else { continue };
            if line.len() > 0 {
                line.push(b" ")?;
            }
            line.push_lossy(&text.as_bytes())?;
        }
        let line = String::from_utf8_lossy(&line.into_bytes()).into_owned();
        self.budget.keep(line.len());
        self.request(Output::Log(level, line)).map(drop)
    }

    /// `redis.setresp`
    fn choose_protocol(&self, lua: &Lua, values: &MultiValue) -> mlua::Result<()> {
        if values.len() != 1 {
            return Err(reply_error("redis.setresp() requires one argument."));
        }
        self.protocol.set(match values.front().and_then(|value| arguments::number(lua, value)) {
            Some(2.0) => Protocol::V2,
            Some(3.0) => Protocol::V3,
            _ => return Err(reply_error("RESP version must be 2 or 3.")),
        });
        Ok(())
    }

    /// `redis.set_repl` only checks its argument. Every write is logged, because a later command
    /// could not be replayed without it.
    fn check_replication(lua: &Lua, values: &MultiValue) -> mlua::Result<()> {
        if values.len() != 1 {
            return Err(reply_error("redis.set_repl() requires two arguments."));
        }
        let flags =
            values.front().and_then(|value| arguments::number(lua, value)).unwrap_or(0.0).trunc();
        if !(0.0..=REPLICATE_ALL).contains(&flags) {
            return Err(reply_error(
                "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.",
            ));
        }
        Ok(())
    }

    /// `math.random`
    fn random(&self, lua: &Lua, values: &MultiValue) -> mlua::Result<f64> {
        let mut random = self.random.get();
        let part = random.next();
        self.random.set(random);
        let bounds: Option<Vec<f64>> =
            values.iter().map(|value| Some(arguments::number(lua, value)?.trunc())).collect();
        let (low, high) = match bounds.as_deref() {
            Some([]) => return Ok(part),
            Some([high]) => (1.0, *high),
            Some([low, high]) => (*low, *high),
            Some(_) => return raise(lua, "wrong number of arguments"),
            None => return raise(lua, "bad argument #1 to 'random' (number expected)"),
        };
        if low > high {
            let number = values.len();
            return raise(lua, format!("bad argument #{number} to 'random' (interval is empty)"));
        }
        Ok((part * (high - low + 1.0)).floor() + low)
    }

    /// `math.randomseed`
    fn seed(&self, lua: &Lua, values: &MultiValue) -> mlua::Result<()> {
        let Some(seed) = values.front().and_then(|value| arguments::number(lua, value)) else {
            return raise(lua, "bad argument #1 to 'randomseed' (number expected)");
        };
        self.random.set(Random48::new(seed as i64 as u32));
        Ok(())
    }
}

pub(crate) fn reply_error(text: &str) -> mlua::Error {
    ScriptError::Reply(format!("ERR {text}")).into()
}

/// `redis.error_reply` and `redis.status_reply`
fn single_text(lua: &Lua, values: &MultiValue, is_error: bool) -> mlua::Result<Table> {
    let Some(Value::String(text)) = values.front().filter(|_| values.len() == 1) else {
        return error_table(lua, b"ERR wrong number or type of arguments");
    };
    if is_error {
        let text = text.as_bytes();
        Budget::of(lua).spend_bytes(lua, text.len())?;
        let text = text.strip_prefix(b"-").unwrap_or(&text);
        return error_table(lua, &complete(&[b"-", text].concat()));
    }
    let table = lua.create_table()?;
    table.raw_set("ok", text)?;
    Ok(table)
}

fn sha1hex(lua: &Lua, values: &MultiValue) -> mlua::Result<mlua::LuaString> {
    let text = match values.front().filter(|_| values.len() == 1) {
        Some(value) => lua.coerce_string(value.clone())?,
        None => return Err(reply_error("wrong number of arguments")),
    };
    let id = text.map_or_else(|| ScriptId::of(b""), |text| ScriptId::of(&text.as_bytes()));
    Budget::of(lua).check(lua)?;
    lua.create_string(id.as_bytes())
}

/// Creates the functions that access the running script. `sandbox.lua` puts them into the tables
/// that scripts see.
pub(crate) fn register<'s>(
    lua: &Lua,
    scope: &'s Scope<'s, '_>,
    host: &'s Host<'s>,
) -> mlua::Result<Table> {
    let table = lua.create_table()?;
    let add = |name: &str, function: mlua::Result<Function>| table.raw_set(name, function?);
    add("call", scope.create_function(|lua, args: MultiValue| host.call(lua, &args, true)))?;
    add("pcall", scope.create_function(|lua, args: MultiValue| host.call(lua, &args, false)))?;
    add(
        "acl_check_cmd",
        scope.create_function(|lua, args: MultiValue| host.check_rights(lua, &args)),
    )?;
    add("log", scope.create_function(|lua, args: MultiValue| host.log(lua, &args)))?;
    add(
        "setresp",
        scope.create_function(|lua, args: MultiValue| host.choose_protocol(lua, &args)),
    )?;
    add(
        "set_repl",
        scope.create_function(|lua, args: MultiValue| Host::check_replication(lua, &args)),
    )?;
    add("random", scope.create_function(|lua, args: MultiValue| host.random(lua, &args)))?;
    add("randomseed", scope.create_function(|lua, args: MultiValue| host.seed(lua, &args)))?;
    add("pause", scope.create_function(|_, ()| host.pause()))?;
    add("clock", scope.create_function(|_, ()| Ok(host.budget.age().as_secs_f64())))?;
    add("register_function", lua.create_function(registration::register_function))?;
    add("sha1hex", lua.create_function(|lua, args: MultiValue| sha1hex(lua, &args)))?;
    let reply = |is_error| move |lua: &Lua, args: MultiValue| single_text(lua, &args, is_error);
    add("error_reply", lua.create_function(reply(true)))?;
    add("status_reply", lua.create_function(reply(false)))?;
    Ok(table)
}
