//! The files of a continuous backup, and which of them to keep.
//!
//! A file is named `state-CLUSTER-TIME.backup`, with `.age` if it is encrypted. The names are all
//! the bookkeeping that a directory has, so they cannot disagree with it after a crash, and need no
//! private key. Other files are never touched.

use super::{age, retention::final_name};
use std::collections::BTreeSet;

const HOUR_MS: u64 = 3_600_000;
/// Length of a period in milliseconds, and the number of periods whose last file is kept: the
/// newest 15 files, 24 hours and 14 days. Only periods with a file count, so neither a quiet month
/// nor a jump of the clock empties the directory.
const KEPT: [(u64, usize); 3] = [(1, 15), (HOUR_MS, 24), (24 * HOUR_MS, 14)];

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SavedFile {
    unix_ms: u64,
    cluster: String,
    name: String,
}

impl SavedFile {
    fn parse(name: &str) -> Option<Self> {
        let plain = name.strip_suffix(age::SUFFIX).unwrap_or(name);
        let (cluster, time) =
            plain.strip_prefix("state-")?.strip_suffix(".backup")?.split_once('-')?;
        let (day, time) = time.split_once('T')?;
        let unix_ms = api_types::parse_rfc3339(&format!("{day}T{}", time.replace('-', ":")))?;
        Some(Self { unix_ms, cluster: cluster.to_owned(), name: name.to_owned() })
    }
}

/// Whether this is the temporary file of a backup that was interrupted.
pub(super) fn is_leftover(name: &str) -> bool {
    final_name(name).and_then(SavedFile::parse).is_some()
}

/// The backups in a directory, oldest first.
pub(super) struct Series(BTreeSet<SavedFile>);

impl Series {
    pub(super) fn new(names: &[String]) -> Self {
        Self(names.iter().filter_map(|name| SavedFile::parse(name)).collect())
    }

    /// A cluster besides this one that has backups here.
    pub(super) fn other_cluster(&self, cluster: &str) -> Option<&str> {
        self.0.iter().map(|file| file.cluster.as_str()).find(|other| *other != cluster)
    }

    /// Name of the next backup. It sorts last even if the clock was set back, because people
    /// restore the last file.
    pub(super) fn next_name(&self, cluster: &str, now_ms: u64) -> String {
        let unix_ms = self.0.last().map_or(now_ms, |newest| now_ms.max(newest.unix_ms + 1));
        format!("state-{cluster}-{}.backup", api_types::rfc3339(unix_ms).replace(':', "-"))
    }

    /// Names of the backups that [`KEPT`] does not cover.
    pub(super) fn surplus(&self) -> Vec<&str> {
        let mut kept = BTreeSet::new();
        for (period_ms, count) in KEPT {
            let mut newest_first: Vec<&SavedFile> = self.0.iter().rev().collect();
            newest_first.dedup_by_key(|file| file.unix_ms / period_ms);
            kept.extend(newest_first.into_iter().take(count));
        }
        self.0.iter().filter(|file| !kept.contains(file)).map(|file| file.name.as_str()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Saves a backup at each time, and thins the directory after each.
    fn remaining(times: impl Iterator<Item = u64>) -> Vec<String> {
        let mut names = Vec::new();
        for time in times {
            names.push(Series::new(&names).next_name("c1", time));
            let series = Series::new(&names);
            let surplus = series.surplus();
            names.retain(|name| !surplus.contains(&name.as_str()));
        }
        names
    }

    #[test]
    fn older_files_are_thinned_by_hour_and_day() {
        let names = remaining((0..16 * 48).map(|number| number * HOUR_MS / 2));
        // The newest 15 files reach into 8 of the 24 hours, and those are the last of the 14 days.
        assert_eq!(names.len(), 15 + 16 + 13);
        assert_eq!(names[0], "state-c1-1970-01-03T23-30-00.000Z.backup");
        assert_eq!(names[13], "state-c1-1970-01-16T00-30-00.000Z.backup");
        assert_eq!(names[43], "state-c1-1970-01-16T23-30-00.000Z.backup");
    }

    #[test]
    fn jumps_of_the_clock_keep_the_files_and_their_order() {
        let names = remaining([5, 1, 90_000, 6].into_iter().map(|hour| hour * HOUR_MS));
        assert!(names.len() == 4 && names.is_sorted(), "{names:?}");
    }

    #[test]
    fn only_complete_backups_claim_the_directory() {
        let name = |cluster| Series::new(&[]).next_name(cluster, 0) + age::SUFFIX;
        let names = [name("c1"), name("c2") + ".7.partial", "state-of-art.7.partial".to_owned()];
        assert_eq!(Series::new(&names).other_cluster("c1"), None);
        assert_eq!(Series::new(&names).other_cluster("c2"), Some("c1"));
        assert_eq!(names.map(|name| is_leftover(&name)), [false, true, false]);
    }
}
