use super::*;
use crate::{Dialect, Element, Error, Form, Kind};
use std::fmt::Write as _;

/// Returns a file with a string, a sorted set and a hash.
fn file(dialect: Dialect) -> Vec<u8> {
    let mut writer = FileWriter::new(dialect, &[("repl-offset", "7")]);
    writer.begin_keys(0, 3, 1);
    let hash = Form::hash(Some(1_000), dialect);
    let field = |name, expires_at| Element::Field { name, value: b"v", expires_at };
    let values: [(&[u8], Form, &[Element<'_>]); 3] = [
        (b"text", Form::Plain(Kind::String), &[Element::Text(b"1")]),
        (b"set", Form::Plain(Kind::SortedSet), &[Element::Member(b"m", f64::INFINITY)]),
        (b"hash", hash, &[field(b"f", Some(1_500)), field(b"g", None)]),
    ];
    let mut file = Vec::new();
    for (key, form, elements) in values {
        writer.begin_key(key, form, (key == b"text").then_some(1_700_000_000_000));
        form.begin(writer.output(), elements.len());
        elements.iter().for_each(|element| form.write(writer.output(), *element));
        file.extend(writer.take_part());
    }
    file.extend(writer.end());
    file
}

/// Reads a file in pieces of `piece` bytes.
fn read(file: &[u8], piece: usize) -> (String, Result<(), crate::FileError>) {
    let (mut reader, mut text, mut pending) = (FileReader::default(), String::new(), Vec::new());
    for bytes in file.chunks(piece) {
        pending.extend_from_slice(bytes);
        let done = reader.read(&pending, &mut |event| {
            let _ = writeln!(text, "{event:?}");
            Ok(())
        });
        match done {
            Ok(done) => drop(pending.drain(..done)),
            Err(error) => return (text, Err(error)),
        }
    }
    (text, reader.end())
}

#[test]
fn file_reads_the_same_however_it_is_split() {
    for dialect in [Dialect::Redis, Dialect::Valkey] {
        let file = file(dialect);
        let (whole, end) = read(&file, file.len());
        assert_eq!(end, Ok(()));
        assert_eq!(whole.lines().count(), 1 + 3 + 3 + 4, "{whole}");
        assert!(whole.contains("expires_at: Some(1500)"), "{whole}");
        (1..20).for_each(|piece| assert_eq!(read(&file, piece), (whole.clone(), Ok(()))));
    }
}

#[test]
fn damaged_file_is_refused() {
    let file = file(Dialect::Redis);
    for end in 0..file.len() {
        assert!(read(&file[..end], 7).1.is_err(), "{end} bytes");
    }
    for at in 0..file.len() {
        let mut damaged = file.clone();
        damaged[at] ^= 0x10;
        assert!(read(&damaged, 64).1.is_err(), "byte {at}");
    }
}

#[test]
fn unsupported_value_names_its_key() {
    let file = b"REDIS0010\x00\x01a\x01b\x07\x03log\x01";
    let (_, end) = read(file, 4);
    let error = end.expect_err("modules are not supported");
    assert_eq!((error.error, error.offset), (Error::Unsupported("values of modules"), 14));
    assert_eq!(error.to_string(), "values of modules are not supported, at byte 14, key 'log'");
}

#[test]
fn old_file_has_no_checksum() {
    let (text, end) = read(b"REDIS0004\x00\x01a\x01b\xff", 3);
    assert_eq!((text.lines().count(), end), (3, Ok(())));
}
