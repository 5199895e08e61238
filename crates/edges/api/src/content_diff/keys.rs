//! Flattens properties, JSON and TOML into values by key path.

use super::{Budget, DEPTH_MAX, Keys};
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use toml_parser::{Source, lexer::TokenKind};

/// Memory that the TOML parser needs for each token, in bytes.
const TOML_TOKEN_COST: usize = 32;

/// Reads the properties format of Java (`java.util.Properties`), without resolving escapes.
pub(super) fn properties(text: &str, budget: &mut Budget) -> Option<Keys> {
    let mut keys = Keys::new();
    let mut lines = text.lines().map(str::trim_start);
    while let Some(mut part) = lines.next() {
        if part.is_empty() || part.starts_with(['#', '!']) {
            continue;
        }
        let mut line = String::new();
        while ends_with_escape(part) {
            line.push_str(&part[..part.len() - 1]);
            part = lines.next().unwrap_or_default();
        }
        line.push_str(part);
        let (key, rest) = line.split_at(end_of_key(&line));
        let rest = rest.trim_start();
        let value = rest.strip_prefix(['=', ':']).unwrap_or(rest).trim_start();
        budget.take_key(key)?;
        keys.insert(key.to_owned(), value.to_owned());
    }
    Some(keys)
}

/// Whether the line ends with a backslash that is not escaped itself.
fn ends_with_escape(line: &str) -> bool {
    line.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1
}

/// Position of the first separator that is not escaped.
fn end_of_key(line: &str) -> usize {
    let mut escaped = false;
    for (at, c) in line.char_indices() {
        if !escaped && (c == '=' || c == ':' || c.is_whitespace()) {
            return at;
        }
        escaped = c == '\\' && !escaped;
    }
    line.len()
}

pub(super) fn json(text: &str, budget: &mut Budget) -> Option<Keys> {
    let mut reader = Reader::new(budget);
    reader.add_json(serde_json::from_str(text).ok()?, 0)?;
    Some(reader.keys)
}

pub(super) fn toml(text: &str, budget: &mut Budget) -> Option<Keys> {
    check_toml(text, budget)?;
    let mut reader = Reader::new(budget);
    reader.add_toml(&toml::Value::Table(toml::from_str(text).ok()?))?;
    Some(reader.keys)
}

/// Collects the values of a parsed content. All methods return `None` when the budget is spent.
struct Reader<'a> {
    keys: Keys,
    path: String,
    budget: &'a mut Budget,
}

impl<'a> Reader<'a> {
    fn new(budget: &'a mut Budget) -> Self {
        Self { keys: Keys::new(), path: String::new(), budget }
    }

    /// Adds the value at the current path, or the values below it. Values keep their JSON text, because parsed numbers
    /// could lose digits.
    fn add_json(&mut self, value: &RawValue, depth: usize) -> Option<()> {
        let text = value.get();
        if depth < DEPTH_MAX && text.starts_with(['{', '[']) {
            // The budget is charged at each level, because each level parses the text of its value
            // again.
            self.budget.take_parser_memory(text.len())?;
            if let Ok(fields) = serde_json::from_str::<BTreeMap<String, &RawValue>>(text)
                && !fields.is_empty()
            {
                let mut fields = fields.into_iter();
                return fields.try_for_each(|(name, value)| {
                    self.below(&name, |reader| reader.add_json(value, depth + 1))
                });
            }
            if let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(text)
                && !items.is_empty()
            {
                let mut items = items.into_iter().enumerate();
                return items.try_for_each(|(index, value)| {
                    self.below(&index.to_string(), |reader| reader.add_json(value, depth + 1))
                });
            }
        }
        self.add_value(text);
        Some(())
    }

    fn add_toml(&mut self, value: &toml::Value) -> Option<()> {
        match value {
            toml::Value::Table(fields) if !fields.is_empty() => {
                let mut fields = fields.iter();
                fields
                    .try_for_each(|(name, value)| self.below(name, |reader| reader.add_toml(value)))
            }
            toml::Value::Array(items) if !items.is_empty() => {
                let mut items = items.iter().enumerate();
                items.try_for_each(|(index, value)| {
                    self.below(&index.to_string(), |reader| reader.add_toml(value))
                })
            }
            value => {
                self.add_value(&value.to_string());
                Some(())
            }
        }
    }

    /// Adds a value at the current path. Names can contain dots, so a path can have several values, for example `a.b`
    /// in `{"a.b": 1, "a": {"b": 2}}`.
    fn add_value(&mut self, text: &str) {
        let value = self.keys.entry(self.path.clone()).or_default();
        if !value.is_empty() {
            value.push('\n');
        }
        value.push_str(text);
    }

    fn below(&mut self, name: &str, add: impl FnOnce(&mut Self) -> Option<()>) -> Option<()> {
        let parent = self.path.len();
        if parent > 0 {
            self.path.push('.');
        }
        self.path.push_str(name);
        self.budget.take_key(&self.path)?;
        add(self)?;
        self.path.truncate(parent);
        Some(())
    }
}

/// Checks depth and size before the parser runs. The parser has separate depth limits for brackets,
/// dotted keys and table headers. A content that combines all three can still overflow the parser's
/// stack.
fn check_toml(text: &str, budget: &mut Budget) -> Option<()> {
    // Stack of open brackets, each with the value of `outer` to restore when it closes.
    let mut open = Vec::new();
    let (mut outer, mut depth) = (0, 0);
    for token in Source::new(text).lex() {
        budget.take_parser_memory(TOML_TOKEN_COST)?;
        match token.kind() {
            TokenKind::Dot => depth += 1,
            TokenKind::LeftSquareBracket | TokenKind::LeftCurlyBracket => {
                open.push((token.kind(), outer));
                depth += 1;
                outer = depth;
            }
            TokenKind::RightSquareBracket => {
                outer = open.pop_if(|(kind, _)| *kind == TokenKind::LeftSquareBracket)?.1;
            }
            TokenKind::RightCurlyBracket => {
                outer = open.pop_if(|(kind, _)| *kind == TokenKind::LeftCurlyBracket)?.1;
            }
            TokenKind::Comma => depth = outer,
            TokenKind::Newline if open.is_empty() => depth = 0,
            _ => {}
        }
        if depth > DEPTH_MAX {
            return None;
        }
    }
    Some(())
}
