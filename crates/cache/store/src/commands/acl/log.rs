//! `ACL LOG`: the latest refused commands and logins.

use crate::{
    commands::{Context, client, shown},
    session::Session,
    state::StoreState,
};
use base::Now;
use keyspace::CommandError;
use std::collections::VecDeque;

/// The default of `acllog-max-len` in Redis.
const ENTRIES_MAX: usize = 128;
/// Equal denials within this time share an entry, as in Redis.
const GROUPING_MS: u64 = 60_000;

/// The place from which a command was called.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    Client,
    Transaction,
    Script,
}

#[derive(Debug, PartialEq, Eq)]
struct Denial {
    reason: &'static str,
    origin: Origin,
    object: String,
    user: String,
}

#[derive(Debug)]
struct Entry {
    denial: Denial,
    id: u64,
    count: u64,
    client: String,
    created_ms: u64,
    updated_ms: u64,
}

#[derive(Debug, Default)]
pub(crate) struct Denials {
    /// The newest is first.
    entries: VecDeque<Entry>,
    next_id: u64,
}

impl Denials {
    #[cold]
    fn record(&mut self, session: &Session, denial: Denial, now: Now) {
        let Self { entries, next_id } = self;
        let updated_ms = now.unix_ms;
        let client = client::describe(session, now).trim_end().to_owned();
        let is_equal =
            |it: &Entry| it.denial == denial && updated_ms <= it.updated_ms + GROUPING_MS;
        let entry = match entries.iter().position(is_equal).and_then(|it| entries.remove(it)) {
            Some(entry) => Entry { count: entry.count + 1, client, updated_ms, ..entry },
            None => {
                *next_id += 1;
                Entry {
                    denial,
                    id: *next_id - 1,
                    count: 1,
                    client,
                    created_ms: updated_ms,
                    updated_ms,
                }
            }
        };
        entries.push_front(entry);
        entries.truncate(ENTRIES_MAX);
    }
}

/// Each denial goes to both `ACL LOG` and the audit log.
impl StoreState {
    /// Records an encoded reply if it is `NOPERM`.
    #[inline]
    pub fn observe_denial(&mut self, session: &Session, origin: Origin, reply: &[u8]) {
        if let Some((reason, object)) = CommandError::denied_object(reply) {
            let command =
                if reason == "command" { shown(object) } else { session.last_command.to_owned() };
            self.audit.record_denial(session, access::Denial::NoRight, &command);
            let user = session.user.as_deref().unwrap_or_default().to_owned();
            self.denials.record(
                session,
                Denial { reason, origin, object: shown(object), user },
                self.now,
            );
        }
    }

    pub fn record_failed_login(&mut self, session: &Session) {
        self.audit.record_failed_login(session, access::Denial::WrongPassword);
        let object = session.last_command.to_uppercase();
        let user = session.login_name.to_string();
        self.denials.record(
            session,
            Denial { reason: "auth", origin: Origin::Client, object, user },
            self.now,
        );
    }
}

/// `ACL LOG [COUNT | RESET]`
pub(super) fn show(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let count = match context.args.len() {
        2 => 10,
        3 if context.is_word(2, "reset") => {
            context.state.denials.entries.clear();
            context.reply.ok();
            return Ok(());
        }
        3 => usize::try_from(context.integer(2)?).unwrap_or(0),
        _ => return Err(CommandError::Arity("acl|log")),
    };
    let entries = context.state.denials.entries.iter().take(count);
    let reply = &mut context.reply;
    reply.array(entries.len());
    for Entry { denial, id, count, client, created_ms, updated_ms } in entries {
        let origin = match denial.origin {
            Origin::Client => "toplevel",
            Origin::Transaction => "multi",
            Origin::Script => "lua",
        };
        reply.map(10);
        reply.bulk(b"count");
        reply.integer(*count as i64);
        for text in [
            "reason",
            denial.reason,
            "context",
            origin,
            "object",
            &denial.object,
            "username",
            &denial.user,
        ] {
            reply.bulk(text.as_bytes());
        }
        reply.bulk(b"age-seconds");
        reply.double(context.state.now.unix_ms.saturating_sub(*updated_ms) as f64 / 1000.0);
        reply.bulk(b"client-info");
        reply.bulk(client.as_bytes());
        for (name, number) in [
            ("entry-id", id),
            ("timestamp-created", created_ms),
            ("timestamp-last-updated", updated_ms),
        ] {
            reply.bulk(name.as_bytes());
            reply.integer(*number as i64);
        }
    }
    Ok(())
}
