//! What the files of a restarted store prove to an election.

use super::Mark;
use aof::Recovery;
use shards::{KeyState, Position};

/// The keys with which a store has started.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LoadedKeys {
    position: Position,
    last_write: Position,
    /// Whether the run that began the epoch of `position` had the setting `persist = always`.
    is_durable: bool,
}

impl LoadedKeys {
    /// `None` if the files belong to no stream.
    pub fn of(recovery: &Recovery) -> Option<Self> {
        let parse = |mark: Option<&str>| Mark::parse(mark?)?.0;
        let position = parse(recovery.mark())?;
        let last_write = parse(recovery.mark_of_last_write()).filter(|it| position.reaches(*it));
        Some(Self {
            position,
            last_write: last_write.unwrap_or(position),
            is_durable: recovery.note() == Some(&durable_note(position)),
        })
    }

    pub fn position(self) -> Position {
        self.position
    }

    /// See [`shards::Report::last_write`].
    pub fn last_write(self) -> Position {
        self.last_write
    }

    pub fn key_state(self) -> KeyState {
        if self.is_durable {
            KeyState::Durable(self.position)
        } else {
            KeyState::Restarted(self.position)
        }
    }
}

/// The note in the manifest of a store that syncs each write of this epoch. It names the epoch, because a later run can have
/// another setting.
pub(crate) fn durable_note(Position { lineage, epoch, .. }: Position) -> String {
    format!("appendfsync always in epoch {} of {lineage:016x}", epoch.0)
}
