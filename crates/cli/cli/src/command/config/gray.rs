//! `trine config gray list|put|delete|publish`.

use super::{
    ConfigArgs,
    content::text_content,
    options::{NoteOption, PublishOptions},
    print_published,
};
use crate::{
    client::{Call, Client},
    command::{
        review::BypassOption,
        service,
        shared::{
            condition::{CreateOption, RevisionOption},
            known_namespace,
        },
    },
    options::{ListOptions, NamespaceOption, ScopeOptions},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{GraySummary, GrayUpdate, GrayVersion, List, WriteResult};
use clap::Subcommand;
use http::Method;
use std::{path::PathBuf, sync::Arc};

/// Commands for gray versions of configs.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the gray versions of a config, or of a whole namespace
    List(ListArgs),
    /// Publish content that only some clients receive
    Put {
        #[command(flatten)]
        version: VersionArgs,
        /// File with the content, or - for standard input, which is the default
        file: Option<PathBuf>,
        /// Content as text
        #[arg(long, conflicts_with = "file", value_name = "TEXT")]
        content: Option<String>,
        /// IP addresses of the clients, separated by commas; required for a new gray version
        /// without a tag; default: unchanged
        #[arg(long, value_delimiter = ',', conflicts_with = "tag", value_name = "ADDRESSES")]
        ips: Option<Vec<Arc<str>>>,
        /// Key of an encrypted content, as `-o json` shows it; "" for plain text in place of an
        /// encrypted content
        #[arg(long, value_name = "KEY")]
        encrypted_data_key: Option<Arc<str>>,
        #[command(flatten)]
        create: CreateOption,
        #[command(flatten)]
        options: PublishOptions,
    },
    /// Remove a gray version; its clients then get the same content as all others
    Delete(VersionArgs),
    /// Publish the content of a gray version to all clients
    Publish {
        #[command(flatten)]
        version: VersionArgs,
        #[command(flatten)]
        note: NoteOption,
    },
}

#[derive(clap::Args, Debug)]
pub(crate) struct ListArgs {
    /// Data id of the config; default: all configs, also those that have only gray versions
    #[arg(value_name = "DATA_ID", conflicts_with_all = ["contains", "offset", "limit"])]
    name: Option<String>,
    #[command(flatten)]
    namespace: NamespaceOption,
    #[command(flatten)]
    page: ListOptions,
}

/// Arguments that identify a gray version.
#[derive(clap::Args, Debug)]
pub(crate) struct VersionArgs {
    #[command(flatten)]
    config: ConfigArgs,
    /// Tag that selects the clients; default: the clients are selected by their addresses
    #[arg(long)]
    tag: Option<String>,
    /// Name of an existing gray version that selects its clients by labels
    #[arg(long = "name", id = "gray_name", conflicts_with = "tag", value_name = "NAME")]
    name: Option<String>,
    #[command(flatten)]
    revision: RevisionOption,
    #[command(flatten)]
    bypass: BypassOption,
}

impl VersionArgs {
    fn call(&self, method: Method, subpath: &[&str]) -> Call {
        let of_tag = self.tag.as_ref().map(|tag| format!("tag_{tag}"));
        let name = self.name.clone().or(of_tag).unwrap_or_else(|| "beta".to_owned());
        self.bypass.add_to(self.config.call(method, &[&["gray", &name], subpath].concat()))
    }
}

pub(super) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    match verb {
        Verb::List(ListArgs { name: None, namespace, page }) => {
            let list: List<GraySummary> = client.call(list_call(&namespace, &page)).await?;
            output::write(format, &list, || summary_rows(&list));
            service::print_remaining(&list);
        }
        Verb::List(ListArgs { name: Some(name), namespace, page }) => {
            let group = page.group.unwrap_or_else(|| "DEFAULT_GROUP".to_owned());
            let config = ConfigArgs { name, scope: ScopeOptions { namespace, group } };
            let list: List<GrayVersion> = client.call(config.call(Method::GET, &["gray"])).await?;
            output::write(format, &list, || rows(&list));
        }
        Verb::Put { version, file, content: text, ips, encrypted_data_key, create, options } => {
            known_namespace::require(client, &version.config.scope.namespace.namespace).await?;
            let content = text_content(text, file.as_deref())?;
            let update = GrayUpdate { content: content.into(), ips, encrypted_data_key };
            let call = create.add_to(version.revision.add_to(version.call(Method::PUT, &[])));
            let written: WriteResult = client.call(options.add_to(call).json(&update)).await?;
            print_published(format, &written);
        }
        Verb::Delete(version) => {
            let call = version.revision.add_to(version.call(Method::DELETE, &[]));
            let written: WriteResult = client.call(call).await?;
            service::print_write_result(format, &written, "removed", "there was nothing to remove");
        }
        Verb::Publish { version, note } => {
            let call = version.call(Method::POST, &["publish"]);
            let call = call.with("gray_revision", version.revision.if_revision);
            let written: WriteResult = client.call(note.add_to(call)).await?;
            print_published(format, &written);
        }
    }
    Ok(())
}

fn list_call(namespace: &NamespaceOption, page: &ListOptions) -> Call {
    Call::get(&["v1", "gray-versions"]).query(page.query(namespace))
}

/// Points to the gray versions that a list of configs cannot show.
pub(super) async fn warn_of_missing_configs(
    client: &Client,
    namespace: &NamespaceOption,
    page: &ListOptions,
) {
    let call = list_call(namespace, page).with("without_config", Some(true));
    // The list of configs is valid without this, and a node of 0.4.0 lacks the route.
    let found = client.call::<List<GraySummary>>(call.with("consistency", Some("stale"))).await;
    if let Ok(List { count: count @ 1.., .. }) = found {
        output::message(&format!(
            "warning: clients still receive {count} gray version(s) whose config does not exist: see `trine config gray list`"
        ));
    }
}

fn summary_rows(list: &List<GraySummary>) -> Rows {
    let mut rows =
        Rows::new(&["GROUP", "DATA ID", "VERSION", "CONFIG", "REVISION", "MODIFIED", "USER"])
            .with_optional(&["USER", "MODIFIED"]);
    for version in &list.items {
        rows.push([
            version.group.to_string(),
            version.data_id.to_string(),
            version.name.clone(),
            if version.has_config { "exists" } else { "missing" }.to_owned(),
            version.revision.to_string(),
            version.modified_at.clone(),
            version.modified_by.to_string(),
        ]);
    }
    rows
}

fn rows(list: &List<GrayVersion>) -> Rows {
    let mut rows =
        Rows::new(&["VERSION", "CLIENTS", "BYTES", "REVISION", "MODIFIED", "USER", "MD5"])
            .with_optional(&["MD5", "BYTES", "USER"]);
    for GrayVersion { name, ips, labels, config } in &list.items {
        let clients = labels.as_ref().map_or_else(
            || ips.join(","),
            |labels| format!("{} (priority {})", labels.expression, labels.priority),
        );
        let summary = &config.summary;
        rows.push([
            name.clone(),
            clients,
            summary.bytes.to_string(),
            summary.revision.to_string(),
            summary.modified_at.clone(),
            summary.modified_by.to_string(),
            summary.md5.to_string(),
        ]);
    }
    rows
}
