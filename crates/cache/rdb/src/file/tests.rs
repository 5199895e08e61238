use super::*;
use crate::{Dialect, Element, Form, Kind};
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

/// Returns the error for a file with one string, which `rest` follows.
fn refusal(magic: &str, rest: &[u8]) -> String {
    let file = [magic.as_bytes(), b"\x00\x01a\x01b", rest].concat();
    let error = read(&file, 4).1.expect_err("the file is refused");
    assert!(error.error.is_unsupported(), "{error}");
    error.to_string()
}

#[test]
fn unsupported_type_names_its_number_and_key() {
    for (magic, number, name) in [
        ("REDIS0010", 7, "Redis RDB type 7 (a module's value)"),
        ("REDIS0015", 30, "Redis RDB type 30"),
        ("VALKEY081", 23, "Valkey RDB type 23"),
        // Each dialect has a supported type with the number that the other one lacks.
        ("REDIS0099", 22, "Redis RDB type 22"),
        ("VALKEY081", 24, "Valkey RDB type 24"),
    ] {
        let expected = format!("{name} is not supported, at byte 14, key 'log'");
        assert_eq!(refusal(magic, &[number, 3, b'l', b'o', b'g', 1]), expected);
    }
}

/// The bytes after the opcode are no valid key, or the start of a very long one.
#[test]
fn unsupported_opcode_is_not_taken_for_a_type() {
    for (magic, rest, name) in [
        ("REDIS0015", &b"\xf2\xff"[..], "Redis RDB opcode 242"),
        ("REDIS0017", b"\xf1\x80\x01\x00\x00\x00", "Redis RDB opcode 241"),
        ("REDIS0014", b"\xf3", "Redis RDB opcode 243 (a module's data)"),
        ("VALKEY080", b"\xf3", "Valkey RDB opcode 243 (an unfinished slot import)"),
    ] {
        assert_eq!(refusal(magic, rest), format!("{name} is not supported, at byte 14"));
    }
}

#[test]
fn number_that_an_old_version_lacks_is_damage() {
    let error = read(b"REDIS0010\x40\x01a\x01b", 4).1.expect_err("the file is refused");
    assert!(!error.error.is_unsupported(), "{error}");
}

#[test]
fn error_shortens_a_long_key() {
    let error = refusal("REDIS0015", &[&[30, 0x41, 0][..], &[b'k'; 256]].concat());
    assert!(error.ends_with(&format!("key '{}...'", "k".repeat(100))), "{error}");
}

#[test]
fn old_file_has_no_checksum() {
    let (text, end) = read(b"REDIS0004\x00\x01a\x01b\xff", 3);
    assert_eq!((text.lines().count(), end), (3, Ok(())));
}
