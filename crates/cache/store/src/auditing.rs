//! Events of Redis clients for the audit log: logins, denials, administrative commands, flushes
//! and changes of function libraries.

mod flushes;
mod libraries;

pub(crate) use libraries::change_libraries;

use crate::{commands::shown, rate_limit::RateWindow, session::Session};
use access::{Denial, DeniedRequest};
use audit::{Category, Event, Outcome};
use keyspace::{
    Arguments, CommandError,
    command::{Command, Flag},
};
use std::{
    collections::{BTreeMap, VecDeque},
    net::SocketAddr,
    sync::Arc,
};

/// Number of events in one turn from which audited commands are rejected.
const EVENTS_MAX: usize = 4_096;
/// Denials only use this part of the queue, so that they cannot displace other events.
const DENIALS_MAX: usize = 256;
/// Failed logins use a larger part, so that cheaper denials cannot hide them.
const FAILED_LOGINS_MAX: usize = 2_048;

/// Administrative commands without an event. They change neither data nor settings, or the node
/// records their changes.
const UNRECORDED: &[&str] = &[
    "acl|deluser",
    "acl|dryrun",
    "acl|getuser",
    "acl|list",
    "acl|log",
    "acl|setuser",
    "acl|users",
    "client|list",
    "client|no-evict",
    "cluster|count-failure-reports",
    "cluster|getslotmigrations",
    "cluster|replicas",
    "cluster|slaves",
    "config|get",
    "lastsave",
    "latency|doctor",
    "latency|graph",
    "latency|histogram",
    "latency|history",
    "latency|latest",
    "module|list",
    "replconf",
    "role",
    "slowlog|get",
    "slowlog|len",
];
/// Commands that send all keys, or all commands, to the client.
const EXPORTS: &[&str] = &["monitor", "psync", "sync"];
/// Commands that go on after their reply.
const PROCEDURES: &[&str] = &[
    "bgrewriteaof",
    "bgsave",
    "cluster|failover",
    "cluster|meet",
    "cluster|migrateslots",
    "failover",
];

/// An event for the audit log of the node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Audited {
    /// A command that has changed something, with its result.
    Change(Event, Outcome),
    /// A login, an export or a failed command. Clients can repeat these at will, so equal ones are
    /// counted.
    Repeatable {
        /// The request.
        event: Event,
        /// Its result.
        outcome: Outcome,
        /// Number of such requests in this turn.
        count: u64,
    },
    /// A failed login, or a command without the permission.
    Denied(DeniedRequest),
}

/// The events of a turn, until they are sent to the node.
#[derive(Debug)]
pub(crate) struct AuditQueue {
    /// Client port of the store, which names it in events.
    port: u16,
    /// Changes and denials, oldest first.
    ordered: VecDeque<Audited>,
    /// The counts of [`Audited::Repeatable`].
    repeatable: BTreeMap<(Event, Outcome), u64>,
    /// Number of libraries that each user has recently changed.
    library_changes: RateWindow<Arc<str>>,
    /// Number of recent flushes of each user.
    flushes: RateWindow<Arc<str>>,
}

impl AuditQueue {
    pub(crate) fn new(port: u16) -> Self {
        Self {
            port,
            ordered: VecDeque::new(),
            repeatable: BTreeMap::new(),
            library_changes: RateWindow::new(libraries::WINDOW),
            flushes: RateWindow::new(flushes::WINDOW),
        }
    }

    /// Checks that the event of a command fits, so that no command runs without one.
    pub(crate) fn check_room(&self) -> Result<(), CommandError> {
        if self.ordered.len() + self.repeatable.len() < EVENTS_MAX {
            return Ok(());
        }
        Err("ERR too many administrative commands at once for the audit log, send fewer at a time"
            .into())
    }

    pub(crate) fn pop(&mut self) -> Option<Audited> {
        self.ordered.pop_front().or_else(|| {
            let ((event, outcome), count) = self.repeatable.pop_first()?;
            Some(Audited::Repeatable { event, outcome, count })
        })
    }

    fn count(&mut self, event: Event, outcome: Outcome) {
        *self.repeatable.entry((event, outcome)).or_default() += 1;
    }
}

/// Whether a command gets an event. A new administrative command does, unless it is listed as an
/// exception.
pub(crate) fn is_audited(command: &Command) -> bool {
    command.has(Flag::Admin) && !UNRECORDED.contains(&command.name)
}

/// The IP address in the address of a client, in the form that the other edges use.
pub(crate) fn ip_of(address: &str) -> String {
    let parsed = address.parse::<SocketAddr>();
    parsed.map_or_else(|_| address.to_owned(), |address| address.ip().to_canonical().to_string())
}

/// Records events.
impl AuditQueue {
    pub fn record_login(&mut self, session: &Session, user: &str) {
        let event =
            Event::login(user, ip_of(&session.address), &request_name(session.last_command));
        self.count(event, Outcome::Ok);
    }

    #[cold]
    pub fn record_failed_login(&mut self, session: &Session, why: Denial) {
        if self.ordered.len() >= FAILED_LOGINS_MAX {
            return;
        }
        let command = request_name(session.last_command);
        let request =
            DeniedRequest::new(why, &session.login_name, &ip_of(&session.address), &command);
        self.ordered.push_back(Audited::Denied(request.of_login()));
    }

    /// The event names no key, because keys can be secrets, such as the ids of sessions.
    #[cold]
    pub fn record_denial(&mut self, session: &Session, why: Denial, command: &str) {
        if self.ordered.len() >= DENIALS_MAX {
            return;
        }
        let user = session.user.as_deref().unwrap_or_default();
        let request =
            DeniedRequest::new(why, user, &ip_of(&session.address), &request_name(command));
        self.ordered.push_back(Audited::Denied(request));
    }

    #[cold]
    pub fn record_command(
        &mut self,
        session: &Session,
        command: &Command,
        args: Arguments<'_>,
        is_ok: bool,
    ) {
        let is_export = EXPORTS.contains(&command.name);
        let outcome = if !is_ok {
            Outcome::Failed
        } else if is_export || session.is_waiting() || PROCEDURES.contains(&command.name) {
            Outcome::Begun
        } else {
            Outcome::Ok
        };
        let category = if is_export { Category::Export } else { Category::Cache };
        let action = format!("redis.{}", command.name.replace('|', "."));
        // In a refused command, a password can be at any position.
        let detail = if is_ok { public_arguments(command, args) } else { String::new() };
        let event = Event::new(category, &action, format_args!("port {}", self.port));
        let user = session.user.as_deref().unwrap_or_default();
        let event = event.by(user, ip_of(&session.address)).with(detail);
        if is_ok && !is_export {
            self.ordered.push_back(Audited::Change(event, outcome));
        } else {
            self.count(event, outcome);
        }
    }
}

fn request_name(command: &str) -> String {
    format!("redis {}", command.to_uppercase().replace('|', " "))
}

/// The arguments that are known to contain no secret.
fn public_arguments(command: &Command, args: Arguments<'_>) -> String {
    let (first, step) = match command.name {
        "config|set" => (2, 2),
        "failover" | "replicaof" | "slaveof" => (1, 1),
        name if name.starts_with("cluster|") => (2, 1),
        _ => return String::new(),
    };
    let words: Vec<String> = args.iter_from(first).step_by(step).map(shown).collect();
    words.join(" ")
}
