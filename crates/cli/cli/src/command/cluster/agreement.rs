//! `trine cluster agreement`: shows the periods in which a node's instance lists differed from
//! those of the other nodes.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{Agreement, NodeAgreement};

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
        // A stopped node is not asked, so the message names the nodes that were.
        let compared = agreement.nodes.iter().filter(|node| node.known_since.is_some());
        let compared: Vec<&str> = compared.map(|node| node.node.as_str()).collect();
        let is_all = compared.len() == agreement.nodes.len();
        let nodes = if is_all { "all nodes".to_owned() } else { compared.join(", ") };
        output::message(&format!("{nodes} agreed at {}", agreement.until));
    }
    for NodeAgreement { node, known_since, .. } in &agreement.nodes {
        if let Some(since) = known_since.as_ref().filter(|since| **since > agreement.since) {
            output::message(&format!("note: {node} has no records from before {since}"));
        }
    }
    output::require_answers(&agreement.silent)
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
