//! The source of a move.

use super::Side;
use crate::{Store, state::StoreState};
use base::Duration;
use keyspace::{ClientId, CommandError, SlotWriter};
use shards::{MoveId, Obstacle, StoreName};
use std::mem;

/// Asks the target to confirm everything before it.
pub(crate) const CHECK: &str = "#check\n";
/// Follows the last effect.
pub(super) const END: &str = "#end\n";
/// The pause begins when the target has no more than this left to confirm.
const UNCONFIRMED_BYTES_MAX: usize = 256 << 10;
/// After this many checks it begins anyway, so that a move ends even if clients write as fast as the target applies.
const CHECKS_MAX: u8 = 8;
/// Maximum size of the effects that wait behind the snapshot.
const WAITING_BYTES_MAX: usize = 256 << 20;
/// Rate of a snapshot. At full speed, it delays the clients of the source, of the target and beside its replicas.
const SNAPSHOT_BYTES_PER_SECOND: u64 = 16 << 20;
/// With more waiting effects, the snapshot is sent at full speed. So its rate does not make a busy move fail.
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

impl StoreState {
    fn export(&mut self) -> Option<&mut Export> {
        match &mut self.transfer()?.side {
            Side::Source(export) => Some(export),
            Side::Target(_) => None,
        }
    }

    /// The export to this client. Notes that it makes progress.
    fn active_export(&mut self, client: ClientId) -> Option<&mut Export> {
        self.export().filter(|export| export.client == Some(client))?;
        self.transfer()?.active_at = self.now.instant;
        self.export()
    }

    /// Whether the target of a move is at the other end of a connection.
    pub fn exports_to(&self, client: ClientId) -> bool {
        let side = self.shard().and_then(|member| Some(&member.transfer.as_ref()?.side));
        matches!(side, Some(Side::Source(export)) if export.client == Some(client))
    }

    /// `REPLCONF IMPORT ID`. Only the primary of the target shard may send it, and only once. Returns the size of the slots.
    pub fn accept_import(
        &mut self,
        (client, store): (ClientId, StoreName),
        id: MoveId,
    ) -> Result<usize, CommandError> {
        let is_target =
            self.shard().filter(|member| member.leading().is_some()).is_some_and(|it| {
                let map = &it.topology.view.map;
                map.moves.open.get(&id).is_some_and(|open| map.shards[&open.to].is_primary(store))
            });
        let is_known = is_target && self.transfer().is_some_and(|transfer| transfer.id == id);
        let export = self.export().filter(|export| is_known && export.client.is_none());
        export.ok_or("ERR this store does not export these slots")?.client = Some(client);
        let slots = self.transfer().map(|transfer| transfer.slots.clone()).unwrap_or_default();
        Ok(slots.iter().map(|slot| self.keyspace.slot_bytes(slot)).sum())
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

    /// Time between a piece of this size and the next one. Zero for a replica, because its shard lacks a copy meanwhile.
    pub fn export_delay(&mut self, client: ClientId, bytes: usize) -> Duration {
        let waiting = self.keyspace.exported().map_or(0, |effects| effects.len());
        if !self.exports_to(client) || waiting > PACED_WAITING_BYTES_MAX {
            return Duration::ZERO;
        }
        Duration::from_micros(bytes as u64 * 1_000_000 / SNAPSHOT_BYTES_PER_SECOND)
    }

    /// Handles the end of a connection. After the last effect, the target closes it as soon as it owns the slots.
    pub fn forget_importer(&mut self, client: ClientId) {
        if self.export().is_some_and(|it| it.client == Some(client) && it.phase != Phase::Ended) {
            self.fail_transfer(Obstacle::Connection);
        }
    }

    /// A script or `MIGRATE` may still change the slots. Without a leader, no entry could end the pause.
    fn may_pause(&self) -> bool {
        let leading = self.shard().and_then(|member| member.leading());
        leading.is_some_and(|leading| leading.has_leader) && !self.has_running_command()
    }
}

impl Store {
    /// Returns the snapshot, if the target has just asked for it.
    pub fn begin_export(&mut self) -> Option<(ClientId, SlotWriter)> {
        let export = self.state.export().filter(|export| export.phase == Phase::Waiting)?;
        let client = export.client?;
        export.phase = Phase::Snapshot;
        let flushes = self.state.keyspace.flushes();
        let transfer = self.state.transfer()?;
        transfer.flushes = flushes;
        let slots = transfer.slots.clone();
        Some((client, self.state.keyspace.begin_export(&slots)))
    }

    /// Sends the effects of this turn, and begins the pause when the target has almost caught up.
    pub fn send_export(&mut self) {
        let state = &mut self.state;
        let Some(waiting) = state.keyspace.exported().map(|effects| effects.len()) else { return };
        let flushes = state.keyspace.flushes();
        let may_pause = state.may_pause();
        let Some(transfer) = state.transfer() else { return };
        let Side::Source(export) = &mut transfer.side else { return };
        let Some(client) = export.client else { return };
        if flushes != transfer.flushes {
            return state.fail_transfer(Obstacle::Flush);
        }
        if waiting > WAITING_BYTES_MAX {
            return state.fail_transfer(Obstacle::Writes);
        }
        if export.phase == Phase::Snapshot {
            return;
        }
        export.unconfirmed += waiting;
        let marker = export.next_marker(may_pause);
        let paused = (marker == END).then(|| transfer.slots.clone());
        let mut bytes = mem::take(state.keyspace.exported().expect("the export is still open"));
        if marker == END {
            // No library changes during the pause, so these stay current until the target owns the slots.
            state.keyspace.libraries().write_offer(&mut bytes);
        }
        bytes.extend_from_slice(marker.as_bytes());
        if paused.is_some() {
            state.keyspace.end_export();
            state.pause_slots(paused);
            // The end leaves like the reply to a write, behind all earlier ones. So the two stores never acknowledge
            // writes of a slot at the same time. Without the replica that writes need, none is acknowledged anyway.
            if let Some(member) = &mut state.cluster
                && !member.lacks_replica()
            {
                member.add_writer(client);
            }
        }
        self.send_to_replica(client, bytes);
    }
}
