//! The checkers. Each one verifies one guarantee over the history of a run, independently of the
//! others.

mod coverage;
mod durable;
mod empty_push;
mod fault_periods;
mod floors;
mod formed;
mod gone;
mod instances;
mod leaders;
mod leaderships;
mod linear;
mod listen;
mod living;
mod locks;
mod minority;
mod persistent;
mod readiness;
mod replicas;
mod requests;
mod stale;
#[cfg(test)]
mod test_history;
mod versions;
mod views;

pub use coverage::{Counts, Coverage};
pub(crate) use instances::ORPHAN_TIME;
pub(crate) use persistent::uncertain_instances;
pub(crate) use readiness::{NodeSample, ReadinessChecker};

use crate::{
    history::{ClientEvent, Event, History},
    world::Lifetimes,
};
use base::Instant;

#[derive(Debug)]
pub struct Findings {
    pub checker: &'static str,
    pub counts: Counts,
    pub violations: Vec<String>,
}

impl Findings {
    fn of(checker: &'static str) -> Self {
        Self { checker, counts: Counts::default(), violations: Vec::new() }
    }
}

/// Checks the history of nodes with the default lifetimes.
#[must_use]
pub fn check(history: &History) -> Vec<Findings> {
    check_with(history, Lifetimes::default())
}

pub(crate) fn check_with(history: &History, lifetimes: Lifetimes) -> Vec<Findings> {
    let instances = instances::InstanceHistory::read(history).with_lifetimes(lifetimes);
    vec![
        sound(history),
        linear::check(history),
        listen::check(history),
        durable::check(history),
        living::check(&instances),
        gone::check(&instances),
        versions::check(history),
        empty_push::check(&instances),
        persistent::check(history),
        locks::check(history),
        formed::check(history),
        leaders::check(history),
        replicas::check(history),
        stale::check(history),
        floors::check(history),
        minority::check(history),
        views::check(history),
    ]
}

/// Checks that no reply contradicts itself.
fn sound(history: &History) -> Findings {
    let mut findings = Findings::of("sound");
    for (at, event) in history {
        if let Event::Client { event, .. } = event {
            findings.counts.required += 1;
            if let ClientEvent::Contradiction(what) = event {
                findings.violations.push(format!("{}: {what}", seconds(*at)));
            }
        }
    }
    findings
}

/// Violations found by all checkers, each with the name of its checker.
#[must_use]
pub fn violations(history: &History) -> Vec<String> {
    let named = |findings: Findings| {
        findings.violations.into_iter().map(move |what| format!("{}: {what}", findings.checker))
    };
    check(history).into_iter().flat_map(named).collect()
}

/// Formats a time for reports.
pub(crate) fn seconds(at: Instant) -> String {
    format!("{:.3} s", at.as_nanos() as f64 / 1e9)
}
