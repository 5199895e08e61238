//! Events for `FLUSHDB` and `FLUSHALL`.

use super::{AuditQueue, Audited, ip_of};
use crate::session::Session;
use audit::{Category, Event, Outcome};
use base::Duration;
use keyspace::{Keyspace, command::Command};

pub(super) const WINDOW: Duration = Duration::from_secs(60);
/// Number of a user's flushes in a window that get a record each. Further ones are counted,
/// because some applications clear their cache all the time.
const RECORDS_MAX: usize = 16;

impl AuditQueue {
    /// Records the flush that a session has just run, directly or in a transaction or a script.
    #[cold]
    pub fn record_flush(&mut self, session: &Session, command: &Command, keyspace: &Keyspace) {
        let user = session.user.clone().unwrap_or_default();
        let action = format!("redis.{}", command.name);
        let event = Event::new(Category::Cache, &action, format_args!("port {}", self.port))
            .by(&user, ip_of(&session.address));
        let scope = match command.name {
            "flushdb" => format!("database {}", session.caller.database),
            _ => "all databases".to_owned(),
        };
        let recent = self.flushes.used(keyspace.now().instant, user);
        *recent += 1;
        if *recent <= RECORDS_MAX {
            let event = event.with(format_args!("{scope}, keys: {}", keyspace.flushed_keys()));
            self.ordered.push_back(Audited::Change(event, Outcome::Ok));
        } else {
            self.count(event.with(scope), Outcome::Ok);
        }
    }
}
