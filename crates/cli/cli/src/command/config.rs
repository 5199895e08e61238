//! `trine config`: commands for configs.

mod apply;
pub(super) mod archive;
mod changes;
mod compare;
mod content;
mod delete;
mod deleted;
pub(crate) mod diff;
mod gray;
mod listeners;
pub(crate) mod options;
mod own_keys;
mod plan;
mod promote;
mod retention;
mod rollback;
mod rollout;
mod secrets;

use super::{
    review::{BypassOption, ReviewOptions},
    service,
    shared::{
        condition::{self, CreateOption, RevisionOption},
        known_namespace, search,
        similar::Wanted,
        watch,
    },
};
use crate::{
    client::{Call, Client},
    options::{ConsistencyOption, ListOptions, NamespaceOption, PastOption, ScopeOptions},
    output::{self, Format, Rows},
    problem::{Exit, Failure},
};
use api_types::{
    Config, ConfigChange, ConfigHistory, ConfigSummary, List, RolloutChange, WriteResult,
};
use apply::ApplyArgs;
use archive::{ExportArgs, ImportArgs};
use clap::Subcommand;
use content::content;
use http::Method;
use options::{PublishOptions, SyntaxOption};
use secrets::SecretsOption;
use std::path::PathBuf;

/// Commands for configs.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the configs of a namespace
    List(ListArgs),
    /// Show the deleted configs that `rollback` can restore, newest first
    Deleted(deleted::Args),
    /// Print the content of a config; with -o json, all its fields
    Get {
        #[command(flatten)]
        config: ConfigArgs,
        #[command(flatten)]
        past: PastOption,
        #[command(flatten)]
        consistency: ConsistencyOption,
    },
    /// Publish a config
    Put {
        #[command(flatten)]
        config: ConfigArgs,
        #[command(flatten)]
        publish: PublishArgs,
    },
    /// Publish several files in one step: all of them or none
    Apply {
        #[command(flatten)]
        apply: ApplyArgs,
        #[command(flatten)]
        options: PublishOptions,
        #[command(flatten)]
        review: ReviewOptions,
    },
    /// Show what `apply` would change, and how many clients would receive it
    Plan {
        #[command(flatten)]
        apply: ApplyArgs,
        #[command(flatten)]
        syntax: SyntaxOption,
        #[command(flatten)]
        secrets: SecretsOption,
    },
    /// Find configs, gray versions and pending change requests by name, group, tag or content
    Search(search::ConfigArgs),
    /// Show which configs are missing or differ between two namespaces
    Compare(compare::Args),
    /// Preview copying configs to another namespace, and publish them in one step
    Promote(promote::Args),
    /// Show or edit the keys that belong to this environment, which promotions leave out
    OwnKeys(own_keys::Args),
    /// Write the configs of a namespace to a zip archive, which Nacos can read, too
    Export(ExportArgs),
    /// Publish the configs of a zip archive
    Import(ImportArgs),
    /// Show the clients that listen to a config, and which of them have its newest content
    Listeners(ConfigArgs),
    /// Show, publish and remove gray versions, which only some clients receive
    #[command(subcommand)]
    Gray(gray::Verb),
    /// Publish new content to a growing share of the clients, and roll it back if instances become
    /// unhealthy
    #[command(subcommand)]
    Rollout(rollout::Verb),
    /// Publish an earlier version again, with its details, as a new revision; also restores a
    /// deleted config
    Rollback {
        #[command(flatten)]
        config: ConfigArgs,
        /// Revision from `trine config history`; default: the last one with another content, so a
        /// second rollback undoes the first
        #[arg(long, value_name = "REVISION")]
        to: Option<u64>,
        #[command(flatten)]
        options: PublishOptions,
        #[command(flatten)]
        review: ReviewOptions,
    },
    /// Show what has changed in a namespace in the last hour, newest first
    Changes(changes::ListArgs),
    /// Undo a whole publish or change request in one step, unless a config has changed since
    Revert(changes::RevertArgs),
    /// Remove a config and its gray versions
    Delete(delete::Args),
    /// Remove the past versions of a config permanently, for example after a leaked password
    Purge {
        #[command(flatten)]
        config: ConfigArgs,
        #[command(flatten)]
        bypass: BypassOption,
    },
    /// Show or change how much config history the cluster keeps
    Retention(retention::RetentionArgs),
    /// Show each change of a config, until interrupted
    Watch {
        #[command(flatten)]
        config: ConfigArgs,
        /// Show the content as well
        #[arg(long)]
        content: bool,
    },
    /// Show the changes of a config, newest first
    History {
        #[command(flatten)]
        config: ConfigArgs,
        /// Maximum number of changes, up to 100
        #[arg(long, default_value_t = 20, value_name = "COUNT")]
        limit: usize,
        /// Show only changes before this revision
        #[arg(long, value_name = "REVISION")]
        before: Option<u64>,
        /// Show the content of this revision
        #[arg(long, conflicts_with_all = ["limit", "before"])]
        revision: Option<u64>,
        #[command(flatten)]
        consistency: ConsistencyOption,
    },
}

#[derive(clap::Args, Debug)]
pub(crate) struct ListArgs {
    #[command(flatten)]
    namespace: NamespaceOption,
    #[command(flatten)]
    page: ListOptions,
    /// Order: by name, or the last change first
    #[arg(long, value_parser = ["name", "changed"], value_name = "ORDER")]
    sort: Option<String>,
    /// Count the clients that listen to each config
    #[arg(long)]
    listeners: bool,
    #[command(flatten)]
    consistency: ConsistencyOption,
}

/// Arguments that identify a config.
#[derive(clap::Args, Debug)]
pub(crate) struct ConfigArgs {
    /// Data id of the config
    #[arg(value_name = "DATA_ID")]
    pub(super) name: String,
    #[command(flatten)]
    pub(super) scope: ScopeOptions,
}

/// Content and metadata to publish.
#[derive(clap::Args, Debug)]
pub(crate) struct PublishArgs {
    /// File with the content, or - for standard input, which is the default
    file: Option<PathBuf>,
    /// Content as text
    #[arg(long, conflicts_with = "file", value_name = "TEXT")]
    content: Option<String>,
    /// Type: properties, xml, json, text, html, yaml or toml; default: by the extension of the data
    /// id, otherwise unchanged
    #[arg(long, value_name = "TYPE")]
    r#type: Option<String>,
    /// Publish only if the current content has this md5
    #[arg(long, value_parser = md5, value_name = "MD5", conflicts_with_all = ["if_revision", "create"])]
    if_md5: Option<String>,
    #[command(flatten)]
    revision: RevisionOption,
    #[command(flatten)]
    create: CreateOption,
    /// Description; default: unchanged
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// Tags, separated by commas; default: unchanged
    #[arg(long)]
    tags: Option<String>,
    /// Name of the application that owns the config; default: unchanged
    #[arg(long)]
    app: Option<String>,
    /// Key of an encrypted content, as `-o json` shows it; "" for plain text in place of an
    /// encrypted content
    #[arg(long, value_name = "KEY")]
    encrypted_data_key: Option<String>,
    #[command(flatten)]
    options: PublishOptions,
    #[command(flatten)]
    review: ReviewOptions,
}

impl Verb {
    pub(super) fn wanted(&self) -> Option<Wanted> {
        let config = match self {
            Self::Get { config, .. }
            | Self::History { config, .. }
            | Self::Rollback { config, .. }
            | Self::Delete(delete::Args { config, .. })
            | Self::OwnKeys(own_keys::Args { config, .. })
            | Self::Rollout(
                rollout::Verb::Start { config, .. }
                | rollout::Verb::Status { config, .. }
                | rollout::Verb::Stop(config),
            ) => config,
            _ => return None,
        };
        Some(Wanted::config(&config.name, &config.scope))
    }
}

impl ConfigArgs {
    /// Creates a call for this config. `subpath` is added to the path.
    pub(super) fn call(&self, method: Method, subpath: &[&str]) -> Call {
        let mut path = vec!["v1", "configs", &self.name];
        path.extend(subpath);
        Call::new(method, &path).query(self.scope.query())
    }
}

pub(crate) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    match verb {
        Verb::List(args) => list(client, format, args).await,
        Verb::Deleted(args) => deleted::run(client, format, &args).await,
        Verb::Get { config, past, consistency } => {
            let call = config
                .call(Method::GET, &[])
                .with("at", past.at)
                .with("consistency", consistency.level());
            let config: Config = client.call(call).await?;
            match format {
                Format::Json => output::json(&config),
                Format::Table => output::content(&config.content),
            }
            Ok(())
        }
        Verb::Put { config, publish } => put(client, format, &config, publish).await,
        Verb::Apply { apply, options, review } => {
            apply::publish(
                client,
                format,
                &apply::changes(client, &apply).await?,
                &options,
                &review,
            )
            .await
        }
        Verb::Plan { apply, syntax, secrets } => {
            plan::run(client, format, apply, &syntax, &secrets).await
        }
        Verb::Search(args) => search::configs(client, format, args).await,
        Verb::Compare(args) => compare::run(client, format, args).await,
        Verb::Promote(args) => promote::run(client, format, args).await,
        Verb::OwnKeys(args) => own_keys::run(client, format, args).await,
        Verb::Listeners(config) => {
            listeners::run(client, format, config.call(Method::GET, &["listeners"])).await
        }
        Verb::Export(args) => archive::export(client, args).await,
        Verb::Import(args) => archive::import(client, format, args).await,
        Verb::Gray(verb) => gray::run(client, format, verb).await,
        Verb::Rollout(verb) => rollout::run(client, format, verb).await,
        Verb::Rollback { config, to, options, review } => {
            rollback::run(client, &config, to, &options, &review).await
        }
        Verb::Changes(args) => changes::list(client, format, args).await,
        Verb::Revert(args) => changes::revert(client, format, args).await,
        Verb::Delete(args) => delete::run(client, format, &args).await,
        Verb::Purge { config, bypass } => retention::purge(client, format, &config, &bypass).await,
        Verb::Retention(args) => retention::run(client, format, args).await,
        Verb::Watch { config, content } => watch_config(client, format, &config, content).await,
        Verb::History { config, limit, before, revision, consistency } => {
            let call =
                config.call(Method::GET, &["history"]).with("consistency", consistency.level());
            match revision {
                Some(revision) => print_revision(client, format, call, revision).await,
                None => print_history(client, format, call, limit, before).await,
            }
        }
    }
}

async fn list(client: &Client, format: Format, args: ListArgs) -> Result<(), Failure> {
    let ListArgs { namespace, page, sort, listeners, consistency } = args;
    let call = Call::get(&["v1", "configs"])
        .query(page.query(&namespace))
        .with("sort", sort)
        .with("listeners", listeners.then_some(true))
        .with("consistency", consistency.level());
    let list: List<ConfigSummary> = client.call(call).await?;
    output::write(format, &list, || config_rows(&list));
    service::print_remaining(&list);
    gray::warn_of_missing_configs(client, &namespace, &page).await;
    Ok(())
}

async fn put(
    client: &Client,
    format: Format,
    config: &ConfigArgs,
    publish: PublishArgs,
) -> Result<(), Failure> {
    known_namespace::require(client, &config.scope.namespace.namespace).await?;
    let content = match publish.content {
        Some(content) => content.into_bytes(),
        None => content(publish.file.as_deref())?,
    };
    let type_by_name = config::type_by_ending(&config.name);
    let mut call = config
        .call(Method::PUT, &[])
        .with("type", publish.r#type.as_deref().or(type_by_name))
        .with("description", publish.description)
        .with("tags", publish.tags)
        .with("app", publish.app)
        .with("encrypted_data_key", publish.encrypted_data_key)
        .body(content);
    if let Some(md5) = publish.if_md5 {
        call = condition::if_match(call, md5);
    }
    let call = publish.create.add_to(publish.revision.add_to(call));
    if let Some(written) = publish.review.send(client, publish.options.add_to(call)).await? {
        print_published(format, &written);
    }
    Ok(())
}

pub(super) fn print_published(format: Format, written: &WriteResult) {
    match (format, written.revision) {
        (Format::Json, _) => output::json(written),
        (Format::Table, Some(revision)) => {
            output::message(&format!("published, revision {revision}"))
        }
        (Format::Table, None) => output::message("published"),
    }
}

/// Checks the form of an md5.
fn md5(text: &str) -> Result<String, String> {
    if text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Ok(text.to_owned());
    }
    Err("it must have 32 hexadecimal digits; `trine config list` shows the md5 of each config"
        .to_owned())
}

async fn print_history(
    client: &Client,
    format: Format,
    call: Call,
    limit: usize,
    before: Option<u64>,
) -> Result<(), Failure> {
    let history: ConfigHistory =
        client.call(call.with("limit", Some(limit)).with("before", before)).await?;
    if history.changes.is_empty() && before.is_none() {
        return Err(Failure::new(
            Exit::NotFound,
            "not-found",
            "this config has no history",
            "it never existed, or it was deleted and its history has expired or was purged",
            "check the data id, the group and the namespace with `trine config list`",
        ));
    }
    output::write(format, &history, || change_rows(&history));
    Ok(())
}

/// Prints one change of the history, with its content.
async fn print_revision(
    client: &Client,
    format: Format,
    call: Call,
    revision: u64,
) -> Result<(), Failure> {
    let change = read_revision(client, call, revision).await?;
    match format {
        Format::Json => output::json(&change),
        Format::Table => output::content(change.content.as_deref().unwrap_or_default()),
    }
    Ok(())
}

/// Reads one change with its content. `call` asks for the history of the config.
pub(super) async fn read_revision(
    client: &Client,
    call: Call,
    revision: u64,
) -> Result<ConfigChange, Failure> {
    let call = call
        .with("content", Some(true))
        .with("limit", Some(1))
        .with("before", revision.checked_add(1));
    let history: ConfigHistory = client.call(call).await?;
    let change = history.changes.into_iter().next().filter(|change| change.revision == revision);
    change.ok_or_else(|| {
        Failure::new(
            Exit::NotFound,
            "not-found",
            format!("the history of this config has no revision {revision}"),
            "the revision belongs to another config, or is older than the history",
            "run `trine config history DATA_ID` to list its revisions",
        )
    })
}

async fn watch_config(
    client: &Client,
    format: Format,
    config: &ConfigArgs,
    content: bool,
) -> Result<(), Failure> {
    watch::watch(
        client,
        || config.call(Method::GET, &[]).with("watch", Some(true)),
        |event| {
            if format == Format::Json {
                let value: serde_json::Value = watch::data(event)?;
                output::json_line(&serde_json::json!({ "event": event.name, "data": value }));
                return Ok(());
            }
            if event.name != "config" {
                output::line("the config does not exist");
                return Ok(());
            }
            let config: Config = watch::data(event)?;
            output::line(&change_line(&config.summary));
            if content {
                output::content(&format!("{}\n", config.content));
            }
            Ok(())
        },
    )
    .await
}

fn change_line(config: &ConfigSummary) -> String {
    let by = if config.modified_by.is_empty() { "an unknown user" } else { &*config.modified_by };
    format!(
        "{}  revision {} by {by}, {} bytes, md5 {}",
        config.modified_at, config.revision, config.bytes, config.md5
    )
}

fn config_rows(list: &List<ConfigSummary>) -> Rows {
    let mut rows = Rows::new(&[
        "GROUP",
        "DATA ID",
        "TYPE",
        "BYTES",
        "REVISION",
        "MODIFIED",
        "USER",
        "MD5",
        "LISTENERS",
        "BEHIND",
    ])
    .with_optional(&["MD5", "TYPE", "BYTES", "USER", "MODIFIED"]);
    let count = |count: Option<usize>| count.map_or_else(|| "-".to_owned(), |n| n.to_string());
    for line in &list.items {
        rows.push([
            line.group.to_string(),
            line.data_id.to_string(),
            line.content_type.to_string(),
            line.bytes.to_string(),
            line.revision.to_string(),
            line.modified_at.clone(),
            line.modified_by.to_string(),
            line.md5.to_string(),
            count(line.listeners),
            count(line.behind),
        ]);
    }
    rows
}

fn change_name(change: &ConfigChange) -> String {
    match (change.rollout, &change.gray) {
        (Some(RolloutChange::Started), _) => "rollout started".to_owned(),
        (Some(RolloutChange::Published), _) => "rollout published to all".to_owned(),
        (Some(RolloutChange::RolledBack), _) => "rollout rolled back".to_owned(),
        (None, Some(version)) => format!("{} of gray version {version}", change.operation),
        (None, None) => change.operation.clone(),
    }
}

pub(super) fn review_text(approval: Option<(u64, &str)>, bypass_reason: Option<&str>) -> String {
    match (approval, bypass_reason) {
        (Some((id, approver)), _) => format!("request {id}, approved by {approver}"),
        (_, Some(reason)) => format!("bypassed: {reason}"),
        _ => String::new(),
    }
}

fn change_rows(history: &ConfigHistory) -> Rows {
    let mut rows = Rows::new(&[
        "REVISION", "CHANGE", "TIME", "USER", "ADDRESS", "BYTES", "MD5", "REVIEW", "NOTE",
    ])
    .with_optional(&["MD5", "ADDRESS", "BYTES", "REVIEW"]);
    for change in &history.changes {
        rows.push([
            change.revision.to_string(),
            change_name(change),
            change.modified_at.clone(),
            change.modified_by.to_string(),
            change.address.to_string(),
            change.bytes.to_string(),
            change.md5.to_string(),
            review_text(
                change.change_request.zip(change.approved_by.as_deref()),
                change.bypass_reason.as_deref(),
            ),
            change.note.to_string(),
        ]);
    }
    rows
}
