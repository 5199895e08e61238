//! `trine config export|import`.

use super::review::ReviewOptions;
use crate::{
    client::{Call, Client},
    options::NamespaceOption,
    output::{self, Format},
    problem::{Exit, Failure},
};
use api_types::{ImportResult, UnpublishedConfig};
use clap::ValueEnum;
use http::Method;
use std::{
    fs,
    path::{Path, PathBuf},
};

/// Selection of the configs to export, and the archive to write.
#[derive(clap::Args, Debug)]
pub(crate) struct ExportArgs {
    /// Name of the new archive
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
    /// Treatment of configs that exist already
    #[arg(long, value_enum, default_value = "abort")]
    policy: Policy,
    #[command(flatten)]
    review: ReviewOptions,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Policy {
    /// Keep the existing config, and import no further configs
    Abort,
    /// Keep the existing config
    Skip,
    /// Replace the existing config
    Overwrite,
}

pub(super) async fn export(client: &Client, args: ExportArgs) -> Result<(), Failure> {
    let call = Call::get(&["v1", "config-archive"])
        .with("namespace", Some(args.namespace.namespace))
        .with("group", args.group)
        .with("contains", args.contains);
    let archive = client.download(call).await?;
    fs::write(&args.file, &archive).map_err(|error| file_error(&args.file, &error))?;
    let (bytes, file) = (archive.len(), args.file.display().to_string());
    let written = serde_json::json!({ "file": file, "bytes": bytes });
    output::result(&written, &format!("{bytes} bytes written to {file}"));
    Ok(())
}

pub(super) async fn import(
    client: &Client,
    format: Format,
    args: ImportArgs,
) -> Result<(), Failure> {
    let archive = fs::read(&args.file).map_err(|error| file_error(&args.file, &error))?;
    let policy = match args.policy {
        Policy::Abort => "abort",
        Policy::Skip => "skip",
        Policy::Overwrite => "overwrite",
    };
    let call = Call::new(Method::POST, &["v1", "config-archive"])
        .with("namespace", Some(args.namespace.namespace))
        .with("policy", Some(policy))
        .body(archive);
    let Some(result) = args.review.send::<ImportResult>(client, call).await? else { return Ok(()) };
    if format == Format::Json {
        output::json(&result);
    } else {
        print_result(&result);
    }
    let Some(UnpublishedConfig { group, data_id, reason }) = result.failed.first() else {
        return Ok(());
    };
    let why = if reason.is_empty() { "it exists already" } else { reason };
    Err(Failure::new(
        Exit::Conflict,
        "incomplete-import",
        format!("{} configs were not imported", result.failed.len() + result.skipped.len()),
        format!("{group}/{data_id}: {why}"),
        "use --policy skip or overwrite for configs that exist, and correct the others",
    ))
}

fn print_result(result: &ImportResult) {
    output::message(&format!(
        "{} configs imported, {} skipped, {} failed",
        result.published,
        result.skipped.len(),
        result.failed.len()
    ));
    for name in &result.unrecognized {
        output::message(&format!("note: {name} in the archive is no config"));
    }
}

fn file_error(path: &Path, error: &std::io::Error) -> Failure {
    let why = format!("{}: {error}", path.display());
    Failure::usage("the archive cannot be read or written", why, "name another file")
}
