//! GET /v1/config-archive: exports configs as a zip archive in the format of Nacos's console.
//! POST /v1/config-archive: imports such an archive from the body.

use crate::op::{config_scope, no_namespace};
use crate::{
    filter::Filter,
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, PUBLIC_NAMESPACE};
use api_types::{ImportResult, UnpublishedConfig};
use archive::Archive;
use base::Consistency;
use bytes::Bytes;
use config::Entry;
use edge::{
    ArchiveFormat, ConfigTransfer, EXPORT_CONFIGS_MAX, HostReply, HostRequest, TransferPolicy,
    Unrecognized, archived_configs, config_files,
};
use std::sync::Arc;

pub(crate) fn export(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let (namespace, filter) = (params.namespace()?, params.filter()?);
    let consistency = params.consistency(Consistency::Linearizable)?;
    let right = Right::To(Action::Read, config_scope(&namespace, filter.group.as_ref()));
    Ok(Plan::new(right, Export { namespace, filter }).with_consistency(consistency))
}

#[derive(Debug)]
struct Export {
    namespace: Arc<str>,
    filter: Filter,
}

impl Operation for Export {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match reply {
            None => {
                let matches =
                    |entry: &Entry| self.filter.matches(&entry.key.group, &entry.key.data_id);
                let namespace = Some(&*self.namespace);
                let found = cx.views.configs(namespace, &matches, 0, EXPORT_CONFIGS_MAX);
                let files = config_files(&found, ArchiveFormat::Current).map_err(|error| {
                    let next = "export them in several parts, with `group` or `contains`";
                    Problem::invalid("nothing was exported", error.to_string(), next)
                })?;
                Ok(Next::Request(HostRequest::Pack(files).into()))
            }
            Some(edge::Reply::Host(HostReply::Packed(archive))) => {
                Ok(HttpResponse::archive(archive))
            }
            other => unexpected_reply(&other),
        }
    }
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
    Ok(Plan::new(right, Import { namespace, policy, body, progress: None })
        .with_consistency(Consistency::Linearizable))
}

#[derive(Debug)]
struct Import {
    namespace: Arc<str>,
    policy: TransferPolicy,
    body: Bytes,
    progress: Option<Progress>,
}

/// State after the inspection of the archive.
#[derive(Debug)]
struct Progress {
    archive: Archive,
    transfer: ConfigTransfer,
    unrecognized: Vec<String>,
}

impl Operation for Import {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match reply {
            None => {
                let exists = *self.namespace == *PUBLIC_NAMESPACE
                    || cx.views.listed_namespaces().contains_key(&self.namespace);
                if !exists {
                    return Err(no_namespace(&self.namespace));
                }
                let body = std::mem::take(&mut self.body);
                return Ok(Next::Request(HostRequest::Inspect(body).into()));
            }
            Some(edge::Reply::Host(HostReply::Inspected(Ok(archive)))) => {
                self.progress = Some(self.begin(cx, archive)?);
            }
            Some(edge::Reply::Host(HostReply::Inspected(Err(error)))) => {
                return Err(invalid_archive(error.to_string()));
            }
            Some(edge::Reply::Config(reply)) => {
                let transfer = self.progress.as_mut().map(|progress| &mut progress.transfer);
                let transfer =
                    transfer.expect("requests to the config center follow the inspection");
                if let Err(other) = transfer.handle(reply) {
                    unexpected_reply(&Some(edge::Reply::Config(other)));
                }
            }
            other => unexpected_reply(&other),
        }
        let progress = self.progress.as_mut().expect("it was created above");
        let Progress { archive, transfer, unrecognized } = progress;
        Ok(match transfer.next(|number| archive.content(number)) {
            Some(request) => Next::Request(edge::Request::Config(request)),
            None => HttpResponse::json(&ImportResult {
                published: transfer.published(),
                skipped: transfer.skipped().iter().map(UnpublishedConfig::from).collect(),
                failed: transfer.failed().iter().map(UnpublishedConfig::from).collect(),
                unrecognized: std::mem::take(unrecognized),
            }),
        })
    }
}

impl Import {
    fn begin(&self, cx: &Context<'_>, archive: Archive) -> Result<Progress, Problem> {
        let found = archived_configs(&archive, &self.namespace);
        let (items, unrecognized) = found.map_err(|error| invalid_archive(error.to_string()))?;
        if items.is_empty() {
            return Err(invalid_archive("it has no files GROUP/DATA_ID".to_owned()));
        }
        let unrecognized = unrecognized.into_iter().map(|other| match other {
            Unrecognized::File(name) => name,
            Unrecognized::NoFile(name) => format!("{name} (no file)"),
            Unrecognized::NoDescription(name) => format!("{name} (no description)"),
        });
        let transfer = ConfigTransfer::new(self.policy, cx.author(), items);
        Ok(Progress { archive, transfer, unrecognized: unrecognized.collect() })
    }
}

fn invalid_archive(why: String) -> Problem {
    Problem::invalid(
        "nothing was imported",
        why,
        "send a zip archive as exported by Trine or Nacos",
    )
}
