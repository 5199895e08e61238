//! Requires the ranked locks in `host`, because its order is asserted only for those.

use super::{Finding, workspace::Workspace};
use proc_macro2::TokenTree;

const HOST: &str = "crates/runtime/host/src/";

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for source in &workspace.sources {
        if source.path.strip_prefix(HOST).is_none_or(|file| file == "mutex.rs") {
            continue;
        }
        source.each_token(&mut |tokens| {
            let [TokenTree::Ident(module), _, _, imported, ..] = tokens else { return };
            if module == "sync" && names_lock(imported) {
                findings.push(Finding {
                    path: source.path.clone(),
                    line: module.span().start().line,
                    what: "a lock has no rank".to_owned(),
                    why: "no test would notice that it can deadlock",
                    what_to_do: "import it from `crate::mutex`",
                });
            }
        });
    }
    findings
}

fn names_lock(token: &TokenTree) -> bool {
    match token {
        TokenTree::Ident(name) => name == "Mutex" || name == "RwLock",
        TokenTree::Group(group) => group.stream().into_iter().any(|token| names_lock(&token)),
        TokenTree::Punct(_) | TokenTree::Literal(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::found;

    #[test]
    fn standard_lock_in_host_is_found() {
        let manifest = ("crates/runtime/host/Cargo.toml", "[package]\nname = \"host\"");
        let count = |text| found(check, &[manifest, (&format!("{HOST}lib.rs"), text)]).len();
        assert_eq!(count("use std::{sync::{Arc, Mutex}};"), 1);
        assert_eq!(count("struct A(std::sync::RwLock<u8>);"), 1);
        assert_eq!(count("use {crate::mutex::Mutex, std::sync::Arc};"), 0);
    }
}
