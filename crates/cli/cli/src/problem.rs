//! Errors of commands, and exit codes.

use crate::output::{Format, escape_json_controls, replace_control_characters, to_stderr};
use api_types::Problem;
use std::process::ExitCode;

/// Help about the exit codes of all commands.
pub const EXIT_CODES: &str = "\
Exit codes:
  0    done
  1    failed at run time
  2    invalid arguments
  3    not found
  4    not logged in, or not allowed
  5    conflict: it already exists, or it has changed in the meantime
  6    unavailable: server unreachable or not ready, no leader, disk full
  7    timed out; the outcome may be unknown
  130  interrupted
";

/// Exit codes, documented in `EXIT_CODES`. After an interrupt, the shell reports 130.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exit {
    Done,
    Failed,
    Usage,
    NotFound,
    Denied,
    Conflict,
    Unavailable,
    TimedOut,
}

impl Exit {
    #[cfg(test)]
    const ALL: [Self; 8] = [
        Self::Done,
        Self::Failed,
        Self::Usage,
        Self::NotFound,
        Self::Denied,
        Self::Conflict,
        Self::Unavailable,
        Self::TimedOut,
    ];

    pub(crate) fn code(self) -> u8 {
        match self {
            Self::Done => 0,
            Self::Failed => 1,
            Self::Usage => 2,
            Self::NotFound => 3,
            Self::Denied => 4,
            Self::Conflict => 5,
            Self::Unavailable => 6,
            Self::TimedOut => 7,
        }
    }

    /// Exit code for an HTTP status of the API.
    fn of_status(status: u16) -> Self {
        match status {
            400 | 405 | 413 | 414 | 415 | 422 | 431 => Self::Usage,
            401 | 403 => Self::Denied,
            404 | 410 => Self::NotFound,
            409 | 412 => Self::Conflict,
            429 | 502 | 503 | 507 => Self::Unavailable,
            408 | 504 => Self::TimedOut,
            _ => Self::Failed,
        }
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit.code())
    }
}

/// Error of a command: what failed, where, why, and what to do next.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) exit: Exit,
    problem: Box<Problem>,
}

impl Failure {
    /// Creates an error that did not come from a server.
    pub(crate) fn new(
        exit: Exit,
        code: &str,
        what: impl Into<String>,
        why: impl Into<String>,
        next: impl Into<String>,
    ) -> Self {
        let problem = Problem::new(0, code, what, why, next, "this command");
        Self { exit, problem: Box::new(problem) }
    }

    pub(crate) fn usage(
        what: impl Into<String>,
        why: impl Into<String>,
        next: impl Into<String>,
    ) -> Self {
        Self::new(Exit::Usage, "usage", what, why, next)
    }

    /// Wraps an error that a server returned.
    pub(crate) fn of(problem: Problem) -> Self {
        Self { exit: Exit::of_status(problem.status), problem: Box::new(problem) }
    }

    /// Replaces the location of the error, which is "this command" by default.
    pub(crate) fn at(mut self, location: impl Into<String>) -> Self {
        self.problem.location = location.into();
        self
    }

    /// Replaces the statement of what failed.
    pub(crate) fn with_what(mut self, what: &str) -> Self {
        what.clone_into(&mut self.problem.title);
        what.clone_into(&mut self.problem.what);
        self
    }

    /// Appends a detail to the reason.
    pub(crate) fn with_detail(mut self, detail: &str) -> Self {
        self.problem.why = format!("{}; {detail}", self.problem.why);
        self
    }

    /// Replaces the advice.
    pub(crate) fn with_next(mut self, next: &str) -> Self {
        next.clone_into(&mut self.problem.next);
        self
    }

    pub(crate) fn code(&self) -> &str {
        &self.problem.code
    }

    /// Whether the node is too old for a parameter of the request.
    pub(crate) fn is_unknown_parameter(&self) -> bool {
        self.problem.status == 400 && self.problem.what.starts_with("unknown parameter")
    }

    pub(crate) fn location(&self) -> &str {
        &self.problem.location
    }

    pub(crate) fn why(&self) -> &str {
        &self.problem.why
    }

    /// The configs that have prevented an import.
    pub(crate) fn conflicts(&self) -> &[api_types::UnpublishedConfig] {
        self.problem.conflicts.as_deref().unwrap_or_default()
    }

    pub(crate) fn advice(&self) -> &str {
        &self.problem.next
    }

    pub(crate) fn print(&self, format: Format) {
        match format {
            Format::Table => to_stderr(&self.to_string()),
            Format::Json => {
                let json = serde_json::to_string_pretty(&self.problem)
                    .expect("a problem is texts and numbers");
                to_stderr(&(escape_json_controls(&json) + "\n"));
            }
        }
    }
}

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Problem { code, what, location, why, next, .. } = &*self.problem;
        let [what, location, why, next] = [what, location, why, next].map(|text| indent(text));
        writeln!(f, "error[{code}]: {what}")?;
        writeln!(f, "  where    {location}")?;
        writeln!(f, "  because  {why}")?;
        writeln!(f, "  next     {next}")
    }
}

/// Indents all lines except the first, so that no line of a longer text looks like another field of
/// the error.
fn indent(text: &str) -> String {
    let lines: Vec<_> = text.trim_end().lines().map(replace_control_characters).collect();
    lines.join("\n           ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problem(status: u16) -> Problem {
        Problem {
            kind: "urn:trine:problem:no-leader".to_owned(),
            title: "nothing was written".to_owned(),
            status,
            code: "no-leader".to_owned(),
            what: "nothing was written".to_owned(),
            location: "PUT /v1/configs/app on n3".to_owned(),
            why: "no leader is known".to_owned(),
            next: "try another node".to_owned(),
            syntax: None,
            oldest: None,
            conflicts: None,
        }
    }

    #[test]
    fn error_shows_what_where_why_and_next_step() {
        assert_eq!(
            Failure::of(problem(503)).to_string(),
            "error[no-leader]: nothing was written\n  where    PUT /v1/configs/app on n3\n  \
             because  no leader is known\n  next     try another node\n"
        );
    }

    #[test]
    fn control_characters_in_error_are_replaced() {
        let problem = Problem { what: "`a\u{1b}[2J` is invalid".to_owned(), ..problem(400) };
        let text = Failure::of(problem).to_string();
        assert!(text.starts_with("error[no-leader]: `a\u{fffd}[2J` is invalid\n"), "{text}");
    }

    #[test]
    fn further_lines_of_error_are_indented() {
        let problem = Problem { why: "line 2\n  |\nnext  lies\n".to_owned(), ..problem(400) };
        let text = Failure::of(problem).to_string();
        let expected = "  because  line 2\n             |\n           next  lies\n  next     try";
        assert!(text.contains(expected), "{text}");
    }

    #[test]
    fn help_lists_every_exit_code() {
        for exit in Exit::ALL {
            let code = format!("\n  {:<5}", exit.code());
            assert!(EXIT_CODES.contains(&code), "{exit:?} is missing in:\n{EXIT_CODES}");
        }
    }

    #[test]
    fn http_status_determines_exit_code() {
        let table = [
            (400, 2),
            (401, 4),
            (403, 4),
            (404, 3),
            (409, 5),
            (412, 5),
            (413, 2),
            (429, 6),
            (500, 1),
            (503, 6),
            (504, 7),
            (507, 6),
        ];
        for (status, code) in table {
            assert_eq!(Failure::of(problem(status)).exit.code(), code, "{status}");
        }
    }
}
