//! Turns the bytes of a file into text. Windows editors and PowerShell put a byte order mark before
//! the text, which must not become a part of a password.

use encoding_rs::{Encoding, UTF_8};
use std::io::{self, ErrorKind};

/// Decodes UTF-8, or the UTF-16 that a byte order mark announces. Drops the mark.
///
/// # Errors
/// If the bytes are not such a text.
pub fn decode(bytes: &[u8]) -> io::Result<String> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    if is_malformed {
        let problem = format!("it is not a text in {}", encoding.name());
        return Err(io::Error::new(ErrorKind::InvalidData, problem));
    }
    Ok(text.into_owned())
}

/// Like [`decode`], but replaces malformed bytes. Only for formats that notice such damage.
#[must_use]
pub fn decode_lossy(bytes: &[u8]) -> String {
    UTF_8.decode(bytes).0.into_owned()
}

/// Whether the bytes start with a byte order mark.
#[must_use]
pub fn has_byte_order_mark(bytes: &[u8]) -> bool {
    Encoding::for_bom(bytes).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn byte_order_mark_selects_the_encoding_and_is_dropped() {
        for bytes in [&b"p\xc3\xa9"[..], b"\xef\xbb\xbfp\xc3\xa9", b"\xff\xfep\0\xe9\0"] {
            assert_eq!(decode(bytes).expect("a text"), "pé");
        }
        assert_eq!(decode(b"p\xe9").expect_err("Latin-1").to_string(), "it is not a text in UTF-8");
    }
}
