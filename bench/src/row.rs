//! Result of a workload, and the table of all results.

use crate::{problem::WrongReply, process::Memory};
use comfy_table::{CellAlignment, Table};
use std::{collections::BTreeMap, time::Duration};

/// One row of the table. Values that the workload does not measure are `None`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Row {
    pub(crate) workload: String,
    pub(crate) server: &'static str,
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

    /// Fails the run if this row costs more than `ratio_max` times the `other` one, or if either
    /// was not measured.
    pub(crate) fn check_ratio(&mut self, other: &Self, ratio_max: f64) {
        let ratio = self.cost_beside(other);
        if ratio.is_none_or(|ratio| ratio > ratio_max) {
            let text = format!("{} times the cost of '{}'", shown(ratio, 2), other.workload);
            self.check(Err(WrongReply(text)));
        }
    }

    fn measured(&self) -> (Option<f64>, &'static str) {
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

fn millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1e3
}

fn megabytes(bytes: u64) -> f64 {
    bytes as f64 / 1e6
}

fn shown(value: Option<f64>, digits: usize) -> String {
    value.map_or_else(String::new, |value| format!("{value:.digits$}"))
}

/// The rows of each workload, in the order of their first appearance.
pub(crate) fn by_workload(rows: &[Row]) -> Vec<Vec<&Row>> {
    let mut groups: Vec<Vec<&Row>> = Vec::new();
    for row in rows {
        match groups.iter_mut().find(|group| group[0].workload == row.workload) {
            Some(group) => group.push(row),
            None => groups.push(vec![row]),
        }
    }
    groups
}

/// For each workload that both have run: the row of the first server, that of `peer`, and the ratio
/// of their costs.
pub(crate) fn pairs<'a>(rows: &'a [Row], peer: &str) -> Vec<(&'a Row, &'a Row, f64)> {
    let pair = |group: Vec<&'a Row>| {
        let other = *group[1..].iter().find(|row| row.server == peer)?;
        Some((group[0], other, group[0].cost_beside(other)?))
    };
    by_workload(rows).into_iter().filter_map(pair).collect()
}

/// One line for each category, with the geometric mean and the worst of its ratios to `peer`.
pub(crate) fn summary(rows: &[Row], peer: &str) -> Vec<String> {
    let mut categories: BTreeMap<&str, Vec<f64>> = BTreeMap::new();
    for (own, _, ratio) in pairs(rows, peer) {
        for category in own.categories {
            categories.entry(category).or_default().push(ratio);
        }
    }
    let line = |(category, ratios): (&str, Vec<f64>)| {
        let count = ratios.len();
        let mean = (ratios.iter().map(|ratio| ratio.ln()).sum::<f64>() / count as f64).exp();
        let worst = ratios.into_iter().fold(0.0, f64::max);
        format!("{category} ÷ {peer}, {count} rows: geometric mean {mean:.2}, worst {worst:.2}")
    };
    categories.into_iter().map(line).collect()
}

/// Formats all rows as a table. `ratio` is the cost of the first server relative to that of the
/// row.
pub(crate) fn table(rows: &[Row]) -> Table {
    let mut table = Table::new();
    table.load_style(comfy_table::presets::NOTHING);
    table.set_header(
        "workload,server,figure,ratio,ops/s,CPU µs/op,p50 ms,p99 ms,RSS MB,anon MB,link B/s,wrong"
            .split(','),
    );
    for group in by_workload(rows) {
        for (place, row) in group.iter().enumerate() {
            let (figure, unit) = row.figure();
            table.add_row([
                row.workload.clone(),
                row.server.to_owned(),
                format!("{figure} {unit}"),
                shown(group[0].cost_beside(row).filter(|_| place > 0), 2),
                shown(row.per_second, 0),
                shown(row.cpu_micros, 1),
                shown(row.p50.map(millis), 3),
                shown(row.p99.map(millis), 3),
                shown(row.memory.map(|it| megabytes(it.rss_bytes)), 1),
                shown(row.memory.map(|it| megabytes(it.anonymous_bytes)), 1),
                shown(row.link_bytes, 0),
                row.wrong.to_string(),
            ]);
        }
    }
    for column in table.column_iter_mut().skip(2) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratio_fails_above_its_limit_and_without_a_figure() {
        for (cpu_micros, wrong) in [(Some(11.5), 0), (Some(12.5), 1), (Some(0.0), 1), (None, 1)] {
            let mut row = Row { cpu_micros, ..Row::default() };
            row.check_ratio(&Row { cpu_micros: Some(10.0), ..Row::default() }, 1.2);
            assert_eq!(row.wrong, wrong);
        }
    }
}
