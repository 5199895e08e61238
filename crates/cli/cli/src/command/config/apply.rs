//! `trine config apply FILE…`: changes several configs in one step, all of them or none.

use super::options::PublishOptions;
use crate::{
    client::{Call, Client},
    command::{review::ReviewOptions, shared::known_namespace},
    options::ScopeOptions,
    output::{self, Format},
    problem::Failure,
};
use api_types::{PlannedChange, WriteResult};
use http::Method;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

/// Configs to publish and to remove.
#[derive(clap::Args, Debug)]
pub(crate) struct ApplyArgs {
    /// Files to publish. Each file name becomes the data id, and its extension the type
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Remove this config as well; can be repeated
    #[arg(long, value_name = "DATA_ID")]
    remove: Vec<Arc<str>>,
    /// File with a JSON list of changes. Each has data_id, and content or "remove": true; optional:
    /// namespace, group, cas_md5, type, description, tags, app
    #[arg(long, value_name = "FILE")]
    plan: Option<PathBuf>,
    #[command(flatten)]
    scope: ScopeOptions,
}

pub(super) async fn publish(
    client: &Client,
    format: Format,
    changes: &[PlannedChange],
    options: &PublishOptions,
    review: &ReviewOptions,
) -> Result<(), Failure> {
    let call = options.add_to(Call::new(Method::POST, &["v1", "configs"])).json(&changes);
    let Some(written) = review.send::<WriteResult>(client, call).await? else { return Ok(()) };
    match (format, written.revision) {
        (Format::Json, _) => output::json(&written),
        (Format::Table, _) if !written.changed => output::message("nothing changed"),
        (Format::Table, revision) => {
            let revision = revision.map_or(String::new(), |number| format!(", revision {number}"));
            output::message(&match changes.len() {
                1 => format!("1 config applied{revision}"),
                count => format!("{count} configs applied together{revision}"),
            });
        }
    }
    Ok(())
}

/// Reads the changes from the arguments and their files, and checks their namespaces.
pub(super) async fn changes(
    client: &Client,
    apply: &ApplyArgs,
) -> Result<Vec<PlannedChange>, Failure> {
    let change_of = |data_id: Arc<str>| PlannedChange {
        namespace: Some(apply.scope.namespace.namespace.as_str().into()),
        group: Some(apply.scope.group.as_str().into()),
        data_id,
        ..PlannedChange::default()
    };
    let mut changes = Vec::new();
    for path in &apply.files {
        let name = path
            .file_name()
            .and_then(|name| name.to_str())
            .ok_or_else(|| unreadable(path, "its name is not a valid data id"))?;
        let content_type = config::type_by_ending(name).map(Arc::from);
        let content = Some(content(path)?.into());
        changes.push(PlannedChange { content, content_type, ..change_of(name.into()) });
    }
    for data_id in &apply.remove {
        changes.push(PlannedChange { remove: true, ..change_of(Arc::clone(data_id)) });
    }
    if let Some(path) = &apply.plan {
        let list = fs::read(path).and_then(|bytes| files::decode(&bytes));
        let list = list.map_err(|error| unreadable(path, &error.to_string()))?;
        let listed: Vec<PlannedChange> = serde_json::from_str(&list)
            .map_err(|error| unreadable(path, &format!("it is not a list of changes: {error}")))?;
        for mut change in listed {
            // `--namespace` and `--group` are the defaults for changes in the file that do not name
            // their own.
            let PlannedChange { namespace, group, .. } = change_of("".into());
            change.namespace = change.namespace.or(namespace);
            change.group = change.group.or(group);
            changes.push(change);
        }
    }
    if changes.is_empty() {
        return Err(Failure::usage(
            "there is nothing to change",
            "neither files nor --remove nor --plan are given",
            "name the files to publish",
        ));
    }
    let namespaces: BTreeSet<&str> =
        changes.iter().filter_map(|it| it.namespace.as_deref()).collect();
    for namespace in namespaces {
        known_namespace::require(client, namespace).await?;
    }
    Ok(changes)
}

/// A content is published byte for byte, so it keeps a byte order mark.
fn content(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(|error| unreadable(path, &error.to_string()))
}

fn unreadable(path: &Path, why: &str) -> Failure {
    let why = format!("{}: {why}", path.display());
    Failure::usage("nothing was changed", why, "correct the file and run the command again")
}
