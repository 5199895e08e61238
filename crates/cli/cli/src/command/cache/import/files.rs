//! Loads the files of Redis or Valkey, without changing them.

use super::{
    failures::{NOT_IMPORTED, REMOVE_UNSUPPORTED},
    memory::MemoryLimit,
    meter::{Meter, Phase},
    rng,
};
use crate::{
    command::backup::now,
    problem::{Exit, Failure},
};
use aof::{ForeignFiles, Recovery};
use keyspace::{Keyspace, LogError};
use std::{fs, path::Path, sync::Arc, time::SystemTime};

/// Default names of the log in the data directory of Redis: since version 7, and before.
const LOG_NAMES: [&str; 2] = ["appendonlydir", "appendonly.aof"];

pub(super) fn load(path: &Path, memory: MemoryLimit) -> Result<Keyspace, Failure> {
    let files = ForeignFiles::new(path).map_err(|error| {
        Failure::usage(NOT_IMPORTED, error.to_string(), what_to_name(path))
            .at(path.display().to_string())
    })?;
    check_no_newer_log(path)?;
    let unreadable = |error| failure_of(&error, path);
    let mut recovery = Recovery::begin(Arc::new(files)).map_err(unreadable)?;
    let now = now();
    let mut keyspace = Keyspace::new(now, rng()?);
    keyspace.is_loading = true;
    let mut meter = Meter::new(Phase::Reading);
    while recovery.step(&mut keyspace).map_err(unreadable)? {
        // Frees the values that the log has replaced.
        keyspace.begin_turn(now);
        memory.check(keyspace.heap_size() as u64)?;
        let progress = recovery.progress();
        meter.set(progress.done as usize, progress.total as usize);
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

/// The advice for a path that cannot be imported. It may be the data directory of Redis.
fn what_to_name(path: &Path) -> String {
    let inside = |name: &str| {
        let file = path.join(name);
        file.exists().then(|| file.display().to_string())
    };
    match (LOG_NAMES.into_iter().find_map(inside), inside(aof::DUMP)) {
        (Some(log), Some(dump)) => format!("name {log} if `appendonly` is on, or else {dump}"),
        (Some(only), None) | (None, Some(only)) => format!("name {only}"),
        (None, None) => {
            "name a dump.rdb, an appendonly.aof, a whole appendonlydir, or redis://HOST:PORT".into()
        }
    }
}

/// Time of the last write to a file, or to any file in a directory.
fn last_write(path: &Path) -> Option<SystemTime> {
    let modified =
        |file: &Path| fs::metadata(file).ok().filter(fs::Metadata::is_file)?.modified().ok();
    modified(path).or_else(|| {
        fs::read_dir(path).ok()?.flatten().filter_map(|entry| modified(&entry.path())).max()
    })
}

/// With `appendonly`, Redis loads its log, and the snapshot beside that can be of any age.
fn check_no_newer_log(path: &Path) -> Result<(), Failure> {
    if !path.is_file() || path.extension().is_none_or(|extension| extension != "rdb") {
        return Ok(());
    }
    let mut logs = LOG_NAMES.into_iter().map(|name| path.with_file_name(name));
    let Some(log) = logs.find(|log| last_write(log) > last_write(path)) else { return Ok(()) };
    let log = log.display();
    let why = format!("{log} is newer, so this snapshot may lack the last writes");
    let next = format!("import {log}; to import the snapshot anyway, copy it to another directory");
    let failure = Failure::new(Exit::Conflict, "conflict", NOT_IMPORTED, why, next);
    Err(failure.at(path.display().to_string()))
}

fn failure_of(error: &aof::Error, path: &Path) -> Failure {
    let is_at_start = matches!(
        error,
        aof::Error::Damaged { offset: 0, .. }
            | aof::Error::Command { offset: 0, source: LogError::Malformed, .. }
    );
    let (code, next) = if error.is_unsupported() {
        ("unsupported", REMOVE_UNSUPPORTED)
    } else if is_at_start && fs::metadata(path).is_ok_and(|it| it.is_file() && it.len() > 0) {
        ("damaged", "it is probably compressed, or no file of Redis: unpack it, or name another")
    } else {
        ("damaged", "check the files and their permissions, or copy them again")
    };
    let why = error.to_string();
    // A single file is read under this name, whatever its own is.
    let why = why.strip_prefix(aof::DUMP).map_or(&*why, |rest| rest.trim_start_matches([':', ' ']));
    Failure::new(Exit::Failed, code, NOT_IMPORTED, why, next).at(path.display().to_string())
}
