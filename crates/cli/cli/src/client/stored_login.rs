//! Explains the errors that a stored login causes. Nothing on the command line shows that login,
//! and it may be old, or meant for another cluster.

use super::{Login, Server};
use crate::{options::GlobalOptions, problem::Failure};

/// What a client has taken from the stored login instead of from its options.
#[derive(Clone, Debug, Default)]
pub(super) struct StoredParts {
    has_servers: bool,
    has_tls_files: bool,
    /// The user of the login, if the client sends its token.
    user: Option<String>,
}

impl StoredParts {
    pub(super) fn new(
        global: &GlobalOptions,
        servers: &[Server],
        login: &Login,
        token: Option<&str>,
    ) -> Self {
        let has_token = token == Some(login.token.token.as_str());
        Self {
            has_servers: global.server.is_empty() && servers != [Server::default()],
            has_tls_files: global.tls.clone().or(login.tls.clone()) != global.tls,
            user: has_token.then(|| login.token.username.to_string()),
        }
    }

    /// The parts that remain when the client turns to another address.
    pub(super) fn without_servers(&self) -> Self {
        Self { has_servers: false, ..self.clone() }
    }

    /// Adds to the failure of a request which part of the login may have caused it.
    pub(super) fn explain(&self, failure: Failure) -> Failure {
        match (failure.code(), &self.user) {
            ("unreachable" | "timeout" | "strange-answer", _) => self.explain_servers(failure),
            ("tls", _) => self.explain_tls(failure),
            ("unauthenticated" | "forbidden", Some(user)) => {
                failure.with_detail(&format!("the command used the stored login of {user}"))
            }
            _ => failure,
        }
    }

    /// Like `explain`, for a failure to read the TLS files or to connect with them.
    pub(super) fn explain_tls(&self, mut failure: Failure) -> Failure {
        if self.has_tls_files {
            failure = failure.with_detail("the paths of the TLS files come from the stored login");
        }
        self.explain_servers(failure)
    }

    fn explain_servers(&self, failure: Failure) -> Failure {
        if !self.has_servers {
            return failure;
        }
        failure.with_detail(
            "the address comes from the stored login, which --server overrides and `trine logout` removes",
        )
    }
}
