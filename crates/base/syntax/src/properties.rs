//! The format of `java.util.Properties`. As in Spring, a line `#---` or `!---` begins another
//! document. As in both, a byte order mark is a part of the first key.

use crate::{
    Error, ITEMS_MAX, Line, Reason,
    text::BYTE_ORDER_MARK,
    tree::{self, Layout, Member, Node, Value},
};
use std::ops::Range;

const ESCAPED_COMMENTS: [&str; 4] = [r"\#", r"\!", r"\u0023", r"\u0021"];
/// Java takes no other character for white space.
const BLANKS: [char; 3] = [' ', '\t', '\u{c}'];

/// A key and its value, with continued lines joined and escapes resolved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Property {
    /// The text before the separator.
    pub key: String,
    /// The text after the separator.
    pub value: String,
    /// Offset of the separator that begins the document.
    pub document: Option<usize>,
    key_span: Range<usize>,
    value_span: Range<usize>,
    /// Offset of the first `\u` that does not begin a Unicode escape.
    malformed_escape: Option<usize>,
}

/// Reads the properties in their order. Every text can be read: a malformed escape stays as it is.
pub fn parse(text: &str) -> impl Iterator<Item = Property> {
    let mut lines = crate::lines(None, text);
    let mut document = None;
    std::iter::from_fn(move || {
        let (first, separator) = skip_comments(&mut lines)?;
        document = separator.or(document);
        let mut last = first;
        while is_continued(last.text) {
            let Some(next) = lines.next() else { break };
            last = next;
        }
        let end = last.text_end();
        let rest = text[first.start..end].trim_start_matches(BLANKS);
        Some(LogicalLine { rest, end, malformed_escape: None }.read(document))
    })
}

/// Returns the first line of the next property, and the offset of a document separator before it.
/// Spring ignores a separator that directly follows a comment of its kind, or that any comment
/// follows.
fn skip_comments<'a>(lines: impl Iterator<Item = Line<'a>>) -> Option<(Line<'a>, Option<usize>)> {
    let mut separator = None;
    let mut previous = None;
    for line in lines {
        let text = line.text.trim_start_matches(BLANKS);
        let first = text.chars().next();
        if matches!(line.text.trim_end_matches(BLANKS), "#---" | "!---") && first != previous {
            separator = Some(line.start);
            continue;
        }
        if matches!(first, Some('#' | '!')) {
            separator = None;
        } else if !text.is_empty() {
            return Some((line, separator));
        }
        previous = first;
    }
    None
}

/// The unread part of a line and of the lines that continue it.
struct LogicalLine<'a> {
    rest: &'a str,
    end: usize,
    malformed_escape: Option<usize>,
}

impl LogicalLine<'_> {
    fn read(mut self, document: Option<usize>) -> Property {
        let is_separator = |c| matches!(c, '=' | ':');
        let is_blank = |c| BLANKS.contains(&c);
        let (key, key_span) = self.read_while(|c| !is_separator(c) && !is_blank(c));
        self.read_while(is_blank);
        self.next_if(is_separator);
        self.read_while(is_blank);
        let (value, value_span) = self.read_while(|_| true);
        Property {
            key,
            value,
            document,
            key_span,
            value_span,
            malformed_escape: self.malformed_escape,
        }
    }

    fn offset(&self) -> usize {
        self.end - self.rest.len()
    }

    fn read_while(&mut self, accepts: impl Fn(char) -> bool) -> (String, Range<usize>) {
        let start = self.offset();
        let length = self.rest.find(|c| c == '\\' || !accepts(c)).unwrap_or(self.rest.len());
        let (plain, rest) = self.rest.split_at(length);
        if !rest.starts_with('\\') {
            self.rest = rest;
            return (plain.to_owned(), start..self.offset());
        }
        // Two escapes can form one character.
        let mut units = Vec::new();
        while let Some(c) = self.next_if(&accepts) {
            if c == '\\' {
                self.read_escape(&mut units);
            } else {
                units.extend_from_slice(c.encode_utf16(&mut [0; 2]));
            }
        }
        (String::from_utf16_lossy(&units), start..self.offset())
    }

    fn read_escape(&mut self, units: &mut Vec<u16>) {
        let backslash = self.offset() - 1;
        let Some(escaped) = self.rest.chars().next() else { return };
        self.rest = &self.rest[escaped.len_utf8()..];
        let meant = match escaped {
            't' => '\t',
            'n' => '\n',
            'r' => '\r',
            'f' => '\u{c}',
            'u' => return self.read_code_unit(backslash, units),
            other => other,
        };
        units.extend_from_slice(meant.encode_utf16(&mut [0; 2]));
    }

    fn read_code_unit(&mut self, backslash: usize, units: &mut Vec<u16>) {
        if let Some(unit) = code_unit(self.rest) {
            units.push(unit);
            self.rest = &self.rest[4..];
        } else {
            units.extend(r"\u".encode_utf16());
            self.malformed_escape.get_or_insert(backslash);
        }
    }

    fn next_if(&mut self, accepts: impl Fn(char) -> bool) -> Option<char> {
        let continuations = ["\\\r\n", "\\\n", "\\\r"];
        while let Some(next) = continuations.iter().find_map(|it| self.rest.strip_prefix(it)) {
            self.rest = next.trim_start_matches(BLANKS);
        }
        let next = self.rest.chars().next().filter(|c| accepts(*c))?;
        self.rest = &self.rest[next.len_utf8()..];
        Some(next)
    }
}

/// The value of the four hexadecimal digits that a text begins with.
fn code_unit(text: &str) -> Option<u16> {
    u16::from_str_radix(text.get(..4).filter(|digits| !digits.starts_with('+'))?, 16).ok()
}

/// Reads the documents. Like Java, accepts a repeated key.
pub(crate) fn read(text: &str) -> Result<Vec<Member>, Error> {
    check_unambiguous(text)?;
    let mut documents: Vec<(Option<usize>, Vec<Member>)> = Vec::new();
    for (count, property) in parse(text).enumerate() {
        let Property { key, value, document, key_span, value_span, malformed_escape } = property;
        if let Some(offset) = malformed_escape {
            let reason = r"`\u` must be followed by four hexadecimal digits";
            return Err(Error::at_byte(text, offset, reason));
        }
        if count == ITEMS_MAX {
            return Err(Error::at_byte(text, key_span.start, Reason::TooMany(ITEMS_MAX, "keys")));
        }
        let node = Node::new(value_span, Value::Plain(value));
        // Spring trims a key, even of escaped spaces.
        let key = key.trim_matches(|c| c <= ' ');
        let member = Member::new(Some(key.to_owned()), key_span, node);
        match documents.last_mut() {
            Some((separator, members)) if *separator == document => members.push(member),
            _ if document.is_some() && key.is_empty() => {
                return Err(Error::at_byte(text, member.head.start, "a key is missing"));
            }
            _ => documents.push((document, vec![member])),
        }
    }
    let documents = documents.into_iter().map(|(separator, members)| {
        let span = tree::extent(&members).expect("a document begins with its first property");
        let head = separator.unwrap_or(span.start)..span.start;
        Member::new(None, head, Node::new(span, Value::Map(Layout::Lines, members)))
    });
    Ok(documents.collect())
}

/// Spring has a loader of its own, which resolves escapes before it looks for comments and document
/// separators. Rejects the lines that it therefore reads differently from Java.
fn check_unambiguous(text: &str) -> Result<(), Error> {
    if !text.contains('\\') {
        return Ok(());
    }
    let mut is_continuation = false;
    for line in crate::lines(None, text) {
        let start = line.text.trim_start_matches(BLANKS);
        let comment = start.strip_prefix(['#', '!']).filter(|_| !is_continuation);
        let is_ambiguous = match comment {
            Some(comment) => has_effective_escape(comment),
            None if escapes_non_ascii(start) => true,
            None => {
                !is_continuation
                    && (start == "\\" || ESCAPED_COMMENTS.iter().any(|it| start.starts_with(it)))
            }
        };
        if is_ambiguous {
            return Err(Error::at_byte(
                text,
                line.start,
                "Spring and Java read the backslash in this line differently",
            ));
        }
        is_continuation = comment.is_none() && is_continued(start);
    }
    Ok(())
}

/// Spring Cloud Alibaba first replaces such characters by Unicode escapes, which a backslash
/// cancels. So it reads `D:\é` as the text `D:\u00e9`.
fn escapes_non_ascii(line: &str) -> bool {
    let mut chars = line.chars();
    while chars.any(|c| c == '\\') {
        if chars.next().is_some_and(|c| !c.is_ascii()) {
            return true;
        }
    }
    false
}

/// While it looks for `---`, Spring resolves the first two characters of a comment that are neither
/// dashes nor blanks. So `# \ndiscount=100` sets a key, and `# \` hides the next line.
fn has_effective_escape(comment: &str) -> bool {
    let rest = comment.trim_start_matches('-');
    let mut line = LogicalLine { rest, end: rest.len(), malformed_escape: None };
    for _ in 0..2 {
        if line.next_if(|_| true) == Some('\\') {
            let mut units = Vec::new();
            line.read_escape(&mut units);
            let meant = String::from_utf16_lossy(&units);
            if matches!(&*meant, "" | "\n" | "-") || line.malformed_escape.is_some() {
                return true;
            }
        }
        line.rest = line.rest.trim_start_matches(BLANKS);
    }
    false
}

pub(crate) fn check(text: &str) -> Result<(), Error> {
    if text.starts_with(BYTE_ORDER_MARK) {
        let reason =
            "Spring reads the byte order mark as a part of the first key: save the file without it";
        return Err(Error::new(1, 1, reason));
    }
    for document in read(text)? {
        let members = document.node.members();
        if let Some(position) = tree::first_duplicate(members) {
            let Member { name, head, .. } = &members[position];
            let reason = Reason::DuplicateKey(name.as_deref().unwrap_or_default());
            return Err(Error::at_byte(text, head.start, reason));
        }
    }
    Ok(())
}

/// Whether the line ends with a backslash that is not escaped itself.
#[must_use]
pub fn is_continued(line: &str) -> bool {
    line.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1
}
