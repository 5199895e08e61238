//! Reads the files of the repository as text.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

/// Build output folders that `walk` skips. `walk` is the fallback when git cannot list the files.
const BUILT: &[&str] = &["target", "node_modules", "__pycache__"];

/// Returns the text of each file by its path from the root. Files that are not UTF-8 are left out,
/// because no rule applies to them.
pub fn read(root: &Path) -> BTreeMap<String, String> {
    let paths = tracked(root).unwrap_or_else(|| {
        let mut paths = Vec::new();
        walk(root, "", &mut paths);
        paths
    });
    assert!(!paths.is_empty(), "{}: no files found; a check of nothing would pass", root.display());
    paths
        .into_iter()
        .filter_map(|path| fs::read_to_string(root.join(&path)).ok().map(|text| (path, text)))
        .collect()
}

/// Files that git tracks, and new files that it does not ignore, so that they are checked before
/// the first commit.
fn tracked(root: &Path) -> Option<Vec<String>> {
    let listed = Command::new("git")
        .args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"])
        .current_dir(root)
        .output()
        .ok()
        .filter(|output| output.status.success())?;
    let listed = String::from_utf8(listed.stdout).ok()?;
    let paths: Vec<String> =
        listed.split('\0').filter(|path| !path.is_empty()).map(str::to_owned).collect();
    // An empty list means that the sources lie inside another repository that ignores them. Return
    // `None`, so that the caller walks the folders instead.
    if paths.is_empty() { None } else { Some(paths) }
}

fn walk(root: &Path, folder: &str, paths: &mut Vec<String>) {
    let Ok(entries) = fs::read_dir(root.join(folder)) else { return };
    for entry in entries.flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let path = if folder.is_empty() { name.clone() } else { format!("{folder}/{name}") };
        if !entry.path().is_dir() {
            paths.push(path);
        } else if !BUILT.contains(&name.as_str()) && (!name.starts_with('.') || name == ".ci") {
            walk(root, &path, paths);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folder_without_git_has_the_same_sources() {
        let mut walked = Vec::new();
        walk(crate::root(), "", &mut walked);
        for path in read(crate::root()).keys().filter(|path| path.ends_with(".rs")) {
            assert!(walked.contains(path), "{path}");
        }
    }
}
