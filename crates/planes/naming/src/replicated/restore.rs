//! Reads the replicated state from rows, at a start or from a Raft snapshot.
//!
//! A complete snapshot replaces the state at once. The lists then switch to it in pieces
//! (`switch.rs`), at the addresses of the snapshot and at those of the former state.

use super::{Replicated, rows, shared, state::ReplicatedState};
use crate::{InstanceAddress, Output, ServiceKey, context::Context};
use base::Row;
use std::{collections::VecDeque, mem::replace, vec};

/// A service whose view may be outdated, with the address in question.
type Outdated = (ServiceKey, Option<InstanceAddress>);
/// The outdated addresses for each piece of rows. One list for all would be copied when it grows.
type Pieces = VecDeque<vec::IntoIter<Outdated>>;

#[derive(Debug, Default)]
pub(super) struct Snapshots {
    /// A snapshot that is still being received.
    incoming: Option<(ReplicatedState, Pieces)>,
    /// Addresses of the current state that the lists have not switched to.
    arrived: Pieces,
    /// Remains of former states. The lists may still show them.
    replaced: Vec<ReplicatedState>,
}

impl Replicated {
    /// Restores rows of the state tables. Rows that are read at start take effect at once. Rows of
    /// a received snapshot take effect in `end_restore`.
    pub(crate) fn restore(&mut self, context: &mut Context, piece: &[Row]) {
        let changes: Vec<_> = match piece.iter().map(rows::read).collect() {
            Ok(changes) => changes,
            Err(why) => return context.output(Output::Halt(why)),
        };
        let Some((state, pieces)) = &mut self.snapshots.incoming else {
            return changes.into_iter().for_each(|change| self.change(context, change));
        };
        let mut outdated = Vec::with_capacity(changes.len());
        for change in changes {
            outdated.extend(change.touches().map(|(key, address)| (key.clone(), address)));
            state.change(shared(context, change));
        }
        pieces.push_back(outdated.into_iter());
    }

    /// Starts to receive a snapshot. The former state stays visible until `end_restore`.
    pub(crate) fn begin_restore(&mut self) {
        self.snapshots.incoming = Some(Default::default());
    }

    /// Ends a restore. The state of a snapshot takes effect.
    pub(crate) fn end_restore(&mut self) {
        let Some((state, pieces)) = self.snapshots.incoming.take() else { return };
        self.snapshots.arrived.extend(pieces);
        self.snapshots.replaced.push(replace(&mut self.state, state));
    }

    pub(crate) fn has_outdated(&self) -> bool {
        !self.snapshots.replaced.is_empty()
    }

    /// Takes the next address at which a list may differ from the state. This also frees the former
    /// state, row by row.
    pub(crate) fn next_outdated(&mut self) -> Option<Outdated> {
        let Snapshots { arrived, replaced, .. } = &mut self.snapshots;
        while let Some(piece) = arrived.front_mut() {
            if let Some(outdated) = piece.next() {
                return Some(outdated);
            }
            arrived.pop_front();
        }
        loop {
            if let Some(outdated) = replaced.last_mut()?.remove_first_row() {
                return Some(outdated);
            }
            replaced.pop();
        }
    }
}
