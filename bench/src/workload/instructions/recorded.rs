//! Recorded instruction counts, which keep operations from getting slower unnoticed.

use crate::{
    problem::{Problem, WrongReply},
    row::Row,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

/// Change of a count that needs no new record.
const TOLERANCE_PERCENT: u64 = 10;

#[derive(Clone, Debug, clap::Args)]
#[group(id = "recorded")]
pub(crate) struct Options {
    /// Fail if a count of instructions is more than a tenth above the one in this file
    #[arg(long, value_name = "FILE", conflicts_with_all = ["other", "r_nacos", "consensus"])]
    counts: Option<PathBuf>,
    /// First record the counts that are new or have changed by more than a tenth, with this reason
    #[arg(long, value_name = "REASON", requires = "counts", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    record: Option<String>,
}

/// An operation, and the instructions that it takes.
pub(super) type Count = (&'static str, u64);

pub(super) fn row(&(name, count): &Count) -> Row {
    Row::of(name, count as f64, "instructions")
}

impl Options {
    pub(crate) fn has_file(&self) -> bool {
        self.counts.is_some()
    }

    /// Returns a row for each count. It is wrong if it exceeds its record.
    pub(super) fn rows(&self, counts: &[Count]) -> Result<Vec<Row>, Problem> {
        let mut rows: Vec<Row> = counts.iter().map(row).collect();
        if let Some(path) = &self.counts {
            let records = self.records(path, counts);
            let records =
                records.map_err(|source| Problem::Counts { path: path.clone(), source })?;
            for (row, count) in rows.iter_mut().zip(counts) {
                row.check(records.check(*count));
            }
        }
        Ok(rows)
    }

    /// Reads the file, and updates it if there is a reason.
    fn records(&self, path: &Path, counts: &[Count]) -> io::Result<Records> {
        let mut records = if self.record.is_some() && !path.try_exists()? {
            Records::default()
        } else {
            serde_json::from_slice(&fs::read(path)?)?
        };
        if let Some(reason) = &self.record {
            records.update(counts, reason);
            fs::write(path, serde_json::to_string_pretty(&records)? + "\n")?;
        }
        Ok(records)
    }
}

#[derive(Deserialize, Serialize)]
struct Record {
    instructions: u64,
    reason: String,
}

impl Record {
    fn is_close_to(&self, count: u64) -> bool {
        count.abs_diff(self.instructions) * 100 <= self.instructions * TOLERANCE_PERCENT
    }
}

/// The record of each operation.
#[derive(Default, Deserialize, Serialize)]
struct Records(BTreeMap<String, Record>);

impl Records {
    fn check(&self, (name, count): Count) -> Result<(), WrongReply> {
        let Some(record) = self.0.get(name) else {
            return Err(WrongReply::new("no count is recorded: repeat with `--record REASON`"));
        };
        let recorded = record.instructions;
        if record.is_close_to(count) {
            Ok(())
        } else if count < recorded {
            eprintln!("{name}: down from {recorded} to {count}; `--record REASON` keeps the gain");
            Ok(())
        } else {
            Err(WrongReply(format!(
                "{count} instructions are more than {TOLERANCE_PERCENT} % above the recorded \
                 {recorded}: make the operation cheaper, or repeat with `--record REASON`"
            )))
        }
    }

    /// Keeps the records that are still close, so that small increases add up until they fail.
    fn update(&mut self, counts: &[Count], reason: &str) {
        let mut previous = std::mem::take(&mut self.0);
        for &(name, instructions) in counts {
            let kept = previous.remove(name).filter(|record| record.is_close_to(instructions));
            let record = kept.unwrap_or_else(|| Record { instructions, reason: reason.to_owned() });
            self.0.insert(name.to_owned(), record);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wrong(path: &Path, reason: Option<&str>, counts: &[Count]) -> Result<u64, Problem> {
        let options = Options { counts: Some(path.into()), record: reason.map(str::to_owned) };
        Ok(options.rows(counts)?.iter().map(|row| row.wrong).sum())
    }

    #[test]
    fn count_fails_above_a_tenth_more_and_without_a_record() {
        let folder = tempfile::tempdir().unwrap();
        let path = &folder.path().join("counts.json");
        assert!(wrong(path, None, &[("GET", 1_000)]).is_err());
        assert_eq!(wrong(path, Some("first"), &[("GET", 1_000)]).unwrap(), 0);
        for (count, expected) in
            [(("GET", 500), 0), (("GET", 1_100), 0), (("GET", 1_101), 1), (("SET", 1), 1)]
        {
            assert_eq!(wrong(path, None, &[count]).unwrap(), expected, "{count:?}");
        }
    }

    #[test]
    fn update_replaces_only_counts_that_have_clearly_changed() {
        let mut records = Records::default();
        records.update(&[("a", 100), ("b", 100), ("c", 100), ("removed", 100)], "old");
        records.update(&[("a", 109), ("b", 120), ("c", 80)], "new");
        let kept: Vec<_> = records.0.values().map(|it| (it.instructions, &*it.reason)).collect();
        assert_eq!(kept, [(100, "old"), (120, "new"), (80, "new")]);
    }
}
