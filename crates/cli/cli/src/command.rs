//! Client commands. Most send requests to a running server. `init`, `cluster recover`,
//! `user reset`, `data upgrade`, `backup verify` and `backup restore` work on local files instead.

mod api_token;
mod audit;
mod backup;
mod cache;
mod cluster;
mod completion;
mod config;
mod connection;
mod data;
mod drain;
mod events;
mod explain;
mod health;
mod init;
mod instance;
pub(crate) mod lab;
mod lock;
mod login;
mod man;
pub(crate) mod migrate;
mod ns;
mod permission;
mod reload;
mod review;
mod role;
mod service;
pub(crate) mod shared;
mod status;
mod user;
mod whoami;

use crate::{
    client::Client,
    options::GlobalOptions,
    output,
    problem::{Exit, Failure},
};
use clap::Subcommand;
use shared::similar::Wanted;
use std::process::ExitCode;

/// Commands for a server.
#[derive(Debug, Subcommand)]
#[expect(private_interfaces, reason = "only clap creates commands")]
pub enum Command {
    /// Write the settings, secrets and certificates for a new cluster
    Init(init::Args),
    /// Show the status of a node
    Status,
    /// Check whether a node is ready: exit code 0 or 1, no login required
    Health(health::Args),
    /// Log in, and remember the servers, the CA and the token for later commands
    Login(login::LoginArgs),
    /// Revoke the token of a login, and forget it and its servers
    Logout,
    /// Show who is logged in, and what this user may do
    Whoami,
    /// Show and change services
    #[command(subcommand)]
    Service(service::Verb),
    /// Show, register, change and deregister instances
    #[command(subcommand)]
    Instance(instance::Verb),
    /// Take an instance out of traffic, and wait until every subscriber has confirmed a list
    /// without it
    Drain(drain::Args),
    /// Show, publish and remove configs
    #[command(subcommand)]
    Config(config::Verb),
    /// Show, approve and reject the change requests of protected namespaces
    #[command(subcommand)]
    Review(review::Verb),
    /// Show the caches and their keys
    Cache(cache::Args),
    /// Acquire and release locks with fencing tokens
    #[command(subcommand)]
    Lock(lock::Verb),
    /// Show and change namespaces
    #[command(subcommand)]
    Ns(ns::Verb),
    /// Show and change users and their passwords
    #[command(subcommand)]
    User(user::Verb),
    /// Create, show and revoke API tokens for automation
    #[command(subcommand)]
    Token(api_token::Verb),
    /// Show roles, and give them to users
    #[command(subcommand)]
    Role(role::Verb),
    /// Show and change the permissions of roles
    #[command(subcommand)]
    Permission(permission::Verb),
    /// Show and close the connections of Nacos SDKs
    #[command(subcommand)]
    Connection(connection::Verb),
    /// Show and change the cluster
    #[command(subcommand)]
    Cluster(cluster::Verb),
    /// Copy the data of a Nacos server to this cluster
    Migrate(migrate::Args),
    /// Read the settings file and the certificates of a node again, without a restart
    Reload,
    /// Save the state of the cluster in a file, check such a file, and restore it
    #[command(subcommand)]
    Backup(backup::Verb),
    /// Convert the data directory of an older release
    #[command(subcommand)]
    Data(data::Verb),
    /// Explain the state of a service, instance, config, lock, or a key or slot of the cache
    #[command(subcommand)]
    Explain(explain::Target),
    /// Print events of a node as they happen: instances, configs, locks, connections
    Events(events::Args),
    /// Search the audit log: who logged in, was denied, or changed something
    Audit(audit::Args),
    /// Print the OpenAPI document of the HTTP API
    Openapi,
    /// Print a completion script for a shell
    Completion(completion::Args),
    /// Write the manual pages
    #[command(hide = true)]
    Man(man::Args),
}

impl Command {
    /// The service or config without which this command fails.
    fn wanted(&self) -> Option<Wanted> {
        match self {
            Self::Service(verb) => verb.wanted(),
            Self::Instance(verb) => verb.wanted(),
            Self::Drain(args) => Some(args.instance.wanted()),
            Self::Config(verb) => verb.wanted(),
            _ => None,
        }
    }
}

/// Runs a command. `program` defines the whole command line, for completion and manual pages.
/// Returns the exit code of the command; for `lock run`, the exit code of the program that it ran.
pub(crate) async fn run(
    program: fn() -> clap::Command,
    global: &GlobalOptions,
    command: Command,
) -> Result<ExitCode, Failure> {
    let format = global.output;
    let wanted = command.wanted().filter(|_| !global.is_json());
    let result = match command {
        Command::Lock(verb) => return lock::run(&Client::new(global)?, format, verb).await,
        // The commands from here to `Login` need no token, so an unreadable `--token-file` must not
        // stop them.
        Command::Completion(args) => completion::run(program(), &args),
        Command::Data(data::Verb::Upgrade(args)) => data::run(format, &args),
        Command::Init(args) => init::run(&args),
        Command::Man(args) => man::run(program(), &args),
        Command::Openapi => {
            output::text(api::OPENAPI);
            Ok(())
        }
        Command::Logout => login::logout(global).await,
        Command::Health(args) => health::run(global, args).await,
        Command::Login(args) => login::login(global, args).await,
        Command::Cache(args @ cache::Args { verb: cache::Verb::Restart { .. }, .. }) => {
            cache::run(global, client_of_one_node(global)?, args).await
        }
        Command::Status => status::run(&Client::new(global)?, format).await,
        Command::Service(verb) => {
            let client = Client::new(global)?;
            let result = service::run(&client, format, verb).await;
            shared::similar::suggest(&client, wanted, result).await
        }
        Command::Instance(verb) => {
            let client = Client::new(global)?;
            let result = instance::run(&client, format, verb).await;
            shared::similar::suggest(&client, wanted, result).await
        }
        Command::Drain(args) => {
            let client = Client::new(global)?;
            let result = drain::run(&client, format, &args).await;
            shared::similar::suggest(&client, wanted, result).await
        }
        Command::Config(verb) => {
            let client = Client::new(global)?;
            let result = config::run(&client, format, verb).await;
            shared::similar::suggest(&client, wanted, result).await
        }
        Command::Cache(args) => cache::run(global, Client::new(global)?, args).await,
        Command::Review(verb) => review::run(&Client::new(global)?, format, verb).await,
        Command::Ns(verb) => ns::run(&Client::new(global)?, format, verb).await,
        Command::Whoami => whoami::run(&Client::new(global)?, format).await,
        // This command needs no server and no login.
        Command::User(user::Verb::Reset(args)) => user::reset::run(&args).await,
        Command::User(verb) => user::run(&Client::new(global)?, format, verb).await,
        Command::Token(verb) => api_token::run(&Client::new(global)?, format, verb).await,
        Command::Connection(verb) => connection::run(&Client::new(global)?, format, verb).await,
        Command::Role(verb) => role::run(&Client::new(global)?, format, verb).await,
        Command::Permission(verb) => permission::run(&Client::new(global)?, format, verb).await,
        // This command works on a stopped node.
        Command::Cluster(cluster::Verb::Recover(args)) => cluster::recover::run(format, &args),
        Command::Cluster(verb) => cluster::run(&Client::new(global)?, format, verb).await,
        Command::Migrate(args) => migrate::run(global, args).await,
        Command::Reload => reload::run(&client_of_one_node(global)?, format).await,
        Command::Backup(verb) => backup::run(global, verb).await,
        Command::Events(args) => events::run(&Client::new(global)?, format, &args).await,
        Command::Audit(args) => audit::run(&Client::new(global)?, format, args).await,
        Command::Explain(target) => explain::run(&Client::new(global)?, format, target).await,
    };
    result.map(|()| Exit::Done.into())
}

/// Client for a command that changes only the node that receives it.
fn client_of_one_node(global: &GlobalOptions) -> Result<Client, Failure> {
    if global.servers()?.len() == 1 {
        return Client::new(global).map(Client::without_fallback);
    }
    let source = if global.server.is_empty() { "the last login" } else { "--server" };
    let why = format!(
        "{source} names several nodes, and this command changes only the node that receives it"
    );
    Err(Failure::usage("nothing was done", why, "name one node with --server"))
}
