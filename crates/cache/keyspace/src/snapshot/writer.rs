use crate::{
    databases::Database,
    key_map::{GROUP, KeyMap, Tables},
    keyspace::Keyspace,
    segment::{Entry, NEVER, Segment, Stored},
    table::{IntoSegments, ReadCursor, Table},
    value::Value,
};
use rdb::{Dialect, FileWriter};
use slots::SlotSet;
use triomphe::Arc;

/// Minimum size of a part of the file. Only the last part can be smaller.
const PART_BYTES: usize = 64 * 1024;

/// Writes a snapshot of all keys while the store continues to run commands. If the store changes a
/// segment, the writer keeps the old version until it has written that segment.
///
/// The writer releases each segment right after writing it, so that old versions do not pile up.
#[derive(Clone)]
pub struct SnapshotWriter {
    /// Tables that remain to be written, in groups of neighbouring slots. The last group in the
    /// vector is written next.
    tables: Vec<Tables>,
    /// The databases after the current one. The last is written next.
    databases: Vec<DatabaseCopy>,
    /// Segments of the current group that remain to be written.
    segments: IntoSegments<Value>,
    /// The current segment.
    segment: Arc<Segment<Value>>,
    /// Number of completely written keys of the current segment.
    written: usize,
    /// Position at which to continue in the current value, if that value is only partly written.
    element: Option<ReadCursor>,
    dialect: Dialect,
    /// Encodes the RDB file. `None` after the last part of the file was returned.
    file: Option<FileWriter>,
    /// Whether the writer must first return the length of the file.
    announces_length: bool,
}

#[derive(Clone)]
struct DatabaseCopy {
    database: Database,
    len: usize,
    expiring: usize,
    tables: Vec<Tables>,
}

impl DatabaseCopy {
    fn new(database: Database, keys: &KeyMap) -> Self {
        Self { database, len: keys.len(), expiring: keys.expiring(), tables: keys.tables() }
    }

    /// Writes its header, and returns its tables in reverse order.
    fn begin(self, file: &mut FileWriter) -> Vec<Tables> {
        file.begin_keys(self.database.index(), self.len, self.expiring);
        self.tables.into_iter().rev().collect()
    }
}

impl Keyspace {
    /// Begins a file with all keys and function libraries. `facts` are auxiliary fields for the
    /// reader, such as the version of the server.
    #[must_use]
    pub fn snapshot(&self, dialect: Dialect, facts: &[(&str, &str)]) -> SnapshotWriter {
        let mut file = FileWriter::new(dialect, facts);
        for library in self.libraries.iter() {
            file.add_library(library.text());
        }
        let others = self.databases.others().filter(|(_, keys, _)| keys.len() > 0);
        let mut databases: Vec<_> =
            others.map(|(it, keys, _)| DatabaseCopy::new(it, keys)).collect();
        databases.reverse();
        SnapshotWriter {
            tables: DatabaseCopy::new(self.databases.selected, &self.keys).begin(&mut file),
            databases,
            segments: IntoSegments::new(&[]),
            segment: Arc::default(),
            written: 0,
            element: None,
            dialect,
            file: Some(file),
            announces_length: false,
        }
    }
}

impl SnapshotWriter {
    /// Sends `$LENGTH\r\n` before the file, like the header of a RESP bulk string. The writer finds
    /// the length by encoding all keys an extra time, so it does not have to keep the file in
    /// memory.
    pub fn announce_length(&mut self) {
        self.announces_length = true;
    }

    /// Leaves out the keys of some slots. Call it before the first part.
    pub fn omit(&mut self, slots: &SlotSet) {
        let last = self.tables.len() - 1;
        for slot in slots.iter().map(usize::from) {
            Arc::make_mut(&mut self.tables[last - slot / GROUP])[slot % GROUP] = Table::default();
        }
    }

    /// Returns the next part of the file, or `None` after the last one.
    pub fn next_part(&mut self) -> Option<Vec<u8>> {
        if std::mem::take(&mut self.announces_length) {
            let mut copy = self.clone();
            let length: usize =
                std::iter::from_fn(|| copy.next_part()).map(|part| part.len()).sum();
            return Some(format!("${length}\r\n").into_bytes());
        }
        let mut file = self.file.take()?;
        while self.find_key(&mut file).is_some() {
            let entry = self.segment.entry(self.written);
            self.element = write_entry(&mut file, &entry, self.element, self.dialect);
            self.written += usize::from(self.element.is_none());
            if file.output().len() >= PART_BYTES {
                let part = file.take_part();
                self.file = Some(file);
                return Some(part);
            }
        }
        Some(file.end())
    }

    /// Advances to a segment that still has a key to write. Returns `None` if all keys are written.
    fn find_key(&mut self, file: &mut FileWriter) -> Option<()> {
        while self.written == self.segment.len() {
            match self.segments.next() {
                Some(segment) => (self.segment, self.written) = (segment, 0),
                None if self.tables.is_empty() => self.tables = self.databases.pop()?.begin(file),
                None => self.segments = IntoSegments::new(&self.tables.pop()?),
            }
        }
        Some(())
    }
}

/// Writes the next piece of an entry: the key and the start of its value, or more of the value if
/// `element` is set. Returns the position at which to continue, or `None` if the value is complete.
fn write_entry(
    file: &mut FileWriter,
    entry: &Entry<'_, Value>,
    element: Option<ReadCursor>,
    dialect: Dialect,
) -> Option<ReadCursor> {
    let form = entry.value.form(dialect);
    let mut cursor = element.unwrap_or_else(|| {
        file.begin_key(entry.key, form, (entry.expires_at != NEVER).then_some(entry.expires_at));
        form.begin(file.output(), entry.value.elements());
        ReadCursor::default()
    });
    let has_more = match entry.value {
        Stored::Object(Value::Text(text)) => write_text(file, text.bytes(), &mut cursor),
        Stored::Bytes(text) => write_text(file, text, &mut cursor),
        _ => entry.value.write_part(form, &mut cursor, file.output()),
    };
    has_more.then_some(cursor)
}

/// Writes the next piece of a string, and returns whether more follows. In one piece, a very large
/// string would exist a second time, and its `SET` is enough to start a rewrite of the log.
fn write_text(file: &mut FileWriter, text: &[u8], cursor: &mut ReadCursor) -> bool {
    let start = cursor.position as usize;
    if start == 0 {
        file.begin_string(text.len());
    }
    let end = text.len().min(start + PART_BYTES);
    file.output().extend_from_slice(&text[start..end]);
    cursor.position = end as u64;
    end < text.len()
}
