//! `trine config export|import`.

mod progress;

use crate::{
    client::{Call, Client},
    command::{
        review::{ReviewOptions, WriteResult},
        shared::known_namespace,
    },
    options::NamespaceOption,
    output::{self, Format},
    problem::{Exit, Failure},
};
use api_types::{ChangeRequestSummary, ImportResult};
use archive::Archive;
use bytes::Bytes;
use clap::ValueEnum;
use edge::{ArchivedConfigs, TransferItem};
use files::NewFile;
use http::Method;
use std::{
    fs,
    io::{self, Write},
    path::{Path, PathBuf},
};

/// Selection of the configs to export, and the archive to write.
#[derive(clap::Args, Debug)]
pub(crate) struct ExportArgs {
    /// Archive to write; an existing file is replaced only once the export is complete; `-` for
    /// standard output
    file: PathBuf,
    #[command(flatten)]
    namespace: NamespaceOption,
    /// Export only this group
    #[arg(short, long)]
    group: Option<String>,
    /// Export only configs whose data id contains this text
    #[arg(long, value_name = "TEXT")]
    contains: Option<String>,
}

/// Archive to import, and its destination.
#[derive(clap::Args, Debug)]
pub(crate) struct ImportArgs {
    /// Archive that was exported by Trine or Nacos
    file: PathBuf,
    #[command(flatten)]
    namespace: NamespaceOption,
    /// Treatment of configs that exist with another content
    #[arg(long, value_enum, default_value = "abort")]
    policy: Policy,
    #[command(flatten)]
    review: ReviewOptions,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Policy {
    /// Name them, and import nothing
    Abort,
    /// Keep them, and import the others
    Skip,
    /// Replace them
    Overwrite,
}

pub(super) async fn export(client: &Client, args: ExportArgs) -> Result<(), Failure> {
    known_namespace::require(client, &args.namespace.namespace).await?;
    let call = Call::get(&["v1", "config-archive"])
        .with("namespace", Some(args.namespace.namespace))
        .with("group", args.group)
        .with("contains", args.contains);
    write_export(&args.file, &client.download(call).await?)
}

/// Writes an archive to a file or to standard output, and reports that.
pub(crate) fn write_export(path: &Path, archive: &Bytes) -> Result<(), Failure> {
    // It is read as an import would, so that no other reply can replace a good file.
    let (configs, _) = configs_in(archive).map_err(|why| {
        let next = "check that --server names a node of Trine, and try again";
        Failure::new(Exit::Failed, "strange-answer", "nothing was exported", why, next)
    })?;
    let (count, bytes, file) = (configs.len(), archive.len(), path.display().to_string());
    if path == Path::new("-") {
        let written = io::stdout().write_all(archive).and_then(|()| io::stdout().flush());
        written.map_err(|error| file_error(path, &error))?;
        output::message(&format!("{count} configs exported"));
    } else {
        if configs.is_empty() {
            check_nothing_is_lost(path, archive)?;
        }
        save(path, archive).map_err(|error| file_error(path, &error))?;
        let written = serde_json::json!({ "file": file, "bytes": bytes, "configs": count });
        output::result(&written, &format!("{count} configs exported to {file}"));
        output::note_inherited_permissions(path);
    }
    for TransferItem { key, .. } in configs.iter().filter(|it| is_encrypted(it)) {
        output::message(&format!(
            "note: {}/{} is encrypted, so an import into Nacos skips or corrupts it; publish its plain text there afterwards",
            key.group, key.data_id
        ));
    }
    Ok(())
}

fn is_encrypted(config: &TransferItem) -> bool {
    config.details.encrypted_data_key.is_some()
}

fn configs_in(archive: &Bytes) -> Result<ArchivedConfigs, String> {
    let archive = Archive::inspect(archive.clone()).map_err(|it| it.to_string())?;
    edge::archived_configs(&archive, &access::PUBLIC_NAMESPACE.into()).map_err(|it| it.to_string())
}

/// An export is also empty after a typo in a filter, or from a server that has lost its data. It
/// may replace only an empty file or another empty export, which has the same bytes.
fn check_nothing_is_lost(path: &Path, empty_export: &[u8]) -> Result<(), Failure> {
    let has_content = fs::metadata(path).is_ok_and(|it| it.is_file() && it.len() > 0);
    if !has_content || files::read(path).is_ok_and(|old| old == empty_export) {
        return Ok(());
    }
    Err(Failure::new(
        Exit::NotFound,
        "not-found",
        format!("{} was not replaced", path.display()),
        "the export contains no configs",
        "check --namespace, --group and --contains, or remove the file first",
    ))
}

fn save(path: &Path, archive: &[u8]) -> io::Result<()> {
    let mut file = NewFile::create(path)?;
    file.write_all(archive)?;
    file.publish()
}

pub(super) async fn import(
    client: &Client,
    format: Format,
    args: ImportArgs,
) -> Result<(), Failure> {
    known_namespace::require(client, &args.namespace.namespace).await?;
    let archive =
        Bytes::from(fs::read(&args.file).map_err(|error| file_error(&args.file, &error))?);
    let policy = match args.policy {
        Policy::Abort => "abort",
        Policy::Skip => "skip",
        Policy::Overwrite => "overwrite",
    };
    let call = Call::new(Method::POST, &["v1", "config-archive"])
        .with("namespace", Some(&args.namespace.namespace))
        .with("policy", Some(policy))
        .body(archive.clone());
    let import = Box::pin(args.review.submit::<ImportResult>(client, call));
    let sent = progress::show_during(client, &args.namespace.namespace, &archive, import).await;
    let result = match sent.map_err(|failure| explain(format, failure))? {
        WriteResult::Written(result) => result,
        WriteResult::Requested(request) => {
            print_not_requested(&archive, &request);
            return Ok(());
        }
    };
    if format == Format::Json {
        output::json(&result);
    } else {
        print_result(&result);
    }
    let Some(first) = result.failed.first() else { return Ok(()) };
    Err(Failure::new(
        Exit::Conflict,
        "incomplete-import",
        format!("{} configs could not be imported", result.failed.len()),
        first.to_string(),
        "correct or remove them, and import the archive again: the others are no conflict",
    ))
}

/// Lists the conflicts of a failed import, and adds the advice that fits this command.
fn explain(format: Format, failure: Failure) -> Failure {
    if failure.exit == Exit::TimedOut {
        return failure.with_next(
            "repeat the command, with a longer --timeout if needed: configs that have arrived are no conflict",
        );
    }
    if failure.conflicts().is_empty() {
        return failure;
    }
    if format == Format::Table {
        for config in failure.conflicts() {
            print_item("conflict", config);
        }
    }
    failure.with_next("keep them with --policy skip, or replace them with --policy overwrite")
}

/// The server replies only with the request, so the rest follows from the archive.
fn print_not_requested(archive: &Bytes, request: &ChangeRequestSummary) {
    let (configs, others) = match configs_in(archive) {
        Ok(found) => found,
        Err(why) => return print_item("note: skipped files cannot be listed:", &why),
    };
    print_left_out(&others.into());
    for TransferItem { key, .. } in configs {
        let name = format!("{}/{}", key.group, key.data_id);
        if !request.configs.contains(&name) {
            print_item("skipped", &format!("{name}: it exists already"));
        }
    }
}

fn print_left_out(result: &ImportResult) {
    for path in &result.unrecognized {
        print_item("skipped", &format!("{path}: it is not a config"));
    }
    for config in &result.skipped {
        print_item("skipped", config);
    }
    for config in &result.failed {
        print_item("failed", config);
    }
}

fn print_result(result: &ImportResult) {
    let ImportResult { published, unchanged, skipped, failed, unrecognized } = result;
    print_left_out(result);
    output::message(&format!(
        "{} configs imported, {unchanged} unchanged, {} skipped, {} failed",
        published.saturating_sub(*unchanged),
        skipped.len() + unrecognized.len(),
        failed.len()
    ));
}

/// Prints one line, even if a name from the metadata has a line break.
fn print_item(outcome: &str, item: &impl std::fmt::Display) {
    output::message(&output::replace_control_characters(&format!("{outcome} {item}")));
}

fn file_error(path: &Path, error: &io::Error) -> Failure {
    let why = format!("{}: {error}", path.display());
    Failure::usage("the archive cannot be read or written", why, "name another file")
}
