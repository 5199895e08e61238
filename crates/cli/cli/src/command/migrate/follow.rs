//! `trine migrate SOURCE --follow`: keeps copying configs and instances while applications move
//! from the old server to this cluster.
//!
//! Each round reads the running instances from the old server, registers a *copy* of each on the
//! new server, and keeps the copies alive with beats. A copy has the metadata key [`COPIED_FROM`].
//! An application has *moved* when it registers itself on the new server. Its instance then lacks
//! that key, and this command stops copying it. If the old server does not answer, or may have
//! restarted, the last known instances are kept alive (see `live.rs`).

use super::{
    copy::refusal,
    live::{InstanceId, LiveInstances},
    source::ReadSource,
    target::{self, service_call},
};
use crate::{
    client::{Call, Client},
    clock::now_ms,
    command::config::options::SyntaxOption,
    options::GlobalOptions,
    problem::Failure,
};
use api_types::{BeatResult, COPIED_FROM, PlannedChange, Registration};
use config::ConfigKey;
use http::Method;
use migrate::{Config, in_parallel, nacos::Source};
use naming::{Instance, InstanceAddress, ServiceKey};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

/// Metadata keys of two Nacos timeouts: the time without beats until an instance becomes unhealthy,
/// and until it is removed. Copies get ten minutes for both, so that they survive if an operator
/// has to restart this command.
const LIFETIME_KEYS: [&str; 2] = ["preserved.heart.beat.timeout", "preserved.ip.delete.timeout"];
const LIFETIME_MS: &str = "600000";
/// Pause between two rounds.
const INTERVAL: Duration = Duration::from_secs(5);

/// Result of a round.
#[derive(Default)]
struct Round {
    /// Number of instances that are copied.
    copies: usize,
    /// Ephemeral instances that have registered themselves on the new server.
    moved: BTreeSet<InstanceId>,
    /// Descriptions of failed copies. The next round tries again.
    problems: BTreeSet<String>,
}

/// Copies changes until no instance is left to copy.
pub(super) async fn follow(global: &GlobalOptions, source: &ReadSource) -> Result<(), Failure> {
    let Some(server) = &source.server else {
        let next = "leave it out, or name the old server";
        return Err(Failure::usage("a dump does not change", "--follow needs a server", next));
    };
    let configs = source.inventory.configs.iter();
    let mut known = configs.map(|(key, config)| (key.clone(), Arc::clone(&config.md5))).collect();
    let mut live = LiveInstances::default();
    live.update(source.inventory.services.clone());
    for (service, copy) in former_copies(&Arc::new(Client::new(global)?), source).await? {
        live.adopt(service, copy);
    }
    let (mut reported, mut reported_problems, mut reported_gaps) =
        (None, BTreeSet::new(), BTreeSet::new());
    loop {
        // Creates a new client to read the login token again, because a token expires before a long
        // migration ends.
        let client = Arc::new(Client::new(global)?);
        let mut round = copy_instances(&client, &source.name, &live).await?;
        copy_configs(&client, server, &mut known, &mut reported_gaps, &mut round.problems).await;
        if reported != Some(round.copies) {
            message(&format!("{} instances are copied", round.copies));
            reported = Some(round.copies);
        }
        if round.copies == 0 && round.problems.is_empty() {
            message(if live.is_empty() {
                "the old server lists no running instance. If it has just restarted, run this command again in a minute"
            } else {
                "all instances have moved. Clients without instances may remain: see `trine migrate status`"
            });
            return Ok(());
        }
        if let (1.., count @ 1..) = (round.copies, live.missing_count()) {
            round.problems.insert(format!(
                "the old server does not list {count} copied instances any more. It may have restarted, so they are \
                 kept. If their applications have ended, stop this command: the copies end after 10 minutes"
            ));
        }
        tokio::time::sleep(INTERVAL).await;
        live.record_moved(&round.moved);
        match server.live_services(&live.running_services(), &mut Vec::new()).await {
            Ok(services) => live.update(services),
            Err(error) => {
                live.interrupt();
                round.problems.insert(format!("the last known instances are kept: {error}"));
            }
        }
        round.problems.difference(&reported_problems).for_each(|problem| note(problem));
        reported_problems = round.problems;
    }
}

/// Publishes new and changed configs. Skips configs that somebody has changed on the new server.
async fn copy_configs(
    client: &Client,
    server: &Arc<Source>,
    known: &mut BTreeMap<ConfigKey, Arc<str>>,
    reported: &mut BTreeSet<String>,
    problems: &mut BTreeSet<String>,
) {
    let former = known.clone();
    let mut gaps = Vec::new();
    let changed = match server.changed_configs(known, &mut gaps).await {
        Ok(changed) => changed,
        Err(error) => {
            problems.insert(format!("configs are not copied now: {error}"));
            return;
        }
    };
    for gap in gaps.iter().filter(|gap| reported.insert(gap.to_string())) {
        note(&format!("not copied: {gap}"));
    }
    for (key, Config { content, details, .. }) in changed {
        let former = former.get(&key);
        let change = PlannedChange {
            namespace: Some(Arc::clone(&key.namespace)),
            group: Some(Arc::clone(&key.group)),
            data_id: Arc::clone(&key.data_id),
            content: Some(content),
            cas_md5: Some(former.cloned().unwrap_or_default()),
            content_type: Some(details.content_type),
            encrypted_data_key: Some(details.encrypted_data_key),
            ..PlannedChange::default()
        };
        let call = SyntaxOption::UNCHECKED
            .add_to(Call::new(Method::POST, &["v1", "configs"]))
            .json(&[change]);
        match refusal(String::new(), client.download(call).await.map(|_| ())) {
            Ok(None) => message(&format!("copied config {key}")),
            Ok(Some(refused)) => {
                note(&format!("config {key} stays as it is here: {}", refused.reason))
            }
            Err(failure) => {
                problems.insert(format!("config {key} is not copied now: {}", failure.why()));
                // Restores the former md5, so that the next round detects the change again.
                match former {
                    Some(former) => known.insert(key, Arc::clone(former)),
                    None => known.remove(&key),
                };
            }
        }
    }
}

/// Makes the copies on the new server equal to the live instances of the old one.
async fn copy_instances(
    client: &Arc<Client>,
    origin: &str,
    live: &LiveInstances,
) -> Result<Round, Failure> {
    let origin: Arc<str> = origin.into();
    let services = live.by_service().into_iter().map(|(key, mut live)| {
        live.values_mut().for_each(|instance| mark(instance, &origin));
        (key, live)
    });
    let copy = |(key, live): (ServiceKey, BTreeMap<InstanceAddress, Instance>)| {
        let (client, origin) = (Arc::clone(client), Arc::clone(&origin));
        async move {
            let mut round = Round::default();
            // After a failure, the next round tries again. The copies stay registered meanwhile,
            // because their timeouts are longer than an outage such as a leader election.
            if let Err(failure) = copy_service(&client, &origin, &key, &live, &mut round).await {
                round.copies = live.len();
                round.problems.insert(format!("{key} is not copied now: {}", failure.why()));
            }
            Ok::<_, Failure>(round)
        }
    };
    let rounds = in_parallel(services, copy, |_| {}).await?;
    Ok(rounds.into_iter().fold(Round::default(), |mut all, one| {
        all.copies += one.copies;
        all.moved.extend(one.moved);
        all.problems.extend(one.problems);
        all
    }))
}

/// Copies that an earlier run has left on the new server.
async fn former_copies(
    client: &Arc<Client>,
    source: &ReadSource,
) -> Result<Vec<(ServiceKey, Instance)>, Failure> {
    let keys = target::service_keys(client, &source.inventory).await?;
    let read = |key| {
        let client = Arc::clone(client);
        async move { target::service(&client, key).await }
    };
    let found = in_parallel(keys, read, |_| {}).await?.into_iter().flatten();
    let instances = found.flat_map(|(key, service)| {
        service.instances.into_values().map(move |instance| (key.clone(), instance))
    });
    Ok(instances.filter(|(_, instance)| is_copy_from(instance, &source.name)).collect())
}

/// Whether the instance was copied from the old server `origin`. The same service can also have
/// copies from another old server.
fn is_copy_from(instance: &Instance, origin: &str) -> bool {
    instance.metadata.get(COPIED_FROM).is_some_and(|from| **from == *origin)
}

/// Prints a message with a timestamp, because the command can run for days.
fn message(text: &str) {
    super::message(&format!("{} {text}", api_types::rfc3339(now_ms())));
}

fn note(text: &str) {
    message(&format!("note: {text}"));
}

/// Marks an instance as a copy from `origin`, and gives it the long timeouts of `LIFETIME_KEYS`.
fn mark(instance: &mut Instance, origin: &Arc<str>) {
    let metadata = Arc::make_mut(&mut instance.metadata);
    metadata.insert(COPIED_FROM.into(), Arc::clone(origin));
    metadata.extend(LIFETIME_KEYS.map(|key| (key.into(), LIFETIME_MS.into())));
}

async fn copy_service(
    client: &Client,
    origin: &str,
    key: &ServiceKey,
    live: &BTreeMap<InstanceAddress, Instance>,
    round: &mut Round,
) -> Result<(), Failure> {
    let here = target::service(client, key.clone()).await?;
    let here = here.map(|(_, service)| service.instances).unwrap_or_default();
    let is_copy = |instance: &Instance| instance.metadata.contains_key(COPIED_FROM);
    let moved = here.iter().filter(|(_, own)| own.ephemeral && !is_copy(own));
    round.moved.extend(moved.map(|(address, _)| (key.clone(), address.clone())));
    for (address, instance) in live {
        let is_known = match here.get(address) {
            Some(own) if !is_copy(own) => continue,
            Some(own) => (&own.metadata, own.weight) == (&instance.metadata, instance.weight),
            None => false,
        };
        round.copies += 1;
        if is_known {
            let call = instance_call(Method::POST, key, address, &["beat"]);
            let BeatResult { known, .. } = client.call(call).await?;
            if known {
                continue;
            }
        }
        let written = client.download(register(key, instance)).await.map(|_| ());
        if let Some(refused) = refusal(String::new(), written)? {
            let InstanceAddress { ip, port, .. } = address;
            let problem = format!("{ip}:{port} of {key} is not copied: {}", refused.reason);
            round.problems.insert(problem);
        }
    }
    let ended =
        here.iter().filter(|(at, own)| is_copy_from(own, origin) && !live.contains_key(*at));
    for (address, _) in ended {
        let call = instance_call(Method::DELETE, key, address, &[]);
        refusal(String::new(), client.download(call).await.map(|_| ()))?;
    }
    Ok(())
}

fn instance_call(
    method: Method,
    key: &ServiceKey,
    address: &InstanceAddress,
    subpath: &[&str],
) -> Call {
    let InstanceAddress { ip, port, cluster_name } = address;
    let name = base::join_host_port(ip, *port);
    let path = [&["instances", &name][..], subpath].concat();
    service_call(method, key, &path).with("cluster", Some(cluster_name))
}

fn register(key: &ServiceKey, instance: &Instance) -> Call {
    service_call(Method::POST, key, &["instances"]).json(&Registration {
        ip: Arc::clone(&instance.ip),
        port: instance.port,
        cluster: Some(Arc::clone(&instance.cluster_name)),
        weight: Some(instance.weight),
        enabled: Some(true),
        ephemeral: Some(true),
        metadata: (*instance.metadata).clone(),
    })
}
