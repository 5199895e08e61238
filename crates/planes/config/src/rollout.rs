//! Rollouts: a new content reaches more and more clients, until it becomes the formal version.
//!
//! # Choice of the clients
//!
//! The address of a client determines its bucket, a pseudo-random number. Each step has a limit,
//! and all clients whose bucket is below the limit get the new content. The limit only grows, so no
//! client returns to the old content in a later step. The leader collects the buckets of the
//! current listeners from all nodes, and chooses the limit so that the requested share of these
//! buckets is below it. A limit computed from the percentage alone would be too inexact: with five
//! listeners, a step of 10 % would often reach none. A client that connects later gets the new
//! content if its bucket is below the current limit.
//!
//! # Messages, and what happens if one is lost
//!
//! ```text
//!  request ──► Start ─► log        the content is a gray version that nobody sees yet
//!  leader's timer ──► Observe ──► Observed ──► Decide ──► Decided ──► Continue ─► log     next step, or the formal version
//!                                                                └──► Unhealthy ─► log    the guard counts instances
//! ```
//!
//! * All state is in the Raft log. A new leader restarts the timer of the current step, so a step
//!   may last longer than requested, but never shorter.
//! * The leader's commands are idempotent: `Continue` contains the number of the step to begin, and
//!   `Unhealthy` contains the addresses of the instances.
//! * If a command is lost, the leader proposes it again after the next `Observed`.
//! * A rollout with a guard pauses while the leader's service registry may be out of date, for
//!   example after a start or a partition.
//!
//! # Guard
//!
//! A guard rolls back the rollout if too many instances of a chosen service become unhealthy.
//! Before the first step, the leader writes the instances of this service to the log, as the
//! baseline. After that, the guard counts each instance that was healthy and has become unhealthy,
//! and each new instance that is unhealthy. It also counts healthy instances that have disappeared:
//! when a gRPC client crashes, its instances are removed at once instead of turning unhealthy.
//!
//! # Other changes of the config
//!
//! If the config is removed, or a different content is published, that change takes effect for all
//! clients at once and ends the rollout. So an urgent correction never waits, and an older rollout
//! never overwrites an acknowledged publish. Publishing the content that is being rolled out
//! completes the rollout.

mod apply;
mod baseline;
mod driver;

pub use baseline::Baseline;
pub(crate) use driver::Driver;
pub use driver::RolloutDecision;

use crate::{Author, Config, ConfigKey, GrayRule};
use base::{Deferred, Duration, Revision};
use md5::{Digest, Md5};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maximum number of running rollouts. Not a setting, because `apply` must give the same result on
/// every node.
pub const ROLLOUTS_MAX: usize = 100;
/// Maximum number of running rollouts in one namespace, so that one namespace cannot take all of
/// [`ROLLOUTS_MAX`].
const ROLLOUTS_PER_NAMESPACE_MAX: usize = 20;
/// Maximum number of ended rollouts whose result is kept.
const ENDED_MAX: usize = 100;
/// Maximum number of instances in a guard's baseline: the instance list from before the first step,
/// with which the guard compares later lists.
pub const GUARDED_INSTANCES_MAX: usize = 10_000;
pub(crate) const STEPS_MAX: usize = 20;
pub(crate) const INTERVAL_MIN: Duration = Duration::from_secs(1);
pub(crate) const INTERVAL_MAX: Duration = Duration::from_secs(7 * 24 * 3600);

/// Steps and guard of a rollout, as requested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolloutPlan {
    /// Share of the clients that have the new content during each step, in percent. The values must
    /// increase, and the last value must be 100.
    pub steps: Vec<u8>,
    /// Duration of each step. The last step also lasts this long before the content becomes the
    /// formal version.
    pub interval_ms: u64,
    pub guard: Option<RolloutGuard>,
}

/// Condition that rolls back a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolloutGuard {
    pub service: GuardedService,
    /// The rollout is rolled back when more instances than this have become unhealthy.
    pub max_unhealthy: u32,
}

/// Full name of a service in the registry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GuardedService {
    pub namespace: Arc<str>,
    pub group: Arc<str>,
    pub name: Arc<str>,
}

/// The content and the plan of a new rollout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RolloutStart {
    pub key: ConfigKey,
    pub content: Arc<str>,
    pub md5: Arc<str>,
    /// As in `DetailsPatch`.
    pub encrypted_data_key: Option<Arc<str>>,
    /// Required md5 of the formal version.
    pub cas_md5: Option<Arc<str>>,
    pub plan: Box<RolloutPlan>,
}

/// A running rollout of a config, or the result of its most recent rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollout {
    pub key: ConfigKey,
    pub plan: RolloutPlan,
    /// md5 of the new content.
    pub md5: Arc<str>,
    /// Log index of the `Start` command. Distinguishes this rollout from other rollouts of the same
    /// config.
    pub started: Revision,
    /// Time of the start, in milliseconds since 1970.
    pub started_ms: u64,
    pub started_by: Author,
    pub state: RolloutState,
    /// Log index of the last change of `state`.
    pub changed: Revision,
    /// Time of the last change of `state`, in milliseconds since 1970.
    pub changed_ms: u64,
    /// Author of the last change of `state`. If the leader made the change automatically, this is
    /// `started_by`.
    pub changed_by: Author,
    /// Instances of the guarded service before the first step. Cleared when the rollout ends.
    pub baseline: Baseline,
    /// Addresses of the instances that have become unhealthy or disappeared since the first step.
    pub unhealthy: BTreeSet<Arc<str>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RolloutState {
    /// The first step has not begun, because the leader has not yet collected the listeners and the
    /// guarded instances. No client has the new content.
    Pending,
    /// Number of the current step, starting at 0.
    Step(u32),
    /// The rollout is complete: its content has become the formal version.
    Published,
    /// The guard has rolled back the rollout.
    GuardFailed,
    /// A `Stop` request has rolled back the rollout.
    Stopped,
    /// Another change of the config has ended the rollout.
    Replaced,
}

/// Replicated change of a rollout. Each `at_ms` is the wall clock time of the proposing node, in
/// milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RolloutCommand {
    /// Begins the next step. After the last step, makes the content the formal version. Proposed by
    /// the leader.
    Continue {
        key: ConfigKey,
        /// `Rollout::started` of the intended rollout. The command has no effect on other rollouts
        /// of the config.
        started: Revision,
        /// Step to begin. The command takes effect only if this is the next step of the rollout.
        step: u32,
        /// The step reaches the clients with a bucket below this limit ([`GrayRule::Rollout`]).
        below: u64,
        /// Instances of the guarded service. Filled only in the command that begins the first step.
        baseline: Baseline,
        at_ms: u64,
    },
    /// Reports instances that have become unhealthy or disappeared. Proposed by the leader.
    Unhealthy {
        key: ConfigKey,
        /// As in `Continue`.
        started: Revision,
        instances: Vec<Arc<str>>,
        at_ms: u64,
    },
}

/// Reason why a rollout cannot start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RolloutRefusal {
    /// The config does not exist, so a rollback would have no content to return to.
    NoConfig,
    /// The config has a running rollout.
    AlreadyRuns,
    TooMany {
        limit: usize,
    },
}

/// Instances of a guarded service, as the leader knows them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GuardedInstances {
    /// The registry of this node may lack changes from its peers, for example after a start or a
    /// partition.
    Unknown,
    /// The instance list still has the version that was given in `Effect::Observe`, or the rollout
    /// has no guard.
    Unchanged,
    Listed {
        version: u64,
        /// Address of each instance, and whether it is healthy.
        instances: Deferred<BTreeMap<Arc<str>, bool>>,
    },
}

impl Rollout {
    #[must_use]
    pub fn is_running(&self) -> bool {
        matches!(self.state, RolloutState::Pending | RolloutState::Step(_))
    }

    /// Number of the step that follows.
    fn next_step(&self) -> usize {
        match self.state {
            RolloutState::Step(step) => step as usize + 1,
            _ => 0,
        }
    }

    /// Instances that have become unhealthy or have disappeared, and that `self.unhealthy` does not
    /// contain yet.
    fn newly_unhealthy(&self, instances: &BTreeMap<Arc<str>, bool>) -> Vec<Arc<str>> {
        let baseline: BTreeMap<Arc<str>, bool> =
            self.baseline.iter().map(|(address, healthy)| (address.into(), healthy)).collect();
        let was_healthy = baseline.iter().filter(|(_, healthy)| **healthy);
        let lost = was_healthy.filter(|(address, _)| instances.get(*address) != Some(&true));
        // New instances are counted only if the baseline is below its size limit. A full baseline
        // may have been truncated, so an instance that is missing from it may be old.
        let is_complete = baseline.len() < GUARDED_INSTANCES_MAX;
        let new = instances.iter().filter(|(address, healthy)| {
            is_complete && !**healthy && !baseline.contains_key(*address)
        });
        let unhealthy = lost.chain(new).map(|(address, _)| address);
        let uncounted = unhealthy.filter(|address| !self.unhealthy.contains(*address));
        uncounted.take(GUARDED_INSTANCES_MAX).cloned().collect()
    }
}

impl Config {
    /// Buckets of this node's listeners of a key. Those that see another gray version (beta, tag or
    /// labels) are left out, because a rollout does not affect them.
    #[must_use]
    pub fn listener_buckets(&self, key: &ConfigKey) -> Vec<u64> {
        let grays =
            self.published_grays.get(key).into_iter().flat_map(|grays| grays.versions.values());
        let others = grays.filter(|gray| !matches!(gray.rule, GrayRule::Rollout { .. }));
        let others: Vec<_> = others.map(|gray| gray.rule.matcher(key)).collect();
        let audiences = self.listeners.to(key).map(|(_, listened)| &listened.audience);
        let affected = audiences.filter(|audience| !others.iter().any(|takes| takes(audience)));
        affected.filter_map(|audience| audience.bucket(key)).collect()
    }
}

/// Bucket of a client address in the rollouts of a config; a number below 2^63. The formula must
/// never change, because nodes with different program versions must compute the same bucket.
pub(crate) fn bucket_of(key: &ConfigKey, address: &str) -> u64 {
    let digest = Md5::digest(format!("{key} {address}").as_bytes());
    let (first, _) = digest.split_first_chunk().expect("an md5 has 16 bytes");
    u64::from_be_bytes(*first) >> 1
}

/// Returns a bucket limit such that `percent` of the buckets in `listeners` are below it, rounded
/// up to a whole listener. Without listeners, the limit covers `percent` of the whole bucket range.
pub(crate) fn limit_of(percent: u8, mut listeners: Vec<u64>) -> u64 {
    let count = (listeners.len() * usize::from(percent)).div_ceil(100);
    match count.checked_sub(1) {
        _ if percent >= 100 => u64::MAX,
        // Saturates, because the buckets come from other nodes and may have any value.
        Some(last) => listeners.select_nth_unstable(last).1.saturating_add(1),
        None => (1_u64 << 63) / 100 * u64::from(percent),
    }
}
