//! `trine cluster agreement`: shows the periods in which a node's instance lists differed from
//! those of the other nodes.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use console::api::{Agreement, NodeAgreement};

pub(super) async fn run(
    client: &Client,
    format: Format,
    since: Option<String>,
    at: Option<String>,
) -> Result<(), Failure> {
    let call = Call::get(&["v1", "cluster", "agreement"]).with("since", since).with("at", at);
    let agreement: Agreement = client.call(call).await?;
    output::write(format, &agreement, || rows(&agreement));
    if agreement.agree {
        output::message(&format!("all nodes agreed at {}", agreement.until));
    }
    for NodeAgreement { node, known_since, .. } in &agreement.nodes {
        if let Some(since) = known_since.as_ref().filter(|since| **since > agreement.since) {
            output::message(&format!("note: {node} has no records from before {since}"));
        }
    }
    output::silent_nodes(&agreement.silent);
    Ok(())
}

fn rows(agreement: &Agreement) -> Rows {
    let mut rows = Rows::new(&["NODE", "DIFFERED FROM", "UNTIL"]);
    for node in &agreement.nodes {
        for span in &node.differed {
            let until = span.to.clone().unwrap_or_else(|| "now".to_owned());
            rows.push([node.node.clone(), span.from.clone(), until]);
        }
    }
    rows
}
