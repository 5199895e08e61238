//! `trine instance`: shows, registers and changes the instances of services.

use super::{
    drain,
    service::{self, ServiceArgs, print_write_result},
    shared::{event_table, known_namespace, search, similar::Wanted, watch},
};
use crate::{
    client::{Call, Client},
    options::{ConsistencyOption, NamespacedListOptions, PastOption, ScopeOptions},
    output::{self, Format, Rows},
    platform::StopSignals,
    problem::{Exit, Failure},
};
use api_types::{
    BeatResult, Instance, InstanceUpdate, ProvidedInstance, ProvidedInstances, Provider,
    Registration, RegistrationResult, Service, WriteResult,
};
use clap::Subcommand;
use http::Method;
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// Commands for instances.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the instances of a service
    List {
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
    /// Find instances in all namespaces by address, or by metadata as KEY=VALUE
    Search(search::Args),
    /// Show which clients provide the instances of a service, and which nodes list them
    Providers {
        #[command(flatten)]
        service: ServiceArgs,
        #[command(flatten)]
        past: PastOption,
    },
    /// Show the drained and disabled instances, including those that are gone
    Drains(NamespacedListOptions),
    /// Show one instance
    Get {
        #[command(flatten)]
        instance: InstanceArgs,
        #[command(flatten)]
        past: PastOption,
        #[command(flatten)]
        consistency: ConsistencyOption,
    },
    /// Register an instance and send beats until interrupted, then deregister it
    #[command(visible_alias = "register")]
    Put {
        #[command(flatten)]
        instance: InstanceArgs,
        #[command(flatten)]
        args: RegistrationArgs,
    },
    /// Deregister an instance that is persistent or kept alive by beats
    #[command(visible_alias = "deregister")]
    Delete(InstanceArgs),
    /// Show an instance to callers again
    Enable(InstanceArgs),
    /// Hide an instance from its callers, even after it registers again; `trine drain` also waits
    /// until the callers have confirmed the change
    Disable(InstanceArgs),
    /// Change the share of the traffic that an instance gets
    Weight {
        #[command(flatten)]
        instance: InstanceArgs,
        /// Weight for load balancing, 0 to 10000
        weight: f64,
    },
    /// Override or add metadata of an instance; replaces earlier overrides of its metadata
    Metadata {
        #[command(flatten)]
        instance: InstanceArgs,
        /// Metadata to override or add; default: none, which only removes earlier overrides
        #[arg(value_name = "KEY=VALUE", value_parser = pair)]
        metadata: Vec<(String, String)>,
    },
    /// Show each change of a service's instances, until interrupted
    Watch {
        #[command(flatten)]
        service: ServiceArgs,
        /// Show only these cluster names, separated by commas
        #[arg(long, value_name = "NAMES")]
        clusters: Option<String>,
    },
    /// Show the history of an instance
    History {
        #[command(flatten)]
        instance: InstanceArgs,
        #[command(flatten)]
        args: event_table::Args,
    },
}

/// Arguments that identify an instance.
#[derive(clap::Args, Debug)]
pub(crate) struct InstanceArgs {
    /// Service of the instance
    pub(super) service: String,
    /// Address of the instance (ip:port)
    pub(super) address: String,
    /// Cluster name of the instance
    #[arg(long, default_value = "DEFAULT")]
    cluster: String,
    #[command(flatten)]
    scope: ScopeOptions,
}

/// Options of a registration.
#[derive(clap::Args, Debug)]
pub(crate) struct RegistrationArgs {
    /// Register the instance once without sending beats; it expires soon
    #[arg(long)]
    once: bool,
    /// Register a persistent instance: it needs no beats, and stays until it is deregistered
    #[arg(long, conflicts_with = "once")]
    persistent: bool,
    /// Weight for load balancing, 0 to 10000
    #[arg(long, default_value_t = 1.0)]
    weight: f64,
    /// Register the instance as disabled, so that callers do not use it
    #[arg(long)]
    disabled: bool,
    /// Metadata; can be repeated
    #[arg(short, long = "metadata", value_name = "KEY=VALUE", value_parser = pair)]
    metadata: Vec<(String, String)>,
}

fn pair(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("it must be KEY=VALUE")?;
    if key.is_empty() {
        return Err("the key is empty".to_owned());
    }
    Ok((key.to_owned(), value.to_owned()))
}

/// Converts the options `KEY=VALUE` to the metadata of an API request.
fn map(pairs: &[(String, String)]) -> BTreeMap<Arc<str>, Arc<str>> {
    pairs.iter().map(|(key, value)| (key.as_str().into(), value.as_str().into())).collect()
}

impl Verb {
    pub(super) fn wanted(&self) -> Option<Wanted> {
        match self {
            Self::List { service, .. } | Self::Providers { service, .. } => Some(service.wanted()),
            Self::Get { instance, .. }
            | Self::Delete(instance)
            | Self::Enable(instance)
            | Self::Disable(instance)
            | Self::Weight { instance, .. }
            | Self::Metadata { instance, .. } => Some(instance.wanted()),
            _ => None,
        }
    }
}

impl InstanceArgs {
    pub(super) fn wanted(&self) -> Wanted {
        Wanted::service(&self.service, &self.scope)
    }

    /// Creates a call for this instance. `subpath` is added to the path.
    pub(super) fn call(&self, method: Method, subpath: &[&str]) -> Call {
        let mut path = vec!["v1", "services", &self.service, "instances", &self.address];
        path.extend(subpath);
        Call::new(method, &path).query(self.scope.query()).with("cluster", Some(&self.cluster))
    }

    fn registration(&self, args: &RegistrationArgs) -> Result<Registration, Failure> {
        let (host, port) = base::split_host_port(&self.address).ok_or_else(|| {
            Failure::usage(
                format!("`{}` is not the address of an instance", self.address),
                "it must be ip:port with a port from 0 to 65535",
                "e.g. 10.0.0.1:8080 or [2001:db8::1]:8080",
            )
        })?;
        Ok(Registration {
            ip: host.into(),
            port,
            cluster: Some(self.cluster.as_str().into()),
            weight: Some(args.weight),
            enabled: Some(!args.disabled),
            ephemeral: Some(!args.persistent),
            metadata: map(&args.metadata),
        })
    }
}

pub(crate) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    match verb {
        Verb::List { service, clusters, past, consistency } => {
            let call = service::watch_call(&service, clusters.as_deref())
                .with("at", past.at)
                .with("consistency", consistency.level());
            let service: Service = client.call(call).await?;
            output::write(format, &service.instances, || rows(&service.instances));
        }
        Verb::Search(args) => search::instances(client, format, &args).await?,
        Verb::Providers { service, past } => {
            let call = Call::get(&["v1", "services", &service.name, "instances"])
                .query(service.scope.query())
                .with("at", past.at);
            let found: ProvidedInstances = client.call(call).await?;
            output::write(format, &found, || provider_rows(&found));
            output::require_answers(&found.silent)?;
        }
        Verb::Drains(args) => drain::list(client, format, &args).await?,
        Verb::Get { instance, past, consistency } => {
            let call = instance
                .call(Method::GET, &[])
                .with("at", past.at)
                .with("consistency", consistency.level());
            let instance: Instance = client.call(call).await?;
            output::write(format, &instance, || rows(std::slice::from_ref(&instance)));
        }
        Verb::Put { instance, args } => {
            known_namespace::require(client, &instance.scope.namespace.namespace).await?;
            put(client, format, &instance, &args).await?;
        }
        Verb::Delete(instance) => {
            let written: WriteResult = client.call(instance.call(Method::DELETE, &[])).await?;
            print_write_result(format, &written, "removed", "there was nothing to remove");
        }
        Verb::Enable(instance) => enable(client, format, &instance).await?,
        Verb::Disable(instance) => {
            let update = InstanceUpdate { enabled: Some(false), ..InstanceUpdate::default() };
            change(client, format, &instance, &update).await?;
        }
        Verb::Weight { instance, weight } => {
            let update = InstanceUpdate { weight: Some(weight), ..InstanceUpdate::default() };
            change(client, format, &instance, &update).await?;
        }
        Verb::Metadata { instance, metadata } => {
            let metadata = Some(map(&metadata));
            let update = InstanceUpdate { metadata, ..InstanceUpdate::default() };
            change(client, format, &instance, &update).await?;
        }
        Verb::Watch { service, clusters } => {
            watch(client, format, &service, clusters.as_deref()).await?;
        }
        Verb::History { instance, args } => {
            let call = instance.call(Method::GET, &["history"]);
            event_table::history(client, format, call, &args).await?;
        }
    }
    Ok(())
}

/// Overrides properties of an instance for its callers, and prints the result.
async fn change(
    client: &Client,
    format: Format,
    instance: &InstanceArgs,
    update: &InstanceUpdate,
) -> Result<(), Failure> {
    let changed: Instance = client.call(instance.call(Method::PATCH, &[]).json(update)).await?;
    output::write(format, &changed, || rows(std::slice::from_ref(&changed)));
    Ok(())
}

/// Enables an instance. If it is gone, ends its drain, so that it takes traffic when it returns.
async fn enable(client: &Client, format: Format, instance: &InstanceArgs) -> Result<(), Failure> {
    let update = InstanceUpdate { enabled: Some(true), ..InstanceUpdate::default() };
    let missing = match change(client, format, instance, &update).await {
        Err(failure) if failure.exit == Exit::NotFound => failure,
        result => return result,
    };
    let written: WriteResult = client.call(instance.call(Method::DELETE, &["drain"])).await?;
    if !written.changed {
        return Err(missing);
    }
    print_write_result(format, &written, "the instance is gone; it is enabled when it returns", "");
    Ok(())
}

async fn put(
    client: &Client,
    format: Format,
    instance: &InstanceArgs,
    args: &RegistrationArgs,
) -> Result<(), Failure> {
    let registration = instance.registration(args)?;
    let registered = register(client, instance, &registration).await?;
    let name = format!("{} of {}", instance.address, instance.service);
    if format == Format::Json {
        output::json(&registered);
    }
    let Some(expires_after_ms) = registered.expires_after_ms else {
        output::message(&format!("registered {name}; it stays until it is deregistered"));
        return Ok(());
    };
    if args.once {
        let seconds = expires_after_ms.div_ceil(1_000);
        output::message(&format!("registered {name}; it expires in {seconds} s without a beat"));
        return Ok(());
    }
    output::message(&format!("registered {name}; sending beats until interrupted"));
    let mut signals = StopSignals::listen().map_err(signal_error)?;
    tokio::select! {
        biased;
        failure = keep_alive(client, instance, &registration) => return Err(failure),
        _ = signals.recv() => {}
    }
    let _: WriteResult = client.call(instance.call(Method::DELETE, &[])).await?;
    output::message(&format!("deregistered {name}"));
    Ok(())
}

async fn register(
    client: &Client,
    instance: &InstanceArgs,
    registration: &Registration,
) -> Result<RegistrationResult, Failure> {
    let call = Call::new(Method::POST, &["v1", "services", &instance.service, "instances"])
        .query(instance.scope.query())
        .json(registration);
    client.call(call).await
}

/// Sends beats until a permanent error. If the server is unavailable, tries again. If the server
/// does not know the instance, registers it again.
async fn keep_alive(
    client: &Client,
    instance: &InstanceArgs,
    registration: &Registration,
) -> Failure {
    let mut interval = Duration::from_secs(5);
    loop {
        let result = match client.call::<BeatResult>(instance.call(Method::POST, &["beat"])).await {
            Ok(BeatResult { known: true, interval_ms }) => {
                interval = Duration::from_millis(interval_ms.clamp(100, 60_000));
                Ok(())
            }
            Ok(BeatResult { known: false, .. }) => {
                output::message("note: the server did not know the instance; registering it again");
                register(client, instance, registration).await.map(|_| ())
            }
            Err(failure) => Err(failure),
        };
        match result {
            Ok(()) => {}
            Err(failure) if matches!(failure.exit, Exit::Unavailable | Exit::TimedOut) => {
                output::message("note: a beat failed; trying again");
            }
            Err(failure) => return failure,
        }
        tokio::time::sleep(interval).await;
    }
}

fn signal_error(error: std::io::Error) -> Failure {
    Failure::new(
        Exit::Failed,
        "signals",
        "the instance is registered, but will expire",
        format!("signal handlers cannot be installed: {error}"),
        "use --once, and send beats from another program",
    )
}

pub(super) fn rows(instances: &[Instance]) -> Rows {
    let mut rows = Rows::new(&["INSTANCE", "CLUSTER", "STATE", "WEIGHT", "KIND", "METADATA"])
        .with_optional(&["KIND", "METADATA"]);
    for instance in instances {
        let kind = if instance.ephemeral { "ephemeral" } else { "persistent" };
        let metadata: Vec<_> =
            instance.metadata.iter().map(|(key, value)| format!("{key}={value}")).collect();
        rows.push([
            address(instance),
            instance.cluster.to_string(),
            state(instance).to_owned(),
            instance.weight.to_string(),
            kind.to_owned(),
            metadata.join(" "),
        ]);
    }
    rows
}

fn provider_rows(found: &ProvidedInstances) -> Rows {
    let heading =
        &["INSTANCE", "STATE", "LISTED BY", "OWNER", "SINCE", "SDK", "APPLICATION", "USER"];
    let mut rows = Rows::new(heading).with_optional(&["SDK", "USER", "SINCE"]);
    for ProvidedInstance { instance, listed_by, provider } in &found.items {
        let text = |of: fn(&Provider) -> Option<&str>| {
            provider.as_ref().and_then(of).unwrap_or("-").to_owned()
        };
        rows.push([
            address(instance),
            state(instance).to_owned(),
            listed_by.join(" "),
            text(|provider| Some(&provider.owner)),
            text(|provider| Some(&provider.since)),
            text(|provider| provider.sdk.as_deref()),
            text(|provider| provider.application.as_deref()),
            text(|provider| provider.user.as_deref()),
        ]);
    }
    rows
}

fn address(instance: &Instance) -> String {
    base::join_host_port(&instance.ip, instance.port)
}

fn state(instance: &Instance) -> &'static str {
    match (instance.enabled, instance.healthy) {
        (true, true) if instance.fallback => "fallback",
        (true, true) => "healthy",
        (true, false) => "unhealthy",
        (false, true) => "disabled",
        (false, false) => "disabled, unhealthy",
    }
}

/// Shows each change: as lines for added (`+`), removed (`-`) and changed (`~`) instances, or as
/// one JSON document per line.
pub(super) async fn watch(
    client: &Client,
    format: Format,
    service: &ServiceArgs,
    clusters: Option<&str>,
) -> Result<(), Failure> {
    let mut known = Vec::new();
    watch::watch(
        client,
        || service::watch_call(service, clusters).with("watch", Some(true)),
        |event| {
            let view = service::view(event)?;
            match format {
                Format::Json => output::json_line(&view),
                Format::Table => {
                    for change in changes(&known, &view.instances) {
                        output::line(&format!("{}  {change}", view.changed_at));
                    }
                }
            }
            known = view.instances;
            Ok(())
        },
    )
    .await
}

fn changes(before: &[Instance], after: &[Instance]) -> Vec<String> {
    type Key<'a> = (&'a str, u16, &'a str);
    fn by_address(instances: &[Instance]) -> BTreeMap<Key<'_>, &Instance> {
        instances
            .iter()
            .map(|instance| ((&*instance.ip, instance.port, &*instance.cluster), instance))
            .collect()
    }
    let (before, after) = (by_address(before), by_address(after));
    let line = |sign: char, instance: &Instance| {
        format!(
            "{sign} {} {} {} weight {}",
            address(instance),
            instance.cluster,
            state(instance),
            instance.weight
        )
    };
    let removed = before.iter().filter(|(key, _)| !after.contains_key(*key));
    let mut lines: Vec<String> = removed.map(|(_, instance)| line('-', instance)).collect();
    for (key, instance) in &after {
        match before.get(key) {
            None => lines.push(line('+', instance)),
            Some(old) if old != instance => lines.push(line('~', instance)),
            Some(_) => {}
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn instance(port: u16) -> Instance {
        Instance {
            ip: "10.0.0.1".into(),
            port,
            cluster: "DEFAULT".into(),
            weight: 1.0,
            healthy: true,
            fallback: false,
            enabled: true,
            ephemeral: true,
            metadata: BTreeMap::new().into(),
        }
    }

    #[test]
    fn watch_shows_added_removed_and_changed_instances() {
        let ill = Instance { healthy: false, ..instance(2) };
        assert_eq!(
            changes(&[instance(1), instance(2), instance(4)], &[ill, instance(3), instance(4)]),
            [
                "- 10.0.0.1:1 DEFAULT healthy weight 1",
                "~ 10.0.0.1:2 DEFAULT unhealthy weight 1",
                "+ 10.0.0.1:3 DEFAULT healthy weight 1",
            ]
        );
    }

    #[test]
    fn metadata_without_key_is_rejected() {
        assert_eq!(pair("a=b=c"), Ok(("a".to_owned(), "b=c".to_owned())));
        assert_eq!(pair("a="), Ok(("a".to_owned(), String::new())));
        assert!(pair("a").is_err() && pair("=b").is_err());
    }
}
