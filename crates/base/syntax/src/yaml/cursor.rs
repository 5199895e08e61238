//! Follows the parser through the text, token by token.
//!
//! The parser reports no positions for dashes and colons, and its spans include anchors and
//! comments. The cursor finds the exact positions, and rejects the tokens that SnakeYAML would
//! reject or read differently.

use crate::{
    Error, Format,
    text::{YAML_BREAKS, content_start, find_break, has_unicode_break},
};
use std::{fmt::Display, ops::Range};

const MISPLACED_TAB: &str = "Spring cannot load a tab here: use spaces";

pub(super) struct Cursor<'a> {
    text: &'a str,
    /// End of the last token.
    at: usize,
    /// Start of the next token, or of a tab before it.
    next: usize,
    /// End of the white space after the last plain scalar, where SnakeYAML accepts tabs.
    tabs_end: usize,
    /// Few contents have these characters, and the others need no search in each scalar.
    has_tab: bool,
    has_unicode_break: bool,
}

impl<'a> Cursor<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        let mut cursor = Self {
            text,
            at: 0,
            next: 0,
            tabs_end: 0,
            has_tab: text.contains('\t'),
            has_unicode_break: has_unicode_break(text),
        };
        cursor.move_to(content_start(text));
        cursor
    }

    /// The empty range after the last token.
    pub(super) fn here(&self) -> Range<usize> {
        self.at..self.at
    }

    pub(super) fn error(&self, offset: usize, reason: impl Display) -> Error {
        super::error(self.text, offset, reason)
    }

    /// Start of the next token.
    pub(super) fn peek(&self) -> Result<usize, Error> {
        if self.has_tab { self.skip_tabs() } else { Ok(self.next) }
    }

    fn skip_tabs(&self) -> Result<usize, Error> {
        let mut next = self.next;
        while self.text[next..].starts_with('\t') {
            if next >= self.tabs_end {
                return Err(self.error(next, MISPLACED_TAB));
            }
            next = self.skip_blanks(next + 1);
        }
        Ok(next)
    }

    /// Skips spaces, line breaks and comments.
    fn skip_blanks(&self, mut at: usize) -> usize {
        while let Some(c) = self.text[at..].chars().next() {
            match c {
                '#' => at = self.line_end(at),
                '\t' => break,
                _ if is_space(c) => at += c.len_utf8(),
                _ => break,
            }
        }
        at
    }

    fn line_end(&self, start: usize) -> usize {
        let found = find_break(&self.text[start..], &YAML_BREAKS);
        found.map_or(self.text.len(), |(length, _)| start + length)
    }

    /// Takes the next token if it is this bracket or comma.
    pub(super) fn take(&mut self, token: &str) -> Result<Option<Range<usize>>, Error> {
        let start = self.peek()?;
        let is_next = self.text[start..].starts_with(token);
        Ok(is_next.then(|| self.advance(start..start + token.len())))
    }

    /// Takes the next token if it is this one, and white space follows.
    pub(super) fn take_word(&mut self, token: &str) -> Result<Option<Range<usize>>, Error> {
        let rest = self.text[self.peek()?..].strip_prefix(token);
        if rest.is_some_and(|rest| rest.chars().next().is_none_or(is_space)) {
            return self.take(token);
        }
        Ok(None)
    }

    /// Takes everything up to the first node of a document. Returns the position of its `---`.
    pub(super) fn take_document_start(&mut self) -> Result<Option<Range<usize>>, Error> {
        while self.take("%")?.is_some() {
            self.move_to(self.line_end(self.at));
        }
        self.take_marker("---")
    }

    /// Takes the next token if it is this one, at the start of a line.
    pub(super) fn take_marker(&mut self, marker: &str) -> Result<Option<Range<usize>>, Error> {
        let start = self.peek()?;
        if start == content_start(self.text) || self.text[..start].ends_with(YAML_BREAKS) {
            return self.take_word(marker);
        }
        Ok(None)
    }

    /// Takes an anchor, an alias or a tag.
    pub(super) fn take_name(&mut self) -> Result<Range<usize>, Error> {
        let start = self.peek()?;
        let rest = &self.text[start..];
        let is_tag = rest.starts_with('!');
        let end = self.find(start, |c| is_space(c) || (!is_tag && ",]}".contains(c)));
        let is_forbidden = |c| "[]{}".contains(c) || (!is_tag && ":/.*&".contains(c));
        if self.text[start..end].chars().skip(1).any(is_forbidden) {
            return Err(self.error(start, "Spring cannot load this anchor or tag: quote the value"));
        }
        Ok(self.advance(start..end))
    }

    pub(super) fn take_plain(
        &mut self,
        end: usize,
        in_brackets: bool,
    ) -> Result<Range<usize>, Error> {
        let start = self.peek()?;
        let written = &self.text[start..end.max(start)];
        if in_brackets && (written.starts_with([':', '|', '>']) || written.contains('?')) {
            return Err(self.error(start, "within brackets, Spring needs quotes around this value"));
        }
        if self.has_tab {
            let mut lines = crate::lines(Some(Format::Yaml), written);
            if let Some(line) = lines.find(|it| it.text.trim_start_matches(' ').starts_with('\t')) {
                return Err(self.error(start + line.start, MISPLACED_TAB));
            }
            self.tabs_end = self.find(end, |c| !matches!(c, ' ' | '\t'));
        }
        self.take_scalar(start..end.max(start))
    }

    pub(super) fn take_quoted(&mut self, quote: char) -> Result<Range<usize>, Error> {
        let start = self.peek()?;
        let mut chars = self.text[start..].char_indices().skip(1).peekable();
        while let Some((offset, c)) = chars.next() {
            let next = chars.peek().map(|(_, next)| *next);
            if (quote, c, next) == ('"', '\\', Some('\t')) {
                return Err(self.error(start + offset, MISPLACED_TAB));
            }
            if matches!((quote, c, next), ('"', '\\', _) | ('\'', '\'', Some('\''))) {
                chars.next();
            } else if c == quote {
                return self.take_scalar(start..start + offset + 1);
            }
        }
        Err(self.error(start, "the quote is not closed"))
    }

    /// Takes a block scalar, without the blank lines at its end.
    pub(super) fn take_block(&mut self, end: usize) -> Result<Range<usize>, Error> {
        let start = self.peek()?;
        let block = self.take_scalar(start..end.max(start))?;
        let header_end = self.find(start, is_space);
        let lines = crate::lines(Some(Format::Yaml), &self.text[block]).skip(1);
        let rest_of_header = self.find(header_end, |c| c != ' ');
        if self.text[rest_of_header..].starts_with('\t') {
            return Err(self.error(rest_of_header, MISPLACED_TAB));
        }
        let last = lines.filter(|line| line.text.contains(|c| c != ' ')).last();
        Ok(self.advance(start..last.map_or(header_end, |line| start + line.text_end())))
    }

    fn take_scalar(&mut self, span: Range<usize>) -> Result<Range<usize>, Error> {
        // SnakeYAML keeps these in the value, but drops the white space around them.
        if self.has_unicode_break
            && let Some(offset) = self.text[span.clone()].find(['\u{2028}', '\u{2029}'])
        {
            let reason = r"write a Unicode line separator as `\L` or `\P`, in double quotes";
            return Err(self.error(span.start + offset, reason));
        }
        Ok(self.advance(span))
    }

    fn advance(&mut self, token: Range<usize>) -> Range<usize> {
        self.move_to(token.end);
        token
    }

    fn move_to(&mut self, at: usize) {
        self.at = at;
        self.next = self.skip_blanks(at);
    }

    fn find(&self, start: usize, is_end: impl Fn(char) -> bool) -> usize {
        self.text[start..].find(is_end).map_or(self.text.len(), |length| start + length)
    }
}

pub(super) fn is_space(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\n' | '\r') || (!c.is_ascii() && YAML_BREAKS.contains(&c))
}
