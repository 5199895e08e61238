//! YAML, as Spring reads it with SnakeYAML.
//!
//! The parser implements YAML 1.2, and SnakeYAML a dialect of 1.1. Where they differ, `input`
//! translates the text, or it is rejected. It must never be read in a way that Spring does not.
//!
//! An alias shares the node of its anchor, so parsing expands nothing. The limits apply to the
//! expanded documents, which callers can therefore walk recursively.

mod cursor;
mod input;
mod padding;
mod reader;

use crate::{
    Error, Format, ITEMS_MAX, Reason, URI_BYTES_MAX,
    text::{BYTE_ORDER_MARK, content_start},
    tree::Member,
};
use padding::Padding;
use std::fmt::Display;

/// Characters that can begin a token within brackets, where the parser may buffer all tokens before
/// its next event.
const INDICATORS: [char; 12] = [',', ':', '?', '[', '{', '"', '\'', '&', '*', '!', '#', '-'];

/// Reads the documents. Like Spring, accepts any indentation within brackets and quotes, which the
/// specification does not.
pub(crate) fn read(text: &str) -> Result<Vec<Member>, Error> {
    check_text(text)?;
    let first_error = match reader::read(text, &Padding::default()) {
        Ok(documents) => return Ok(documents),
        Err(error) => error,
    };
    let padding = Padding::find(text);
    if padding.is_empty() {
        return Err(first_error);
    }
    let documents = reader::read(text, &padding)?;
    if padding.is_enclosed_in(text, &documents) { Ok(documents) } else { Err(first_error) }
}

fn check_text(text: &str) -> Result<(), Error> {
    if text.len() > ITEMS_MAX
        && let Some((offset, _)) = text.match_indices(INDICATORS).nth(ITEMS_MAX)
    {
        return Err(error(text, offset, Reason::TooMany(ITEMS_MAX, "tokens")));
    }
    let start = content_start(text);
    if may_have_forbidden(text)
        && let Some((offset, c)) = text[start..].char_indices().find(|(_, c)| is_forbidden(*c))
    {
        let reason = format!("the invisible character U+{:04X} is not allowed", u32::from(c));
        return Err(error(text, start + offset, reason));
    }
    if !text.contains("%TAG") {
        return Ok(());
    }
    for line in crate::lines(Some(Format::Yaml), &text[start..]) {
        if line.text.starts_with("%TAG") && line.text.len() > URI_BYTES_MAX {
            let reason = Reason::TooMany(URI_BYTES_MAX, "bytes in a directive");
            return Err(error(text, start + line.start, reason));
        }
    }
    Ok(())
}

/// Looks for the first bytes of forbidden characters. Without an early exit, the compiler checks
/// many bytes at once.
fn may_have_forbidden(text: &str) -> bool {
    let is_control = |byte: u8| (byte < b' ') & (byte != b'\t') & (byte != b'\n') & (byte != b'\r');
    let is_first = |byte: u8| is_control(byte) | (byte == 0x7f) | (byte == 0xc2) | (byte == 0xef);
    text.bytes().fold(false, |found, byte| found | is_first(byte))
}

fn is_forbidden(c: char) -> bool {
    match c {
        '\t' | '\n' | '\r' | '\u{85}' => false,
        BYTE_ORDER_MARK | '\u{fffe}' | '\u{ffff}' => true,
        _ => c.is_control(),
    }
}

fn error(text: &str, offset: usize, reason: impl Display) -> Error {
    Error::in_format(Some(Format::Yaml), text, offset, reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_forbidden_character_is_found_by_its_bytes() {
        for c in (char::MIN..=char::MAX).filter(|c| is_forbidden(*c)) {
            assert!(may_have_forbidden(&c.to_string()), "{c:?}");
        }
    }
}
