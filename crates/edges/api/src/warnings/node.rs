//! Conditions of a node, the cluster and the registry that need the attention of an operator.

use api_types::{ServiceName, Warning, WarningKind as Kind};
use base::LimitUsage;
use edge::HealthState;
use membership::{Address, Role, State, Stranger};
use naming::ServiceView;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

/// A warning is reported if the registries of two nodes have differed for longer than this, in
/// milliseconds.
const LAG_MS_MAX: u128 = 5_000;

/// A warning is reported if the continuous backup has lacked a change for longer than this.
const UNSAVED_TIME_MAX: Duration = Duration::from_secs(300);

const MEMBERS: &str = "trine cluster members";

/// Warning about a service whose instances are all unhealthy.
pub(crate) fn unhealthy(view: &ServiceView) -> Warning {
    of_service(Kind::ServiceUnhealthy, view, "unhealthy")
}

/// Warning about a service with callers, but without an instance that they may use.
pub(crate) fn disabled(view: &ServiceView) -> Warning {
    let is_disabled = view.instances.iter().all(|instance| !instance.enabled);
    let state = if is_disabled { "disabled" } else { "disabled, unhealthy or of weight 0" };
    of_service(Kind::ServiceDisabled, view, state)
}

/// Warning about a service whose instances are all in this state.
fn of_service(kind: Kind, view: &ServiceView, state: &str) -> Warning {
    let (count, key) = (view.instances.len(), &view.key);
    let instances = if count == 1 { "its instance is" } else { "all its instances are" };
    let text = format!("{key} cannot be called: {instances} {state}");
    let service = Some(ServiceName {
        namespace: Arc::clone(&key.namespace),
        group: Arc::clone(&key.group),
        name: Arc::clone(&key.name),
    });
    Warning { service, ..Warning::new(kind, Vec::new(), text, "trine service get SERVICE") }
}

/// Warning that services depend on fallbacks.
pub(crate) fn of_lost_instances(lost: naming::LostInstances, now_ms: u64) -> Option<Warning> {
    let naming::LostInstances { count, left } = lost;
    if count == 0 {
        return None;
    }
    let span = humantime::format_duration(Duration::from_secs(left.as_secs()));
    let text = format!(
        "providers were lost: check them, their load balancer and the network. For up to {span}, \
         services without another instance list theirs as fallbacks ({count} now)"
    );
    let command = "trine service list -A --state unhealthy";
    let warning =
        Warning::new(Kind::ClientsLost, Vec::new(), text, command).with("instances", count);
    Some(warning.with("fallback_until", api_types::rfc3339(now_ms + left.as_millis() as u64)))
}

/// Warning that instances are preserved because `node` is silent.
pub(crate) fn of_silence(node: String, silence: &naming::Silence, now_ms: u64) -> Warning {
    let end = |left: Duration| api_types::rfc3339(now_ms + left.as_millis() as u64);
    let span = |left: Duration| humantime::format_duration(Duration::from_secs(left.as_secs()));
    let (hold, fallback) = (span(silence.hold_left), span(silence.fallback_left));
    let is_held = !silence.hold_left.is_zero();
    let text = if is_held {
        format!(
            "{node} is silent: its instances stay listed for another {hold}, and as a fallback for {fallback}"
        )
    } else {
        format!(
            "{node} is silent: for another {fallback}, its instances are listed where a service has no other"
        )
    };
    let warning = Warning::new(Kind::SelfPreservation, vec![node], text, MEMBERS)
        .with("fallback_until", end(silence.fallback_left));
    if is_held { warning.with("held_until", end(silence.hold_left)) } else { warning }
}

/// Warnings about the cluster, derived from the status of one node.
pub(crate) fn of_status(status: &edge::Status) -> Vec<Warning> {
    let mut found = Vec::new();
    let names = &status.cluster.names;
    let this = names.of(status.node);
    if status.leader.is_none() {
        found.push(without_leader(status));
    }
    if status.disk_full {
        let text = format!("the disk of {this} is nearly full: configs cannot be published");
        found.push(Warning::new(Kind::DiskFull, vec![this.clone()], text, "trine status"));
    } else if status.disk_filling {
        let text = format!("the disk of {this} is filling up: free some space, or enlarge it");
        found.push(Warning::new(
            Kind::DiskFilling,
            vec![this.clone()],
            text,
            "trine config retention",
        ));
    }
    if status.tables_damaged {
        let text = format!(
            "the state tables of {this} are damaged: see \
             docs/operate/runbooks/disk.md#tables-are-damaged"
        );
        found.push(Warning::new(Kind::TablesDamaged, vec![this.clone()], text, "trine health"));
    }
    found.extend(status.wrong_addresses.iter().map(|it| of_address(status, it)));
    // Such a peer runs, although gossip may take it for down. A restart would not help.
    let is_explained = |node| status.wrong_addresses.iter().any(|it| it.node == node);
    // Nodes compare their registries over their link. While that is silent, the lag grows even
    // if the registries are equal.
    let (silent, differing): (BTreeMap<_, _>, BTreeMap<_, _>) = (status.lags.iter().copied())
        .filter(|(_, lag)| lag.as_millis() > LAG_MS_MAX)
        .partition(|(node, _)| status.cluster.is_link_broken(status.node, *node));
    for member in status.cluster.members.iter().filter(|it| !it.is_self && !is_explained(it.node)) {
        // The loss of large packets has its own warning.
        let is_silent = silent.contains_key(&member.node)
            && !status.cluster.is_link_stalled(status.node, member.node);
        let node = names.of(member.node);
        if [State::Down, State::Left].contains(&member.state) {
            let is_down = member.state == State::Down;
            let text = format!("{node} {}", if is_down { "is down" } else { "was stopped" });
            found.push(Warning::new(Kind::NodeDown, vec![node], text, MEMBERS));
        } else if !member.is_linked || is_silent {
            let text = format!("{this} has no link to {node}");
            found.push(Warning::new(Kind::LinkDown, vec![this.clone(), node], text, MEMBERS));
        }
    }
    found.extend(of_stalls(&status.cluster));
    found.extend(of_formation(&this, &status.cluster));
    for (node, lag) in differing {
        let node = names.of(node);
        let text = format!("{this} and {node} differ for {} s", lag.as_secs());
        let pair = vec![this.clone(), node];
        found.push(Warning::new(Kind::RegistryDiffers, pair, text, "trine cluster verify"));
    }
    found.extend(status.counters.limits.iter().filter_map(of_limit));
    if status.voters.len() == 2 {
        let text = "with two voters, the loss of either stops writes of configs and locks: add a third node";
        let voters = names.of_all(&status.voters);
        found.push(Warning::new(Kind::TwoVoters, voters, text.into(), "trine cluster join-token"));
    }
    found.extend(of_shared_host(&status.cluster));
    found.extend(of_upgrade(status));
    found
}

/// Warning about a machine whose further processes have made the quorum depend on it. With fewer
/// than three machines, nothing can avoid that.
fn of_shared_host(view: &membership::View) -> Option<Warning> {
    let voters: Vec<_> = view.members.iter().filter(|it| it.role == Role::Voter).collect();
    let mut hosts: BTreeMap<&str, Vec<base::NodeId>> = BTreeMap::new();
    for voter in &voters {
        hosts.entry(base::host_of(voter.peer.as_ref()?.as_str())).or_default().push(voter.node);
    }
    let (host, own) = hosts.iter().find(|(_, own)| 2 * own.len() >= voters.len())?;
    let text = format!(
        "the loss of {host} ends the quorum, because it has {} of {} voters: remove all but one of \
         them, and add them again with `voter = false`",
        own.len(),
        voters.len()
    );
    let warning = Warning::new(Kind::VotersOnOneHost, view.names.of_all(own), text, MEMBERS);
    (hosts.len() >= 3).then(|| warning.with("host", host))
}

/// Warning about the paths that lose large packets. It covers those between other nodes,
/// because their own warnings may not get through.
fn of_stalls(view: &membership::View) -> Option<Warning> {
    let mut nodes = Vec::new();
    let mut paths = Vec::new();
    for member in view.members.iter().filter(|member| member.state.is_present()) {
        for sender in &member.stalled {
            let (from, to) = (view.names.of(*sender), view.names.of(member.node));
            paths.push(format!("{from} to {to}"));
            nodes.extend([from, to]);
        }
    }
    if paths.is_empty() {
        return None;
    }
    paths.sort_unstable();
    let text = format!(
        "small packets pass from {}, but large ones do not: check the MTU, see \
         docs/operate/runbooks/nodes.md#large-packets-are-lost",
        paths.join(", ")
    );
    Some(Warning::new(Kind::LargePacketsLost, nodes, text, MEMBERS))
}

fn of_address(status: &edge::Status, wrong: &membership::WrongAddress) -> Warning {
    let [this, peer] = [status.node, wrong.node].map(|node| status.cluster.names.of(node));
    let text = wrong.explain(&this, &peer);
    Warning::new(Kind::AddressWrong, vec![peer], text, MEMBERS).with("addresses", &wrong.advertised)
}

/// Warning about a limit that is nearly or fully used.
pub(super) fn of_limit(usage: &LimitUsage) -> Option<Warning> {
    let LimitUsage { limit, namespace, percent, command } = usage;
    if *percent < LimitUsage::WARNING_PERCENT {
        return None;
    }
    let place = namespace.as_ref().map(|id| format!(" in the namespace {id}"));
    let text = format!(
        "{percent} % of the limit `{limit}` is used{}: see docs/operate/runbooks/limits.md#a-limit-is-filling-up",
        place.unwrap_or_default()
    );
    let mut warning = Warning::new(Kind::LimitFilling, Vec::new(), text, command);
    if let Some(namespace) = namespace {
        warning = warning.with("namespace", namespace);
    }
    Some(warning.with("limit", limit).with("percent", percent))
}

/// A node that is not ready may not have applied the finalization yet.
fn of_upgrade(status: &edge::Status) -> Option<Warning> {
    let text =
        "the upgrade is not finalized: a rollback is still possible, and some new features are off";
    let command = "trine cluster finalize-upgrade";
    let is_pending = status.ready && !status.cluster.is_finalized();
    is_pending.then(|| Warning::new(Kind::UpgradePending, Vec::new(), text.into(), command))
}

/// Warning about a node that cannot reach persistent instances that other nodes reach.
pub(crate) fn of_health_checks(status: &edge::Status) -> Option<Warning> {
    let count = status.unreachable_instances;
    if count == 0 {
        return None;
    }
    let node = status.cluster.names.of(status.node);
    let text = format!(
        "{node} cannot reach {count} of the persistent instances that other nodes reach: check its routes and firewall rules"
    );
    Some(
        Warning::new(Kind::InstancesUnreachable, vec![node], text, MEMBERS)
            .with("instances", count),
    )
}

/// Warning about a node that starts or lags. `of_status` covers the lack of a leader.
pub(crate) fn of_health(node: String, health: &edge::Health) -> Option<Warning> {
    let kind = match health.state {
        HealthState::Starting => Kind::NodeStarting,
        HealthState::Lagging => Kind::NodeLagging,
        HealthState::Serving | HealthState::NoQuorum | HealthState::Stopping => return None,
    };
    let reason = health.reason()?;
    let text = format!("{node} is {}: {reason}", health.state.name());
    Some(Warning::new(kind, vec![node], text, "trine health").with("reason", reason))
}

/// Warning about a continuous backup that has lacked a change for minutes.
pub(crate) fn of_backup(status: &edge::Status, now: base::Instant) -> Option<Warning> {
    let age = now.since(status.unsaved_since?);
    if age <= UNSAVED_TIME_MAX {
        return None;
    }
    let age = humantime::format_duration(Duration::from_secs(age.as_secs()));
    let text = format!(
        "the continuous backup lacks a change that is {age} old: see \
         docs/operate/runbooks/delays.md#the-continuous-backup-is-behind"
    );
    let command = "journalctl -u trine-backup-follow";
    Some(Warning::new(Kind::BackupBehind, Vec::new(), text, command).with("age", age))
}

/// Warning about the identity providers that have failed the last probe of a node.
pub(crate) fn of_providers(
    node: String,
    probes: &BTreeMap<access::Provider, bool>,
) -> Option<Warning> {
    let failed = probes.iter().filter(|(_, is_up)| !**is_up);
    let labels: Vec<&str> = failed.map(|(provider, _)| provider.label()).collect();
    if labels.is_empty() {
        return None;
    }
    let labels = labels.join(", ");
    let text = format!("{node} cannot use the identity provider {labels}: its logins fail");
    let command = "journalctl -u trine --grep 'identity provider unavailable'";
    Some(Warning::new(Kind::ProviderDown, vec![node], text, command).with("providers", labels))
}

/// Warning about a node whose clock the other clocks contradict.
pub(crate) fn of_clock(status: &edge::Status) -> Option<Warning> {
    let skew_ms = status.counters.clock_skew_ms;
    if skew_ms == 0 {
        return None;
    }
    let this = status.cluster.names.of(status.node);
    let minutes = (skew_ms.unsigned_abs() + 30_000) / 60_000;
    let skew = humantime::format_duration(Duration::from_secs(60 * minutes));
    let direction = if skew_ms > 0 { "ahead of" } else { "behind" };
    let text = format!(
        "the clock of {this} is {skew} {direction} other nodes: check its time synchronization"
    );
    Some(Warning::new(Kind::ClockWrong, vec![this], text, MEMBERS).with("skew", skew))
}

/// Warning about the first certificate to expire among those that a node should have replaced.
pub(crate) fn of_certificates(status: &edge::Status, now_ms: u64) -> Option<Warning> {
    let due = status.certificates.iter().filter(|it| it.renewal_ms <= now_ms);
    let certificate = due.min_by_key(|it| it.end_ms)?;
    let (kind, verb) = if certificate.end_ms <= now_ms {
        (Kind::CertificateExpired, "expired")
    } else {
        (Kind::CertificateExpiring, "expires")
    };
    let this = status.cluster.names.of(status.node);
    let used_by = certificate.used_by.name();
    let end = api_types::rfc3339(certificate.end_ms);
    let text = format!("the TLS certificate of {this} for {used_by} {verb} at {end}: replace it");
    Some(Warning::new(kind, vec![this], text, "trine reload").with("expires", end))
}

/// Warning about configs that only applications have. It names those that the caller may read.
pub(crate) fn of_kept_configs(
    status: &edge::Status,
    may_read: impl Fn(&config::ConfigKey) -> bool,
) -> Option<Warning> {
    let kept = &status.counters.kept_configs;
    if kept.count == 0 {
        return None;
    }
    let readable = kept.first.iter().filter(|key| may_read(key));
    let names = config_names(readable.map(Arc::as_ref), kept.count);
    let this = status.cluster.names.of(status.node);
    let text = format!(
        "applications at {this} use configs that this cluster has never seen ({names}): publish or delete them"
    );
    Some(
        Warning::new(Kind::ConfigsUnknown, vec![this], text, "trine config listeners DATA_ID")
            .with("configs", names),
    )
}

/// Warning about a node whose cache admits clients of these networks without a login.
pub(crate) fn of_anonymous_cache(node: String, networks: &[base::Network]) -> Option<Warning> {
    if networks.is_empty() {
        return None;
    }
    let networks: Vec<String> = networks.iter().map(ToString::to_string).collect();
    let networks = networks.join(", ");
    let text = format!(
        "anyone in {networks} can read and change all cache keys at {node}: \
         give the clients a login, and remove `cache.anonymous_from`"
    );
    let warning = Warning::new(Kind::CacheAnonymous, vec![node], text, "trine user anonymous");
    Some(warning.with("addresses", networks))
}

/// Warning about `cipher-` configs without a data key.
pub(crate) fn of_unencrypted_configs(found: &edge::Page<Arc<config::Entry>>) -> Option<Warning> {
    if found.count == 0 {
        return None;
    }
    let names = config_names(found.items.iter().map(|entry| &entry.key), found.count);
    let text = format!(
        "`cipher-` configs have no data key, so they are probably stored in plain text ({names}): \
         publish them through an SDK with the encryption plugin"
    );
    let command = "trine config history DATA_ID";
    Some(Warning::new(Kind::ConfigsUnencrypted, Vec::new(), text, command).with("configs", names))
}

/// A node that reaches no majority cannot tell whether the others have a leader, so it reports
/// only what it sees.
fn without_leader(status: &edge::Status) -> Warning {
    let names = &status.cluster.names;
    let this = names.of(status.node);
    if status.unreachable.is_empty() || 2 * status.unreachable.len() < status.voters.len() {
        let text = format!("{this} knows no leader: writes of configs and locks wait");
        return Warning::new(Kind::NoLeader, vec![this], text, MEMBERS);
    }
    let peers = names.of_all(&status.unreachable).join(", ");
    let text = format!("{this} cannot reach {peers}: it accepts no writes of configs and locks");
    Warning::new(Kind::NodeIsolated, vec![this], text, MEMBERS).with("peers", peers)
}

/// Warns if the node seems to have formed a separate cluster by mistake, or would form one
/// after losing its disk.
fn of_formation(this: &str, view: &membership::View) -> Vec<Warning> {
    let warn = |kind, text| Warning::new(kind, vec![this.to_owned()], text, MEMBERS);
    let mut found = Vec::new();
    for &stranger in view.strangers.values().collect::<BTreeSet<_>>() {
        let kind = match stranger {
            Stranger::OtherCluster | Stranger::OtherLabel => Kind::OtherCluster,
            Stranger::RefusesKey => Kind::KeyRefused,
            Stranger::CertificateExpired => Kind::PeerCertificateExpired,
            Stranger::ExpectsMember => Kind::MemberExpected,
            Stranger::OtherEngine { .. } => Kind::OtherEngine,
            Stranger::NotFinalized => Kind::UpgradePending,
        };
        let matching = view.strangers.iter().filter(|(_, other)| **other == stranger);
        let addresses: Vec<&str> = matching.map(|(address, _)| address.as_str()).collect();
        let addresses = addresses.join(", ");
        found.push(warn(kind, stranger.explain(this, &addresses)).with("addresses", addresses));
    }
    if found.is_empty() && !view.ignored_seeds.is_empty() {
        let seeds: Vec<&str> = view.ignored_seeds.iter().map(Address::as_str).collect();
        let text = format!(
            "{this} is the only member of its cluster, although `join` names {}",
            seeds.join(", ")
        );
        found.push(warn(Kind::JoinIgnored, text).with("addresses", seeds.join(", ")));
    }
    let is_voter = |member: &membership::Member| !member.is_self && member.role == Role::Voter;
    if view.lacks_seeds && view.members.iter().any(is_voter) {
        let text = format!(
            "{this} would form a new cluster after a loss of its disk: add addresses of other nodes to its \
             settings, as `join`"
        );
        found.push(warn(Kind::JoinMissing, text));
    }
    if view.founding.data == membership::InitialData::Import && view.me.cluster.is_some() {
        let text = format!(
            "{this} still has the setting `import`, so a loss of all disks would bring back outdated data: \
             remove it, and restart the node"
        );
        found.push(warn(Kind::ImportRemains, text));
    }
    found
}

/// Names some of `count` configs, and counts the others.
fn config_names<'a>(named: impl Iterator<Item = &'a config::ConfigKey>, count: usize) -> String {
    let mut names: Vec<String> = named.map(ToString::to_string).collect();
    if names.len() < count {
        names.push(format!("+{}", count - names.len()));
    }
    names.join(", ")
}
