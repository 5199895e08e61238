//! GET /v1/config-archive: exports configs as a zip archive in the format of Nacos's console.
//! POST /v1/config-archive: imports such an archive from the body.

use crate::{
    filter::Filter,
    op::{config_scope, listing::Visibility, no_namespace},
    operation::{
        ARCHIVE, Api, Context, HttpRequest, HttpResponse, Next, Plan, Step, json, respond,
    },
    problem::Problem,
};
use access::{Action, PUBLIC_NAMESPACE};
use api_types::{ImportResult, UnpublishedConfig};
use base::{Consistency, Demand};
use bytes::Bytes;
use config::Entry;
use edge::{
    ArchiveFormat, ConfigTransfer, EXPORT_CONFIGS_MAX, Edge, ExportError, Right, TransferPolicy,
    archived_configs, ask, check_importable, config_files,
};
use std::sync::Arc;

/// Number of conflicts that the text of an error names. Its field `conflicts` has all.
const NAMED_CONFLICTS_MAX: usize = 5;

pub(crate) fn export(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let (namespace, filter) = (params.namespace()?, params.filter()?);
    let consistency = params.consistency(Consistency::Linearizable)?;
    let right = Right::List(config_scope(&namespace, filter.group.as_ref()));
    Ok(Plan::new(right, move |cx| pack(cx, &namespace, &filter)).with_consistency(consistency))
}

fn pack(cx: &Context<'_>, namespace: &Arc<str>, filter: &Filter) -> Next {
    let visibility = Visibility::new(cx.views, cx.principal);
    let matches = |Entry { key, .. }: &Entry| {
        filter.matches(&key.group, &key.data_id) && visibility.shows_config(key)
    };
    let found = cx.views.configs(Some(namespace), &matches, 0, EXPORT_CONFIGS_MAX);
    let files =
        config_files(&found, ArchiveFormat::Current).map_err(|error| not_exported(&error))?;
    Step::ask(ask::host::Pack { files }, |cx, archive| {
        check_importable(&archive, cx.facts.config_body_bytes_max)
            .map_err(|error| not_exported(&error))?;
        respond(HttpResponse::ok(ARCHIVE, archive))
    })
}

fn not_exported(error: &ExportError) -> Problem {
    let next = "export them in several parts, with the parameter `group` or `contains` \
                (`trine config export --group` or `--contains`)";
    Problem::invalid("nothing was exported", error.to_string(), next)
}

pub(crate) fn import(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let namespace = request.params.namespace()?;
    let policy = match request.params.take("policy").as_deref() {
        None | Some("abort") => TransferPolicy::Abort,
        Some("skip") => TransferPolicy::Skip,
        Some("overwrite") => TransferPolicy::Overwrite,
        Some(other) => {
            return Err(Problem::invalid(
                format!("parameter `policy` is `{other:.80}`"),
                "it must be `abort`, `skip` or `overwrite`",
                "correct it or leave it out",
            ));
        }
    };
    let right = Right::To(Action::Write, config_scope(&namespace, None));
    let body = request.body.clone();
    let is_request = request.params.has("request");
    // An outdated view could show a config as equal that has changed since.
    Ok(Plan::new(right, move |cx| unpack(cx, namespace, policy, body, is_request))
        .with_consistency(Demand::AtLeast(Consistency::Linearizable)))
}

fn unpack(
    cx: &Context<'_>,
    namespace: Arc<str>,
    policy: TransferPolicy,
    archive: Bytes,
    is_request: bool,
) -> Next {
    if *namespace != *PUBLIC_NAMESPACE && !cx.views.listed_namespaces().contains_key(&namespace) {
        return Err(no_namespace(&namespace));
    }
    Step::ask(ask::host::Inspect { archive }, move |cx, archive| {
        let archive = archive.map_err(|error| invalid_archive(error.to_string()))?;
        let found = archived_configs(&archive, &namespace);
        let (items, unrecognized) = found.map_err(|error| invalid_archive(error.to_string()))?;
        let result = ImportResult::from(unrecognized);
        // The export of an empty namespace has neither configs nor other files.
        if let (true, Some(other)) = (items.is_empty(), first_left_out(&result)) {
            return Err(invalid_archive(format!("it has no config to import; {other}")));
        }
        let transfer = ConfigTransfer::new(policy, cx.author(), items, Some(archive));
        let transfer = transfer.compare(cx.views).map_err(|found| conflict(&found))?;
        if is_request {
            return submit(cx, transfer, result);
        }
        transfer.run::<Api>(cx, |cx, (transfer, failure)| match failure {
            None => report(&transfer, result),
            Some(failure) => Err(interrupted(&transfer, Api::error(cx, failure))),
        })
    })
}

/// Sends the whole import as one write, which the session turns into a change request.
fn submit(cx: &Context<'_>, mut transfer: ConfigTransfer, result: ImportResult) -> Next {
    let incomplete = |config: &UnpublishedConfig| {
        Problem::conflict("nothing was imported", config.to_string(), "correct the archive")
    };
    if let Some(config) = result.failed.first() {
        return Err(incomplete(config));
    }
    let patches = transfer.take_patches().map_err(|config| incomplete(&(&config).into()))?;
    if patches.is_empty() {
        return report(&transfer, result);
    }
    let keys: Vec<_> = patches.iter().map(|patch| patch.key.clone()).collect();
    Step::ask(ask::config::PatchMany { patches, author: cx.author() }, move |_, published| {
        published.map_err(|reason| super::put::refusal(&keys, reason))?;
        // No config differs, so no request was needed.
        report(&transfer, result)
    })
}

fn first_left_out(result: &ImportResult) -> Option<String> {
    let config = result.failed.first().or(result.skipped.first()).map(ToString::to_string);
    let file = result.unrecognized.first();
    config.or_else(|| file.map(|path| format!("{path}: configs are files GROUP/DATA_ID")))
}

fn report(transfer: &ConfigTransfer, mut result: ImportResult) -> Next {
    result.published = transfer.published();
    result.unchanged = transfer.unchanged();
    result.skipped.extend(transfer.skipped().iter().map(UnpublishedConfig::from));
    result.failed.extend(transfer.failed().iter().map(UnpublishedConfig::from));
    json(&result)
}

fn conflict(configs: &[edge::UnpublishedConfig]) -> Problem {
    let named = configs.iter().take(NAMED_CONFLICTS_MAX);
    let names: Vec<_> = named.map(|it| format!("{}/{}", it.key.group, it.key.data_id)).collect();
    let mut why = format!("these configs exist with another content: {}", names.join(", "));
    if configs.len() > names.len() {
        why.push_str(&format!(", and {} more", configs.len() - names.len()));
    }
    let next = "keep them with the policy `skip`, or replace them with `overwrite`";
    Problem::conflict("nothing was imported", why, next)
        .with_conflicts(configs.iter().map(UnpublishedConfig::from).collect())
}

/// The problem of a single write says that nothing was written, which may not hold for the import.
fn interrupted(transfer: &ConfigTransfer, problem: Problem) -> Problem {
    match transfer.published() - transfer.unchanged() {
        0 => problem,
        count => problem.with_what(format!(
            "the import stopped after {count} configs; repeating it imports the others"
        )),
    }
}

fn invalid_archive(why: String) -> Problem {
    Problem::invalid(
        "nothing was imported",
        why,
        "send a zip archive as exported by Trine or Nacos",
    )
}
