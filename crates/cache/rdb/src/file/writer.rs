use super::{MAGIC_REDIS, MAGIC_VALKEY, code};
use crate::{
    checksum::{CRC, Digest},
    form::{Dialect, Form},
    input::{write_length, write_string},
};

/// Writes a file piece by piece.
#[derive(Clone)]
pub struct FileWriter {
    output: Vec<u8>,
    digest: Digest,
}

impl FileWriter {
    /// Begins a file. `facts` are its auxiliary fields; readers ignore fields that they do not
    /// know.
    #[must_use]
    pub fn new(dialect: Dialect, facts: &[(&str, &str)]) -> Self {
        let (magic, version) = match dialect {
            // A newer version is not needed: Redis accepts expiring hash fields in files of every
            // version.
            Dialect::Redis => (MAGIC_REDIS, "0010"),
            Dialect::Valkey => (MAGIC_VALKEY, "080"),
        };
        let mut output = [magic, version.as_bytes()].concat();
        for (name, value) in facts {
            output.push(code::FACT);
            write_string(&mut output, name.as_bytes());
            write_string(&mut output, value.as_bytes());
        }
        Self { output, digest: CRC.digest() }
    }

    /// Writes the source code of a function library.
    pub fn add_library(&mut self, text: &[u8]) {
        self.output.push(code::FUNCTION);
        write_string(&mut self.output, text);
    }

    /// Begins a database. Writes the number of keys and of keys that expire, so that the reader can
    /// allocate its hash tables.
    pub fn begin_keys(&mut self, database: usize, keys: usize, expiring: usize) {
        self.output.push(code::DATABASE);
        write_length(&mut self.output, database as u64);
        self.output.push(code::SIZES);
        write_length(&mut self.output, keys as u64);
        write_length(&mut self.output, expiring as u64);
    }

    /// Writes a key. Its value must be written to [`Self::output`] next.
    pub fn begin_key(&mut self, key: &[u8], form: Form, expires_at: Option<u64>) {
        if let Some(time) = expires_at {
            self.output.push(code::EXPIRY_MS);
            self.output.extend_from_slice(&time.to_le_bytes());
        }
        self.output.push(form.number());
        write_string(&mut self.output, key);
    }

    /// Writes the length of a string value. Its bytes must be written to [`Self::output`] next.
    pub fn begin_string(&mut self, length: usize) {
        write_length(&mut self.output, length as u64);
    }

    /// Buffer for the value of the current key.
    pub fn output(&mut self) -> &mut Vec<u8> {
        &mut self.output
    }

    /// Returns the bytes that were written since the last call.
    pub fn take_part(&mut self) -> Vec<u8> {
        self.digest.update(&self.output);
        std::mem::take(&mut self.output)
    }

    /// Ends the file, and returns its last bytes.
    #[must_use]
    pub fn end(mut self) -> Vec<u8> {
        self.output.push(code::END);
        let mut part = self.take_part();
        part.extend_from_slice(&self.digest.finalize().to_le_bytes());
        part
    }
}
