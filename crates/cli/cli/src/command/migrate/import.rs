//! `--import FILE`: turns a dump or an export of Nacos into the disk of a new cluster.
//!
//! The data is migrated to a temporary node, so it passes the same checks as any write. A backup of
//! that node is then restored, which is atomic.

use super::{
    copies, copy, plan,
    report::{Progress, Report},
    source::{DumpArgs, ReadSource, read_dump},
    target,
};
use crate::{
    client::{Call, Client},
    clock::now_ms,
    command::cluster::recover::random,
    output,
    problem::Failure,
};
use access::{ADMINISTRATOR, PUBLIC_NAMESPACE};
use api_types::{Credentials, ImportResult, NamespaceUpdate, Token};
use archive::Archive;
use base::{Engine, Now, Rng};
use bytes::Bytes;
use clap::Parser;
use edge::Unrecognized;
use http::Method;
use migrate::Gap;
use std::{fs, net::SocketAddr, path::Path, sync::Arc, time::Duration};
use storage::Location;

/// Additional time for each request, because a starting container may get little CPU.
const EXTRA_TIME: Duration = Duration::from_secs(110);
/// Maximum number of items that an error names.
const NAMED_MAX: usize = 10;

/// `--import-options` for a dump.
#[derive(Parser)]
#[command(no_binary_name = true, disable_help_flag = true)]
struct DumpOptions {
    #[command(flatten)]
    dump: DumpArgs,
}

/// `--import-options` for an export, which does not record its namespace.
#[derive(Parser)]
#[command(no_binary_name = true, disable_help_flag = true)]
struct ExportOptions {
    #[arg(long, default_value = PUBLIC_NAMESPACE)]
    namespace: String,
}

/// Reason why nothing was imported.
#[derive(Debug)]
pub struct ImportError {
    /// The cause.
    pub why: String,
    /// Advice for the operator.
    pub next: String,
}

impl ImportError {
    fn new(why: &str, next: &str) -> Self {
        Self { why: output::replace_control_characters(why), next: next.to_owned() }
    }
}

impl From<Failure> for ImportError {
    fn from(failure: Failure) -> Self {
        Self::new(failure.why(), failure.advice())
    }
}

/// The content of a file to import.
pub struct Import(Content);

enum Content {
    Dump(Box<ReadSource>),
    Export { archive: Bytes, namespace: String },
}

impl Import {
    /// Reads an export if the name ends with `.zip`, and a dump otherwise.
    ///
    /// # Errors
    /// If the options are invalid, the file cannot be read, or a dump is malformed.
    pub fn read(file: &Path, options: &str) -> Result<Self, ImportError> {
        if file.extension().is_some_and(|ending| ending == "zip") {
            let ExportOptions { namespace } = parse_options(options)?;
            let archive = fs::read(file).map_err(|error| {
                ImportError::new(&error.to_string(), "name a file that this user can read")
            })?;
            return Ok(Self(Content::Export { archive: archive.into(), namespace }));
        }
        let DumpOptions { dump } = parse_options(options)?;
        let inventory = read_dump(file, &dump).map_err(|failure| {
            let next = format!("{}. Options for the dump go in --import-options", failure.advice());
            failure.with_next(&next)
        })?;
        let name = file.display().to_string();
        let source = ReadSource { name, version: None, inventory, server: None };
        Ok(Self(Content::Dump(Box::new(source))))
    }

    /// Whether the import replaces the password of the first administrator.
    #[must_use]
    pub fn has_admin_password(&self) -> bool {
        let Content::Dump(source) = &self.0 else { return false };
        source.inventory.users.get(ADMINISTRATOR).is_some_and(|user| user.password_hash.is_some())
    }

    /// Leaves out the password of the first administrator.
    pub fn omit_admin_password(&mut self) {
        if let Content::Dump(source) = &mut self.0
            && let Some(user) = source.inventory.users.get_mut(ADMINISTRATOR)
        {
            user.password_hash = None;
            user.password_fingerprint = None;
        }
    }

    /// Describes the data that a migration leaves out, such as passwords that anybody can guess.
    #[must_use]
    pub fn omissions(&self) -> Vec<String> {
        let omissions = match &self.0 {
            Content::Dump(source) => source.inventory.gaps.iter().map(Gap::to_string).collect(),
            Content::Export { archive, .. } => other_files(archive).unwrap_or_default(),
        };
        omissions.iter().map(|it| output::replace_control_characters(it)).collect()
    }

    /// Copies the data to the empty node at `api`, as its first administrator, and returns the
    /// state of that node.
    ///
    /// # Errors
    /// If any item cannot be copied.
    pub async fn load(self, api: SocketAddr, password: &str) -> Result<ImportedState, ImportError> {
        let client = Arc::new(log_in(api, password).await?);
        let problems = match self.0 {
            Content::Dump(source) => Box::pin(copy_dump(&client, &source)).await?,
            Content::Export { archive, namespace } => {
                Box::pin(copy_export(&client, archive, &namespace)).await?
            }
        };
        if !problems.is_empty() {
            let named = problems[..problems.len().min(NAMED_MAX)].join("; ");
            let why = format!("{} items cannot be imported: {named}", problems.len());
            let next =
                "correct or remove them in the file, or change --import-options or the limits";
            return Err(ImportError::new(&why, next));
        }
        let mut download = client.download_parts(Call::get(&["v1", "backup"])).await?;
        let mut backup = Vec::new();
        while let Some(chunk) = download.next().await? {
            backup.extend_from_slice(&chunk);
        }
        Ok(ImportedState { backup })
    }
}

/// A complete import that is not on disk yet.
pub struct ImportedState {
    backup: Vec<u8>,
}

impl ImportedState {
    /// Creates the disk of a node that is the only member of a new cluster. Returns the number of
    /// its configs.
    ///
    /// # Errors
    /// If the location contains other files than those of an interrupted import, or cannot be
    /// written.
    pub fn write(self, disk: Location, engine: Engine) -> Result<usize, ImportError> {
        let now = Now { unix_ms: now_ms(), ..Now::START };
        let mut rng = Rng::from_seed(random()?);
        let restored = host::restore_backup(&self.backup[..], None, disk, engine, now, &mut rng);
        let next = "start again with an empty data directory that this user can write to";
        let (summary, _) = restored.map_err(|error| ImportError::new(&error.to_string(), next))?;
        Ok(summary.counts.configs)
    }
}

/// Describes the files of an export that are no configs. `None` if it is unreadable, which the
/// import itself reports.
fn other_files(archive: &Bytes) -> Option<Vec<String>> {
    let archive = Archive::inspect(archive.clone()).ok()?;
    let (_, left_out) = edge::archived_configs(&archive, &PUBLIC_NAMESPACE.into()).ok()?;
    let describe = |it| match it {
        Unrecognized::File(name) => Some(format!("{name}: it is not a config")),
        _ => None,
    };
    Some(left_out.into_iter().filter_map(describe).collect())
}

fn parse_options<T: Parser>(options: &str) -> Result<T, ImportError> {
    T::try_parse_from(options.split_whitespace()).map_err(|error| {
        let text = error.to_string();
        let problem = text.lines().next().unwrap_or_default().trim_start_matches("error: ");
        let next = "use --utc-offset, --database and --dump-version for a dump, or --namespace for an export";
        ImportError::new(&format!("--import-options: {problem}"), next)
    })
}

async fn log_in(api: SocketAddr, password: &str) -> Result<Client, Failure> {
    let client = Client::without_login(&[api], 0).with_more_time(EXTRA_TIME);
    let credentials = Credentials { username: ADMINISTRATOR.into(), password: password.to_owned() };
    let call = Call::new(Method::POST, &["v1", "login"]).json(&credentials).anonymous();
    let Token { token, .. } = client.call(call).await?;
    Ok(client.with_token(token))
}

/// Does what `trine migrate --overwrite` does. Describes the items that are missing afterwards.
async fn copy_dump(client: &Arc<Client>, source: &ReadSource) -> Result<Vec<String>, Failure> {
    let inventory = &source.inventory;
    let mut progress = Progress::default();
    let before = target::read(client, inventory, &mut progress).await?;
    let mut report = Report::new(source, plan(inventory, &before, true));
    let planned: Vec<_> = report.plan.iter().filter(|found| copies(found, true)).cloned().collect();
    let uncopied = copy::copy(client, source, &before, &planned, &mut progress).await?;
    let after = target::read(client, inventory, &mut progress).await?;
    report.finish(&planned, plan(inventory, &after, true), uncopied, &inventory.gaps);
    Ok(report.problems())
}

/// Does what `trine config import` does. Describes the items that are missing afterwards.
async fn copy_export(
    client: &Client,
    archive: Bytes,
    namespace: &str,
) -> Result<Vec<String>, Failure> {
    if namespace != PUBLIC_NAMESPACE {
        let create = Call::new(Method::PUT, &["v1", "namespaces", namespace]);
        client.download(create.json(&NamespaceUpdate::default())).await?;
    }
    let call = Call::new(Method::POST, &["v1", "config-archive"])
        .with("namespace", Some(namespace))
        .with("policy", Some("overwrite"))
        .body(archive);
    let result: ImportResult = client.call(call).await?;
    let unpublished = result.failed.iter().chain(&result.skipped);
    let problems: Vec<String> =
        unpublished.map(|one| format!("{}/{}: {}", one.group, one.data_id, one.reason)).collect();
    if problems.is_empty() && result.published == 0 {
        let why = "the export contains no configs";
        return Err(Failure::usage("nothing was imported", why, "export another namespace"));
    }
    Ok(problems)
}
