//! The order of the jobs, and the input from the source.

use crate::{
    Error, Job, Note, Outcome, Scope, SourceStatus, Summary, ending::Ending, ledger::Ledger,
};
use base::{Duration, Instant, Now};
use keyspace::{Deadlines, Keyspace};
use slots::{SLOTS, SlotSet};
use std::{collections::VecDeque, mem};
use store::{Follower, FollowerInput, FollowerOutput, LinkObstacle, ReplicationEvent};

/// Pause between two rounds while the target is in sync. A busy key is sent once a round.
const ROUND_PAUSE: Duration = Duration::from_secs(1);
/// That pause after the operator has asked to finish.
const ENDING_PAUSE: Duration = Duration::from_millis(20);

/// A removal counts as an expiry up to this long before its time, because the source's clock is
/// known only roughly.
const CLOCK_ERROR_MS: u64 = 2000;

enum Source {
    Files(Box<Keyspace>),
    Server(Box<Follower>),
}

impl Source {
    fn keyspace(&self) -> &Keyspace {
        match self {
            Self::Files(keyspace) => keyspace,
            Self::Server(follower) => follower.keyspace(),
        }
    }
}

/// The next step of a round.
#[derive(Clone, Copy)]
enum Step {
    Probe,
    Judge,
    Ask,
    /// Scans go on until they have covered this many more keys.
    Scan(usize),
    Libraries,
    Send,
    Confirm,
    /// The round has ended at this time.
    Rest(Instant),
}

/// What the outcome of the running job refers to.
#[derive(Default)]
enum Pending {
    #[default]
    Nothing,
    Read(Scope),
    Libraries,
    Send(Box<SlotSet>),
}

/// One import. See the [crate's documentation](crate).
pub struct Mirror {
    source: Source,
    /// Id of the stream and number of keys, when the replica was last complete.
    complete: Option<(String, usize)>,
    ledger: Ledger,
    ending: Ending,
    /// The source's expiry times when it became quiet. Any other change ends that state.
    deadlines: Option<Deadlines>,
    step: Step,
    pending: Pending,
    /// Time at which the last probe has ended.
    probed_at: Instant,
    is_in_sync: bool,
    /// Time of the target's last snapshot.
    target_unix_ms: u64,
    notes: VecDeque<Note>,
}

/// Functions for the operator.
impl Mirror {
    /// An import of keys that do not change. It ends by itself.
    #[must_use]
    pub fn of_files(keyspace: Keyspace) -> Self {
        Self::new(Source::Files(Box::new(keyspace)))
    }

    /// An import from a running server. It ends after [`Self::request_end`].
    #[must_use]
    pub fn of_server(follower: Follower) -> Self {
        Self::new(Source::Server(Box::new(follower)))
    }

    fn new(source: Source) -> Self {
        let mut ledger = Ledger::default();
        ledger.invalidate_all();
        Self {
            source,
            complete: None,
            ledger,
            ending: Ending::default(),
            deadlines: None,
            step: Step::Probe,
            pending: Pending::default(),
            probed_at: Instant::START,
            is_in_sync: false,
            target_unix_ms: 0,
            notes: VecDeque::new(),
        }
    }

    /// The keys of the source.
    #[must_use]
    pub fn keyspace(&self) -> &Keyspace {
        self.source.keyspace()
    }

    /// Whether [`Self::keyspace`] has all keys of some moment.
    #[must_use]
    pub fn has_all_keys(&self) -> bool {
        match &self.source {
            Source::Files(_) => true,
            Source::Server(follower) => self.complete.is_some() && !follower.keyspace().is_loading,
        }
    }

    /// Number of the source's keys in the slots that need a scan. `None` if no slot does.
    #[must_use]
    pub fn unverified_keys(&self) -> Option<usize> {
        self.ledger.unverified_keys(self.source.keyspace())
    }

    /// Records that the writers have stopped. Returns false if an earlier request still stands.
    pub fn request_end(&mut self) -> bool {
        let is_new = !self.ending.is_requested();
        if is_new {
            self.ending = Ending::Requested(None);
        }
        is_new
    }

    /// Returns the next event.
    pub fn take_note(&mut self) -> Option<Note> {
        self.notes.pop_front()
    }
}

/// Functions for the owner of the socket to the source.
impl Mirror {
    /// Returns the next instruction for the socket.
    pub fn poll_link(&mut self) -> Option<FollowerOutput> {
        match &mut self.source {
            Source::Files(_) => None,
            Source::Server(follower) => follower.poll(),
        }
    }

    /// Handles an input from the socket. The Unix time of every `now` is that of the source.
    ///
    /// # Errors
    /// If the source cannot be followed.
    pub fn step_link(&mut self, now: Now, input: &FollowerInput<'_>) -> Result<(), Error> {
        match (input, &mut self.ending) {
            (FollowerInput::Received(bytes), Ending::Held(_, waiting)) => {
                waiting.extend_from_slice(bytes);
                return Ok(());
            }
            (FollowerInput::Opened | FollowerInput::Closed(_), _) => self.release(now)?,
            (FollowerInput::Wake | FollowerInput::Received(_), _) => {}
        }
        let Source::Server(follower) = &mut self.source else { return Ok(()) };
        let mut effects = Vec::new();
        follower.step(now, input, &mut effects);
        let deadlines = self.deadlines.as_ref();
        let due_ms = now.unix_ms + CLOCK_ERROR_MS;
        let mut written = self.ledger.record_effects(follower.keyspace(), &effects, |at, args| {
            deadlines.is_some_and(|deadlines| deadlines.is_expiry(at, args, due_ms))
        });
        while let Some(event) = follower.take_event() {
            if matches!(event, ReplicationEvent::Synced { .. }) {
                self.ledger.invalidate_all();
                self.is_in_sync = false;
                // The caller can then check that this is still the right server.
                self.step = Step::Probe;
                written = Some("all keys".to_owned());
            }
            self.notes.extend(judge_event(event, follower, self.complete.as_ref())?);
        }
        if follower.is_online() {
            self.complete = Some((follower.position().0.to_owned(), follower.keyspace().len()));
        }
        if let Some(what) = written
            && self.ending.record_write()
        {
            self.deadlines = None;
            self.notes.push_back(Note::StillWritten(what));
        }
        Ok(())
    }

    /// Lets a held replica go on.
    fn release(&mut self, now: Now) -> Result<(), Error> {
        match self.ending.release() {
            Some(bytes) => self.step_link(now, &FollowerInput::Received(&bytes)),
            None => Ok(()),
        }
    }
}

/// Decides whether the import survives an event of the replica. `complete` is its former state.
fn judge_event(
    event: ReplicationEvent,
    follower: &Follower,
    complete: Option<&(String, usize)>,
) -> Result<Option<Note>, Error> {
    match event {
        ReplicationEvent::Synced { keys, .. } => match complete {
            Some((stream, before)) if stream != follower.position().0 && 2 * keys < *before => {
                Err(Error::Shrunk { before: *before, after: keys })
            }
            Some(_) | None => Ok(Some(Note::Loaded(keys))),
        },
        ReplicationEvent::Continued(_) => Ok(Some(Note::Reconnected)),
        ReplicationEvent::Stopped { reason, .. } | ReplicationEvent::Diverged { reason, .. } => {
            Err(Error::Unsupported(reason))
        }
        ReplicationEvent::Lost { reason, .. } => match follower.obstacle() {
            Some(LinkObstacle::Unsupported) => Err(Error::Unsupported(reason)),
            _ if complete.is_some() => Ok(Some(Note::Disconnected(reason))),
            Some(LinkObstacle::SyncDenied) => Err(Error::SyncDenied(reason)),
            None => Err(Error::Unreachable(reason)),
        },
        ReplicationEvent::ReplicaOnline(_)
        | ReplicationEvent::ReplicaLost(_)
        | ReplicationEvent::ReplicaTooSlow(_)
        | ReplicationEvent::ImportFailed { .. } => Ok(None),
    }
}

/// Functions for the client of the target.
impl Mirror {
    /// Returns the next job. The last one must have ended.
    ///
    /// # Errors
    /// If the target cannot become equal to the source.
    pub fn next_job(&mut self, now: Now) -> Result<Job, Error> {
        loop {
            if !self.has_all_keys() {
                self.step = Step::Probe;
                if self.ending.is_requested() {
                    return Err(Error::SourceLost("a new full sync is incomplete".to_owned()));
                }
                return Ok(Job::Wait);
            }
            if let Some(job) = self.take_step(now)? {
                return Ok(job);
            }
        }
    }

    /// Moves on in the round. Returns `None` if the step has nothing to do.
    fn take_step(&mut self, now: Now) -> Result<Option<Job>, Error> {
        let source = self.source.keyspace();
        let is_urgent = self.ending.is_requested() || matches!(self.source, Source::Files(_));
        Ok(match self.step {
            Step::Probe => {
                self.step = Step::Judge;
                Some(Job::Probe)
            }
            Step::Judge => {
                self.step = Step::Ask;
                self.judge(now)?.map(Job::Done)
            }
            Step::Ask => {
                // Scans get as many keys as the writers, or a busy source would starve them.
                self.step = Step::Scan(self.ledger.changed_len());
                self.ending.needs_status().then_some(Job::AskSource)
            }
            Step::Scan(wanted) => {
                self.step = Step::Libraries;
                let Some((store, scope, keys)) = self.ledger.next_scan(source) else {
                    return Ok(None);
                };
                if keys < wanted {
                    self.step = Step::Scan(wanted - keys);
                }
                Some(self.read(store, scope))
            }
            Step::Libraries => {
                self.step = Step::Send;
                self.ledger.take_libraries(source)?.inspect(|_| self.pending = Pending::Libraries)
            }
            Step::Send => {
                self.step = Step::Confirm;
                self.ledger.take_changes(source, now.instant, is_urgent)?.map(|(changes, slots)| {
                    self.pending = Pending::Send(Box::new(slots));
                    Job::Send(Box::new(changes))
                })
            }
            Step::Confirm => {
                let next = self.ledger.next_confirmation(source);
                if next.is_none() {
                    self.step = Step::Rest(now.instant);
                }
                next.map(|(store, scope)| self.read(store, scope))
            }
            Step::Rest(since) => {
                let pause = if is_urgent { ENDING_PAUSE } else { ROUND_PAUSE };
                let may_rest = self.is_in_sync && self.ledger.is_verified();
                if may_rest && now.instant.since(since) < pause {
                    return Ok(Some(Job::Wait));
                }
                // A probe asks every store, so one for each scan would take quadratic time.
                let is_recent = now.instant.since(self.probed_at) < ROUND_PAUSE;
                let skips_probe = is_recent && !self.ledger.is_verified();
                self.step = if skips_probe { Step::Ask } else { Step::Probe };
                None
            }
        })
    }

    fn read(&mut self, store: String, scope: Scope) -> Job {
        self.pending = Pending::Read(scope.clone());
        Job::Read(store, scope)
    }

    /// Decides after a probe whether the import is complete.
    fn judge(&mut self, now: Now) -> Result<Option<Summary>, Error> {
        self.ledger.check_databases(self.source.keyspace())?;
        let Source::Server(follower) = &self.source else {
            return Ok(self.ledger.is_settled().then(|| self.summary(None)));
        };
        let offset = follower.position().1;
        let is_verified = self.ledger.is_verified();
        let was_in_sync = mem::replace(&mut self.is_in_sync, is_verified);
        if is_verified && !was_in_sync && !self.ending.is_requested() {
            self.notes.push_back(Note::InSync);
        }
        match &self.ending {
            Ending::Abandoned(reason) if is_verified => Err(Error::SourceLost(reason.clone())),
            Ending::Held(..) if self.ledger.is_settled() => {
                let summary = self.summary(Some(offset));
                // A write among the waiting bytes makes the request lapse.
                self.release(now)?;
                Ok(self.ending.is_requested().then_some(summary))
            }
            // Scans take too long to hold the replica.
            Ending::Held(..) if !is_verified => self.release(now).map(|()| None),
            _ => Ok(None),
        }
    }

    fn summary(&self, offset: Option<u64>) -> Summary {
        let source = self.source.keyspace();
        let alive = |slot| source.keys_at(slot, self.target_unix_ms).count();
        let keys = (0..SLOTS as u16).map(alive).sum();
        let libraries = source.libraries().iter().len();
        let Ledger { deleted, replaced, .. } = self.ledger;
        Summary { keys, expired: source.len() - keys, libraries, deleted, replaced, offset }
    }

    /// Ends the running job.
    ///
    /// # Errors
    /// If the target cannot become equal to the source.
    ///
    /// # Panics
    /// If a snapshot answers another job than [`Job::Read`].
    pub fn end_job(&mut self, now: Now, outcome: Outcome) -> Result<(), Error> {
        match (outcome, mem::take(&mut self.pending)) {
            (Outcome::Stores(stores), _) => {
                self.probed_at = now.instant;
                let changed = self.ledger.record_stores(stores)?;
                self.notes.extend(changed.into_iter().map(Note::StoreChanged));
            }
            (Outcome::Source(status), _) => self.record_status(now.instant, status)?,
            (Outcome::Snapshot(snapshot), Pending::Read(scope)) => {
                self.target_unix_ms = snapshot.unix_ms;
                if self.has_all_keys() {
                    self.ledger.compare(self.source.keyspace(), scope, &snapshot);
                }
            }
            (Outcome::Snapshot(_), _) => panic!("no snapshot was requested"),
            (Outcome::Written, _) => {}
            (Outcome::Failed, pending) => {
                match pending {
                    // Only a scan finds the temporary key of a half-written value.
                    Pending::Send(slots) => self.ledger.invalidate(&slots),
                    Pending::Libraries => self.ledger.forgive_library_attempt(),
                    Pending::Nothing | Pending::Read(_) => {}
                }
                self.step = Step::Probe;
                self.release(now)?;
            }
        }
        Ok(())
    }

    fn record_status(
        &mut self,
        now: Instant,
        status: Result<SourceStatus, String>,
    ) -> Result<(), Error> {
        let Source::Server(follower) = &self.source else { return Ok(()) };
        let (stream, offset) = follower.position();
        let status = status.and_then(|status| {
            let is_followed = follower.is_online() && status.stream == stream;
            is_followed
                .then_some(status)
                .ok_or_else(|| "its replication stream has ended".to_owned())
        });
        match status {
            Ok(status) => {
                let sizes = follower.keyspace().database_sizes();
                let keys = sizes.map(|(database, keys, _)| (database.index(), keys));
                if self.ending.record_status(now, &status, offset, self.ledger.is_verified())
                    && status.keys != keys.collect()
                {
                    return Err(Error::Diverged);
                }
                if matches!(self.ending, Ending::Quiet(_)) {
                    self.deadlines.get_or_insert_with(|| follower.keyspace().deadlines());
                }
            }
            Err(reason) if self.ending.needs_status() => self.ending = Ending::Abandoned(reason),
            Err(_) => {}
        }
        Ok(())
    }
}
