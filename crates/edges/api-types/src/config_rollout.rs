//! Rollouts: a new content of a config is given to a growing share of its clients.

use crate::dates::rfc3339;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Rollout to start.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RolloutStart {
    /// New content.
    pub content: Arc<str>,
    /// Key of an encrypted content, itself encrypted by the client; empty for plain text. Required
    /// if the content replaces another one that is encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encrypted_data_key: Option<Arc<str>>,
    /// Share of the listeners that have the content during each step, in percent. The values must
    /// increase, and the last must be 100.
    pub steps: Vec<u8>,
    /// Duration of each step in milliseconds, from 1 s to 7 days. After the last step, the content
    /// becomes the formal version.
    pub interval_ms: u64,
    /// Condition that rolls back the rollout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guard: Option<RolloutGuard>,
}

/// Condition that rolls back a rollout.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RolloutGuard {
    /// Service in the namespace of the config: its name, or `GROUP@@NAME`.
    pub service: Arc<str>,
    /// Maximum number of instances that may become unhealthy or disappear. If it is exceeded, the
    /// rollout is rolled back.
    #[serde(default)]
    pub max_unhealthy: u32,
}

/// Running rollout of a config, or the result of the last one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Rollout {
    /// Namespace of the config.
    pub namespace: Arc<str>,
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// Progress or result.
    pub state: RolloutState,
    /// md5 of the new content.
    pub md5: Arc<str>,
    /// Share of the listeners that have the content, in percent.
    pub percent: u8,
    /// Share of the listeners during each step, in percent.
    pub steps: Vec<u8>,
    /// Duration of each step, in milliseconds.
    pub interval_ms: u64,
    /// Guard of the rollout, with its service as `GROUP@@NAME`. Absent if there is no guard, or if
    /// the client may not read the service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guard: Option<RolloutGuard>,
    /// Instances of the guard's service that have become unhealthy or disappeared since the first
    /// step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unhealthy: Vec<Arc<str>>,
    /// Time of the start.
    pub started_at: String,
    /// Log index of the start, for the header `If-Match` of a rollback.
    #[serde(default)]
    pub revision: u64,
    /// User who started the rollout. Empty without a login.
    pub started_by: Arc<str>,
    /// Time when the current step began, or when the rollout ended. Before the first step, the time
    /// of the start.
    pub changed_at: String,
    /// User whose request ended the rollout. Otherwise the user who started it.
    pub changed_by: Arc<str>,
    /// Earliest time of the next step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_at: Option<String>,
}

/// Progress or result of a rollout.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RolloutState {
    /// No client has the content yet, because the leader is still collecting the config's listeners
    /// and the instances of the guard's service.
    Pending,
    /// Some clients have the content.
    Running,
    /// The content is the formal version.
    Published,
    /// Too many instances became unhealthy. All clients have the former content again.
    GuardFailed,
    /// A user has rolled back the rollout. All clients have the former content again.
    Stopped,
    /// The config was published or removed in the meantime, which ended the rollout.
    Replaced,
}

impl From<&config::Rollout> for Rollout {
    fn from(rollout: &config::Rollout) -> Self {
        let (plan, key) = (&rollout.plan, &rollout.key);
        let percent = match rollout.state {
            config::RolloutState::Step(step) => plan.steps.get(step as usize).copied(),
            config::RolloutState::Published => Some(100),
            _ => None,
        };
        let state = match rollout.state {
            config::RolloutState::Pending => RolloutState::Pending,
            config::RolloutState::Step(_) => RolloutState::Running,
            config::RolloutState::Published => RolloutState::Published,
            config::RolloutState::GuardFailed => RolloutState::GuardFailed,
            config::RolloutState::Stopped => RolloutState::Stopped,
            config::RolloutState::Replaced => RolloutState::Replaced,
        };
        let guard = plan.guard.as_ref().map(|guard| {
            let service = format!("{}@@{}", guard.service.group, guard.service.name).into();
            RolloutGuard { service, max_unhealthy: guard.max_unhealthy }
        });
        let next_ms = rollout.changed_ms.saturating_add(plan.interval_ms);
        Self {
            namespace: Arc::clone(&key.namespace),
            group: Arc::clone(&key.group),
            data_id: Arc::clone(&key.data_id),
            state,
            md5: Arc::clone(&rollout.md5),
            percent: percent.unwrap_or(0),
            steps: plan.steps.clone(),
            interval_ms: plan.interval_ms,
            guard,
            unhealthy: rollout.unhealthy.iter().cloned().collect(),
            started_at: rfc3339(rollout.started_ms),
            revision: rollout.started.0,
            started_by: Arc::clone(&rollout.started_by.user),
            changed_at: rfc3339(rollout.changed_ms),
            changed_by: Arc::clone(&rollout.changed_by.user),
            next_at: (state == RolloutState::Running).then(|| rfc3339(next_ms)),
        }
    }
}
