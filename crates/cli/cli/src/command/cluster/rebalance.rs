//! `trine cluster rebalance`: moves clients away from nodes that have too many.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{PlannedMove, Rebalance, RebalanceResult};
use http::Method;

pub(super) async fn run(
    client: &Client,
    format: Format,
    tolerance: u32,
    dry_run: bool,
) -> Result<(), Failure> {
    let request = Rebalance { tolerance_percent: Some(tolerance), dry_run };
    let call = Call::new(Method::POST, &["v1", "cluster", "rebalance"]).json(&request);
    let result: RebalanceResult = client.call(call).await?;
    output::write(format, &result, || client_rows(&result));
    print_rebalance_result(&result, dry_run)
}

/// Clients and connections of each node, and the numbers of clients that will leave and arrive.
fn client_rows(result: &RebalanceResult) -> Rows {
    let mut rows = Rows::new(&["NODE", "CLIENTS", "CONNECTIONS", "LEAVING", "ARRIVING"]);
    for node in &result.nodes {
        let sum = |of: fn(&PlannedMove) -> &String| {
            let moves = result.moves.iter().filter(|one| *of(one) == node.node);
            moves.map(|one| u64::from(one.clients)).sum::<u64>()
        };
        rows.push([
            node.node.clone(),
            node.clients.to_string(),
            node.connections.to_string(),
            sum(|one| &one.from).to_string(),
            sum(|one| &one.to).to_string(),
        ]);
    }
    rows
}

/// Prints the result. Fails if a node did not answer.
fn print_rebalance_result(result: &RebalanceResult, dry_run: bool) -> Result<(), Failure> {
    let text = match (result.moves.is_empty(), dry_run) {
        (true, _) if !result.silent.is_empty() => "no moves planned".to_owned(),
        (true, _) => "clients are balanced: no moves planned".to_owned(),
        (false, true) => "dry run: no client was asked to move".to_owned(),
        (false, false) => format!("{} clients are being asked to move", result.asked),
    };
    output::message(&text);
    output::require_answers(&result.silent)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::problem::Exit;

    #[test]
    fn rebalance_shows_moves_and_fails_on_silent_node() {
        let clients = |node: &str, clients| api_types::NodeClients {
            node: node.to_owned(),
            clients,
            connections: clients + 1,
            serves: true,
        };
        let planned_move =
            |to: &str, clients| PlannedMove { from: "n1".to_owned(), to: to.to_owned(), clients };
        let result = RebalanceResult {
            nodes: vec![clients("n1", 9), clients("n2", 0), clients("n3", 0)],
            moves: vec![planned_move("n2", 3), planned_move("n3", 2)],
            asked: 5,
            silent: Vec::new(),
        };
        let shown = client_rows(&result).text(output::Destination::Pipe);
        let lines: Vec<Vec<&str>> =
            shown.lines().map(|line| line.split_whitespace().collect()).collect();
        assert_eq!(lines[1], ["n1", "9", "10", "5", "0"], "{shown}");
        assert_eq!(lines[2], ["n2", "0", "1", "0", "3"], "{shown}");
        assert!(print_rebalance_result(&result, false).is_ok());
        let silent = RebalanceResult { silent: vec!["n4".to_owned()], ..result };
        let failed = print_rebalance_result(&silent, true).map_err(|failure| failure.exit);
        assert_eq!(failed, Err(Exit::Unavailable));
    }
}
