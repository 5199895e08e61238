//! Keeps a server and its clients on separate cores.
//!
//! Otherwise, the cost of a short command changes by half, depending on whether the scheduler has
//! put both on the same core.

use crate::{problem::Problem, process};
use std::{io, process::Command};

/// While this exists, this program and its new children use only the first half of the cores.
pub(crate) struct SeparateCores {
    all: Vec<usize>,
}

impl SeparateCores {
    /// Moves the server to the second half of the cores. A single core stays shared.
    pub(crate) fn new(server: u32) -> Result<Self, Problem> {
        let all = process::allowed_cores(std::process::id())?;
        let (for_clients, for_server) = all.split_at(all.len() / 2);
        if !for_clients.is_empty() {
            pin(server, for_server)?;
            pin(std::process::id(), for_clients)?;
        }
        Ok(Self { all })
    }
}

impl Drop for SeparateCores {
    fn drop(&mut self) {
        if let Err(problem) = pin(std::process::id(), &self.all) {
            eprintln!("later workloads have fewer cores: {problem}");
        }
    }
}

fn pin(pid: u32, cores: &[usize]) -> Result<(), Problem> {
    let failed = |source| Problem::System { what: "`taskset` of util-linux", source };
    let list = Vec::from_iter(cores.iter().map(usize::to_string)).join(",");
    let output = Command::new("taskset")
        .args(["--all-tasks", "--cpu-list", "--pid", &list, &pid.to_string()])
        .output()
        .map_err(failed)?;
    if output.status.success() {
        Ok(())
    } else {
        Err(failed(io::Error::other(String::from_utf8_lossy(&output.stderr))))
    }
}
