//! Result of one round of a workload with one server.

use crate::{problem::WrongReply, process::Memory};
use std::time::Duration;

/// One row of the table. Values that the workload does not measure are `None`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Row {
    pub(crate) workload: String,
    pub(crate) server: &'static str,
    pub(crate) round: u8,
    pub(crate) measure: Measure,
    /// The geometric means in which this row counts.
    pub(crate) categories: &'static [&'static str],
    pub(crate) operations: u64,
    /// Operations before the measurement, which counters of the server include.
    pub(crate) warm_up_operations: u64,
    pub(crate) per_second: Option<f64>,
    /// Server CPU per operation, in µs.
    pub(crate) cpu_micros: Option<f64>,
    /// Server CPU, in percent of one core.
    pub(crate) cpu_percent: Option<f64>,
    pub(crate) p50: Option<Duration>,
    pub(crate) p99: Option<Duration>,
    pub(crate) longest: Option<Duration>,
    pub(crate) memory: Option<Memory>,
    /// Bytes per second between the nodes of a cluster.
    pub(crate) link_bytes: Option<f64>,
    pub(crate) wrong: u64,
    pub(crate) first_wrong: Option<WrongReply>,
}

/// The figure of a row by which servers are compared.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) enum Measure {
    #[default]
    Cpu,
    CpuShare,
    P50,
    P99,
    Longest,
    Rate,
    Memory,
    /// A figure that has no column, with its unit.
    Other(f64, &'static str),
}

impl Row {
    pub(crate) fn of(workload: &str, value: f64, unit: &'static str) -> Self {
        Self::default().with_measure(workload, Measure::Other(value, unit))
    }

    pub(crate) fn with_measure(self, workload: &str, measure: Measure) -> Self {
        Self { workload: workload.to_owned(), measure, ..self }
    }

    /// Names the workload. Its measure is the CPU cost, or the p99 latency if CPU was not measured.
    pub(crate) fn with_name(self, workload: &str) -> Self {
        let cpu = self.cpu_micros.map(|_| Measure::Cpu);
        let measure = cpu.or(self.cpu_percent.map(|_| Measure::CpuShare)).unwrap_or(Measure::P99);
        self.with_measure(workload, measure)
    }

    /// Adds the result of a check. A wrong one fails the run.
    pub(crate) fn check(&mut self, result: Result<(), WrongReply>) {
        if let Err(wrong) = result {
            self.wrong += 1;
            self.first_wrong.get_or_insert(wrong);
        }
    }

    pub(crate) fn measured(&self) -> (Option<f64>, &'static str) {
        match self.measure {
            Measure::Cpu => (self.cpu_micros, "µs CPU"),
            Measure::CpuShare => (self.cpu_percent, "% CPU"),
            Measure::P50 => (self.p50.map(millis), "ms p50"),
            Measure::P99 => (self.p99.map(millis), "ms p99"),
            Measure::Longest => (self.longest.map(millis), "ms at most"),
            Measure::Rate => (self.per_second, "per s"),
            Measure::Memory => (self.memory.map(|it| megabytes(it.rss_bytes)), "MB"),
            Measure::Other(value, unit) => (Some(value), unit),
        }
    }

    /// The measured figure, and its unit.
    pub(crate) fn figure(&self) -> (String, &'static str) {
        let (value, unit) = self.measured();
        (
            shown(value, if value.is_some_and(|it| it < 10.0 && it.fract() > 0.0) { 2 } else { 0 }),
            unit,
        )
    }

    /// Cost of this row relative to another one. Less is better, so a rate is inverted.
    pub(crate) fn cost_beside(&self, other: &Self) -> Option<f64> {
        let ratio = self.measured().0? / other.measured().0?;
        Some(if self.measure == Measure::Rate { ratio.recip() } else { ratio })
            .filter(|it| it.is_normal())
    }
}

pub(crate) fn millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1e3
}

pub(crate) fn megabytes(bytes: u64) -> f64 {
    bytes as f64 / 1e6
}

pub(crate) fn shown(value: Option<f64>, digits: usize) -> String {
    value.map_or_else(String::new, |value| format!("{value:.digits$}"))
}
