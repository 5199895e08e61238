//! Clients that need no login because of their address, see [`crate::Settings::anonymous_from`].
//!
//! They run as one user without an account, so all permission checks and limits of users apply to
//! them.

use super::Accounts;
use crate::{Facts, auditing::ip_of, session::Session};
use base::{Duration, Instant};
use keyspace::{Rights, Selector, Use, command::Command};
use std::{
    mem,
    net::SocketAddr,
    sync::{Arc, LazyLock},
};

/// No account can have this name.
pub(crate) const ANONYMOUS_USER: &str = "(anonymous)";

/// What anonymous clients lack, compared with a user who has the permission `cache/*`.
const RESTRICTIONS: &str = "-psync -sync -replconf -function|load -function|delete -client|list";
/// Minimum time between two reports about an open connection.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of reports in one turn. Further connections report with a later command.
const REPORTS_MAX: usize = 1_024;

/// Report that a client has used the cache without a login, for the node's list of anonymous
/// clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AnonymousUse {
    /// Address without a port.
    pub address: Arc<str>,
    /// Name and version from `CLIENT SETINFO`; may be empty.
    pub library: Arc<str>,
    /// Number of commands since the connection's last report.
    pub commands: u64,
}

/// The anonymous commands of a connection that have not been reported yet.
#[derive(Debug, Default)]
pub(crate) struct Unreported {
    commands: u64,
    next_report: Instant,
}

pub(super) fn rights() -> Arc<Rights> {
    static RIGHTS: LazyLock<Arc<Rights>> = LazyLock::new(|| {
        let mut selector = Selector::for_patterns([("*", Use { reads: true, writes: true })]);
        for rule in RESTRICTIONS.split_whitespace() {
            selector.apply(rule).expect("the rules are valid");
        }
        Arc::new(Rights { user: ANONYMOUS_USER.into(), ..Rights::from(selector) })
    });
    Arc::clone(&RIGHTS)
}

impl Session {
    pub fn is_anonymous(&self) -> bool {
        self.user.as_deref() == Some(ANONYMOUS_USER)
    }

    pub fn may_be_anonymous(&self, facts: &Facts) -> bool {
        let Ok(address) = self.address.parse::<SocketAddr>() else { return false };
        let ip = address.ip().to_canonical();
        facts.anonymous_from.iter().any(|network| network.contains(ip))
    }
}

impl Accounts {
    /// Counts a command of an anonymous client. Commands about the connection do not count, because
    /// health checks and clients that are about to log in send them too.
    pub fn count_anonymous(&mut self, session: &mut Session, command: &Command, now: Instant) {
        if command.group == "connection" {
            return;
        }
        session.unreported.commands += 1;
        if now >= session.unreported.next_report {
            self.report_anonymous(session, now);
        }
    }

    /// Reports the counted commands of a connection, if there are any.
    pub fn report_anonymous(&mut self, session: &mut Session, now: Instant) {
        if session.unreported.commands == 0 || self.anonymous_uses.len() >= REPORTS_MAX {
            return;
        }
        session.unreported.next_report = now.after(REPORT_INTERVAL);
        let (name, version) = &session.library;
        let library = format!("{} {}", name.escape_ascii(), version.escape_ascii());
        self.anonymous_uses.push_back(AnonymousUse {
            address: ip_of(&session.address).into(),
            library: library.trim().into(),
            commands: mem::take(&mut session.unreported.commands),
        });
    }

    pub fn take_anonymous_use(&mut self) -> Option<AnonymousUse> {
        self.anonymous_uses.pop_front()
    }
}
