//! Checks the attributes at the start of each crate, and that one file has all `unsafe`.

use super::Finding;
use super::module_tree::is_root;
use super::source::Source;
use super::workspace::Workspace;
use proc_macro2::TokenTree;

/// Crates that must be `no_std`, so they cannot use clocks, sockets, threads, files or randomly
/// seeded maps.
const NO_STD: &[&str] = &["base", "journal", "gossip", "distro", "slots"];
/// The only file that may use `unsafe`, and the root of its crate, which cannot forbid it.
const UNSAFE_MODULE: &str = "crates/cache/lua/src/vm.rs";
const UNSAFE_ROOT: &str = "crates/cache/lua/src/lib.rs";

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = find_unsafe(workspace);
    for manifest in &workspace.manifests {
        for source in workspace.sources.iter().filter(|source| is_root(manifest, &source.path)) {
            if source.path != UNSAFE_ROOT && !forbids_unsafe_code(source) {
                findings.push(Finding {
                    path: source.path.clone(),
                    line: 1,
                    what: "no `#![forbid(unsafe_code)]`".to_owned(),
                    why: "modules can switch off the workspace's lint, but not this attribute",
                    what_to_do: "add it below the crate's documentation",
                });
            }
            if NO_STD.contains(&manifest.name.as_str()) && !has_no_std(source) {
                findings.push(Finding {
                    path: source.path.clone(),
                    line: 1,
                    what: format!("no `#![no_std]` in `{}`", manifest.name),
                    why: "it keeps clocks, sockets and unordered maps out of the core by the compiler",
                    what_to_do: "add it, import from `alloc`, and declare `extern crate std` in tests",
                });
            }
        }
    }
    findings
}

fn find_unsafe(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for source in workspace.sources.iter().filter(|source| source.path != UNSAFE_MODULE) {
        source.each_token(&mut |tokens| {
            if matches!(&tokens[0], TokenTree::Ident(word) if word == "unsafe") {
                findings.push(Finding {
                    path: source.path.clone(),
                    line: tokens[0].span().start().line,
                    what: format!("`unsafe` outside of `{UNSAFE_MODULE}`"),
                    why: "only that module is fuzzed under AddressSanitizer",
                    what_to_do: "use a safe interface or a library",
                });
            }
        });
    }
    findings
}

fn has_no_std(source: &Source) -> bool {
    source.syntax.attrs.iter().any(|attribute| attribute.path().is_ident("no_std"))
}

fn forbids_unsafe_code(source: &Source) -> bool {
    source.syntax.attrs.iter().any(|attribute| match &attribute.meta {
        syn::Meta::List(list) if list.path.is_ident("forbid") => {
            let mut lints = list.tokens.clone().into_iter();
            lints.any(|token| token.to_string() == "unsafe_code")
        }
        _ => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::found;

    fn root(name: &str, text: &str) -> usize {
        let manifest = format!("[package]\nname = \"{name}\"");
        let (at, root) = (format!("crates/{name}/Cargo.toml"), format!("crates/{name}/src/lib.rs"));
        found(check, &[(&at, &manifest), (&root, text)]).len()
    }

    #[test]
    fn crate_root_without_required_attributes_is_found() {
        assert_eq!(root("distro", "#![forbid(unsafe_code)]\n#![no_std]"), 0);
        assert_eq!(root("distro", "#![forbid(unsafe_code)]\n#![cfg_attr(not(test), no_std)]"), 1);
        assert_eq!(root("distro", "#![deny(unsafe_code)]\n// #![no_std]"), 2);
        assert_eq!(root("naming", "#![forbid(unsafe_code)]"), 0);
        assert_eq!(root("naming", ""), 1);
    }

    #[test]
    fn unsafe_outside_of_its_module_is_found() {
        let manifest = ("crates/cache/lua/Cargo.toml", "[package]\nname = \"lua\"");
        let count = |path| found(check, &[manifest, (path, "fn f() { unsafe { g() } }")]).len();
        assert_eq!(count(UNSAFE_MODULE), 0);
        assert_eq!(count(UNSAFE_ROOT), 1);
        assert_eq!(count("crates/cache/lua/src/vm/tests.rs"), 1);
    }
}
