//! TOML.

mod reader;

use crate::{DEPTH_MAX, Error, ITEMS_MAX, Reason, placeholders, tree::Member};
use toml_parser::{Source, lexer::TokenKind};

pub(crate) fn check(text: &str) -> Result<(), Error> {
    parse(text).map(drop)
}

pub(crate) fn read(text: &str) -> Result<Member, Error> {
    placeholders::tolerate(text, str::len, |replaced| reader::read(replaced, text))
}

fn parse(text: &str) -> Result<toml::de::DeTable<'_>, Error> {
    check_tokens(text)?;
    toml::de::DeTable::parse(text).map(toml::Spanned::into_inner).map_err(|error| {
        Error::at_byte(text, error.span().map_or(0, |span| span.start), error.message())
    })
}

/// Checks that the text can be parsed safely. The parser has separate depth limits for brackets,
/// dotted keys and table headers. A content that combines all three can still overflow its stack.
fn check_tokens(text: &str) -> Result<(), Error> {
    // For each open bracket, the token that closes it and the value of `outer` to restore then.
    let mut open = Vec::new();
    let mut outer = 0;
    let mut depth = 0;
    for (token, count) in Source::new(text).lex().zip(1..) {
        let offset = token.span().start();
        match token.kind() {
            TokenKind::Dot => depth += 1,
            kind @ (TokenKind::LeftSquareBracket | TokenKind::LeftCurlyBracket) => {
                open.push((closing(kind), outer));
                depth += 1;
                outer = depth;
            }
            kind @ (TokenKind::RightSquareBracket | TokenKind::RightCurlyBracket) => {
                let closed = open.pop_if(|(expected, _)| *expected == kind);
                outer = closed.ok_or_else(|| Error::at_byte(text, offset, "unmatched bracket"))?.1;
            }
            TokenKind::Comma => depth = outer,
            TokenKind::Newline if open.is_empty() => depth = 0,
            _ => {}
        }
        if count > ITEMS_MAX {
            return Err(Error::at_byte(text, offset, Reason::TooMany(ITEMS_MAX, "tokens")));
        }
        if depth > DEPTH_MAX {
            return Err(Error::at_byte(text, offset, Reason::TooDeep));
        }
    }
    Ok(())
}

fn closing(bracket: TokenKind) -> TokenKind {
    match bracket {
        TokenKind::LeftSquareBracket => TokenKind::RightSquareBracket,
        _ => TokenKind::RightCurlyBracket,
    }
}
