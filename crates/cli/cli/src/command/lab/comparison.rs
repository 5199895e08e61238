//! The comparison as two tables.

use super::Language;
use crate::output::{self, Rows};
use lab::{Comparison, Spread};
use std::io::{self, IsTerminal};

/// The median, and the range of the seeds unless it vanishes in the rounding.
fn figure(spread: Spread, factor: f64, decimals: usize, unit: &str) -> String {
    let [median, min, max] =
        [spread.median, spread.min, spread.max].map(|it| format!("{:.decimals$}", it * factor));
    if min == max { format!("{median}{unit}") } else { format!("{median}{unit} ({min}-{max})") }
}

pub(super) fn print(comparison: &Comparison, lang: Language) {
    let Comparison { nodes, seeds, from, until, .. } = comparison;
    let mut costs = Rows::new(&["PROTOCOL", "REGISTER", "LATENCY", "MESSAGES", "BYTES", "FSYNCS"]);
    for it in &comparison.protocols {
        let [messages, bytes, fsyncs] = [(it.messages, 1), (it.bytes, 0), (it.fsyncs, 1)]
            .map(|(it, decimals)| figure(it, 1.0, decimals, ""));
        costs.push([
            it.name.to_owned(),
            lang.of(&it.holds).to_owned(),
            figure(it.latency, 1.0, 1, " ms"),
            messages,
            bytes,
            fsyncs,
        ]);
    }
    let terminal = io::stdout().is_terminal();
    output::line(&format!(
        "{nodes} nodes, in virtual time. Medians of {} seeds, with their ranges.",
        seeds.len()
    ));
    output::line(&format!(
        "\nOne write at the node in charge, without faults:\n{}",
        costs.text(terminal)
    ));
    output::line(&format!("During a fault of {} s:", until - from));
    output::text(&faults(comparison, lang).text(terminal));
}

fn faults(comparison: &Comparison, lang: Language) -> Rows {
    let mut rows = Rows::new(&[
        "FAULT",
        "PROTOCOL",
        "SIDE",
        "WRITES",
        "READS",
        "STALE",
        "STALENESS",
        "UNDONE",
        "ALL AGREE",
    ]);
    for fault in &comparison.faults {
        for protocol in &comparison.protocols {
            let cell = &fault.runs[&protocol.id];
            let agree =
                cell.agree.map_or_else(|| "never".to_owned(), |it| figure(it, 1.0, 1, " s"));
            for (name, side) in fault.sides.iter().zip(&cell.sides) {
                let [writes, reads, stale] =
                    [side.writes, side.reads, side.stale].map(|it| figure(it, 100.0, 0, " %"));
                let [fault, protocol, name] =
                    [lang.of(&fault.name), protocol.name, lang.of(name)].map(str::to_owned);
                let (staleness, undone) =
                    (figure(side.staleness, 1.0, 1, " s"), figure(cell.lost, 1.0, 0, ""));
                rows.push([
                    fault,
                    protocol,
                    name,
                    writes,
                    reads,
                    stale,
                    staleness,
                    undone,
                    agree.clone(),
                ]);
            }
        }
    }
    rows
}
