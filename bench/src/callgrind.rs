//! Counts the instructions of real servers with Valgrind. Unlike times, they do not depend on the
//! load of the machine.

use crate::{
    problem::{Problem, WrongReply},
    server::{ServerSource, data_folder},
};
use std::{cell::RefCell, fs, io, os::unix::fs::PermissionsExt, path::PathBuf, process::Command};

/// The function in which the host holds the lock of the node, as rustc's two mangling schemes name
/// it.
const STEP: [&str; 2] = ["host::driver::Driver::drive", "<host::driver::Driver>::drive"];

pub(crate) struct Callgrind {
    folder: tempfile::TempDir,
    /// Profile of the greatest count that the last `count` has returned.
    longest: RefCell<String>,
    /// Starts servers that can be counted.
    pub(crate) source: ServerSource,
}

fn failed(source: io::Error) -> Problem {
    Problem::System { what: "counting with valgrind", source }
}

impl Callgrind {
    /// With `by_step`, counts each step of the node by itself, and nothing else.
    pub(crate) fn new(source: &ServerSource, by_step: bool) -> Result<Self, Problem> {
        let ServerSource::Binary { name, kind, path } = source.clone() else {
            return Err(Problem::NoCluster);
        };
        let folder = data_folder()?;
        let options = STEP.map(|name| format!("--toggle-collect='{name}' --dump-after='{name}'"));
        let steps = by_step.then(|| options.join(" "));
        let script = format!(
            "#!/bin/sh\nexec valgrind --tool=callgrind --instr-atstart=no --fair-sched=yes --separate-threads=yes {} --callgrind-out-file='{}/count.%p' '{}' \"$@\"\n",
            steps.unwrap_or_default(),
            folder.path().display(),
            path.display()
        );
        let path = folder.path().join("server");
        fs::write(&path, script).map_err(failed)?;
        fs::set_permissions(&path, fs::Permissions::from_mode(0o700)).map_err(failed)?;
        Ok(Self {
            folder,
            longest: RefCell::default(),
            source: ServerSource::Binary { name, kind, path },
        })
    }

    /// Returns the instructions during `work`, for each step or for each thread.
    pub(crate) async fn count(
        &self,
        processes: &[u32],
        work: impl Future<Output = Result<(), WrongReply>>,
    ) -> Result<Vec<u64>, Problem> {
        let control = |command: &str| {
            processes.iter().try_for_each(|pid| {
                Command::new("vgdb")
                    .args([&format!("--pid={pid}"), command])
                    .output()
                    .map(drop)
                    .map_err(failed)
            })
        };
        control("instrumentation on")?;
        work.await?;
        control("dump")?;
        control("instrumentation off")?;
        self.take_counts().map_err(failed)
    }

    /// Writes the profile of the longest step into a file that stays.
    pub(crate) fn keep_longest(&self) -> Result<PathBuf, Problem> {
        let path = data_folder()?.keep().join("callgrind.out");
        fs::write(&path, &*self.longest.borrow()).map_err(failed)?;
        Ok(path)
    }

    fn take_counts(&self) -> io::Result<Vec<u64>> {
        let (mut counts, mut greatest) = (Vec::new(), 0);
        for file in fs::read_dir(self.folder.path())? {
            let path = file?.path();
            let text = fs::read_to_string(&path)?;
            if let Some(total) = text.lines().rev().find_map(|line| line.strip_prefix("totals: ")) {
                let count = total.parse().map_err(io::Error::other)?;
                counts.push(count);
                if count > greatest {
                    greatest = count;
                    self.longest.replace(text);
                }
                fs::remove_file(path)?;
            }
        }
        Ok(counts)
    }
}
