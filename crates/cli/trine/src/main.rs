//! The `trine` binary: the server, and its command line client.
#![forbid(unsafe_code)]

mod allocator;
mod arguments;
mod lab;
mod platform;
mod serve;

use arguments::Command;
use std::process::ExitCode;

fn main() -> ExitCode {
    platform::run_main(run)
}

fn run() -> ExitCode {
    let arguments = match arguments::parse() {
        Ok(arguments) => arguments,
        Err(error) if error.use_stderr() && arguments::asks_for_json(std::env::args_os()) => {
            let why = error.render().to_string();
            let why = why.split("\n\n").next().unwrap_or_default().trim_start_matches("error: ");
            cli::print_json_error("usage", "the arguments are invalid", why.trim(), "see --help");
            return ExitCode::from(2);
        }
        // A usage error exits with 2, `--help` and `--version` with 0.
        Err(error) => error.exit(),
    };
    if arguments.global.is_json() {
        serve::use_json();
    }
    match arguments.command {
        Command::Dev(dev) => serve::dev(dev),
        Command::Server(server) => serve::server(server),
        Command::Lab(verb) => lab::run(&arguments.global, verb),
        Command::Client(command) => cli::run(arguments::program, &arguments.global, command),
    }
}
