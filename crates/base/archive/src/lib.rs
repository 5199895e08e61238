//! Archives of configs in the format of Nacos's console: a zip file with one file per config.
//!
//! An uploaded archive is untrusted. [`Archive::inspect`] checks all of it in one pass and writes
//! nothing to the disk. It keeps a few megabytes of content. The other files are decompressed again
//! one at a time, so an archive needs little more memory than its own bytes.
//!
//! `rawzip` reads and writes the format. It returns the entries of the directory unchanged, so
//! duplicate names, overlapping files and false sizes can be detected here. It does not decompress,
//! so this module decompresses the files itself, with limits.
//!
//! Files must be stored or deflated. Encryption, links and nested archives are refused. Directories
//! are skipped.
#![forbid(unsafe_code)]

use bytes::Bytes;
use flate2::{Compression, Crc, bufread::DeflateDecoder, write::DeflateEncoder};
use rawzip::{
    CompressionMethod, CreatorSystem, DataDescriptorOutput, EntryFlags, ZipArchive,
    ZipArchiveWriter, ZipFileBuilder, ZipFileHeaderRecord, ZipSliceArchive, ZipSliceEntry,
    ZipVerification, path::EntryPath, time::UtcDateTime,
};
use std::{
    collections::BTreeSet,
    io::{self, Read, Write},
    ops::Range,
    sync::Arc,
};

/// Maximum number of files in an archive.
pub const ARCHIVE_FILES_MAX: usize = 10_000;
/// Maximum size of all files together after decompression.
pub const ARCHIVE_INFLATED_BYTES_MAX: usize = 100 << 20;
/// Maximum compression ratio of a file. Smaller files than `RATIO_FREE_BYTES` may exceed it.
pub const ARCHIVE_RATIO_MAX: usize = 200;

/// Files up to this size have no maximum ratio, because short repetitive texts compress well.
const RATIO_FREE_BYTES: usize = 64 << 10;
/// Size of the pieces in which [`pack`] compresses a file that would exceed the maximum ratio. The
/// flush after each piece writes at least four bytes.
const FLUSHED_BYTES: usize = 4 * ARCHIVE_RATIO_MAX;
/// Maximum size of the contents that an inspected archive keeps, to decompress them only once.
const KEPT_BYTES_MAX: usize = 8 << 20;
/// Size of the buffer for decompression.
const CHUNK_BYTES: usize = 16 << 10;
/// Modification time of all files: 1980-01-01, the first day that the format supports. The default
/// of `rawzip` is an invalid date.
const FIRST_DAY_UNIX_SECONDS: i64 = 315_532_800;

/// Error of [`Archive::inspect`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ArchiveError {
    /// The archive is damaged, or no zip file.
    #[error("the archive cannot be read: {0}")]
    Malformed(&'static str),
    /// The archive uses an unsupported feature of the format.
    #[error("the archive uses {0}, which is not supported: create it without")]
    Unsupported(&'static str),
    /// A file of the archive is invalid.
    #[error("the file {name:?} in the archive is invalid: {reason}")]
    File {
        /// Name of the file, truncated.
        name: String,
        /// Reason for the rejection.
        reason: &'static str,
    },
    /// The archive exceeds a limit.
    #[error("the archive has more than {limit} {unit}: split it")]
    TooLarge {
        /// Unit of the limit.
        unit: &'static str,
        /// Maximum in this unit.
        limit: usize,
    },
}

/// Maximum size of the data descriptor that can follow a file's content. A local file header is
/// longer, so no file can hide in a gap of this size.
const DATA_DESCRIPTOR_BYTES_MAX: u64 = 24;

use ArchiveError::{Malformed, TooLarge, Unsupported};

/// An inspected archive. Every file in it can be decompressed.
#[derive(Clone, PartialEq, Eq)]
pub struct Archive {
    bytes: Bytes,
    files: Vec<File>,
    /// Contents of the files with [`File::kept`].
    kept: Bytes,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct File {
    name: Arc<str>,
    /// Range of its compressed bytes in the archive.
    packed: Range<usize>,
    /// Range of its content in [`Archive::kept`], if there was room for it.
    kept: Option<Range<usize>>,
    deflated: bool,
    is_executable: bool,
    /// Size and checksum of the content, according to the directory.
    expected: ZipVerification,
}

impl std::fmt::Debug for Archive {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Archive({} files, {} bytes)", self.files.len(), self.bytes.len())
    }
}

impl Archive {
    /// Checks a whole archive and decompresses each file once. The time depends on the decompressed
    /// size.
    ///
    /// # Errors
    /// Any part of the archive is invalid, unsupported or too large.
    pub fn inspect(bytes: Bytes) -> Result<Self, ArchiveError> {
        let mut files = list(&bytes)?;
        let mut kept = Vec::with_capacity(choose_kept(&mut files));
        let mut inflater = Inflater::new(&bytes);
        let mut inflated = 0;
        for file in &files {
            let room = ARCHIVE_INFLATED_BYTES_MAX - inflated;
            inflated += check(file, &mut inflater, room, &mut kept)?;
        }
        Ok(Self { bytes, files, kept: kept.into() })
    }

    /// Names of the files, in the order of the directory, with `/` as the separator. A byte that is
    /// not UTF-8 appears as [`char::REPLACEMENT_CHARACTER`] and two hexadecimal digits.
    pub fn names(&self) -> impl Iterator<Item = &Arc<str>> {
        self.files.iter().map(|file| &file.name)
    }

    /// Decompressed size of the file at this index.
    #[must_use]
    pub fn size(&self, index: usize) -> Option<u64> {
        Some(self.files.get(index)?.expected.uncompressed_size)
    }

    /// Content of the file at this index; `None` if there is no such file, or the content is not
    /// UTF-8.
    #[must_use]
    pub fn content(&self, index: usize) -> Option<String> {
        let file = self.files.get(index)?;
        match &file.kept {
            Some(range) => String::from_utf8(self.kept[range.clone()].to_vec()).ok(),
            None => Inflater::new(&self.bytes).text(file),
        }
    }

    /// Whether the file at this index has this content. It is decompressed only if its size and
    /// checksum match.
    #[must_use]
    pub fn has_content(&self, index: usize, text: &str) -> bool {
        let mut crc = Crc::new();
        crc.update(text.as_bytes());
        let actual = ZipVerification { crc: crc.sum(), uncompressed_size: text.len() as u64 };
        self.files.get(index).is_some_and(|file| file.expected == actual)
            && self.content(index).is_some_and(|content| content == text)
    }

    /// Creates an archive of the same files with other names, without decompressing them. A file is
    /// omitted if `rename` returns `None`. The caller must choose valid, unique names.
    ///
    /// # Errors
    /// A new name is longer than 65 535 bytes.
    pub fn renamed(&self, rename: impl Fn(&str) -> Option<String>) -> Result<Bytes, ArchiveError> {
        let mut archive = ZipArchiveWriter::new(Vec::new());
        for file in &self.files {
            if let Some(name) = rename(&file.name) {
                copy(&mut archive, &name, file, &self.bytes[file.packed.clone()])
                    .map_err(|_| invalid_file(&name, "its name is too long"))?;
            }
        }
        Ok(archive.finish().expect("a Vec takes any bytes").into())
    }
}

/// Reads the directory, and checks that no two files overlap.
fn list(bytes: &[u8]) -> Result<Vec<File>, ArchiveError> {
    let zip = ZipArchive::from_slice(bytes).map_err(|_| Malformed("it has no end record"))?;
    if zip.end_offset() != bytes.len() as u64 {
        return Err(Malformed("it has bytes after the end record"));
    }
    if zip.entries_hint() > ARCHIVE_FILES_MAX as u64 {
        return Err(TooLarge { unit: "files", limit: ARCHIVE_FILES_MAX });
    }
    let (mut files, mut ranges, mut names) = (Vec::new(), Vec::new(), BTreeSet::new());
    for record in zip.entries() {
        let record = record.map_err(|_| Malformed("its directory is damaged"))?;
        // This limits the number of files, because the count in the end record was checked above.
        if ranges.len() as u64 == zip.entries_hint() {
            return Err(Malformed("its directory has more files than its end record states"));
        }
        let (file, range) = entry(&zip, &record)?;
        if !names.insert(file.name.clone()) {
            return Err(invalid_file(&file.name, "its name is not unique"));
        }
        ranges.push(range);
        if !file.name.ends_with('/') {
            files.push(file);
        } else if file.expected.uncompressed_size > 0 {
            return Err(invalid_file(&file.name, "it is a directory with content"));
        }
    }
    if ranges.len() as u64 != zip.entries_hint() {
        return Err(Malformed("its directory has fewer files than its end record states"));
    }
    ranges.sort_by_key(|range| range.start);
    if ranges.windows(2).any(|pair| pair[0].end > pair[1].start) {
        return Err(Malformed("its files overlap"));
    }
    // Rejects gaps between files. A gap could hide a file that the directory omits, but that a
    // program finds when it reads the archive from its start.
    let ends = [0].into_iter().chain(ranges.iter().map(|range| range.end));
    let starts = ranges.iter().map(|range| range.start).chain([zip.directory_offset()]);
    if ends.zip(starts).any(|(end, start)| start.saturating_sub(end) > DATA_DESCRIPTOR_BYTES_MAX) {
        return Err(Malformed("it has bytes outside of its files"));
    }
    Ok(files)
}

/// Checks one entry of the directory. Returns the file, and the range of its header and content in
/// the archive.
fn entry(
    zip: &ZipSliceArchive<&[u8]>,
    record: &ZipFileHeaderRecord<'_>,
) -> Result<(File, Range<u64>), ArchiveError> {
    let path = record.file_path();
    let name = name(path.as_bytes())?;
    let of_unix = record.version_made_by().creator_system() == CreatorSystem::UNIX;
    let kind = record.external_attributes() >> 16 & 0o170_000;
    // Only archives made on Unix can contain links. Their attributes include the file type: unknown
    // (0), file and directory are accepted.
    if of_unix && ![0, 0o100_000, 0o040_000].contains(&kind) {
        return Err(invalid_file(&name, "it is a link or a device"));
    }
    if is_encrypted(record.flags()) {
        return Err(Unsupported("encryption"));
    }
    let deflated = match record.compression_method() {
        CompressionMethod::STORE => false,
        CompressionMethod::DEFLATE => true,
        _ => return Err(Unsupported("a compression method other than deflate")),
    };
    let outside = Malformed("a file is not at the offset in its directory");
    let Ok(found) = zip.get_entry(record.wayfinder()) else { return Err(outside) };
    let (start, end) = found.compressed_data_range();
    if end > zip.directory_offset() {
        return Err(outside);
    }
    // Both offsets are within `bytes`, so they fit into `usize`.
    let packed = start as usize..end as usize;
    if let Some(reason) = contradiction(record, &found, &zip.get_ref()[packed.end..]) {
        return Err(invalid_file(&name, reason));
    }
    let is_executable = of_unix && (record.external_attributes() >> 16) & 0o100 != 0;
    let expected = found.claim_verifier();
    let file = File { name, packed, kept: None, deflated, is_executable, expected };
    Ok((file, record.local_header_offset()..end))
}

/// Compares the local header of a file with its entry in the directory. Programs that read an
/// archive from its start use only the local header, and must get the same files. `after` is the
/// archive after the content of the file.
fn contradiction(
    record: &ZipFileHeaderRecord<'_>,
    found: &ZipSliceEntry<'_>,
    after: &[u8],
) -> Option<&'static str> {
    let local = found.local_header();
    if local.file_path().as_bytes() != record.file_path().as_bytes() {
        return Some("its local header and the directory state different names");
    }
    if local.compression_method() != record.compression_method() {
        return Some("its local header and the directory state different compression methods");
    }
    if is_encrypted(local.flags()) {
        return Some("only its local header states that it is encrypted");
    }
    let expected =
        [record.crc32().into(), record.compressed_size_hint(), record.uncompressed_size_hint()];
    let stated =
        [local.crc32().into(), local.compressed_size_hint(), local.uncompressed_size_hint()];
    // If a data descriptor follows, the writer may not know the sizes and the checksum yet. It then
    // fills these fields with zero or with the zip64 marker `0xFFFFFFFF`.
    let has_descriptor = local.flags().has_data_descriptor();
    let is_unknown = |value| has_descriptor && [0, u64::from(u32::MAX)].contains(&value);
    if stated
        .into_iter()
        .zip(expected)
        .any(|(stated, expected)| stated != expected && !is_unknown(stated))
    {
        return Some("its local header and the directory state different sizes or checksums");
    }
    (has_descriptor && !starts_with_descriptor(after, expected))
        .then_some("its data descriptor and the directory state different sizes or checksums")
}

/// Whether `bytes` start with a data descriptor of these values (APPNOTE 4.3.9).
///
/// The signature is optional, and the sizes have 4 or 8 bytes. `rawzip` infers their width from the
/// directory, but Python can write 8 bytes although the directory does not indicate zip64. So both
/// widths are accepted.
fn starts_with_descriptor(bytes: &[u8], [crc, packed, size]: [u64; 3]) -> bool {
    let matches = |fields: &[u8], width: usize| {
        let number = |range: Range<usize>| {
            let little_endian = fields.get(range)?.iter().rev();
            Some(little_endian.fold(0, |number, byte| number << 8 | u64::from(*byte)))
        };
        let stated = [0..4, 4..4 + width, 4 + width..4 + 2 * width].map(number);
        stated == [crc, packed, size].map(Some)
    };
    let starts = [Some(bytes), bytes.strip_prefix(b"PK\x07\x08")];
    starts.into_iter().flatten().any(|fields| matches(fields, 4) || matches(fields, 8))
}

fn is_encrypted(flags: EntryFlags) -> bool {
    flags.is_encrypted() || flags.has_strong_encryption() || flags.is_masked()
}

/// Checks that a name is a relative path within the archive.
///
/// Some tools write `./` before every name, and as the name of the packed folder. This prefix is
/// removed.
fn name(bytes: &[u8]) -> Result<Arc<str>, ArchiveError> {
    // PowerShell 5 and .NET Framework separate folders with backslashes.
    let written = &escape_invalid_utf8(bytes).replace('\\', "/");
    let name = written.trim_start_matches("./");
    if name.is_empty() && !written.is_empty() {
        return Ok("./".into());
    }
    let reason = if name.is_empty() {
        "its name is empty"
    } else if name.chars().any(char::is_control) {
        "its name has control characters"
    } else if name.starts_with('/') || name.get(1..3) == Some(":/") {
        "its path is absolute"
    } else if name.split('/').any(|part| part == "..") {
        "its path leads out of the archive"
    } else if name.split('/').any(|part| part == ".") {
        "its path has a segment `.`"
    } else {
        return Ok(name.into());
    };
    Err(invalid_file(written, reason))
}

/// Windows writes names in the code page of its user, and the archive does not say which one.
/// Unlike `String::from_utf8_lossy`, this keeps different names different, so that two folders
/// never become one.
fn escape_invalid_utf8(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        for byte in chunk.invalid() {
            text.push_str(&format!("{}{byte:02X}", char::REPLACEMENT_CHARACTER));
        }
    }
    text
}

fn invalid_file(name: &str, reason: &'static str) -> ArchiveError {
    ArchiveError::File { name: name.chars().take(80).collect(), reason }
}

/// Size that a file may have after decompression.
fn inflated_bytes_max(packed_bytes: usize) -> usize {
    packed_bytes.saturating_mul(ARCHIVE_RATIO_MAX).max(RATIO_FREE_BYTES)
}

/// Sets [`File::kept`] for the files that fit, and returns their total size. The stated sizes are
/// reliable enough, because [`check`] rejects a file with another size.
fn choose_kept(files: &mut [File]) -> usize {
    let mut end = 0;
    for file in files {
        if file.expected.uncompressed_size <= (KEPT_BYTES_MAX - end) as u64 {
            let start = end;
            end += file.expected.uncompressed_size as usize;
            file.kept = Some(start..end);
        }
    }
    end
}

/// Decompresses a file to check its size, checksum and ratio. Returns its size, which must be at
/// most `room`. Appends its content to `kept`, if it was chosen for that.
fn check(
    file: &File,
    inflater: &mut Inflater<'_>,
    room: usize,
    kept: &mut Vec<u8>,
) -> Result<usize, ArchiveError> {
    let allowed = inflated_bytes_max(file.packed.len());
    let (mut counted, mut crc, mut first) = (0_usize, Crc::new(), [0; 4]);
    let (mut too_long, mut too_dense) = (false, false);
    let is_valid = inflater.inflate_while(file, &mut |chunk| {
        for (target, byte) in first.iter_mut().skip(counted).zip(chunk) {
            *target = *byte;
        }
        counted += chunk.len();
        crc.update(chunk);
        too_long = counted > room;
        too_dense = counted > allowed;
        let fits = !too_long && !too_dense && counted as u64 <= file.expected.uncompressed_size;
        if fits && file.kept.is_some() {
            kept.extend_from_slice(chunk);
        }
        fits
    });
    if too_long {
        let unit = "bytes of content";
        return Err(TooLarge { unit, limit: ARCHIVE_INFLATED_BYTES_MAX });
    }
    if too_dense {
        return Err(TooLarge {
            unit: "bytes of content per compressed byte",
            limit: ARCHIVE_RATIO_MAX,
        });
    }
    let actual = ZipVerification { crc: crc.sum(), uncompressed_size: counted as u64 };
    if !is_valid || actual != file.expected {
        return Err(invalid_file(&file.name, "its content does not match its size and checksum"));
    }
    // A config may be any text, even one that begins with the signature of a zip file.
    if first == *b"PK\x03\x04" && inflater.text(file).is_none() {
        return Err(invalid_file(&file.name, "it is an archive itself"));
    }
    Ok(counted)
}

/// Decompresses files. They share its buffers, which are far larger than most configs.
struct Inflater<'a> {
    archive: &'a [u8],
    decoder: DeflateDecoder<&'a [u8]>,
    chunk: [u8; CHUNK_BYTES],
}

impl<'a> Inflater<'a> {
    fn new(archive: &'a [u8]) -> Self {
        Self { archive, decoder: DeflateDecoder::new(&[][..]), chunk: [0; CHUNK_BYTES] }
    }

    /// Decompresses a file whose size was checked. `None` if it is not UTF-8.
    fn text(&mut self, file: &File) -> Option<String> {
        let mut content = Vec::with_capacity(file.expected.uncompressed_size as usize);
        self.inflate_while(file, &mut |chunk| {
            content.extend_from_slice(chunk);
            true
        });
        String::from_utf8(content).ok()
    }

    /// Decompresses a file in chunks until `take` returns false. Returns whether the compressed
    /// data was complete, with no bytes after its end.
    fn inflate_while(&mut self, file: &File, take: &mut dyn FnMut(&[u8]) -> bool) -> bool {
        let packed = &self.archive[file.packed.clone()];
        if !file.deflated {
            return packed.chunks(CHUNK_BYTES).all(take);
        }
        self.decoder.reset(packed);
        loop {
            match self.decoder.read(&mut self.chunk) {
                Ok(0) => return self.decoder.total_in() as usize == packed.len(),
                Ok(count) if take(&self.chunk[..count]) => {}
                Ok(_) | Err(_) => return false,
            }
        }
    }
}

/// Creates an archive of these names and contents. The names are written unchanged, so the caller
/// must choose valid ones. No file exceeds [`ARCHIVE_RATIO_MAX`], so that an export can be imported
/// again.
///
/// # Panics
/// If there are more than [`ARCHIVE_FILES_MAX`] files, or a name is longer than 65 535 bytes.
#[must_use]
pub fn pack(files: &[(Arc<str>, Arc<str>)]) -> Bytes {
    pack_with(files, |encoder, content| {
        let packed = deflate(encoder, [content])?;
        if content.len() <= inflated_bytes_max(packed.len()) {
            return Ok(packed);
        }
        deflate(encoder, content.chunks(FLUSHED_BYTES))
    })
}

/// Like [`pack`], without a limit on the compression ratio. Tests build zip bombs with it.
#[must_use]
pub fn pack_densely(files: &[(Arc<str>, Arc<str>)]) -> Bytes {
    pack_with(files, |encoder, content| deflate(encoder, [content]))
}

/// All files share one, because its state is far larger than most configs.
type Encoder = DeflateEncoder<Vec<u8>>;

fn pack_with(
    files: &[(Arc<str>, Arc<str>)],
    compress: fn(&mut Encoder, &[u8]) -> io::Result<Vec<u8>>,
) -> Bytes {
    assert!(files.len() <= ARCHIVE_FILES_MAX, "the caller counts its files");
    let mut archive = ZipArchiveWriter::new(Vec::new());
    let mut encoder = Encoder::new(Vec::new(), Compression::fast());
    for (name, content) in files {
        let packed = compress(&mut encoder, content.as_bytes()).expect("a Vec takes any bytes");
        add(&mut archive, name, content, &packed).expect("names are short");
    }
    archive.finish().expect("a Vec takes any bytes").into()
}

/// Compresses the pieces into one stream, with a flush between them.
fn deflate<'a>(
    encoder: &mut Encoder,
    pieces: impl IntoIterator<Item = &'a [u8]>,
) -> io::Result<Vec<u8>> {
    for (number, piece) in pieces.into_iter().enumerate() {
        if number > 0 {
            encoder.flush()?;
        }
        encoder.write_all(piece)?;
    }
    encoder.reset(Vec::new())
}

fn add(
    archive: &mut ZipArchiveWriter<Vec<u8>>,
    name: &str,
    content: &str,
    packed: &[u8],
) -> Result<(), rawzip::Error> {
    let mut crc = Crc::new();
    crc.update(content.as_bytes());
    let (mut entry, _) = new_file(archive, name).start()?;
    entry.write_all(packed)?;
    entry.finish(DataDescriptorOutput::new(crc.sum(), content.len() as u64))?;
    Ok(())
}

fn copy(
    archive: &mut ZipArchiveWriter<Vec<u8>>,
    name: &str,
    file: &File,
    packed: &[u8],
) -> Result<(), rawzip::Error> {
    let mode = if file.is_executable { 0o100_755 } else { 0o100_644 };
    let (mut entry, _) = new_file(archive, name).unix_permissions(mode).start()?;
    if file.deflated {
        entry.write_all(packed)?;
    } else {
        let mut encoder = DeflateEncoder::new(&mut entry, Compression::none());
        encoder.write_all(packed)?;
        encoder.finish()?;
    }
    entry.finish(DataDescriptorOutput::new(file.expected.crc, file.expected.uncompressed_size))?;
    Ok(())
}

/// Begins a deflated file. `rawzip` writes sizes after the content, and Java's `ZipInputStream`
/// accepts this layout only for deflated files.
fn new_file<'archive, 'name>(
    archive: &'archive mut ZipArchiveWriter<Vec<u8>>,
    name: &'name str,
) -> ZipFileBuilder<'archive, 'name, Vec<u8>> {
    // `rawzip` marks a name as UTF-8 only if it also normalizes the name. That would change some
    // names: for example, it treats the part of a data id before a `:` as a drive.
    let is_normal =
        !name.contains([':', '\\']) && name.split('/').all(|part| !matches!(part, "" | "." | ".."));
    let path =
        if is_normal { EntryPath::conformant(name) } else { EntryPath::verbatim(name.as_bytes()) };
    archive
        .new_file(path)
        .compression_method(CompressionMethod::DEFLATE)
        .last_modified(UtcDateTime::from_unix(FIRST_DAY_UNIX_SECONDS))
}

#[cfg(test)]
mod tests;
