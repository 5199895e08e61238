//! Inline commands: a line of words, as people type them into `nc`.

use keyspace::OwnedArguments;
use keyspace::request::ProtocolError;

/// Splits a line into words. Quotes and escapes work as in `redis-cli`: `"a\x00\n"`, `'it\'s'`.
pub(crate) fn split(line: &[u8]) -> Result<OwnedArguments, ProtocolError> {
    let mut arguments = OwnedArguments::default();
    let mut rest = line;
    loop {
        rest = rest.trim_ascii_start();
        if rest.is_empty() {
            return Ok(arguments);
        }
        let mut word = Vec::new();
        rest = take_word(rest, &mut word)?;
        arguments.push(&word);
    }
}

/// Reads one word, which may consist of quoted and unquoted parts. Returns the rest of the line.
fn take_word<'a>(mut rest: &'a [u8], word: &mut Vec<u8>) -> Result<&'a [u8], ProtocolError> {
    while let Some((&first, after)) = rest.split_first() {
        rest = match first {
            byte if byte.is_ascii_whitespace() || byte == 0 => return Ok(after),
            b'"' => take_quoted(after, word, unescape)?,
            b'\'' => take_quoted(after, word, |rest| {
                rest.strip_prefix(b"\\'").map(|after| (b'\'', after))
            })?,
            byte => {
                word.push(byte);
                after
            }
        };
    }
    Ok(rest)
}

/// Reads an escape sequence. Returns its byte and the rest of the line.
type Escape = fn(&[u8]) -> Option<(u8, &[u8])>;

/// Reads up to the closing quote, after which the word must end.
fn take_quoted<'a>(
    mut rest: &'a [u8],
    word: &mut Vec<u8>,
    escape: Escape,
) -> Result<&'a [u8], ProtocolError> {
    let quote = if escape(b"\\n").is_some() { b'"' } else { b'\'' };
    loop {
        if let Some((byte, after)) = escape(rest) {
            word.push(byte);
            rest = after;
            continue;
        }
        let (&byte, after) = rest.split_first().ok_or(ProtocolError::Quotes)?;
        if byte == quote {
            let ends = after.first().is_none_or(u8::is_ascii_whitespace);
            return if ends { Ok(after) } else { Err(ProtocolError::Quotes) };
        }
        word.push(byte);
        rest = after;
    }
}

/// Reads an escape sequence inside double quotes.
fn unescape(rest: &[u8]) -> Option<(u8, &[u8])> {
    let [b'\\', code, after @ ..] = rest else { return None };
    let byte = match code {
        b'x' => {
            let digits = std::str::from_utf8(after.get(..2)?).ok()?;
            let byte = u8::from_str_radix(digits, 16).ok()?;
            return Some((byte, &after[2..]));
        }
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        b'b' => 8,
        b'a' => 7,
        other => *other,
    };
    Some((byte, after))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_split_as_in_redis() {
        let cases: [(&[u8], &[&[u8]]); 6] = [
            (b"  set a  1\r\n", &[b"set", b"a", b"1"]),
            (b"echo \"a b\\n\\x41\\\"\"", &[b"echo", b"a b\nA\""]),
            (b"echo 'it\\'s \\n'", &[b"echo", b"it's \\n"]),
            (b"get \"\"", &[b"get", b""]),
            (b"\r\n", &[]),
            (b"get a\"b\"", &[b"get", b"ab"]),
        ];
        for (line, expected) in cases {
            let words = split(line).unwrap();
            assert!(words.borrow().iter_from(0).eq(expected.iter().copied()), "{words:?}");
        }
        for line in [&b"get \"a"[..], b"get \"a\"b", b"get 'a"] {
            assert_eq!(split(line), Err(ProtocolError::Quotes));
        }
    }
}
