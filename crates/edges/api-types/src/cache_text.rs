//! Keys and values of the cache as text. They can be any bytes.
//!
//! A text stands for itself, unless it is *quoted*: enclosed in double quotes, with the escapes of
//! `redis-cli`, of which at least one is `\xNN`. So backslashes in ordinary keys stay literal, and
//! so does any JSON, which has no such escape.

/// The bytes that have an escape of one letter.
const LETTERS: [(u8, u8); 7] = [
    (b'\\', b'\\'),
    (b'"', b'"'),
    (b'\n', b'n'),
    (b'\r', b'r'),
    (b'\t', b't'),
    (7, b'a'),
    (8, b'b'),
];

/// The text for a key. It is quoted unless people can read and type it.
#[must_use]
pub fn key_text(key: &[u8]) -> String {
    let is_visible =
        |text: &&str| !text.contains(|c: char| c.is_control() || edge::is_invisible(c));
    literal(key).filter(is_visible).map_or_else(|| quote(key), str::to_owned)
}

/// The text for a value. Unlike a key, it keeps its line breaks and other control characters.
#[must_use]
pub fn value_text(value: &[u8]) -> String {
    literal(value).map_or_else(|| quote(value), str::to_owned)
}

/// The bytes of a key or a value. The inverse of [`key_text`] and [`value_text`].
#[must_use]
pub fn text_bytes(text: &str) -> Vec<u8> {
    unquote(text).unwrap_or_else(|| text.as_bytes().to_vec())
}

/// Whether a text stands for other bytes than its own.
#[must_use]
pub fn is_quoted(text: &str) -> bool {
    unquote(text).is_some()
}

fn literal(bytes: &[u8]) -> Option<&str> {
    str::from_utf8(bytes).ok().filter(|text| !is_quoted(text))
}

/// Quotes as `redis-cli` does. If the result would have no `\xNN`, uses no escapes of one letter.
fn quote(bytes: &[u8]) -> String {
    let letter = |byte: u8| LETTERS.iter().find(|it| it.0 == byte).map(|it| char::from(it.1));
    let is_printable = |byte: u8| byte == b' ' || byte.is_ascii_graphic();
    let has_hex = bytes.iter().any(|byte| !is_printable(*byte) && letter(*byte).is_none());
    let mut text = String::from('"');
    for &byte in bytes {
        match letter(byte) {
            Some(letter) if has_hex => text.extend(['\\', letter]),
            None if is_printable(byte) => text.push(byte.into()),
            Some(_) | None => text.push_str(&format!("\\x{byte:02x}")),
        }
    }
    text + "\""
}

fn unquote(text: &str) -> Option<Vec<u8>> {
    let mut rest = text.strip_prefix('"')?.strip_suffix('"')?.bytes();
    let (mut bytes, mut has_hex) = (Vec::new(), false);
    while let Some(byte) = rest.next() {
        bytes.push(match byte {
            b'"' => return None,
            b'\\' => match rest.next()? {
                b'x' => {
                    has_hex = true;
                    let mut digit = || char::from(rest.next()?).to_digit(16);
                    u8::try_from(digit()? * 16 + digit()?).ok()?
                }
                letter => LETTERS.iter().find(|it| it.1 == letter)?.0,
            },
            plain => plain,
        });
    }
    has_hex.then_some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn binary_key_is_shown_as_by_redis_cli() {
        assert_eq!(key_text(b"\xac\xed\x00\x05t\x00\na\"b"), r#""\xac\xed\x00\x05t\x00\na\"b""#);
        assert_eq!(text_bytes(r#""\xe9\x94\xAE""#), "键".as_bytes());
        assert_eq!(key_text(b"a\n"), r#""a\x0a""#);
        assert_eq!(value_text(b"a\n"), "a\n");
    }

    #[test]
    fn backslashes_and_json_stay_literal() {
        for text in [r"a\b", r"\xac", r#""a""#, r#""C:\\x41\n""#, r#""\x4""#, "\"", "", "键"] {
            assert_eq!(text_bytes(text), text.as_bytes());
            assert_eq!(key_text(text.as_bytes()), text);
        }
    }

    /// The alphabet and the length suffice for bytes that look like a quoted text.
    #[test]
    fn all_bytes_survive_their_text() {
        const ALPHABET: &[u8; 6] = b"\"\\xa\n\xff";
        for len in 0..=6 {
            for number in 0..6_usize.pow(len) {
                let digit = |position| ALPHABET[number / 6_usize.pow(position) % 6];
                let bytes: Vec<u8> = (0..len).map(digit).collect();
                assert_eq!(text_bytes(&key_text(&bytes)), bytes);
                assert_eq!(text_bytes(&value_text(&bytes)), bytes);
            }
        }
    }
}
