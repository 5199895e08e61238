//! Moves slots between the primaries of two shards, in the mode `auto`. Clients see one `MOVED`, and never `ASK`.
//!
//! ```text
//!  target                               source
//!    REPLCONF import ID  ──────────────▶  takes a snapshot of the slots, and records their later effects
//!    drops its old keys  ◀──────────────  their size, which the target must have room for
//!    applies, logs       ◀──────────────  the keys as commands, #check
//!    REPLCONF imported   ──────────────▶  (once the target's disk and replicas have everything)
//!    applies, logs       ◀──────────────  the effects, #check; repeated until few are left
//!    holds the slots     ◀──────────────  holds the slots, sends the waiting replies, its function libraries, #end
//!    reports its position to its node, which proposes the new owner
//! ```
//!
//! # Invariants
//!
//! * **Only a map without the move ends the pause of its slots.** A timeout would not do: the change of the owner could
//!   still be applied, and the writes since would be lost. A side that gives up asks its node to cancel the move.
//! * Only a store that leads drops foreign keys. Its map includes its own promotion, so it is not older than its keys.
//!   The exception is a recovered map, for which the store first sets its files aside (`last_copy.rs`).

mod export;
mod import;
mod libraries;

pub(crate) use export::CHECK;
pub(super) use libraries::changes_libraries;

use super::{last_copy::set_aside_slots, redirect::reads_keyspace};
use crate::{session::Session, state::StoreState};
use base::{Duration, Instant};
use edge::MovingKeys;
use export::Export;
use import::Import;
use keyspace::{Arguments, command::Command};
use shards::{MoveId, MoveReport, Obstacle};
use slots::SlotSet;

/// A move that makes no progress for this long is cancelled.
const STALL_MAX: Duration = Duration::from_secs(10);
/// Commands wait this long for the new owner. Then they are refused, and the source gives up.
const HOLD_MAX: Duration = Duration::from_secs(1);

/// The part of this store in an open move.
pub(crate) struct Transfer {
    id: MoveId,
    slots: SlotSet,
    side: Side,
    /// Time of the last progress.
    active_at: Instant,
    /// `Keyspace::flushes` when the copy began.
    flushes: u64,
    /// Why this store has given up.
    failure: Option<Obstacle>,
}

enum Side {
    Source(Export),
    Target(Import),
}

/// The slots whose owner is about to change.
pub(crate) struct SlotPause {
    pub slots: SlotSet,
    /// Commands for them wait until this time. `None` afterwards.
    holds_until: Option<Instant>,
}

impl Transfer {
    pub fn report(&self) -> Option<MoveReport> {
        let result = match (self.failure, &self.side) {
            (Some(obstacle), _) => Err(obstacle),
            (None, Side::Target(import)) => Ok(import.complete_at()?),
            (None, Side::Source(_)) => return None,
        };
        Some(MoveReport { id: self.id, result })
    }
}

impl StoreState {
    /// The transfer, unless this store has given up.
    fn transfer(&mut self) -> Option<&mut Transfer> {
        self.shard_mut()?.transfer.as_mut().filter(|transfer| transfer.failure.is_none())
    }

    /// The keys that this store has of the slots of its move.
    pub(super) fn moving_keys(&self) -> Option<MovingKeys> {
        let Transfer { id, slots, side, .. } = self.shard()?.transfer.as_ref()?;
        let (is_target, counts) = match side {
            Side::Source(_) => (false, true),
            Side::Target(import) => (true, import.has_begun()),
        };
        let slots = || slots.iter().filter(|_| counts);
        let keys = slots().map(|slot| self.keyspace.slot_len(slot) as u64).sum();
        let bytes = slots().map(|slot| self.keyspace.slot_bytes(slot) as u64).sum();
        Some(MovingKeys { id: *id, is_target, keys, bytes })
    }

    /// Begins or ends the transfer as the map says, and drops the keys that belong to other shards.
    pub(super) fn follow_moves(&mut self) {
        let Some(member) = self.shard() else { return };
        let map = member.topology.view.map.clone();
        let own = member.led_shard();
        let open = own.and_then(|shard| map.moves.of(shard));
        if member.transfer.as_ref().map(|transfer| transfer.id) != open.map(|(id, _)| id) {
            self.close_transfer();
            self.pause_slots(None);
            let now = self.now.instant;
            let flushes = self.keyspace.flushes();
            let begin = |(id, it): (_, &shards::Move)| {
                let side = match map.shards[&it.from].primary {
                    Some(source) if own == Some(it.to) => {
                        Side::Target(Import::new(source.store, now))
                    }
                    Some(_) | None => Side::Source(Export::default()),
                };
                Transfer { id, slots: it.slot_set(), side, active_at: now, flushes, failure: None }
            };
            if let Some(member) = self.shard_mut() {
                member.transfer = open.map(begin);
            }
        }
        if self.may_change_keys() && !self.scripts.is_running() {
            let arriving = open.map(|(_, it)| it.slot_set()).unwrap_or_default();
            self.drop_foreign(&(&SlotSet::all() - &arriving));
        }
    }

    /// Whether the store leads, and no successor waits for its final position.
    fn may_change_keys(&self) -> bool {
        self.shard().and_then(|member| member.leading()).is_some_and(|it| !it.holds_writes)
    }

    /// Drops those of the slots that are foreign.
    fn drop_foreign(&mut self, slots: &SlotSet) {
        let dropped = &self.keyspace.foreign_slots() & slots;
        let has_files = self.persistence.has_files();
        let position = self.position().filter(|_| has_files);
        let Some(member) = self.shard_mut().filter(|_| !dropped.is_empty()) else { return };
        let map = member.topology.view.map.clone();
        if let Some(aside) = position.and_then(|files| set_aside_slots(&map, files, &dropped)) {
            // The deletion must not be appended to the files that are kept.
            member.aside = Some(aside);
            self.replication.replaces_files = true;
        }
        self.keyspace.drop_slots(&dropped, map.version.0);
    }

    /// Closes the connection of the transfer.
    fn close_transfer(&mut self) {
        match self.transfer().map(|transfer| &transfer.side) {
            Some(Side::Source(export)) => {
                let client = export.client();
                self.keyspace.end_export();
                if let Some(client) = client {
                    self.replication.abort(client);
                }
            }
            Some(Side::Target(_)) => self.replication.close_import(),
            None => {}
        }
    }

    /// Gives up, and asks the node to cancel the move. A pause of the slots goes on.
    fn fail_transfer(&mut self, obstacle: Obstacle) {
        self.close_transfer();
        if let Some(transfer) = self.transfer() {
            transfer.failure = Some(obstacle);
            self.request_report();
        }
    }

    fn pause_slots(&mut self, slots: Option<SlotSet>) {
        let holds_until = Some(self.now.instant.after(HOLD_MAX));
        if let Some(member) = &mut self.cluster {
            if member.paused.is_some() {
                self.pauses.wake_clients();
            }
            member.paused = slots.map(|slots| Box::new(SlotPause { slots, holds_until }));
            member.restrict_expiry(&mut self.keyspace);
        }
    }

    /// Does the timed work of a move, at the beginning of a turn.
    pub fn check_move(&mut self) {
        let now = self.now.instant;
        let pause = self.cluster.as_mut().and_then(|member| member.paused.as_mut());
        if let Some(pause) = pause
            && pause.holds_until.is_some_and(|until| until <= now)
        {
            pause.holds_until = None;
            self.pauses.wake_clients();
            self.fail_transfer(Obstacle::Pause);
        }
        if self.transfer().is_some_and(|transfer| now.since(transfer.active_at) >= STALL_MAX) {
            self.fail_transfer(Obstacle::Stall);
        }
        self.continue_import();
    }

    pub fn check_move_invariants(&self) {
        let Some(member) = &self.cluster else { return };
        let paused = member.paused.as_ref().map(|pause| &pause.slots);
        let Some(transfer) = member.shard().and_then(|shard| shard.transfer.as_ref()) else {
            assert!(paused.is_none(), "a pause ends with its move");
            return;
        };
        let map = &member.shard().expect("a transfer belongs to a shard").topology.view.map;
        assert!(map.moves.open.contains_key(&transfer.id), "a transfer ends with its move");
        let has_ended = match &transfer.side {
            Side::Source(export) => export.has_ended(),
            Side::Target(import) => import.has_ended(),
        };
        let expected = has_ended.then_some(&transfer.slots);
        assert!(
            paused == expected,
            "the slots are paused from the last effect until the move ends"
        );
    }

    pub fn move_deadline(&self) -> Option<Instant> {
        let member = self.cluster.as_ref()?;
        let hold = member.paused.as_ref().and_then(|pause| pause.holds_until);
        let transfer = member.shard()?.transfer.as_ref().filter(|it| it.failure.is_none());
        let retry = transfer.and_then(|transfer| match &transfer.side {
            Side::Target(import) => import.deadline(),
            Side::Source(_) => None,
        });
        [hold, retry, transfer.map(|it| it.active_at.after(STALL_MAX))].into_iter().flatten().min()
    }
}

impl Session {
    /// Whether a command must wait for the new owner of a slot. A write or script without keys may touch any slot.
    pub fn is_held_by_move(&self, args: Arguments<'_>, state: &StoreState) -> bool {
        let Some(member) = &state.cluster else { return false };
        let pause = member.paused.as_ref();
        let Some(pause) = pause.filter(|pause| pause.holds_until.is_some()) else { return false };
        let is_held = |command: &Command, args: Arguments<'_>| match command.keys_in(args).first() {
            None if state.is_linearizable() && reads_keyspace(command) => true,
            Some((key, _)) => {
                args.get(*key).is_some_and(|key| pause.slots.contains(slots::slot(key)))
            }
            // It fails at once. After the pause it would succeed, although its sender cannot have reached the new shard.
            None if changes_libraries(command) && member.has_copied_libraries() => false,
            None => command.is_write || command.runs_script(),
        };
        crate::commands::resolve(args).is_ok_and(|command| {
            is_held(command, args)
                || command.name == "exec"
                    && self.queued().any(|(command, args)| is_held(command, args.borrow()))
        })
    }
}
