//! Operations of the API, one per file.

pub(crate) mod accounts;
pub(crate) mod audit_log;
pub(crate) mod cache;
pub(crate) mod change_requests;
pub(crate) mod cluster;
pub(crate) mod configs;
pub(crate) mod events;
pub(crate) mod explain;
pub(crate) mod history;
pub(crate) mod instances;
pub(crate) mod listing;
pub(crate) mod locks;
pub(crate) mod namespaces;
pub(crate) mod node;
pub(crate) mod services;

use crate::{operation::Context, problem::Problem};
use access::{Action, Resource};
use config::ConfigKey;
use edge::{
    Right,
    ask::{
        Failure,
        lock::{LockFailure, NotHeld},
    },
};
use naming::ServiceKey;
use std::sync::Arc;

fn service_right(action: Action, key: &ServiceKey) -> Right {
    Right::To(action, service_resource(key))
}

pub(crate) fn service_resource(key: &ServiceKey) -> Resource {
    Resource::Service {
        namespace: Arc::clone(&key.namespace),
        group: Arc::clone(&key.group),
        name: Arc::clone(&key.name),
    }
}

fn config_right(action: Action, key: &ConfigKey) -> Right {
    Right::To(action, config_resource(key))
}

/// All configs of a namespace, or of one of its groups.
fn config_scope(namespace: &Arc<str>, group: Option<&Arc<str>>) -> Resource {
    Resource::Config {
        namespace: Arc::clone(namespace),
        group: group.cloned().unwrap_or_else(|| "*".into()),
        data_id: "*".into(),
    }
}

pub(crate) fn config_resource(key: &ConfigKey) -> Resource {
    Resource::Config {
        namespace: Arc::clone(&key.namespace),
        group: Arc::clone(&key.group),
        data_id: Arc::clone(&key.data_id),
    }
}

/// Problem for a request that has failed.
pub(crate) fn problem(cx: &Context<'_>, failure: Failure) -> Problem {
    match failure {
        Failure::Unavailable(why) => Problem::unavailable(why),
        Failure::Naming(why) => naming_refusal(&why),
        Failure::Config(why) => config_refusal(&why),
        Failure::Access(why) => Problem::invalid("nothing was changed", why, "correct it"),
        Failure::Cluster(why) => cluster_refusal(&why, &cx.names()),
        Failure::Lock(LockFailure::Unknown) => {
            Problem::unavailable(edge::Unavailable::OutcomeUnknown)
        }
        Failure::Lock(LockFailure::Full(limit, what)) => Problem::limit(
            "the lock was not granted",
            format!("there are {limit} {what} already"),
            "try again later",
        ),
        Failure::Lock(LockFailure::Refused(why)) => {
            Problem::invalid("nothing was changed", why.to_string(), "correct it and send it again")
        }
    }
}

fn naming_refusal(refusal: &naming::Refusal) -> Problem {
    let why = refusal.to_string();
    match refusal {
        naming::Refusal::UnknownClient => Problem::conflict(
            "nothing was done",
            "the connection is unknown to the registry",
            "connect again",
        ),
        naming::Refusal::NotEphemeral
        | naming::Refusal::TooLong { .. }
        | naming::Refusal::OutOfRange { .. }
        | naming::Refusal::TooManyEdited { .. }
        | naming::Refusal::EditTooLarge { .. } => {
            Problem::invalid("nothing was changed", why, "correct it and send it again")
        }
        naming::Refusal::PersistentService(_) | naming::Refusal::EphemeralService(_) => {
            Problem::conflict(
                "nothing was registered",
                why,
                "register it in another service, or remove the instances of this one first",
            )
        }
        naming::Refusal::Full { .. } => {
            Problem::limit("nothing was changed", why, "remove unused items")
        }
        naming::Refusal::NoSuchService(key) => no_service(key),
        naming::Refusal::NoSuchClient | naming::Refusal::NoSuchInstance => {
            Problem::not_found(why, "`trine instance list SERVICE` lists all of them")
        }
        naming::Refusal::Busy { .. } => {
            Problem::limit("nothing was read", why, "try again in a moment")
        }
        naming::Refusal::NotSilent => Problem::conflict(
            "the node was not declared dead",
            why,
            "`trine cluster members` shows which nodes are down",
        ),
        naming::Refusal::NoLink(_) => Problem::conflict(
            "nothing was compared",
            why,
            "`trine cluster members` shows which nodes are alive",
        ),
        naming::Refusal::HealthIsChecked { .. } => Problem::conflict(
            "nothing was changed",
            why,
            "set the health checker of the cluster to NONE first",
        ),
        naming::Refusal::TooManyPatterns { .. } => {
            Problem::limit("nothing is watched", why, "watch fewer patterns")
        }
        naming::Refusal::SubscriptionsFull { .. } => {
            Problem::limit("nothing is watched", why, "use another node")
        }
        naming::Refusal::TooMany { .. } => {
            Problem::limit("nothing was done", why, "use another connection")
        }
        naming::Refusal::ServiceNotEmpty(_) => Problem::conflict(
            "the service was not removed",
            "it has instances",
            "remove them first: `trine instance list SERVICE` shows them",
        ),
        naming::Refusal::ServiceExists(_) => Problem::conflict(
            "the service was not created",
            "it already exists",
            "use the existing service",
        ),
        naming::Refusal::ServiceUnknown(name) => no_service(name),
    }
}

fn no_service(name: &dyn std::fmt::Display) -> Problem {
    Problem::not_found(
        format!("there is no service {name}"),
        "check namespace and group; `trine service list` lists all services",
    )
}

fn no_config(key: &ConfigKey) -> Problem {
    Problem::not_found(
        format!("there is no config {key}"),
        "check namespace and group; `trine config list` lists all configs",
    )
}

/// Like `no_config`, but names the gray versions that some clients still receive.
fn missing_config(cx: &Context<'_>, key: &ConfigKey) -> Problem {
    let Some(grays) = cx.views.grays(key) else { return no_config(key) };
    let names: Vec<String> = grays.versions.keys().map(ToString::to_string).collect();
    Problem::new(
        404,
        "not-found",
        format!("there is no config {key}"),
        format!("it has only gray versions, which their clients receive: {}", names.join(", ")),
        "`trine config gray list` shows them, and `trine config gray delete` ends one",
    )
}

fn no_namespace(id: &str) -> Problem {
    Problem::not_found(
        format!("there is no namespace {id}"),
        "`trine ns list` lists all namespaces",
    )
}

fn config_refusal(refusal: &config::Refusal) -> Problem {
    match refusal {
        config::Refusal::ContentTooLarge { .. } => Problem::new(
            413,
            "too-large",
            "nothing was published",
            refusal.to_string(),
            "split the config",
        ),
        config::Refusal::TooManyListeners { .. } | config::Refusal::TooManyPatterns { .. } => {
            Problem::limit("nothing is watched", refusal.to_string(), "use another connection")
        }
        config::Refusal::Review(why) => crate::review::problem(why),
        config::Refusal::InvalidRetention(_) => {
            Problem::invalid("nothing was changed", refusal.to_string(), "correct the limits")
        }
        config::Refusal::ListenersFull { .. } => {
            Problem::limit("nothing is watched", refusal.to_string(), "try again later")
        }
        config::Refusal::HistoryBusy(_) => Problem::new(
            503,
            "overloaded",
            "the history was not read",
            refusal.to_string(),
            "wait a moment, or ask another node",
        ),
        config::Refusal::Unreadable(_) => Problem::new(
            500,
            "unreadable",
            "the history could not be read",
            refusal.to_string(),
            "check the node's log and disk",
        ),
        refusal => Problem::invalid(
            "nothing was published",
            refusal.to_string(),
            "correct it and publish again",
        ),
    }
}

/// Right for an action on a lock.
fn lock_right(action: Action, key: &str) -> Right {
    Right::To(action, Resource::Lock(key.into()))
}

/// Problem for a request whose fencing token does not belong to the lock's current holder.
fn not_held(key: &str, NotHeld(current): NotHeld) -> Problem {
    let why = match current {
        Some(token) => format!("it is held with token {token}"),
        None => "nobody holds it".to_owned(),
    };
    Problem::new(
        409,
        "not-held",
        format!("the lock {key} is not held with this token"),
        why,
        "stop the work that needs this lock, and acquire it again",
    )
}

/// Problem of a publish that would exceed the quota of its namespace.
fn quota_exceeded(bytes_max: u64) -> Problem {
    Problem::new(
        507,
        "quota",
        "nothing was published",
        format!("the configs of the namespace would exceed its quota of {bytes_max} bytes"),
        "remove configs that are no longer used",
    )
}

fn cluster_refusal(why: &membership::Refusal, names: &membership::Names) -> Problem {
    use membership::Refusal;
    match why {
        Refusal::NotFormed => Problem::new(
            503,
            "not-formed",
            "nothing was done",
            "this node belongs to no cluster yet",
            "wait until /readyz?verbose reports a cluster, or use another node",
        ),
        Refusal::UnknownNode(node) => crate::names::no_member(&names.of(*node)),
        Refusal::UnknownToken(id) => Problem::not_found(
            format!("there is no join token {id}"),
            "`trine cluster join-token list` lists the valid ones",
        ),
        Refusal::LastVoter => Problem::conflict(
            "the member was not removed",
            "it is the only voter",
            "let another node join first",
        ),
        Refusal::NoMajority => Problem::conflict(
            "the member was not removed",
            "too few of the remaining voters are alive, so the cluster could accept no writes",
            "start other members first; `trine cluster members` lists them",
        ),
        Refusal::Silent(nodes) => Problem::conflict(
            "the member was not removed",
            format!(
                "the remaining voters {} do not answer; if they have crashed, the cluster could accept no writes",
                names.of_all(nodes).join(", ")
            ),
            "start them first, or use `--force` (`force=true`) if the other voters are a majority",
        ),
        Refusal::BrokenLink(one, other) => Problem::conflict(
            "the member was not removed",
            format!(
                "the remaining voters {} and {} have no working link, so writes could stop",
                names.of(*one),
                names.of(*other)
            ),
            "repair the link, or use `--force` (`force=true`) if a majority is connected without it",
        ),
        Refusal::Outdated(nodes) => cluster::finalize_upgrade::outdated(&names.of_all(nodes)),
        Refusal::Absent(nodes) => cluster::finalize_upgrade::absent(&names.of_all(nodes)),
        Refusal::CannotLead(node) => Problem::conflict(
            "the leader has not changed",
            format!("{} has no vote, or is not alive", names.of(*node)),
            "choose a voter that is alive; `trine cluster members` lists them",
        ),
        Refusal::TimedOut => Problem::new(
            504,
            "timeout",
            "the leadership was not transferred",
            "the transfer did not finish in time, and may still happen",
            "check `trine cluster members`, and try again",
        ),
        Refusal::TtlTooLong => Problem::invalid(
            "no token was created",
            format!(
                "a join token is valid for at most {} days",
                membership::TTL_MAX.as_secs() / 86_400
            ),
            "use a shorter time",
        ),
        Refusal::TooManyTokens => too_many_tokens(),
    }
}

fn too_many_tokens() -> Problem {
    Problem::limit(
        "no token was created",
        "there are too many valid ones",
        "use one of them, or revoke some with `trine cluster join-token revoke`",
    )
}
