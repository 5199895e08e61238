//! The source of a move.

use super::{MoveHandler, Side};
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
/// After this many checks it begins anyway, so that a move ends even if clients write as fast as
/// the target applies.
const CHECKS_MAX: u8 = 8;
/// Maximum size of the effects that wait behind the snapshot.
const WAITING_BYTES_MAX: usize = 256 << 20;
/// Rate of a snapshot. At full speed, it delays the clients of the source, of the target and beside
/// its replicas.
const SNAPSHOT_BYTES_PER_SECOND: u64 = 16 << 20;
/// With more waiting effects, the snapshot is sent at full speed. So its rate does not make a busy
/// move fail.
const PACED_WAITING_BYTES_MAX: usize = WAITING_BYTES_MAX / 32;

#[derive(Default)]
pub(super) struct Export {
    /// Connection of the target.
    client: Option<ClientId>,
    phase: Phase,
    /// Size of the effects that were sent after the last check.
    unconfirmed: usize,
    checks: u8,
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

    /// The marker that is due after the effects so far.
    fn next_marker(&mut self, may_pause: bool) -> &'static str {
        let is_close = self.unconfirmed <= UNCONFIRMED_BYTES_MAX || self.checks >= CHECKS_MAX;
        match self.phase {
            Phase::Confirmed if !is_close => {
                self.phase = Phase::Checking;
                self.unconfirmed = 0;
                self.checks += 1;
                CHECK
            }
            Phase::Confirmed if may_pause => {
                self.phase = Phase::Ended;
                END
            }
            Phase::Waiting
            | Phase::Snapshot
            | Phase::Checking
            | Phase::Confirmed
            | Phase::Ended => "",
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
        let export = self.export().filter(|export| is_known && export.client.is_none());
        export?.client = Some(client);
        let slots = self.transfer().map(|transfer| transfer.slots.clone()).unwrap_or_default();
        Some(slots.iter().map(|slot| self.keyspace.slot_bytes(slot)).sum())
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

    /// Time between a piece of this size and the next one. Zero for a replica, because its shard
    /// lacks a copy meanwhile.
    pub fn export_delay(&mut self, client: ClientId, bytes: usize) -> Duration {
        let waiting = self.keyspace.exported().map_or(0, |effects| effects.len());
        if !self.moves.exports_to(client) || waiting > PACED_WAITING_BYTES_MAX {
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

    /// Returns the effects of this turn for the target, and begins the pause when the target has
    /// almost caught up.
    pub fn take_effects(&mut self) -> Option<(ClientId, Vec<u8>)> {
        let waiting = self.keyspace.exported()?.len();
        let flushes = self.keyspace.flushes();
        let may_pause = self.may_pause();
        let transfer = self.transfer()?;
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
        export.unconfirmed += waiting;
        let marker = export.next_marker(may_pause);
        let paused = (marker == END).then(|| transfer.slots.clone());
        let mut bytes = mem::take(self.keyspace.exported().expect("the export is still open"));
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
