//! Real client libraries. Their programs are part of the conformance suites, which pin their
//! versions.

use super::{CPU, SCRIPTS, store::Store};
use crate::{problem::Problem, process, row::Row};
use std::{
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant},
};
use testkit::process::Process;

const SUITES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/conformance/cache");
/// Time for downloads or for the start of a program, and for each second of the workload.
const START_TIMEOUT: Duration = Duration::from_secs(600);
const TIMEOUT_FACTOR: u32 = 30;
const EXIT_RETRY: Duration = Duration::from_millis(50);
/// Number of operations for each second of the workload's length.
const OPERATIONS_PER_SECOND: u64 = 5_000;

/// A program that takes a port and a number of operations, and fails if a result is wrong.
pub(super) struct Application {
    name: &'static str,
    /// The suite's script, and the argument that selects the program.
    script: &'static str,
    program: &'static str,
}

pub(super) const BULLMQ: Application = Application {
    name: "BullMQ: add and complete a job",
    script: "apps/node/run",
    program: "job-load",
};

pub(super) const REDISSON: Application =
    Application { name: "Redisson: lock and unlock", script: "java/run", program: "--lock-load" };

impl Application {
    pub(super) async fn measure(
        &self,
        store: &Store,
        length: Duration,
    ) -> Result<Vec<Row>, Problem> {
        self.run(&["--prepare"], START_TIMEOUT).await?;
        let operations = OPERATIONS_PER_SECOND * length.as_secs();
        let arguments = [self.program, &store.port().to_string(), &operations.to_string()];
        let before = process::cpu(store.pid())?;
        self.run(&arguments, START_TIMEOUT + length * TIMEOUT_FACTOR).await?;
        let cpu = process::cpu(store.pid())?.saturating_sub(before);
        let cpu_micros = Some(cpu.as_secs_f64() * 1e6 / operations as f64);
        let row = Row { categories: &[CPU, SCRIPTS], operations, cpu_micros, ..Row::default() };
        Ok(vec![row.with_name(self.name)])
    }

    async fn run(&self, arguments: &[&str], timeout: Duration) -> Result<(), Problem> {
        let path = Path::new(SUITES).join(self.script);
        let failed = |reason: String| Problem::Client { path: path.clone(), reason };
        let child = Command::new(&path).args(arguments).stdout(Stdio::null()).spawn();
        let mut child = Process(child.map_err(|error| failed(error.to_string()))?);
        let until = Instant::now() + timeout;
        while Instant::now() < until {
            match child.0.try_wait().map_err(|error| failed(error.to_string()))? {
                Some(status) if status.success() => return Ok(()),
                Some(status) => return Err(failed(status.to_string())),
                None => tokio::time::sleep(EXIT_RETRY).await,
            }
        }
        Err(failed(format!("still running after {timeout:?}")))
    }
}
