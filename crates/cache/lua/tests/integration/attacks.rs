//! Scripts that try to crash the process. Each script ends with a result or an error, and the next
//! script still runs.

use base::{Duration, Instant};
use keyspace::{OwnedArguments, Protocol};
use lua::{Globals, Input, Interpreter, Invocation, Output, ScriptId};
use std::{cell::Cell, rc::Rc};

/// Number of pauses after which a script is killed.
const PAUSES_MAX: usize = 20;

/// An interpreter whose time stands still, so that only steps end a slice.
fn interpreter() -> Interpreter {
    Interpreter::new(1, Rc::new(Instant::default))
}

/// Runs a script whose commands all return `+OK`. Returns its reply.
fn run(interpreter: &mut Interpreter, code: &str) -> String {
    run_for(interpreter, code, PAUSES_MAX)
}

fn run_for(interpreter: &mut Interpreter, code: &str, mut pauses: usize) -> String {
    let script = ScriptId::of(code.as_bytes());
    let mut input = Input::Define(script, code.into());
    loop {
        let is_killed = matches!(input, Input::Kill);
        input = match interpreter.resume(input) {
            Output::Result(reply) => return String::from_utf8_lossy(&reply).into_owned(),
            Output::Invalid(reason) => return reason,
            Output::Failed => panic!("the interpreter has failed: {code}"),
            other if is_killed => panic!("a killed script has gone on: {other:?}"),
            Output::Defined(_) => {
                let (keys, arguments) = (OwnedArguments::default(), OwnedArguments::default());
                Input::Run(Invocation { script, keys, arguments, protocol: Protocol::V2 })
            }
            Output::Call { .. } => Input::Reply(b"+OK\r\n".to_vec()),
            Output::Pause if pauses == 0 => Input::Kill,
            Output::Pause => {
                pauses -= 1;
                Input::Continue
            }
            _ => Input::Continue,
        };
    }
}

#[track_caller]
fn check(pauses: usize, cases: &[(&str, &str)]) {
    let mut interpreter = interpreter();
    for (code, expected) in cases {
        let reply = run_for(&mut interpreter, code, pauses);
        assert!(reply.contains(expected), "{code}: {}", &reply[..reply.len().min(300)]);
        assert_eq!(run(&mut interpreter, "return 1"), ":1\r\n", "after {code}");
    }
}

// The numbers collide only after the table has doubled, so the script reaches that assignment
// quickly.
#[test]
fn table_with_colliding_keys_does_not_grow() {
    let fill = "local n = 2^15 local m = 2 * n - 1 local k = math.floor(2^32 / m) local t = {} \
        local function key(i) local j = math.floor(i / k) \
            return 2^52 + j * 2^32 + ((i % k) * m - 0x43300000 - j) % 2^32 end \
        for i = 1, n do t[key(i)] = i end";
    let grow = format!("{fill} t[key(0)] = 0");
    let is_intact = format!(
        "{fill} pcall(rawset, t, key(0), 0) for i = 1, n do assert(t[key(i)] == i) end return n"
    );
    let honest = "local t = {} for i = 1, 1e5 do t[i * 1000] = i t['k' .. i] = i end return 1";
    check(
        1000,
        &[
            (&grow, "table has too many keys with the same hash"),
            (&is_intact, ":32768"),
            (honest, ":1"),
        ],
    );
}

#[test]
fn conversion_of_many_long_strings_to_numbers_can_be_killed() {
    let list = "local s, t = ('0'):rep(1e5), {} for i = 1, 200 do t[i] = s end";
    for function in ["string.char", "math.max", "math.min", "bit.bor"] {
        check(PAUSES_MAX, &[(&format!("{list} {function}(unpack(t))"), "killed")]);
    }
}

// Redis 7.0 gives this order.
#[test]
fn long_keys_have_the_order_of_redis() {
    let code = "local t, order = {}, '' \
        for i = 1, 9 do t[('k'):rep(50) .. i .. ('x'):rep(49)] = i end \
        for _, i in pairs(t) do order = order .. i end return order";
    check(PAUSES_MAX, &[(code, "253978164")]);
}

#[test]
fn hostile_scripts_end_with_an_error() {
    check(
        200,
        &[
            ("local function f() return 1 + f() end return f()", "stack overflow"),
            ("local function f() pcall(f) error('x') end f()", "x"),
            ("local function f(s) return (s:gsub('.', f)) end return f('a')", "C stack overflow"),
            ("local function f() table.sort({1, 2}, f) end f()", "C stack overflow"),
            ("local function f() return coroutine.wrap(f)() end return f()", "C stack overflow"),
            ("local t = {} for i = 1, 1e9 do t[i] = {} end", "not enough memory"),
            ("local s = 'x' while true do s = s .. s end", "not enough memory"),
            ("return ('a'):rep(1e5):find(('a?'):rep(1e5))", "pattern too complex"),
            ("return ('a'):rep(9000):find(('a?'):rep(4900))", ":1"),
            ("return loadstring('\\27Lua')", "$-1"),
            (
                "local n = 0 return load(function() n = n + 1 if n == 1 then return '\\27Lua' end end)",
                "$-1",
            ),
            ("return #cjson.decode(('['):rep(1000) .. (']'):rep(1000))", ":1"),
            (
                "cjson.decode_max_depth(1e6) return cjson.decode(('['):rep(100000))",
                "too many nested",
            ),
            ("cjson.encode_max_depth(1e6) local t = {} t.a = t cjson.encode(t)", "nesting"),
            ("local t = {} t.map = {[t] = 1} return t", "reached lua stack limit"),
            ("return select('#', pcall(unpack, {}, 1, 99))", ":100"),
            ("return math.random(1, 2, {})", "wrong number"),
            ("return select('#', unpack({}, 1, 7997))", ":7997"),
            ("return select('#', unpack({}, 1, 7998))", "too many results"),
            ("return cmsgpack.unpack(('\\145'):rep(100000))", "Too many nested"),
            ("return struct.unpack(('b'):rep(1e6), ('x'):rep(1e6))", "too many results"),
            ("return struct.unpack('b', 'x', 0/0)", "offset must be 1 or greater"),
            ("return ('x'):rep(1e6):byte(1, -1)", "string slice too long"),
            (
                "local t = {} for i = 1, 20000 do t[i] = ('a' .. i):gmatch('.') end return t[7]()",
                "a",
            ),
        ],
    );
}

/// See the table of advisories in `tests/attacks.md`.
#[test]
fn scripts_of_redis_advisories_do_no_harm() {
    check(
        200,
        &[
            ("return {unpack({}, 2^32, 2^31 - 1)}", "too many results"),
            ("return {unpack({}, 0/0, 2^31 - 1)}", "too many results"),
            ("return {unpack({}, -2^31, 2^31 - 1)}", "too many results"),
            ("return select('#', unpack({}, 2^31 - 2, 2^31 - 1))", ":2"),
            ("return ({1})[-2^31] or ipairs({})({1}, 2^31 - 1) or 7", ":7"),
            ("return bit.tohex(65535, -2^31)", "0000FFFF"),
            ("return struct.pack('>I2147483648', '10')", "integral size overflow"),
            ("return loadstring('return [' .. ('='):rep(1e5) .. '[')", "$-1"),
            (
                "for i = 1, 200 do loadstring(('a = 1 '):rep(99), 'n' .. i .. '\\0x')  collectgarbage() end return 1",
                ":1",
            ),
            ("return load(function() collectgarbage() end)() or 1", ":1"),
            (
                "collectgarbage('stop\\0') for i = 1, 99 do local s = ('x'):rep(1e6) .. i end return 1",
                ":1",
            ),
            ("return newproxy", "nonexistent global"),
            ("return setfenv", "nonexistent global"),
            ("return package", "nonexistent global"),
            ("getmetatable('').__index = {}", "readonly table"),
            ("return type(select(2, pcall(string.rep)))", "string"),
        ],
    );
}

#[test]
fn endless_work_can_be_killed() {
    let coroutines =
        "local function f(n) for i = 1, 2 do if n > 0 then coroutine.wrap(f)(n - 1) end end end
        while true do f(11) end";
    let digits = "local s, t = ('0'):rep(1e5), {} for i = 1, 7000 do t[i] = s end";
    let sparse = "local t = {} for i = 30, 0, -1 do t[2^i] = 1 end";
    let cases = [
        "while true do end",
        "while true do pcall(function() while true do end end) end",
        "while true do xpcall(function() while true do end end, function() while true do end end) end",
        "while true do coroutine.wrap(function() while true do end end)() end",
        "while true do load(function() while true do end end) end",
        coroutines,
        "return ('a'):rep(99):find(('a*'):rep(30) .. 'b')",
        "return ('a'):rep(99):gsub(('a-'):rep(30) .. 'b', '')",
        "for _ in string.gfind(('a'):rep(99), ('a*'):rep(30) .. 'b') do end",
        "return ('('):rep(1e5):match('%b()')",
        "table.insert({}, -2^31, 1)",
        &format!("{sparse} cjson.encode_sparse_array(false, 0) return cjson.encode(t)"),
        "local t = {} for i = 1, 40 do t = {t, t} end return t",
        "local t = {} for i = 1, 16 do t = {t, t, t, t} end return cmsgpack.pack(t)",
        "return struct.size(('i0'):rep(5e5))",
        &format!("{digits} while true do pcall(math.random, unpack(t)) end"),
        &format!("{digits} math.random(s, s) math.random(s, s)"),
        &format!("{digits} for i = 1, 3 do math.randomseed(s) end"),
        &format!("{digits} for i = 1, 3 do redis.set_repl(s) end"),
    ];
    check(1, &cases.map(|code| (code, "killed")));
}

/// A few instructions can take long. Here, each reading of the clock finds that much time has
/// passed.
#[test]
fn slow_instructions_lead_to_a_pause() {
    let now = Cell::new(Instant::START);
    let clock = move || now.replace(now.get().after(Duration::from_millis(100)));
    let mut interpreter = Interpreter::new(1, Rc::new(clock));
    assert!(run(&mut interpreter, "for i = 1, 2000 do end").contains("killed"));
    let reply = run(&mut interpreter, &" ".repeat(20_000));
    assert!(reply.contains("killed"), "the parser is stopped, too: {reply}");
}

#[test]
fn all_that_a_script_produces_is_limited() {
    let cases = [
        "local t = {s} t[2] = t t[3] = t return t",
        "local t = {} for i = 1, 99 do t[i] = {err = s} end return t",
        "local t = {s} for i = 1, 15 do t = {t, t} end return cmsgpack.pack(t)",
        "return struct.pack(('c0'):rep(99), unpack(many))",
        "return table.concat(many)",
        "return table.concat({1, 2, 3}, s:rep(40))",
        "return ('%s'):rep(99):format(unpack(many))",
        "return ('x'):rep(99):gsub('.', s)",
        "return ('x'):rep(2^31 - 1)",
        "return redis.call('echo', unpack(many))",
        "return redis.acl_check_cmd('echo', unpack(many))",
        "redis.log(redis.LOG_DEBUG, unpack(many))",
        "while true do redis.log(redis.LOG_DEBUG, s) end",
        "return assert(load(function() return s end))",
        "local function f() return (('ab'):gsub('.', function(c) return c == 'a' and s:rep(9) or f() end)) end f()",
        "for i = 1, 63 do redis.log(redis.LOG_DEBUG, s) end
         local t = {1} for i = 1, 40 do t = {t, t} end return cjson.encode({many, t})",
    ];
    let prefix = "local s, many = ('x'):rep(2^20), {} for i = 1, 99 do many[i] = s end";
    let cases = cases.map(|code| format!("{prefix} {code}"));
    check(10_000, &cases.each_ref().map(|code| (code.as_str(), "more than 64 MiB")));
}

#[test]
fn finished_encodings_do_not_count() {
    check(10_000, &[("for i = 1, 99 do local s = ('x'):rep(2^20) end return 1", ":1")]);
}

#[test]
fn each_run_starts_clean() {
    let mut interpreter = interpreter();
    let mut run = |code| run_for(&mut interpreter, code, 1000);
    run("cjson.encode_number_precision(1) cjson.decode_max_depth(1)");
    assert_eq!(run("return cjson.encode(cjson.decode('[[1.25]]'))"), "$8\r\n[[1.25]]\r\n");
    let random = "return math.random(2^30)";
    let seeded = [(); 2].map(|()| (run("math.randomseed(1)"), run(random)));
    assert_ne!(seeded[0], seeded[1]);
    run("error(redis)");
    assert_eq!(run("return next(redis)"), "$-1\r\n", "the error handler has written nothing");
    run("local t = {} for i = 1, 55 do t[i] = ('x'):rep(2^20 + i) end");
    assert_eq!(run("return collectgarbage('count') < 5000"), ":1\r\n");
}

#[test]
fn many_arguments_and_scripts_are_accepted() {
    let mut interpreter = interpreter();
    let call = "local t = {} for i = 1, 7900 do t[i] = 'v' .. i end return redis.call('rpush', 'k', unpack(t))";
    assert_eq!(run(&mut interpreter, call), "+OK\r\n");
    let numbers = "local t = {} for i = 1, 7999 do t[i] = i end return #{unpack(t)}";
    assert_eq!(run(&mut interpreter, numbers), ":7999\r\n");
    let more = "local t = {} for i = 1, 7999 do t[i] = 'v' .. i end return redis.call('rpush', 'k', unpack(t))";
    assert_eq!(run(&mut interpreter, more), "+OK\r\n");
    for number in 0..10_000 {
        assert_eq!(run(&mut interpreter, &format!("return {number}")), format!(":{number}\r\n"));
    }
}

#[test]
fn interpreter_is_dropped_while_a_script_runs() {
    let mut interpreter = interpreter();
    let code = "while true do pcall(redis.call, 'ping') end";
    let script = ScriptId::of(code.as_bytes());
    interpreter.resume(Input::Define(script, code.into()));
    let (keys, arguments) = (OwnedArguments::default(), OwnedArguments::default());
    let invocation = Invocation { script, keys, arguments, protocol: Protocol::V2 };
    let first = interpreter.resume(Input::Run(invocation));
    assert!(matches!(first, Output::Call { .. }), "{first:?}");
}

#[test]
fn conversion_of_arguments_and_replies_can_be_killed() {
    let now = Cell::new(Instant::START);
    let clock = move || now.replace(now.get().after(Duration::from_millis(100)));
    let mut interpreter = Interpreter::new(1, Rc::new(clock));
    let code = "redis.call('ping') return 1";
    let script = ScriptId::of(code.as_bytes());
    let mut input = Input::Define(script, code.into());
    while matches!(interpreter.resume(input), Output::Pause) {
        input = Input::Continue;
    }
    for (arguments, elements) in [(10_000, 0), (0, 10_000)] {
        let (keys, arguments) =
            (OwnedArguments::default(), vec![&b"a"[..]; arguments].into_iter().collect());
        let mut input = Input::Run(Invocation { script, keys, arguments, protocol: Protocol::V2 });
        let mut pauses = 0;
        let reply = loop {
            input = match interpreter.resume(input) {
                Output::Result(reply) => break reply,
                Output::Call { .. } => Input::Reply(
                    format!("*{elements}\r\n{}", "$1\r\na\r\n".repeat(elements)).into(),
                ),
                _ if pauses == PAUSES_MAX => Input::Kill,
                _ => {
                    pauses += 1;
                    Input::Continue
                }
            };
        };
        assert!(String::from_utf8_lossy(&reply).contains("killed"), "{elements}");
    }
}

#[test]
fn keys_and_arguments_do_not_reach_the_next_run() {
    let mut interpreter = interpreter();
    let plant = "local found = #KEYS + #ARGV KEYS[1], ARGV[1] = 'k', 'a' return found";
    for _ in 0..2 {
        assert_eq!(run(&mut interpreter, plant), ":0\r\n");
    }

    let library = b"assert(not (KEYS or ARGV)) redis.register_function('peek', \
        function(keys, arguments) return KEYS or ARGV or #keys + #arguments end)";
    let script = ScriptId::of(library);
    let loaded = interpreter.resume(Input::Load(script, library.into(), Globals::All));
    assert!(matches!(loaded, Output::Loaded(..)), "{loaded:?}");

    run(&mut interpreter, plant);
    let (keys, arguments) = (OwnedArguments::default(), OwnedArguments::default());
    let invocation = Invocation { script, keys, arguments, protocol: Protocol::V2 };
    let output = interpreter.resume(Input::RunFunction("peek".to_owned(), invocation));
    assert!(matches!(&output, Output::Result(reply) if reply == b":0\r\n"), "{output:?}");
}

#[test]
fn keys_and_arguments_keep_no_large_value_alive() {
    let mut interpreter = interpreter();
    let hoard = "KEYS[1] = string.rep('k', 5e6) ARGV[1] = KEYS[1] return 1";
    assert_eq!(run_for(&mut interpreter, hoard, usize::MAX), ":1\r\n");
    assert!((1..4 << 20).contains(&interpreter.live_bytes()), "{}", interpreter.live_bytes());
}
