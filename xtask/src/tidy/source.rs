//! A Rust file: text, tokens and syntax tree.

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use std::ops::RangeInclusive;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};

/// Line numbers, starting at 1.
pub type Lines = RangeInclusive<usize>;

/// Number of lines at the start of a file that are searched for the marker of generated code.
const GENERATED_LINES: usize = 5;

/// One Rust file.
pub struct Source {
    /// Path from the root.
    pub path: String,
    pub tokens: TokenStream,
    pub syntax: syn::File,
    /// Whether the whole file is used by tests only.
    pub test: bool,
    /// Whether the file is generated. Size limits do not apply then.
    pub generated: bool,
    /// Lines of items that are used by tests only.
    test_items: Vec<Lines>,
}

impl Source {
    pub fn parse(path: &str, text: &str) -> Result<Self, syn::Error> {
        let tokens: TokenStream = text.parse()?;
        let syntax: syn::File = syn::parse2(tokens.clone())?;
        let mut items = TestItems(Vec::new());
        items.visit_file(&syntax);
        let generated = text.lines().take(GENERATED_LINES).any(|line| line.contains("@generated"));
        Ok(Self {
            path: path.to_owned(),
            tokens,
            syntax,
            test: false,
            generated,
            test_items: items.0,
        })
    }

    /// Whether this line is used by tests only.
    pub fn is_test(&self, line: usize) -> bool {
        self.test || self.test_items.iter().any(|lines| lines.contains(&line))
    }

    /// Calls `look` once per token, including the tokens in macros. The slice begins with that
    /// token and runs to the end of its bracket group.
    pub fn each_token(&self, look: &mut dyn FnMut(&[TokenTree])) {
        visit_tokens(self.tokens.clone(), look);
    }
}

fn visit_tokens(tokens: TokenStream, look: &mut dyn FnMut(&[TokenTree])) {
    let tokens: Vec<TokenTree> = tokens.into_iter().collect();
    for (index, token) in tokens.iter().enumerate() {
        look(&tokens[index..]);
        if let TokenTree::Group(group) = token {
            visit_tokens(group.stream(), look);
        }
    }
}

/// Whether the attributes contain `#[cfg(test)]`, alone or as one of several required conditions.
pub fn is_for_tests(attributes: &[syn::Attribute]) -> bool {
    attributes.iter().any(|attribute| {
        let syn::Meta::List(list) = &attribute.meta else { return false };
        list.path.is_ident("cfg") && requires_test(list.tokens.clone())
    })
}

fn requires_test(tokens: TokenStream) -> bool {
    let tokens: Vec<TokenTree> = tokens.into_iter().collect();
    tokens.iter().enumerate().any(|(index, token)| match (token, tokens.get(index + 1)) {
        (TokenTree::Ident(all), Some(TokenTree::Group(group))) if all == "all" => {
            requires_test(group.stream())
        }
        (TokenTree::Ident(test), _) => test == "test",
        _ => false,
    })
}

/// Lines of a syntax node, including attributes and doc comments.
pub fn lines_of(node: &impl Spanned) -> Lines {
    let span = node.span();
    span.start().line..=span.end().line
}

struct TestItems(Vec<Lines>);

impl<'ast> Visit<'ast> for TestItems {
    fn visit_item(&mut self, item: &'ast syn::Item) {
        if is_for_tests(attributes(item)) {
            self.0.push(lines_of(item));
        } else {
            visit::visit_item(self, item);
        }
    }

    fn visit_impl_item_fn(&mut self, item: &'ast syn::ImplItemFn) {
        if is_for_tests(&item.attrs) {
            self.0.push(lines_of(item));
        }
    }
}

/// Attributes of an item of any kind.
pub fn attributes(item: &syn::Item) -> &[syn::Attribute] {
    use syn::Item;
    match item {
        Item::Const(item) => &item.attrs,
        Item::Enum(item) => &item.attrs,
        Item::ExternCrate(item) => &item.attrs,
        Item::Fn(item) => &item.attrs,
        Item::ForeignMod(item) => &item.attrs,
        Item::Impl(item) => &item.attrs,
        Item::Macro(item) => &item.attrs,
        Item::Mod(item) => &item.attrs,
        Item::Static(item) => &item.attrs,
        Item::Struct(item) => &item.attrs,
        Item::Trait(item) => &item.attrs,
        Item::TraitAlias(item) => &item.attrs,
        Item::Type(item) => &item.attrs,
        Item::Union(item) => &item.attrs,
        Item::Use(item) => &item.attrs,
        _ => &[],
    }
}

/// Content of the group at `index`, if it has one of these delimiters.
pub fn group_after(
    tokens: &[TokenTree],
    index: usize,
    delimiters: &[Delimiter],
) -> Option<TokenStream> {
    match tokens.get(index)? {
        TokenTree::Group(group) if delimiters.contains(&group.delimiter()) => Some(group.stream()),
        _ => None,
    }
}
