//! Draws the cost of the first server beside another one, as SVG.

use crate::row::{self, Row};

const LINE: usize = 22;
/// Position of the ratio 1, and the width of a factor of 2.
const TIE: f64 = 640.0;
const DOUBLING: f64 = 55.0;

/// One bar for each workload that both servers have run. The scale is logarithmic, so gains and losses look equally large.
pub(crate) fn beside(rows: &[Row], peer: &str) -> String {
    let (mut body, mut y) = (String::new(), 2 * LINE);
    for group in row::by_workload(rows) {
        let (own, other) = (group[0], group[1..].iter().find(|row| row.server == peer));
        let Some((other, ratio)) = other.and_then(|it| Some((it, own.cost_beside(it)?))) else {
            continue;
        };
        y += LINE;
        let end = TIE + DOUBLING * ratio.log2().clamp(-3.0, 2.0);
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
             <text x='765' y='{y}' fill='{colour}'>{ratio:.2}</text><text x='815' y='{y}'>{ours} / {theirs} {unit}</text>\n"
        );
    }
    for (power, label) in (-3..).zip(["⅛", "¼", "½", "1", "2", "4"]) {
        let x = TIE + DOUBLING * f64::from(power);
        body += &format!(
            "<path d='M{x} 48V{}' stroke='#0003'/><text x='{x}' y='42' text-anchor='middle'>{label}</text>\n",
            y + 6
        );
    }
    format!(
        "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 1000 {}' font-family='sans-serif' font-size='13'>\n\
         <rect width='100%' height='100%' fill='#fff'/>\n\
         <text x='8' y='22' font-weight='bold'>Cost of Trine ÷ cost of {peer}: left is better</text>\
         <text x='815' y='42'>Trine / {peer}</text>\n{body}</svg>\n",
        y + LINE
    )
}
