//! The command line client: every command of `trine` except those that run a server.
#![forbid(unsafe_code)]

mod client;
mod clock;
mod command;
mod demo;
mod options;
mod output;
mod platform;
mod problem;
mod progress;

pub use command::migrate::import::{Import, ImportError, ImportedState};
pub use command::{
    Command,
    lab::{StoryVerb, faults::FaultVerb},
};
pub use demo::Demo;
pub use edge::shell_word;
pub use options::GlobalOptions;
pub use output::escape_json_controls;
pub use problem::EXIT_CODES;

use problem::{Exit, Failure};
use std::{net::SocketAddr, process::ExitCode};

/// Runs a command and prints its error. `program` defines the whole command line, for completion
/// and manual pages.
#[must_use]
pub fn run(program: fn() -> clap::Command, global: &GlobalOptions, command: Command) -> ExitCode {
    run_to_end(global, command::run(program, global, command))
}

/// Runs a command for the faults of `trine dev`, and prints its error.
#[must_use]
pub fn run_fault(global: &GlobalOptions, verb: FaultVerb) -> ExitCode {
    run_to_end(global, async {
        // The last login is usually for another cluster than that of `trine dev`.
        let client = client::Client::new(&global.with_local_default())?;
        command::lab::faults::run(&client, global.output, verb).await?;
        Ok(Exit::Done.into())
    })
}

/// Runs a command for stories of the lab, and prints its error.
#[must_use]
pub fn run_story(global: &GlobalOptions, verb: StoryVerb) -> ExitCode {
    run_to_end(global, async { command::lab::run(global.output, verb).map(|()| Exit::Done.into()) })
}

/// URLs of the servers that `trine login` has made the default. Empty if the stored logins cannot
/// be read.
#[must_use]
pub fn remembered_servers() -> Vec<String> {
    client::remembered_servers().unwrap_or_default().iter().map(ToString::to_string).collect()
}

/// Whether commands without options go to this address because nothing names a server.
#[must_use]
pub fn is_implicit_server(api: SocketAddr) -> bool {
    client::Server::default() == api.into()
        && remembered_servers().is_empty()
        && std::env::var_os("TRINE_SERVER").is_none()
}

fn run_to_end(
    global: &GlobalOptions,
    command: impl Future<Output = Result<ExitCode, Failure>>,
) -> ExitCode {
    output::set_format(global.output);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let result = runtime.map_err(not_started).and_then(|runtime| runtime.block_on(command));
    result.unwrap_or_else(|failure| {
        failure.print(global.output);
        failure.exit.into()
    })
}

/// Prints an error as a JSON problem to standard error, for errors that occur outside of [`run`].
pub fn print_json_error(code: &str, what: &str, why: &str, next: &str) {
    Failure::new(Exit::Failed, code, what, why, next).print(output::Format::Json);
}

fn not_started(error: std::io::Error) -> Failure {
    Failure::new(
        Exit::Failed,
        "runtime",
        "the command could not start",
        error.to_string(),
        "check the limits of this shell (`ulimit -a`)",
    )
}
