//! Checks that the English README, the Chinese README and the CHANGELOG all exist, unless none of
//! them does.

use super::Finding;
use super::workspace::Workspace;

const PAGES: &[&str] = &["README.md", "README.zh-CN.md", "CHANGELOG.md"];

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    let exists =
        |page: &&&str| workspace.files.get(**page).is_some_and(|text| !text.trim().is_empty());
    if PAGES.iter().filter(exists).count() == 0 {
        return Vec::new();
    }
    let missing = PAGES.iter().filter(|page| !exists(page));
    missing
        .map(|page| Finding {
            path: page.to_string(),
            line: 1,
            what: "the page is missing or empty".to_owned(),
            why: "the README in both languages and the CHANGELOG belong together",
            what_to_do: "write it, because the others exist",
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::found;

    #[test]
    fn missing_page_is_found_if_another_exists() {
        assert_eq!(found(check, &[("Cargo.toml", "")]).len(), 0);
        assert_eq!(found(check, &[("README.md", "# Trine"), ("CHANGELOG.md", "\n")]).len(), 2);
        let all = [("README.md", "# a"), ("README.zh-CN.md", "# a"), ("CHANGELOG.md", "# a")];
        assert_eq!(found(check, &all).len(), 0);
    }
}
