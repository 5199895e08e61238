//! Load of the nodes by minute.

use crate::dates::{parse_rfc3339, rfc3339};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, ops::Range};

const MINUTE_MS: u64 = 60_000;
/// Maximum number of steps: one day.
const STEPS_MAX: u64 = 24 * 60;

/// Per-minute counts of registrations, pushes, config writes and requests. The lists begin with the
/// first minute for which any node has counts, so the period can be shorter than requested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Load {
    /// Length of each step in seconds: one minute.
    pub step_s: u64,
    /// Start of the first step.
    pub from: String,
    /// Registrations and changes of instances.
    pub registrations: Vec<u64>,
    /// Service lists sent to subscribers.
    pub pushes: Vec<u64>,
    /// Published and removed configs.
    pub config_writes: Vec<u64>,
    /// Responses over HTTP and gRPC.
    pub requests: Vec<u64>,
    /// Nodes that did not answer. Their load is not included.
    pub silent: Vec<String>,
}

impl Load {
    /// Load of one node in the complete minutes from `from_ms` to `to_ms`, for at most one day.
    /// Minutes before the first entry of `minutes` are left out, because the node was not running
    /// then.
    pub fn of_node(minutes: &[edge::LoadMinute], from_ms: u64, to_ms: u64) -> Self {
        let first_known = minutes.first().map_or(u64::MAX, |one| one.minute);
        let known = minutes.iter().map(|one| (one.minute, one.load)).collect();
        Self::new(&known, first_known.max(from_ms / MINUTE_MS)..to_ms / MINUTE_MS, Vec::new())
    }

    /// Sums the counts of several nodes.
    pub fn of_parts(parts: &[Self], silent: Vec<String>) -> Self {
        let mut minutes: BTreeMap<u64, edge::Load> = BTreeMap::new();
        for part in parts {
            for (start_ms, load) in part.steps() {
                let sum = minutes.entry(start_ms / MINUTE_MS).or_default();
                *sum = sum.with(load, u64::saturating_add);
            }
        }
        let start = parts.iter().map(|part| part.period().start).min().unwrap_or_default();
        let end = parts.iter().map(|part| part.period().end).max().unwrap_or_default();
        Self::new(&minutes, start..end, silent)
    }

    fn new(minutes: &BTreeMap<u64, edge::Load>, period: Range<u64>, silent: Vec<String>) -> Self {
        let start = period.start.clamp(period.end.saturating_sub(STEPS_MAX), period.end);
        let series = |number: fn(&edge::Load) -> u64| {
            (start..period.end).map(|minute| minutes.get(&minute).map_or(0, number)).collect()
        };
        Self {
            step_s: MINUTE_MS / 1_000,
            from: rfc3339(start * MINUTE_MS),
            registrations: series(|load| load.registrations),
            pushes: series(|load| load.pushes),
            config_writes: series(|load| load.config_writes),
            requests: series(|load| load.requests),
            silent,
        }
    }

    /// The period as a range of minutes since 1970.
    fn period(&self) -> Range<u64> {
        let start = parse_rfc3339(&self.from).unwrap_or_default() / MINUTE_MS;
        start..start + self.requests.len() as u64
    }

    /// Iterates over the steps, as pairs of start time in Unix milliseconds and counts.
    pub fn steps(&self) -> impl Iterator<Item = (u64, edge::Load)> + '_ {
        let number = |series: &[u64], at| series.get(at).copied().unwrap_or_default();
        let load = move |at| edge::Load {
            registrations: number(&self.registrations, at),
            pushes: number(&self.pushes, at),
            config_writes: number(&self.config_writes, at),
            requests: number(&self.requests, at),
        };
        self.period().zip(0..).map(move |(minute, at)| (minute * MINUTE_MS, load(at)))
    }
}
