//! Receives and loads the RDB file that the primary sends in a full synchronisation.

use super::link::Failure;
use crate::persistence::Loading;
use keyspace::{Database, Keyspace, Loader};
use std::fmt;

/// Auxiliary field with the database in which the stream continues after the file.
pub(super) const STREAM_DATABASE: &str = "repl-stream-db";
/// Length of the mark: a random text that follows the file if the primary has not announced the
/// file's length.
const MARK_BYTES: usize = 40;

/// Method by which the replica detects the end of the file.
#[derive(Debug)]
enum End {
    /// Number of bytes of the file that have not arrived yet.
    Length(u64),
    /// The file must be followed by this mark. The file's length is unknown, so the RDB parser
    /// detects where the file ends.
    Mark(String),
}

pub(super) struct Transfer {
    /// Id of the stream that follows the file.
    pub id: String,
    /// Offset of the stream at which the primary took the snapshot for the file.
    pub offset: u64,
    end: Option<End>,
    loader: Loader,
    received: u64,
    total: u64,
}

impl fmt::Debug for Transfer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transfer").field("end", &self.end).finish_non_exhaustive()
    }
}

impl Transfer {
    pub fn new(id: &str, offset: u64) -> Self {
        let end = None;
        let loader = Loader::default();
        Self { id: id.to_owned(), offset, end, loader, received: 0, total: 0 }
    }

    /// The database in which the stream begins.
    pub fn database(&self) -> Result<Database, Failure> {
        let text = self.loader.fact(STREAM_DATABASE).unwrap_or("0");
        Database::parse(text.as_bytes())
            .ok_or_else(|| Failure::unsupported(&"its stream uses a database above 15"))
    }

    /// The scripts that Redis 5 and 6 put into the file.
    pub fn scripts(&self) -> impl Iterator<Item = &str> {
        self.loader.facts("lua")
    }

    pub fn has_begun(&self) -> bool {
        self.end.is_some()
    }

    /// Parses the header line that precedes the file: `$LENGTH` or `$EOF:MARK`.
    pub fn begin(&mut self, line: &str) -> Result<(), Failure> {
        let mark = line.strip_prefix("$EOF:").filter(|mark| mark.len() == MARK_BYTES);
        let length = line.strip_prefix('$').and_then(|length| length.parse().ok());
        self.total = length.unwrap_or(0);
        let end = mark.map(|mark| End::Mark(mark.to_owned())).or(length.map(End::Length));
        self.end = Some(end.ok_or_else(|| format!("it has sent no file: {line}"))?);
        Ok(())
    }

    pub fn progress(&self) -> Loading {
        Loading { bytes: self.received, bytes_total: self.total }
    }

    /// Loads keys, and removes the handled bytes from the input. Returns true if the file is
    /// complete.
    pub fn receive(
        &mut self,
        keyspace: &mut Keyspace,
        input: &mut Vec<u8>,
    ) -> Result<bool, Failure> {
        let available = match &self.end {
            Some(End::Length(missing)) => {
                input.len().min(usize::try_from(*missing).unwrap_or(usize::MAX))
            }
            _ => input.len(),
        };
        let unsupported = |error| Failure::unsupported(&error);
        let is_complete =
            self.loader.receive(keyspace, &input[..available]).map_err(unsupported)?;
        self.received += available as u64;
        input.drain(..available);
        match &mut self.end {
            Some(End::Length(missing)) => {
                *missing -= available as u64;
                if *missing > 0 {
                    return Ok(false);
                }
                self.loader.end().map_err(unsupported)?;
                Ok(true)
            }
            Some(End::Mark(mark)) if is_complete => {
                let rest = self.loader.rest();
                let Some((found, stream)) = rest.split_at_checked(MARK_BYTES) else {
                    return Ok(false);
                };
                if found != mark.as_bytes() {
                    return Err("the file does not end with its mark".into());
                }
                input.splice(..0, stream.iter().copied());
                Ok(true)
            }
            _ => Ok(false),
        }
    }
}
