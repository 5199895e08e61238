//! Moves slots between the primaries of two shards, in the mode `auto`. Clients see one `MOVED`,
//! and never `ASK`.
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
//! Writes to the slots are slowed down if the target cannot keep up with them (`flow.rs`).
//!
//! # Invariants
//!
//! * **Only a map without the move ends the pause of its slots.** A timeout would not do: the
//!   change of the owner could still be applied, and the writes since would be lost. A side that
//!   gives up asks its node to cancel the move.
//! * Only a store that leads drops foreign keys. Its map includes its own promotion, so it is not
//!   older than its keys. The exception is a recovered map, for which the store first sets its
//!   files aside (`last_copy.rs`).

mod export;
mod flow;
mod import;
mod libraries;

pub(crate) use export::CHECK;
pub(super) use libraries::changes_libraries;

use super::{
    Cluster,
    last_copy::LastCopy,
    linearizable::restrict_expiry,
    member::{Authority, Writers},
    outbox::Outbox,
    redirect::reads_keyspace,
};
use crate::{
    migration::Migrations, pause::Pauses, persistence::Persistence, replication::Replication,
    role::RoleState, scripts::Scripts, session::Session, state::StoreState, tracking::Tracking,
};
use base::{Duration, Instant};
use edge::MovingKeys;
use export::Export;
use import::Import;
use keyspace::{Arguments, ClientId, Keyspace, command::Command};
use shards::{Map, MoveId, MoveReport, Obstacle, ShardId};
use slots::SlotSet;

/// A move that makes no progress for this long is cancelled.
const STALL_MAX: Duration = Duration::from_secs(10);
/// Commands wait this long for the new owner. Then they are refused, and the source gives up.
const HOLD_MAX: Duration = Duration::from_secs(1);

/// The part of this store in an open move.
struct Transfer {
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
struct SlotPause {
    slots: SlotSet,
    /// Commands for them wait until this time. `None` afterwards.
    holds_until: Option<Instant>,
}

/// The part of a store in moves. A shard has at most one at a time.
#[derive(Default)]
pub(super) struct Moves {
    transfer: Option<Transfer>,
    pause: Option<Box<SlotPause>>,
}

impl Moves {
    /// The slots that no client may use, because their owner is about to change.
    pub fn paused_slots(&self) -> Option<&SlotSet> {
        self.pause.as_ref().map(|pause| &pause.slots)
    }

    /// Whether the target of the move is at the other end of a connection.
    pub fn exports_to(&self, client: ClientId) -> bool {
        let side = self.transfer.as_ref().map(|transfer| &transfer.side);
        matches!(side, Some(Side::Source(export)) if export.client() == Some(client))
    }

    /// The export and its slots, unless this store has given up.
    fn export(&self) -> Option<(&Export, &SlotSet)> {
        let transfer = self.transfer.as_ref().filter(|it| it.failure.is_none())?;
        match &transfer.side {
            Side::Source(export) => Some((export, &transfer.slots)),
            Side::Target(_) => None,
        }
    }

    /// The slots whose commands wait: all of them during the pause, and otherwise only writes.
    fn held_slots(&self) -> Option<&SlotSet> {
        match &self.pause {
            Some(pause) => pause.holds_until.map(|_| &pause.slots),
            None => self.export().filter(|(it, _)| it.holds_writes()).map(|(_, slots)| slots),
        }
    }

    /// The result of the move for the node, once there is one.
    pub fn report(&self) -> Option<MoveReport> {
        let transfer = self.transfer.as_ref()?;
        let result = match (transfer.failure, &transfer.side) {
            (Some(obstacle), _) => Err(obstacle),
            (None, Side::Target(import)) => Ok(import.complete_at()?),
            (None, Side::Source(_)) => return None,
        };
        Some(MoveReport { id: transfer.id, result })
    }

    /// The keys that this store has of the slots of its move.
    pub fn moving_keys(&self, keyspace: &Keyspace) -> Option<MovingKeys> {
        let Transfer { id, slots, side, .. } = self.transfer.as_ref()?;
        let (is_target, counts) = match side {
            Side::Source(_) => (false, true),
            Side::Target(import) => (true, import.has_begun()),
        };
        let slots = || slots.iter().filter(|_| counts);
        let keys = slots().map(|slot| keyspace.slot_len(slot) as u64).sum();
        let bytes = slots().map(|slot| keyspace.slot_bytes(slot) as u64).sum();
        Some(MovingKeys { id: *id, is_target, keys, bytes })
    }

    pub fn check_invariants(&self, map: &Map) {
        let paused = self.paused_slots();
        let Some(transfer) = &self.transfer else {
            assert!(paused.is_none(), "a pause ends with its move");
            return;
        };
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

    pub fn deadline(&self) -> Option<Instant> {
        let hold = self.pause.as_ref().and_then(|pause| pause.holds_until);
        let transfer = self.transfer.as_ref().filter(|it| it.failure.is_none());
        let retry = transfer.and_then(|transfer| match &transfer.side {
            Side::Target(import) => import.deadline(),
            Side::Source(_) => None,
        });
        [hold, retry, transfer.map(|it| it.active_at.after(STALL_MAX))].into_iter().flatten().min()
    }
}

/// The moves of a shard, with the components that they use.
pub(crate) struct MoveHandler<'a> {
    moves: &'a mut Moves,
    last_copy: &'a mut LastCopy,
    outbox: &'a mut Outbox,
    writers: &'a mut Writers,
    map: &'a Map,
    is_linearizable: bool,
    role: &'a RoleState,
    scripts: &'a Scripts,
    migrations: &'a Migrations,
    persistence: &'a Persistence,
    keyspace: &'a mut Keyspace,
    replication: &'a mut Replication,
    pauses: &'a mut Pauses,
    tracking: &'a mut Tracking,
    now: Instant,
}

impl StoreState {
    /// `None` unless the store takes part in a move.
    pub fn open_move(&mut self) -> Option<MoveHandler<'_>> {
        self.cluster.shard()?.moves.transfer.as_ref()?;
        self.move_handler()
    }

    /// `None` unless the store obeys its node.
    pub(super) fn move_handler(&mut self) -> Option<MoveHandler<'_>> {
        let member = self.cluster.member.as_mut()?;
        let Authority::Node(shard) = &mut member.authority else { return None };
        Some(MoveHandler {
            moves: &mut shard.moves,
            last_copy: &mut shard.last_copy,
            outbox: &mut shard.outbox,
            writers: &mut member.writers,
            map: &shard.topology.view.map,
            is_linearizable: member.is_linearizable,
            role: &self.role,
            scripts: &self.scripts,
            migrations: &self.migrations,
            persistence: &self.persistence,
            keyspace: &mut self.keyspace,
            replication: &mut self.replication,
            pauses: &mut self.pauses,
            tracking: &mut self.tracking,
            now: self.now.instant,
        })
    }
}

impl MoveHandler<'_> {
    /// The transfer, unless this store has given up.
    fn transfer(&mut self) -> Option<&mut Transfer> {
        self.moves.transfer.as_mut().filter(|transfer| transfer.failure.is_none())
    }

    /// Begins or ends the transfer as the map says, and drops the keys that belong to other shards.
    /// `own` is the shard whose primary this store is.
    pub(super) fn apply_map(&mut self, own: Option<ShardId>) {
        let map = self.map;
        let open = own.and_then(|shard| map.moves.of(shard));
        if self.moves.transfer.as_ref().map(|transfer| transfer.id) != open.map(|(id, _)| id) {
            self.close_transfer();
            self.pause_slots(None);
            let now = self.now;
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
            self.moves.transfer = open.map(begin);
        }
        if self.role.may_extend_shard() && !self.scripts.is_running() {
            let arriving = open.map(|(_, it)| it.slot_set()).unwrap_or_default();
            self.drop_foreign(&(&SlotSet::all() - &arriving));
        }
    }

    /// Drops those of the slots that are foreign.
    fn drop_foreign(&mut self, slots: &SlotSet) {
        let dropped = &self.keyspace.foreign_slots() & slots;
        if dropped.is_empty() {
            return;
        }
        if self.persistence.has_files()
            && let Some(files) = self.replication.position(self.role, self.keyspace)
            && self.last_copy.before_deletion(self.map, files, &dropped)
        {
            // The deletion must not be appended to the files that are kept.
            self.replication.detach_files();
        }
        self.keyspace.drop_slots(&dropped, self.map.version.0);
    }

    /// Closes the connection of the transfer.
    fn close_transfer(&mut self) {
        match self.transfer().map(|transfer| &transfer.side) {
            Some(Side::Source(export)) => {
                let client = export.client();
                if export.holds_writes() {
                    self.pauses.wake_clients();
                }
                self.keyspace.end_export();
                if let Some(client) = client {
                    self.replication.abort(client);
                }
            }
            Some(Side::Target(_)) => self.replication.close_import(self.role),
            None => {}
        }
    }

    /// Gives up, and asks the node to cancel the move. A pause of the slots goes on.
    fn fail_transfer(&mut self, obstacle: Obstacle) {
        self.close_transfer();
        if let Some(transfer) = self.transfer() {
            transfer.failure = Some(obstacle);
            self.outbox.request_report();
        }
    }

    fn pause_slots(&mut self, slots: Option<SlotSet>) {
        if self.moves.pause.is_some() {
            self.pauses.wake_clients();
        }
        let holds_until = Some(self.now.after(HOLD_MAX));
        self.moves.pause = slots.map(|slots| Box::new(SlotPause { slots, holds_until }));
        restrict_expiry(self.keyspace, self.is_linearizable, self.moves.paused_slots());
    }

    /// Does the timed work of a move, at the beginning of a turn.
    pub fn tick(&mut self) {
        let now = self.now;
        if let Some(pause) = &mut self.moves.pause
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
}

impl Cluster {
    /// The connection of a move's target, if an earlier turn has left effects for it.
    pub fn pending_importer(&self) -> Option<ClientId> {
        let (export, _) = self.shard()?.moves.export()?;
        export.pending_client()
    }

    /// Whether a move makes any commands wait.
    pub fn has_held_slots(&self) -> bool {
        self.shard().is_some_and(|member| member.moves.held_slots().is_some())
    }

    /// Whether a command must wait for the target of a move. A write or script without keys may
    /// touch any slot.
    pub fn holds_for_move(&self, session: &Session, args: Arguments<'_>) -> bool {
        let Some(member) = self.shard() else { return false };
        let Some(held) = member.moves.held_slots() else { return false };
        let holds_reads = member.moves.pause.is_some();
        let may_write = |command: &Command| command.is_write || command.runs_script();
        let is_held = |command: &Command, args: Arguments<'_>| match command.keys_in(args).first() {
            _ if !holds_reads && !may_write(command) => false,
            None if self.is_linearizable() && reads_keyspace(command) => true,
            Some((key, _)) => args.get(*key).is_some_and(|key| held.contains(slots::slot(key))),
            // It fails at once. After the pause it would succeed, although its sender cannot have
            // reached the new shard.
            None if changes_libraries(command) && member.has_copied_libraries() => false,
            None => may_write(command),
        };
        crate::commands::resolve(args).is_ok_and(|command| {
            is_held(command, args)
                || command.name == "exec"
                    && session.queued().any(|(command, args)| is_held(command, args.borrow()))
        })
    }
}
