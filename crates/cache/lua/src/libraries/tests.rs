//! Compares the libraries in Rust with Lua's own, in C: both must return the same results and
//! errors.
//!
//! Numbers out of the range of `long` are left out, because C converts them differently on each
//! processor.

use crate::{
    Input, Interpreter, Invocation, Output, ScriptId, sandbox::SCRIPT, vm::tests::in_state,
};
use base::Instant;
use keyspace::{OwnedArguments, Protocol};
use std::rc::Rc;

/// Defines `show`, which records the results or the error of a call, and generators of random
/// arguments.
const PRELUDE: &str = r#"
local lines, state = {}, SEED
local function below(n) state = (state * 16807 + 1) % 2147483647 return state % n end
local function pick(...) return (select(below(select('#', ...)) + 1, ...)) end
local function join(max, ...) local s = '' for _ = 1, below(max + 1) do s = s .. pick(...) end return s end
local function describe(...)
  local s = ''
  for i = 1, select('#', ...) do
    local v = select(i, ...)
    s = s .. ' ' .. ((type(v) == 'table' or type(v) == 'function') and type(v) or type(v) .. ':' .. tostring(v))
  end
  return s
end
local function all(...) return ... end
-- Takes no level: behind a callback, our libraries have one more stack frame than those in C.
local function raise(reason) error(reason) end
local function show(call, ...) lines[#lines + 1] = describe(...) .. ' ->' .. describe(pcall(call, ...)) end
local function text() return join(7, 'a', 'a', 'b', 'A', '1', ' ', '(', ')', ']', '-', '%', '^', '\0', '\v', '\200') end
local function pattern()
  return join(5, 'a', 'b', '.', '%a', '%d', '%S', '%s', '%p', '%z', '%', '[', ']', '[^', '[a-b]', '[%w-]', '[a-%]', '-', '*', '+',
    '?', '(', ')', '()', '(.)', '(a*)', '%1', '%2', '%0', '%b()', '%b', '%f[%w]', '%f', '^', '$', '\0')
end
local function position() return pick(nil, 0, 1, 2, 3, -1, -2, -9, 9, 1.7, '2', 'x', 2^32 + 1, -2^40) end
local function list()
  local t = {} for i = 1, below(12) do t[i] = below(20) end
  if below(4) == 0 then t[below(5) + 1] = pick('s', 1.5, true) end
  return t
end
"#;

fn in_rust(code: &str) -> Vec<u8> {
    let mut interpreter = Interpreter::new(1, Rc::new(Instant::default));
    let script = ScriptId::of(code.as_bytes());
    let mut input = Input::Define(script, code.into());
    loop {
        input = match interpreter.resume(input) {
            Output::Defined(_) => {
                let (keys, arguments) = (OwnedArguments::default(), OwnedArguments::default());
                Input::Run(Invocation { script, keys, arguments, protocol: Protocol::V2 })
            }
            Output::Pause => Input::Continue,
            Output::Result(reply) => return reply,
            other => panic!("{other:?}"),
        };
    }
}

fn in_c(code: &str) -> Vec<u8> {
    let text = in_state(code.to_owned(), |lua, code| {
        let script = lua.load(code.as_bytes(), lua.create_string(SCRIPT.as_bytes())?)?;
        Ok(lua.call(script, &[])?.as_text().expect("a string").to_vec())
    });
    [format!("${}\r\n", text.len()).as_bytes(), &text, b"\r\n"].concat()
}

/// Runs `body` 300 times for each seed.
fn compare(body: &str) {
    for seed in testkit::seeds(0..3) {
        let prelude = PRELUDE.replace("SEED", &seed.to_string());
        let code =
            format!("{prelude} for _ = 1, 300 do {body} end return table.concat(lines, '\\n')");
        let [ours, theirs] = [in_rust(&code), in_c(&code)].map(|it| it.escape_ascii().to_string());
        assert!(ours.starts_with('$'), "{ours}");
        for (ours, theirs) in ours.split("\\n").zip(theirs.split("\\n")).skip(1) {
            assert_eq!(ours, theirs);
        }
        assert_eq!(ours.len(), theirs.len());
    }
}

#[test]
fn patterns_match_as_in_c() {
    compare(
        "show(function(...) return all(string.find(...)) end, text(), pattern(), position(), pick(nil, nil, nil, 1))
        show(function(s, ...) return all(s:match(...)) end, text(), pattern(), position())
        show(function(...) return all(string.gsub(...)) end, text(), pattern(),
          pick('x', '%0%1', '%2', '%%', '<%', 7, {a = 'T', b = false, [1] = {}}, describe, raise, true), pick(nil, nil, 1, 0))
        show(function(s, p) local r = '' for a, b in s:gmatch(p) do r = r .. describe(a, b) end return r end, text(), pattern())",
    );
}

#[test]
fn numbers_are_formatted_as_in_c() {
    compare(
        r"for _ = 1, 5 do
          local format = '%' .. join(2, '-', '+', ' ', '#', '0') .. pick('', '', '1', '12', '100') .. pick('', '', '.', '.0', '.3', '.20')
            .. pick('d', 'i', 'u', 'o', 'x', 'X', 'c', 'e', 'E', 'f', 'g', 'g', 'G', 's', 'q', '%', 'y', '') .. pick('', '', '|', '%s')
          local value = pick(0, 1, 65, 255, 0.5, 2.5, 1e-5, 0.0001, 123456.789, 1e15, 2^53, '12', text(), ('y'):rep(100), {})
          if format:find('[eEfgG]') then value = pick(value, value, -1.5, 1e300, 5e-324, 1/0, -1/0) end
          -- With `#`, glibc drops the zeros of a number that is rounded up to the next power of ten.
          if not format:find('#') then value = pick(value, value, value, 999999.5) end
          if format:find('[di]') then value = pick(value, -7, -2^40) end
          show(function(...) return all(string.format(...)) end, format, value)
        end",
    );
}

#[test]
fn strings_are_cut_as_in_c() {
    compare(
        "show(function(s, ...) return all(s:sub(...)) end, text(), position(), position())
        show(function(...) return all(string.byte(...)) end, pick(text(), 123, nil), position(), position())
        show(function(...) return all(string.char(...)) end, pick(65, 0, 255, 256), pick(97, -1, '66'))
        show(function(...) return all(string.rep(...)) end, text(), position())
        show(function(s) return s:upper(), s:lower(), s:reverse(), s:len() end, text())",
    );
}

#[test]
fn lists_change_as_in_c() {
    compare(
        "local t = list()
        show(function(...) return all(table.concat(...)) end, t, pick(nil, ',', 1, {}), position(), position())
        show(function(...) return all(unpack(...)) end, t, position(), position())
        show(function(...) table.insert(...) return unpack(t, -2, 14) end, t, pick(0, 1, 3, 13, -1, 'x'), 5)
        show(function(...) return all(unpack(...)) end, pick(t, t, nil, 's'), pick(nil, false))
        show(function(...) return table.remove(...), table.maxn(t), unpack(t, -2, 14) end, t, position())
        show(function(...) return all(table.foreachi(...)) end, t, function(i, v) return v == 7 and i or nil end)
        show(function(...) return all(table.foreach(...)) end, t, pick(function(k, v) return v == 7 and k or nil end, 1))
        t = list()
        show(function(...) table.sort(...) return unpack(t) end, t, pick(nil, 1, function(a, b) return a % 3 > b % 3 end,
          function() return true end, function() return below(2) == 0 end, function() error({}) end))",
    );
}

/// Runs assertions.
fn check(code: &str) {
    let code = format!("{} {code} return 1", PRELUDE.replace("SEED", "1"));
    assert_eq!(String::from_utf8_lossy(&in_rust(&code)), ":1\r\n");
}

#[test]
fn json_numbers_are_written_like_printf() {
    check(
        "for _ = 1, 5000 do
          local number = pick(1, -1) * below(10 ^ below(10)) * pick(1, 1, 100003) / 10 ^ below(7)
          local precision = cjson.encode_number_precision(pick(14, below(14) + 1))
          assert(cjson.encode(number) == ('%.' .. precision .. 'g'):format(number), number)
        end",
    );
}

// A leading blank leaves the conversion to the C library.
#[test]
fn integers_are_converted_as_by_the_c_library() {
    check(
        "for _ = 1, 2000 do
          local number = pick(10 ^ below(17), below(10 ^ below(10)) * pick(1, 100003)) + pick(0, 0, 1, -1, 0.5)
          assert(tostring(number) == ('%.14g'):format(number), number)
          local digits = join(2, '0') .. ('%.0f'):format(number) .. pick('', '', '', 'e1', 'x', '.5')
          assert(tonumber(digits) == tonumber(' ' .. digits), digits)
        end
        assert(tonumber('') == nil)",
    );
}

#[test]
fn decoded_tables_equal_assigned_ones_at_each_size_and_depth() {
    check(
        r#"for len = 0, 40 do
          local object, array, fields = {}, {}, {}
          for i = 1, len do
            local key, value = pick('k' .. below(30), text()), pick(i, false, text(), cjson.null)
            object[key], array[i], fields[i] = value, value, cjson.encode(key) .. ':' .. cjson.encode(value)
          end
          local json = '{' .. table.concat(fields, ',') .. '}'
          json = '[' .. json .. ',' .. json .. ',' .. cjson.encode(array) .. ']'
          assert(cjson.encode(cjson.decode(json)) == cjson.encode({object, object, array}), json)
        end
        cjson.decode_max_depth(2000)
        assert(cjson.decode(('{"a":"1","b":"2","c":"3","d":"4","e":'):rep(2000) .. 1 .. ('}'):rep(2000)).e.d == '4')"#,
    );
}

#[test]
fn message_pack_keeps_unusual_keys_and_gaps() {
    check(
        r"local map = cmsgpack.unpack(cmsgpack.pack({a = 1, [false] = 2, [true] = 3, [1.5] = 4}))
        assert(map.a .. map[false] .. map[true] .. map[1.5] == '1234')
        assert(cmsgpack.unpack('\147\1\192\3')[3] == 3)
        assert(select(2, pcall(cmsgpack.unpack, '\129\192\1')) == 'table index is nil')",
    );
}
