//! Flattens YAML into values by key path, reading it line by line.
//!
//! The reader knows nested maps, lists and block scalars. It accepts invalid YAML, because configs
//! often contain placeholders. A line that the reader does not recognize is appended to the
//! previous value. So every changed line shows up as a difference, unless it is a comment. Anchors
//! and aliases are plain text, so nothing is expanded.

use super::{Budget, DEPTH_MAX, Keys};
use std::collections::BTreeMap;

/// One nesting level: a map key or list item that encloses the current line.
struct Level {
    /// Indentation rank: twice the column, plus one for a list item. Adding one nests a list item
    /// under its key even if both begin in the same column, which YAML allows.
    column: usize,
    /// Length of the path without this level.
    parent: usize,
}

struct Reader<'a> {
    budget: &'a mut Budget,
    /// Positions in `values` by path.
    keys: BTreeMap<String, usize>,
    values: Vec<String>,
    levels: Vec<Level>,
    /// Path of the current level. It starts with the number of the document, if it is not the first one.
    path: String,
    /// Length of the prefix with the document number, such as `[2] `, in `path`.
    root: usize,
    /// Number of items of each list so far.
    items: BTreeMap<String, usize>,
    /// Index in `values` of the value that was read last.
    last: Option<usize>,
    /// Column of the key or list item whose value is the current block scalar (`|` or `>`).
    block: Option<usize>,
    /// Number of the current document, if it is not the first one.
    document: Option<usize>,
}

/// Reads the values by key. Returns `None` if there are too many or too deep keys.
pub(super) fn read(text: &str, budget: &mut Budget) -> Option<Keys> {
    let mut reader = Reader {
        budget,
        keys: BTreeMap::new(),
        values: Vec::new(),
        levels: Vec::new(),
        path: String::new(),
        root: 0,
        items: BTreeMap::new(),
        last: None,
        block: None,
        document: None,
    };
    text.lines().try_for_each(|line| reader.line(line))?;
    let Reader { keys, mut values, .. } = reader;
    Some(keys.into_iter().map(|(path, at)| (path, std::mem::take(&mut values[at]))).collect())
}

impl Reader<'_> {
    fn line(&mut self, line: &str) -> Option<()> {
        let rest = line.trim_start_matches(' ');
        let column = line.len() - rest.len();
        if let Some(parent) = self.block {
            if rest.is_empty() || column > parent {
                self.append(line);
                return Some(());
            }
            self.block = None;
        }
        if rest.trim().is_empty() || rest.starts_with('#') {
            return Some(());
        }
        if line.trim_end() == "---" {
            self.begin_document();
            return Some(());
        }
        let (column, rest, item_column) = self.list_items(column, rest)?;
        match (split_pair(rest), item_column) {
            (Some((key, value)), _) => {
                self.enter(2 * column, key)?;
                self.value(column, value);
            }
            (None, Some(item_column)) => self.value(item_column, rest),
            (None, None) => self.append(rest),
        }
        Some(())
    }

    fn begin_document(&mut self) {
        self.path.clear();
        if !self.keys.is_empty() {
            let number = self.document.unwrap_or(1) + 1;
            self.document = Some(number);
            self.path = format!("[{number}] ");
        }
        self.root = self.path.len();
        self.levels.clear();
        self.items.clear();
    }

    /// Enters the list items at the start of a line, such as `- - a`. Returns the rest of the line with its column, and
    /// the column of the last item.
    fn list_items<'a>(
        &mut self,
        mut column: usize,
        mut rest: &'a str,
    ) -> Option<(usize, &'a str, Option<usize>)> {
        let mut item_column = None;
        while let Some(item) = rest.strip_prefix('-')
            && (item.is_empty() || item.starts_with(' '))
        {
            let level = 2 * column + 1;
            self.leave(level);
            let count = self.items.entry(self.path.clone()).or_default();
            let index = *count;
            *count += 1;
            self.enter(level, &index.to_string())?;
            item_column = Some(column);
            let item_text = item.trim_start_matches(' ');
            column += rest.len() - item_text.len();
            rest = item_text;
        }
        Some((column, rest, item_column))
    }

    fn leave(&mut self, column: usize) {
        while let Some(level) = self.levels.pop_if(|level| level.column >= column) {
            self.path.truncate(level.parent);
        }
    }

    fn enter(&mut self, column: usize, name: &str) -> Option<()> {
        self.leave(column);
        if self.levels.len() == DEPTH_MAX {
            return None;
        }
        // A key with other keys below it has no value of its own.
        if self.keys.get(&self.path).is_some_and(|at| self.values[*at].is_empty()) {
            self.keys.remove(&self.path);
        }
        self.levels.push(Level { column, parent: self.path.len() });
        if self.path.len() > self.root {
            self.path.push('.');
        }
        self.path.push_str(name);
        self.budget.take_key(&self.path)?;
        self.last = Some(self.value_at_path());
        Some(())
    }

    /// Position of the value at the current path. Adds an empty value if there is none.
    fn value_at_path(&mut self) -> usize {
        *self.keys.entry(self.path.clone()).or_insert_with(|| {
            self.values.push(String::new());
            self.values.len() - 1
        })
    }

    fn value(&mut self, column: usize, value: &str) {
        if value.starts_with(['|', '>']) {
            self.block = Some(column);
        }
        self.append(value);
    }

    /// Adds text to the last value.
    fn append(&mut self, text: &str) {
        let at = self.last.unwrap_or_else(|| self.value_at_path());
        self.last = Some(at);
        let value = &mut self.values[at];
        if !value.is_empty() {
            value.push('\n');
        }
        value.push_str(text.trim_end());
    }
}

/// Splits `key: value`. The key can be in quotes.
fn split_pair(text: &str) -> Option<(&str, &str)> {
    if text.starts_with(['{', '[', '|', '>']) {
        return None;
    }
    let (key, rest) = match text.chars().next().filter(|c| ['"', '\''].contains(c)) {
        Some(quote) => text[1..].split_once(quote)?,
        None => text.split_at(end_of_key(text)?),
    };
    let value = rest.trim_start().strip_prefix(':')?;
    (value.is_empty() || value.starts_with(' ')).then(|| (key.trim_end(), value.trim()))
}

/// Position of the first colon before a space or the end of the line.
fn end_of_key(text: &str) -> Option<usize> {
    text.find(": ").or_else(|| text.trim_end().strip_suffix(':').map(str::len))
}
