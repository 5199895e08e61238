//! Queries and form bodies (`application/x-www-form-urlencoded`).

/// A name or a value of a form is not UTF-8.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotUtf8;

/// Decodes the names and values of a text such as `a=1&b=2`.
///
/// `form_urlencoded` alone replaces invalid UTF-8 with U+FFFD. That would silently change a name or a content.
pub fn form_pairs(bytes: &[u8]) -> impl Iterator<Item = Result<(String, String), NotUtf8>> {
    bytes.split(|byte| *byte == b'&').filter_map(|pair| {
        let (name, value) = form_urlencoded::parse(pair).next()?;
        let may_be_replaced = name.contains('\u{fffd}') || value.contains('\u{fffd}');
        if may_be_replaced && percent_encoding::percent_decode(pair).decode_utf8().is_err() {
            return Some(Err(NotUtf8));
        }
        Some(Ok((name.into_owned(), value.into_owned())))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replacement_character_is_accepted_only_if_it_was_sent() {
        let decode = |text: &str| form_pairs(text.as_bytes()).collect::<Result<Vec<_>, _>>();
        let pairs = vec![("a".into(), "\u{fffd} x".into()), ("b".into(), String::new())];
        assert_eq!(decode("a=%EF%BF%BD+x&&b"), Ok(pairs));
        for invalid in ["a=%FF", "%FF=a", "a=%EF%BF%BD%FF", "a=%EF%BF%BD&b=%E4%B8"] {
            assert_eq!(decode(invalid), Err(NotUtf8), "{invalid}");
        }
    }
}
