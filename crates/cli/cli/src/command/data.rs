//! `trine data upgrade`: converts the data directory of an older release. The node must be stopped.

use super::{backup::Counts, shared::data_directory};
use crate::{
    output::{self, Format, Rows},
    problem::{Exit, Failure},
};
use clap::Subcommand;
use serde::Serialize;
use std::path::{Path, PathBuf};
use upgrade::{Converted, Error, KEPT_FOLDER, Options};

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Convert the data directory of a stopped node, and keep its original files
    Upgrade(Args),
}

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Data directory to convert
    #[arg(long, env = "TRINE_DATA", default_value = "trine-data", value_name = "DIR")]
    data: PathBuf,
    /// In a cluster: data directory of the node with the most complete log, or a copy of it
    #[arg(long, value_name = "DIR")]
    from: Option<PathBuf>,
    /// Leave out the logged writes that this release refuses
    #[arg(long)]
    drop_refused_writes: bool,
}

#[derive(Debug, Serialize)]
struct Report {
    changed: bool,
    node: String,
    /// Equal on all nodes that can form the cluster.
    cluster: String,
    index: u64,
    counts: Counts,
    /// Folder with the original files.
    original: String,
    dropped_writes: Vec<String>,
    narrowed_permissions: Vec<NarrowedPermission>,
}

#[derive(Debug, Serialize)]
struct NarrowedPermission {
    role: String,
    resource: String,
}

pub(crate) fn run(format: Format, args: &Args) -> Result<(), Failure> {
    data_directory::check(&args.data)?;
    let options =
        Options { source: args.from.as_deref(), drops_refused_writes: args.drop_refused_writes };
    let Some(converted) =
        upgrade::upgrade(&args.data, options).map_err(|why| failure(args, &why))?
    else {
        let mut text =
            "nothing was changed: this release can use the directory as it is".to_owned();
        if args.from.is_none() {
            text += ". If another node of its cluster needs a conversion, all do: convert this one too, with --from";
        }
        output::result(&serde_json::json!({ "changed": false }), &text);
        return Ok(());
    };
    let report = report(&args.data, converted);
    output::write(format, &report, || rows(&report));
    if format == Format::Table {
        output::message(
            "converted. Next: start the node with its usual settings. In a cluster, all nodes must show the same new cluster id. Take a backup, and give a continuous backup a new directory",
        );
    }
    Ok(())
}

fn report(data: &Path, converted: Converted) -> Report {
    let Converted { node, cluster, index, counts, dropped, narrowed_grants } = converted;
    let narrowed = narrowed_grants.iter().map(|(role, resource)| NarrowedPermission {
        role: role.to_string(),
        resource: resource.to_string(),
    });
    Report {
        changed: true,
        node: node.to_string(),
        cluster: cluster.to_string(),
        index: index.0,
        counts: counts.into(),
        original: data.join(KEPT_FOLDER).display().to_string(),
        dropped_writes: dropped.iter().map(ToString::to_string).collect(),
        narrowed_permissions: narrowed.collect(),
    }
}

fn rows(report: &Report) -> Rows {
    let mut rows = Rows::new(&["FIELD", "VALUE"]);
    let mut row = |field: &str, value: String| rows.push([field.to_owned(), value]);
    row("node", report.node.clone());
    row("new cluster id", report.cluster.clone());
    row("log index", report.index.to_string());
    for (field, count) in report.counts.named() {
        row(field, count.to_string());
    }
    row("original files", report.original.clone());
    for write in &report.dropped_writes {
        row("dropped write", write.clone());
    }
    for NarrowedPermission { role, resource } in &report.narrowed_permissions {
        let text =
            format!("{resource} of the role {role} no longer matches locks or cache keys by name");
        row("narrowed permission", text);
    }
    rows
}

fn failure(args: &Args, error: &Error) -> Failure {
    const EMPTY: &str =
        "empty its directory except for `cache*`, and let it join the converted cluster";
    let mut why = error.to_string();
    let (exit, code, next): (_, _, &str) = match error {
        Error::NoNode(_) => (
            Exit::NotFound,
            "no-node",
            "check the path. A node that was never a member has nothing to convert, so empty its directory",
        ),
        Error::NoSource(_) => (
            Exit::Usage,
            "usage",
            "stop all nodes, and run this on each. Choose the node with the highest term, and the highest index within it. Copy its directory to the others, and pass it with --from on all nodes",
        ),
        Error::SourceBehind { .. } => (
            Exit::Conflict,
            "conflict",
            &format!("convert all nodes from this one. If the others already serve, {EMPTY}"),
        ),
        Error::SourceLacksSlot(_) => (
            Exit::Conflict,
            "conflict",
            &format!(
                "convert all nodes from one that has this entry. If none is accepted, run the old release until the logs have caught up, stop it gracefully, and repeat; docs/operate/upgrade.md says how. If the others already serve, {EMPTY}"
            ),
        ),
        Error::BadSource(cause) => {
            if matches!(**cause, Error::Disk { error: storage::Error::InUse { .. }, .. }) {
                (Exit::Conflict, "in-use", "stop the server that uses the source")
            } else {
                (Exit::Failed, "disk", "check --from, or copy the source again")
            }
        }
        Error::OtherCluster => {
            (Exit::Conflict, "conflict", "pass a node of this cluster with --from")
        }
        Error::NoMember => (Exit::Conflict, "no-member", EMPTY),
        Error::Refused(writes) => {
            why.extend(writes.iter().map(|write| format!("; {write}")));
            let next = "pass --drop-refused-writes, on all nodes of a cluster, and repeat those writes afterwards";
            (Exit::Conflict, "conflict", next)
        }
        Error::Disk { error: storage::Error::InUse { .. }, .. } => {
            (Exit::Conflict, "in-use", "stop the server that uses the directory")
        }
        Error::Disk { error: storage::Error::Full { .. }, .. } => {
            (Exit::Unavailable, "disk-full", "free some space, then run it again")
        }
        Error::Io { .. } | Error::Disk { error: storage::Error::Io { .. }, .. } => {
            (Exit::Failed, "disk", "check the free space and the permissions, then run it again")
        }
        Error::Disk { .. } | Error::Unreadable { .. } => {
            (Exit::Failed, "disk", "convert the other nodes without this one, or restore a backup")
        }
    };
    let source = args.from.as_ref().filter(|_| matches!(error, Error::BadSource(_)));
    Failure::new(exit, code, "the directory was not converted", why, next)
        .at(source.unwrap_or(&args.data).display().to_string())
}
