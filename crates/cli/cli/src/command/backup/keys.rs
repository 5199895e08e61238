//! `trine backup restore-keys`.

use super::{
    age::Identity,
    failure, is_standard_stream,
    needs::{DryRun, Needs},
    now, open_file, owners,
    rewrite::{Change, Rewriter},
    size,
    target::{Primary, Target},
};
use crate::{
    client::Client,
    command::cluster::recover::random,
    output,
    problem::{Exit, Failure},
    progress::Bar,
};
use host::RestoreError;
use keyspace::LogError;
use serde::Serialize;
use std::{
    env,
    fs::{self, File},
    io::{self, Read, Seek},
    path::{Path, PathBuf},
};
use storage::{BackupDecoder, BackupPart, KeyPart, SavedKeys};

const NOT_RESTORED: &str = "no key was restored";
const CHUNK_BYTES: u64 = 256 << 10;
/// Maximum number of times that the keys are sent. A failover makes the restore begin again.
const PASSES_MAX: u32 = 3;

/// Keys to restore, and their destination.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Backup to restore; `-` for standard input. That and a decrypted backup are buffered in
    /// TMPDIR
    file: PathBuf,
    /// Restore into a cache that has keys: those of the backup replace them, and the others stay
    #[arg(long)]
    replace: bool,
    /// Begin even if the keys are not expected to fit into the memory or on the disk
    #[arg(long)]
    skip_size_check: bool,
    /// Cache to read, if the backup has several
    #[arg(long, value_name = "CACHE")]
    from: Option<String>,
    /// Cache to write; by default the only one of the cluster, or else that with the same name
    #[arg(long, value_name = "CACHE")]
    into: Option<String>,
    #[command(flatten)]
    identity: Identity,
}

#[derive(Serialize)]
struct Report<'a> {
    from: &'a str,
    into: &'a str,
    keys: u64,
}

/// Reads the records about keys.
struct Reader<'a> {
    path: &'a Path,
    file: &'a File,
    decoder: BackupDecoder,
    bar: Bar,
}

impl<'a> Reader<'a> {
    fn new(path: &'a Path, mut file: &'a File, label: &str) -> Result<Self, Failure> {
        file.rewind().map_err(|error| {
            Failure::usage(
                NOT_RESTORED,
                format!("{}: {error}", path.display()),
                "name a regular file",
            )
        })?;
        Ok(Self {
            path,
            file,
            decoder: BackupDecoder::default(),
            bar: Bar::of_bytes(label, size(file)),
        })
    }

    fn next(&mut self) -> Result<Option<KeyPart>, Failure> {
        self.read().map_err(|why| failure("the backup cannot be restored", self.path, &why))
    }

    fn read(&mut self) -> Result<Option<KeyPart>, RestoreError> {
        loop {
            while let Some(part) = self.decoder.next_part()? {
                if let BackupPart::Keys(part) = part {
                    return Ok(Some(part));
                }
            }
            let mut chunk = Vec::new();
            if self.file.take(CHUNK_BYTES).read_to_end(&mut chunk)? == 0 {
                return Ok(self.decoder.finish().map(|()| None)?);
            }
            self.bar.advance(chunk.len());
            self.decoder.push(&chunk);
        }
    }

    /// Checks the whole file.
    fn check(mut self) -> Result<SavedKeys, Failure> {
        while self.next()?.is_some() {}
        self.decoder.saved_keys().cloned().ok_or_else(|| {
            Failure::usage(NOT_RESTORED, "the backup has no keys of a cache", "use another backup")
        })
    }

    fn changes(self, saved: &'a SavedKeys, cache: &'a str, id: u64) -> Changes<'a> {
        Changes {
            reader: self,
            saved,
            cache,
            rewriter: Rewriter::new(id),
            section: 0,
            is_wanted: false,
        }
    }
}

/// Reads the keys and function libraries of one cache.
struct Changes<'a> {
    reader: Reader<'a>,
    saved: &'a SavedKeys,
    cache: &'a str,
    rewriter: Rewriter,
    section: u64,
    /// Whether the current section is a complete one of this cache.
    is_wanted: bool,
}

impl Changes<'_> {
    fn next(&mut self) -> Result<Option<Vec<Change>>, Failure> {
        while let Some(part) = self.reader.next()? {
            let changes = match part {
                KeyPart::Begin { cache, .. } => {
                    self.section += 1;
                    self.is_wanted =
                        cache == self.cache && self.saved.sections.contains(&self.section);
                    continue;
                }
                KeyPart::Commands(commands) if self.is_wanted => self.rewriter.push(&commands),
                KeyPart::End if self.is_wanted => self.rewriter.finish(),
                KeyPart::Commands(_) | KeyPart::End | KeyPart::Last => continue,
            };
            return changes.map(Some).map_err(|error| self.invalid(&error));
        }
        Ok(None)
    }

    fn invalid(&self, error: &LogError) -> Failure {
        let why = RestoreError::State(error.to_string());
        failure("the backup cannot be restored", self.reader.path, &why)
    }

    fn dry_run(mut self) -> Result<Needs, Failure> {
        let mut run = DryRun::new(now());
        while let Some(changes) = self.next()? {
            for change in &changes {
                run.apply(change).map_err(|error| self.invalid(&error))?;
            }
        }
        Ok(run.finish(&self.rewriter))
    }

    async fn send(mut self, mut target: Target<'_>) -> Result<(), Failure> {
        while let Some(changes) = self.next()? {
            target.add(changes).await?;
        }
        // A library that is rejected must cost neither keys nor other libraries.
        target.flush().await?;
        let rejections = self.send_libraries(&mut target).await?;
        target.check_written().await?;
        if rejections.is_empty() {
            return Ok(());
        }
        let what = "the keys were restored, but not all function libraries";
        let next = "free a taken name with FUNCTION DELETE on every primary, or make room, \
                    and repeat the command with --replace";
        Err(Failure::new(Exit::Conflict, "conflict", what, rejections.join("; "), next))
    }

    /// Returns the reasons for the libraries that stay rejected. Replacing one library can free a
    /// function name for another, so they are sent again for as long as that helps.
    async fn send_libraries(&self, target: &mut Target<'_>) -> Result<Vec<String>, Failure> {
        let mut pending = Vec::from_iter(self.rewriter.libraries.values());
        loop {
            let attempts = pending.len();
            let mut rejections = Vec::new();
            for library in std::mem::take(&mut pending) {
                match target.add_library(library).await {
                    Err(failure) if failure.code() == "conflict" => {
                        rejections.push(failure.why().to_owned());
                        pending.push(library);
                    }
                    result => result?,
                }
            }
            if pending.len() == attempts {
                return Ok(rejections);
            }
        }
    }
}

/// Checks that the cache can take all keys.
fn check_target(
    cache: &str,
    primaries: &[Primary],
    needs: &Needs,
    args: &Args,
) -> Result<(), Failure> {
    let keys: u64 = primaries.iter().map(|primary| primary.state.keys).sum();
    if keys > 0 && !args.replace {
        let why = format!("the cache {cache} has {keys} keys");
        let next = "add --replace: the keys of the backup then replace them, and the others stay";
        return Err(Failure::new(Exit::Conflict, "not-empty", NOT_RESTORED, why, next));
    }
    for Primary { store, slots, state } in primaries {
        let capacity = &state.capacity;
        if capacity.sharded && needs.has_other_databases {
            let why = format!("the backup has keys outside of database 0, but {cache} is sharded");
            let next = "restore in `single` mode, move the keys to database 0, and back up again";
            return Err(Failure::new(Exit::Conflict, "conflict", NOT_RESTORED, why, next));
        }
        if !args.skip_size_check
            && let Some(shortage) = needs.shortage(slots, capacity)
        {
            let why = format!("store {store} has no room: {shortage}");
            let next = "raise cache.max_memory, which the stores of a node share equally, \
                        or free disk space; --skip-size-check tries anyway";
            return Err(Failure::new(Exit::Conflict, "conflict", NOT_RESTORED, why, next));
        }
    }
    Ok(())
}

/// The backup is read several times, because it is checked completely first.
fn open_rewindable(path: &Path, identity: &Identity) -> Result<File, Failure> {
    if let Some(plain) = identity.decrypt(path)? {
        return buffer(plain);
    }
    if is_standard_stream(path) {
        return buffer(io::stdin());
    }
    let file = open_file(path)?;
    if size(&file).is_some() { Ok(file) } else { buffer(file) }
}

/// Copies a stream to a file without a name, so that even a killed command leaves no decrypted
/// backup behind.
fn buffer(mut stream: impl Read) -> Result<File, Failure> {
    let directory = env::temp_dir();
    let path = directory.join(format!("trine-{:016x}", u64::from_le_bytes(random()?)));
    let created = files::private_options().read(true).write(true).create_new(true).open(&path);
    let copied = created.and_then(|mut file| {
        fs::remove_file(&path)?;
        io::copy(&mut stream, &mut file)?;
        Ok(file)
    });
    copied.map_err(|error| {
        if error.kind() == io::ErrorKind::InvalidData {
            return Failure::new(
                Exit::Failed,
                "damaged",
                NOT_RESTORED,
                error.to_string(),
                "use another backup",
            );
        }
        let why = format!("the backup cannot be copied to {}: {error}", directory.display());
        Failure::usage(NOT_RESTORED, why, "name a regular file, or another directory in TMPDIR")
    })
}

pub(super) async fn restore(client: &Client, args: &Args) -> Result<(), Failure> {
    let path = &args.file;
    let file = open_rewindable(path, &args.identity)?;
    let saved = Reader::new(path, &file, "checking")?.check()?;
    let from = owners::choose(
        &saved.caches.keys().cloned().collect(),
        args.from.as_deref(),
        None,
        ("backup", "--from"),
        NOT_RESTORED,
    )?;
    let id = u64::from_le_bytes(random()?);
    let changes = |label| Reader::new(path, &file, label).map(|it| it.changes(&saved, &from, id));
    let needs = changes("measuring keys")?.dry_run()?;
    let into =
        owners::choose_target(client, args.into.as_deref(), Some(&from), NOT_RESTORED).await?;
    for pass in 1..=PASSES_MAX {
        let (target, primaries) = Target::open(client, &into, id, needs.batch_bytes).await?;
        if pass == 1 {
            check_target(&into, &primaries, &needs, args)?;
        }
        match changes("restoring keys")?.send(target).await {
            Ok(()) => break,
            Err(failure) if owners::is_transient(&failure) && pass < PASSES_MAX => {
                output::message(&format!("note: the restore begins again: {}", failure.why()));
            }
            Err(failure) if matches!(failure.exit, Exit::Unavailable | Exit::TimedOut) => {
                return Err(failure.with_next("keys are missing: see `trine cache info`, and repeat the command with --replace"));
            }
            Err(failure) => return Err(failure),
        }
    }
    let keys = saved.caches[&from];
    let text = format!(
        "{keys} keys written to the cache {into}; those that have expired since the backup, or were evicted for lack of memory, are gone again"
    );
    output::result(&Report { from: &from, into: &into, keys }, &text);
    Ok(())
}
