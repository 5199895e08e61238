//! `trine migrate SOURCE`: copies the data of a Nacos server, or of a dump of its database, to this
//! cluster.
//!
//! The command shows a plan, carries it out after a confirmation, and compares again. A second run
//! changes nothing. The command deletes nothing, except that `--follow` removes its own copies of
//! instances that have ended.

mod check;
mod copy;
mod follow;
mod history;
pub(crate) mod import;
mod live;
mod passwords;
mod report;
mod source;
mod status;
mod target;

use crate::{client::Client, options::GlobalOptions, output, problem::Failure};
use clap::Subcommand;
use migrate::{Difference, Inventory, State, compare};
use report::{Progress, Report};
use source::SourceArgs;
use std::{
    io::{self, IsTerminal},
    sync::Arc,
};

/// Arguments of `trine migrate`: either a subcommand, or the options for copying.
#[derive(clap::Args, Debug)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct Args {
    #[command(subcommand)]
    verb: Option<Verb>,
    #[command(flatten)]
    copy: CopyArgs,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// List the applications that are still on the old server, in the order in which they can move
    Status(SourceArgs),
}

/// Options for copying: the source, and how to treat conflicts.
#[derive(clap::Args, Debug)]
struct CopyArgs {
    #[command(flatten)]
    source: SourceArgs,
    /// Overwrite items that differ in this cluster; default: keep and list them
    #[arg(long)]
    overwrite: bool,
    /// After the copy, keep copying changed configs and running instances until the last
    /// application has moved
    #[arg(long, conflicts_with = "dry_run")]
    follow: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    /// Show the plan without changing anything
    #[arg(long, conflicts_with = "yes")]
    dry_run: bool,
}

pub(crate) async fn run(global: &GlobalOptions, args: Args) -> Result<(), Failure> {
    match args.verb {
        Some(Verb::Status(source)) => status::run(global, &source).await,
        None => copy(global, &args.copy).await,
    }
}

async fn copy(global: &GlobalOptions, args: &CopyArgs) -> Result<(), Failure> {
    let client = Arc::new(Client::new(global)?);
    let mut progress = Progress::default();
    let source = source::read(global, &client, &args.source, &mut progress).await?;
    let inventory = &source.inventory;
    let target = target::read(&client, inventory, &mut progress).await?;
    progress.clear();
    let mut report = Report::new(&source, plan(inventory, &target, args.overwrite));
    let planned = report.plan.iter().filter(|difference| copies(difference, args.overwrite));
    let planned: Vec<Difference> = planned.cloned().collect();
    report.print_plan(global.output, inventory, args.overwrite);
    note_encrypted_configs(inventory);
    if !args.dry_run && !planned.is_empty() {
        if !args.yes {
            confirm(planned.len())?;
        }
        let copied = copy::copy(&client, &source, &target, &planned, &mut progress).await?;
        // Reads the source again, to find items that were created during the copy.
        let again = match &source.server {
            Some(server) => Some(source::read_server(server, &mut progress).await?),
            None => None,
        };
        let inventory = again.as_ref().unwrap_or(inventory);
        let target = target::read(&client, inventory, &mut progress).await?;
        progress.clear();
        report.finish(&planned, plan(inventory, &target, args.overwrite), copied, &inventory.gaps);
        passwords::explain(&client, &planned, &report.differences).await?;
    }
    let result = report.print_result(global.output, args.dry_run);
    if !args.follow {
        return result;
    }
    // Returns the result of the copy only after `follow` has ended, because remaining differences
    // must not prevent applications from moving.
    follow::follow(global, &source).await?;
    result
}

/// Lists the differences, and blocks the items that this cluster would reject.
fn plan(source: &Inventory, target: &Inventory, overwrite: bool) -> Vec<Difference> {
    let mut differences = compare(source, target);
    for difference in differences.iter_mut().filter(|found| copies(found, overwrite)) {
        if let Err(reason) = check::item(source, &difference.item) {
            difference.state = State::Blocked(reason);
        }
    }
    differences
}

/// Whether the command copies the item of this difference.
fn copies(difference: &Difference, overwrite: bool) -> bool {
    match difference.state {
        State::Missing => true,
        State::Differs(_) => overwrite,
        State::Blocked(_) => false,
    }
}

/// Nacos can decrypt configs for HTTP clients with a plugin. Trine has no keys.
fn note_encrypted_configs(source: &Inventory) {
    let mut configs = source.configs.iter();
    if let Some((key, _)) = configs.find(|(_, it)| !it.details.encrypted_data_key.is_empty()) {
        note(&format!(
            "HTTP readers will get cipher text for encrypted configs, such as {key}: \
             Trine does not decrypt them, so read them through an SDK with the encryption plugin"
        ));
    }
}

fn confirm(count: usize) -> Result<(), Failure> {
    if !io::stdin().is_terminal() {
        return Err(Failure::usage(
            "nothing was copied",
            "the command needs a confirmation, and standard input is not a terminal",
            "use --dry-run to see the plan, and --yes to confirm it",
        ));
    }
    output::prompt(&format!("Copy these {count} items? Type `yes`:"));
    let mut line = String::new();
    if io::stdin().read_line(&mut line).is_ok() && line.trim() == "yes" {
        return Ok(());
    }
    Err(Failure::usage("nothing was copied", "the plan was not confirmed", "run the command again"))
}

/// Numbers of items in the source that are compared with this cluster, by kind.
fn count(inventory: &Inventory) -> [(&'static str, usize); 9] {
    let durable = || inventory.services.values().filter(|service| service.is_durable());
    let instances = durable().flat_map(|service| service.instances.values());
    [
        ("namespaces", inventory.namespaces.len()),
        ("configs", inventory.configs.len()),
        ("gray versions", inventory.configs.values().map(|config| config.grays.len()).sum()),
        ("services", durable().count()),
        ("health checks", durable().map(|service| service.health_checks.len()).sum()),
        ("persistent instances", instances.filter(|instance| !instance.ephemeral).count()),
        ("users", inventory.users.len()),
        ("roles of users", inventory.grants.len()),
        ("permissions", inventory.permissions.len()),
    ]
}

/// Prints a message on one line. Replaces control characters, because names and texts from the
/// source are not trusted.
fn message(text: &str) {
    output::message(&output::replace_control_characters(text));
}

fn note(text: &str) {
    message(&format!("note: {text}"));
}
