//! Reads JSON. Also accepts numbers that JSON does not allow, such as hexadecimal ones, unless a
//! script forbids them.

use super::{Settings, settings_for_one_argument};
use crate::{
    error::{Result, raise},
    libraries::DEPTH_MAX,
    vm::{Lua, Results, Value},
};
use std::borrow::Cow;

/// A token of JSON.
#[derive(Debug)]
enum Token<'t> {
    /// One of `{}[]:,`.
    Mark(u8),
    Text(Cow<'t, [u8]>),
    Number(f64),
    Boolean(bool),
    Null,
    End,
    Invalid(&'static str),
}

impl Token<'_> {
    fn name(&self) -> &'static str {
        match self {
            Self::Mark(b'{') => "T_OBJ_BEGIN",
            Self::Mark(b'}') => "T_OBJ_END",
            Self::Mark(b'[') => "T_ARR_BEGIN",
            Self::Mark(b']') => "T_ARR_END",
            Self::Mark(b':') => "T_COLON",
            Self::Mark(_) => "T_COMMA",
            Self::Text(_) => "T_STRING",
            Self::Number(_) => "T_NUMBER",
            Self::Boolean(_) => "T_BOOLEAN",
            Self::Null => "T_NULL",
            Self::End => "T_END",
            Self::Invalid(problem) => problem,
        }
    }
}

struct Parser<'t> {
    settings: Settings,
    text: &'t [u8],
    at: usize,
    /// Start of the last token, or the position of an error in it.
    token_at: usize,
}

/// `cjson.decode(text)`
pub(super) fn parse<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (settings, text) = (settings_for_one_argument(lua)?, lua.text(1)?);
    if text.len() >= 2 && text[..2].contains(&0) {
        return raise("JSON parser does not support UTF-16 or UTF-32");
    }
    let mut parser = Parser { settings, text, at: 0, token_at: 0 };
    let first = parser.next();
    let value = parser.value(lua, first, 0)?;
    match parser.next() {
        Token::End => Ok(value.into()),
        other => parser.refuse("the end", &other),
    }
}

impl<'t> Parser<'t> {
    fn refuse<T>(&self, expected: &str, found: &Token<'_>) -> Result<T> {
        let (found, at) = (found.name(), self.token_at + 1);
        raise(format!("Expected {expected} but found {found} at character {at}"))
    }

    fn peek(&self, offset: usize) -> u8 {
        self.text.get(self.at + offset).copied().unwrap_or(0)
    }

    /// Moves past `word` if it comes next.
    fn skip(&mut self, word: &[u8]) -> bool {
        let is_next = self.text[self.at..].starts_with(word);
        if is_next {
            self.at += word.len();
        }
        is_next
    }

    fn next(&mut self) -> Token<'t> {
        while matches!(self.peek(0), b' ' | b'\t' | b'\n' | b'\r') {
            self.at += 1;
        }
        self.token_at = self.at;
        match self.peek(0) {
            0 => Token::End,
            b't' if self.skip(b"true") => Token::Boolean(true),
            b'f' if self.skip(b"false") => Token::Boolean(false),
            b'n' if self.skip(b"null") => Token::Null,
            mark @ (b'{' | b'}' | b'[' | b']' | b':' | b',') => {
                self.at += 1;
                Token::Mark(mark)
            }
            b'"' => match self.string() {
                Ok(text) => Token::Text(text),
                Err(problem) => {
                    self.token_at = self.at;
                    Token::Invalid(problem)
                }
            },
            b'-' | b'0'..=b'9' => self.number(),
            b'+' | b'i' | b'I' | b'n' | b'N' if self.settings.reads_invalid_numbers => {
                match self.number() {
                    number @ Token::Number(_) => number,
                    _ => Token::Invalid("invalid token"),
                }
            }
            _ => Token::Invalid("invalid token"),
        }
    }

    fn number(&mut self) -> Token<'t> {
        let (number, len) = read_number(&self.text[self.at..]);
        let is_strict = is_json_number(&self.text[self.at..]);
        if len == 0 || !is_strict && !self.settings.reads_invalid_numbers {
            return Token::Invalid("invalid number");
        }
        self.at += len;
        Token::Number(number)
    }

    /// Reads a string. The position must be at the opening quote. After an error, the position is
    /// at the invalid character.
    fn string(&mut self) -> std::result::Result<Cow<'t, [u8]>, &'static str> {
        let rest = &self.text[self.at + 1..];
        let plain = &rest[..memchr::memchr3(b'"', b'\\', 0, rest).unwrap_or(rest.len())];
        self.at += 1 + plain.len();
        if self.skip(b"\"") {
            return Ok(Cow::Borrowed(plain));
        }
        self.unescape(plain.to_vec()).map(Cow::Owned)
    }

    /// Appends the rest of a string to `text`.
    fn unescape(&mut self, mut text: Vec<u8>) -> std::result::Result<Vec<u8>, &'static str> {
        loop {
            match self.peek(0) {
                b'"' => {
                    self.at += 1;
                    return Ok(text);
                }
                0 => return Err("unexpected end of string"),
                b'\\' if self.peek(1) == b'u' => {
                    let letter = self.unicode().ok_or("invalid unicode escape code")?;
                    text.extend(letter.encode_utf8(&mut [0; 4]).as_bytes());
                    continue;
                }
                b'\\' => {
                    text.push(match self.peek(1) {
                        byte @ (b'"' | b'\\' | b'/') => byte,
                        b'b' => 0x08,
                        b't' => b'\t',
                        b'n' => b'\n',
                        b'f' => 0x0c,
                        b'r' => b'\r',
                        _ => return Err("invalid escape code"),
                    });
                    self.at += 1;
                }
                byte => text.push(byte),
            }
            self.at += 1;
        }
    }

    /// Reads `\uXXXX`, or a surrogate pair of two such escapes.
    fn unicode(&mut self) -> Option<char> {
        let unit = |offset: usize| {
            let digits = self.text.get(self.at + offset + 2..self.at + offset + 6)?;
            let is_escape = self.peek(offset) == b'\\' && self.peek(offset + 1) == b'u';
            let is_hex = digits.iter().all(u8::is_ascii_hexdigit);
            let digits = std::str::from_utf8(digits).ok().filter(|_| is_escape && is_hex)?;
            u16::from_str_radix(digits, 16).ok()
        };
        let first = unit(0)?;
        let is_pair = (0xd800..0xdc00).contains(&first);
        let units = if is_pair { vec![first, unit(6)?] } else { vec![first] };
        let letter = char::decode_utf16(units.iter().copied()).next()?.ok()?;
        self.at += 6 * units.len();
        Some(letter)
    }

    fn value<'l>(
        &mut self,
        lua: &mut Lua<'l>,
        token: Token<'_>,
        depth: usize,
    ) -> Result<Value<'l>> {
        lua.spend_bytes(self.at - self.token_at)?;
        match token {
            Token::Text(text) => lua.create_string(&text).map(Value::String),
            Token::Number(number) => Ok(Value::Number(number)),
            Token::Boolean(value) => Ok(Value::Boolean(value)),
            Token::Null => Ok(Value::Null),
            Token::Mark(b'{') => self.object(lua, depth + 1),
            Token::Mark(b'[') => self.array(lua, depth + 1),
            other => self.refuse("value", &other),
        }
    }

    fn check_depth(&self, depth: usize) -> Result<()> {
        if depth as f64 <= self.settings.decode_depth && depth <= DEPTH_MAX {
            return Ok(());
        }
        let at = self.at;
        raise(format!("Found too many nested data structures ({depth}) at character {at}"))
    }

    /// Tables grow field by field, as in Redis, because their growth determines the order of
    /// `pairs`.
    fn object<'l>(&mut self, lua: &mut Lua<'l>, depth: usize) -> Result<Value<'l>> {
        self.check_depth(depth)?;
        let table = lua.create_table(0, 0)?;
        let mut token = self.next();
        if matches!(token, Token::Mark(b'}')) {
            return Ok(table.into());
        }
        loop {
            let Token::Text(key) = token else { return self.refuse("object key string", &token) };
            let colon = self.next();
            if !matches!(colon, Token::Mark(b':')) {
                return self.refuse("colon", &colon);
            }
            let first = self.next();
            let lua = &mut lua.scope();
            let value = self.value(lua, first, depth)?;
            lua.set(table, &*key, value)?;
            match self.next() {
                Token::Mark(b'}') => return Ok(table.into()),
                Token::Mark(b',') => token = self.next(),
                other => return self.refuse("comma or object end", &other),
            }
        }
    }

    fn array<'l>(&mut self, lua: &mut Lua<'l>, depth: usize) -> Result<Value<'l>> {
        self.check_depth(depth)?;
        let table = lua.create_table(0, 0)?;
        let mut token = self.next();
        if matches!(token, Token::Mark(b']')) {
            return Ok(table.into());
        }
        for number in 1_usize.. {
            let lua = &mut lua.scope();
            let value = self.value(lua, token, depth)?;
            lua.set(table, number, value)?;
            match self.next() {
                Token::Mark(b']') => break,
                Token::Mark(b',') => token = self.next(),
                other => return self.refuse("comma or array end", &other),
            }
        }
        Ok(table.into())
    }
}

/// Whether the number at the start of a text has a form that JSON allows.
fn is_json_number(text: &[u8]) -> bool {
    let digits = text.strip_prefix(b"-").unwrap_or(text);
    match digits {
        [b'0', b'0'..=b'9' | b'x' | b'X', ..] => false,
        [first, ..] => first.is_ascii_digit(),
        [] => false,
    }
}

/// Reads a number like `strtod` in C. Returns the number and its length in bytes. The length is 0
/// if there is no number.
fn read_number(text: &[u8]) -> (f64, usize) {
    let sign = usize::from(matches!(text.first(), Some(b'-' | b'+')));
    let factor = if text.first() == Some(&b'-') { -1.0 } else { 1.0 };
    let rest = &text[sign..];
    let begins = |word: &str| {
        rest.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word.as_bytes()))
    };
    for (word, value) in [("infinity", f64::INFINITY), ("inf", f64::INFINITY), ("nan", f64::NAN)] {
        if begins(word) {
            return (factor * value, sign + word.len());
        }
    }
    if begins("0x") && rest.get(2).is_some_and(u8::is_ascii_hexdigit) {
        let digits = rest[2..].iter().take_while(|digit| digit.is_ascii_hexdigit());
        let (value, len) = digits.fold((0.0, 0), |(value, len), digit| {
            let digit = (*digit as char).to_digit(16).unwrap_or(0);
            (value * 16.0 + f64::from(digit), len + 1)
        });
        return (factor * value, sign + 2 + len);
    }
    let len = decimal_length(rest);
    let number = std::str::from_utf8(&rest[..len]).ok().and_then(|text| text.parse::<f64>().ok());
    number.map_or((0.0, 0), |number| (factor * number, sign + len))
}

/// Length of the decimal number at the start of a text.
fn decimal_length(text: &[u8]) -> usize {
    let digits = |from: usize| {
        text.get(from..).unwrap_or_default().iter().take_while(|byte| byte.is_ascii_digit()).count()
    };
    let mut len = digits(0);
    if text.get(len) == Some(&b'.') {
        len += 1 + digits(len + 1);
    }
    if matches!(text.get(len), Some(b'e' | b'E')) {
        let sign = usize::from(matches!(text.get(len + 1), Some(b'-' | b'+')));
        let exponent = digits(len + 1 + sign);
        if exponent > 0 {
            len += 1 + sign + exponent;
        }
    }
    len
}
