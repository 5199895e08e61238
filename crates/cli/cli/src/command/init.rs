//! `trine init`: writes the settings, secrets and certificates of a cluster, one directory per
//! node.
//!
//! All files are prepared in memory first, so invalid arguments leave nothing behind. Only
//! `cluster.json`, the record from which `--add` and `--renew` take their options, is ever
//! replaced. `--add-cache` needs no such record, and runs on the machine itself.

mod authority;
mod directory;
mod further_cache;
mod plan;
mod settings_file;

use super::cluster::recover::random;
use crate::{
    output,
    problem::{Exit, Failure},
};
use authority::Authority;
use base::Rng;
use data_encoding::HEXLOWER;
use directory::{CA_CERTIFICATE, CERTIFICATE, Directory, KEY, PASSWORD, SECRET, SETTINGS};
use edge::shell_word;
use plan::{Cache, Node, Plan, TlsPlan};
use std::path::PathBuf;

const NOT_WRITTEN: &str = "nothing was written";

#[derive(clap::Args, Debug)]
#[command(group = clap::ArgGroup::new("later").args(["add", "renew"]))]
pub(crate) struct Args {
    /// DNS name or IP address of each node, as HOST or NAME=HOST; with --renew, its name
    #[arg(required_unless_present = "add_cache", value_name = "NODE")]
    nodes: Vec<String>,
    /// Directory to write; it gets one subdirectory per node
    #[arg(long, default_value = "trine-cluster")]
    dir: PathBuf,
    /// Create a certificate authority (CA) and a certificate per node, and require TLS from remote
    /// clients
    #[arg(long, conflicts_with = "later")]
    tls: bool,
    /// Another name or address for the certificates, such as that of a load balancer; can be
    /// repeated
    #[arg(long, value_name = "HOST", value_parser = plan::parse_host)]
    tls_name: Vec<String>,
    /// Validity of the node certificates; default: 825, or the value of the last run
    #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(u64).range(1..=authority::CA_DAYS))]
    tls_days: Option<u64>,
    /// Run a cache for Redis clients; default: off, or single with --add-cache
    #[arg(long, value_enum, value_name = "MODE", conflicts_with = "later")]
    cache: Option<Cache>,
    /// Directory to which you will copy the files on each node
    #[arg(long, default_value = "/etc/trine", value_name = "DIR", conflicts_with = "later")]
    install_dir: String,
    /// Data directory on each node
    #[arg(long, default_value = "/var/lib/trine", value_name = "DIR", conflicts_with = "later")]
    data: String,
    /// Write the files for more nodes of the cluster in --dir
    #[arg(long)]
    add: bool,
    /// Write new certificates for these nodes to a new subdirectory of --dir
    #[arg(long)]
    renew: bool,
    /// On a machine of the cluster, write the settings of a process for a further cache
    #[arg(
        long,
        value_name = "NAME",
        conflicts_with_all = ["nodes", "later", "dir", "tls", "tls_name", "tls_days", "install_dir", "data"]
    )]
    add_cache: Option<String>,
    #[command(flatten)]
    further_cache: further_cache::Options,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    if let Some(name) = &args.add_cache {
        return further_cache::run(name, args.cache, &args.further_cache);
    }
    let mut directory = Directory::new(args.dir.clone());
    let is_new = !args.add && !args.renew;
    let mut plan = if is_new { new_plan(args)? } else { directory.read_plan()? };
    apply_tls_options(&mut plan, args)?;
    let steps = if is_new {
        create(&mut directory, &mut plan, &args.nodes)?
    } else if args.add {
        add(&mut directory, &mut plan, &args.nodes)?
    } else {
        renew(&mut directory, &plan, &args.nodes)?
    };
    let files = directory.write(&plan)?;
    output::note_inherited_permissions(&args.dir);
    let text = format!(
        "{} files written to {}. It contains the secrets of the cluster: keep it safe.\n\n{steps}",
        files.len(),
        args.dir.display()
    );
    output::result(&serde_json::json!({ "files": files }), &text);
    Ok(())
}

fn new_plan(args: &Args) -> Result<Plan, Failure> {
    Ok(Plan {
        nodes: Vec::new(),
        install_dir: args.install_dir.clone(),
        data: args.data.clone(),
        cache: args.cache.unwrap_or(Cache::Off),
        tls: args.tls.then(authority::new_plan).transpose()?,
    })
}

fn apply_tls_options(plan: &mut Plan, args: &Args) -> Result<(), Failure> {
    match &mut plan.tls {
        Some(TlsPlan { names, days, .. }) => {
            names.extend(args.tls_name.iter().cloned());
            *days = args.tls_days.unwrap_or(*days);
            Ok(())
        }
        None if args.tls_name.is_empty() && args.tls_days.is_none() => Ok(()),
        None => Err(lacks_tls()),
    }
}

fn lacks_tls() -> Failure {
    let next = "--tls-name, --tls-days and --renew are for clusters that are created with --tls";
    Failure::usage(NOT_WRITTEN, "the cluster has no CA", next)
}

/// Prepares the files of a new cluster, and returns the operator's next steps.
fn create(directory: &mut Directory, plan: &mut Plan, nodes: &[String]) -> Result<String, Failure> {
    directory.require_absent(directory::PLAN)?;
    let nodes = plan.add_nodes(nodes)?;
    let secret = HEXLOWER.encode(&random::<32>()?) + "\n";
    let password = host::password(&mut Rng::from_seed(random()?)) + "\n";
    directory.add(SECRET, &secret);
    directory.add(PASSWORD, &password);
    let authority = plan.tls.as_ref().map(|tls| Authority::create(tls, directory)).transpose()?;
    for node in &nodes {
        let folder = PathBuf::from(&node.name);
        directory.add(folder.join(SETTINGS), settings_file::of_founder(plan, node));
        directory.add(folder.join(SECRET), &secret);
        // Any founder can become the first leader, which creates the administrator.
        directory.add(folder.join(PASSWORD), &password);
        if let Some(authority) = &authority {
            authority.issue(node, &folder, directory)?;
        }
    }
    Ok(format!("{}\n{}", start_steps(directory, plan, &nodes[0]), login_step(directory, plan)))
}

/// Like `create`, for nodes that join the running cluster.
fn add(directory: &mut Directory, plan: &mut Plan, nodes: &[String]) -> Result<String, Failure> {
    let nodes = plan.add_nodes(nodes)?;
    let secret = directory.read_cluster_secret()?;
    let authority = plan.tls.as_ref().map(|tls| Authority::read(tls, directory)).transpose()?;
    for node in &nodes {
        let folder = PathBuf::from(&node.name);
        directory.add(folder.join(SETTINGS), settings_file::of_added_node(plan, node));
        directory.add(folder.join(SECRET), &secret);
        if let Some(authority) = &authority {
            authority.issue(node, &folder, directory)?;
        }
    }
    let steps = start_steps(directory, plan, &nodes[0]);
    Ok(format!(
        "Repeat in {SETTINGS} any changes that you have made on the other nodes.\n{steps}\n\
         Earlier nodes that lose their disks could form a second, empty cluster. To prevent this,\n\
         delete `expect` from their {SETTINGS}, here and on the machines, and set:\n  {}",
        settings_file::join(plan).trim_end()
    ))
}

/// Like `create`, for new certificates only.
fn renew(directory: &mut Directory, plan: &Plan, names: &[String]) -> Result<String, Failure> {
    let authority = Authority::read(plan.tls.as_ref().ok_or_else(lacks_tls)?, directory)?;
    let nodes = names.iter().map(|name| plan.node(name)).collect::<Result<Vec<_>, _>>()?;
    let renewal = directory.next_renewal();
    for node in &nodes {
        authority.issue(node, &renewal.join(&node.name), directory)?;
    }
    let copy = copy_step(&directory.show(renewal.join(&nodes[0].name)), plan, nodes[0]);
    Ok(format!("{copy}\nThe nodes load the new {CERTIFICATE} and {KEY} without a restart."))
}

fn copy_step(source: &str, plan: &Plan, node: &Node) -> String {
    let target = shell_word(&plan.install_dir);
    let unpack = format!("sudo tar -C {target} -x && sudo chown -R trine: {target}");
    format!(
        "Copy each node's files to it, for example:\n  tar -C {} -c . | ssh {} {}",
        shell_word(source),
        shell_word(&node.host),
        shell_word(&unpack)
    )
}

fn start_steps(directory: &Directory, plan: &Plan, node: &Node) -> String {
    format!(
        "{}\nStart each node:\n  \
         sudo -u trine trine server --file {} --check && sudo systemctl enable --now trine",
        copy_step(&directory.show(&node.name), plan, node),
        shell_word(&plan.installed(SETTINGS))
    )
}

fn login_step(directory: &Directory, plan: &Plan) -> String {
    let scheme = if plan.tls.is_some() { "https" } else { "http" };
    let servers: Vec<_> =
        plan.nodes.iter().map(|node| shell_word(&node.url(scheme)).into_owned()).collect();
    let mut step = format!("Log in:\n  trine login --server {}", servers.join(","));
    if plan.tls.is_some() {
        step += &format!(" --ca-file {}", shell_word(&directory.show(CA_CERTIFICATE)));
    }
    format!("{step} --password-file {}", shell_word(&directory.show(PASSWORD)))
}

fn conflict(why: String, next: &str) -> Failure {
    Failure::new(Exit::Conflict, "conflict", NOT_WRITTEN, why, next)
}
