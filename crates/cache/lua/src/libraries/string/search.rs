//! `string.find`, `string.match`, `string.gmatch` and `string.gsub`.

use super::{pattern::Matcher, position};
use crate::{
    budget::Buffer,
    error::{Result, raise, refuse},
    libraries::parameters::c_string,
    sandbox::call,
    vm::{Item, Lua, Results, Value},
};
use std::ops::Range;

/// A pattern without these bytes is a plain text.
const SPECIAL_BYTES: &[u8] = b"^$*+?.([%-";
const NO_MATCH: Results<'_> = Results::One(Value::Nil);

/// The pattern of a call. As in Lua 5.1, a zero byte ends it.
fn pattern<'p>(lua: &Lua<'_>, bytes: &'p [u8]) -> Result<&'p [u8]> {
    lua.spend_bytes(bytes.len())?;
    Ok(c_string(bytes))
}

/// Offset at which `find` and `match` begin.
fn start(lua: &Lua<'_>, len: usize) -> Result<usize> {
    Ok((position(lua.long_or(3, 1)?, len) - 1).clamp(0, len as i64) as usize)
}

/// Removes the `^` of a pattern. Also returns the offsets at which a match may begin.
fn anchor(pattern: &[u8], start: usize, len: usize) -> (&[u8], Range<usize>) {
    match pattern.strip_prefix(b"^") {
        Some(pattern) => (pattern, start..start + 1),
        None => (pattern, start..len + 1),
    }
}

/// The captures of a match, or the whole match if the pattern has none.
fn captures<'l>(lua: &Lua<'l>, matcher: &Matcher<'l>, whole: &Range<usize>) -> Result<Results<'l>> {
    let capture = |index| lua.create(matcher.capture(index, whole)?);
    match matcher.captures_len() {
        0 | 1 => capture(0).map(Results::One),
        len => (0..len).map(capture).collect::<Result<_>>().map(Results::List),
    }
}

fn positions<'l>(found: &Range<usize>) -> Vec<Value<'l>> {
    vec![(found.start + 1).into(), found.end.into()]
}

/// `string.find(text, pattern [, start [, is_plain]])`
pub(super) fn find<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (text, wanted) = (lua.text(1)?, lua.text(2)?);
    let (start, pattern) = (start(lua, text.len())?, pattern(lua, wanted)?);
    let is_special = |byte| SPECIAL_BYTES.contains(byte);
    if lua.optional(4).is_some_and(Value::is_true) || !pattern.iter().any(is_special) {
        let offset = memchr::memmem::find(&text[start..], wanted);
        lua.spend_bytes(offset.unwrap_or(text.len() - start))?;
        let found = offset.map(|offset| start + offset..start + offset + wanted.len());
        return Ok(found.map_or(NO_MATCH, |found| Results::List(positions(&found))));
    }
    let (pattern, starts) = anchor(pattern, start, text.len());
    let mut matcher = Matcher::new(lua, text, pattern);
    let Some(found) = matcher.find(starts)? else { return Ok(NO_MATCH) };
    let mut results = positions(&found);
    for index in 0..matcher.captures_len() {
        results.push(lua.create(matcher.capture(index, &found)?)?);
    }
    Ok(Results::List(results))
}

/// `string.match(text, pattern [, start])`
pub(super) fn first_match<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (text, wanted) = (lua.text(1)?, lua.text(2)?);
    let (start, pattern) = (start(lua, text.len())?, pattern(lua, wanted)?);
    let (pattern, starts) = anchor(pattern, start, text.len());
    let mut matcher = Matcher::new(lua, text, pattern);
    matcher.find(starts)?.map_or(Ok(NO_MATCH), |found| captures(lua, &matcher, &found))
}

/// `string.gmatch(text, pattern)`
pub(super) fn all_matches<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let upvalues = [lua.string(1)?.into(), lua.string(2)?.into(), 0.into()];
    lua.create_function(next_match, &upvalues).map(Results::from)
}

/// The iterator of `string.gmatch`. Its upvalues are the text, the pattern and the next offset.
fn next_match<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (Value::String(text), Value::String(wanted), Value::Number(start)) =
        (lua.upvalue(0)?, lua.upvalue(1)?, lua.upvalue(2)?)
    else {
        unreachable!("`all_matches` has set the upvalues");
    };
    let mut matcher = Matcher::new(lua, text.bytes(), pattern(lua, wanted.bytes())?);
    let Some(found) = matcher.find(start as usize..text.len() + 1)? else {
        return Ok(Results::NONE);
    };
    let results = captures(lua, &matcher, &found)?;
    lua.set_upvalue(2, found.end.max(found.start + 1).into())?;
    Ok(results)
}

/// `string.gsub(text, pattern, replacement [, count])`
///
/// In a callback, the levels of `error` differ from Redis, as in `table.sort`.
pub(super) fn replace<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (text, wanted) = (lua.text(1)?, lua.text(2)?);
    let count_max = lua.int_or(4, text.len() as i64 + 1)?;
    let replacement = match lua.optional(3) {
        Some(value @ (Value::Table(_) | Value::Function(_))) => value,
        Some(Value::String(_) | Value::Number(_)) => Value::String(lua.string(3)?),
        _ => return refuse(3, "string/function/table expected"),
    };
    let (pattern, mut starts) = anchor(pattern(lua, wanted)?, 0, text.len());
    let mut matcher = Matcher::new(lua, text, pattern);
    let (mut output, mut copied, mut count) = (Buffer::new(lua), 0, 0);
    while count < count_max
        && let Some(found) = matcher.find(starts.clone())?
    {
        output.push(&text[copied..found.start])?;
        push_replacement(&lua.scope(), &mut output, replacement, &matcher, text, &found)?;
        (copied, starts.start) = (found.end, found.end.max(found.start + 1));
        count += 1;
    }
    output.push(&text[copied..])?;
    Ok(Results::List(vec![output.into_string(lua)?.into(), count.into()]))
}

fn push_replacement<'l>(
    lua: &Lua<'l>,
    output: &mut Buffer<'_>,
    replacement: Value<'_>,
    matcher: &Matcher<'l>,
    text: &[u8],
    found: &Range<usize>,
) -> Result<()> {
    let whole = &text[found.clone()];
    let value = match replacement {
        Value::Function(function) => call(lua, function, &captures(lua, matcher, found)?)?,
        Value::Table(table) => {
            lua.check()?;
            lua.index(table, lua.create(matcher.capture(0, found)?)?)?
        }
        template => {
            let template = template.as_text().expect("`replace` has checked the type");
            return push_template(output, &template, whole, |index| matcher.capture(index, found));
        }
    };
    if !value.is_true() {
        return output.push(whole);
    }
    match lua.to_text(value)? {
        Some(text) => output.push(&text),
        None => raise(format!("invalid replacement value (a {})", value.type_name())),
    }
}

/// Appends a replacement in which `%0` stands for the match, and `%1` to `%9` for its captures.
fn push_template<'t>(
    output: &mut Buffer<'_>,
    mut template: &[u8],
    whole: &[u8],
    capture: impl Fn(usize) -> Result<Item<'t>>,
) -> Result<()> {
    while let Some(mark) = memchr::memchr(b'%', template) {
        output.push(&template[..mark])?;
        // After a `%` at the end, Lua copies the zero byte that terminates the string.
        match template.get(mark + 1).copied().unwrap_or(0) {
            b'0' => output.push(whole)?,
            digit @ b'1'..=b'9' => match capture(usize::from(digit - b'1'))? {
                Item::Bytes(bytes) => output.push(bytes)?,
                Item::Value(position) => {
                    let position = position.as_integer().expect("other captures are strings");
                    output.push(itoa::Buffer::new().format(position).as_bytes())?;
                }
            },
            byte => output.push(&[byte])?,
        }
        template = template.get(mark + 2..).unwrap_or_default();
    }
    output.push(template)
}
