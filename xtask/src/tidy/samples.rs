//! Finds the doc comments of a file, and the names of its tests, including those in macro calls.

use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// Doc comment, or name of a test.
pub struct Sample {
    /// Line number, starting at 1.
    pub line: usize,
    pub text: String,
}

#[derive(Default)]
pub struct Samples {
    /// Each comment is one text, with all its lines.
    pub doc_comments: Vec<Sample>,
    /// Names of functions with `#[test]`, or an attribute like `#[tokio::test]`.
    pub tests: Vec<Sample>,
}

impl Samples {
    pub fn add(&mut self, tokens: TokenStream) {
        let tokens: Vec<TokenTree> = tokens.into_iter().collect();
        let mut index = 0;
        while index < tokens.len() {
            if let Some(length) = doc_attribute(&tokens[index..]) {
                let (line, mut text) = (tokens[index].span().start().line, String::new());
                // Joins consecutive lines into one comment. Comparing the token count keeps a `//!`
                // comment apart from a following `///` comment, because `//!` has one token more.
                while doc_attribute(&tokens[index..]) == Some(length) {
                    index += length;
                    text += &doc_text(&tokens[index - 1]);
                    text.push('\n');
                }
                self.doc_comments.push(Sample { line, text });
                continue;
            }
            self.tests.extend(test_name(&tokens[index..]).map(name));
            if let TokenTree::Group(group) = &tokens[index] {
                self.add(group.stream());
            }
            index += 1;
        }
    }
}

fn name(token: &TokenTree) -> Sample {
    Sample { line: token.span().start().line, text: token.to_string() }
}

/// The parser turns each doc comment line into `#[doc = "…"]`. If `tokens` start with such an
/// attribute, returns its length in tokens.
pub fn doc_attribute(tokens: &[TokenTree]) -> Option<usize> {
    let TokenTree::Punct(hash) = tokens.first()? else { return None };
    let inner = matches!(tokens.get(1)?, TokenTree::Punct(bang) if bang.as_char() == '!');
    let at = if inner { 2 } else { 1 };
    let TokenTree::Group(group) = tokens.get(at)? else { return None };
    let attribute = hash.as_char() == '#' && group.delimiter() == Delimiter::Bracket;
    let first = group.stream().into_iter().next()?;
    (attribute && is_word(&first, "doc")).then_some(at + 1)
}

/// Text of `[doc = "…"]`; empty for other forms, such as `[doc(hidden)]`.
fn doc_text(attribute: &TokenTree) -> String {
    let TokenTree::Group(group) = attribute else { return String::new() };
    let value = group.stream().into_iter().nth(2).map(TokenStream::from);
    let text = value.and_then(|value| syn::parse2::<syn::LitStr>(value).ok());
    text.map_or(String::new(), |text| text.value())
}

/// Name of the test, if these tokens begin with its attribute.
fn test_name(tokens: &[TokenTree]) -> Option<&TokenTree> {
    let [TokenTree::Punct(hash), TokenTree::Group(attribute), rest @ ..] = tokens else {
        return None;
    };
    let path = attribute.stream().into_iter();
    let last = path.take_while(|token| !matches!(token, TokenTree::Group(_))).last()?;
    if hash.as_char() != '#' || !is_word(&last, "test") {
        return None;
    }
    let keyword = rest.iter().position(|token| is_word(token, "fn"))?;
    rest.get(keyword + 1)
}

fn is_word(token: &TokenTree, word: &str) -> bool {
    matches!(token, TokenTree::Ident(ident) if ident == word)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn samples(text: &str) -> Samples {
        let mut samples = Samples::default();
        samples.add(text.parse().expect("the sample is Rust"));
        samples
    }

    fn texts(samples: &[Sample]) -> Vec<(usize, &str)> {
        samples.iter().map(|sample| (sample.line, sample.text.trim())).collect()
    }

    #[test]
    fn doc_comment_has_all_its_lines() {
        let text =
            "//! One.\n/// Two\n/// lines.\nfn f() {}\nm! { /// Three.\n  struct S; }\n// four\n";
        let expected = [(1, "One."), (2, "Two\n lines."), (5, "Three.")];
        assert_eq!(texts(&samples(text).doc_comments), expected);
    }

    #[test]
    fn tests_are_found_inside_macros() {
        let text = "struct A; type B = u8;\n#[cfg(test)]\nmod t { m! { #[test]\n#[ignore]\nfn c() {} } }\n\
                    #[tokio::test(flavor = \"x\")]\nasync fn d() {}\nfn e() {}";
        let samples = samples(text);
        assert_eq!(texts(&samples.tests), [(5, "c"), (7, "d")]);
    }
}
