//! The measured part of a comparison. Times are in seconds, unless a field says otherwise.
//!
//! A comparison takes minutes in a debug build, so the default one ships in `comparison.json`. This
//! command records it and the manual's tables. Without the variable, it checks that they are
//! current.
//!
//! ```sh
//! UPDATE_GOLDENFILES=1 cargo xtask sim recorded_comparison_is_current
//! ```

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Measurements by story name.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
pub struct Results {
    pub(super) costs: BTreeMap<String, Costs>,
    pub(super) effects: BTreeMap<String, Effects>,
}

impl Results {
    pub(super) fn recorded() -> Self {
        serde_json::from_str(include_str!("../../comparison.json"))
            .expect("a test checks the recording")
    }

    /// The content of `comparison.json`. Each story has one line, so that a diff shows which ones
    /// have changed.
    #[must_use]
    pub fn to_json(&self) -> String {
        let costs = json_lines(&self.costs);
        let effects = json_lines(&self.effects);
        format!("{{\"costs\":{{\n{costs}\n}},\"effects\":{{\n{effects}\n}}}}\n")
    }
}

fn json_lines(by_story: &BTreeMap<String, impl Serialize>) -> String {
    let line = |(story, value)| format!("\"{story}\":{}", serde_json::json!(value));
    by_story.iter().map(line).collect::<Vec<_>>().join(",\n")
}

/// The costs of one write at the node in charge, without faults.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Costs {
    /// In milliseconds.
    pub latency: Spread,
    /// Between nodes, without periodic ones. `bytes` is their size, without TCP and TLS.
    pub messages: Spread,
    pub bytes: Spread,
    /// On all nodes together.
    pub fsyncs: Spread,
}

/// What a fault does to a protocol.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Effects {
    pub sides: Vec<Side>,
    /// Acknowledged writes that never reached the node whose data prevails after the fault. Always
    /// report the maximum, because the median is zero if only some runs lose writes.
    pub lost: Spread,
    /// Time from the end of the fault until all nodes agree; `None` if they did not in some run.
    pub agree: Option<Spread>,
}

/// What the client of one side has seen.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Side {
    /// The timelines of the first seed.
    pub write: Vec<Span>,
    pub read: Vec<Span>,
    /// Shares of the fault's duration: writes succeed, reads succeed, reads return a replaced
    /// value.
    pub writes: Spread,
    pub reads: Spread,
    pub stale: Spread,
    /// Longest wait for a successful write during the fault.
    pub pause: Spread,
    /// Median time of the writes that succeed during the fault, in milliseconds; `None` if there
    /// are none in any run.
    pub latency: Option<Spread>,
    /// Age of the oldest acknowledged write that a stale read has missed.
    pub staleness: Spread,
}

/// Start, end, and what is wrong in between.
pub type Span = (f64, f64, Trouble);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Trouble {
    /// Requests fail or wait.
    Refused,
    /// Reads return a replaced value.
    Stale,
}

/// A figure of several seeds.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Spread {
    pub median: f64,
    pub min: f64,
    pub max: f64,
}

impl Spread {
    pub(super) fn of(values: impl IntoIterator<Item = f64>) -> Self {
        let mut values: Vec<f64> = values.into_iter().map(rounded).collect();
        values.sort_by(f64::total_cmp);
        let at = |position: usize| values.get(position).copied().unwrap_or(f64::NAN);
        Self { median: at(values.len() / 2), min: at(0), max: at(values.len().saturating_sub(1)) }
    }
}

pub(super) fn rounded(value: f64) -> f64 {
    // Adding zero turns a negative zero into a positive one.
    (value * 1000.0).round() / 1000.0 + 0.0
}
