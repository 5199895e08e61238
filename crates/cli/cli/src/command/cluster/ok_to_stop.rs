//! `trine cluster ok-to-stop`: succeeds if the cluster can do without some nodes now.

use crate::{
    client::{Call, Client},
    output,
    problem::{Exit, Failure},
};
use api_types::OkToStop;
use std::time::Duration;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Names or ids of the nodes that would be down at the same time
    #[arg(required = true, value_name = "NODE")]
    nodes: Vec<String>,
    /// Repeat the check until it succeeds
    #[arg(long)]
    wait: bool,
    /// Accept a pause that no waiting can avoid, because the cluster has too few nodes or replicas
    #[arg(long)]
    accept_pause: bool,
}

pub(crate) async fn run(client: &Client, args: &Args) -> Result<(), Failure> {
    let nodes = args.nodes.join(",");
    let call = Call::get(&["v1", "cluster", "ok-to-stop"])
        .with("nodes", Some(&nodes))
        .with("accept_pause", args.accept_pause.then_some("true"));
    let mut shown = String::new();
    loop {
        let failure = match client.call::<OkToStop>(call.clone()).await {
            Ok(answer) if answer.ok => {
                for pause in &answer.pauses {
                    output::message(&format!("accepted: {pause}"));
                }
                output::result(&answer, &format!("ok to stop {nodes}"));
                return Ok(());
            }
            Ok(answer) if !answer.pauses.is_empty() && !args.accept_pause => {
                return Err(Failure::new(
                    Exit::Conflict,
                    "conflict",
                    format!("this cluster can never stop {nodes} without a pause"),
                    answer.reasons.join("; "),
                    "add nodes or replicas, or accept the pause with `--accept-pause`",
                ));
            }
            Ok(answer) => Failure::new(
                Exit::Conflict,
                "conflict",
                format!("it is not ok to stop {nodes}"),
                answer.reasons.join("; "),
                "wait with `--wait`, or see `trine cluster warnings`",
            ),
            Err(failure) => failure,
        };
        // During a rolling restart, the server itself may be the node that is starting.
        let may_pass = matches!(failure.exit, Exit::Conflict | Exit::Unavailable | Exit::TimedOut);
        if !args.wait || !may_pass {
            return Err(failure);
        }
        if failure.why() != shown {
            shown = failure.why().to_owned();
            output::message(&format!("waiting: {shown}"));
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}
