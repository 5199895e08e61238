-- Restricts the standard libraries to the functions that scripts may use. Returns the globals of scripts.
--
-- Scripts share one state. They cannot change any table that they find in it, nor access files, processes or the
-- debugger. Certain arguments of some Lua 5.1 functions would crash the process; such arguments are refused here.
local native, libraries, explain, to_lua = ...

local error, pcall, xpcall, type, select = error, pcall, xpcall, type, select
local tonumber, tostring, setmetatable, getmetatable = tonumber, tostring, setmetatable, getmetatable
local rawset, unpack, loadstring, collectgarbage = rawset, unpack, loadstring, collectgarbage
local concat, find, match, byte = table.concat, string.find, string.match, string.byte

-- Maximum length of a pattern. Matching recurses for each element of the pattern.
local PATTERN_BYTES_MAX = 10000
-- Maximum number of values that `unpack` returns.
local UNPACKED_MAX = 8000
-- Maximum nesting of coroutines. Each coroutine has its own limit of nested calls.
local COROUTINES_MAX = 12

-- Read-only tables. Scripts see an empty proxy, which reads from the real table.
local protected = {}

local function refuse()
  error("Attempt to modify a readonly table", 2)
end

local locked = {}
setmetatable(locked, {__newindex = refuse, __metatable = locked})
protected[locked] = true

local function protect(real)
  local front = setmetatable({}, {__index = real, __newindex = refuse, __metatable = locked})
  protected[front] = true
  return front
end

-- Wraps functions that could write to the proxy without calling `__newindex`.
local function guard(change)
  return function(target, ...)
    if protected[target] then error("Attempt to modify a readonly table", 0) end
    return change(target, ...)
  end
end

-- Errors. Rust functions raise userdata, which scripts must not see. A killed script cannot catch the error.
local function stop_if_killed()
  -- In a killed script, `pause` raises the kill error again.
  if native.is_killed() then native.pause() end
end

local function caught(reason)
  stop_if_killed()
  return to_lua(reason)
end

local function result_of_pcall(ok, ...)
  if ok then return true, ... end
  local reason = caught((...))
  if type(reason) == "table" and type(reason.err) == "string" then reason = reason.err end
  return false, reason
end

local function result_of_xpcall(ok, ...)
  if not ok then stop_if_killed() end
  return ok, ...
end

-- Coroutines.
local create, resume = coroutine.create, coroutine.resume
local depth = 0

local function result_of_resume(ok, ...)
  depth = depth - 1
  if ok then return true, ... end
  return false, caught((...))
end

local function resume_checked(routine, ...)
  if depth >= COROUTINES_MAX then return false, "C stack overflow" end
  depth = depth + 1
  return result_of_resume(resume(routine, ...))
end

local function unwrap(ok, ...)
  if not ok then error((...), 0) end
  return ...
end

-- Loads code. Lua protects the chunk name from garbage collection only as the whole argument. So a
-- name with a zero byte is truncated here: a copy truncated by the parser would be unprotected.
local function load_text(code, name)
  if type(code) ~= "string" then error("bad argument #1 to 'loadstring' (string expected)", 2) end
  if byte(code) == 27 then return nil, "binary code cannot be loaded" end
  name = tostring(name or code)
  if find(name, "%z") then name = match(name, "^%Z*") end
  return loadstring(code, name)
end

local function load_pieces(reader, name)
  local pieces = {}
  while true do
    local piece = reader()
    if piece == nil or piece == "" then break end
    if type(piece) ~= "string" then return nil, "reader function must return a string" end
    pieces[#pieces + 1] = piece
  end
  return load_text(concat(pieces), name or "=(load)")
end

local function unpack_checked(list, first, last)
  -- Passes no range if the script gave none, because arguments and results share the stack limit.
  if first == nil and last == nil then return unpack(list) end
  local from = tonumber(first) or 1
  local to = tonumber(last) or type(list) == "table" and #list or 0
  -- Written as `not (… < …)`, so that NaN is refused, too.
  if not (to - from < UNPACKED_MAX) then error("too many results to unpack", 2) end
  return unpack(list, first, last)
end

for _, name in ipairs({"find", "match", "gmatch", "gsub"}) do
  local search = string[name]
  string[name] = function(text, pattern, third, fourth)
    if type(pattern) == "string" and #pattern > PATTERN_BYTES_MAX then error("pattern too long", 2) end
    return search(text, pattern, third, fourth)
  end
end

local repeat_text = string.rep
string.rep = function(text, count)
  return text == "" and "" or repeat_text(text, count)
end

for _, name in ipairs({"insert", "remove", "sort"}) do
  table[name] = guard(table[name])
end

math.random, math.randomseed = native.random, native.randomseed
getmetatable("").__metatable = locked

local redis = {
  LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
  REDIS_VERSION = "7.0.15", REDIS_VERSION_NUM = 0x0007000f,
  breakpoint = function() return false end,
  debug = function() end,
  replicate_commands = function() return true end,
}
for _, name in ipairs({
  "call", "pcall", "acl_check_cmd", "log", "setresp", "set_repl", "sha1hex", "error_reply", "status_reply",
}) do
  redis[name] = native[name]
end

local globals = {
  _VERSION = _VERSION, assert = assert, error = error, gcinfo = gcinfo, getmetatable = getmetatable,
  ipairs = ipairs, next = next, pairs = pairs, rawequal = rawequal, rawget = rawget, select = select,
  tonumber = tonumber, tostring = tostring, type = type,
  load = load_pieces, loadstring = load_text, unpack = unpack_checked,
  rawset = guard(rawset), setmetatable = guard(setmetatable),
  collectgarbage = function(option, argument)
    if option == "stop" or option == "setpause" or option == "setstepmul" then return 0 end
    return collectgarbage(option, argument)
  end,
  pcall = function(...) return result_of_pcall(pcall(...)) end,
  xpcall = function(call, handler)
    return result_of_xpcall(xpcall(call, function(reason) return handler(caught(reason)) end))
  end,
  coroutine = protect({
    create = create, running = coroutine.running, status = coroutine.status, yield = coroutine.yield,
    resume = resume_checked,
    wrap = function(call)
      local routine = create(call)
      return function(...) return unwrap(resume_checked(routine, ...)) end
    end,
  }),
  math = protect(math), redis = protect(redis), string = protect(string), table = protect(table),
}
for name, library in pairs(libraries) do
  globals[name] = protect(library)
end

setmetatable(globals, {__index = function(_, name)
  error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
end})
globals._G = protect(globals)

local function run(script)
  depth = 0
  return xpcall(script, explain)
end
return globals, globals._G, run
