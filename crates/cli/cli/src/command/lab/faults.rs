//! Commands of `trine lab` that break the cluster of `trine dev`.

use crate::{
    client::{Call, Client, Server},
    output::{self, Format, Rows},
    problem::{Exit, Failure},
};
use api_types::{FaultChange, Faults, LAB_PORT_OFFSET, RunState};
use clap::Subcommand;
use http::Method;
use std::{net::SocketAddr, time::Duration};

const PATH: [&str; 3] = ["v1", "lab", "faults"];
/// Interval between two reads while a node stops.
const STOP_INTERVAL: Duration = Duration::from_millis(50);

/// Commands for the cluster of `trine dev`.
#[derive(Debug, Subcommand)]
pub enum FaultVerb {
    /// Show the nodes of `trine dev`, and the links that are cut
    Faults,
    /// Hold back the bytes between two nodes, until `heal`
    Cut {
        /// Name of a node, such as n1
        a: String,
        /// Name of the other node
        b: String,
        /// Hold back only the bytes from A to B
        #[arg(long)]
        one_way: bool,
    },
    /// Cut all links between these nodes and the rest
    Split {
        /// Names of the nodes on one side
        #[arg(required = true, value_name = "NODE")]
        nodes: Vec<String>,
    },
    /// End all cuts, or the one between two nodes, and deliver the bytes that were held back
    Heal {
        /// Name of a node
        #[arg(requires = "b")]
        a: Option<String>,
        /// Name of the other node
        b: Option<String>,
    },
    /// Stop a node in order, as SIGTERM does
    Stop {
        /// Name of the node
        node: String,
    },
    /// End a node at once, as SIGKILL does; it keeps its disk
    Kill {
        /// Name of the node
        node: String,
    },
    /// Start a stopped or killed node again, with its disk and its ports
    Start {
        /// Name of the node
        node: String,
    },
}

impl FaultVerb {
    fn change(self) -> Option<FaultChange> {
        Some(match self {
            Self::Faults => return None,
            Self::Cut { a, b, one_way } => FaultChange::Cut { nodes: [a, b], one_way },
            Self::Split { nodes } => FaultChange::Split { nodes },
            Self::Heal { a, b } => FaultChange::Heal { nodes: a.zip(b).map(Into::into) },
            Self::Stop { node } => FaultChange::Stop { node },
            Self::Kill { node } => FaultChange::Kill { node },
            Self::Start { node } => FaultChange::Start { node },
        })
    }
}

/// Makes the change, and prints the faults after it.
pub(crate) async fn run(client: &Client, format: Format, verb: FaultVerb) -> Result<(), Failure> {
    let (mut faults, client) = find_lab(client).await?;
    if let Some(change) = verb.change() {
        // Not through a node, which could not report its own end.
        let address = faults.lab;
        let lab = client.with_server_at(address);
        let changed = lab.call::<Faults>(Call::new(Method::POST, &PATH).json(&change)).await;
        faults = changed.map_err(|failure| match failure.exit {
            Exit::Denied if client.uses_tls() => with_token_advice(failure, address)
                .with_detail("the lab's port has no TLS, so the token was not sent"),
            _ => failure,
        })?;
        // The server limits the time of a stop.
        while matches!(change, FaultChange::Stop { .. })
            && faults.nodes.iter().any(|node| node.state == RunState::Stopping)
        {
            tokio::time::sleep(STOP_INTERVAL).await;
            faults = lab.call(Call::get(&PATH)).await?;
        }
    }
    output::write(format, &faults, || rows(&faults));
    Ok(())
}

/// Reads the faults from a named server, or from the lab's port if that server is a first node that
/// is down. Also returns the client to go on with, which in the second case has no token.
async fn find_lab(client: &Client) -> Result<(Faults, Client), Failure> {
    let failure = match client.call(Call::get(&PATH)).await {
        Ok(faults) => return Ok((faults, client.clone())),
        Err(failure) if failure.code() == "unreachable" => failure,
        Err(failure) if failure.code() == "not-found" => {
            return Err(failure.with_next("only `trine dev` has faults: name it with --server"));
        }
        Err(failure) if failure.code() == "tls-required" => {
            let next = "`trine lab` ignores the last login: add --server with the https:// address of a node";
            return Err(failure.with_next(next));
        }
        Err(failure) => return Err(failure),
    };
    for api in client.servers().iter().filter_map(Server::loopback_address) {
        let lab = SocketAddr::new(api.ip(), api.port().saturating_sub(LAB_PORT_OFFSET));
        let anonymous = client.anonymous_at(lab);
        match anonymous.call::<Faults>(Call::get(&PATH)).await {
            // The port may belong to another `trine dev`.
            Ok(faults) if faults.nodes.iter().any(|node| node.api == Some(api)) => {
                return Ok((faults, anonymous));
            }
            Err(denied) if denied.exit == Exit::Denied => {
                let why = "the node is down, and its token goes to no other port";
                return Err(with_token_advice(denied, lab).with_detail(why));
            }
            Ok(_) | Err(_) => {}
        }
    }
    Err(failure.with_next("start `trine dev`, or name a running node or its lab with --server"))
}

/// A login on the lab's port is no remedy if the nodes require TLS, or are all down.
fn with_token_advice(failure: Failure, lab: SocketAddr) -> Failure {
    let next = format!(
        "save the `token` from `trine login -o json` in a file, and use `--server http://{lab} --token-file FILE`"
    );
    failure.with_next(&next)
}

fn rows(faults: &Faults) -> Rows {
    let mut rows = Rows::new(&["NODE", "STATE", "API", "CANNOT SEND TO"]);
    for node in &faults.nodes {
        let cut = faults.cut.iter().filter(|[from, _]| *from == node.node);
        let receivers: Vec<&str> = cut.map(|[_, to]| to.as_str()).collect();
        let api = node.api.map(|api| api.to_string()).unwrap_or_default();
        rows.push([node.node.clone(), node.state.name().to_owned(), api, receivers.join(" ")]);
    }
    rows
}
