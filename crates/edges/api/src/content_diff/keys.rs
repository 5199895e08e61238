//! Flattens properties, JSON, TOML and YAML into values by key path.

use super::{Budget, DEPTH_MAX, Keys};
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use syntax::yaml::Node;

/// Memory that the TOML parser needs for each token, in bytes.
const TOML_TOKEN_COST: usize = 32;

pub(super) fn properties(text: &str, budget: &mut Budget) -> Option<Keys> {
    let mut keys = Keys::new();
    for property in syntax::properties::parse(text) {
        let path = document_prefix(property.document) + &property.key;
        budget.take_key(&path)?;
        keys.insert(path, property.value);
    }
    Some(keys)
}

pub(super) fn yaml(text: &str, budget: &mut Budget) -> Option<Keys> {
    let mut keys = Keys::new();
    for (document, root) in syntax::yaml::parse(text).ok()?.iter().enumerate() {
        match root.as_str() {
            Some("") => continue,
            Some(_) => return None,
            None => {}
        }
        let mut reader = Reader::new(budget);
        reader.add_yaml(root)?;
        let prefix = document_prefix(document);
        keys.extend(reader.keys.into_iter().map(|(path, value)| (prefix.clone() + &path, value)));
    }
    Some(keys)
}

/// Start of the paths in a document: nothing for the first one, then `[2] ` and so on.
fn document_prefix(position: usize) -> String {
    if position == 0 { String::new() } else { format!("[{}] ", position + 1) }
}

pub(super) fn json(text: &str, budget: &mut Budget) -> Option<Keys> {
    let mut reader = Reader::new(budget);
    reader.add_json(serde_json::from_str(text).ok()?, 0)?;
    Some(reader.keys)
}

pub(super) fn toml(text: &str, budget: &mut Budget) -> Option<Keys> {
    budget.take_parser_memory(syntax::toml::count_tokens(text).ok()? * TOML_TOKEN_COST)?;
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

    /// Adds the value at the current path, or the values below it. Values keep their JSON text,
    /// because parsed numbers could lose digits.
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

    /// Also returns `None` if a key is not a scalar.
    fn add_yaml(&mut self, node: &Node<'_>) -> Option<()> {
        // Aliases can repeat a long value.
        self.budget.take_parser_memory(node.as_str().map_or(0, str::len))?;
        match node {
            Node::Plain(text) => self.add_value(text),
            Node::Text(text) => self.add_value(&format!("\"{text}\"")),
            Node::Sequence(items) if items.is_empty() => self.add_value("[]"),
            Node::Mapping(entries) if entries.is_empty() => self.add_value("{}"),
            Node::Sequence(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.below(&index.to_string(), |reader| reader.add_yaml(item))?;
                }
            }
            Node::Mapping(entries) => {
                for (key, value) in entries {
                    self.below(key.as_str()?, |reader| reader.add_yaml(value))?;
                }
            }
        }
        Some(())
    }

    /// Adds a value at the current path. Names can contain dots, so a path can have several values,
    /// for example `a.b` in `{"a.b": 1, "a": {"b": 2}}`.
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
