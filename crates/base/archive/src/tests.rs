//! Valid archives of several programs, and known attacks.

use super::*;
use data_encoding::HEXLOWER;

const STORED: u16 = 0;
const DEFLATED: u16 = 8;

/// A file with arbitrary, possibly false metadata.
#[derive(Clone)]
struct Forged {
    name: Vec<u8>,
    packed: Vec<u8>,
    method: u16,
    size: u32,
    crc: u32,
    flags: u16,
    mode: u32,
    /// Index of a file whose local header and content are used for this file as well.
    shares: Option<usize>,
}

fn deflated(content: &[u8]) -> Vec<u8> {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(content).unwrap();
    encoder.finish().unwrap()
}

fn crc(content: &[u8]) -> u32 {
    let mut crc = Crc::new();
    crc.update(content);
    crc.sum()
}

fn file(name: &str, content: &[u8]) -> Forged {
    Forged {
        name: name.into(),
        packed: deflated(content),
        method: DEFLATED,
        size: content.len() as u32,
        crc: crc(content),
        flags: 0,
        mode: 0o100_644,
        shares: None,
    }
}

/// Writes an archive as Java's library does: the sizes follow the content.
fn forge(files: &[Forged]) -> Vec<u8> {
    let (mut archive, mut directory, mut places) = (Vec::new(), Vec::new(), Vec::new());
    for file in files {
        let place = file.shares.map_or(archive.len(), |other| places[other]);
        places.push(place);
        let sizes = [file.crc, file.packed.len() as u32, file.size].map(u32::to_le_bytes).concat();
        if file.shares.is_none() {
            archive.extend_from_slice(b"PK\x03\x04\x14\0\x08\0");
            archive.extend_from_slice(&file.method.to_le_bytes());
            archive.extend_from_slice(&[0; 16]);
            archive.extend_from_slice(&(file.name.len() as u16).to_le_bytes());
            archive.extend_from_slice(&[0; 2]);
            archive.extend_from_slice(&file.name);
            archive.extend_from_slice(&file.packed);
            archive.extend_from_slice(b"PK\x07\x08");
            archive.extend_from_slice(&sizes);
        }
        directory.extend_from_slice(b"PK\x01\x02\x14\x03\x14\0");
        directory.extend_from_slice(&file.flags.to_le_bytes());
        directory.extend_from_slice(&file.method.to_le_bytes());
        directory.extend_from_slice(&[0; 4]);
        directory.extend_from_slice(&sizes);
        directory.extend_from_slice(&(file.name.len() as u16).to_le_bytes());
        directory.extend_from_slice(&[0; 8]);
        directory.extend_from_slice(&(file.mode << 16).to_le_bytes());
        directory.extend_from_slice(&(place as u32).to_le_bytes());
        directory.extend_from_slice(&file.name);
    }
    let end = (archive.len() as u32, directory.len() as u32, files.len() as u16);
    archive.extend_from_slice(&directory);
    archive.extend_from_slice(b"PK\x05\x06\0\0\0\0");
    archive.extend_from_slice(&[end.2.to_le_bytes(), end.2.to_le_bytes()].concat());
    archive.extend_from_slice(&end.1.to_le_bytes());
    archive.extend_from_slice(&end.0.to_le_bytes());
    archive.extend_from_slice(&[0; 2]);
    archive
}

fn refusal(files: &[Forged]) -> String {
    match Archive::inspect(forge(files).into()) {
        Ok(archive) => format!("accepted: {archive:?}"),
        Err(error) => error.to_string(),
    }
}

#[test]
fn packed_files_are_unpacked_unchanged() {
    let files: Vec<(Arc<str>, Arc<str>)> = [
        ("G/a.yaml", "a: 1\n"),
        ("G/com.example:a..b", "a colon is no drive"),
        ("G/值", "käse"),
        (".metadata.yml", "metadata:\n"),
        ("G/empty", ""),
    ]
    .map(|(name, content)| (name.into(), content.into()))
    .to_vec();
    let archive = Archive::inspect(pack(&files)).unwrap();
    assert!(archive.names().eq(files.iter().map(|(name, _)| name)));
    for (number, (_, content)) in files.iter().enumerate() {
        assert_eq!(archive.content(number).as_deref(), Some(&**content));
    }
    assert_eq!(archive.content(5), None);
    assert_eq!(Archive::inspect(pack(&[])).unwrap().names().count(), 0);
}

#[test]
fn archives_of_other_writers_are_accepted() {
    let stored = Forged { packed: b"s".to_vec(), method: STORED, ..file("G/s", b"s") };
    let directory =
        Forged { packed: Vec::new(), method: STORED, mode: 0o040_755, ..file("G/", b"") };
    let mut bytes = forge(&[directory, file("G/a", b"content"), stored]);
    let archive = Archive::inspect(bytes.clone().into()).unwrap();
    assert!(archive.names().map(|name| &**name).eq(["G/a", "G/s"]), "a directory is no file");
    assert_eq!(archive.content(0).as_deref(), Some("content"));
    assert_eq!(archive.content(1).as_deref(), Some("s"));
    // An archive can end with a comment.
    let at = bytes.len() - 2;
    bytes[at] = 5;
    bytes.extend_from_slice(b"hello");
    assert!(Archive::inspect(bytes.into()).is_ok());
}

#[test]
fn path_out_of_the_archive_is_refused() {
    for (name, why) in [
        ("../../x", "its path leads out of the archive"),
        ("G/..", "its path leads out of the archive"),
        ("./../x", "its path leads out of the archive"),
        ("G/./x", "its path has a segment `.`"),
        (".//x", "its path is absolute"),
        ("./c:/x", "its path is absolute"),
        ("/etc/passwd", "its path is absolute"),
        ("C:\\x", "its path is absolute"),
        ("c:/x", "its path is absolute"),
        ("G\\..\\..\\x", "its path leads out of the archive"),
        ("\\\\host\\x", "its path is absolute"),
        ("G/x\0.yaml", "its name has control characters"),
        ("G/\u{1b}[2J", "its name has control characters"),
        ("", "its name is empty"),
    ] {
        let error = refusal(&[file("G/good", b"x"), file(name, b"x")]);
        assert!(error.ends_with(why), "{name}: {error}");
    }
}

#[test]
fn equal_checksum_is_not_equal_content() {
    assert_eq!(crc(b"plumless"), crc(b"buckeroo"));
    let archive = Archive::inspect(pack(&[("G/a".into(), "plumless".into())])).unwrap();
    assert!(archive.has_content(0, "plumless"));
    assert!(!archive.has_content(0, "buckeroo"));
}

#[test]
fn backslashes_separate_folders() {
    let folder = Forged { packed: Vec::new(), method: STORED, mode: 0, ..file("G\\", b"") };
    let bytes = forge(&[folder, file("G\\a", b"1"), file(".\\G\\b", b"2")]);
    let archive = Archive::inspect(bytes.into()).expect("an archive");
    assert!(archive.names().map(|name| &**name).eq(["G/a", "G/b"]));
    assert!(refusal(&[file("G\\a", b"x"), file("G/a", b"y")]).ends_with("its name is not unique"));
}

#[test]
fn names_that_are_not_utf8_stay_distinct() {
    let in_gbk = |name: &[u8]| Forged { name: name.to_vec(), ..file("", b"x") };
    let bytes = forge(&[in_gbk(b"\xc5\xe4/G/a"), in_gbk(b"\xd6\xc3/G/a")]);
    let archive = Archive::inspect(bytes.into()).expect("an archive");
    let expected = ["\u{fffd}C5\u{fffd}E4/G/a", "\u{fffd}D6\u{fffd}C3/G/a"];
    assert!(archive.names().map(|name| &**name).eq(expected));
}

#[test]
fn leading_dot_of_path_is_removed() {
    let folder = Forged { packed: Vec::new(), method: STORED, mode: 0o040_755, ..file("./", b"") };
    let bytes = forge(&[folder, file("./G/a.yml", b"1"), file("G/.env", b"2")]);
    let archive = Archive::inspect(bytes.into()).expect("an archive");
    assert!(archive.names().map(|name| &**name).eq(["G/a.yml", "G/.env"]));
    assert_eq!(archive.content(0).as_deref(), Some("1"));
    assert!(refusal(&[file("./G/a", b"x"), file("G/a", b"y")]).ends_with("its name is not unique"));
}

#[test]
fn duplicate_names_are_refused() {
    let error = refusal(&[file("G/a", b"x"), file("G/b", b"x"), file("G/a", b"y")]);
    assert_eq!(error, r#"the file "G/a" in the archive is invalid: its name is not unique"#);
}

#[test]
fn links_and_devices_are_refused() {
    for mode in [0o120_777, 0o020_600, 0o060_600, 0o010_600, 0o140_600] {
        let error = refusal(&[Forged { mode, ..file("G/a", b"/etc/passwd") }]);
        assert!(error.ends_with("it is a link or a device"), "{mode:o}: {error}");
    }
}

/// A zip bomb whose files all share the same compressed bytes.
#[test]
fn overlapping_files_are_refused() {
    let zeros = vec![0; 1 << 20];
    let kernel = file("G/0", &zeros);
    // All directory entries point to the local header of the first file, which contains another
    // name than theirs.
    let shares = (1..1_000).map(|n| Forged {
        name: format!("G/{n}").into(),
        shares: Some(0),
        ..kernel.clone()
    });
    let files: Vec<Forged> = [kernel.clone()].into_iter().chain(shares).collect();
    assert_eq!(
        refusal(&files),
        r#"the file "G/1" in the archive is invalid: its local header and the directory state different names"#
    );
    // In another form of the bomb, the names match: the content of each file contains the next file
    // with its header.
    let inner = forge(&[file("G/b", b"x")]);
    let inner_record = inner[..30 + 3 + file("G/b", b"x").packed.len() + 16].to_vec();
    let mut outer = file("G/a", b"");
    outer.packed = inner_record.clone();
    outer.method = STORED;
    outer.size = inner_record.len() as u32;
    outer.crc = crc(&inner_record);
    let quoted = forge(&[outer.clone(), file("G/b", b"x")]);
    // Place the second file within the first one.
    let mut bytes = quoted.clone();
    let directory = bytes.windows(4).rposition(|w| w == b"PK\x01\x02").unwrap();
    bytes[directory + 42..directory + 46].copy_from_slice(&33_u32.to_le_bytes());
    let error = Archive::inspect(bytes.into()).unwrap_err().to_string();
    assert_eq!(error, "the archive cannot be read: its files overlap");
}

#[test]
fn file_that_the_directory_omits_is_refused() {
    let mut bytes = forge(&[file("G/a", b"x"), file("../b", b"x")]);
    let second = bytes.windows(4).rposition(|part| part == b"PK\x01\x02").expect("two entries");
    let removed = bytes.drain(second..bytes.len() - 22).count();
    // In the end record: both numbers of entries, and the size of the directory.
    let end = bytes.len() - 22;
    (bytes[end + 8], bytes[end + 10]) = (1, 1);
    bytes[end + 12] -= removed as u8;
    let error = Archive::inspect(bytes.into()).expect_err("refused").to_string();
    assert_eq!(error, "the archive cannot be read: it has bytes outside of its files");
}

#[test]
fn zip_bomb_with_false_size_is_refused() {
    let zeros = vec![0; 8 << 20];
    let dense = "the archive has more than 200 bytes of content per compressed byte: split it";
    assert_eq!(refusal(&[file("G/a", &zeros)]), dense);
    let modest = Forged { size: 10, ..file("G/a", &zeros) };
    assert!(refusal(&[modest]).ends_with("its content does not match its size and checksum"));
    let lie = Forged { size: u32::MAX - 1, ..file("G/a", b"x") };
    assert!(refusal(&[lie]).ends_with("its content does not match its size and checksum"));
    let longer_still = Forged { size: u32::MAX, ..file("G/a", b"x") };
    assert!(refusal(&[longer_still]).ends_with("its content does not match its size and checksum"));
    // The total size exceeds the limit, although no file has a high compression ratio.
    let noise: Vec<u8> =
        (0_u32..1 << 20).map(|n| (n.wrapping_mul(2_654_435_761) >> 24) as u8 & 15).collect();
    let noisy = file("", &noise);
    let files: Vec<Forged> =
        (0..101).map(|n| Forged { name: format!("G/{n}").into(), ..noisy.clone() }).collect();
    assert_eq!(refusal(&files), "the archive has more than 104857600 bytes of content: split it");
    assert!(refusal(&files[..100]).starts_with("accepted"));
}

#[test]
fn false_size_or_checksum_is_refused() {
    let wrong = "its content does not match its size and checksum";
    let good = file("G/a", b"content");
    for forged in [
        Forged { crc: 0, ..good.clone() },
        Forged { size: 6, ..good.clone() },
        Forged { size: 8, ..good.clone() },
        Forged { packed: b"no deflate".to_vec(), ..good.clone() },
        Forged { packed: [good.packed.clone(), b"more".to_vec()].concat(), ..good.clone() },
        Forged { packed: good.packed[..3].to_vec(), ..good.clone() },
        Forged { method: STORED, ..good.clone() },
    ] {
        assert!(refusal(&[forged]).ends_with(wrong));
    }
    assert!(
        refusal(&[Forged { method: 12, ..good.clone() }])
            .contains("a compression method other than deflate")
    );
    for flags in [1, 1 << 6, 1 << 13] {
        assert!(refusal(&[Forged { flags, ..good.clone() }]).contains("encryption"), "{flags}");
    }
}

#[test]
fn wrong_file_count_or_trailing_bytes_are_refused() {
    let good = forge(&[file("G/a", b"x"), file("G/b", b"y")]);
    let end = good.len() - 22;
    for (count, why) in [(1, "more"), (3, "fewer"), (0, "more")] {
        let mut bytes = good.clone();
        (bytes[end + 8], bytes[end + 10]) = (count, count);
        let error = Archive::inspect(bytes.into()).unwrap_err().to_string();
        let why = format!("its directory has {why} files than its end record states");
        assert!(error.ends_with(&why), "{count}: {error}");
    }
    let error = Archive::inspect([good, b"more".to_vec()].concat().into()).unwrap_err();
    assert!(error.to_string().ends_with("it has bytes after the end record"), "{error}");
}

#[test]
fn nested_archive_is_refused() {
    let inner = forge(&[file("G/a", b"x")]);
    let error = refusal(&[file("G/inner.zip", &inner)]);
    assert!(error.ends_with("it is an archive itself"), "{error}");
}

#[test]
fn too_many_files_are_refused_unread() {
    let files: Vec<Forged> =
        (0..=ARCHIVE_FILES_MAX).map(|n| file(&format!("G/{n}"), b"x")).collect();
    assert_eq!(refusal(&files), "the archive has more than 10000 files: split it");
    assert!(refusal(&files[1..]).starts_with("accepted"));
}

#[test]
fn truncated_or_flipped_archive_never_panics() {
    let good = forge(&[file("G/a", b"content"), file("G/b", b"more content")]);
    assert!(Archive::inspect(good.clone().into()).is_ok());
    damage(&good, &["content", "more content"]);
}

/// Cuts an archive everywhere, and flips each of its bits.
fn damage(good: &[u8], contents: &[&str]) {
    for length in 0..good.len() {
        assert!(Archive::inspect(good[..length].to_vec().into()).is_err(), "{length}");
    }
    for place in 0..good.len() {
        for bit in 0..8 {
            let mut bytes = good.to_vec();
            bytes[place] ^= 1 << bit;
            if let Ok(archive) = Archive::inspect(bytes.into()) {
                for number in 0..archive.names().count() {
                    let content = archive.content(number).unwrap();
                    assert!(contents.contains(&&*content), "{place}");
                }
            }
        }
    }
}

/// An archive by Python's `zipfile`, with every field in its zip64 form.
const ZIP64: &str = "504b03042d00000008000000755da930c5feffffffffffffffff03001400472f6101001000070000000000000009000000000000004bcecf\
    2b49cd2b0100504b03042d00000008000000755d7cf2528bffffffffffffffff03001400472f620100100004000000000000000600000000\
    000000cbcd2f4a0500504b01022d032d00000008000000755da930c5feffffffffffffffff03001400000000000000000080010000000047\
    2f610100100007000000000000000900000000000000504b01022d032d00000008000000755d7cf2528bffffffffffffffff03001c000000\
    0000000000008001ffffffff472f6201001800040000000000000006000000000000003e00000000000000504b06062c000000000000002d\
    002d0000000000000000000200000000000000020000000000000092000000000000007900000000000000504b0607000000000b01000000\
    00000001000000504b0506000000000200020092000000790000000000";

fn unhex(hex: &str) -> Vec<u8> {
    HEXLOWER.decode(hex.as_bytes()).unwrap()
}

#[test]
fn zip64_archive_is_accepted_unless_inconsistent() {
    let good = unhex(ZIP64);
    let archive = Archive::inspect(good.clone().into()).unwrap();
    assert_eq!(archive.content(0).as_deref(), Some("content"));
    assert_eq!(archive.content(1).as_deref(), Some("more"));
    let size = good.windows(4).rposition(|w| w == b"PK\x01\x02").unwrap() + 46 + 3 + 4;
    let (packed, place) = (size + 8, size + 16);
    let wrong = "its local header and the directory state different sizes or checksums";
    let outside = "a file is not at the offset in its directory";
    for (at, lie, why) in [
        (size, u64::MAX, wrong),
        (packed, u64::MAX, outside),
        (packed, 7, outside),
        (packed, 1 << 32, outside),
        (place, u64::MAX, outside),
        (place, u64::MAX - 40, outside),
        (place, 0, "its local header and the directory state different names"),
    ] {
        let mut bytes = good.clone();
        bytes[at..at + 8].copy_from_slice(&lie.to_le_bytes());
        let error = Archive::inspect(bytes.into()).unwrap_err().to_string();
        assert!(error.ends_with(why), "{at} {lie}: {error}");
    }
    damage(&good, &["content", "more"]);
}

/// The same files, packed by Java's `ZipOutputStream` and by Python's `zipfile`. Java, and
/// therefore Nacos, writes the sizes after the content.
const BY_JAVA: &str = "504b0304140008080800f278755d00000000000000000000000008000000472f612e79616d6c4bb45230e40200504b0708691923e30700\
    000005000000504b0304140008080800f278755d0000000000000000000000000d0000002e6d657461646174612e796d6ccb4d2d494c49\
    2c49b4e2d25500d19e29560a897a9589b9395c0a0ae945f9a505560aee4066496541aa9502581c00504b070876afc16e2e000000330000\
    00504b01021400140008080800f278755d691923e30700000005000000080000000000000000000000000000000000472f612e79616d6c\
    504b01021400140008080800f278755d76afc16e2e000000330000000d000000000000000000000000003d0000002e6d65746164617461\
    2e796d6c504b0506000000000200020071000000a60000000000";
const BY_PYTHON: &str = "504b0304140000000800f378755d691923e3070000000500000008000000472f612e79616d6c4bb45230e40200504b0304140000000800\
    f378755d76afc16e2e000000330000000d0000002e6d657461646174612e796d6ccb4d2d494c492c49b4e2d25500d19e29560a897a9589\
    b9395c0a0ae945f9a505560aee4066496541aa9502581c00504b01021403140000000800f378755d691923e30700000005000000080000\
    000000000000000000800100000000472f612e79616d6c504b01021403140000000800f378755d76afc16e2e000000330000000d000000\
    000000000000000080012d0000002e6d657461646174612e796d6c504b0506000000000200020071000000860000000000";

#[test]
fn archives_of_java_and_python_are_accepted() {
    for hex in [BY_JAVA, BY_PYTHON] {
        let archive = Archive::inspect(unhex(hex).into()).unwrap();
        assert!(archive.names().map(|name| &**name).eq(["G/a.yaml", ".metadata.yml"]));
        assert_eq!(archive.content(0).as_deref(), Some("a: 1\n"));
        let metadata = "metadata:\n- dataId: a.yaml\n  group: G\n  type: yaml\n";
        assert_eq!(archive.content(1).as_deref(), Some(metadata));
    }
}

#[test]
fn local_header_that_contradicts_directory_is_refused() {
    let sizes = "its local header and the directory state different sizes or checksums";
    let descriptor = "its data descriptor and the directory state different sizes or checksums";
    let method = "its local header and the directory state different compression methods";
    let name = "its local header and the directory state different names";
    // Offsets in the first file: flags, method, checksum, both sizes, name.
    let encrypted = "only its local header states that it is encrypted";
    let of_header =
        [(6, encrypted), (8, method), (14, sizes), (18, sizes), (22, sizes), (30, name)];
    let in_both =
        [BY_JAVA, BY_PYTHON].into_iter().flat_map(|hex| of_header.map(|case| (hex, case)));
    let in_descriptor = [49, 53, 57].map(|at| (BY_JAVA, (at, descriptor)));
    for (hex, (at, why)) in in_both.chain(in_descriptor) {
        let mut bytes = unhex(hex);
        bytes[at] ^= 1;
        let error = Archive::inspect(bytes.into()).expect_err(why);
        assert_eq!(error, invalid_file("G/a.yaml", why), "{at}");
    }
    // Without a data descriptor, zero is a size like any other.
    let mut bytes = unhex(BY_PYTHON);
    bytes[22] = 0;
    assert_eq!(Archive::inspect(bytes.into()), Err(invalid_file("G/a.yaml", sizes)));
}

/// Python's `zipfile` on a pipe with `force_zip64`: the data descriptor has sizes of 8 bytes, the
/// directory of 4.
const STREAMED_ZIP64: &str = "504b03042d00080008000000210000000000ffffffffffffffff03001400472f610100100000000000000000000000000000\
    0000004bcecf2b49cd2b0100504b0708a930c5fe09000000000000000700000000000000504b01022d032d000800080000002100a930c5\
    fe0900000007000000030000000000000000000000800100000000472f61504b0506000000000100010031000000560000000000";

#[test]
fn wide_data_descriptor_is_accepted() {
    let archive = Archive::inspect(unhex(STREAMED_ZIP64).into()).unwrap();
    assert_eq!(archive.content(0).as_deref(), Some("content"));
}

#[test]
fn renamed_files_keep_content_and_executable_bit() {
    let script = Forged { mode: 0o104_777, ..file("run", b"exit") };
    let stored = Forged { method: STORED, packed: b"text".into(), ..file("plain", b"text") };
    let archive = Archive::inspect(forge(&[script, file("omitted", b""), stored]).into()).unwrap();
    let renamed = archive.renamed(|name| (name != "omitted").then(|| format!("in/{name}")));
    let renamed = Archive::inspect(renamed.unwrap()).unwrap();
    let files = renamed.files.iter().map(|it| (&*it.name, it.is_executable, it.deflated));
    assert_eq!(files.collect::<Vec<_>>(), [("in/run", true, true), ("in/plain", false, true)]);
    assert_eq!([0, 1].map(|index| renamed.content(index).unwrap()), ["exit", "text"]);

    let too_long = archive.renamed(|_| Some("a".repeat(1 << 16))).unwrap_err();
    assert!(too_long.to_string().ends_with("its name is too long"), "{too_long}");
}

// Without the flag, many programs decode a name with a code page of DOS.
#[test]
fn written_name_is_marked_as_utf8() {
    let zip = pack(&[("技能/说明.md".into(), "a".into())]);
    let flags = u16::from_le_bytes([zip[6], zip[7]]);
    assert_eq!(flags & 0x800, 0x800);
}

#[test]
fn repetitive_content_is_packed_within_the_ratio() {
    let files = [("G/zeros".into(), "0".repeat(1 << 20).into())];
    assert!(Archive::inspect(pack_densely(&files)).is_err());
    let zip = pack(&files);
    assert!(zip.len() < 1 << 16, "it is still compressed: {} bytes", zip.len());
    assert_eq!(Archive::inspect(zip).unwrap().content(0).as_deref(), Some(&*files[0].1));
}

#[test]
fn content_beyond_the_kept_size_is_decompressed_again() {
    let stored = |name, content: &str| Forged {
        packed: content.into(),
        method: STORED,
        size: content.len() as u32,
        crc: crc(content.as_bytes()),
        ..file(name, b"")
    };
    let long = "x".repeat(KEPT_BYTES_MAX - 8);
    let files =
        [file("G/a", b"first"), stored("G/b", &long), file("G/c", b"left"), file("G/d", b"end")];
    let archive = Archive::inspect(forge(&files).into()).unwrap();
    assert!(archive.files.iter().map(|it| it.kept.is_some()).eq([true, true, false, true]));
    assert_eq!(archive.kept.len(), KEPT_BYTES_MAX);
    for (index, content) in ["first", &long, "left", "end"].into_iter().enumerate() {
        assert!(archive.has_content(index, content), "{index}");
    }
}
