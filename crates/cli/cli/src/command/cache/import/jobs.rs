//! Carries out the jobs of a [`mirror::Mirror`], and reports its progress.

use super::{
    Import, count_keys,
    failures::{self, INCOMPLETE, MAKE_ROOM, REPEAT},
    meter::{Meter, Phase},
    target::{self, Offer},
};
use crate::{
    client::Client,
    command::backup::{
        owners::{self, Retries},
        rewrite::Rewriter,
        target::Target,
    },
    options::GlobalOptions,
    problem::{Exit, Failure},
};
use mirror::{Changes, Job, Note, Outcome, Summary};
use std::{iter, time::Duration};
use tokio::time::sleep;

/// Pause after a [`Job::Wait`].
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Pause after a failure of the cache, with `--follow`.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
const VALID: &str = "a keyspace has written these commands";

/// The reason why the jobs of one client have ended.
enum Interruption {
    /// A request to the cache has failed. It may succeed later.
    Target(Failure),
    Final(Failure),
}

impl From<mirror::Error> for Interruption {
    fn from(error: mirror::Error) -> Self {
        Self::Final(failures::of_mirror(error))
    }
}

/// The state that outlives a failure of the cache.
#[derive(Default)]
struct Progress {
    is_admitted: bool,
    /// Whether a full sync has come from a server that may be the cache itself.
    is_source_unknown: bool,
    /// The failures since the last successful write.
    retries: Retries,
    /// The last failure that was printed, until the cache answers again.
    problem: Option<String>,
    meter: Option<Meter>,
}

impl Progress {
    fn show(&mut self, phase: Phase, done: usize, total: usize) {
        self.meter.take_if(|meter| meter.phase != phase);
        self.meter.get_or_insert_with(|| Meter::new(phase)).set(done, total);
    }
}

impl Import<'_> {
    /// Runs jobs until the import is complete. With `--follow`, it waits for the cache without a
    /// limit, because a new start would cost a full sync.
    pub(super) async fn run_jobs(&self, global: &GlobalOptions) -> Result<Summary, Failure> {
        let mut progress = Progress::default();
        if self.source.is_some() {
            Self::message("loading the keys of the source");
        } else {
            Self::message(&describe(Note::Loaded(self.mirror.borrow().keyspace().len())));
        }
        loop {
            let client = self.client.borrow().clone();
            let failure = match self.run_with(&client, &mut progress).await {
                Ok(summary) => return Ok(summary),
                Err(Interruption::Final(failure)) => return Err(failure),
                Err(Interruption::Target(failure)) => failure,
            };
            let ended = self.mirror.borrow_mut().end_job(self.now(), Outcome::Failed);
            ended.map_err(failures::of_mirror)?;
            let is_logged_out = failure.code() == "unauthenticated";
            let may_pass = owners::is_transient(&failure) || failure.code() == "incomplete";
            if !self.args.follow || !(may_pass || is_logged_out) {
                progress.retries.wait(failure).await.map_err(|it| self.advise(it))?;
                continue;
            }
            let advice =
                if is_logged_out { format!(": {}", failure.advice()) } else { String::new() };
            let problem = format!("note: waiting for the cache: {}{advice}", failure.why());
            if progress.problem.replace(problem.clone()).as_ref() != Some(&problem) {
                Self::message(&problem);
            }
            sleep(RETRY_INTERVAL).await;
            if is_logged_out {
                // Reads the token again, because a login expires before a long import ends.
                *self.client.borrow_mut() = Client::new(global)?;
            }
        }
    }

    /// Replaces the advice that is meant for a restore.
    fn advise(&self, failure: Failure) -> Failure {
        match failure.code() {
            _ if !self.has_written.get() => failure,
            "cache-full" => failure.with_next(MAKE_ROOM),
            "conflict" | "incomplete" => failure.with_next(REPEAT),
            _ => failure,
        }
    }

    async fn run_with(
        &self,
        client: &Client,
        progress: &mut Progress,
    ) -> Result<Summary, Interruption> {
        let mut opened = None;
        loop {
            let job = self.mirror.borrow_mut().next_job(self.now());
            self.report_progress(progress).map_err(Interruption::Final)?;
            let outcome = match job? {
                Job::Done(summary) => return Ok(summary),
                Job::Wait => {
                    sleep(POLL_INTERVAL).await;
                    continue;
                }
                Job::Probe => self.probe(client, progress).await.map(|(target, outcome)| {
                    opened = Some(target);
                    outcome
                }),
                job => {
                    self.perform(job, opened.as_mut().expect("a round begins with a probe")).await
                }
            };
            let outcome = outcome.map_err(Interruption::Target)?;
            if matches!(outcome, Outcome::Written) {
                progress.retries = Retries::default();
            }
            self.mirror.borrow_mut().end_job(self.now(), outcome)?;
        }
    }

    async fn probe<'a>(
        &'a self,
        client: &'a Client,
        progress: &mut Progress,
    ) -> Result<(Target<'a>, Outcome), Failure> {
        let (target, primaries) = if progress.is_admitted {
            Target::open(client, self.cache, self.id, 0).await?
        } else {
            let offer = Offer::of_keyspace(self.mirror.borrow().keyspace());
            target::admit(client, self.cache, self.id, self.args, &offer).await?
        };
        if let Some(source) = self.source.as_ref().filter(|_| progress.is_source_unknown) {
            target::check_distinct(&primaries, source.run_id().await?.as_deref())?;
            progress.is_source_unknown = false;
        }
        if progress.problem.take().is_some() {
            Self::message("the cache answers again");
        }
        let source_ms = self.now().unix_ms as i64;
        primaries.iter().try_for_each(|primary| target::check_clock(primary, source_ms))?;
        let stores = primaries.iter().map(target::describe).collect::<Result<_, _>>()?;
        // The checks come before the leases, so that a refused import disturbs no client. They are
        // then repeated, because a client or another import may have written in between.
        if !self.holds_leases.get() {
            self.take_leases().await;
            return Box::pin(self.probe(client, progress)).await;
        }
        progress.is_admitted = true;
        Ok((target, Outcome::Stores(stores)))
    }

    async fn perform(&self, job: Job, target: &mut Target<'_>) -> Result<Outcome, Failure> {
        match job {
            Job::Probe | Job::Wait | Job::Done(_) => unreachable!("the caller handles these"),
            Job::AskSource => {
                let source = self.source.as_ref().expect("only a server is asked");
                Ok(Outcome::Source(source.status().await))
            }
            Job::Read(store, scope) => {
                Ok(Outcome::Snapshot(target::read(target, &store, &scope).await?))
            }
            Job::ReplaceLibraries(names, libraries) => {
                self.has_written.set(true);
                // All deletions come first, because they can free the name of a function.
                for name in &names {
                    target.delete_library(name).await?;
                }
                for library in &libraries {
                    target.add_library(library).await?;
                }
                Ok(Outcome::Written)
            }
            Job::Send(changes) => {
                self.has_written.set(true);
                let Changes { deletions, values } = *changes;
                self.send(target, iter::once(deletions)).await?;
                self.send(target, values).await?;
                target.flush().await.map(|()| Outcome::Written)
            }
        }
    }

    async fn send(
        &self,
        target: &mut Target<'_>,
        commands: impl Iterator<Item = Vec<u8>>,
    ) -> Result<(), Failure> {
        let mut rewriter = Rewriter::new(self.id);
        for part in commands {
            target.add(rewriter.push(&part).expect(VALID)).await?;
        }
        target.add(rewriter.finish().expect(VALID)).await
    }

    /// Prints the notes, and the progress. Without `--follow`, it also stands in for the operator.
    fn report_progress(&self, progress: &mut Progress) -> Result<(), Failure> {
        let mut mirror = self.mirror.borrow_mut();
        while let Some(note) = mirror.take_note() {
            match &note {
                Note::Loaded(_) => progress.is_source_unknown = true,
                Note::InSync if !self.args.follow => {
                    mirror.request_end();
                    continue;
                }
                Note::InSync => self.was_in_sync.set(true),
                Note::StillWritten(what) if !self.args.follow => {
                    let why = format!("the source still receives writes, such as to {what}");
                    let next = "stop its writers or add --follow, and repeat the command";
                    return Err(Failure::new(Exit::Conflict, "conflict", INCOMPLETE, why, next));
                }
                Note::Disconnected(why) if !self.args.follow => {
                    return Err(failures::of_mirror(mirror::Error::SourceLost(why.clone())));
                }
                _ => {}
            }
            Self::message(&describe(note));
        }
        let keys = mirror.keyspace().len();
        if !mirror.has_all_keys() {
            progress.show(Phase::Loading, keys, 0);
        } else if let Some(left) = mirror.unverified_keys() {
            progress.show(Phase::Copying, keys - left, keys);
        } else {
            progress.meter = None;
        }
        Ok(())
    }
}

fn describe(note: Note) -> String {
    match note {
        Note::Loaded(keys) => format!("loaded {}; copying and comparing", count_keys(keys as u64)),
        Note::Disconnected(why) => format!("note: waiting for the source: {why}"),
        Note::Reconnected => "the source answers again".to_owned(),
        Note::StoreChanged(store) => {
            format!(
                "note: store {store} has restarted, taken over or been flushed; comparing its keys again"
            )
        }
        Note::InSync => {
            "in sync: stop the writers of the source, and then press Ctrl-C to finish".to_owned()
        }
        Note::StillWritten(what) => {
            format!(
                "not finished: the source has changed {what}. Stop its writers, and press Ctrl-C again"
            )
        }
    }
}
