//! Loads the files of Redis or Valkey, without changing them.

use super::{
    failures::{NOT_IMPORTED, REMOVE_UNSUPPORTED},
    memory::MemoryLimit,
    rng,
};
use crate::{
    command::backup::now,
    problem::{Exit, Failure},
    progress::Bar,
};
use aof::{ForeignFiles, Recovery};
use keyspace::Keyspace;
use std::{path::Path, sync::Arc};

pub(super) fn load(path: &Path, memory: MemoryLimit) -> Result<Keyspace, Failure> {
    let files = ForeignFiles::new(path).map_err(|error| {
        let next =
            "name a dump.rdb, an appendonly.aof, a whole appendonlydir, or redis://HOST:PORT";
        Failure::usage(NOT_IMPORTED, error.to_string(), next).at(path.display().to_string())
    })?;
    let unreadable = |error| failure_of(&error, path);
    let mut recovery = Recovery::begin(Arc::new(files)).map_err(unreadable)?;
    let now = now();
    let mut keyspace = Keyspace::new(now, rng()?);
    keyspace.is_loading = true;
    let bar = Bar::of_bytes("reading the files", None);
    while recovery.step(&mut keyspace).map_err(unreadable)? {
        // Frees the values that the log has replaced.
        keyspace.begin_turn(now);
        memory.check(keyspace.heap_size() as u64)?;
        let progress = recovery.progress();
        bar.set(progress.done as usize, progress.total as usize);
    }
    // A crash leaves such an end, but so does an incomplete copy.
    if recovery.cut_bytes() > 0 {
        let why =
            format!("the log ends with {} bytes of an incomplete command", recovery.cut_bytes());
        let next =
            "stop the server, and copy the files again. After a crash, run `redis-check-aof --fix`";
        let failure = Failure::new(Exit::Failed, "damaged", NOT_IMPORTED, why, next);
        return Err(failure.at(path.display().to_string()));
    }
    Ok(keyspace)
}

fn failure_of(error: &aof::Error, path: &Path) -> Failure {
    let (code, next) = if error.is_unsupported() {
        ("unsupported", REMOVE_UNSUPPORTED)
    } else {
        ("damaged", "check the files and their permissions, or copy them again")
    };
    let why = error.to_string();
    // A single file is read under this name, whatever its own is.
    let why = why.strip_prefix(aof::DUMP).map_or(&*why, |rest| rest.trim_start_matches([':', ' ']));
    Failure::new(Exit::Failed, code, NOT_IMPORTED, why, next).at(path.display().to_string())
}
