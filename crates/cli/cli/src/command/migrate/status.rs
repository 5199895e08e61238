//! `trine migrate status SOURCE`: lists the applications that are still on the old server, in the
//! order in which they can move.

use super::{
    note,
    source::{SourceArgs, connect_server, source_failure},
};
use crate::{
    options::GlobalOptions,
    output::{self, Rows},
    problem::{Exit, Failure},
};
use migrate::{
    Gap, Service, in_parallel,
    nacos::{Caller, Source},
    order::{Calls, steps},
};
use naming::ServiceKey;
use serde::Serialize;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Applications that must move to the new server in the same step.
#[derive(Serialize)]
struct Group {
    /// Number of the step, starting at 1. Applications of step 1 can move now.
    step: usize,
    applications: BTreeSet<String>,
    /// Number of their instances on the old server.
    instances: usize,
}

pub(super) async fn run(global: &GlobalOptions, args: &SourceArgs) -> Result<(), Failure> {
    let source = connect_server(global, args).await?;
    let mut gaps = Vec::new();
    let services =
        source.live_services(&BTreeSet::new(), &mut gaps).await.map_err(source_failure)?;
    let calls = calls(&source, &services, &mut gaps).await?;
    let instances = |application: &String| {
        let named = services.iter().filter(|(key, _)| name(key) == *application);
        named.flat_map(|(_, service)| live(service)).count()
    };
    let groups = steps(&calls).into_iter().enumerate().flat_map(|(at, groups)| {
        groups.into_iter().map(move |applications| (at + 1, applications))
    });
    let groups: Vec<Group> = groups
        .map(|(step, applications)| {
            let instances = applications.iter().map(instances).sum();
            Group { step, applications, instances }
        })
        .collect();
    output::write(global.output, &groups, || {
        let mut rows = Rows::new(&["STEP", "MOVE TOGETHER", "INSTANCES"]);
        for Group { step, applications, instances } in &groups {
            let names: Vec<&str> = applications.iter().map(String::as_str).collect();
            rows.push([step.to_string(), names.join(", "), instances.to_string()]);
        }
        rows
    });
    for gap in &gaps {
        note(&format!("not checked: {gap}"));
    }
    if groups.is_empty() {
        note(
            "found no instance, no subscriber, and no listener of a config on the old server. If it has just restarted, \
             run this command again in a minute",
        );
    }
    let Some(gap) = gaps.iter().find(|gap| !gap.is_normal) else { return Ok(()) };
    let (what, next) = (
        "applications may be missing in the list",
        "name an administrator of the source, and try again",
    );
    Err(Failure::new(Exit::Conflict, "differences", what, gap.to_string(), next))
}

fn live(service: &Service) -> impl Iterator<Item = &naming::Instance> {
    service.instances.values().filter(|instance| instance.ephemeral)
}

/// Name under which the application that provides a service is shown: the service name, with
/// namespace and group unless they are the defaults.
fn name(key: &ServiceKey) -> String {
    match (&*key.namespace, &*key.group) {
        ("public", "DEFAULT_GROUP") => key.name.to_string(),
        ("public", _) => key.grouped_name(),
        _ => key.to_string(),
    }
}

/// Finds out which applications on the old server call which, from the subscribers of each service.
/// A subscriber is named after the services that have an instance at its IP address. If there are
/// none, it is named by the application name that it sends, or else by its IP address.
async fn calls(
    source: &Arc<Source>,
    services: &BTreeMap<ServiceKey, Service>,
    gaps: &mut Vec<Gap>,
) -> Result<Calls, Failure> {
    let mut at: BTreeMap<Arc<str>, BTreeSet<String>> = BTreeMap::new();
    let (mut calls, mut subscribers) = (Calls::new(), BTreeSet::new());
    for (key, service) in services {
        for instance in live(service) {
            calls.entry(name(key)).or_default();
            at.entry(Arc::clone(&instance.ip)).or_default().insert(name(key));
        }
    }
    let read = |key: ServiceKey| {
        let source = Arc::clone(source);
        async move { source.callers(&key).await.map(|callers| (key, callers)) }
    };
    let read = in_parallel(services.keys().cloned(), read, |_| {}).await.map_err(source_failure)?;
    for (key, callers) in read {
        for Caller { ip, application } in callers {
            let client = || BTreeSet::from([application.as_deref().unwrap_or(&ip).to_owned()]);
            for caller in at.get(&ip).cloned().unwrap_or_else(client) {
                calls.entry(caller).or_default().insert(name(&key));
            }
            subscribers.insert(ip);
        }
    }
    for ip in source.listeners(gaps).await.map_err(source_failure)? {
        if !at.contains_key(&ip) && !subscribers.contains(&ip) {
            calls.entry(ip.to_string()).or_default();
        }
    }
    Ok(calls)
}
