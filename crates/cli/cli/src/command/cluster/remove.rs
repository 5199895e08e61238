//! `trine cluster remove`.

use crate::{
    client::{Call, Client},
    command::cache::{moves, shards},
    output,
    problem::Failure,
};
use api_types::WriteResult;
use http::Method;

/// Removes a node. In the mode `auto`, it is drained first; with `force`, its primaries only hand
/// over.
pub(super) async fn run(
    client: &Client,
    node: &str,
    force: bool,
    accept_loss: bool,
) -> Result<WriteResult, Failure> {
    let call = Call::new(Method::DELETE, &["v1", "cluster", "members", node])
        .with("accept_loss", accept_loss.then_some(true));
    if force {
        match shards::hand_over_all(client, node).await {
            Err(failure) if failure.code() != "not-auto" => {
                output::message(&format!(
                    "note: primaries may remain on {node}: {}",
                    failure.why()
                ));
            }
            Ok(()) | Err(_) => {}
        }
        return client.call(call.with("force", Some(true))).await;
    }
    match client.call(call.clone()).await {
        Err(failure) if failure.code() == "has-shards" => {
            output::message(&format!(
                "draining {node}; to undo this, run `trine cache drain {node} --cancel`"
            ));
            moves::drain(client, node, true).await?;
            client.call(call).await
        }
        result => result,
    }
}
