//! The target of a move. It uses the connection that a replica has to its primary.

use super::{
    MoveHandler, Side,
    export::{CHECK, END},
};
use base::{Duration, Instant};
use keyspace::{ClientId, LogError, LogReader, parse_integer, write_command};
use shards::{Obstacle, Position, StoreName};
use std::mem;

/// Delay before the next attempt to connect. The source may learn of the move a moment later.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);
/// Length of the longest integer reply.
const ACCEPTANCE_BYTES_MAX: usize = 24;

pub(super) struct Import {
    source: StoreName,
    phase: Phase,
    /// Received bytes that are not applied yet.
    input: Vec<u8>,
    output: Vec<u8>,
    check: Option<Check>,
    /// Reason why the connection last ended. It is kept so that a repeated failure is reported only
    /// once.
    last_failure: Option<String>,
}

enum Phase {
    /// Connects at this time.
    Waiting(Instant),
    /// The source has not accepted yet.
    Asking,
    Receiving(Box<LogReader>),
    /// The last effect is applied.
    Ended,
    /// The disk and the replicas have everything, from this position on.
    Complete(Position),
}

/// A marker of the source that waits for the disk and the replicas.
#[derive(Clone, Copy)]
enum Check {
    /// It has arrived in this turn.
    New,
    /// They must reach these positions of the log and of the stream.
    Awaiting(u64, Position),
}

impl Import {
    pub(super) fn new(source: StoreName, now: Instant) -> Self {
        Self {
            source,
            phase: Phase::Waiting(now),
            input: Vec::new(),
            output: Vec::new(),
            check: None,
            last_failure: None,
        }
    }

    /// Whether the source has accepted. Until then, the slots can have keys of an earlier move.
    pub(super) fn has_begun(&self) -> bool {
        !matches!(self.phase, Phase::Waiting(_) | Phase::Asking)
    }

    /// Whether the last effect is applied.
    pub(super) fn has_ended(&self) -> bool {
        matches!(self.phase, Phase::Ended | Phase::Complete(_))
    }

    pub(super) fn complete_at(&self) -> Option<Position> {
        if let Phase::Complete(position) = self.phase { Some(position) } else { None }
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        if let Phase::Waiting(until) = self.phase { Some(until) } else { None }
    }

    /// Removes the source's answer, which is the size of the slots. Fails if the source has
    /// refused.
    fn take_size(&mut self) -> Result<Option<usize>, ()> {
        let Some(end) = memchr::memchr(b'\n', &self.input) else {
            return if self.input.len() < ACCEPTANCE_BYTES_MAX { Ok(None) } else { Err(()) };
        };
        let line: Vec<u8> = self.input.drain(..=end).collect();
        let size = line.trim_ascii_end().strip_prefix(b":").and_then(parse_integer);
        size.and_then(|size| usize::try_from(size).ok()).map(Some).ok_or(())
    }

    /// Removes the marker at the beginning of the input, once it is complete.
    fn take_marker(&mut self) -> Result<Option<&'static str>, Obstacle> {
        let markers = [CHECK, END];
        if let Some(marker) = markers.into_iter().find(|it| self.input.starts_with(it.as_bytes())) {
            self.input.drain(..marker.len());
            return Ok(Some(marker));
        }
        let is_incomplete = markers.iter().any(|it| it.as_bytes().starts_with(&self.input));
        if is_incomplete { Ok(None) } else { Err(Obstacle::Malformed) }
    }
}

fn obstacle(error: LogError) -> Obstacle {
    match error {
        LogError::Refused { error, .. } if error.starts_with("OOM") => Obstacle::Memory,
        LogError::Refused { .. } | LogError::Malformed => Obstacle::Malformed,
    }
}

impl MoveHandler<'_> {
    fn import(&mut self) -> Option<&mut Import> {
        match &mut self.transfer()?.side {
            Side::Target(import) => Some(import),
            Side::Source(_) => None,
        }
    }

    /// Connects when that is due, and applies the input that has waited for a script.
    pub(super) fn continue_import(&mut self) {
        let now = self.now;
        let is_leading = !self.role.is_replica();
        let Some(import) = self.import() else { return };
        match import.phase {
            Phase::Waiting(until) if now < until => {}
            Phase::Waiting(_) if is_leading => {
                import.phase = Phase::Asking;
                let source = import.source;
                self.replication.open_import(source);
            }
            Phase::Waiting(_) => import.phase = Phase::Waiting(now.after(RETRY_INTERVAL)),
            Phase::Asking | Phase::Receiving(_) => self.receive_import(&[]),
            Phase::Ended | Phase::Complete(_) => {}
        }
    }

    /// Asks for the slots, on a connection that has just opened.
    pub fn ask_for_slots(&mut self) {
        let id = self.transfer().map(|transfer| transfer.id.0.to_string());
        if let Some((import, id)) = self.import().zip(id) {
            write_command(
                &mut import.output,
                [&b"REPLCONF"[..], b"import", id.as_bytes()].into_iter(),
            );
        }
    }

    /// Returns the source if the import still needs the connection, and it has not ended for this
    /// reason before.
    fn note_import_failure(&mut self, reason: &str) -> Option<StoreName> {
        let import =
            self.import().filter(|it| matches!(it.phase, Phase::Asking | Phase::Receiving(_)))?;
        let is_new = import.last_failure.replace(reason.to_owned()).as_deref() != Some(reason);
        is_new.then_some(import.source)
    }

    /// Handles the end of the connection. Returns the source if the failure is worth reporting.
    pub fn end_import_link(&mut self, reason: &str) -> Option<StoreName> {
        let source = self.note_import_failure(reason);
        self.lose_source();
        source
    }

    fn lose_source(&mut self) {
        let retry = self.now.after(RETRY_INTERVAL);
        let Some(import) = self.import() else { return };
        match import.phase {
            Phase::Asking => {
                let last_failure = import.last_failure.take();
                *import = Import { last_failure, ..Import::new(import.source, retry) };
                self.replication.close_import(self.role);
            }
            Phase::Receiving(_) => self.fail_transfer(Obstacle::Connection),
            Phase::Waiting(_) | Phase::Ended | Phase::Complete(_) => {}
        }
    }

    /// Handles bytes from the source.
    pub fn receive_import(&mut self, bytes: &[u8]) {
        let now = self.now;
        let is_idle = !self.scripts.is_running();
        let Some(import) = self.import() else { return };
        import.input.extend_from_slice(bytes);
        // Imported changes must not fall between the commands of a script.
        if import.input.is_empty() || !is_idle {
            return;
        }
        if matches!(import.phase, Phase::Asking) {
            let Ok(size) = import.take_size() else { return self.lose_source() };
            let Some(size) = size else { return };
            self.begin_import();
            if size > self.room() {
                return self.fail_transfer(Obstacle::Memory);
            }
        }
        if !bytes.is_empty()
            && let Some(transfer) = self.transfer()
        {
            transfer.active_at = now;
        }
        if let Err(obstacle) = self.apply_import() {
            self.fail_transfer(obstacle);
        }
        self.keyspace.serve_waiting();
        self.tracking.report_changes(self.keyspace, ClientId::default());
    }

    /// An earlier move of the same slots may have left keys.
    fn begin_import(&mut self) {
        let flushes = self.keyspace.flushes();
        let Some(transfer) = self.transfer() else { return };
        transfer.flushes = flushes;
        let slots = transfer.slots.clone();
        if let Some(import) = self.import() {
            import.phase = Phase::Receiving(Box::default());
        }
        if self.role.may_extend_shard() {
            self.drop_foreign(&slots);
        }
    }

    /// The memory that an import may take. One that does not fit would evict all other keys before
    /// it fails.
    fn room(&self) -> usize {
        let limit = self.keyspace.memory_limit().0.unwrap_or(usize::MAX);
        let evictable = if self.keyspace.evicts_any_key() { limit / 2 } else { 0 };
        limit.saturating_sub(self.keyspace.heap_size()).max(evictable)
    }

    fn apply_import(&mut self) -> Result<(), Obstacle> {
        let may_change = self.role.may_extend_shard();
        let Self { moves, keyspace, replication, persistence, .. } = self;
        let transfer = moves.transfer.as_mut();
        let Some(super::Transfer { side: Side::Target(import), flushes, slots, .. }) = transfer
        else {
            return Ok(());
        };
        if !may_change || keyspace.flushes() != *flushes {
            return Err(if may_change { Obstacle::Flush } else { Obstacle::Promotion });
        }
        while let Phase::Receiving(reader) = &mut import.phase {
            let read = reader.apply(keyspace, &import.input).map_err(obstacle)?;
            import.input.drain(..read);
            keyspace.check_memory().map_err(|_| Obstacle::Memory)?;
            persistence.check_space().map_err(|_| Obstacle::Disk)?;
            if !import.input.starts_with(b"#") {
                break;
            }
            let Some(marker) = import.take_marker()? else { break };
            import.check = Some(Check::New);
            replication.ask_for_offsets();
            if marker == END {
                import.phase = Phase::Ended;
                // The source may send clients here before this store knows that it is the owner.
                let slots = slots.clone();
                self.pause_slots(Some(slots));
                break;
            }
        }
        Ok(())
    }

    /// New output for the source.
    pub fn take_import_output(&mut self) -> Option<Vec<u8>> {
        Some(mem::take(&mut self.import()?.output))
    }

    /// If a marker has arrived in this turn, calls `sync`, which must make the log durable and
    /// return its end.
    pub fn sync_import(&mut self, sync: impl FnOnce() -> u64) {
        let has_new_marker =
            self.import().is_some_and(|import| matches!(import.check, Some(Check::New)));
        if has_new_marker
            && let Some(position) = self.replication.position(self.role, self.keyspace)
            && let Some(import) = self.import()
        {
            import.check = Some(Check::Awaiting(sync(), position));
        }
    }

    /// Answers a marker once the disk and the replicas have everything before it. The log is
    /// durable up to `durable`, which is `None` if the disk has failed.
    pub fn confirm_import(&mut self, durable: Option<u64>) {
        let check = self.import().and_then(|import| import.check);
        let Some(Check::Awaiting(end, position)) = check else { return };
        let Some(durable) = durable else { return self.fail_transfer(Obstacle::Disk) };
        let replicated = self.replication.replicated(self.role);
        if durable < end || replicated.is_some_and(|offset| offset < position.offset) {
            return;
        }
        let import = self.import().expect("a check belongs to an import");
        import.check = None;
        if matches!(import.phase, Phase::Ended) {
            import.phase = Phase::Complete(position);
            self.outbox.request_report();
        } else {
            write_command(&mut import.output, [&b"REPLCONF"[..], b"imported", b"*"].into_iter());
        }
    }
}
