//! `trine cluster perspectives|warnings`.

use super::members::{lag, link, role};
use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{Member, Perspectives, Warnings};

pub(super) async fn run(client: &Client, format: Format) -> Result<(), Failure> {
    let call = Call::get(&["v1", "cluster", "perspectives"]);
    let perspectives: Perspectives = client.call(call).await?;
    output::write(format, &perspectives, || perspective_rows(&perspectives));
    output::require_answers(&perspectives.silent)
}

fn perspective_rows(perspectives: &Perspectives) -> Rows {
    let mut rows = Rows::new(&["NODE", "SEES", "STATE", "ROLE", "LINK", "ROUND TRIP", "LAG"]);
    for node in &perspectives.nodes {
        for member in &node.members {
            rows.push([
                node.node.clone(),
                member.node.clone(),
                member.state.clone(),
                role(member),
                link(member).to_owned(),
                round_trip(member),
                lag(member),
            ]);
        }
    }
    rows
}

/// Formats the round-trip time between the node and the member.
fn round_trip(member: &Member) -> String {
    let ms = |us: u64| format!("{:.1} ms", us as f64 / 1_000.0);
    member.round_trip_us.map_or_else(|| "-".to_owned(), ms)
}

pub(super) async fn warnings(client: &Client, format: Format) -> Result<(), Failure> {
    let warnings: Warnings = client.call(Call::get(&["v1", "warnings"])).await?;
    output::write(format, &warnings, || {
        let mut rows = Rows::new(&["CONDITION", "COMMAND", "KIND"]);
        for item in &warnings.items {
            rows.push([item.text.clone(), item.command.clone(), item.kind.to_string()]);
        }
        rows
    });
    if warnings.items.is_empty() && warnings.silent.is_empty() {
        output::message("nothing needs attention");
    }
    output::require_answers(&warnings.silent)
}
