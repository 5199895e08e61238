//! The comparison as three tables.

use super::Language;
use crate::output::{self, Destination, Rows};
use lab::{Column, Comparison, Rate, Spread, Traffic};

/// The median, and the range of the seeds unless it vanishes in the rounding.
fn figure(spread: Spread, factor: f64, decimals: usize, unit: &str) -> String {
    let [median, min, max] =
        [spread.median, spread.min, spread.max].map(|it| format!("{:.decimals$}", it * factor));
    if min == max { format!("{median}{unit}") } else { format!("{median}{unit} ({min}-{max})") }
}

pub(super) fn print(comparison: &Comparison, stale_reads: bool, lang: Language) {
    let Comparison { nodes, seeds, from, until, .. } = comparison;
    let columns: Vec<&Column> =
        comparison.protocols.iter().filter(|it| stale_reads || !it.is_stale_fallback).collect();
    let mut costs = Rows::new(&["PROTOCOL", "DETAIL", "LATENCY", "MESSAGES", "BYTES", "FSYNCS"]);
    for column in &columns {
        let it = column.costs;
        let [messages, bytes, fsyncs] = [(it.messages, 1), (it.bytes, 0), (it.fsyncs, 1)]
            .map(|(it, decimals)| figure(it, 1.0, decimals, ""));
        costs.push([
            lang.of(&column.name).to_owned(),
            lang.of(&column.detail).to_owned(),
            figure(it.latency, 1.0, 1, " ms"),
            messages,
            bytes,
            fsyncs,
        ]);
    }
    let stdout = Destination::stdout();
    output::line(&format!(
        "{nodes} nodes, in virtual time. Medians of {} seeds, with their ranges. Lost writes are those of the worst seed.",
        seeds.len()
    ));
    output::text("\nOne write at the node in charge, without faults:\n");
    output::text(&costs.text(stdout));
    output::line("");
    output::line(&format!("During a fault of {} s:", until - from));
    output::text(&faults(comparison, &columns, lang).text(stdout));
    output::text("\nTraffic per second in idle clusters with two stores per node:\n");
    output::text(&traffic(&comparison.traffic).text(stdout));
}

fn traffic(sizes: &[Traffic]) -> Rows {
    let cell = |rate: Rate| format!("{} B in {} messages", rate.bytes, rate.messages);
    let mut rows = Rows::new(&["NODES", "SWIM", "REDIS BUS", "AUTO"]);
    for size in sizes {
        rows.push([size.nodes.to_string(), cell(size.swim), cell(size.bus), cell(size.auto)]);
    }
    rows
}

fn faults(comparison: &Comparison, columns: &[&Column], lang: Language) -> Rows {
    let mut rows = Rows::new(&[
        "FAULT",
        "PROTOCOL",
        "SIDE",
        "WRITES",
        "PAUSE",
        "LATENCY",
        "READS",
        "STALE",
        "STALENESS",
        "MOST LOST",
        "ALL AGREE",
    ]);
    for fault in &comparison.faults {
        for protocol in columns {
            let cell = &fault.runs[protocol.id].effects;
            let agree =
                cell.agree.map_or_else(|| "never".to_owned(), |it| figure(it, 1.0, 1, " s"));
            for (name, side) in fault.sides.iter().zip(&cell.sides) {
                let [writes, reads, stale] =
                    [side.writes, side.reads, side.stale].map(|it| figure(it, 100.0, 0, " %"));
                let [fault, protocol, name] =
                    [lang.of(&fault.name), lang.of(&protocol.name), lang.of(name)]
                        .map(str::to_owned);
                rows.push([
                    fault,
                    protocol,
                    name,
                    writes,
                    figure(side.pause, 1.0, 1, " s"),
                    side.latency.map_or_else(|| "-".to_owned(), |it| figure(it, 1.0, 1, " ms")),
                    reads,
                    stale,
                    figure(side.staleness, 1.0, 1, " s"),
                    cell.lost.max.to_string(),
                    agree.clone(),
                ]);
            }
        }
    }
    rows
}
