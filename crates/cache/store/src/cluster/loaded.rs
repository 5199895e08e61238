//! What the keys of a store prove to an election.

use crate::replication::Mark;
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

    fn key_state(self) -> KeyState {
        if self.is_durable {
            KeyState::Durable(self.position)
        } else {
            KeyState::Restarted(self.position)
        }
    }
}

/// Where the keys of a store have come from in this run.
#[derive(Default)]
pub(super) struct KeyOrigin {
    is_loaded: bool,
    files: Option<LoadedKeys>,
    has_run: bool,
}

impl KeyOrigin {
    /// Whether the store has read its files.
    pub fn is_loaded(&self) -> bool {
        self.is_loaded
    }

    pub fn end_loading(&mut self) {
        self.is_loaded = true;
    }

    pub fn note_files(&mut self, files: Option<LoadedKeys>) {
        self.files = files;
    }

    /// Notes that the store writes a stream, or has caught up with one. A restart has then taken
    /// nothing from its keys.
    pub fn note_running(&mut self) {
        self.has_run = true;
    }

    /// What keys at this position prove, and their [`shards::Report::last_write`].
    pub fn describe(&self, position: Option<Position>) -> (KeyState, Option<Position>) {
        let unchanged = self.files.filter(|keys| Some(keys.position) == position);
        let key_state = match position {
            _ if !self.is_loaded => KeyState::Loading,
            Some(position) if self.has_run => KeyState::Running(position),
            Some(position) => {
                unchanged.map_or(KeyState::Restarted(position), LoadedKeys::key_state)
            }
            None => KeyState::Empty,
        };
        (key_state, unchanged.map(|keys| keys.last_write).or(key_state.position()))
    }
}

/// The note in the manifest of a store that syncs each write of this epoch. It names the epoch,
/// because a later run can have another setting.
pub(crate) fn durable_note(Position { lineage, epoch, .. }: Position) -> String {
    format!("appendfsync always in epoch {} of {lineage:016x}", epoch.0)
}
