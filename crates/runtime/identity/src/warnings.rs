//! Log lines that tell an operator why an external login has failed.

use crate::Failure;
use access::ExternalUser;
use edge::IdentityError;
use std::time::{Duration, Instant};

/// Maximum number of lines of one kind per [`PERIOD`], because anonymous clients can cause them.
const LINES_MAX: u32 = 10;
const PERIOD: Duration = Duration::from_secs(10);
/// Maximum length of a text from the provider in the log.
const TEXT_CHARS_MAX: usize = 2000;

/// Limits the rate of these lines.
#[derive(Default)]
pub struct Warnings {
    rejected: Budget,
    unavailable: Budget,
}

impl Warnings {
    /// Logs the cause of a failure, and returns the error for the client.
    pub fn report(&mut self, provider: &str, failure: Failure) -> IdentityError {
        match failure {
            Failure::Login(error) => error,
            Failure::Explained(error, cause) => {
                if self.rejected.take() {
                    tracing::warn!(
                        provider,
                        error = error.to_string(),
                        cause = clipped(&cause),
                        "external login rejected"
                    );
                }
                error
            }
            Failure::Provider(error) => {
                if self.unavailable.take() {
                    tracing::warn!(
                        provider,
                        error = clipped(&error),
                        "identity provider unavailable"
                    );
                }
                IdentityError::Unavailable
            }
        }
    }
}

#[derive(Default)]
struct Budget {
    since: Option<Instant>,
    lines: u32,
}

impl Budget {
    fn take(&mut self) -> bool {
        if self.since.is_none_or(|at| at.elapsed() >= PERIOD) {
            *self = Self { since: Some(Instant::now()), lines: 0 };
        }
        self.lines = self.lines.saturating_add(1);
        self.lines <= LINES_MAX
    }
}

/// Logs the groups of an authenticated user who gets no role. `source` says where they were looked
/// for.
pub(super) fn no_mapped_group(user: &ExternalUser, groups: &[String], source: &str) {
    tracing::warn!(
        provider = user.provider.label(),
        user = &*user.name,
        count = groups.len(),
        groups = clipped(&groups.join("; ")),
        source = clipped(source),
        "no mapped group"
    );
}

fn clipped(text: &str) -> String {
    match text.char_indices().nth(TEXT_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
