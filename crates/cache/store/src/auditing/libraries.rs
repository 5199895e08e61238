//! Events for changes of function libraries.
//!
//! They come from comparing the libraries before and after a request. So they name what has changed
//! even if the request does not, or fails halfway. An application that loads the same code at each
//! start causes no event.

use super::{AuditQueue, Audited, ip_of, request_name};
use crate::commands::{Context, Handler, shown};
use audit::{Category, Event, Outcome};
use base::Duration;
use keyspace::{CommandError, Libraries, Library};

pub(super) const WINDOW: Duration = Duration::from_secs(60);
/// Number of changed libraries in a window from which further commands of a user are rejected.
/// Otherwise any cache user could flood the audit log. Administrators have no limit.
const CHANGES_MAX: usize = 256;
const NAMES_PER_EVENT_MAX: usize = 100;

/// Runs a command that may change libraries, and records its changes.
pub(crate) fn change_libraries(
    context: &mut Context<'_, '_>,
    handler: Handler,
) -> Result<(), CommandError> {
    let now = context.state.now.instant;
    let user = context.session.user.clone().unwrap_or_default();
    context.state.audit.check_room()?;
    let recent = *context.state.audit.library_changes.used(now, user.clone());
    if recent >= CHANGES_MAX && !context.session.caller.rights.is_administrator {
        return Err(format!(
            "ERR this user has reached the limit of {CHANGES_MAX} library changes per minute: try again later"
        )
        .into());
    }
    let before = context.state.keyspace.libraries().clone();
    let result = handler(context);
    let request = request_name(&format!("function {}", shown(&context.args[1])));
    let address = ip_of(&context.session.address);
    let after = context.state.keyspace.libraries();
    let count = context.state.audit.record_libraries(&before, after, &user, &address, &request);
    *context.state.audit.library_changes.used(now, user) += count;
    result
}

impl AuditQueue {
    /// Records the libraries that differ from `before`, and returns their number.
    pub fn record_libraries(
        &mut self,
        before: &Libraries,
        after: &Libraries,
        user: &str,
        address: &str,
        request: &str,
    ) -> usize {
        let is_deleted = |old: &&Library| after.get(old.name().as_bytes()).is_none();
        let deleted: Vec<_> = before.iter().filter(is_deleted).collect();
        let loaded: Vec<_> = after.iter().filter(|new| !before.contains(new)).collect();
        for (action, libraries) in [("function.delete", &deleted), ("function.load", &loaded)] {
            for chunk in libraries.chunks(NAMES_PER_EVENT_MAX) {
                let names = audit::list(chunk.iter().map(|it| shown(it.name().as_bytes())));
                let event = Event::new(Category::Cache, action, names)
                    .by(user, address)
                    .with(format_args!("{request}, port {}", self.port));
                self.ordered.push_back(Audited::Change(event, Outcome::Ok));
            }
        }
        deleted.len() + loaded.len()
    }
}
