//! Names of scheduled backups, and deletion of the old ones. Files with other names are never
//! touched.

use super::age;
use std::{fs, io, num::NonZeroUsize, path::Path};

/// Name of a backup that begins at this time. Names sort by time.
pub(super) fn file_name(unix_ms: u64) -> String {
    format!("trine-{}.backup", api_types::rfc3339(unix_ms).replace([':', '-'], ""))
}

/// Names of all files in a directory.
pub(super) fn list(directory: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(directory)? {
        names.extend(entry?.file_name().into_string().ok());
    }
    Ok(names)
}

/// Deletes old backups, so that `keep` remain. Call it only when the backup `written` is durable.
pub(super) fn prune(directory: &Path, written: &str, keep: NonZeroUsize) -> io::Result<()> {
    let names = list(directory)?;
    obsolete(names, written, keep).iter().try_for_each(|name| fs::remove_file(directory.join(name)))
}

/// Selects the surplus backups, and the temporary files of killed commands. Only names before
/// `written` count, so a clock that was set back cannot delete the latest backups.
fn obsolete(mut names: Vec<String>, written: &str, keep: NonZeroUsize) -> Vec<String> {
    names.retain(|name| name.as_str() < written);
    names.sort();
    // Without encryption, encrypted files are copies that somebody else has made.
    let suffix = if written.ends_with(age::SUFFIX) { age::SUFFIX } else { "" };
    let is_own = |name: &str| is_backup(name.strip_suffix(suffix).unwrap_or(name));
    let surplus = names.iter().rev().filter(|name| is_own(name)).skip(keep.get() - 1);
    let partial = names.iter().filter(|name| final_name(name).is_some_and(is_own));
    surplus.chain(partial).cloned().collect()
}

fn is_backup(name: &str) -> bool {
    let shape = |name: &str| name.replace(|c: char| c.is_ascii_digit(), "0");
    shape(name) == shape(&file_name(0))
}

/// Returns `NAME` of a temporary file `NAME.PID.partial`, as [`files::NewFile`] creates it.
pub(super) fn final_name(temporary: &str) -> Option<&str> {
    temporary.strip_suffix(".partial")?.rsplit_once('.').map(|(name, _)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encrypted_backups_displace_both_kinds() {
        let encrypted = |time| file_name(time) + age::SUFFIX;
        let names = vec![file_name(1), encrypted(2), encrypted(3), encrypted(4)];
        let keep = NonZeroUsize::new(2).expect("not 0");
        assert_eq!(obsolete(names, &encrypted(4), keep), [encrypted(2), file_name(1)]);
    }

    #[test]
    fn only_old_backups_and_their_leftovers_are_obsolete() {
        assert_eq!(file_name(1), "trine-19700101T000000.001Z.backup");
        let partial = |time| file_name(time) + ".7.partial";
        let mut names = [3, 1, 9, 4, 2].map(file_name).to_vec();
        names.extend([partial(0), partial(5), file_name(0) + ".age", "trine-1.backup".into()]);
        let keep = NonZeroUsize::new(2).expect("not 0");
        assert_eq!(obsolete(names, &file_name(4), keep), [file_name(2), file_name(1), partial(0)]);
    }
}
