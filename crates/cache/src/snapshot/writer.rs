use crate::{
    keyspace::Tables,
    segment::{Entry, NEVER, Segment},
    store::Store,
    table::{IntoSegments, ReadCursor},
    value::Value,
};
use rdb::{Dialect, FileWriter};
use triomphe::Arc;

/// Minimum size of a part of the file. Only the last part can be smaller.
const PART_BYTES: usize = 64 * 1024;

/// Writes all keys as they were at one moment, while the store runs further commands. A segment that the store
/// changes is in memory twice until it is written.
///
/// The writer releases each segment as soon as it is written. Releasing a large table at once would stop the store,
/// because the store's next allocation must sort all the freed blocks.
#[derive(Clone)]
pub struct SnapshotWriter {
    /// Groups of slots that were not begun. The next group is the last element.
    tables: Vec<Tables>,
    /// Segments of the current group that were not begun.
    segments: IntoSegments<Value>,
    /// The current segment.
    segment: Arc<Segment<Value>>,
    /// Number of completely written keys of the current segment.
    written: usize,
    /// The next element, if a value is only partly written.
    element: Option<ReadCursor>,
    dialect: Dialect,
    /// `None` after the last part.
    file: Option<FileWriter>,
    /// Whether the next part is the length of the file.
    announces_length: bool,
}

impl Store {
    /// Begins a file with all keys. `facts` are auxiliary fields for the reader, such as the version of the server.
    #[must_use]
    pub fn snapshot(&self, dialect: Dialect, facts: &[(&str, &str)]) -> SnapshotWriter {
        let mut file = FileWriter::new(dialect, facts);
        file.begin_keys(self.len(), self.expiring());
        let mut tables = self.keys.tables();
        tables.reverse();
        SnapshotWriter {
            tables,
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
    /// Makes the first part `$LENGTH\r\n`, as before a string of RESP. To find the length without keeping the file in
    /// memory, this part encodes all keys once more.
    pub fn announce_length(&mut self) {
        self.announces_length = true;
    }

    /// Whether the last part was returned.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.file.is_none()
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
        while self.find_key().is_some() {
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

    /// Moves to the next segment until the current one has a key left. Returns `None` if all keys are written.
    fn find_key(&mut self) -> Option<()> {
        while self.written == self.segment.len() {
            match self.segments.next() {
                Some(segment) => (self.segment, self.written) = (segment, 0),
                None => self.segments = IntoSegments::new(&self.tables.pop()?),
            }
        }
        Some(())
    }
}

/// Writes a key, or continues with its value. Returns the cursor for the next element, if there are more.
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
    entry.value.write_part(form, &mut cursor, file.output()).then_some(cursor)
}
