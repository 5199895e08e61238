//! The rules of health, as a pure function.

use super::startup::Startup;
use base::{Duration, NodeId};
use edge::{Health, HealthCheck, HealthState};
use std::collections::BTreeSet;

/// A starting node takes a shorter time without a leader for an election, and keeps waiting.
const ELECTION_TIME_MAX: Duration = Duration::from_secs(10);
/// Wait of a starting node that cannot tell a dead cluster from its own isolation.
const ISOLATION_TIME: Duration = Duration::from_secs(60);
/// A shorter partition is not worth a reconnect of all clients.
const MINORITY_TIME: Duration = Duration::from_secs(10);

/// Reason why a node does not keep up with the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lag {
    TablesDamaged,
    DiskFull,
    DiskStalled,
    LeaderUnheard,
    Behind,
}

impl Lag {
    fn describe(self) -> &'static str {
        match self {
            Self::TablesDamaged => {
                "its state tables are damaged: keep it running until the other nodes are ready, then replace it"
            }
            Self::DiskFull => "its disk is full",
            Self::DiskStalled => "its disk does not complete writes",
            Self::LeaderUnheard => {
                "other nodes have a leader that this node cannot hear: check that they can reach its peer port"
            }
            Self::Behind => "it is behind the leader's log",
        }
    }
}

/// Everything that the health depends on.
#[derive(Clone, Debug, Default)]
pub(super) struct Evidence {
    pub(super) is_stopping: bool,
    /// `None` once the node has left the state `Starting`.
    pub(super) startup: Option<Startup>,
    /// A lag that has lasted, and from which the node has not recovered yet.
    pub(super) lag: Option<Lag>,
    /// Time for which neither this node nor a reachable peer has known a leader; `None` while one
    /// does.
    pub(super) without_leader: Option<Duration>,
    /// Time for which no peer has been serving.
    pub(super) without_serving_peer: Duration,
    pub(super) serving_peers: BTreeSet<NodeId>,
    /// Time for which some peer has been reachable; `None` if none has reported recently.
    pub(super) with_peer: Option<Duration>,
    /// Time since the last report of a majority of the voters; `None` unless that many are unheard.
    pub(super) without_majority: Option<Duration>,
}

/// Computes the health of a node.
pub(super) fn assess(evidence: Evidence) -> Health {
    let (state, checks) = if evidence.is_stopping {
        (HealthState::Stopping, vec![check("running", "yes", Some("the node is shutting down"))])
    } else if let Some(checks) = open_startup_checks(&evidence) {
        (HealthState::Starting, checks)
    } else if evidence.lag.is_some() {
        (HealthState::Lagging, running_checks(&evidence))
    } else if evidence.without_leader.is_some() {
        (HealthState::NoQuorum, running_checks(&evidence))
    } else {
        (HealthState::Serving, running_checks(&evidence))
    };
    let is_ready = match state {
        HealthState::Starting | HealthState::Stopping => false,
        HealthState::Serving | HealthState::NoQuorum => true,
        HealthState::Lagging => evidence.serving_peers.is_empty(),
    };
    // A starting node may just be the first one after an outage. A stopping one moves its clients
    // anyway.
    let is_in_minority = is_ready
        && evidence.without_leader.is_some()
        && evidence.without_majority.is_some_and(|time| time >= MINORITY_TIME);
    Health { state, is_ready, is_in_minority, checks, serving_peers: evidence.serving_peers }
}

/// The checks of a node that must go on waiting; `None` if its start is over.
fn open_startup_checks(evidence: &Evidence) -> Option<Vec<HealthCheck>> {
    let startup = evidence.startup.as_ref()?;
    let mut checks = startup.checks();
    if startup.is_certificate_expired {
        let problem = "its peer certificate has expired: replace the file, or correct the clock";
        checks.insert(0, check("certificate", "valid", Some(problem)));
        return Some(checks);
    }
    if startup.is_secret_rejected {
        let problem =
            "most members reject the cluster secret or label of this node: restart it with theirs";
        checks.insert(0, check("secret", "accepted", Some(problem)));
        return Some(checks);
    }
    let is_complete = checks.iter().all(|check| check.passed) && evidence.without_leader.is_none();
    if is_complete || startup.serves_registry && is_wait_futile(evidence, startup) {
        return None;
    }
    // A bad disk or a blocked port is the cause of the open checks, so it comes first.
    if startup.is_member && evidence.lag.is_some_and(|lag| lag != Lag::Behind) {
        checks.insert(0, progress_check(evidence));
    }
    checks.push(leader_check(evidence));
    Some(checks)
}

/// Whether the cluster cannot help a starting node to complete its checks.
fn is_wait_futile(evidence: &Evidence, startup: &Startup) -> bool {
    // No election can succeed while the node is isolated, so that time does not count.
    let with_peer = evidence.with_peer.unwrap_or_default();
    match evidence.without_leader {
        Some(time) if time.min(with_peer) >= ELECTION_TIME_MAX => true,
        Some(time) if time >= ISOLATION_TIME => true,
        // Leaders exist, but they commit nothing, or a full disk keeps the stores from starting.
        Some(_) | None => {
            let is_stuck = !startup.has_log || evidence.lag == Some(Lag::DiskFull);
            is_stuck && evidence.without_serving_peer >= ISOLATION_TIME
        }
    }
}

fn running_checks(evidence: &Evidence) -> Vec<HealthCheck> {
    vec![progress_check(evidence), leader_check(evidence)]
}

fn progress_check(evidence: &Evidence) -> HealthCheck {
    check("progress", "disk and log keep up", evidence.lag.map(Lag::describe))
}

fn leader_check(evidence: &Evidence) -> HealthCheck {
    let problem = match evidence.without_leader {
        None => None,
        Some(_) if evidence.with_peer.is_some() => Some("no reachable node knows a leader"),
        Some(_) => Some("it knows no leader, and reaches no other node"),
    };
    check("leader", "the cluster has one", problem)
}

/// A check that passes with the text `good`, unless there is a problem.
pub(super) fn check(
    name: &'static str,
    good: &'static str,
    problem: Option<&'static str>,
) -> HealthCheck {
    HealthCheck { name, passed: problem.is_none(), detail: problem.unwrap_or(good) }
}
