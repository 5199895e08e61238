//! Names of scheduled backups, and deletion of the old ones. Files with other names are never touched.

use std::{fs, io, num::NonZeroUsize, path::Path};

/// Name of a backup that begins at this time. Names sort by time.
pub(super) fn file_name(unix_ms: u64) -> String {
    format!("trine-{}.backup", api_types::rfc3339(unix_ms).replace([':', '-'], ""))
}

/// Deletes old backups, so that `keep` remain. Call it only when the backup `written` is durable.
pub(super) fn prune(directory: &Path, written: &str, keep: NonZeroUsize) -> io::Result<()> {
    let mut names = Vec::new();
    for entry in fs::read_dir(directory)? {
        names.extend(entry?.file_name().into_string().ok());
    }
    obsolete(names, written, keep).iter().try_for_each(|name| fs::remove_file(directory.join(name)))
}

/// Selects the surplus backups, and the temporary files of killed commands. Only names before `written` count, so a
/// clock that was set back cannot delete the latest backups.
fn obsolete(mut names: Vec<String>, written: &str, keep: NonZeroUsize) -> Vec<String> {
    names.retain(|name| name.as_str() < written);
    names.sort();
    let surplus = names.iter().rev().filter(|name| is_backup(name)).skip(keep.get() - 1);
    surplus.chain(names.iter().filter(|name| is_partial(name))).cloned().collect()
}

fn is_backup(name: &str) -> bool {
    let shape = |name: &str| name.replace(|c: char| c.is_ascii_digit(), "0");
    shape(name) == shape(&file_name(0))
}

/// Whether the name is `BACKUP.PID.partial`, as [`files::NewFile`] creates it.
fn is_partial(name: &str) -> bool {
    let parts = name.strip_suffix(".partial").and_then(|rest| rest.rsplit_once('.'));
    parts.is_some_and(|(backup, _)| is_backup(backup))
}

#[cfg(test)]
mod tests {
    use super::*;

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
