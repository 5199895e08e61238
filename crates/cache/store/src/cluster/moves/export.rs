//! The source of a move.

use super::{MoveHandler, Side, flow::Flow};
use base::Duration;
use keyspace::{ClientId, SlotWriter};
use shards::{MoveId, Obstacle, StoreName};
use std::mem;

/// Asks the target to confirm everything before it.
pub(crate) const CHECK: &str = "#check\n";
/// Follows the last effect.
pub(super) const END: &str = "#end\n";
/// The pause begins when the target has no more than this left to confirm.
const UNCONFIRMED_BYTES_MAX: usize = 256 << 10;
/// Maximum size of the unsent effects. The window of the [`Flow`] is much smaller, but it stops
/// neither the writes of the present turn, nor expiry, nor scripts that declare other keys.
const WAITING_BYTES_MAX: usize = 256 << 20;
/// Rate of a snapshot. At full speed, it delays the clients of the source, of the target and beside
/// its replicas.
const SNAPSHOT_BYTES_PER_SECOND: u64 = 16 << 20;
/// With more waiting effects, the snapshot is sent at full speed. So its rate does not delay the
/// writes to busy slots.
const PACED_WAITING_BYTES_MAX: usize = WAITING_BYTES_MAX / 32;

#[derive(Default)]
pub(super) struct Export {
    /// Connection of the target.
    client: Option<ClientId>,
    phase: Phase,
    /// Size of the effects that were sent after the last check.
    unconfirmed: usize,
    flow: Flow,
    /// Whether writes to the slots wait for the target.
    holds_writes: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    /// The target has not asked yet, or has only just asked.
    #[default]
    Waiting,
    Snapshot,
    /// Effects are sent as they come, and a check is unanswered.
    Checking,
    /// The same, after the answer.
    Confirmed,
    Ended,
}

impl Export {
    pub(super) fn client(&self) -> Option<ClientId> {
        self.client
    }

    /// Whether the last effect is sent.
    pub(super) fn has_ended(&self) -> bool {
        self.phase == Phase::Ended
    }

    pub(super) fn holds_writes(&self) -> bool {
        self.holds_writes
    }

    /// The connection of the target, if an earlier turn has left effects for it.
    pub(super) fn pending_client(&self) -> Option<ClientId> {
        self.client.filter(|_| self.flow.queued() > 0)
    }

    /// The marker that is due after the effects so far.
    fn next_marker(&mut self, may_pause: bool) -> &'static str {
        if self.phase != Phase::Confirmed || self.flow.queued() > 0 {
            return "";
        }
        if self.unconfirmed > UNCONFIRMED_BYTES_MAX && self.flow.has_checks_left() {
            self.phase = Phase::Checking;
            self.unconfirmed = 0;
            self.flow.begin_check();
            CHECK
        } else if may_pause {
            self.phase = Phase::Ended;
            END
        } else {
            self.flow.reopen();
            ""
        }
    }
}

impl MoveHandler<'_> {
    fn export(&mut self) -> Option<&mut Export> {
        match &mut self.transfer()?.side {
            Side::Source(export) => Some(export),
            Side::Target(_) => None,
        }
    }

    /// The export to this client. Notes that it makes progress.
    fn active_export(&mut self, client: ClientId) -> Option<&mut Export> {
        self.export().filter(|export| export.client == Some(client))?;
        self.transfer()?.active_at = self.now;
        self.export()
    }

    /// `REPLCONF IMPORT ID`. Only the primary of the target shard may send it, and only once.
    /// Returns the size of the slots.
    pub fn accept_import(
        &mut self,
        (client, store): (ClientId, StoreName),
        id: MoveId,
    ) -> Option<usize> {
        let open = self.role.leading().and(self.map.moves.open.get(&id));
        let is_target = open.is_some_and(|open| self.map.shards[&open.to].is_primary(store));
        let is_known = is_target && self.transfer().is_some_and(|transfer| transfer.id == id);
        let slots = self.transfer()?.slots.clone();
        let bytes = slots.iter().map(|slot| self.keyspace.slot_bytes(slot)).sum();
        let export = self.export().filter(|export| is_known && export.client.is_none())?;
        export.client = Some(client);
        export.flow = Flow::new(bytes);
        Some(bytes)
    }

    /// `REPLCONF IMPORTED`, which answers a check.
    pub fn confirm_export(&mut self, client: ClientId) {
        if let Some(export) = self.active_export(client).filter(|it| it.phase == Phase::Checking) {
            export.phase = Phase::Confirmed;
        }
    }

    /// Notes that a piece of the snapshot has left. A check follows the last one.
    pub fn continue_export(&mut self, client: ClientId, is_last: bool) {
        if let Some(export) = self.active_export(client).filter(|_| is_last) {
            export.phase = Phase::Checking;
        }
    }

    /// Counts a piece of a snapshot, and returns the time until the next one. That is zero for a
    /// replica, because its shard lacks a copy meanwhile.
    pub fn pace_snapshot(&mut self, client: ClientId, bytes: usize) -> Duration {
        let Some(export) = self.active_export(client) else { return Duration::ZERO };
        export.flow.count_snapshot(bytes);
        if self.waiting_bytes() > PACED_WAITING_BYTES_MAX {
            return Duration::ZERO;
        }
        Duration::from_micros(bytes as u64 * 1_000_000 / SNAPSHOT_BYTES_PER_SECOND)
    }

    /// Handles the end of a connection. After the last effect, the target closes it as soon as it
    /// owns the slots.
    pub fn forget_importer(&mut self, client: ClientId) {
        if self.export().is_some_and(|it| it.client == Some(client) && it.phase != Phase::Ended) {
            self.fail_transfer(Obstacle::Connection);
        }
    }

    /// A script or `MIGRATE` may still change the slots. Without a leader, no entry could end the
    /// pause.
    fn may_pause(&self) -> bool {
        self.role.leading().is_some_and(|leading| leading.has_leader)
            && !self.scripts.is_running()
            && !self.migrations.is_running()
    }

    /// Returns the snapshot, if the target has just asked for it.
    pub fn begin_export(&mut self) -> Option<(ClientId, SlotWriter)> {
        let export = self.export().filter(|export| export.phase == Phase::Waiting)?;
        let client = export.client?;
        export.phase = Phase::Snapshot;
        let flushes = self.keyspace.flushes();
        let transfer = self.transfer()?;
        transfer.flushes = flushes;
        let slots = transfer.slots.clone();
        Some((client, self.keyspace.begin_export(&slots)))
    }

    /// Size of the effects that are not sent yet.
    fn waiting_bytes(&mut self) -> usize {
        let queued = self.export().map_or(0, |export| export.flow.queued());
        queued + self.keyspace.exported().map_or(0, |effects| effects.len())
    }

    /// Decides whether writes to the slots wait. The decision holds for a whole turn, so that the
    /// first clients cannot take the window from the others.
    pub fn throttle_writes(&mut self) {
        let waiting = self.waiting_bytes();
        let Some(export) = self.export() else { return };
        let is_copying = !matches!(export.phase, Phase::Waiting | Phase::Ended);
        let holds = is_copying && waiting >= export.flow.window();
        let has_held = mem::replace(&mut export.holds_writes, holds);
        if has_held && !holds {
            self.pauses.wake_clients();
        }
    }

    /// Returns the next effects for the target, and begins the pause when the target has almost
    /// caught up. `has_backlog` says whether a connection has unsent output.
    pub fn take_effects(
        &mut self,
        has_backlog: impl FnOnce(ClientId) -> bool,
    ) -> Option<(ClientId, Vec<u8>)> {
        let waiting = self.waiting_bytes();
        let flushes = self.keyspace.flushes();
        let may_pause = self.may_pause();
        let effects = self.keyspace.exported()?;
        let transfer = self.moves.transfer.as_mut()?;
        let Side::Source(export) = &mut transfer.side else { return None };
        let client = export.client?;
        if flushes != transfer.flushes {
            self.fail_transfer(Obstacle::Flush);
            return None;
        }
        if waiting > WAITING_BYTES_MAX {
            self.fail_transfer(Obstacle::Writes);
            return None;
        }
        if export.phase == Phase::Snapshot {
            return None;
        }
        export.flow.push(mem::take(effects));
        let mut bytes = export.flow.take_piece(has_backlog(client));
        export.unconfirmed += bytes.len();
        // No check can show the progress until the queue is empty.
        if !bytes.is_empty() && export.flow.queued() > 0 {
            transfer.active_at = self.now;
        }
        let marker = export.next_marker(may_pause);
        let paused = (marker == END).then(|| transfer.slots.clone());
        if marker == END {
            // No library changes during the pause, so these stay current until the target owns the
            // slots.
            self.keyspace.libraries().write_offer(&mut bytes);
        }
        bytes.extend_from_slice(marker.as_bytes());
        if paused.is_some() {
            self.keyspace.end_export();
            self.pause_slots(paused);
            // The end leaves like the reply to a write, behind all earlier ones. So the two stores
            // never acknowledge writes of a slot at the same time. Without the replica that writes
            // need, none is acknowledged anyway.
            if !self.role.lacks_replica() {
                self.writers.add(client);
            }
        }
        Some((client, bytes))
    }
}
