//! Notes: the reasons that authors give for their changes. The history stores a note as the message of a row.

use crate::{Applied, Command, Config, Refusal, check};
use std::sync::Arc;

impl Command {
    /// Adds a note to a write. A plain publish has a field for it, which members of every version read.
    pub(crate) fn annotated(mut self, note: Arc<str>) -> Result<Self, Refusal> {
        check::note(&note)?;
        if let Self::Publish { changes, message, .. } = &mut self
            && changes.iter().all(|change| change.to.is_some())
        {
            *message = note;
            return Ok(self);
        }
        Ok(Self::Annotated { write: Box::new(self), note })
    }
}

impl Config {
    /// Applies a change, and gives this note to all history rows that it records.
    pub(crate) fn with_note(
        &mut self,
        note: Arc<str>,
        apply: impl FnOnce(&mut Self) -> Applied,
    ) -> Applied {
        self.note = Some(note);
        let applied = apply(self);
        self.note = None;
        applied
    }
}
