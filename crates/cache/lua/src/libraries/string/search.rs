//! `string.find`, `string.match`, `string.gmatch` and `string.gsub`.

use super::{pattern::Matcher, position};
use crate::{
    budget::Buffer,
    error::raise,
    libraries::parameters::{Parameters, c_string, is_true, to_string, type_name},
    registry::Registered,
    sandbox::call,
};
use mlua::{Function, LuaString, MultiValue, Value};
use std::ops::Range;

/// A pattern without these bytes is a plain text.
const SPECIAL_BYTES: &[u8] = b"^$*+?.([%-";

/// The pattern of a call. As in Lua 5.1, a zero byte ends it.
fn pattern<'p>(parameters: &Parameters<'_>, bytes: &'p [u8]) -> mlua::Result<&'p [u8]> {
    parameters.spend_bytes(bytes.len())?;
    Ok(c_string(bytes))
}

/// Offset at which `find` and `match` begin.
fn start(parameters: &Parameters<'_>, len: usize) -> mlua::Result<usize> {
    Ok((position(parameters.long_or(3, 1)?, len) - 1).clamp(0, len as i64) as usize)
}

/// Removes the `^` of a pattern. Also returns the offsets at which a match may begin.
fn anchor(pattern: &[u8], start: usize, len: usize) -> (&[u8], Range<usize>) {
    match pattern.strip_prefix(b"^") {
        Some(pattern) => (pattern, start..start + 1),
        None => (pattern, start..len + 1),
    }
}

/// The captures of a match, or the whole match if the pattern has none.
fn captures(matcher: &Matcher<'_>, whole: &Range<usize>) -> mlua::Result<MultiValue> {
    (0..matcher.captures_len().max(1)).map(|index| matcher.capture(index, whole)).collect()
}

fn positions(found: &Range<usize>) -> MultiValue {
    [found.start + 1, found.end].into_iter().map(|it| Value::Integer(it as i64)).collect()
}

fn no_match() -> MultiValue {
    MultiValue::from_iter([Value::Nil])
}

/// `string.find(text, pattern [, start [, is_plain]])`
pub(super) fn find(parameters: &Parameters<'_>) -> mlua::Result<MultiValue> {
    let (text, wanted) = (parameters.text(1)?, parameters.text(2)?);
    let (start, pattern) = (start(parameters, text.len())?, pattern(parameters, &wanted)?);
    let is_special = |byte| SPECIAL_BYTES.contains(byte);
    if parameters.get(4).is_some_and(is_true) || !pattern.iter().any(is_special) {
        let offset = memchr::memmem::find(&text[start..], &wanted);
        parameters.spend_bytes(offset.unwrap_or(text.len() - start))?;
        let found = offset.map(|offset| start + offset..start + offset + wanted.len());
        return Ok(found.as_ref().map_or_else(no_match, positions));
    }
    let (pattern, starts) = anchor(pattern, start, text.len());
    let mut matcher = Matcher::new(parameters, &text, pattern);
    let Some(found) = matcher.find(starts)? else { return Ok(no_match()) };
    let mut results = positions(&found);
    for index in 0..matcher.captures_len() {
        results.push_back(matcher.capture(index, &found)?);
    }
    Ok(results)
}

/// `string.match(text, pattern [, start])`
pub(super) fn first_match(parameters: &Parameters<'_>) -> mlua::Result<MultiValue> {
    let (text, wanted) = (parameters.text(1)?, parameters.text(2)?);
    let (start, pattern) = (start(parameters, text.len())?, pattern(parameters, &wanted)?);
    let (pattern, starts) = anchor(pattern, start, text.len());
    let mut matcher = Matcher::new(parameters, &text, pattern);
    matcher.find(starts)?.map_or_else(|| Ok(no_match()), |found| captures(&matcher, &found))
}

/// `string.gmatch(text, pattern)`. The iterator is a function in Lua, because Rust can refer to
/// only a few thousand strings.
pub(super) fn all_matches(parameters: &Parameters<'_>) -> mlua::Result<Function> {
    let (lua, text, pattern) = (parameters.lua, parameters.string(1)?, parameters.string(2)?);
    Registered::Iterator.get(lua)?.call((Registered::NextMatch.get(lua)?, text, pattern))
}

/// A step of `string.gmatch`: takes text, pattern and offset. Returns the next offset and the
/// captures, or nothing.
pub(super) fn next_match(parameters: &Parameters<'_>) -> mlua::Result<MultiValue> {
    let (text, wanted) = (parameters.text(1)?, parameters.text(2)?);
    let mut matcher = Matcher::new(parameters, &text, pattern(parameters, &wanted)?);
    let Some(found) = matcher.find(parameters.long(3)? as usize..text.len() + 1)? else {
        return Ok(MultiValue::new());
    };
    let mut results = captures(&matcher, &found)?;
    results.push_front(Value::Integer(found.end.max(found.start + 1) as i64));
    Ok(results)
}

/// `string.gsub(text, pattern, replacement [, count])`
pub(super) fn replace(parameters: &Parameters<'_>) -> mlua::Result<(LuaString, i64)> {
    let (text, wanted) = (parameters.text(1)?, parameters.text(2)?);
    let count_max = parameters.int_or(4, text.len() as i64 + 1)?;
    let replacement = match parameters.get(3) {
        Some(value @ (Value::Table(_) | Value::Function(_))) => value.clone(),
        Some(Value::String(_) | Value::Integer(_) | Value::Number(_)) => {
            Value::String(parameters.string(3)?)
        }
        _ => return parameters.refuse(3, "string/function/table expected"),
    };
    let (pattern, mut starts) = anchor(pattern(parameters, &wanted)?, 0, text.len());
    let mut matcher = Matcher::new(parameters, &text, pattern);
    let (mut output, mut copied, mut count) = (Buffer::new(parameters.lua), 0, 0);
    while count < count_max
        && let Some(found) = matcher.find(starts.clone())?
    {
        output.push(&text[copied..found.start])?;
        push_replacement(&mut output, &replacement, &matcher, &text, &found)?;
        (copied, starts.start) = (found.end, found.end.max(found.start + 1));
        count += 1;
    }
    output.push(&text[copied..])?;
    Ok((output.into_string()?, count))
}

fn push_replacement(
    output: &mut Buffer<'_>,
    replacement: &Value,
    matcher: &Matcher<'_>,
    text: &[u8],
    found: &Range<usize>,
) -> mlua::Result<()> {
    let (lua, whole) = (output.lua, &text[found.clone()]);
    let value = match replacement {
        Value::String(template) => {
            return push_template(output, &template.as_bytes(), whole, |index| {
                matcher.capture(index, found)
            });
        }
        Value::Function(function) => call(lua, function, captures(matcher, found)?)?,
        table => call(lua, &Registered::Index.get(lua)?, (table, matcher.capture(0, found)?))?,
    };
    if is_true(&value) { push_value(output, &value) } else { output.push(whole) }
}

/// Appends a replacement in which `%0` stands for the match, and `%1` to `%9` for its captures.
fn push_template(
    output: &mut Buffer<'_>,
    mut template: &[u8],
    whole: &[u8],
    capture: impl Fn(usize) -> mlua::Result<Value>,
) -> mlua::Result<()> {
    while let Some(mark) = memchr::memchr(b'%', template) {
        output.push(&template[..mark])?;
        // After a `%` at the end, Lua copies the zero byte that terminates the string.
        match template.get(mark + 1).copied().unwrap_or(0) {
            b'0' => output.push(whole)?,
            digit @ b'1'..=b'9' => push_value(output, &capture(usize::from(digit - b'1'))?)?,
            byte => output.push(&[byte])?,
        }
        template = template.get(mark + 2..).unwrap_or_default();
    }
    output.push(template)
}

fn push_value(output: &mut Buffer<'_>, value: &Value) -> mlua::Result<()> {
    match to_string(output.lua, value)? {
        Some(text) => output.push(&text.as_bytes()),
        None => raise(output.lua, format!("invalid replacement value (a {})", type_name(value))),
    }
}
