//! Recorded encodings.

use base::Row;
use data_encoding::HEXLOWER;
use std::{
    fmt::{Debug, Write as _},
    fs,
    path::{Path, PathBuf},
};

/// An encoding on disk or between nodes. Its file `tests/formats/NAME.txt` contains the bytes of
/// every version that must stay readable, each followed by the value:
///
/// ```text
/// 0207
/// = Mark { index: 7 }
/// ```
///
/// `UPDATE_GOLDENFILES=1` only adds records. After renaming a type, field or variant, edit the `=`
/// lines by hand, because they contain `Debug` output.
#[derive(Clone, Copy, Debug)]
pub struct Format<T> {
    /// Name of the file.
    pub name: &'static str,
    /// Position of the version byte.
    pub version_at: usize,
    /// Encodes a value as the present build does.
    pub encode: fn(&T) -> Vec<u8>,
    /// Decodes a value of any supported version.
    pub decode: fn(&[u8]) -> Result<T, String>,
}

/// Encodes a row of the state tables for a [`Format`]: value, key, length of the key, table. The
/// value comes first, because it begins with the version.
///
/// # Panics
/// If the row has no value, or a long key.
#[must_use]
pub fn encode_row(row: Row) -> Vec<u8> {
    let Row { table, key, value } = row;
    let length = u8::try_from(key.len()).expect("samples have short keys");
    [value.expect("a row with a value"), key, vec![length, table]].concat()
}

/// Decodes the result of [`encode_row`].
///
/// # Panics
/// If the bytes are no row.
#[must_use]
pub fn decode_row(bytes: &[u8]) -> Row {
    let [rest @ .., length, table] = bytes else { panic!("too short for a row") };
    let (value, key) = rest.split_at(rest.len() - usize::from(*length));
    Row { table: *table, key: key.to_vec(), value: Some(value.to_vec()) }
}

/// Recorded bytes and their value.
struct Record {
    bytes: Vec<u8>,
    /// `None` for a new record, until its bytes are decoded.
    value: Option<String>,
}

impl<T: Debug> Format<T> {
    /// Checks that the recorded bytes still decode to the same values, that every changed encoding
    /// has a new version byte, and that all samples are recorded.
    ///
    /// # Panics
    /// If one of these checks fails.
    #[track_caller]
    pub fn check(&self, crate_directory: &str, samples: &[T]) {
        let path = PathBuf::from(crate_directory).join(format!("tests/formats/{}.txt", self.name));
        let text = fs::read_to_string(&path).unwrap_or_default();
        let mut records = read(&text);
        let recorded = records.iter().filter(|record| record.value.is_some()).count();
        for bytes in samples.iter().map(self.encode) {
            if records.iter().all(|record| record.bytes != bytes) {
                records.push(Record { bytes, value: None });
            }
        }
        let problems: Vec<String> =
            records.iter_mut().filter_map(|record| self.problem(record)).collect();
        assert!(problems.is_empty(), "{}:\n{}\n{RULE}", path.display(), problems.join("\n"));
        if recorded < records.len() {
            write(&path, &text, &records, records.len() - recorded);
        }
    }

    /// Decodes and re-encodes a record, and describes the first mismatch, if any. Stores the
    /// decoded value in a new record.
    fn problem(&self, record: &mut Record) -> Option<String> {
        let bytes = &record.bytes;
        let value = match (self.decode)(bytes) {
            Ok(value) => value,
            Err(why) => return Some(format!("{} cannot be read any more: {why}", hex(bytes))),
        };
        let encoded = (self.encode)(&value);
        if encoded != *bytes && encoded.get(self.version_at) == bytes.get(self.version_at) {
            return Some(format!("{} is now encoded as {}", hex(bytes), hex(&encoded)));
        }
        let value = format!("{value:?}");
        let recorded = record.value.get_or_insert_with(|| value.clone());
        (*recorded != value).then(|| {
            format!("{} has another value:\n  recorded {recorded}\n  now      {value}", hex(bytes))
        })
    }
}

const RULE: &str = "Older nodes and existing data have the recorded encoding. Change it only under a new version, and keep \
                    reading the old one: see \"Change a format\" in docs/contributing/formats.md. If only a name in the source has \
                    changed, correct it in the file.";

fn read(text: &str) -> Vec<Record> {
    let mut records: Vec<Record> = Vec::new();
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match line.strip_prefix("= ") {
            Some(value) => {
                let record = records.last_mut().expect("bytes come before their value");
                record.value = Some(value.to_owned());
            }
            None => records.push(Record { bytes: unhex(line), value: None }),
        }
    }
    records
}

#[track_caller]
fn write(path: &Path, text: &str, records: &[Record], missing: usize) {
    assert!(
        std::env::var_os("UPDATE_GOLDENFILES").is_some(),
        "{}: {missing} values are not recorded. If they are new, give them a protocol version (see \"Change a format\" in \
         docs/contributing/formats.md), and record them with UPDATE_GOLDENFILES=1",
        path.display()
    );
    let comments = text.lines().take_while(|line| line.starts_with('#'));
    let mut text: String = comments.flat_map(|line| [line, "\n"]).collect();
    for Record { bytes, value } in records {
        let value = value.as_deref().expect("every record was read");
        write!(text, "\n{}\n= {value}\n", hex(bytes)).expect("writing to memory cannot fail");
    }
    fs::create_dir_all(path.parent().expect("the path names a file")).expect("a directory");
    fs::write(path, text.trim_start()).expect("the file can be written");
}

fn hex(bytes: &[u8]) -> String {
    HEXLOWER.encode(bytes)
}

fn unhex(line: &str) -> Vec<u8> {
    let bytes = HEXLOWER.decode(line.as_bytes());
    bytes.unwrap_or_else(|_| panic!("neither bytes nor a value: {line}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples;
    use serde::{Deserialize, Serialize};

    #[derive(Debug, Serialize, Deserialize)]
    enum Shape {
        Dot,
        Box { width: u8, height: u8 },
        Many(Vec<Color>),
    }

    #[derive(Debug, Serialize, Deserialize)]
    enum Color {
        Red,
        Blue,
    }

    #[test]
    fn samples_contain_every_variant_once() {
        let samples: Vec<String> =
            samples::<Shape>().iter().map(|shape| format!("{shape:?}")).collect();
        let wanted = ["Dot", "Box { width: 1, height: 2 }", "Many([Red])", "Many([Blue])"];
        assert_eq!(samples, wanted);
    }

    const BYTES: Format<[u8; 2]> = Format {
        name: "bytes",
        version_at: 0,
        encode: |bytes| bytes.to_vec(),
        decode: |bytes| bytes.try_into().map_err(|_| "wrong length".to_owned()),
    };

    fn problem(format: &Format<[u8; 2]>, bytes: &[u8], value: &str) -> Option<String> {
        format.problem(&mut Record { bytes: bytes.to_vec(), value: Some(value.to_owned()) })
    }

    #[test]
    fn changed_encoding_needs_a_new_version() {
        assert_eq!(problem(&BYTES, &[1, 2], "[1, 2]"), None);
        let unreadable = problem(&BYTES, &[1], "[1, 2]").expect("too short");
        assert!(unreadable.contains("01 cannot be read any more: wrong length"), "{unreadable}");
        let swapped = Format { decode: |bytes| Ok([bytes[1], bytes[0]]), ..BYTES };
        let other = Format { encode: |bytes: &[u8; 2]| vec![bytes[0], 9], ..BYTES };
        assert!(
            problem(&other, &[1, 2], "[1, 2]")
                .is_some_and(|why| why.contains("now encoded as 0109"))
        );
        assert!(
            problem(&swapped, &[1, 2], "[1, 2]").is_some_and(|why| why.contains("another value"))
        );
        let newer = Format { encode: |bytes: &[u8; 2]| vec![2, bytes[1], 0], ..BYTES };
        assert_eq!(problem(&newer, &[1, 2], "[1, 2]"), None);
    }
}
