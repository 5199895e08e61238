//! Reads the content of a config to publish.

use crate::{output, problem::Failure};
use std::{
    fs,
    io::{self, BufRead, IsTerminal, Read},
    path::Path,
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::Duration,
};

/// Time without input after which the command says what it waits for.
const SILENT_WAIT_MAX: Duration = Duration::from_secs(2);
const OTHER_SOURCES: &str =
    "name a file after the data id, or pass the content itself with --content TEXT";

/// Returns the content that was given as text, or reads it from a file or from standard input.
pub(super) fn text_content(text: Option<String>, file: Option<&Path>) -> Result<String, Failure> {
    if let Some(text) = text {
        return Ok(text);
    }
    String::from_utf8(content(file)?).map_err(|error| {
        let why = format!("the content is not UTF-8: {error}");
        Failure::usage("nothing was published", why, "convert it")
    })
}

/// Reads the content from a file or from standard input.
pub(super) fn content(file: Option<&Path>) -> Result<Vec<u8>, Failure> {
    let (source, read) = match file.filter(|path| *path != Path::new("-")) {
        Some(path) => (format!("file `{}`", path.display()), fs::read(path)),
        None if io::stdin().is_terminal() => {
            let why = "the data id only names the config, and nothing is piped in";
            return Err(Failure::usage("the content is missing", why, OTHER_SOURCES));
        }
        None => ("standard input".to_owned(), read_standard_input()),
    };
    read.map_err(|error| {
        Failure::usage("the content cannot be read", format!("{source}: {error}"), OTHER_SOURCES)
    })
}

/// In an IDE or with `docker exec -i`, the user's terminal looks like a pipe.
#[expect(clippy::disallowed_methods, reason = "this command is not part of a simulation")]
fn read_standard_input() -> io::Result<Vec<u8>> {
    let (waiting, ended) = mpsc::channel::<()>();
    thread::spawn(move || {
        if ended.recv_timeout(SILENT_WAIT_MAX) == Err(RecvTimeoutError::Timeout) {
            output::message(&format!(
                "waiting for the content on standard input; you can instead {OTHER_SOURCES}"
            ));
        }
    });
    let mut input = io::stdin().lock();
    input.fill_buf()?;
    drop(waiting);
    let mut bytes = Vec::new();
    input.read_to_end(&mut bytes)?;
    Ok(bytes)
}
