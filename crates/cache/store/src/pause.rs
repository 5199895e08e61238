//! A pause delays either all commands of clients or only their writes. `CLIENT PAUSE`, `MIGRATE`
//! and failovers start pauses.
//!
//! As in Redis, no key expires or is evicted during a pause, so that replicas can reach the offset
//! of their primary.

use crate::{
    cluster::may_commit_expiry,
    commands,
    session::{Session, Waits},
    state::StoreState,
};
use base::Instant;
use keyspace::{Arguments, Keyspace, command::Command};
use std::{collections::BTreeMap, mem};

/// Commands that lack the flag `write`, but may still be replicated. As in Redis, they count as
/// writes: a write pause delays them, and read-only scripts may not call them.
pub(crate) const REPLICATED: [&str; 3] = ["pfcount", "publish", "spublish"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Pause {
    pub until: Instant,
    /// Whether commands that only read may continue.
    pub only_writes: bool,
}

impl Pause {
    /// Delays writes until its source ends it.
    pub const WRITES: Self = Self { until: Instant::from_nanos(u64::MAX), only_writes: true };

    /// Combines two pauses: the later end and the stricter mode apply.
    pub fn merge(self, other: Self) -> Self {
        Self {
            until: self.until.max(other.until),
            only_writes: self.only_writes && other.only_writes,
        }
    }
}

/// Reason for a pause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PauseSource {
    /// `CLIENT PAUSE`.
    Client,
    /// The cluster passes the slots to a replica or to another mode, so the stream must not grow.
    Handover,
    /// The command `FAILOVER`, outside of a cluster.
    FailoverCommand,
    /// A primary waits for its lease, or a former primary for its successor.
    Lease,
    /// A running `MIGRATE`, which pauses writes until the target store has the keys.
    Migration,
}

/// The pauses of a store, at most one for each source.
#[derive(Debug, Default)]
pub(crate) struct Pauses {
    by_source: BTreeMap<PauseSource, Pause>,
    /// All of them merged, because every command checks this.
    combined: Option<Pause>,
    must_wake: bool,
}

impl Pauses {
    /// Sets the pause of `source`, or ends it if `pause` is `None`. If several sources have a
    /// pause, the strictest mode applies.
    pub fn set(&mut self, source: PauseSource, pause: Option<Pause>, keyspace: &mut Keyspace) {
        match pause {
            Some(pause) => self.by_source.insert(source, pause),
            None => self.by_source.remove(&source),
        };
        self.combine(keyspace);
    }

    pub fn of(&self, source: PauseSource) -> Option<Pause> {
        self.by_source.get(&source).copied()
    }

    pub fn has(&self, source: PauseSource) -> bool {
        self.by_source.contains_key(&source)
    }

    /// Whether any pause is in effect, since each one delays at least the writes.
    pub fn holds_writes(&self) -> bool {
        self.combined.is_some()
    }

    /// Whether a pause is still in effect at `now`, even if no turn has ended the overdue ones.
    pub fn lasts_beyond(&self, now: Instant) -> bool {
        self.combined.is_some_and(|pause| now < pause.until)
    }

    pub fn deadline(&self) -> Option<Instant> {
        if self.must_wake {
            return Some(Instant::START);
        }
        self.by_source.values().map(|pause| pause.until).min()
    }

    /// Ends the pauses whose time is over.
    pub fn end_overdue(&mut self, now: Instant, keyspace: &mut Keyspace) {
        if self.holds_writes() && self.by_source.values().any(|pause| pause.until <= now) {
            self.by_source.retain(|_, pause| pause.until > now);
            self.combine(keyspace);
        }
    }

    /// Lets the paused clients try again. Those to whom a pause still applies wait again.
    pub fn wake_clients(&mut self) {
        self.must_wake = true;
    }

    /// Whether the paused clients must try again now.
    pub fn take_wake_up(&mut self) -> bool {
        mem::take(&mut self.must_wake)
    }

    fn combine(&mut self, keyspace: &mut Keyspace) {
        let combined = self.by_source.values().copied().reduce(Pause::merge);
        let before = mem::replace(&mut self.combined, combined);
        keyspace.is_paused = combined.is_some();
        self.must_wake |= before.is_some() && before != combined;
    }
}

impl Session {
    /// If a pause applies to the request, marks the client as waiting and returns true.
    pub fn begins_pause(&mut self, args: Arguments<'_>, state: &StoreState) -> bool {
        let is_paused =
            state.pauses.combined.is_some_and(|pause| self.is_paused(args, pause, state))
                || state.scripts.gives_way() && self.starts_script(args)
                || state.cluster.holds_for_move(self, args);
        if is_paused {
            self.waits = Some(Waits::Pause);
        }
        is_paused
    }

    fn starts_script(&self, args: Arguments<'_>) -> bool {
        commands::resolve(args).is_ok_and(|command| {
            command.runs_script()
                || command.name == "exec" && self.queued().any(|(queued, _)| queued.runs_script())
        })
    }

    /// Replication goes on during a pause, or healthy replicas would seem to lag. Only the
    /// handshake with a new primary waits for its lease, which saves the replica another attempt.
    fn is_replication(&self, command: &Command, state: &StoreState) -> bool {
        self.is_replica && command.name == "replconf"
            || self.store.is_some() && !state.pauses.has(PauseSource::Lease)
    }

    fn is_paused(&self, args: Arguments<'_>, pause: Pause, state: &StoreState) -> bool {
        let Ok(command) = commands::resolve(args) else { return false };
        if !command.accepts(args.len()) || self.is_replication(command, state) {
            return false;
        }
        // The successor would miss a change of the key events, and even scripts that only read
        // would keep the primary from reading its confirmation.
        let hands_over = state.role.is_handing_over();
        let writes = |command: &Command, args: Arguments<'_>| {
            let is_script = command.runs_script() && !command.name.ends_with("_ro");
            command.is_write
                || REPLICATED.contains(&command.name)
                || may_commit_expiry(&state.keyspace, command, args)
                || hands_over && (command.name == "config|set" || command.runs_script())
                || is_script && !state.scripts.only_reads(command, args, state.keyspace.libraries())
        };
        !pause.only_writes
            || writes(command, args)
            || command.name == "exec" && state.keyspace.must_expire_watched(self.caller.client)
            || command.name == "exec"
                && self.queued().any(|(command, args)| writes(command, args.borrow()))
    }
}
