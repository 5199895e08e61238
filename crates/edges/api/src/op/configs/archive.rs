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
    ArchiveFormat, ConfigTransfer, EXPORT_CONFIGS_MAX, ExportError, Right, TransferPolicy,
    Unrecognized, archived_configs, ask, check_importable, config_files,
};
use std::sync::Arc;

pub(crate) fn export(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let (namespace, filter) = (params.namespace()?, params.filter()?);
    let consistency = params.consistency(Consistency::Linearizable)?;
    let right = Right::List(config_scope(&namespace, filter.group.as_ref()));
    Ok(Plan::new(right, move |cx| pack(cx, &namespace, &filter)).with_consistency(consistency))
}

fn pack(cx: &Context<'_>, namespace: &Arc<str>, filter: &Filter) -> Next {
    let visibility = Visibility::new(cx, &config_scope(namespace, filter.group.as_ref()));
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
    Ok(Plan::new(right, move |cx| unpack(cx, namespace, policy, body, is_request))
        .with_consistency(Demand::Prefer(Consistency::Linearizable)))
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
        // The export of an empty namespace has neither configs nor other files.
        if items.is_empty() && !unrecognized.is_empty() {
            return Err(invalid_archive("it has no files GROUP/DATA_ID".to_owned()));
        }
        let transfer = ConfigTransfer::new(policy, cx.author(), items, Some(archive));
        if is_request {
            return submit(cx, transfer, unrecognized);
        }
        transfer.run::<Api>(cx, |_, transfer| report(&transfer, unrecognized))
    })
}

/// Sends the whole import as one write, which the session turns into a change request.
fn submit(cx: &Context<'_>, transfer: ConfigTransfer, unrecognized: Vec<Unrecognized>) -> Next {
    let patches = transfer.to_patches(|key| cx.views.config(key).is_some()).map_err(|it| {
        let next = "correct the archive, or choose another policy for existing configs";
        Problem::conflict("nothing was imported", format!("{}: {}", it.key, it.reason), next)
    })?;
    let keys: Vec<_> = patches.iter().map(|patch| patch.key.clone()).collect();
    Step::ask(ask::config::PatchMany { patches, author: cx.author() }, move |_, published| {
        published.map_err(|reason| super::put::refusal(&keys, reason))?;
        // No config differs, so no request was needed.
        report(&transfer, unrecognized)
    })
}

fn report(transfer: &ConfigTransfer, unrecognized: Vec<Unrecognized>) -> Next {
    let unrecognized = unrecognized.into_iter().map(|other| match other {
        Unrecognized::File(name) => name,
        Unrecognized::NoFile(name) => format!("{name} (no file)"),
        Unrecognized::NoDescription(name) => format!("{name} (no description)"),
    });
    json(&ImportResult {
        published: transfer.published(),
        skipped: transfer.skipped().iter().map(UnpublishedConfig::from).collect(),
        failed: transfer.failed().iter().map(UnpublishedConfig::from).collect(),
        unrecognized: unrecognized.collect(),
    })
}

fn invalid_archive(why: String) -> Problem {
    Problem::invalid(
        "nothing was imported",
        why,
        "send a zip archive as exported by Trine or Nacos",
    )
}
