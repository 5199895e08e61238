//! `trine man`: writes the manual pages. `cargo xtask dist` adds them to a release.

use crate::problem::{Exit, Failure};
use std::path::PathBuf;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Existing directory for the pages
    directory: PathBuf,
}

pub(crate) fn run(program: clap::Command, args: &Args) -> Result<(), Failure> {
    clap_mangen::generate_to(program, &args.directory).map_err(|error| {
        Failure::new(
            Exit::Failed,
            "file",
            "the manual pages were not written",
            format!("{}: {error}", args.directory.display()),
            "create the directory",
        )
    })
}
