//! Switches that operators can set for the whole registry at runtime. They are part of the
//! replicated state.

use crate::Refusal;
use serde::{Deserialize, Serialize};

/// Allowed intervals between beats, in milliseconds. The maximum is half of the default time after
/// which an instance without beats becomes unhealthy.
pub const BEAT_INTERVAL_MS: std::ops::RangeInclusive<u32> = 1_000..=7_500;

/// Status that the registry reports instead of its actual one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServerStatus {
    /// Serves all requests.
    Up,
    /// Refuses requests over HTTP.
    Down,
    /// Same effect as `Down`.
    Starting,
    /// Same effect as `Down`.
    Paused,
    /// Accepts only writes over HTTP.
    WriteOnly,
    /// Accepts only reads over HTTP.
    ReadOnly,
}

/// Current values of all switches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Switches {
    /// Status to report; `None` means the actual status.
    pub status: Option<ServerStatus>,
    /// Whether new views are pushed to subscribers. Changes made while this is off are pushed
    /// together when it is on again.
    pub push: bool,
    /// Whether health checks are on, both for beats and for persistent instances.
    pub health_check: bool,
    /// Stored and shown, without effect. Nacos nodes can switch `health_check` off when members
    /// join or leave. This is not needed here, because silence is measured on a clock that stops
    /// while a node cannot receive beats.
    pub auto_change_health_check: bool,
    /// Whether clients may omit the instance in their beats.
    pub light_beat: bool,
    /// Interval between beats that HTTP clients are asked to use, in milliseconds; `None` means the
    /// value in the node's settings.
    pub beat_interval_ms: Option<u32>,
}

impl Default for Switches {
    fn default() -> Self {
        Self {
            status: None,
            push: true,
            health_check: true,
            auto_change_health_check: true,
            light_beat: true,
            beat_interval_ms: None,
        }
    }
}

/// A switch with its new value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Switch {
    /// See `Switches::status`.
    Status(Option<ServerStatus>),
    /// See `Switches::push`.
    Push(bool),
    /// See `Switches::health_check`.
    HealthCheck(bool),
    /// See `Switches::auto_change_health_check`.
    AutoChangeHealthCheck(bool),
    /// See `Switches::light_beat`.
    LightBeat(bool),
    /// See `Switches::beat_interval_ms`.
    BeatInterval(u32),
}

impl Switches {
    /// Returns the switches with one of them changed.
    #[must_use]
    pub fn with(mut self, switch: Switch) -> Self {
        match switch {
            Switch::Status(status) => self.status = status,
            Switch::Push(on) => self.push = on,
            Switch::HealthCheck(on) => self.health_check = on,
            Switch::AutoChangeHealthCheck(on) => self.auto_change_health_check = on,
            Switch::LightBeat(on) => self.light_beat = on,
            Switch::BeatInterval(ms) => self.beat_interval_ms = Some(ms),
        }
        self
    }
}

/// Checks everything that does not depend on the state.
pub(super) fn check(switch: Switch) -> Result<(), Refusal> {
    match switch {
        Switch::BeatInterval(ms) if !BEAT_INTERVAL_MS.contains(&ms) => Err(Refusal::OutOfRange {
            what: "clientBeatInterval",
            min: *BEAT_INTERVAL_MS.start(),
            max: *BEAT_INTERVAL_MS.end(),
        }),
        Switch::Status(_)
        | Switch::Push(_)
        | Switch::HealthCheck(_)
        | Switch::AutoChangeHealthCheck(_)
        | Switch::LightBeat(_)
        | Switch::BeatInterval(_) => Ok(()),
    }
}
