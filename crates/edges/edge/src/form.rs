//! Queries and form bodies (`application/x-www-form-urlencoded`).

/// A name or a value of a form is not UTF-8.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotUtf8;

/// Decodes the names and values of a text such as `a=1&b=2`.
///
/// The crate `form_urlencoded` replaces invalid UTF-8 with U+FFFD. That would silently change a
/// name or a content.
pub fn form_pairs(bytes: &[u8]) -> impl Iterator<Item = Result<(String, String), NotUtf8>> {
    bytes.split(|byte| *byte == b'&').filter(|pair| !pair.is_empty()).map(|pair| {
        let mut halves = pair.splitn(2, |byte| *byte == b'=');
        let (name, value) = (halves.next().unwrap_or_default(), halves.next().unwrap_or_default());
        Ok((decode(name)?, decode(value)?))
    })
}

fn decode(encoded: &[u8]) -> Result<String, NotUtf8> {
    let mut bytes: Vec<u8> =
        encoded.iter().map(|&byte| if byte == b'+' { b' ' } else { byte }).collect();
    if bytes.contains(&b'%') {
        let mut decoded = Vec::with_capacity(bytes.len());
        decoded.extend(percent_encoding::percent_decode(&bytes));
        bytes = decoded;
    }
    String::from_utf8(bytes).map_err(|_| NotUtf8)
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

    proptest::proptest! {
        #[test]
        fn valid_forms_are_decoded_as_by_the_library(form in "([a=&+%é2B]|%2B|%26|%C3%A9|%FF){0,12}") {
            let expected: Vec<(String, String)> = form_urlencoded::parse(form.as_bytes()).into_owned().collect();
            let is_valid = expected.iter().all(|(name, value)| !format!("{name}{value}").contains('\u{fffd}'));
            let decoded: Result<Vec<_>, _> = form_pairs(form.as_bytes()).collect();
            proptest::prop_assert_eq!(decoded, if is_valid { Ok(expected) } else { Err(NotUtf8) });
        }
    }
}
