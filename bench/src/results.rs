//! Combines the rounds of each workload, and compares the servers.

use crate::row::{Row, megabytes, millis, shown};
use comfy_table::{CellAlignment, Table};
use std::{collections::BTreeMap, fmt};

/// The rounds of one workload with one server. There is at least one.
struct Rounds<'a>(Vec<&'a Row>);

impl<'a> Rounds<'a> {
    /// The round with the median figure.
    fn median(&self) -> &'a Row {
        let figure = |row: &Row| row.measured().0.unwrap_or_default();
        let mut rows = self.0.clone();
        rows.sort_by(|a, b| figure(a).total_cmp(&figure(b)));
        rows[rows.len() / 2]
    }

    /// Compares within each round, so that a drift of the machine's speed cancels out.
    fn cost_beside(&self, other: &Self) -> Option<Ratio> {
        let ratio = |own: &&Row| own.cost_beside(other.0.iter().find(|it| it.round == own.round)?);
        let mut ratios: Vec<f64> = self.0.iter().filter_map(ratio).collect();
        ratios.sort_by(f64::total_cmp);
        Some(Ratio {
            min: *ratios.first()?,
            median: ratios[ratios.len() / 2],
            max: *ratios.last()?,
        })
    }
}

/// Cost of the first server relative to another one, over all rounds.
#[derive(Clone, Copy)]
pub(crate) struct Ratio {
    pub(crate) min: f64,
    pub(crate) median: f64,
    pub(crate) max: f64,
}

impl fmt::Display for Ratio {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.2}", self.median)?;
        if self.min < self.max {
            write!(f, " ({:.2}–{:.2})", self.min, self.max)?;
        }
        Ok(())
    }
}

/// Groups the rows that have the same key, in the order of their first appearance.
fn group_by<'a>(
    rows: impl IntoIterator<Item = &'a Row>,
    key: impl Fn(&Row) -> &str,
) -> impl Iterator<Item = Vec<&'a Row>> {
    let mut groups: Vec<Vec<&Row>> = Vec::new();
    for row in rows {
        match groups.iter_mut().find(|group| key(group[0]) == key(row)) {
            Some(group) => group.push(row),
            None => groups.push(vec![row]),
        }
    }
    groups.into_iter()
}

/// For each workload, the rounds of each server.
fn by_workload(rows: &[Row]) -> impl Iterator<Item = Vec<Rounds<'_>>> {
    group_by(rows, |row| &row.workload)
        .map(|rows| group_by(rows, |row| row.server).map(Rounds).collect())
}

/// For each workload that both have run: the median round of the first server, that of `peer`, and
/// the ratio of their costs.
pub(crate) fn pairs<'a>(rows: &'a [Row], peer: &str) -> Vec<(&'a Row, &'a Row, Ratio)> {
    let pair = |servers: Vec<Rounds<'a>>| {
        let (own, others) = servers.split_first()?;
        let other = others.iter().find(|rounds| rounds.0[0].server == peer)?;
        Some((own.median(), other.median(), own.cost_beside(other)?))
    };
    by_workload(rows).filter_map(pair).collect()
}

/// One line for each category, with the geometric mean and the worst of its ratios to `peer`.
pub(crate) fn summary(rows: &[Row], peer: &str) -> Vec<String> {
    let mut categories: BTreeMap<&str, Vec<f64>> = BTreeMap::new();
    for (own, _, ratio) in pairs(rows, peer) {
        for category in own.categories {
            categories.entry(category).or_default().push(ratio.median);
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

/// Formats the median rounds as a table. `ratio` is the cost of the first server relative to that
/// of the row. `wrong` covers all rounds.
pub(crate) fn table(rows: &[Row]) -> Table {
    let mut table = Table::new();
    table.load_style(comfy_table::presets::NOTHING);
    table.set_header(
        "workload,server,figure,ratio,ops/s,CPU µs/op,p50 ms,p99 ms,RSS MB,anon MB,link B/s,wrong"
            .split(','),
    );
    for servers in by_workload(rows) {
        for (place, rounds) in servers.iter().enumerate() {
            let row = rounds.median();
            let (figure, unit) = row.figure();
            let ratio = servers[0].cost_beside(rounds).filter(|_| place > 0);
            table.add_row([
                row.workload.clone(),
                row.server.to_owned(),
                format!("{figure} {unit}"),
                ratio.map_or_else(String::new, |ratio| ratio.to_string()),
                shown(row.per_second, 0),
                shown(row.cpu_micros, 1),
                shown(row.p50.map(millis), 3),
                shown(row.p99.map(millis), 3),
                shown(row.memory.map(|it| megabytes(it.rss_bytes)), 1),
                shown(row.memory.map(|it| megabytes(it.anonymous_bytes)), 1),
                shown(row.link_bytes, 0),
                rounds.0.iter().map(|row| row.wrong).sum::<u64>().to_string(),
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
    fn servers_are_compared_within_each_round() {
        let own = [(1, 7.0), (2, 10.0), (3, 90.0), (4, 20.0)].map(|it| ("trine", it));
        // The peer has failed in the first round.
        let peer = [(2, 20.0), (3, 100.0), (4, 10.0)].map(|it| ("etcd", it));
        let rows: Vec<Row> = (own.into_iter().chain(peer))
            .map(|(server, (round, cost))| Row { server, round, ..Row::of("write", cost, "µs") })
            .collect();
        assert_eq!(pairs(&rows, "etcd")[0].2.to_string(), "0.90 (0.50–2.00)");
    }
}
