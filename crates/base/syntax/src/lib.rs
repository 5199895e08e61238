//! Syntax checks for the formats of configs.
//!
//! Contents are untrusted. Libraries parse them, and this crate bounds the time, memory and stack
//! that they may use. A content beyond these bounds is an error, because it has not been checked.
//!
//! Two rules go beyond the specifications:
//!
//! * A key must not be repeated, even where the format tolerates it, because one of the values
//!   would be ignored.
//! * In JSON, TOML and XML, a `${…}` placeholder may stand for any value. YAML and properties must
//!   be valid as they are, because Spring parses them before it replaces placeholders.
#![forbid(unsafe_code)]

mod json;
mod placeholders;
pub mod properties;
#[cfg(test)]
mod tests;
pub mod toml;
mod xml;
pub mod yaml;

use std::fmt::{self, Display};

/// Maximum nesting depth of a content.
pub const DEPTH_MAX: usize = 64;
/// Maximum number of tokens, nodes or keys that a parser holds in memory for one content.
pub const ITEMS_MAX: usize = 250_000;
/// Maximum length of a YAML `%TAG` directive or an XML namespace URI. Parsers copy or compare it at
/// every use.
const URI_BYTES_MAX: usize = 256;
/// Maximum length of an error's reason, which can quote the content.
const REASON_CHARS_MAX: usize = 200;

/// A format that has a syntax.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// YAML, with any number of documents.
    Yaml,
    /// JSON, without comments.
    Json,
    /// TOML 1.1.
    Toml,
    /// Well-formed XML. Schemas are not consulted.
    Xml,
    /// Java properties, with Spring's document separators.
    Properties,
}

impl Format {
    /// The format of a config type such as `yaml`. `None` for types that accept any text.
    #[must_use]
    pub fn of_type(content_type: &str) -> Option<Self> {
        match content_type {
            "yaml" => Some(Self::Yaml),
            "json" => Some(Self::Json),
            "toml" => Some(Self::Toml),
            "xml" => Some(Self::Xml),
            "properties" => Some(Self::Properties),
            _ => None,
        }
    }

    /// Checks a content.
    ///
    /// # Errors
    /// At the first mistake, or where the content exceeds a limit.
    pub fn check(self, text: &str) -> Result<(), Error> {
        let text = without_byte_order_mark(text);
        let Err(error) = self.parse(text) else { return Ok(()) };
        if matches!(self, Self::Yaml | Self::Properties) {
            return Err(error);
        }
        match placeholders::replace(text) {
            Some(replaced) => self.parse(&replaced),
            None => Err(error),
        }
    }

    fn parse(self, text: &str) -> Result<(), Error> {
        match self {
            Self::Yaml => yaml::check(text),
            Self::Json => json::check(text),
            Self::Toml => toml::check(text),
            Self::Xml => xml::check(text),
            Self::Properties => properties::check(text),
        }
    }
}

impl Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Yaml => "YAML",
            Self::Json => "JSON",
            Self::Toml => "TOML",
            Self::Xml => "XML",
            Self::Properties => "properties",
        })
    }
}

/// A mistake in a content.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column}: {reason}")]
pub struct Error {
    /// Line number, starting at 1.
    pub line: usize,
    /// Column in characters, starting at 1.
    pub column: usize,
    /// What is wrong.
    pub reason: String,
}

impl Error {
    fn new(line: usize, column: usize, reason: impl Display) -> Self {
        Self { line, column, reason: reason.to_string().chars().take(REASON_CHARS_MAX).collect() }
    }

    /// An error at the character that contains this byte of the text.
    fn at_byte(text: &str, offset: usize, reason: impl Display) -> Self {
        let before = (0..=offset.min(text.len())).rev().find_map(|end| text.get(..end));
        let mut lines = before.unwrap_or_default().rsplit('\n');
        let column = lines.next().unwrap_or_default().chars().count() + 1;
        Self::new(lines.count() + 1, column, reason)
    }
}

/// Reasons that several formats share.
#[derive(Debug, thiserror::Error)]
enum Reason<'a> {
    #[error("duplicate key `{0}`")]
    DuplicateKey(&'a str),
    #[error("nested more than {DEPTH_MAX} levels deep")]
    TooDeep,
    #[error("too large to be checked: more than {0} {1}")]
    TooMany(usize, &'static str),
}

fn without_byte_order_mark(text: &str) -> &str {
    text.strip_prefix('\u{feff}').unwrap_or(text)
}
