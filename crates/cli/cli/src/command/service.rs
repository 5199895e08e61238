//! `trine service list|get|put|delete|subscribers|watch|history`.

use super::{
    instance,
    shared::{event_table, known_namespace, similar::Wanted, watch},
};
use crate::{
    client::{Call, Client},
    options::{ConsistencyOption, NamespacedListOptions, PastOption, ScopeOptions},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{List, Service, ServiceList, ServiceSummary, Subscribers, WriteResult};
use clap::Subcommand;
use http::Method;

/// Commands for services.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the services of a namespace
    List {
        #[command(flatten)]
        options: NamespacedListOptions,
        /// Show only services with an unhealthy instance, with none that takes traffic, without
        /// instances, or with a different list on another node
        #[arg(long, value_parser = ["unhealthy", "not-serving", "empty", "differs"])]
        state: Option<String>,
        /// Order: by name, newest change first, or most instances first
        #[arg(long, value_parser = ["name", "changed", "instances"])]
        sort: Option<String>,
        #[command(flatten)]
        consistency: ConsistencyOption,
    },
    /// Show a service with its instances
    Get {
        #[command(flatten)]
        service: ServiceArgs,
        /// Show only these cluster names, separated by commas
        #[arg(long, value_name = "NAMES")]
        clusters: Option<String>,
        #[command(flatten)]
        past: PastOption,
        #[command(flatten)]
        consistency: ConsistencyOption,
    },
    /// Create an empty service, unless it exists
    Put(ServiceArgs),
    /// Delete a service without instances
    Delete(ServiceArgs),
    /// Show the clients that receive the changes of a service, and whether they have the newest
    /// list
    Subscribers(ServiceArgs),
    /// Show each change of a service's instances, until interrupted
    Watch {
        #[command(flatten)]
        service: ServiceArgs,
        /// Show only these cluster names, separated by commas
        #[arg(long, value_name = "NAMES")]
        clusters: Option<String>,
    },
    /// Show the history of a service
    History {
        #[command(flatten)]
        service: ServiceArgs,
        #[command(flatten)]
        args: event_table::Args,
    },
}

/// Arguments that identify a service.
#[derive(clap::Args, Debug)]
pub(crate) struct ServiceArgs {
    /// Name of the service
    #[arg(value_name = "SERVICE")]
    pub(super) name: String,
    #[command(flatten)]
    pub(super) scope: ScopeOptions,
}

impl Verb {
    pub(super) fn wanted(&self) -> Option<Wanted> {
        match self {
            Self::Get { service, .. } | Self::Delete(service) => Some(service.wanted()),
            _ => None,
        }
    }
}

impl ServiceArgs {
    pub(super) fn wanted(&self) -> Wanted {
        Wanted::service(&self.name, &self.scope)
    }

    fn call(&self, method: Method) -> Call {
        Call::new(method, &["v1", "services", &self.name]).query(self.scope.query())
    }
}

pub(crate) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    match verb {
        Verb::List { options, state, sort, consistency } => {
            let call = Call::get(&["v1", "services"])
                .query(options.query())
                .with("state", state.as_ref())
                .with("sort", sort)
                .with("consistency", consistency.level());
            let list: ServiceList = client.call(call).await?;
            let rows = match state.as_deref() {
                Some("differs") => differing_rows,
                _ if options.all_namespaces => rows_with_namespace,
                _ => service_rows,
            };
            output::write(format, &list, || rows(&list.page));
            if list.more_differences {
                output::message("note: not all services were compared, so more of them can differ");
            }
            // A plain list is complete without other nodes; only the numbers of callers depend on
            // them.
            if state.as_deref() == Some("differs") {
                output::require_answers(&list.silent)?;
            } else if !list.silent.is_empty() {
                let silent = Vec::from_iter(list.silent).join(", ");
                output::message(&format!(
                    "note: no reply from {silent}: its callers are not counted"
                ));
            }
        }
        Verb::Get { service, clusters, past, consistency } => {
            let call = service
                .call(Method::GET)
                .with("clusters", clusters)
                .with("at", past.at)
                .with("consistency", consistency.level());
            let service: Service = client.call(call).await?;
            output::write(format, &service, || instance::rows(&service.instances));
        }
        Verb::Put(service) => {
            known_namespace::require(client, &service.scope.namespace.namespace).await?;
            let written: WriteResult = client.call(service.call(Method::PUT)).await?;
            print_write_result(format, &written, "created", "the service already exists");
        }
        Verb::Delete(service) => {
            let written: WriteResult = client.call(service.call(Method::DELETE)).await?;
            print_write_result(format, &written, "removed", "there was nothing to remove");
        }
        Verb::Subscribers(service) => {
            let call = Call::get(&["v1", "services", &service.name, "subscribers"])
                .query(service.scope.query());
            let found: Subscribers = client.call(call).await?;
            output::write(format, &found, || subscriber_rows(&found));
            output::require_answers(&found.silent)?;
        }
        Verb::Watch { service, clusters } => {
            instance::watch(client, format, &service, clusters.as_deref()).await?;
        }
        Verb::History { service, args } => {
            let call = Call::get(&["v1", "services", &service.name, "history"])
                .query(service.scope.query());
            event_table::history(client, format, call, &args).await?;
        }
    }
    Ok(())
}

/// Creates a call that reads a service with its instances, once or as a stream.
pub(super) fn watch_call(service: &ServiceArgs, clusters: Option<&str>) -> Call {
    service.call(Method::GET).with("clusters", clusters)
}

/// Parses the service in an event of a watch.
pub(super) fn view(event: &crate::client::Event) -> Result<Service, Failure> {
    watch::data(event)
}

fn service_rows(list: &List<ServiceSummary>) -> Rows {
    let heading = &["GROUP", "SERVICE", "INSTANCES", "HEALTHY", "SERVING", "CALLERS", "CHANGED"];
    let mut rows = Rows::new(heading).with_optional(&["CHANGED"]);
    for line in &list.items {
        rows.push([
            line.group.to_string(),
            line.name.to_string(),
            line.instances.to_string(),
            line.healthy.to_string(),
            serving(line),
            line.callers.to_string(),
            line.changed_at.clone(),
        ]);
    }
    rows
}

fn rows_with_namespace(list: &List<ServiceSummary>) -> Rows {
    let mut rows = Rows::new(&["NAMESPACE", "GROUP", "SERVICE", "INSTANCES", "HEALTHY", "SERVING"]);
    for line in &list.items {
        rows.push([
            line.namespace.to_string(),
            line.group.to_string(),
            line.name.to_string(),
            line.instances.to_string(),
            line.healthy.to_string(),
            serving(line),
        ]);
    }
    rows
}

fn serving(service: &ServiceSummary) -> String {
    service.serving.map_or_else(|| "-".to_owned(), |count| count.to_string())
}

/// Rows for services that are not the same on all nodes, and the nodes that differ.
fn differing_rows(list: &List<ServiceSummary>) -> Rows {
    let mut rows = Rows::new(&["GROUP", "SERVICE", "INSTANCES", "DIFFERS ON"]);
    for line in &list.items {
        let (group, name) = (line.group.to_string(), line.name.to_string());
        rows.push([group, name, line.instances.to_string(), line.differs_on.join(", ")]);
    }
    rows
}

fn subscriber_rows(found: &Subscribers) -> Rows {
    let mut rows =
        Rows::new(&["APPLICATION", "ADDRESS", "SDK", "NODE", "BY", "LIST"]).with_optional(&["SDK"]);
    for subscriber in &found.items {
        rows.push([
            subscriber.application.to_string(),
            subscriber.address.to_string(),
            subscriber.sdk.to_string(),
            subscriber.node.clone(),
            subscriber.by.clone(),
            if subscriber.current { "newest" } else { "old" }.to_owned(),
        ]);
    }
    rows
}

/// Prints a note if the list has more entries.
pub(super) fn print_remaining<T>(list: &List<T>) {
    let shown = list.offset + list.items.len();
    if shown < list.count && !list.items.is_empty() {
        output::message(&format!(
            "note: {} of {} shown; continue with --offset {shown}",
            list.items.len(),
            list.count
        ));
    }
}

pub(super) fn print_write_result(
    format: Format,
    written: &WriteResult,
    changed: &str,
    unchanged: &str,
) {
    match format {
        Format::Json => output::json(written),
        Format::Table => output::message(if written.changed { changed } else { unchanged }),
    }
}
