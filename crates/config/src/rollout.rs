//! Rollouts: a new content reaches more and more clients, until it becomes the formal version.
//!
//! # Choice of the clients
//!
//! The address of a client determines its bucket, a pseudo-random number. A step reaches all clients whose bucket is
//! below a limit. The limit only grows, so no client returns to the old content in a later step. The leader requests
//! the buckets of all listeners from all nodes and chooses the limit that separates the requested share. With a fixed
//! limit, a step of 10 % would often reach none of five listeners. Clients that connect later fall on either side of
//! the limit.
//!
//! # Messages, and what happens if one is lost
//!
//! ```text
//!  request ──► Start ─► log        the content is a gray version that nobody sees yet
//!  leader's timer ──► Observe ──► Observed ──► Continue ─► log     next step, or the formal version
//!                                         └──► Unhealthy ─► log    the guard counts instances
//! ```
//!
//! * All state is in the log. A new leader restarts the time of the current step, so a step may last longer than
//!   requested, but never shorter.
//! * `Continue` contains the step that it begins, and `Unhealthy` the instances. So a repeated command changes nothing.
//!   If a command is lost, the leader repeats it after its next observation.
//! * Until the leader has received the registry from its peers, it proposes nothing, and the rollout waits.
//!
//! # Guard
//!
//! Before the first step, the leader writes the instances of the guarded service to the log. After that it counts each
//! instance that was healthy and is no longer, and each new instance that is unhealthy. Instances that have disappeared
//! count, too: if an application with a gRPC connection crashes, its instances disappear at once.
//!
//! # Other changes of the config
//!
//! A publish of another content, or a removal, takes effect for all clients at once and ends the rollout. So an urgent
//! correction never waits, and no acknowledged publish is replaced later by an older rollout. A publish of the content
//! that is being rolled out completes the rollout.

mod apply;
mod driver;

pub(crate) use driver::Driver;

use crate::{Author, Command, Config, ConfigKey, Content, GrayRule, Output, Refusal, Reply, check};
use base::{ConnectionId, Duration, Now, RequestId, Revision};
use md5::{Digest, Md5};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maximum number of running rollouts. Not a setting, because `apply` must give the same result on every node.
pub const ROLLOUTS_MAX: usize = 100;
/// Maximum number of running rollouts in one namespace, so that one namespace cannot take all of [`ROLLOUTS_MAX`].
const ROLLOUTS_PER_NAMESPACE_MAX: usize = 20;
/// Maximum number of ended rollouts whose result is kept.
const ENDED_MAX: usize = 100;
/// Maximum number of instances that a guard compares.
pub const GUARDED_INSTANCES_MAX: usize = 10_000;
pub(crate) const STEPS_MAX: usize = 20;
pub(crate) const INTERVAL_MIN: Duration = Duration::from_secs(1);
pub(crate) const INTERVAL_MAX: Duration = Duration::from_secs(7 * 24 * 3600);

/// Steps and guard of a rollout, as requested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolloutPlan {
    /// Share of the clients that have the content during each step, in percent. Must grow, and end with 100.
    pub steps: Vec<u8>,
    /// Duration of each step, also of the last one.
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

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RolloutRequest {
    /// Publish a content to more and more clients, and finally to all.
    Start {
        key: ConfigKey,
        /// As in `Request::Publish`.
        content: Content,
        /// Required md5 of the formal version.
        cas_md5: Option<Arc<str>>,
        plan: Box<RolloutPlan>,
        author: Author,
    },
    /// Roll back the running rollout of a config.
    Stop { key: ConfigKey, author: Author },
    /// Read the running rollout of a config, or the last one.
    Read { key: ConfigKey },
}

/// Running rollout of a config, or the result of the last one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollout {
    pub key: ConfigKey,
    pub plan: RolloutPlan,
    /// md5 of the new content.
    pub md5: Arc<str>,
    /// Log index of the start. Identifies the rollout among those of the same config.
    pub started: Revision,
    /// Wall clock of the start, in milliseconds since 1970.
    pub started_ms: u64,
    pub started_by: Author,
    pub state: RolloutState,
    /// Log index of the last change of `state`.
    pub changed: Revision,
    /// Wall clock of the last change of `state`, in milliseconds since 1970.
    pub changed_ms: u64,
    /// Author of the command that changed `state`. For steps, the author of the rollout.
    pub changed_by: Author,
    /// Guarded instances before the first step: address, and whether the instance was healthy. Empty after the end.
    pub baseline: BTreeMap<Arc<str>, bool>,
    /// Addresses of the instances that have become unhealthy or disappeared since the first step.
    pub unhealthy: BTreeSet<Arc<str>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RolloutState {
    /// The leader has not yet read the listeners and instances. No client has the content.
    Pending,
    /// Number of the current step, starting at 0.
    Step(u32),
    /// The content is the formal version.
    Published,
    /// The guard has rolled back the rollout.
    GuardFailed,
    /// A client request has rolled back the rollout.
    Stopped,
    /// Another change of the config has ended the rollout.
    Replaced,
}

/// Replicated change of a rollout. All times are wall clocks of the proposing node, in milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RolloutCommand {
    /// Replicated form of `RolloutRequest::Start`.
    Start {
        key: ConfigKey,
        content: Arc<str>,
        /// Computed by the proposing node.
        md5: Arc<str>,
        /// Required md5 of the formal version.
        cas_md5: Option<Arc<str>>,
        plan: Box<RolloutPlan>,
        author: Author,
        at_ms: u64,
    },
    /// Begins a step, or publishes the content after the last one. Proposed by the leader.
    Continue {
        key: ConfigKey,
        /// Start of the rollout. The command has no effect on other rollouts of the config.
        started: Revision,
        /// Step to begin. The command has no effect unless this is the next step.
        step: u32,
        /// The step reaches the clients with a bucket below this limit ([`GrayRule::Rollout`]).
        below: u64,
        /// Guarded instances before the first step: address, and whether the instance is healthy. Empty in later steps.
        baseline: BTreeMap<Arc<str>, bool>,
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
    /// Replicated form of `RolloutRequest::Stop`.
    Stop { key: ConfigKey, author: Author, at_ms: u64 },
}

/// Reason why a rollout cannot start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RolloutRefusal {
    /// The config does not exist, so there is no content to return to.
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
    /// The node has not yet received the registry from its peers.
    Unknown,
    /// The list still has the version from the `Observe`, or the rollout has no guard.
    Unchanged,
    Listed {
        version: u64,
        /// Address of each instance, and whether it is healthy.
        instances: BTreeMap<Arc<str>, bool>,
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

    /// Instances that have become unhealthy or disappeared, and are not counted yet.
    fn newly_unhealthy(&self, instances: &BTreeMap<Arc<str>, bool>) -> Vec<Arc<str>> {
        let was_healthy = self.baseline.iter().filter(|(_, healthy)| **healthy);
        let lost = was_healthy.filter(|(address, _)| instances.get(*address) != Some(&true));
        // A baseline at its size limit may omit instances, so an instance that is missing from it need not be new.
        let is_complete = self.baseline.len() < GUARDED_INSTANCES_MAX;
        let new = instances.iter().filter(|(address, healthy)| {
            is_complete && !**healthy && !self.baseline.contains_key(*address)
        });
        let unhealthy = lost.chain(new).map(|(address, _)| address);
        let uncounted = unhealthy.filter(|address| !self.unhealthy.contains(*address));
        uncounted.take(GUARDED_INSTANCES_MAX).cloned().collect()
    }
}

impl Config {
    /// Buckets of the clients on this node that listen to a config and have no other gray version.
    #[must_use]
    pub fn listener_buckets(&self, key: &ConfigKey) -> Vec<u64> {
        let grays = self.published_grays.get(key);
        let audiences = self.listeners.to(key).into_iter().map(|listener| listener.audience);
        audiences
            .filter(|audience| {
                let gray = grays.and_then(|grays| grays.of(audience));
                gray.is_none_or(|gray| matches!(gray.rule, GrayRule::Rollout { .. }))
            })
            .filter_map(|audience| audience.bucket(key))
            .collect()
    }

    pub(crate) fn rollout_request(
        &self,
        now: Now,
        to: ConnectionId,
        id: RequestId,
        request: RolloutRequest,
    ) -> Result<Output, Refusal> {
        let at_ms = now.unix_ms;
        let command = match request {
            RolloutRequest::Start { key, content, cas_md5, plan, author } => {
                self.check(&key, &content)?;
                check::rollout_plan(&plan)?;
                check::author(&author)?;
                let (content, md5) = content.into_parts();
                RolloutCommand::Start { key, content, md5, cas_md5, plan, author, at_ms }
            }
            RolloutRequest::Stop { key, author } => {
                check::key(&key)?;
                check::author(&author)?;
                RolloutCommand::Stop { key, author, at_ms }
            }
            RolloutRequest::Read { key } => {
                let reply = Reply::Rollout(self.rollouts.get(&key).cloned());
                return Ok(Output::Reply { to, id, reply });
            }
        };
        Ok(Output::Propose { to, id, command: Command::Rollout(command) })
    }
}

/// Bucket of a client address in the rollouts of a config, below 2^63. It must never change, because nodes of different
/// versions share a log.
pub(crate) fn bucket_of(key: &ConfigKey, address: &str) -> u64 {
    let digest = Md5::digest(format!("{key} {address}").as_bytes());
    let (first, _) = digest.split_first_chunk().expect("an md5 has 16 bytes");
    u64::from_be_bytes(*first) >> 1
}

/// Bucket limit of a step that reaches `percent` of the listeners, rounded up. Without listeners, `percent` of all
/// possible buckets are below the limit.
pub(crate) fn limit_of(percent: u8, mut listeners: Vec<u64>) -> u64 {
    listeners.sort_unstable();
    let count = (listeners.len() * usize::from(percent)).div_ceil(100);
    match count.checked_sub(1).and_then(|last| listeners.get(last)) {
        _ if percent >= 100 => u64::MAX,
        // Saturates, because the buckets come from other nodes and may have any value.
        Some(last) => last.saturating_add(1),
        None => (1_u64 << 63) / 100 * u64::from(percent),
    }
}
