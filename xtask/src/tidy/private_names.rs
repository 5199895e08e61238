//! Rejects project jargon as the whole name of a type, function, field, variant or module. `docs/reference/glossary.md` lists the
//! standard terms to use instead. Comments, strings and local variables are not checked.
//!
//! The lists are in `snake_case`, and also match `CamelCase`.

use super::Finding;
use super::source::Source;
use super::words::words;
use super::workspace::Workspace;
use proc_macro2::{Ident, TokenTree};
use syn::visit::{self, Visit};

/// Names that no crate may use.
const EVERYWHERE: &[&str] = &[
    "agreed",
    "came",
    "crowd",
    "door",
    "handed",
    "happening",
    "heard",
    "noted",
    "offer",
    "offer_key",
    "overlay",
    "roll",
    "said",
    "seats",
    "sight",
    "standing",
    "strand",
    "tally",
    "told",
    "verdict",
    "wish",
    "worth",
];

/// Names that are banned for types only, because they are ordinary words for a function or a field,
/// such as `due`.
const TYPES: &[&str] =
    &["answered", "asked", "due", "hint", "place", "shift", "stage", "taken", "turn"];

/// Names that are banned in one crate only, because they were jargon there. In other crates they can be standard terms,
/// such as `asking` in Redis, or `spread` in gossip.
const BY_CRATE: &[(&str, &[&str])] = &[
    ("access", &["tidy"]),
    (
        "membership",
        &[
            "asked",
            "asking",
            "even_out",
            "founding",
            "gathering",
            "gossiping",
            "life",
            "replacing",
            "shift",
            "tidy",
            "twins",
        ],
    ),
    ("config", &["tidy"]),
    ("consensus", &["interface", "pace", "unfit"]),
    ("distro", &["asked", "insist", "life", "owe", "spread", "stand"]),
    ("edge", &["complete"]),
    ("gossip", &["life", "place"]),
    ("host", &["complete", "dirty", "hint", "life", "pace", "place", "unfit"]),
    ("lock", &["tidy"]),
    ("nacos", &["asked"]),
    (
        "naming",
        &[
            "asked",
            "end_followed",
            "hint",
            "life",
            "place",
            "stamp_anew",
            "taken",
            "tidy",
            "unless_old",
        ],
    ),
    ("node", &["asked", "complete", "hint", "life", "pace", "tidy", "unfit"]),
    ("plane", &["tidy"]),
    ("server", &["dirty", "hint", "place"]),
    ("sim", &["hint", "life"]),
    ("storage", &["hint", "place", "witness"]),
];

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for manifest in &workspace.manifests {
        let of_crate = BY_CRATE.iter().find(|(name, _)| *name == manifest.name);
        let of_crate = of_crate.map_or(&[][..], |(_, names)| names);
        let sources = workspace.sources.iter().filter(|source| manifest.owns(&source.path));
        for source in sources.filter(|source| !source.generated) {
            let names = Names::of(source);
            let private = names.0.iter().filter(|name| name.is_private(of_crate));
            findings.extend(private.map(|Name { ident, .. }| Finding {
                path: source.path.clone(),
                line: ident.span().start().line,
                what: format!("the private name `{ident}`"),
                why: "only readers of this code know what it means",
                what_to_do: "use the word of the field, as in docs/reference/glossary.md",
            }));
        }
    }
    findings
}

/// A name at its declaration.
struct Name {
    ident: Ident,
    is_type: bool,
}

impl Name {
    fn is_private(&self, of_crate: &[&str]) -> bool {
        let name = words(&self.ident.to_string()).join("_");
        let is_in = |list: &[&str]| list.contains(&name.as_str());
        is_in(EVERYWHERE) || is_in(of_crate) || (self.is_type && is_in(TYPES))
    }
}

/// All names that a file declares.
struct Names(Vec<Name>);

impl Names {
    /// Finds items by their keyword, also in macro calls. Fields and variants have no keyword, so they are read from
    /// the syntax tree.
    fn of(source: &Source) -> Self {
        let mut names = Self(Vec::new());
        source.each_token(&mut |tokens| {
            let [TokenTree::Ident(keyword), TokenTree::Ident(ident), ..] = tokens else { return };
            let is_type = match keyword.to_string().as_str() {
                "struct" | "enum" | "union" | "trait" | "type" => true,
                "fn" | "mod" => false,
                _ => return,
            };
            names.0.push(Name { ident: ident.clone(), is_type });
        });
        names.visit_file(&source.syntax);
        names
    }
}

impl<'ast> Visit<'ast> for Names {
    fn visit_field(&mut self, field: &'ast syn::Field) {
        self.0.extend(field.ident.clone().map(|ident| Name { ident, is_type: false }));
    }

    fn visit_variant(&mut self, variant: &'ast syn::Variant) {
        self.0.push(Name { ident: variant.ident.clone(), is_type: false });
        visit::visit_variant(self, variant);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::found;

    /// Number of findings in a crate with this name and this text.
    fn count(name: &str, text: &str) -> usize {
        let manifest = format!("[package]\nname = \"{name}\"");
        found(check, &[("crates/a/Cargo.toml", &manifest), ("crates/a/src/lib.rs", text)]).len()
    }

    #[test]
    fn name_of_one_crate_is_found_only_there() {
        for (name, text) in [
            ("distro", "fn owe() {}"),
            ("distro", "impl Distro { fn owe(&self) {} }"),
            ("storage", "mod hint;"),
            ("host", "struct Sessions { dirty: bool }"),
            ("host", "enum Input { Step { dirty: bool } }"),
            ("node", "enum Input { Unfit }"),
        ] {
            assert_eq!((count(name, text), count("cache", text)), (1, 0), "{text}");
        }
    }

    #[test]
    fn name_of_all_crates_is_found_in_any_form() {
        for text in
            ["enum Told {}", "m! { fn told() {} }", "enum Reply { Noted }", "struct OfferKey;"]
        {
            assert_eq!(count("cache", text), 1, "{text}");
        }
    }

    #[test]
    fn plain_word_is_found_only_as_type() {
        assert_eq!(count("cache", "struct Due;"), 1);
        assert_eq!(count("cache", "struct Timer { due: u64 } fn turn() {}"), 0);
    }

    #[test]
    fn prose_and_longer_names_are_accepted() {
        let text = "/// Told to owe: fn owe.\nfn owes() -> Untold { log(\"fn owe\") } // mod owe\nenum Untold {}";
        assert_eq!(count("distro", text), 0);
    }
}
