//! Charts as SVG: the cost of the first server beside another one, and the size of a server over
//! time.

use crate::{
    process::Memory,
    results::{self, Ratio},
    row::Row,
};
use std::time::Duration;

/// Name of the build without profile-guided optimization.
pub(crate) const PLAIN: &str = "plain";
const LINE: usize = 22;
/// Position of the ratio 1, and the width of a factor of 2.
const TIE: f64 = 640.0;
const DOUBLING: f64 = 55.0;

/// For each workload that both servers have run, a bar for the median of the rounds and a line for
/// their range. The scale is logarithmic, so gains and losses look equally large. If the plain
/// build has run too, a circle shows its median.
pub(crate) fn beside(rows: &[Row], peer: &str) -> String {
    let position = |ratio: f64| TIE + DOUBLING * ratio.log2().clamp(-3.0, 2.0);
    let plain_rows =
        Vec::from_iter(rows.iter().filter(|it| [PLAIN, peer].contains(&it.server)).cloned());
    let plain = results::pairs(&plain_rows, peer);
    let (mut body, mut y) = (String::new(), 3 * LINE);
    for (own, other, Ratio { min, median: ratio, max }) in results::pairs(rows, peer) {
        y += LINE;
        let [from, end, to] = [min, ratio, max].map(position);
        let colour = if ratio < 0.9 {
            "#1a7f37"
        } else if ratio > 1.1 {
            "#cf222e"
        } else {
            "#888"
        };
        let (x, top, width) = (end.min(TIE), y - 12, (end - TIE).abs());
        let (name, (ours, unit), (theirs, _)) = (&own.workload, own.figure(), other.figure());
        body += &format!(
            "<text x='8' y='{y}'>{name}</text><rect x='{x:.0}' y='{top}' width='{width:.0}' height='15' fill='{colour}'/>\
             <path d='M{from:.0} {top}m0 7.5H{to:.0}' stroke='#000'/>\
             <text x='765' y='{y}' fill='{colour}'>{ratio:.2}</text><text x='855' y='{y}'>{ours} / {theirs} {unit}</text>\n"
        );
        if let Some((_, _, Ratio { median, .. })) = plain.iter().find(|it| it.0.workload == *name) {
            body += &format!(
                "<circle cx='{:.0}' cy='{}.5' r='4' fill='#fff' stroke='#000'/><text x='805' y='{y}'>{median:.2}</text>\n",
                position(*median),
                top + 7
            );
        }
    }
    for (power, label) in (-3..).zip(["⅛", "¼", "½", "1", "2", "4"]) {
        let x = TIE + DOUBLING * f64::from(power);
        body += &format!(
            "<path d='M{x} 70V{}' stroke='#0003'/><text x='{x}' y='64' text-anchor='middle'>{label}</text>\n",
            y + 6
        );
    }
    for line in results::summary(rows, peer) {
        y += LINE;
        body += &format!("<text x='8' y='{y}' font-weight='bold'>{line}</text>\n");
    }
    for line in results::summary(&plain_rows, peer) {
        y += LINE;
        body += &format!("<text x='8' y='{y}'>Plain build: {line}</text>\n");
    }
    let builds = if plain.is_empty() {
        "Both are built without profile-guided optimization (PGO).".to_owned()
    } else {
        body += "<text x='765' y='64'>PGO</text><text x='805' y='64'>plain</text>\n";
        format!(
            "Bars: Trine's release, with profile-guided optimization (PGO). Circles: its plain build. {peer} is built without PGO."
        )
    };
    format!(
        "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 1040 {}' font-family='sans-serif' font-size='13'>\n\
         <rect width='100%' height='100%' fill='#fff'/>\n\
         <text x='8' y='22' font-weight='bold'>Cost of Trine ÷ cost of {peer}: left is better</text>\
         <text x='8' y='42'>{builds}</text><text x='855' y='64'>Trine / {peer}</text>\n{body}</svg>\n",
        y + LINE
    )
}

/// The size of a server at one time.
pub(crate) struct Sample {
    /// Time since the start of the workload.
    pub(crate) at: Duration,
    pub(crate) memory: Memory,
    pub(crate) disk_bytes: Option<u64>,
}

/// Lines for memory and disk, on one scale that starts at 0. The time of the churn is shaded.
pub(crate) fn over_time(samples: &[Sample], churn: Duration) -> String {
    const GRID_STEPS: u32 = 5;
    const MB: u64 = 1_000_000;
    let memory: Vec<_> = samples.iter().map(|it| (it.at, it.memory.rss_bytes)).collect();
    let disk: Vec<_> = samples.iter().filter_map(|it| Some((it.at, it.disk_bytes?))).collect();
    let length = samples.last().map_or(churn, |last| last.at);
    let peak = memory.iter().chain(&disk).map(|(_, bytes)| *bytes).fold(1, u64::max);
    let top = peak.next_multiple_of(u64::from(GRID_STEPS) * 10 * MB);
    let x = |at: Duration| 70.0 + 880.0 * at.div_duration_f64(length);
    let y = |bytes: u64| 340.0 - 300.0 * bytes as f64 / top as f64;

    let mut body = format!("<path d='M70 40H{:.0}V340H70' fill='#f0f0f0'/>\n", x(churn));
    for step in 0..=GRID_STEPS {
        let bytes = top * u64::from(step) / u64::from(GRID_STEPS);
        let at = length * step / GRID_STEPS;
        body += &format!(
            "<path d='M70 {y:.0}H950' stroke='#0003'/><text x='64' y='{y:.0}' text-anchor='end'>{} MB</text>\
             <text x='{x:.0}' y='360' text-anchor='middle'>{:.1} min</text>\n",
            bytes / MB,
            at.as_secs_f64() / 60.0,
            x = x(at),
            y = y(bytes),
        );
    }
    for (name, colour, left, line) in
        [("memory", "#0969da", 840, memory), ("disk", "#bc4c00", 920, disk)]
    {
        let points: Vec<_> =
            line.iter().map(|(at, bytes)| format!("{:.0},{:.0}", x(*at), y(*bytes))).collect();
        body += &format!(
            "<polyline points='{}' fill='none' stroke='{colour}' stroke-width='2'/>\
             <text x='{left}' y='22' fill='{colour}'>{name}</text>\n",
            points.join(" ")
        );
    }
    format!(
        "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 1000 372' font-family='sans-serif' font-size='13'>\n\
         <rect width='100%' height='100%' fill='#fff'/>\n\
         <text x='8' y='22' font-weight='bold'>One node during churn (shaded) and at rest</text>\n{body}</svg>\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comparison_shows_wins_losses_and_the_mean_of_common_rows() {
        let rows = [
            ("win", "trine", 1.0),
            ("win", "valkey", 2.0),
            ("loss", "trine", 8.0),
            ("loss", "valkey", 1.0),
            ("alone", "trine", 100.0),
        ]
        .map(|(name, server, bytes)| Row {
            server,
            categories: &["memory"],
            ..Row::of(name, bytes, "B")
        });
        let chart = beside(&rows, "valkey");
        for part in
            ["'#1a7f37'>0.50<", "'#cf222e'>8.00<", "2 rows: geometric mean 2.00, worst 8.00"]
        {
            assert!(chart.contains(part), "{part} in {chart}");
        }
    }

    #[test]
    fn plain_build_stays_visible() {
        let rows = [("trine", 1.0), (PLAIN, 3.0), ("etcd", 4.0)]
            .map(|(server, cost)| Row { server, ..Row::of("write", cost, "µs") });
        let chart = beside(&rows, "etcd");
        for part in [">0.25<", ">0.75<", "<circle", "etcd is built without PGO"] {
            assert!(chart.contains(part), "{part} in {chart}");
        }
    }

    #[test]
    fn memory_and_disk_share_a_scale_from_zero() {
        let samples = [(0, 0), (60, 50_000_000)].map(|(seconds, bytes)| Sample {
            at: Duration::from_secs(seconds),
            memory: Memory { rss_bytes: bytes, anonymous_bytes: 0 },
            disk_bytes: Some(2 * bytes),
        });
        let chart = over_time(&samples, Duration::from_secs(30));
        for part in ["'70,340 950,190'", "'70,340 950,40'", ">100 MB<", "M70 40H510"] {
            assert!(chart.contains(part), "{part} in {chart}");
        }
    }
}
