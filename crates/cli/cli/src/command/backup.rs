//! `trine backup create|record|unfollow|verify|restore|restore-keys|export-configs`.

mod age;
mod configs;
mod counts;
mod create;
mod follow;
mod keys;
pub(super) mod needs;
pub(super) mod owners;
mod retention;
pub(super) mod rewrite;
mod selection;
mod series;
mod sink;
pub(super) mod target;

pub(super) use counts::Counts;

use super::cluster::recover::{random, start_advice};
use crate::{
    client::{Call, Client},
    options::{self, ConsistencyOption, GlobalOptions},
    output::{self, Format, Rows},
    problem::{Exit, Failure},
    progress::Bar,
};
use age::{Identity, Recipients};
use api_types::WriteResult;
use base::{Engine, Now, Rng};
use clap::{
    Subcommand,
    builder::{PossibleValuesParser, TypedValueParser},
};
use create::Backup;
use host::{BackupSummary, RestoreError};
use http::Method;
use membership::Secret;
use serde::Serialize;
use sink::Sink;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{self, Read},
    num::NonZeroUsize,
    path::{Path, PathBuf},
    time::{Duration, SystemTime, UNIX_EPOCH},
};
use storage::{BACKUP_VERSION, BackupHeader, Location, STATE_BACKUP_VERSION, SavedKeys};

const OMITTED: [&str; 2] = ["keys of the cache", "ephemeral instances"];

/// Commands for backups.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Save the state of the cluster and the keys of the cache in a file
    Create(CreateArgs),
    /// Tell the cluster that a backup has been stored, which resets the alert on its age
    Record,
    /// Tell the cluster that `create --follow` has been retired, which ends the alert on unsaved
    /// changes
    Unfollow,
    /// Check a backup completely, and show what it contains
    Verify {
        /// Backup to check; `-` for standard input
        file: PathBuf,
        #[command(flatten)]
        identity: Identity,
    },
    /// Create the data directory of a new cluster from a backup
    Restore(RestoreArgs),
    /// Write all or some keys of a backup to running caches, with any number of shards
    RestoreKeys(keys::Args),
    /// Write configs of a backup to an archive for `config import`; needs no server
    ExportConfigs(configs::Args),
}

/// Backup to write.
#[derive(clap::Args, Debug)]
pub(crate) struct CreateArgs {
    /// File to write; an existing file is replaced only once the backup is complete; `-` for
    /// standard output
    file: PathBuf,
    /// Treat FILE as a directory: add a backup named after the time, keep the newest N, and record
    /// the success
    #[arg(long, value_name = "N")]
    keep: Option<NonZeroUsize>,
    /// Treat FILE as a directory, and keep running: save the state without cache keys whenever it
    /// has changed, and thin older files by hour and day
    #[arg(long, conflicts_with_all = ["keep", "consistency"])]
    follow: bool,
    /// With --follow: minimum time between two backups
    #[arg(long, requires = "follow", conflicts_with_all = ["keep", "consistency"])]
    #[arg(default_value = "1m", value_parser = options::duration, value_name = "DURATION")]
    interval: Duration,
    #[command(flatten)]
    recipients: Recipients,
    /// Leave out the keys of the cache
    #[arg(long)]
    no_keys: bool,
    /// Save only the keys of this cache, for example while another is down; can be repeated
    #[arg(long = "cache", value_name = "NAME", conflicts_with_all = ["no_keys", "follow"])]
    caches: Vec<String>,
    #[command(flatten)]
    consistency: ConsistencyOption,
}

/// Backup to restore, and its destination.
#[derive(clap::Args, Debug)]
pub(crate) struct RestoreArgs {
    /// Backup to restore; `-` for standard input
    file: PathBuf,
    #[command(flatten)]
    identity: Identity,
    /// New data directory; it must be empty or missing
    #[arg(long, env = "TRINE_DATA", default_value = "trine-data", value_name = "DIR")]
    data: PathBuf,
    /// File with the cluster secret at the time of the backup; without it, all clients must log in
    /// again
    #[arg(long, value_name = "FILE")]
    cluster_secret_file: Option<PathBuf>,
    /// Consensus engine of the new cluster; it may differ from that of the old one
    #[arg(long, env = "TRINE_CONSENSUS", default_value_t, value_name = "ENGINE")]
    #[arg(value_parser = PossibleValuesParser::new(Engine::ALL.map(Engine::name)).try_map(|name| name.parse::<Engine>()))]
    consensus: Engine,
}

/// Origin and content of a backup.
#[derive(Debug, Serialize)]
struct Report {
    file: String,
    created_at: String,
    cluster: String,
    node: String,
    /// Last log index that the backup contains.
    index: u64,
    /// Version of Trine that wrote the backup.
    version: String,
    format: u32,
    bytes: u64,
    /// Number of keys, by the name of their cache.
    keys: BTreeMap<String, u64>,
    /// Data that the backup does not contain.
    omitted: &'static [&'static str],
    #[serde(flatten)]
    counts: Option<Counts>,
    /// The new cluster, after a restore.
    restored: Option<Restored>,
}

#[derive(Debug, Serialize)]
struct Restored {
    data: String,
    cluster: String,
    node: String,
    index: u64,
    consensus: Engine,
    /// Whether login tokens of the old cluster remain valid.
    keeps_logins: bool,
}

pub(crate) async fn run(global: &GlobalOptions, verb: Verb) -> Result<(), Failure> {
    let format = global.output;
    match verb {
        Verb::Create(args) => create(&Client::new(global)?, format, &args).await,
        Verb::Record => {
            let written = record(&Client::new(global)?).await?;
            super::service::print_write_result(format, &written, "recorded", "nothing to change");
            Ok(())
        }
        Verb::Unfollow => {
            let call = Call::new(Method::DELETE, follow::ROUTE);
            let written: WriteResult = Client::new(global)?.call(call).await?;
            super::service::print_write_result(format, &written, "recorded", "nothing to change");
            Ok(())
        }
        Verb::Verify { file, identity } => {
            let summary = host::verify_backup(open(&file, &identity, "checking")?)
                .map_err(|why| failure("the backup cannot be restored", &file, &why))?;
            let report = Report::new(&file, &summary);
            output::write(format, &report, || report.rows());
            Ok(())
        }
        Verb::Restore(args) => restore(format, &args),
        Verb::RestoreKeys(args) => keys::restore(&Client::new(global)?, &args).await,
        Verb::ExportConfigs(args) => configs::export(&args),
    }
}

async fn create(client: &Client, format: Format, args: &CreateArgs) -> Result<(), Failure> {
    args.recipients.check()?;
    if args.follow {
        return Box::pin(follow::run(client, &args.file, &args.recipients, args.interval)).await;
    }
    let Some(keep) = args.keep else { return save(client, format, args, &args.file).await };
    let directory = &args.file;
    if is_standard_stream(directory) || !directory.is_dir() {
        let why = format!("--keep needs a directory, and {} is not one", directory.display());
        return Err(Failure::usage("no backup was written", why, "name an existing directory"));
    }
    let name = retention::file_name(now().unix_ms) + args.recipients.suffix();
    save(client, format, args, &directory.join(&name)).await?;
    // Recording needs a quorum, so the backups of a node that is cut off never displace better
    // ones.
    record(client).await.map_err(|failure| {
        failure.with_what("the backup was written, but not recorded; older ones were kept")
    })?;
    retention::prune(directory, &name, keep).map_err(|error| {
        let what = "the backup was written, but older ones were not deleted";
        let next = "check the permissions of the directory";
        Failure::new(Exit::Failed, "file", what, error.to_string(), next)
            .at(directory.display().to_string())
    })
}

async fn record(client: &Client) -> Result<WriteResult, Failure> {
    client.call(Call::new(Method::POST, &["v1", "backup", "record"])).await
}

/// The caches whose keys are saved.
async fn choose_caches(client: &Client, args: &CreateArgs) -> Result<BTreeSet<String>, Failure> {
    if args.no_keys {
        return Ok(BTreeSet::new());
    }
    let all = owners::caches(&owners::list(client).await?);
    if args.caches.is_empty() {
        return Ok(all);
    }
    let (place, what) = (("cluster", "--cache"), "no backup was written");
    let mut chosen = BTreeSet::new();
    for name in &args.caches {
        chosen.insert(owners::choose(&all, Some(name.as_str()), None, place, what)?);
    }
    for name in all.difference(&chosen) {
        output::message(&format!("note: the keys of the cache {name} are left out"));
    }
    Ok(chosen)
}

async fn save(
    client: &Client,
    format: Format,
    args: &CreateArgs,
    file: &Path,
) -> Result<(), Failure> {
    let call = Call::get(&["v1", "backup"]).with("consistency", args.consistency.level());
    let caches = choose_caches(client, args).await?;
    let write_error = |error: io::Error| write_error(file, &error);
    let mut sink = Sink::create(file, &args.recipients).map_err(write_error)?;
    let (header, keys, bytes) = Backup::new(client, file, &mut sink).save(call, &caches).await?;
    sink.publish().map_err(write_error)?;
    if !is_standard_stream(file) {
        output::note_inherited_permissions(file);
    }
    let report = Report::of_header(file, &header, keys, bytes);
    if format == Format::Json && !is_standard_stream(file) {
        output::json(&report);
        return Ok(());
    }
    let place = if is_standard_stream(file) { "standard output" } else { &report.file };
    let keys =
        report.keys.iter().map(|(cache, keys)| format!(", {keys} keys of the cache {cache}"));
    output::message(&format!(
        "{bytes} bytes written to {place}: the state of the cluster at log index {}{}\n\
         note: not in the backup: {}",
        header.index,
        keys.collect::<String>(),
        report.omitted.join(", ")
    ));
    Ok(())
}

fn restore(format: Format, args: &RestoreArgs) -> Result<(), Failure> {
    let RestoreArgs { file, identity, data, cluster_secret_file, consensus } = args;
    super::shared::data_directory::check_support(data)?;
    let secret = cluster_secret_file.as_deref().map(read_secret).transpose()?;
    let source = open(file, identity, "restoring")?;
    let place = Location::Directory(data.clone());
    let mut rng = Rng::from_seed(random()?);
    let (summary, node) =
        host::restore_backup(source, secret.as_ref(), place, *consensus, now(), &mut rng).map_err(
            |why| {
                let place = if matches!(why, RestoreError::Disk(_)) { data } else { file };
                failure("the backup was not restored", place, &why)
            },
        )?;
    let start = start_advice(data);
    let restored = Restored {
        data: data.display().to_string(),
        cluster: node.cluster.to_string(),
        node: node.node.to_string(),
        index: node.index.0,
        consensus: *consensus,
        keeps_logins: node.keeps_logins,
    };
    let report = Report { restored: Some(restored), ..Report::new(file, &summary) };
    output::write(format, &report, || report.rows());
    output::message(&format!(
        "done: {} is the only member of the new cluster {}, with the consensus engine {consensus}. Next: {start}. Then add other nodes with empty data directories, by a join token or with the settings of a cluster",
        node.node, node.cluster
    ));
    if !node.keeps_logins {
        let why = match secret {
            Some(_) => "the backup comes from a node without a cluster secret",
            None => "--cluster-secret-file was not given",
        };
        output::message(&format!("note: all clients must log in again, because {why}"));
    }
    if summary.keys.is_some() {
        output::message(
            "note: when the cache runs, restore its keys with `trine backup restore-keys FILE`",
        );
    }
    Ok(())
}

fn read_secret(path: &Path) -> Result<Secret, Failure> {
    let bytes = files::read(path).map_err(|error| error.to_string());
    bytes.and_then(|bytes| Secret::from_file_content(&bytes)).map_err(|why| {
        let why = format!("{}: {why}", path.display());
        Failure::usage("the cluster secret cannot be read", why, "name another file")
    })
}

impl Report {
    fn new(file: &Path, summary: &BackupSummary) -> Self {
        let report = Self::of_header(file, &summary.header, summary.keys.clone(), summary.bytes);
        Self { counts: Some(summary.counts.into()), ..report }
    }

    fn of_header(file: &Path, header: &BackupHeader, keys: Option<SavedKeys>, bytes: u64) -> Self {
        Self {
            file: file.display().to_string(),
            created_at: api_types::rfc3339(header.created_ms),
            cluster: format!("{:016x}", header.cluster),
            node: base::NodeId(header.node).to_string(),
            index: header.index,
            version: header.program.clone(),
            format: if keys.is_some() { BACKUP_VERSION } else { STATE_BACKUP_VERSION },
            bytes,
            omitted: &OMITTED[usize::from(keys.is_some())..],
            keys: keys.unwrap_or_default().caches,
            counts: None,
            restored: None,
        }
    }

    fn rows(&self) -> Rows {
        let mut rows = Rows::new(&["FIELD", "VALUE"]);
        let mut row = |field: &str, value: String| rows.push([field.to_owned(), value]);
        row("created", self.created_at.clone());
        row("cluster", self.cluster.clone());
        row("node", self.node.clone());
        row("not included", self.omitted.join(", "));
        row("log index", self.index.to_string());
        row("written by", format!("Trine {}, format {}", self.version, self.format));
        row("size", format!("{} bytes", self.bytes));
        for (field, count) in self.counts.iter().flat_map(Counts::named) {
            row(field, count.to_string());
        }
        for (cache, keys) in &self.keys {
            row(&format!("keys of the cache {cache}"), keys.to_string());
        }
        rows
    }
}

fn is_standard_stream(file: &Path) -> bool {
    file == Path::new("-")
}

/// Opens a backup, and shows a progress bar with this label while it is read.
fn open(file: &Path, identity: &Identity, label: &str) -> Result<Box<dyn Read>, Failure> {
    if let Some(plain) = identity.decrypt(file)? {
        return Ok(Box::new(Bar::of_bytes(label, None).track(plain)));
    }
    if is_standard_stream(file) {
        return Ok(Box::new(Bar::of_bytes(label, None).track(io::stdin())));
    }
    let file = open_file(file)?;
    Ok(Box::new(Bar::of_bytes(label, size(&file)).track(file)))
}

/// Size of a regular file in bytes.
fn size(file: &File) -> Option<u64> {
    file.metadata().ok().filter(|metadata| metadata.is_file()).map(|metadata| metadata.len())
}

fn open_file(file: &Path) -> Result<File, Failure> {
    File::open(file).map_err(|error| {
        let next = match error.kind() {
            io::ErrorKind::PermissionDenied => {
                "run the command with sudo: restored files belong to the owner of the data directory"
            }
            _ => "name another file",
        };
        let why = format!("{}: {error}", file.display());
        Failure::usage("the backup cannot be read", why, next)
    })
}

fn write_error(file: &Path, error: &io::Error) -> Failure {
    let (exit, next) = match error.kind() {
        io::ErrorKind::StorageFull => (Exit::Unavailable, "free some space, then run it again"),
        _ if is_standard_stream(file) => {
            (Exit::Failed, "check the command or the file that receives standard output")
        }
        io::ErrorKind::InvalidInput => {
            (Exit::Usage, "name a new file, or write to standard output with `-`")
        }
        _ => (Exit::Usage, "name a file in a directory that you may write"),
    };
    Failure::new(exit, "write", "no backup was written", error.to_string(), next)
        .at(file.display().to_string())
}

#[expect(clippy::disallowed_methods, reason = "this command is not part of a simulation")]
pub(super) fn now() -> Now {
    let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Now { unix_ms: since_1970.as_millis() as u64, ..Now::START }
}

fn failure(what: &str, place: &Path, why: &RestoreError) -> Failure {
    let (exit, code, next) = match why {
        RestoreError::Disk(storage::Error::NotEmpty { .. }) => {
            (Exit::Conflict, "not-empty", "use --data DIR with an empty or a new directory")
        }
        RestoreError::Disk(storage::Error::InUse { .. }) => {
            (Exit::Conflict, "in-use", "stop the server or the restore that uses the directory")
        }
        RestoreError::Disk(storage::Error::Full { .. }) => {
            (Exit::Unavailable, "disk-full", "free some space, then run it again")
        }
        RestoreError::Disk(_) => (
            Exit::Failed,
            "disk",
            "check the disk, and whether you may write there, then run it again",
        ),
        RestoreError::WrongSecret => {
            let next = "use the secret from the time of the backup (spaces and a byte order mark count), or omit it to end all logins";
            return Failure::usage(what, why.to_string(), next);
        }
        RestoreError::Read(error) if error.kind() == io::ErrorKind::InvalidData => {
            (Exit::Failed, "damaged", "use another backup")
        }
        RestoreError::Read(_) => (Exit::Failed, "disk", "check the disk, then run it again"),
        RestoreError::Backup(storage::BackupError::Version { .. }) => (
            Exit::Failed,
            "newer-version",
            "use the version of Trine that wrote it, or a newer one",
        ),
        RestoreError::Backup(storage::BackupError::Encrypted) => {
            (Exit::Failed, "encryption", "pass --identity with the file of its private key")
        }
        RestoreError::Backup(storage::BackupError::NoBackup) => (
            Exit::Failed,
            "damaged",
            "if it is compressed, pipe it through `zstd -dc` and pass `-`; otherwise use another backup",
        ),
        RestoreError::Backup(_) | RestoreError::State(_) => {
            (Exit::Failed, "damaged", "use another backup")
        }
    };
    Failure::new(exit, code, what, why.to_string(), next).at(place.display().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closed_pipe_is_not_a_usage_error() {
        let failure = write_error(Path::new("-"), &io::ErrorKind::BrokenPipe.into());
        assert_eq!(failure.exit, Exit::Failed);
        assert!(failure.to_string().contains("receives standard output"), "{failure}");
    }
}
