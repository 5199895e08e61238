//! Events of Redis clients for the audit log: logins, denials and administrative commands.

use crate::{commands::shown, session::Session, state::StoreState};
use access::{Denial, DeniedRequest};
use audit::{Category, Event, Outcome};
use keyspace::{
    Arguments,
    command::{Command, Flag},
};
use std::net::SocketAddr;

/// Maximum number of events in one turn. One more event reports that further ones are missing.
const EVENTS_MAX: usize = 4_096;
/// Denials only use this part of the queue, so that they cannot displace other events.
const DENIALS_MAX: usize = 256;
const ARGUMENTS_MAX: usize = 16;

/// Administrative commands without an event. They only read, or the node records their changes.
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
    /// A login or a command, with its result.
    Done(Event, Outcome),
    /// A failed login, or a command without the permission.
    Denied(DeniedRequest),
}

/// Whether a command gets an event. A new administrative command does, unless it is listed as an exception.
pub(crate) fn is_audited(command: &Command) -> bool {
    command.has(Flag::Admin) && !UNRECORDED.contains(&command.name)
}

/// The IP address in the address of a client, in the form that the other edges use.
pub(crate) fn ip_of(address: &str) -> String {
    let parsed = address.parse::<SocketAddr>();
    parsed.map_or_else(|_| address.to_owned(), |address| address.ip().to_canonical().to_string())
}

impl StoreState {
    pub fn audit_login(&mut self, session: &Session, user: &str) {
        let event =
            Event::login(user, ip_of(&session.address), &request_name(session.last_command));
        self.audit(event, Outcome::Ok);
    }

    /// The event names no key, because keys can be secrets, such as the ids of sessions.
    #[cold]
    pub fn audit_denial(&mut self, session: &Session, why: Denial, command: &str) {
        if self.audited.len() >= DENIALS_MAX {
            return;
        }
        let user: &str = match why {
            Denial::WrongPassword | Denial::TooManyFailures => &session.login_name,
            _ => session.user.as_deref().unwrap_or_default(),
        };
        let request =
            DeniedRequest::new(why, user, &ip_of(&session.address), &request_name(command));
        self.audited.push_back(Audited::Denied(request));
    }

    #[cold]
    pub fn audit_command(
        &mut self,
        session: &Session,
        command: &Command,
        args: Arguments<'_>,
        is_ok: bool,
    ) {
        // The stores of the cluster synchronize all the time.
        if session.store.is_some() {
            return;
        }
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
        let event = Event::new(category, &action, format_args!("port {}", self.facts.port));
        let user = session.user.as_deref().unwrap_or_default();
        self.audit(event.by(user, ip_of(&session.address)).with(detail), outcome);
    }

    fn audit(&mut self, event: Event, outcome: Outcome) {
        let room = EVENTS_MAX.checked_sub(self.audited.len());
        self.audited.extend(room.map(|room| match room {
            0 => Audited::Done(Event { action: audit::DROPPED.into(), ..event }, Outcome::Unknown),
            _ => Audited::Done(event, outcome),
        }));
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
    let mut public = args.iter_from(first).step_by(step);
    let mut words: Vec<String> = public.by_ref().take(ARGUMENTS_MAX).map(shown).collect();
    words.extend(public.next().map(|_| "…".to_owned()));
    words.join(" ")
}
