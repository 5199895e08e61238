//! Reads the formats of configs: syntax checks, keys and values, secrets, and promotion by key.
//!
//! Each format is read into the same tree, which [`Format::keys`] flattens. The comparison, the
//! mask and the promotion all use those [`Keys`], so they agree with each other.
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

mod index;
mod json;
mod keys;
mod placeholders;
mod promotion;
pub mod properties;
mod secrets;
#[cfg(test)]
mod tests;
mod text;
mod toml;
mod tree;
mod xml;
mod yaml;

pub use keys::{Change, Entry, Keys, property_of, without_document};
pub use promotion::PromotionError;
pub use secrets::secret_parts;
pub use text::{Line, is_invisible, line_end, lines};

use std::fmt::{self, Display};

/// Maximum nesting depth of a content.
pub const DEPTH_MAX: usize = 64;
/// Maximum number of tokens, nodes or keys that a parser holds in memory for one content.
pub const ITEMS_MAX: usize = 250_000;
/// Maximum size of a content whose keys are read.
pub const KEYED_BYTES_MAX: usize = 2 << 20;
/// Maximum memory for the keys of one content. Each key repeats the names around it, and each alias
/// its value, so the size of the content does not bound this.
pub const FLATTENED_BYTES_MAX: usize = 8 << 20;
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
        let check = match self {
            Self::Yaml => return yaml::read(text).map(drop),
            Self::Properties => return properties::check(text),
            Self::Json => json::check,
            Self::Toml => toml::check,
            Self::Xml => xml::check,
        };
        let text = &text[text::content_start(text)..];
        placeholders::tolerate(text, |placeholder| placeholder.chars().count(), check)
    }

    /// Reads the keys and values of a content. Unlike [`Self::check`], it accepts a blank content
    /// and a repeated property.
    ///
    /// # Errors
    /// At the first mistake, or where the content exceeds a limit.
    pub fn keys(self, text: &str) -> Result<Keys<'_>, Error> {
        self.keys_within(text, FLATTENED_BYTES_MAX)
    }

    /// Whether Spring's rules for profiles and the names of keys apply.
    fn is_of_spring(self) -> bool {
        matches!(self, Self::Yaml | Self::Properties)
    }

    fn keys_within(self, text: &str, memory_max: usize) -> Result<Keys<'_>, Error> {
        if text.len() > KEYED_BYTES_MAX {
            return Err(Error::new(1, 1, Reason::TooMany(KEYED_BYTES_MAX, "bytes")));
        }
        let documents = match self {
            Self::Yaml => yaml::read(text)?,
            Self::Properties => properties::read(text)?,
            _ if text.trim_ascii().is_empty() => Vec::new(),
            Self::Json => vec![placeholders::tolerate(text, str::len, |it| json::read(it, text))?],
            Self::Toml => vec![toml::read(text)?],
            Self::Xml => vec![xml::read(text)?],
        };
        keys::flatten(self, text, &documents, memory_max)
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
    memory: usize,
}

impl Error {
    /// The [memory](Keys::memory) of the keys that were read before the error.
    #[must_use]
    pub fn memory(&self) -> usize {
        self.memory
    }

    fn new(line: usize, column: usize, reason: impl Display) -> Self {
        let reason = reason.to_string().chars().take(REASON_CHARS_MAX).collect();
        Self { line, column, reason, memory: 0 }
    }

    /// An error at the character that contains this byte of the text.
    fn at_byte(text: &str, offset: usize, reason: impl Display) -> Self {
        Self::in_format(None, text, offset, reason)
    }

    /// Like `at_byte`, with the line ends of a format.
    fn in_format(format: Option<Format>, text: &str, offset: usize, reason: impl Display) -> Self {
        let start = text::content_start(text);
        let before = (0..=offset.min(text.len())).rev().find_map(|end| text.get(start..end));
        match lines(format, before.unwrap_or_default()).zip(1..).last() {
            Some((Line { text, end: "", .. }, line)) => {
                Self::new(line, text.chars().count() + 1, reason)
            }
            Some((_, line)) => Self::new(line + 1, 1, reason),
            None => Self::new(1, 1, reason),
        }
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
