//! `trine health`: the health check of containers.

use crate::{
    client::{Call, Client, Server},
    options::GlobalOptions,
    output,
    problem::{Exit, Failure},
};
use std::fmt;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Only check whether the node answers, not whether it is ready
    #[arg(long)]
    live: bool,
    /// Listen address of the node, as in its settings; --server overrides it
    #[arg(long, value_name = "ADDR", env = "TRINE_LISTEN_API", value_parser = Server::of_listener)]
    listen_api: Option<Server>,
    /// API port, as configured for the container image of Nacos
    #[arg(long, env = "NACOS_APPLICATION_PORT", hide = true)]
    port: Option<u16>,
}

/// Runs the health check. Every failure has exit code 1, because container engines reserve the
/// other codes.
pub(crate) async fn run(global: &GlobalOptions, args: Args) -> Result<(), Failure> {
    // A health check is about the local node, whatever cluster the user has logged in to.
    let mut global = global.with_local_default();
    let mut servers = std::mem::take(&mut global.server);
    if servers == [Server::default()] {
        let port = args.port.map(Server::local);
        servers = vec![args.listen_api.or(port).unwrap_or_default()];
    }
    // Each server must be healthy: another one cannot answer in its place.
    let mut notes = Vec::new();
    for server in servers {
        global.server = vec![server];
        let health = check(&global, args.live).await.map_err(|mut failure| {
            failure.exit = Exit::Failed;
            failure
        })?;
        if health.reason.is_some() {
            notes.push(format!("{} reports {health}", global.server[0]));
        }
    }
    let state = if args.live { "alive" } else { "ready" };
    if notes.is_empty() {
        output::result(&serde_json::json!({ "state": state }), state);
    } else {
        let text = format!("{state}, but {}", notes.join("; "));
        output::result(&serde_json::json!({ "state": state, "warnings": notes }), &text);
    }
    Ok(())
}

/// Response of a probe. A node in trouble is still ready if no better one exists.
#[derive(serde::Deserialize)]
struct Health {
    state: String,
    reason: Option<String>,
}

impl fmt::Display for Health {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.reason {
            Some(reason) => write!(f, "{}: {reason}", self.state),
            None => f.write_str(&self.state),
        }
    }
}

async fn check(global: &GlobalOptions, live: bool) -> Result<Health, Failure> {
    let client = Client::anonymous(global)?;
    let (probe, good) = if live { ("livez", "alive") } else { ("readyz", "ready") };
    let (status, body) = client.probe(Call::get(&[probe])).await?;
    let text = match serde_json::from_slice::<Health>(&body) {
        Ok(health) if status == 200 => return Ok(health),
        Ok(health) => health.to_string(),
        Err(_) => String::from_utf8_lossy(&body).into_owned(),
    };
    Err(Failure::new(
        Exit::Failed,
        "not-ready",
        format!("the node is not {good}"),
        format!("/{probe} returns {status}: {text}"),
        "wait, or see /readyz?verbose for details",
    )
    .at(global.server[0].to_string()))
}
