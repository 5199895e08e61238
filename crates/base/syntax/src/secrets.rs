//! Decides which values are secrets, so that they do not appear on a shared screen. This is a guess
//! from names, and protects against neither a reader nor an author.

use std::ops::Range;

/// A word that ends with one of these names a secret.
const SECRET_ENDINGS: &[&str] = &[
    "password",
    "passwd",
    "pwd",
    "passphrase",
    "secret",
    "token",
    "credential",
    "authorization",
    "requirepass",
    "storepass",
    "keypass",
    "密码",
    "密钥",
    "秘钥",
];
/// These name a secret only as whole words, unlike in `bypass`.
const SECRET_WORDS: &[&str] = &["pass", "pw", "psw", "salt", "sk"];
/// Kinds of keys that are secret, unlike a `routing-key`.
const KEY_KINDS: &[&str] = &[
    "access",
    "account",
    "aes",
    "api",
    "app",
    "auth",
    "cipher",
    "client",
    "crypto",
    "decrypt",
    "des",
    "encode",
    "encrypt",
    "encryption",
    "hmac",
    "jwt",
    "license",
    "master",
    "mch",
    "md",
    "pri",
    "private",
    "rsa",
    "secret",
    "security",
    "shared",
    "sign",
    "signature",
    "signing",
    "sm",
    "ssh",
    "ssl",
    "tls",
    "token",
];
/// A name that ends with one of these describes a secret, as `token-url` does.
const PROPERTIES: &[&str] = &[
    "algorithm",
    "attempt",
    "count",
    "day",
    "enabled",
    "encoder",
    "endpoint",
    "expiration",
    "expire",
    "expiry",
    "file",
    "header",
    "host",
    "hour",
    "interval",
    "length",
    "location",
    "method",
    "minute",
    "mode",
    "name",
    "path",
    "pattern",
    "policy",
    "port",
    "prefix",
    "second",
    "size",
    "style",
    "time",
    "timeout",
    "ttl",
    "type",
    "uri",
    "url",
    "user",
    "username",
    "validity",
];
/// The keys directly below one of these are secrets.
const GROUPS: &[&str] = &["credentials", "password", "passwords", "secret", "secrets", "tokens"];
/// Only this many characters at the end of a name are looked at.
const NAME_CHARS_MAX: usize = 100;

const QUOTES: [char; 2] = ['"', '\''];

/// The secret parts of a value, in order: all of it if the key names a secret, and otherwise
/// passwords within it, as in `redis://user:PASSWORD@host` and `?password=PASSWORD&ssl=true`.
#[must_use]
pub fn secret_parts(key: &str, value: &str) -> Vec<Range<usize>> {
    if can_be_secret(value) && names_secret(key) {
        std::iter::once(0..value.len()).collect()
    } else {
        embedded(value)
    }
}

fn can_be_secret(value: &str) -> bool {
    !matches!(value, "" | "true" | "false")
}

pub(crate) fn names_secret(key: &str) -> bool {
    let key = name_end(key);
    if !has_stem(key) {
        return false;
    }
    let lower = key.to_ascii_lowercase();
    let segments = key.rsplit(['.', '[']).zip(lower.rsplit(['.', '[']));
    let segments = segments.map(|(written, lower)| (lower, words(written, lower)));
    let mut segments = segments.filter(|(_, words)| !words.is_empty() && *words != ["value"]);
    let Some((_, own)) = segments.next() else { return false };
    if matches!(own[0], "max" | "min")
        || own.last().is_some_and(|word| PROPERTIES.contains(&singular(word)))
    {
        return false;
    }
    let (parent, parent_words) = segments.next().unwrap_or_default();
    let is_kind = |word: &str| KEY_KINDS.contains(&word);
    let has_kind = own.iter().any(|word| is_kind(word))
        || (own.len() == 1 && parent_words.last().is_some_and(|word| is_kind(word)));
    let is_secret_word = |word: &&str| match singular(word).strip_suffix("key") {
        Some("") => has_kind && !own.contains(&"public"),
        Some(kind) => is_kind(kind),
        None => {
            SECRET_WORDS.contains(word)
                || SECRET_ENDINGS
                    .iter()
                    .any(|end| word.ends_with(end) || singular(word).ends_with(end))
        }
    };
    own.iter().any(is_secret_word) || GROUPS.contains(&parent)
}

fn name_end(name: &str) -> &str {
    if name.len() <= NAME_CHARS_MAX {
        return name;
    }
    name.char_indices().nth_back(NAME_CHARS_MAX - 1).map_or(name, |(at, _)| &name[at..])
}

/// Whether a name contains a part of a word that can make it secret. Most names do not, and this
/// check costs a fraction of finding their words.
fn has_stem(name: &str) -> bool {
    let mut last = [0; 3];
    name.bytes().any(|byte| {
        last = [last[1], last[2], byte.to_ascii_lowercase()];
        matches!(
            &last,
            b"pas"
                | b"tok"
                | b"cre"
                | b"riz"
                | b"key"
                | b"alt"
                | b"psw"
                | [_, b'p', b'w']
                | [_, b's', b'k']
                | [_, _, 0x80..=0xff]
        )
    })
}

fn singular(word: &str) -> &str {
    word.strip_suffix('s').unwrap_or(word)
}

/// The words of `accessKey2`, `access-key` or `ACCESS_KEY`, as parts of the name in lower case.
fn words<'a>(written: &str, lower: &'a str) -> Vec<&'a str> {
    let mut words = Vec::new();
    let (mut start, mut previous) = (0, ' ');
    for (at, c) in written.char_indices().chain([(written.len(), ' ')]) {
        let is_hump = previous.is_lowercase() && c.is_uppercase();
        if !previous.is_alphabetic() {
            start = at;
        } else if !c.is_alphabetic() || is_hump {
            words.push(&lower[start..at]);
            start = at;
        }
        previous = c;
    }
    words
}

/// The passwords within a text, in order.
pub(crate) fn embedded(text: &str) -> Vec<Range<usize>> {
    let mut parts = Vec::new();
    let mut next = 0;
    for (at, _) in text.bytes().enumerate().filter(|(_, byte)| matches!(byte, b':' | b'=')) {
        if at < next {
            continue;
        }
        let found = if text[at..].starts_with("://") {
            let (password, end) = authority(text, at + "://".len());
            next = end;
            password
        } else {
            assigned_secret(text, at)
        };
        if let Some(part) = found.filter(|part| can_be_secret(&text[part.clone()])) {
            next = next.max(part.end);
            parts.push(part);
        }
    }
    parts
}

/// Reads `user:password@host:port`. Returns the password, and the end of the port.
fn authority(text: &str, start: usize) -> (Option<Range<usize>>, usize) {
    let authority = until(&text[start..], |c| c.is_whitespace() || "/?\\;,\"".contains(c));
    let password = authority
        .rsplit_once('@')
        .and_then(|(user, _)| Some(start + user.find(':')? + 1..start + user.len()));
    (password, start + authority.len())
}

/// The value after a `:` or `=`, if the name before it is that of a secret.
fn assigned_secret(text: &str, separator: usize) -> Option<Range<usize>> {
    let before = text[..separator].trim_end_matches([' ', '"', '\'', '\\']);
    let name = before.rsplit(|c: char| !c.is_alphanumeric() && !"_-.".contains(c)).next()?;
    if !names_secret(name) {
        return None;
    }
    let rest = text[separator + 1..].trim_start_matches(' ');
    let quote = rest.chars().next().filter(|c| QUOTES.contains(c));
    let rest = rest.strip_prefix(QUOTES).unwrap_or(rest);
    let rest = ["Bearer ", "Basic "].iter().find_map(|it| rest.strip_prefix(it)).unwrap_or(rest);
    let value = until(rest, |c| match quote {
        Some(quote) => c == quote || (c.is_whitespace() && c != ' '),
        None => c.is_whitespace() || "&;,)}<\"'".contains(c),
    });
    let start = text.len() - rest.len();
    let is_port = &text[separator..start] == ":"
        && value.parse::<u16>().is_ok()
        && !rest[value.len()..].starts_with('}');
    (!is_port).then_some(start..start + value.len())
}

fn until(text: &str, is_end: impl Fn(char) -> bool) -> &str {
    text.split(is_end).next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_word_that_makes_a_secret_has_a_stem() {
        for word in [SECRET_ENDINGS, SECRET_WORDS, GROUPS, &["key"]].concat() {
            assert!(has_stem(word) && has_stem(&word.to_uppercase()), "{word}");
        }
    }
}
