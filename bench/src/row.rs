//! Result of a workload, and the table of all results.

use crate::problem::WrongReply;
use comfy_table::{CellAlignment, Table};
use std::time::Duration;

/// One row of the table. Values that the workload does not measure are `None`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Row {
    pub(crate) workload: String,
    pub(crate) server: &'static str,
    pub(crate) goal: Option<Goal>,
    pub(crate) operations: u64,
    pub(crate) per_second: Option<f64>,
    /// Server CPU per operation, in µs.
    pub(crate) cpu_micros: Option<f64>,
    /// Server CPU, in percent of one core.
    pub(crate) cpu_percent: Option<f64>,
    pub(crate) p50: Option<Duration>,
    pub(crate) p99: Option<Duration>,
    pub(crate) rss_bytes: Option<u64>,
    /// Bytes per second between the nodes of a cluster.
    pub(crate) link_bytes: Option<f64>,
    pub(crate) wrong: u64,
    pub(crate) first_wrong: Option<WrongReply>,
}

/// Upper limit that a workload should stay below.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Goal {
    /// Server CPU per operation, in µs.
    CpuMicros(f64),
    /// Server CPU per operation of a v3 call, relative to its twin: the equivalent v1 call in the
    /// same run. Only this goal can fail a run, because the others depend on the machine.
    Twin {
        cpu_micros: f64,
        ratio_max: f64,
    },
    /// Server CPU, in percent of one core.
    CpuPercent(f64),
    P99Millis(f64),
    RssMegabytes(f64),
}

impl Row {
    pub(crate) fn with_goal(mut self, workload: &str, goal: Goal) -> Self {
        self.workload = workload.to_owned();
        self.goal = Some(goal);
        self
    }

    /// Sets the name of the workload, for a row without a goal.
    pub(crate) fn with_name(mut self, workload: &str) -> Self {
        self.workload = workload.to_owned();
        self
    }

    /// The measured value to compare with the goal. Without a goal, it is the CPU cost, or the p99
    /// latency if CPU was not measured.
    fn measured(&self) -> Option<f64> {
        match self.goal {
            None => self.cpu_micros.or(self.cpu_percent).or(self.p99.map(millis)),
            Some(Goal::CpuMicros(_) | Goal::Twin { .. }) => self.cpu_micros,
            Some(Goal::CpuPercent(_)) => self.cpu_percent,
            Some(Goal::P99Millis(_)) => self.p99.map(millis),
            Some(Goal::RssMegabytes(_)) => self.rss_bytes.map(megabytes),
        }
    }

    /// Whether the call costs more than `ratio_max` times its v1 twin. Also true if either call was
    /// not measured.
    pub(crate) fn exceeds_twin(&self) -> bool {
        let Some(Goal::Twin { cpu_micros: twin, ratio_max }) = self.goal else { return false };
        twin == 0.0 || self.cpu_micros.is_none_or(|own| own > twin * ratio_max)
    }

    fn goal_result(&self) -> String {
        let (limit, unit) = match self.goal {
            None => return String::new(),
            Some(Goal::Twin { cpu_micros: twin, .. }) => {
                let result = if self.exceeds_twin() { "failed" } else { "met" };
                return format!(
                    "×{} of v1: {result}",
                    shown(self.cpu_micros.map(|own| own / twin), 2)
                );
            }
            Some(Goal::CpuMicros(limit)) => (limit, "µs/op"),
            Some(Goal::CpuPercent(limit)) => (limit, "% CPU"),
            Some(Goal::P99Millis(limit)) => (limit, "ms p99"),
            Some(Goal::RssMegabytes(limit)) => (limit, "MB"),
        };
        match self.measured() {
            None => format!("{limit} {unit}: not measured"),
            Some(value) if value <= limit => format!("{limit} {unit}: met"),
            Some(value) => format!("{limit} {unit}: ×{:.1}", value / limit),
        }
    }
}

fn millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1e3
}

fn megabytes(bytes: u64) -> f64 {
    bytes as f64 / 1e6
}

fn shown(value: Option<f64>, digits: usize) -> String {
    value.map_or_else(String::new, |value| format!("{value:.digits$}"))
}

/// Formats all rows as a table. With several servers, the further rows of each workload contain their cost
/// relative to the first server.
pub(crate) fn table(rows: &[Row]) -> Table {
    let mut table = Table::new();
    table.load_style(comfy_table::presets::UTF8_HORIZONTAL_ONLY);
    table.set_header([
        "workload",
        "server",
        "ops",
        "ops/s",
        "CPU µs/op",
        "CPU %",
        "p50 ms",
        "p99 ms",
        "RSS MB",
        "link B/s",
        "wrong",
        "goal",
        "ratio",
    ]);
    for row in rows {
        let first = rows.iter().find(|other| other.workload == row.workload);
        let ratio = first.filter(|first| first.server != row.server).and_then(|first| {
            Some(format!("{:.2}", row.measured()? / first.measured().filter(|own| *own > 0.0)?))
        });
        table.add_row([
            row.workload.clone(),
            row.server.to_owned(),
            row.operations.to_string(),
            shown(row.per_second, 0),
            shown(row.cpu_micros, 1),
            shown(row.cpu_percent, 2),
            shown(row.p50.map(millis), 3),
            shown(row.p99.map(millis), 3),
            shown(row.rss_bytes.map(megabytes), 1),
            shown(row.link_bytes, 0),
            row.wrong.to_string(),
            row.goal_result(),
            ratio.unwrap_or_default(),
        ]);
    }
    for column in table.column_iter_mut().skip(2).take(9) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cost_above_twin_fails_only_beyond_noise() {
        let row = |cpu_micros, goal| Row { cpu_micros, goal: Some(goal), ..Row::default() };
        let twin = Goal::Twin { cpu_micros: 10.0, ratio_max: 1.2 };
        assert_eq!(row(Some(11.5), twin).goal_result(), "×1.15 of v1: met");
        assert_eq!(row(Some(12.5), twin).goal_result(), "×1.25 of v1: failed");
        assert!(row(None, twin).exceeds_twin());
        assert!(!row(Some(12.5), Goal::CpuMicros(10.0)).exceeds_twin());
    }
}
