//! `trine cluster recover`: forms a new cluster from one remaining node, after a majority is lost
//! permanently. The command works on the data directory of the stopped node.

use crate::{
    command::{backup::now, shared::data_directory},
    output::{self, Format, Rows},
    problem::{Exit, Failure},
};
use base::Rng;
use host::{RecoverError, Survivor};
use serde::Serialize;
use std::{
    io::{self, BufRead, IsTerminal},
    path::{Path, PathBuf},
};
use storage::Location;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Data directory of the remaining node, which must be stopped
    #[arg(long, env = "TRINE_DATA", default_value = "trine-data", value_name = "DIR")]
    data: PathBuf,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    /// Only show the planned changes
    #[arg(long, conflicts_with = "yes")]
    dry_run: bool,
}

/// The planned or completed recovery.
#[derive(Debug, Serialize)]
struct Recovery {
    data: String,
    node: String,
    had_vote: bool,
    /// Cluster that the node belonged to.
    former_cluster: String,
    /// New cluster, with the node as its only member.
    cluster: Option<String>,
    last_index: u64,
    last_term: u64,
    /// Last log index that this node knows to be committed.
    commit_index: u64,
    forgotten: Vec<FormerMember>,
    done: bool,
}

/// Member of the former cluster. It cannot join the new cluster with its old data.
#[derive(Debug, Serialize)]
struct FormerMember {
    node: String,
    voter: bool,
}

pub(crate) fn run(format: Format, args: &Args) -> Result<(), Failure> {
    data_directory::check(&args.data)?;
    let survivor = Survivor::open(Location::Directory(args.data.clone()))
        .map_err(|why| failure(&args.data, &why))?;
    let mut recovery = plan(&args.data, &survivor);
    if format == Format::Table || args.dry_run {
        output::write(format, &recovery, || rows(&recovery));
    }
    output::message(&warning(&recovery));
    if args.dry_run {
        output::message("nothing was changed");
        return Ok(());
    }
    if !args.yes {
        confirm()?;
    }
    let cluster = survivor
        .go_alone(now(), &mut Rng::from_seed(random()?))
        .map_err(|why| failure(&args.data, &why))?
        .to_string();
    if format == Format::Json {
        (recovery.done, recovery.cluster) = (true, Some(cluster));
        output::json(&recovery);
        return Ok(());
    }
    output::message(&format!(
        "done: {} is the only voter of the new cluster {cluster}. Next: {}. On the other nodes, empty the data directory except for `cache*`, which may hold the only copy of some keys. Start them with their former names, and the cluster secret or a new join token",
        recovery.node,
        start_advice(&args.data)
    ));
    Ok(())
}

/// How to start a node on this data directory. `--data` alone would serve the data without the
/// node's TLS settings.
pub(crate) fn start_advice(data: &Path) -> String {
    format!(
        "start it with its usual settings, because the data directory does not contain them (TLS, for example): \
         `sudo systemctl start trine` if the service uses this directory, or `trine server --file SETTINGS --data {}`",
        edge::shell_word(&data.to_string_lossy())
    )
}

fn plan(data: &Path, survivor: &Survivor) -> Recovery {
    let log = survivor.log_summary();
    let forgotten =
        |node| FormerMember { node: format!("{node}"), voter: log.voters.contains(&node) };
    Recovery {
        data: data.display().to_string(),
        node: survivor.node().to_string(),
        had_vote: !survivor.has_no_vote(),
        former_cluster: survivor.cluster().to_string(),
        cluster: None,
        last_index: log.last.0,
        last_term: log.last_term.0,
        commit_index: log.commit.0,
        forgotten: survivor.forgotten().into_iter().map(forgotten).collect(),
        done: false,
    }
}

fn rows(recovery: &Recovery) -> Rows {
    let mut rows = Rows::new(&["FIELD", "VALUE"]);
    let mut row = |field: &str, value: String| rows.push([field.to_owned(), value]);
    row("data", recovery.data.clone());
    let vote = if recovery.had_vote { "" } else { " (had no vote)" };
    row("node", format!("{}{vote}", recovery.node));
    row("former cluster", recovery.former_cluster.clone());
    row("last entry", format!("{}, of term {}", recovery.last_index, recovery.last_term));
    row("committed", format!("through {}", recovery.commit_index));
    for member in &recovery.forgotten {
        row(
            "former member",
            format!("{}{}", member.node, if member.voter { ", voter" } else { "" }),
        );
    }
    rows
}

fn warning(recovery: &Recovery) -> String {
    let uncommitted = recovery.last_index.saturating_sub(recovery.commit_index);
    format!(
        "Only for a cluster that has permanently lost the majority of its voters.\n\
         kept       all log entries of this node. The last {uncommitted} may not be committed yet. They become committed,\n           \
         because clients may have received acknowledgements for them\n\
         lost       writes that only the lost nodes have. This node cannot list them\n\
         before     stop all former nodes that still run. If several nodes remain, recover only the one whose last entry\n           \
         has the highest term, and the highest index within this term; --dry-run shows both\n\
         afterwards this node is a new cluster. Former nodes are refused and stop until they are started with empty\n           \
         data directories"
    )
}

fn confirm() -> Result<(), Failure> {
    if !io::stdin().is_terminal() {
        return Err(Failure::usage(
            "nothing was changed",
            "the command needs a confirmation, and standard input is not a terminal",
            "use --dry-run to see the changes, and --yes to confirm them",
        ));
    }
    output::prompt("Turn this node into a new cluster? Type `yes`:");
    let mut line = String::new();
    let read = io::stdin().lock().read_line(&mut line);
    if read.is_ok() && line.trim() == "yes" {
        return Ok(());
    }
    Err(Failure::new(
        Exit::Failed,
        "not-confirmed",
        "nothing was changed",
        "the recovery was not confirmed",
        "run the command again to recover",
    ))
}

/// Random bytes, for the id of a new cluster and for the salt of a password.
#[expect(clippy::disallowed_methods, reason = "this command is not part of a simulation")]
pub(crate) fn random<const N: usize>() -> Result<[u8; N], Failure> {
    let mut bytes = [0; N];
    let next = "check the limits of this machine";
    getrandom::fill(&mut bytes).map_err(|error| {
        Failure::new(Exit::Failed, "randomness", "nothing was changed", error.to_string(), next)
    })?;
    Ok(bytes)
}

fn failure(data: &Path, why: &RecoverError) -> Failure {
    let (exit, code, next) = match why {
        RecoverError::NoNode => (
            Exit::NotFound,
            "no-node",
            "use --data DIR with the data directory of the remaining node",
        ),
        RecoverError::NeverFormed => {
            (Exit::Conflict, "never-formed", "start it with --join and a token to make it a member")
        }
        RecoverError::SoleVoter => {
            (Exit::Conflict, "sole-voter", "start it with its usual settings")
        }
        RecoverError::NoMember => (
            Exit::Conflict,
            "no-member",
            "recover another node, or start this one with an empty directory",
        ),
        RecoverError::Disk(storage::Error::InUse { .. }) => {
            (Exit::Conflict, "in-use", "stop the server that uses the directory")
        }
        RecoverError::Disk(storage::Error::Full { .. }) => {
            (Exit::Unavailable, "disk-full", "free some space, then run it again")
        }
        RecoverError::Disk(_)
        | RecoverError::Identity(_)
        | RecoverError::Log(_)
        | RecoverError::State(_) => {
            (Exit::Failed, "disk", "recover another remaining node, or restore a backup")
        }
    };
    let what = "nothing was recovered";
    Failure::new(exit, code, what, why.to_string(), next).at(data.display().to_string())
}
