//! `trine lab`: its commands, and its routes under `/v1/lab/`.

mod routes;
mod simulator;

pub(crate) use routes::Routes;

use crate::serve;
use std::process::ExitCode;

/// Commands of the lab.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Verb {
    /// Commands for stories in the simulator.
    #[command(flatten)]
    Story(cli::StoryVerb),
    /// Serve the page of the lab on loopback, without a cluster
    Serve(serve::LabServe),
    /// Commands for the cluster of `trine dev`.
    #[command(flatten)]
    Fault(cli::FaultVerb),
}

pub(crate) fn run(global: &cli::GlobalOptions, verb: Verb) -> ExitCode {
    match verb {
        Verb::Story(verb) => cli::run_story(global, verb),
        Verb::Serve(args) => serve::lab(&args),
        Verb::Fault(verb) => cli::run_fault(global, verb),
    }
}
