//! Writes the snapshot, one piece at a time.

use super::{
    WarmStart, WarmStartPiece,
    piece::{PieceBuilder, StoredSilences},
};
use crate::{
    Effect,
    context::Context,
    ephemeral::{Ephemeral, key::RegistrationKey},
    limits::WARM_START_BYTES_MAX,
    service_ref::ServiceRef,
    view::{Service, Views},
};
use base::{Duration, HybridTime, Instant};
use std::collections::VecDeque;

/// Minimum total size in bytes of the pieces with changes. Below it, no new snapshot is started.
const CHANGES_BYTES_MIN: usize = 1 << 20;
/// Maximum number of deletions in one annex.
const DELETIONS_PER_PIECE: usize = 2048;
/// Shortest time from the start of a write to an [early](WarmStart::write_early) one.
const PAUSE_MIN: Duration = Duration::from_millis(100);
/// Each byte of a write adds this much to that time, which limits early writes to 100 KB/s. One
/// deregistration rewrites its whole service.
const PAUSE_NANOS_PER_BYTE: u64 = 10_000;

/// Schedule and progress of writing.
#[derive(Debug)]
pub(super) struct SnapshotWriter {
    due: Option<Instant>,
    /// Time at which a piece is written even without changes. After a restart, it shows how long
    /// the node was down.
    refresh_due: Option<Instant>,
    /// Whether the next write is due at `pause_until`, without waiting for the interval.
    is_urgent: bool,
    pause_until: Instant,
    are_silences_outdated: bool,
    /// Number of the first deletion that the snapshot lacks.
    next_deletion: usize,
    /// Services that have changed since they were last written to the snapshot, without duplicates.
    changed: VecDeque<ServiceRef>,
    /// A service is in `changed` if its `snapshot_round` has this value. So increasing the round
    /// marks all services as not queued.
    round: u64,
    progress: Option<WriteProgress>,
    /// Total size in bytes of the pieces with the full list; `None` until this generation has
    /// written them.
    full_bytes: Option<usize>,
    /// Total size in bytes of the later pieces with changes.
    changes_bytes: usize,
}

#[derive(Debug)]
enum WriteProgress {
    All(FullWrite),
    /// Writes the services that have changed since they were last written.
    Changes {
        /// Number of services that are left.
        left: usize,
        /// Last written registration of a service that is only partly written.
        rest: Option<RegistrationKey>,
    },
}

/// Writes all services, in order.
#[derive(Debug, Default)]
struct FullWrite {
    /// The last service that was written, at least partly.
    after: Option<ServiceRef>,
    /// Last written registration of this service, if it is only partly written.
    rest: Option<RegistrationKey>,
    /// Total size of the written pieces.
    bytes: usize,
}

impl Default for SnapshotWriter {
    fn default() -> Self {
        Self {
            due: None,
            refresh_due: None,
            is_urgent: false,
            pause_until: Instant::START,
            are_silences_outdated: false,
            next_deletion: 0,
            changed: VecDeque::new(),
            round: 1,
            progress: None,
            full_bytes: None,
            changes_bytes: 0,
        }
    }
}

impl SnapshotWriter {
    /// Chooses between a full list and the changes.
    fn begin(&mut self, now: Instant) -> WriteProgress {
        self.due = None;
        self.is_urgent = false;
        self.pause_until = now.after(PAUSE_MIN);
        let is_outgrown = |full: usize| self.changes_bytes > full.max(CHANGES_BYTES_MIN);
        if self.full_bytes.is_none_or(is_outgrown) {
            // The full list includes all changes.
            self.changed.clear();
            self.round += 1;
            self.next_deletion = 0;
            return WriteProgress::All(FullWrite::default());
        }
        WriteProgress::Changes { left: self.changed.len(), rest: None }
    }

    fn has_changes(&self) -> bool {
        self.are_silences_outdated || !self.changed.is_empty()
    }

    /// Schedules a write of the changed services, unless there are none or a write is running. It
    /// never postpones one.
    fn schedule(&mut self, context: &Context) {
        if self.progress.is_some() || !self.has_changes() {
            return;
        }
        let now = context.time.instant();
        // A stopping node writes each change at once.
        let is_leaving = context.nodes.is_leaving;
        let latest = if is_leaving { now } else { now.after(context.settings.warm_start_interval) };
        let due = if self.is_urgent { self.pause_until.clamp(now, latest) } else { latest };
        self.due = Some(self.due.map_or(due, |planned| planned.min(due)));
    }

    /// Writes the next part of the full list into `piece`. Returns the progress, or `None` if the
    /// list is complete.
    fn write_all(
        &mut self,
        context: &mut Context,
        views: &Views,
        ephemeral: &Ephemeral,
        mut piece: PieceBuilder,
        mut progress: FullWrite,
    ) -> Option<WriteProgress> {
        let begins = progress.bytes == 0;
        let mut completes = false;
        while !piece.is_full() {
            let next = match &progress.rest {
                Some(key) => Some(key.service.clone()),
                None => views.after(progress.after.as_deref()).next().map(|(key, _)| key.clone()),
            };
            let has_room = progress.bytes + piece.size() < WARM_START_BYTES_MAX;
            let Some(key) = next.filter(|_| has_room) else {
                // The old snapshot has the deletions that this one still lacks.
                completes = !self.are_silences_outdated;
                break;
            };
            let rest = progress.rest.take();
            progress.rest = piece.write_service(ephemeral, &key, rest, true);
            progress.after = Some(key);
        }
        progress.bytes += self.emit(context, piece, begins, completes);
        if completes {
            (self.full_bytes, self.changes_bytes) = (Some(progress.bytes), 0);
        }
        (!completes).then_some(WriteProgress::All(progress))
    }

    /// Writes the next changed services into `piece`. Returns the progress, or `None` if all
    /// changes are written.
    fn write_changes(
        &mut self,
        context: &mut Context,
        views: &mut Views,
        ephemeral: &Ephemeral,
        mut piece: PieceBuilder,
        (mut left, mut rest): (usize, Option<RegistrationKey>),
    ) -> Option<WriteProgress> {
        while !piece.is_full() {
            let key = match &rest {
                Some(key) => key.service.clone(),
                None if left == 0 => break,
                None => {
                    left -= 1;
                    let key = self.changed.pop_front().expect("it only grew meanwhile");
                    if let Some(service) = views.get_mut(&key) {
                        service.snapshot_round = 0;
                    }
                    key
                }
            };
            rest = piece.write_service(ephemeral, &key, rest, false);
        }
        self.changes_bytes += self.emit(context, piece, false, false);
        (left > 0 || rest.is_some()).then_some(WriteProgress::Changes { left, rest })
    }

    /// Hands a piece and its annex to the disk. Returns their size.
    fn emit(
        &mut self,
        context: &mut Context,
        piece: PieceBuilder,
        begins: bool,
        completes: bool,
    ) -> usize {
        let size = piece.size();
        let pause = Duration::from_nanos(size as u64 * PAUSE_NANOS_PER_BYTE);
        self.pause_until = self.pause_until.after(pause);
        let (bytes, annex) = piece.finish(&mut context.budget);
        context.effect(Effect::WarmStart(WarmStartPiece { begins, bytes, completes: false }));
        context.effect(Effect::WarmStart(WarmStartPiece {
            begins: false,
            bytes: annex,
            completes,
        }));
        size
    }
}

impl WarmStart {
    /// Time at which the next piece is written or restored; `None` if there is nothing to do.
    pub(crate) fn deadline(&self, context: &Context) -> Option<Instant> {
        let now = context.time.instant();
        if self.restore.is_some() || self.writer.progress.is_some() {
            return Some(now);
        }
        // A deadline in the past would look like a pause of the node.
        self.writer.due.or(self.writer.refresh_due).map(|due| due.max(now))
    }

    /// Time at which the next changes are written.
    #[cfg(test)]
    pub(crate) fn write_due(&self) -> Option<Instant> {
        self.writer.due
    }

    /// Marks a service whose entry in the snapshot is outdated.
    pub(crate) fn mark_outdated(
        &mut self,
        context: &Context,
        key: &ServiceRef,
        service: &mut Service,
    ) {
        let round = self.writer.round;
        if std::mem::replace(&mut service.snapshot_round, round) != round {
            self.writer.changed.push_back(key.clone());
            self.writer.schedule(context);
        }
    }

    pub(crate) fn mark_silences_outdated(&mut self, context: &Context) {
        self.writer.are_silences_outdated = true;
        self.writer.schedule(context);
    }

    /// Writes the changes without waiting for the interval. After a crash, clients repeat their
    /// registrations, but no client repeats a deregistration.
    pub(crate) fn write_early(&mut self, context: &Context) {
        // During a silence, the tombstone is stored even if no service has changed here.
        self.writer.are_silences_outdated |= context.silences.is_any_silent();
        self.writer.is_urgent |= self.writer.has_changes();
        self.writer.schedule(context);
    }

    /// Abandons the running write, and plans a new snapshot. Even a stopping node waits for the
    /// interval, because the disk may fail again.
    pub(crate) fn rewrite(&mut self, context: &Context) {
        self.writer.progress = None;
        self.writer.full_bytes = None;
        self.writer.are_silences_outdated = true;
        let due = context.time.instant().after(context.settings.warm_start_interval);
        self.writer.due.get_or_insert(due);
    }

    /// Makes a planned write due now.
    pub(crate) fn write_soon(&mut self, now: Instant) {
        self.writer.due = self.writer.due.map(|_| now);
    }

    /// Whether the snapshot contains everything that is listed. Also true during a restore: nothing
    /// is written then, because a partial snapshot must not replace the old one.
    pub(crate) fn is_written(&self) -> bool {
        let writer = &self.writer;
        self.restore.is_some() || (writer.progress.is_none() && !writer.has_changes())
    }

    /// Starts or continues to write the snapshot, one piece at a time. Waits for the end of a
    /// restore, because a partial snapshot would replace the old one.
    pub(crate) fn write(
        &mut self,
        context: &mut Context,
        views: &mut Views,
        ephemeral: &Ephemeral,
        high_water: HybridTime,
    ) {
        if self.restore.is_some() {
            return;
        }
        let writer = &mut self.writer;
        if writer.progress.is_none()
            && writer.due.or(writer.refresh_due).is_some_and(|due| due <= context.time.instant())
        {
            writer.progress = Some(writer.begin(context.time.instant()));
        }
        let Some(progress) = writer.progress.take() else { return };
        let now = context.time.now();
        let mut deletions = Vec::new();
        for (number, deletion) in
            ephemeral.deletions().since(writer.next_deletion).take(DELETIONS_PER_PIECE)
        {
            deletions.push(deletion.clone());
            writer.next_deletion = number + 1;
        }
        writer.are_silences_outdated = deletions.len() == DELETIONS_PER_PIECE;
        let silences = context.silences.report(now.instant);
        let can_age = !silences.is_empty()
            || !ephemeral.registrations().is_empty()
            || !ephemeral.lost().is_empty();
        writer.refresh_due =
            can_age.then(|| now.instant.after(context.settings.warm_start_interval));
        let mass_loss_left_ms = ephemeral.lost().mass_loss_left(now.instant).as_millis() as u64;
        let stored = StoredSilences { at_ms: now.unix_ms, silences, deletions, mass_loss_left_ms };
        let piece = PieceBuilder::new(high_water, &stored, context.budget.left());
        writer.progress = match progress {
            WriteProgress::All(progress) => {
                writer.write_all(context, views, ephemeral, piece, progress)
            }
            WriteProgress::Changes { left, rest } => {
                writer.write_changes(context, views, ephemeral, piece, (left, rest))
            }
        };
        writer.schedule(context);
    }
}
