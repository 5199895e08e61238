//! Output as tables or JSON.

mod rows;

pub(crate) use rows::{Destination, Rows};

use crate::{
    problem::{Exit, Failure},
    progress,
};
use clap::ValueEnum;
use serde::Serialize;
use std::{
    io::{self, IsTerminal, Write},
    path::Path,
    sync::OnceLock,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Table, or plain columns if standard output is not a terminal.
    Table,
    Json,
}

/// Format of this process, for messages and errors.
static FORMAT: OnceLock<Format> = OnceLock::new();

/// Sets the format of messages and errors. Only the first call has an effect.
pub(crate) fn set_format(format: Format) {
    let _ = FORMAT.set(format);
}

pub(crate) fn format() -> Format {
    FORMAT.get().copied().unwrap_or(Format::Table)
}

/// Whether a character can move the cursor, break columns and lines, or reverse the direction of
/// the text. No such character from a user may reach a terminal.
fn is_control(c: char) -> bool {
    c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

pub(crate) fn replace_control_characters(text: &str) -> String {
    text.replace(is_control, "\u{fffd}")
}

/// Escapes the control characters that JSON permits in strings. The values stay the same.
#[must_use]
pub fn escape_json_controls(json: &str) -> String {
    let mut escaped = String::with_capacity(json.len());
    for c in json.chars() {
        if c > ' ' && is_control(c) {
            escaped.push_str(&format!("\\u{:04x}", u32::from(c)));
        } else {
            escaped.push(c);
        }
    }
    escaped
}

/// Prints data as JSON, or the rows as a table.
pub(crate) fn write(format: Format, data: &impl Serialize, rows: impl FnOnce() -> Rows) {
    match format {
        Format::Json => json(data),
        Format::Table => text(&rows().text(Destination::stdout())),
    }
}

/// Prints a formatted JSON document.
pub(crate) fn json(data: &impl Serialize) {
    let json = serde_json::to_string_pretty(data).expect("API types have text keys");
    text(&(escape_json_controls(&json) + "\n"));
}

/// Prints a JSON document on one line, for streams.
pub(crate) fn json_line(data: &impl Serialize) {
    let json = serde_json::to_string(data).expect("API types have text keys");
    text(&(escape_json_controls(&json) + "\n"));
}

/// Prints one line. Replaces all control characters.
pub(crate) fn line(line: &str) {
    text(&(replace_control_characters(line) + "\n"));
}

/// Prints the content of a config. A pipe gets it byte for byte, so that
/// `trine config get x > file` is exact.
pub(crate) fn content(content: &str) {
    if io::stdout().is_terminal() { text(&displayed_content(content)) } else { text(content) }
}

/// The content with a line break after each line, and no other control characters than tabs.
fn displayed_content(content: &str) -> String {
    let is_replaced = |c| c != '\t' && is_control(c);
    content.lines().map(|line| line.replace(is_replaced, "\u{fffd}") + "\n").collect()
}

/// Prints text unchanged, so it must not come from users. If writing fails, exits the process. The
/// exit code is 0 if the reader has only closed the pipe, as `| head` does.
pub(crate) fn text(text: &str) {
    bytes(text.as_bytes());
}

/// Like [`text`]. Bytes from users must only go to a pipe or a file.
pub(crate) fn bytes(bytes: &[u8]) {
    let mut out = io::stdout().lock();
    let write = || out.write_all(bytes).and_then(|()| out.flush());
    let Err(error) = progress::suspend(write) else { return };
    if error.kind() == io::ErrorKind::BrokenPipe {
        std::process::exit(Exit::Done.code().into());
    }
    let next = "check the target of the output, for example its free space";
    let what = "the output is incomplete";
    Failure::new(Exit::Failed, "output", what, error.to_string(), next).print(format());
    std::process::exit(Exit::Failed.code().into());
}

/// Prints a message to standard error. Replaces all control characters except line breaks. With
/// `-o json`, prints `{"message": …}` on one line.
pub(crate) fn message(text: &str) {
    if format() == Format::Json {
        let json = serde_json::json!({ "message": text }).to_string();
        return to_stderr(&(escape_json_controls(&json) + "\n"));
    }
    let lines: Vec<String> = text.split('\n').map(replace_control_characters).collect();
    progress::suspend(|| to_stderr(&format!("{}\n", lines.join("\n"))));
}

/// Unlike `eprint!`, this does not panic if the log is on a full disk, or its reader has gone.
pub(crate) fn to_stderr(text: &str) {
    let _ = io::stderr().write_all(text.as_bytes());
}

/// Tells the user if this system could not make newly written secrets private.
pub(crate) fn note_inherited_permissions(path: &Path) {
    if !files::CAN_RESTRICT_ACCESS {
        message(&format!(
            "note: {} contains secrets, and inherits the permissions of its folder: keep it inside your user profile",
            path.display()
        ));
    }
}

/// Reports the result of a command that has no other output: `data` as JSON, or else `text` as a
/// message.
pub(crate) fn result(data: &impl Serialize, text: &str) {
    match format() {
        Format::Json => json(data),
        Format::Table => message(text),
    }
}

/// Asks a question on standard error.
pub(crate) fn prompt(text: &str) {
    match format() {
        Format::Json => message(text),
        Format::Table => to_stderr(&(replace_control_characters(text) + " ")),
    }
}

/// Fails if nodes or stores did not answer. Call it after the output, which then lacks their data.
/// So no command exits with 0 for data that it could not see.
pub(crate) fn require_answers<'a>(
    silent: impl IntoIterator<Item = &'a String>,
) -> Result<(), Failure> {
    let silent: Vec<&str> = silent.into_iter().map(String::as_str).collect();
    if silent.is_empty() {
        return Ok(());
    }
    Err(Failure::new(
        Exit::Unavailable,
        "silent",
        "the result is incomplete",
        format!("{} did not answer", silent.join(", ")),
        "run `trine cluster members` to see which nodes are alive and linked",
    ))
}

/// Formats a duration, such as `1 d 2 h` or `3 min 4 s`.
pub(crate) fn duration(seconds: u64) -> String {
    match seconds {
        0..60 => format!("{seconds} s"),
        60..3_600 => format!("{} min {} s", seconds / 60, seconds % 60),
        3_600..86_400 => format!("{} h {} min", seconds / 3_600, seconds / 60 % 60),
        _ => format!("{} d {} h", seconds / 86_400, seconds / 3_600 % 24),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn content_on_a_terminal_keeps_only_tabs_and_line_breaks() {
        let content = "a:\t1\r\nb: \u{1b}[2J\u{9b}\rc";
        assert_eq!(displayed_content(content), "a:\t1\nb: \u{fffd}[2J\u{fffd}\u{fffd}c\n");
    }

    #[test]
    fn duration_shows_its_two_largest_units() {
        assert_eq!(duration(59), "59 s");
        assert_eq!(duration(61), "1 min 1 s");
        assert_eq!(duration(90_000), "1 d 1 h");
    }
}
