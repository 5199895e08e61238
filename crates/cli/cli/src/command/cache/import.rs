//! `trine cache import`. The crate `mirror` decides what is sent and compared, and when the import
//! is complete. This module gives it files, sockets and clocks.

mod failures;
mod files;
mod jobs;
mod leases;
mod memory;
mod meter;
mod source;
mod target;

use crate::{
    client::Client,
    clock::now_ms,
    command::{backup::owners, cluster::recover::random},
    options::GlobalOptions,
    output,
    platform::{Stop, StopSignals},
    problem::{Exit, Failure},
};
use base::{Now, Rng};
use failures::{INCOMPLETE, NOT_IMPORTED};
use memory::MemoryLimit;
use mirror::{Mirror, Summary};
use serde::Serialize;
use source::{Source, SourceOptions};
use std::{
    cell::{Cell, RefCell},
    path::PathBuf,
};
use target::Offer;

/// The keys to import, and their destination.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// A dump.rdb, an appendonlydir, an appendonly.aof, or a running server: redis://HOST:PORT, or
    /// rediss://HOST:PORT for TLS
    source: PathBuf,
    /// Keep copying the server's changes. Stop its writers, and press Ctrl-C to finish
    #[arg(long)]
    follow: bool,
    /// Make a cache that is not empty equal to the source, which deletes its other keys and
    /// function libraries
    #[arg(long)]
    overwrite: bool,
    /// Begin even if the keys are not expected to fit into the cache, or into this machine's memory
    #[arg(long)]
    skip_size_check: bool,
    #[command(flatten)]
    options: SourceOptions,
}

#[derive(Serialize)]
struct Report<'a> {
    into: &'a str,
    keys: usize,
    expired: usize,
    libraries: usize,
    deleted: usize,
    replaced: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    offset: Option<u64>,
}

/// What the tasks of an import share. They run on one thread.
struct Import<'a> {
    args: &'a Args,
    /// A new login replaces it.
    client: RefCell<Client>,
    cache: &'a str,
    /// `None` for files.
    source: Option<Source>,
    /// Milliseconds by which the source's clock is ahead of this machine's.
    source_lead_ms: i64,
    /// Random number that names the batches.
    id: u64,
    mirror: RefCell<Mirror>,
    started: tokio::time::Instant,
    holds_leases: Cell<bool>,
    has_written: Cell<bool>,
    was_in_sync: Cell<bool>,
}

fn rng() -> Result<Rng, Failure> {
    random().map(Rng::from_seed)
}

pub(super) async fn run(
    global: &GlobalOptions,
    client: &Client,
    args: &Args,
) -> Result<(), Failure> {
    let source = Source::of(&args.source, &args.options, global.timeout)?;
    if source.is_none() && args.follow {
        let next = "leave it out, or name the server: redis://HOST:PORT";
        return Err(Failure::usage(NOT_IMPORTED, "--follow needs a running server", next));
    }
    let running = owners::running(client, NOT_IMPORTED).await?;
    let (named, place) = (client.cache(), ("cluster", "--cache"));
    let cache = &owners::choose(&running, named, None, place, NOT_IMPORTED)?;
    let id = u64::from_le_bytes(random()?);
    let memory = MemoryLimit::new(args.skip_size_check);
    let (offer, source_lead_ms) = match &source {
        None => (Offer::default(), 0),
        Some(source) => source.admit(memory).await?,
    };
    // Loading takes long, and makes a server fork. So what can be refused now is refused first.
    let admitted = target::admit(client, cache, id, args, &offer).await;
    admitted.map_err(|failure| failure.with_what(NOT_IMPORTED))?;
    let mirror = match &source {
        None => Mirror::of_files(files::load(&args.source, memory)?),
        Some(source) => Mirror::of_server(source.follower(rng()?)),
    };
    let import = Import {
        args,
        client: RefCell::new(client.clone()),
        cache,
        source,
        source_lead_ms,
        id,
        mirror: RefCell::new(mirror),
        started: tokio::time::Instant::now(),
        holds_leases: Cell::new(false),
        has_written: Cell::new(false),
        was_in_sync: Cell::new(false),
    };
    let result = tokio::select! {
        biased;
        failure = import.await_signals() => Err(failure),
        failure = Box::pin(import.replicate(memory)) => Err(failure),
        never = Box::pin(import.renew_leases()) => match never {},
        result = Box::pin(import.run_jobs(global)) => result,
    };
    Box::pin(import.end_leases()).await;
    let summary = result.map_err(|it| failures::with_outcome(it, import.has_written.get()))?;
    report(cache, args, summary);
    Ok(())
}

fn count_keys(count: u64) -> String {
    format!("{count} {}", if count == 1 { "key" } else { "keys" })
}

fn report(cache: &str, args: &Args, summary: Summary) {
    let Summary { keys, expired, libraries, deleted, replaced, offset } = summary;
    // Files may be older than their server, so the result claims nothing about that.
    let source = offset.map_or_else(
        || args.source.display().to_string(),
        |offset| format!("the source at its offset {offset}"),
    );
    let mut text = format!(
        "the cache '{cache}' is equal to {source}: {} and {libraries} function {} were compared",
        count_keys(keys as u64),
        if libraries == 1 { "library" } else { "libraries" }
    );
    if expired > 0 {
        text += &format!(", without {} that had expired", count_keys(expired as u64));
    }
    if args.overwrite {
        let deleted = count_keys(deleted as u64);
        text += &format!("; --overwrite deleted {deleted} of the cache, and replaced {replaced}");
    }
    let report = Report { into: cache, keys, expired, libraries, deleted, replaced, offset };
    output::result(&report, &text);
}

impl Import<'_> {
    /// The Unix time is that of the source.
    fn now(&self) -> Now {
        let unix_ms = now_ms().saturating_add_signed(self.source_lead_ms);
        Now { instant: Now::START.instant.after(self.started.elapsed()), unix_ms }
    }

    /// Prints a message with a timestamp, because the command can run for days.
    fn message(text: &str) {
        output::message(&format!("{} {text}", api_types::rfc3339(now_ms())));
    }

    /// Turns Ctrl-C into the request to finish. Any other signal ends the import without a proof,
    /// so that no supervisor takes its own `SIGTERM` for a success.
    async fn await_signals(&self) -> Failure {
        let mut signals = match StopSignals::listen() {
            Ok(signals) => signals,
            Err(error) => return crate::not_started(error),
        };
        while signals.recv().await == Stop::Interrupt
            && self.was_in_sync.get()
            && self.mirror.borrow_mut().request_end()
        {
            Self::message("finishing; a further Ctrl-C aborts");
        }
        let why = "it was interrupted before the last comparison";
        Failure::new(Exit::Failed, "interrupted", INCOMPLETE, why, failures::REPEAT)
    }
}
