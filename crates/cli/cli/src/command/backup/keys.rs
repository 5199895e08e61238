//! `trine backup restore-keys`.

use super::{
    age::Identity,
    failure, is_standard_stream,
    needs::{DryRun, Needs},
    now, open_file, owners,
    rewrite::{Change, Rewriter},
    selection::{Matches, Selection},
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
    collections::BTreeSet,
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
    /// Restore only this cache of the backup; default: all
    #[arg(long, visible_alias = "cache", value_name = "CACHE")]
    from: Option<String>,
    /// Cache to write; default: that with the same name, or the only one if the backup and the
    /// cluster have one each
    #[arg(long, value_name = "CACHE")]
    into: Option<String>,
    #[command(flatten)]
    selection: Selection,
    #[command(flatten)]
    identity: Identity,
}

#[derive(Serialize)]
struct Report<'a> {
    from: &'a str,
    into: &'a str,
    keys: u64,
    /// Number of selected keys that were left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    expired: Option<usize>,
}

/// The restore of one cache.
struct Restore<'a> {
    from: String,
    into: String,
    needs: Needs,
    /// `None` if all keys are restored.
    matches: Option<Matches<'a>>,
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

    /// Like [`Self::next`], with only the selected keys.
    fn next_of(&mut self, matches: Option<&Matches<'_>>) -> Result<Option<Vec<Change>>, Failure> {
        let Some(mut changes) = self.next()? else { return Ok(None) };
        if let Some(matches) = matches {
            changes.retain(|change| matches.contains(change));
            self.rewriter.libraries.clear();
        }
        Ok(Some(changes))
    }

    /// Also fills `matches`.
    fn dry_run(mut self, mut matches: Option<&mut Matches<'_>>) -> Result<Needs, Failure> {
        let mut run = DryRun::new(now());
        while let Some(changes) = self.next_of(matches.as_deref())? {
            for change in &changes {
                if let Some(matches) = &mut matches {
                    matches.add(change);
                }
                run.apply(change).map_err(|error| self.invalid(&error))?;
            }
        }
        Ok(run.finish(&self.rewriter))
    }

    async fn send(
        mut self,
        mut target: Target<'_>,
        matches: Option<&Matches<'_>>,
    ) -> Result<(), Failure> {
        while let Some(changes) = self.next_of(matches)? {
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
                    Err(failure) if failure.exit == Exit::Conflict => {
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
        let next = if args.selection.is_partial() {
            "add --replace: the matching keys then replace those of the same name, and all others stay"
        } else {
            "add --replace: the keys of the backup then replace them, and the others stay"
        };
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

/// The caches of the backup that are restored. The same key means something else in each cache, so
/// a selection of keys is for one.
fn choose_sources(saved: &BTreeSet<String>, args: &Args) -> Result<Vec<String>, Failure> {
    let is_for_one = args.from.is_some() || args.into.is_some() || args.selection.is_partial();
    if saved.len() > 1 && !is_for_one {
        return Ok(saved.iter().cloned().collect());
    }
    let place = ("backup", "--from");
    owners::choose(saved, args.from.as_deref(), None, place, NOT_RESTORED).map(|it| vec![it])
}

/// The cache that receives the keys of `from`. While only some caches run, the only one may be
/// another team's, so it is no default for a backup with several.
fn choose_target(
    saved: &BTreeSet<String>,
    running: &BTreeSet<String>,
    from: &str,
    into: Option<&str>,
) -> Result<String, Failure> {
    let named = into.or((saved.len() > 1).then_some(from));
    let chosen = owners::choose(running, named, Some(from), ("cluster", "--into"), NOT_RESTORED);
    chosen.map_err(|failure| match into {
        Some(_) => failure,
        None => failure.with_next(&format!(
            "the backup has the cache {from}: start it, or choose with --from and --into"
        )),
    })
}

pub(super) async fn restore(client: &Client, args: &Args) -> Result<(), Failure> {
    let path = &args.file;
    let file = open_rewindable(path, &args.identity)?;
    let saved = Reader::new(path, &file, "checking")?.check()?;
    let names = saved.caches.keys().cloned().collect();
    let sources = choose_sources(&names, args)?;
    let running = owners::running(client, NOT_RESTORED).await?;
    let id = u64::from_le_bytes(random()?);
    // No cache is written until all have passed their checks.
    let mut restores = Vec::new();
    for from in sources {
        let into = choose_target(&names, &running, &from, args.into.as_deref())?;
        let selection = Some(&args.selection).filter(|it| it.is_partial());
        let mut matches = selection.map(|it| Matches::new(it, now().unix_ms));
        let changes = Reader::new(path, &file, "measuring keys")?.changes(&saved, &from, id);
        let needs = changes.dry_run(matches.as_mut())?;
        if let Some(matches) = &matches {
            output::message(&matches.describe(&from, NOT_RESTORED)?);
        }
        let (_, primaries) = Target::open(client, &into, id, needs.batch_bytes).await?;
        check_target(&into, &primaries, &needs, args)?;
        restores.push(Restore { from, into, needs, matches });
    }
    for (done, restore) in restores.iter().enumerate() {
        let changes = || {
            let reader = Reader::new(path, &file, "restoring keys")?;
            Ok(reader.changes(&saved, &restore.from, id))
        };
        let written = restore.write(client, id, changes).await;
        written.map_err(|failure| name_remaining(failure, &restores, done))?;
        restore.report(&saved);
    }
    Ok(())
}

/// Repeating the whole command would undo what clients have written to the finished caches since.
fn name_remaining(failure: Failure, restores: &[Restore<'_>], done: usize) -> Failure {
    if done == 0 {
        return failure;
    }
    let names: Vec<&str> = restores[done..].iter().map(|it| it.from.as_str()).collect();
    failure.with_detail(&format!(
        "only these caches remain, so name each with --from: {}",
        names.join(", ")
    ))
}

impl Restore<'_> {
    async fn write<'a>(
        &self,
        client: &Client,
        id: u64,
        changes: impl Fn() -> Result<Changes<'a>, Failure>,
    ) -> Result<(), Failure> {
        let mut pass = 1;
        loop {
            let (target, _) = Target::open(client, &self.into, id, self.needs.batch_bytes).await?;
            match changes()?.send(target, self.matches.as_ref()).await {
                Err(failure) if owners::is_transient(&failure) && pass < PASSES_MAX => {
                    output::message(&format!("note: the restore begins again: {}", failure.why()));
                }
                Err(failure) if matches!(failure.exit, Exit::Unavailable | Exit::TimedOut) => {
                    return Err(failure.with_next("keys are missing: see `trine cache info`, and repeat the command with --replace"));
                }
                result => return result,
            }
            pass += 1;
        }
    }

    fn report(&self, saved: &SavedKeys) {
        let Self { from, into, matches, .. } = self;
        let keys = matches.as_ref().map_or(saved.caches[from], |matches| matches.count);
        let expired = matches.as_ref().map(|matches| matches.expired.len());
        let caveat = match matches {
            Some(_) => "",
            None => {
                "; those that have expired since the backup, or were evicted for lack of memory, are gone again"
            }
        };
        let text = format!("{keys} keys written to the cache {into}{caveat}");
        output::result(&Report { from, into, keys, expired }, &text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_never_go_to_another_cache_unasked() {
        let names = |text: &str| text.split(' ').map(str::to_owned).collect();
        for (saved, running, into, expected) in [
            ("a", "b", None, Some("b")),
            ("a", "a b", None, Some("a")),
            ("a", "b c", None, None),
            ("a b", "a b", None, Some("a")),
            ("a b", "b", None, None),
            ("a b", "b", Some("b"), Some("b")),
            ("a", "a", Some("b"), None),
        ] {
            let chosen = choose_target(&names(saved), &names(running), "a", into).ok();
            assert_eq!(chosen.as_deref(), expected, "{saved} to {running} with {into:?}");
        }
    }
}
