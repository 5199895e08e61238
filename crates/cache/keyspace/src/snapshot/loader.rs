use crate::{
    databases::Database, keyspace::Keyspace, libraries::Library, segment::NEVER, value::Value,
};
use rdb::{Error, Event, FileError, FileReader, KeyFacts};

/// Maximum number of auxiliary fields. Redis writes about ten, and up to version 6 one for each
/// script.
const FACTS_MAX: usize = 1_000_000;

/// Loads an RDB file into a store incrementally, as its bytes arrive.
#[derive(Default)]
pub struct Loader {
    reader: FileReader,
    /// Bytes that were received, but not parsed yet.
    pending: Vec<u8>,
    current: Option<(Box<[u8]>, KeyFacts, Value)>,
    facts: Vec<(String, String)>,
}

impl Loader {
    /// Loads more bytes of the file. Returns true if the file is complete. Clients are not notified
    /// of the loaded keys, effects are not recorded, and the memory limit does not apply.
    ///
    /// # Errors
    /// If the bytes are damaged, or if the store does not support a feature of the file. No data is
    /// skipped.
    pub fn receive(&mut self, keyspace: &mut Keyspace, bytes: &[u8]) -> Result<bool, FileError> {
        self.pending.extend_from_slice(bytes);
        let Self { reader, pending, current, facts } = self;
        let done = reader.read(pending, &mut |event| accept(keyspace, current, facts, event))?;
        pending.drain(..done);
        Ok(reader.is_complete())
    }

    /// Bytes that were received after the end of the file.
    #[must_use]
    pub fn rest(&self) -> &[u8] {
        if self.reader.is_complete() { &self.pending } else { &[] }
    }

    /// Checks that the file is complete. Call it when no more bytes will arrive.
    ///
    /// # Errors
    /// If the file is incomplete.
    pub fn end(&self) -> Result<(), FileError> {
        self.reader.end()
    }

    /// Returns an auxiliary field of the file, such as `repl-offset`.
    #[must_use]
    pub fn fact(&self, name: &str) -> Option<&str> {
        self.facts(name).next()
    }

    /// Returns all auxiliary fields with this name.
    pub fn facts(&self, name: &str) -> impl Iterator<Item = &str> {
        self.facts.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.as_str())
    }
}

fn accept(
    keyspace: &mut Keyspace,
    current: &mut Option<(Box<[u8]>, KeyFacts, Value)>,
    facts: &mut Vec<(String, String)>,
    event: Event<'_>,
) -> Result<(), Error> {
    match event {
        Event::Fact(name, value) => {
            if facts.len() == FACTS_MAX {
                return Err(Error::Corrupt("the file has too many facts"));
            }
            let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
            facts.push((text(name), text(value)));
        }
        Event::Library(text) => {
            let library = Library::parse(text)
                .map_err(|_| Error::Unsupported("libraries without `#!lua name=NAME`"))?;
            keyspace.libraries.insert(library);
        }
        Event::Key(key, kind, about) => *current = Some((key.into(), about, Value::empty(kind))),
        Event::Element(element) => {
            let hasher = keyspace.keys.hasher();
            if let Some((_, _, value)) = current {
                value.add(&hasher, element)?;
            }
        }
        Event::KeyEnd => {
            if let Some((key, facts, value)) = current.take() {
                let database =
                    i64::try_from(facts.database).ok().and_then(|it| Database::new(it).ok());
                let database = database.ok_or(Error::Unsupported("databases above 15"))?;
                keyspace.in_database(database, |keyspace| load(keyspace, &key, facts, &value))?;
            }
        }
    }
    Ok(())
}

fn load(keyspace: &mut Keyspace, key: &[u8], facts: KeyFacts, value: &Value) -> Result<(), Error> {
    // Old versions of Redis sometimes wrote a collection without elements. Such a key is skipped.
    if value.is_empty() {
        return Ok(());
    }
    let at = keyspace.locate(key);
    if keyspace.keys.find(at, key).is_some() {
        return Err(Error::Corrupt("a key occurs twice"));
    }
    keyspace.set(at, key, value.content(), facts.expires_at.unwrap_or(NEVER));
    keyspace.restore_access(at, key, facts.idle, facts.frequency);
    Ok(())
}
