//! Input of all checks, read and parsed once.

use super::manifest::Manifest;
use super::module_tree;
use super::source::Source;
use std::collections::BTreeMap;

/// Files, packages and Rust sources of the repository.
pub struct Workspace {
    /// Text of every tracked file, by its path from the root.
    pub files: BTreeMap<String, String>,
    /// Manifests of all packages of this workspace. The suites under `tests/conformance` are
    /// separate projects.
    pub manifests: Vec<Manifest>,
    /// Rust files of these packages.
    pub sources: Vec<Source>,
    /// Rust files that cannot be parsed: path, line and error.
    pub unparsed: Vec<(String, usize, String)>,
    /// Files under `src` of a package that no `mod` includes.
    pub dead: Vec<String>,
}

impl Workspace {
    pub fn new(files: BTreeMap<String, String>) -> Self {
        let manifests: Vec<Manifest> =
            files.iter().filter_map(|(path, text)| Manifest::read(path, text)).collect();
        let mut sources = Vec::new();
        let mut unparsed = Vec::new();
        for manifest in &manifests {
            for (path, text) in files.iter().filter(|(path, _)| manifest.owns(path)) {
                match Source::parse(path, text) {
                    Ok(source) => sources.push(source),
                    Err(error) => {
                        unparsed.push((path.clone(), error.span().start().line, error.to_string()))
                    }
                }
            }
        }
        let dead = module_tree::walk(&manifests, &mut sources);
        Self { files, manifests, sources, unparsed, dead }
    }
}
