-- Builds the globals of scripts from a list of allowed names. `tests/reachable.txt` shows the result.
--
-- Scripts share one state. They cannot change any table that they find in it, nor access files, processes or the
-- debugger. Of Lua's C library, they get only functions whose safety does not depend on their arguments.
local native, libraries = ...

local error, pcall, xpcall, type, tostring = error, pcall, xpcall, type, tostring
local setmetatable, getmetatable = setmetatable, getmetatable
local check, is_aborted, explain = native.check, native.is_aborted, native.explain

-- Maximum nesting of coroutines. Each coroutine has its own limit of nested calls.
local COROUTINES_MAX = 12
-- Unpacking a list of up to this length takes too little time to count its steps.
local SHORT_LIST_LEN = 64

-- Adds the fields with these names to a table.
local function copy(to, from, names)
  for _, name in ipairs(names) do
    to[name] = assert(from[name], name)
  end
  return to
end

-- Read-only tables. Scripts see an empty proxy, which reads from the real table.
local function refuse()
  error("Attempt to modify a readonly table", 2)
end

local locked = {}
setmetatable(locked, {__newindex = refuse, __metatable = locked})

local function protect(real)
  return setmetatable({}, {__index = real, __newindex = refuse, __metatable = locked})
end

-- Wraps functions that could write to the proxy without calling `__newindex`.
local function guard(change)
  return function(target, ...)
    if getmetatable(target) == locked then error("Attempt to modify a readonly table", 0) end
    return change(target, ...)
  end
end

-- Errors. If the script must end, `check` raises that error again, so the script cannot catch it.
local function result_of_pcall(ok, ...)
  if ok then return true, ... end
  check()
  local reason = ...
  if type(reason) == "table" and type(reason.err) == "string" then reason = reason.err end
  return false, reason
end

local function result_of_xpcall(ok, ...)
  if not ok then check() end
  return ok, ...
end

local function xpcall_checked(call, handler)
  return result_of_xpcall(xpcall(call, function(reason)
    -- Lua counts no instructions in the handler of an error that its hook has raised.
    if is_aborted() then return reason end
    check()
    return handler(reason)
  end))
end

-- Coroutines.
local create, resume = coroutine.create, coroutine.resume
local depth = 0

local function result_of_resume(outer, ok, ...)
  depth = outer
  if ok then return true, ... end
  check()
  return false, (...)
end

local function resume_checked(routine, ...)
  -- Each coroutine counts its instructions from zero, so short ones would never reach the hook.
  check()
  if depth >= COROUTINES_MAX then return false, "C stack overflow" end
  depth = depth + 1
  return result_of_resume(depth - 1, resume(routine, ...))
end

local function unwrap(ok, ...)
  if not ok then error((...), 0) end
  return ...
end

local function wrap(call)
  local routine = create(call)
  return function(...) return unwrap(resume_checked(routine, ...)) end
end

-- Lua's `unpack` is safe only for a whole short list. Errors use the names of these variables.
local spread, unpack = unpack, libraries.basic.unpack

local function unpack_checked(...)
  local whole, first, last = ...
  if first == nil and last == nil and type(whole) == "table" and #whole <= SHORT_LIST_LEN then return spread(whole) end
  return unpack(...)
end

-- These clamp their positions to the string. They copy it at most once, like `..`, or handle at most one stack of values.
copy(libraries.string, string, {"byte", "len", "sub"})

copy(libraries.math, native, {"random", "randomseed"})

local strings = getmetatable("")
strings.__index, strings.__metatable = libraries.string, locked

local redis = copy({
  LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
  REDIS_VERSION = "7.4.0", REDIS_VERSION_NUM = 0x00070400,
  breakpoint = function() return false end,
  debug = function() end,
  replicate_commands = function() return true end,
}, native, {
  "call", "pcall", "acl_check_cmd", "log", "setresp", "set_repl", "sha1hex", "error_reply", "status_reply", "register_function",
})

local globals = {
  pcall = function(...) return result_of_pcall(pcall(...)) end,
  xpcall = xpcall_checked, unpack = unpack_checked, rawset = guard(rawset), setmetatable = guard(setmetatable),
  redis = protect(redis),
  os = protect({clock = native.clock}),
  coroutine = protect(copy({resume = resume_checked, wrap = wrap}, coroutine, {"create", "running", "status", "yield"})),
  math = protect(copy(libraries.math, math, {
    "abs", "acos", "asin", "atan", "atan2", "ceil", "cos", "cosh", "deg", "exp", "floor", "fmod", "frexp", "huge", "ldexp",
    "log", "log10", "mod", "modf", "pi", "pow", "rad", "sin", "sinh", "sqrt", "tan", "tanh",
  })),
}
-- Valkey's name.
globals.server = globals.redis
copy(globals, _G, {
  "_VERSION", "assert", "error", "gcinfo", "getmetatable", "ipairs", "next", "pairs", "rawequal", "rawget", "select",
  "tonumber", "tostring", "type",
})
copy(globals, libraries.basic, {"collectgarbage", "load", "loadstring"})
for _, name in ipairs({"bit", "cjson", "cmsgpack", "string", "struct", "table"}) do
  globals[name] = protect(libraries[name])
end

local strict = {__index = function(_, name)
  error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
end}
globals._G = protect(setmetatable(globals, strict))

-- The only globals that Redis gives a function library while it loads.
local loading_redis = copy({}, redis, {
  "register_function", "log", "LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING", "REDIS_VERSION", "REDIS_VERSION_NUM",
})
local loading_globals = protect(setmetatable({redis = protect(setmetatable(loading_redis, strict))}, strict))

-- Returns the result of a run. Raises an error if it has failed, which `explain` may have described.
local function run(call)
  local ok, result = xpcall(call, explain)
  if ok then return result end
  error(result, 0)
end

return {
  globals = globals, loading_globals = loading_globals,
  run_script = function(script, keys, arguments)
    depth, globals.KEYS, globals.ARGV = 0, keys, arguments
    return run(script)
  end,
  run_function = function(callback, keys, arguments)
    depth, globals.KEYS, globals.ARGV = 0, false, false
    return run(function() return callback(keys, arguments) end)
  end,
}
