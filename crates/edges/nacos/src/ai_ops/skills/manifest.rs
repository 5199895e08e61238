//! Reads `SKILL.md` from an uploaded archive, and checks the paths of the other files.

use super::index;
use crate::wire::error::ApiError;
use archive::Archive;
use bytes::Bytes;
use std::{collections::BTreeSet, sync::Arc};

/// Maximum number of files in a skill, as in Nacos.
const SKILL_FILES_MAX: usize = 500;
/// Maximum size of `SKILL.md`. The file is read before the permission for the skill is checked,
/// because the check needs the skill's name from this file.
const MANIFEST_BYTES_MAX: u64 = 1 << 20;
/// Descriptions and commit messages are cut to this number of characters. Lists of skills show the
/// shortened text.
const TEXT_CHARS_MAX: usize = 1024;
/// Folder with file attributes that macOS adds to the archives it creates.
const MACOS_FOLDER: &str = "__MACOSX/";

/// Front matter of `SKILL.md`.
#[derive(Debug)]
pub(super) struct Manifest {
    pub(super) name: String,
    pub(super) description: String,
    pub(super) version: Option<String>,
    /// Folder that contains `SKILL.md` in the uploaded archive, with a trailing `/`. Empty if the
    /// file is at the top level.
    folder: String,
}

impl Manifest {
    pub(super) fn read(archive: &Archive) -> Result<Self, ApiError> {
        if archive.names().count() > SKILL_FILES_MAX {
            return Err(ApiError::plain(format!(
                "a skill can have {SKILL_FILES_MAX} files at most"
            )));
        }
        let at_top = archive.names().position(|name| &**name == "SKILL.md");
        let is_in_folder = |name: &Arc<str>| {
            !name.starts_with(MACOS_FOLDER) && matches!(name.split_once('/'), Some((_, "SKILL.md")))
        };
        let position = at_top.or_else(|| archive.names().position(is_in_folder));
        if position.and_then(|position| archive.size(position)) > Some(MANIFEST_BYTES_MAX) {
            return Err(ApiError::plain("SKILL.md has more than 1 MiB: move text to other files"));
        }
        let text = position.and_then(|position| archive.content(position)).ok_or_else(|| {
            ApiError::plain(
                "the archive has no SKILL.md in UTF-8: put it at the top, or into a folder there",
            )
        })?;
        let name = field(&text, "name").ok_or_else(|| {
            ApiError::plain(
                "SKILL.md has no name: begin it with the lines `---`, `name: NAME` and `---`",
            )
        })?;
        let description = field(&text, "description").unwrap_or_default();
        let path = position.and_then(|position| archive.names().nth(position));
        let folder = path.and_then(|path| path.strip_suffix("SKILL.md")).unwrap_or_default();
        Ok(Self { name, description, version: field(&text, "version"), folder: folder.to_owned() })
    }

    /// Returns a copy of the archive in which all files are in the folder `NAME/`, where `NAME` is
    /// the name of the skill.
    pub(super) fn repack(&self, archive: &Archive) -> Result<Bytes, ApiError> {
        let Self { name, folder, .. } = self;
        index::check_name(name)?;
        let is_kept = |path: &str| !path.starts_with(MACOS_FOLDER);
        if let Some(path) = archive.names().find(|it| is_kept(it) && !it.starts_with(folder)) {
            return Err(ApiError::plain(format!(
                "the file {:?} is outside of the folder of SKILL.md: upload one skill at a time",
                shortened(path)
            )));
        }
        let rename = |path: &str| {
            let rest = path.strip_prefix(folder).filter(|_| is_kept(path))?;
            Some(format!("{name}/{rest}"))
        };
        check_portable(archive.names().filter_map(|path| rename(path)))?;
        archive.renamed(rename).map_err(|error| ApiError::plain(error.to_string()))
    }
}

/// Checks that each path can be unpacked as a separate, ordinary file on Linux, macOS and Windows.
fn check_portable(paths: impl Iterator<Item = String>) -> Result<(), ApiError> {
    let refuse = |path: &str, why: &str| {
        Err(ApiError::plain(format!("the file {:?} {why}: rename or remove it", shortened(path))))
    };
    let mut seen = BTreeSet::new();
    for path in paths {
        let folded = path.to_lowercase();
        if folded.split('/').any(|part| part.is_empty() || part.ends_with([' ', '.'])) {
            return refuse(&path, "has a part that is empty, or ends with a space or a dot");
        }
        if folded.contains(char::REPLACEMENT_CHARACTER) {
            return refuse(&path, "has a name that is not UTF-8");
        }
        if folded.contains(':') {
            return refuse(&path, "has a colon");
        }
        // Refuses `.git` folders, because Git would run the hooks in them. `git~1` is the short
        // name of `.git` on Windows.
        if folded.split('/').any(|part| part == ".git" || part == "git~1") {
            return refuse(&path, "belongs to `.git`");
        }
        if !seen.insert(folded) {
            return refuse(&path, "differs from another file only in letter case");
        }
    }
    let has_files_below = |path: &&String| {
        let folder = format!("{path}/");
        seen.range(folder.clone()..).next().is_some_and(|next| next.starts_with(&folder))
    };
    seen.iter().find(has_files_below).map_or(Ok(()), |path| refuse(path, "is also a folder"))
}

/// Returns the value of a top-level field in the YAML front matter. The value can continue on
/// indented lines.
fn field(text: &str, name: &str) -> Option<String> {
    let mut lines = text.trim_start_matches('\u{feff}').lines();
    lines.next().filter(|first| first.trim_end() == "---")?;
    let mut lines = lines.take_while(|line| line.trim_end() != "---");
    let first = lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))?.trim();
    let continued = lines.take_while(|line| line.starts_with(' ')).map(str::trim);
    let value = if first.starts_with(['|', '>']) {
        continued.collect::<Vec<_>>().join(" ")
    } else {
        flow_scalar([first].into_iter().chain(continued).collect::<Vec<_>>().join(" ").trim())
    };
    Some(shortened(&value)).filter(|value| !value.is_empty())
}

/// Value of a quoted or plain scalar, without the comment after it (YAML 1.2 §7.3).
fn flow_scalar(text: &str) -> String {
    if let Some(quoted) = text.strip_prefix('\'') {
        // Inside single quotes, `''` stands for one quote character, and a lone `'` ends the value.
        let value = quoted.replace("''", "\0");
        return value.split('\'').next().unwrap_or_default().replace('\0', "'");
    }
    // Parses a double-quoted value as a JSON string, because the common escapes of YAML are the
    // same as in JSON.
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<String>();
    values.next().and_then(Result::ok).unwrap_or_else(|| {
        let plain = format!(" {text}");
        plain.split(" #").next().unwrap_or_default().trim().trim_matches('"').to_owned()
    })
}

pub(super) fn shortened(text: &str) -> String {
    text.chars().take(TEXT_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_read_as_yaml_scalars() {
        for (written, expected) in [
            ("cm # the name", Some("cm")),
            ("c#m", Some("c#m")),
            ("# nothing", None),
            (r#""a \"b\" # c" # d"#, Some(r#"a "b" # c"#)),
            ("'it''s' # d", Some("it's")),
            ("1.10", Some("1.10")),
            ("first\n  second", Some("first second")),
            (">-\n  a # b\n  c", Some("a # b c")),
        ] {
            let text = format!("---\nname: {written}\nother: x\n---");
            assert_eq!(field(&text, "name").as_deref(), expected, "{written}");
        }
    }
}
