//! Reads passwords. No command takes a password as an argument, because other users of the machine
//! can see the arguments of a process.

use crate::{platform, problem::Failure};
use std::{
    io::{self, BufRead, IsTerminal},
    path::Path,
};

/// Reads a password from a file, the terminal, or standard input. At the terminal, `prompt` names
/// the password.
pub(crate) fn read(file: Option<&Path>, prompt: &str) -> Result<String, Failure> {
    let (source, read) = match file {
        Some(path) => (
            path.display().to_string(),
            files::read_stream_to_string(path).map(|text| first_line(&text)),
        ),
        None if io::stdin().is_terminal() => {
            ("the terminal".to_owned(), platform::prompt_password(&format!("{prompt}: ")))
        }
        None => ("standard input".to_owned(), read_line(&mut io::stdin().lock())),
    };
    match read {
        Ok(password) if !password.is_empty() => Ok(password),
        Ok(_) => Err(no_password(&source, "it is empty")),
        Err(error) => Err(no_password(&source, &error.to_string())),
    }
}

/// Reads a new password like [`read`]. At a terminal, it must be entered twice.
pub(crate) fn read_new(file: Option<&Path>, prompt: &str) -> Result<String, Failure> {
    let password = read(file, prompt)?;
    if file.is_none() && io::stdin().is_terminal() && read(None, "the same again")? != password {
        return Err(Failure::usage(
            "nothing was changed",
            "the two passwords are different",
            "run the command again",
        ));
    }
    Ok(password)
}

fn no_password(source: &str, why: &str) -> Failure {
    Failure::usage(
        "there is no password",
        format!("{source}: {why}"),
        "give one with --password-file, on standard input, or at the prompt",
    )
}

/// Does not wait for the end of the input, because a person may be typing into the pipe.
fn read_line(from: &mut impl BufRead) -> io::Result<String> {
    let mut line = Vec::new();
    from.read_until(b'\n', &mut line)?;
    Ok(first_line(&files::decode(&line)?))
}

/// The first line without its line break, which editors add. Spaces may belong to the password.
fn first_line(text: &str) -> String {
    text.split('\n').next().unwrap_or_default().trim_end_matches('\r').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn password_is_first_line_including_spaces() {
        for (text, password) in [("a b \r\nc", "a b "), ("\u{feff}x", "x"), ("\n", ""), ("", "")] {
            assert_eq!(read_line(&mut text.as_bytes()).expect("in memory"), password);
        }
    }
}
