//! Checks that every `Limit` of the workspace is in the list from which `server` exports its
//! metrics. Otherwise the metrics would miss the rejections at that limit.

use super::Finding;
use super::source::Source;
use super::workspace::Workspace;
use proc_macro2::TokenTree;

/// File with the list of all limits.
const LIST: &str = "crates/runtime/server/src/metrics/counted_limits.rs";

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    let list = workspace.files.get(LIST).map_or("", String::as_str);
    let mut findings = Vec::new();
    for manifest in &workspace.manifests {
        let krate = if manifest.owns(LIST) { "crate" } else { &manifest.name };
        for source in workspace.sources.iter().filter(|source| manifest.owns(&source.path)) {
            for (line, label) in defined_limits(source) {
                let entry = format!("{krate}::limits::{},", label.to_uppercase());
                if !list.lines().any(|listed| listed.trim() == entry) {
                    findings.push(Finding {
                        path: source.path.clone(),
                        line,
                        what: format!("the line `{entry}` is missing in {LIST}"),
                        why: "rejections at this limit would not be counted",
                        what_to_do: "name the constant like its label, and add it to the list",
                    });
                }
            }
        }
    }
    findings
}

/// Line and label of each `Limit::new("label")` outside of tests.
fn defined_limits(source: &Source) -> Vec<(usize, String)> {
    let mut limits = Vec::new();
    source.each_token(&mut |tokens| {
        let [TokenTree::Ident(name), _, _, TokenTree::Ident(new), TokenTree::Group(label), ..] =
            tokens
        else {
            return;
        };
        let line = name.span().start().line;
        if name == "Limit" && new == "new" && !source.is_test(line) {
            limits.push((line, label.stream().to_string().replace('"', "")));
        }
    });
    limits
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::found;

    /// Number of findings if the crate `host` defines a limit, and `server` has this list.
    fn count(list: &str) -> usize {
        let files = [
            ("crates/host/Cargo.toml", "[package]\nname = \"host\""),
            ("crates/host/src/lib.rs", "pub const LANE: Limit = Limit::new(\"lane\");"),
            (LIST, list),
        ];
        found(check, &files).len()
    }

    #[test]
    fn listed_limit_is_accepted() {
        assert_eq!(count("    host::limits::LANE,\n"), 0);
    }

    #[test]
    fn unlisted_limit_is_found() {
        for list in ["", "// host::limits::LANE,", "host::limits::LANES,", "edge::limits::LANE,"] {
            assert_eq!(count(list), 1, "{list}");
        }
    }
}
