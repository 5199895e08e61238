//! Writes the keys of some slots as commands.
//!
//! A large value takes many short commands, each of which repeats the key. If that would multiply
//! its size, one `RESTORE` carries the whole value instead.
//!
//! That pauses the store for as long as a `DUMP`. A value above 512 MiB fits into no `RESTORE`, so
//! its commands repeat the names after all, and can be many times larger than the value.

use super::stream::{self, StreamStep};
use crate::{
    databases::Database,
    double::format_double,
    libraries::Library,
    log::write_command,
    reply::{Protocol, ReplyWriter},
    segment::{Entry, NEVER, Segment, Stored},
    table::{IntoSegments, ReadCursor, Table},
    trash::{Part, Trash},
    value::Value,
};
use rdb::Element;
use triomphe::Arc;

/// A command ends with the element that exceeds this size. So a large value delays no turn of the
/// receiver.
pub(super) const PART_BYTES: usize = 64 * 1024;
/// What an argument counts towards [`PART_BYTES`] besides its length, so that many short ones end a
/// command too.
const ARGUMENT_BYTES: usize = 24;
/// The commands for a value may repeat names for up to this many times its memory.
const REPETITION_FACTOR_MAX: usize = 32;

/// The keys of some slots at one moment. Each item has whole commands, which create these keys in a
/// store without them.
pub struct SlotWriter {
    /// The function libraries that remain to be written, before the keys.
    pub(super) libraries: Vec<Library>,
    segments: IntoSegments<Value>,
    /// The databases after the current one.
    databases: Vec<(Database, IntoSegments<Value>)>,
    segment: Arc<Segment<Value>>,
    /// Number of completely written keys of the segment.
    written: usize,
    /// Position in the next value, if a part of it is written.
    position: Option<(ReadCursor, StreamStep)>,
}

impl SlotWriter {
    pub(super) fn new(tables: &[Table<Value>]) -> Self {
        Self {
            libraries: Vec::new(),
            segments: IntoSegments::new(tables),
            databases: Vec::new(),
            segment: Arc::default(),
            written: 0,
            position: None,
        }
    }

    pub(super) fn add_database(&mut self, database: Database, tables: &[Table<Value>]) {
        self.databases.push((database, IntoSegments::new(tables)));
    }

    /// Writes the next part of the next key.
    fn write_entry(&mut self, log: &mut Vec<u8>) {
        let entry = self.segment.entry(self.written);
        if self.position.is_none()
            && repeated_bytes(&entry) / REPETITION_FACTOR_MAX > entry.heap_size()
            && let Some(payload) = entry.value.payload()
        {
            write_command(log, [b"RESTORE", entry.key, b"0", &payload].into_iter());
        } else {
            let (cursor, step) = self.position.get_or_insert_default();
            if write_part(&entry, cursor, step, log) {
                return;
            }
        }
        if entry.expires_at != NEVER {
            let time = entry.expires_at.to_string();
            write_command(log, [b"PEXPIREAT", entry.key, time.as_bytes()].into_iter());
        }
        self.written += 1;
        self.position = None;
    }

    /// Writes a `SELECT` to `log` if the segment begins another database.
    fn next_segment(&mut self, log: &mut Vec<u8>) -> Option<Arc<Segment<Value>>> {
        self.segments.next().or_else(|| {
            let database;
            (database, self.segments) = self.databases.pop()?;
            write_command(log, [b"SELECT", database.to_string().as_bytes()].into_iter());
            self.next_segment(log)
        })
    }
}

impl Part for SlotWriter {
    fn free(mut self: Box<Self>, trash: &mut Trash) {
        if self.next_segment(&mut Vec::new()).is_some() {
            trash.add(*self);
        }
    }
}

impl Iterator for SlotWriter {
    type Item = Vec<u8>;

    fn next(&mut self) -> Option<Vec<u8>> {
        let mut part = Vec::new();
        while part.len() < PART_BYTES {
            if let Some(library) = self.libraries.pop() {
                write_command(&mut part, library.load_command().into_iter());
            } else if self.written == self.segment.len() {
                let Some(segment) = self.next_segment(&mut part) else { break };
                (self.segment, self.written) = (segment, 0);
            } else {
                self.write_entry(&mut part);
            }
        }
        (!part.is_empty()).then_some(part)
    }
}

/// Estimated size of the names that the short commands for a value repeat.
fn repeated_bytes(entry: &Entry<'_, Value>) -> usize {
    let commands = match entry.value {
        Stored::Object(Value::Stream(value)) => return stream::repeated_bytes(entry.key, value),
        Stored::Object(Value::Hash(hash)) if hash.earliest_expiry() != NEVER => hash.len(),
        Stored::Object(_) | Stored::Bytes(_) => 0,
    };
    entry.key.len() * (commands + entry.heap_size() / PART_BYTES)
}

/// Writes the next part of a value. Returns true if there is more.
fn write_part(
    entry: &Entry<'_, Value>,
    cursor: &mut ReadCursor,
    step: &mut StreamStep,
    log: &mut Vec<u8>,
) -> bool {
    let mut elements = |name| write_elements(name, entry, cursor, log);
    match entry.value {
        Stored::Object(Value::List(_)) => elements("RPUSH"),
        Stored::Object(Value::Set(_)) => elements("SADD"),
        Stored::Object(Value::SortedSet(_)) => elements("ZADD"),
        Stored::Object(Value::Hash(_)) => elements("HSET"),
        Stored::Object(Value::Stream(stream)) => step.write(entry.key, stream, log),
        Stored::Object(Value::Text(text)) => write_text(entry.key, text.bytes(), cursor, log),
        Stored::Bytes(text) => write_text(entry.key, text, cursor, log),
    }
}

fn write_text(key: &[u8], text: &[u8], cursor: &mut ReadCursor, log: &mut Vec<u8>) -> bool {
    let start = cursor.position as usize;
    let end = text.len().min(start + PART_BYTES);
    let name: &[u8] = if start == 0 { b"SET" } else { b"APPEND" };
    write_command(log, [name, key, &text[start..end]].into_iter());
    if start > 0 && end == text.len() {
        // Releases the room that the receiver has reserved for further parts.
        write_command(log, [name, key, b""].into_iter());
    }
    cursor.position = end as u64;
    end < text.len()
}

fn write_elements(
    name: &str,
    Entry { key, value, .. }: &Entry<'_, Value>,
    cursor: &mut ReadCursor,
    log: &mut Vec<u8>,
) -> bool {
    let start = log.len();
    let (mut expiries, mut count, mut bytes) = (Vec::new(), 0, 0);
    let has_more = value.visit(cursor, |element| {
        let mut write = |args: &[&[u8]]| {
            for arg in args {
                ReplyWriter::new(log, Protocol::V2).bulk(arg);
                count += 1;
                bytes += ARGUMENT_BYTES + arg.len();
            }
        };
        match element {
            Element::Stream(_) => unreachable!("streams have their own writer"),
            Element::Text(text) => write(&[text]),
            Element::Member(member, score) => write(&[format_double(score).as_bytes(), member]),
            Element::Field { name, value, expires_at } => {
                write(&[name, value]);
                if let Some(time) = expires_at.map(|time| time.to_string()) {
                    let args = [b"HPEXPIREAT", *key, time.as_bytes(), b"FIELDS", b"1", name];
                    write_command(&mut expiries, args.into_iter());
                }
            }
        }
        bytes + expiries.len() >= PART_BYTES
    });
    // The last part may have ended exactly with the last element.
    if count > 0 {
        // Only now is the number of arguments known, with which the command begins.
        let end = log.len();
        let mut head = ReplyWriter::new(log, Protocol::V2);
        head.array(2 + count);
        head.bulk(name.as_bytes());
        head.bulk(key);
        log[start..].rotate_left(end - start);
    }
    log.append(&mut expiries);
    has_more
}
