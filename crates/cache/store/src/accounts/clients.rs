//! Applies account replies and user updates from the node to the connections of a store.

use super::{
    ANONYMOUS_USER, AccountReply, Accounts, DEFAULT_USER, STARTING, STORE_ITSELF,
    TOO_MANY_FAILURES, anonymous,
};
use crate::{
    Facts, Store,
    session::{Session, Waits},
    state::StoreState,
};
use base::Revision;
use keyspace::{ClientId, ReplyWriter, Rights};
use std::{collections::BTreeMap, sync::Arc};

const WRONG_PASSWORD: &str = "WRONGPASS invalid username-password pair or user is disabled.";
const FEWER_RIGHTS: &str = "NOPERM a subscriber or replica cannot change to a user with fewer permissions: open a new connection";

impl Store {
    /// Handles the reply to an `AccountRequest`, and continues with the client's next commands.
    pub fn end_account_request(&mut self, client: ClientId, reply: AccountReply) {
        if client == STORE_ITSELF {
            return self.state.cluster.end_login_check(&reply);
        }
        if let AccountReply::Changed { view, .. } = &reply {
            self.set_access(view.clone());
        }
        self.step(client, |session, state, scratch, output| {
            let start = output.len();
            session.end_account_request(reply, state, output);
            session.suppress(start, output);
            if session.is_revoked(&state.accounts, &state.facts) {
                return session.close();
            }
            session.receive(&[], state, scratch, output);
        });
        self.deliver();
    }

    /// Applies new users and permissions. Closes all connections of users who were removed or
    /// disabled, or whose password was reset.
    ///
    /// If a user loses a permission, also closes those of the user's connections that are replicas,
    /// subscribers, or blocked in a command such as `BLPOP`.
    pub fn set_access(&mut self, view: Arc<access::View>) {
        let StoreState { accounts, clients, facts, .. } = &mut self.state;
        if !accounts.update(view) {
            return;
        }
        let mut known: BTreeMap<Arc<str>, Option<Arc<Rights>>> = BTreeMap::new();
        clients.close_where(|session| {
            let Some(user) = session.user.as_ref().filter(|_| session.store.is_none()) else {
                return false;
            };
            if !facts.needs_account(user) {
                return false;
            }
            let rights = known.entry(user.clone()).or_insert_with(|| accounts.rights(user));
            // A client that changes its own password receives the reply first. It runs no command
            // until then.
            let is_revoked =
                session.is_revoked(accounts, facts) && session.waits != Some(Waits::SetUser);
            let rights =
                rights.as_ref().filter(|rights| !is_revoked && session.may_continue_with(rights));
            let Some(rights) = rights else { return true };
            session.caller.rights = rights.clone();
            false
        });
        self.deliver();
    }
}

impl Session {
    /// Sets the user and the rights that the connection has without a login.
    pub fn log_out(&mut self, facts: &Facts) {
        let (user, rights) = if !facts.login {
            (Some(DEFAULT_USER), Rights::all())
        } else if self.may_be_anonymous(facts) {
            (Some(ANONYMOUS_USER), anonymous::rights())
        } else {
            (None, Arc::default())
        };
        self.user = user.map(Arc::from);
        self.caller.rights = rights;
    }

    /// See [`access::LoginStatus::Revoked`]. A view from before the login proves nothing.
    fn is_revoked(&self, accounts: &Accounts, facts: &Facts) -> bool {
        let Some((user, view)) = self.user.as_ref().zip(accounts.view()) else {
            return false;
        };
        facts.needs_account(user)
            && view.revision > self.logged_in_at
            && view.is_revoked(user, self.logged_in_at)
    }

    /// Whether the connection may stay open when its rights are replaced by `rights`. Rights are
    /// checked only when a command runs, but replicas, subscribers and clients blocked on a key
    /// receive data without sending commands. So such a connection must close if it loses any
    /// right.
    fn may_continue_with(&self, rights: &Rights) -> bool {
        let receives_data = self.is_replica
            || self.is_monitor
            || self.waits == Some(Waits::Key)
            || !self.subscriptions.is_empty();
        !receives_data || rights.include(&self.caller.rights)
    }

    /// Writes the reply to the command that has waited for the node.
    fn end_account_request(
        &mut self,
        answer: AccountReply,
        state: &mut StoreState,
        output: &mut Vec<u8>,
    ) {
        let waits = self.waits.take();
        let mut reply = ReplyWriter::new(output, self.protocol());
        match (answer, waits) {
            (AccountReply::Right { user, revision }, waits) => {
                let Some(rights) = rights_at_login(&state.accounts, &user, revision) else {
                    state.record_failed_login(self);
                    return reply.error(&WRONG_PASSWORD);
                };
                if !self.may_continue_with(&rights) {
                    state.audit.record_failed_login(self, access::Denial::NoRight);
                    return self.fail(&FEWER_RIGHTS, output);
                }
                self.caller.rights = rights;
                state.audit.record_login(self, &user);
                self.user = Some(user);
                self.logged_in_at = revision;
                self.commands_before_login = 0;
                if let Some(Waits::Hello(greeting)) = waits {
                    greeting.accept(self, state, &mut reply);
                } else {
                    reply.ok();
                }
            }
            (AccountReply::Wrong, _) => {
                state.record_failed_login(self);
                reply.error(&WRONG_PASSWORD);
            }
            (AccountReply::Changed { users, .. }, Some(Waits::RemoveUsers)) => {
                reply.integer(users as i64)
            }
            (AccountReply::Changed { .. }, _) => reply.ok(),
            (AccountReply::Starting, _) => reply.error(&STARTING),
            (AccountReply::Failed(reason), Some(Waits::Auth | Waits::Hello(_))) => {
                if reason.starts_with(TOO_MANY_FAILURES) {
                    state.audit.record_failed_login(self, access::Denial::TooManyFailures);
                }
                // The password may be right, so the client must not give up.
                reply.error(&format_args!("LOADING the password cannot be checked: {reason}"));
            }
            (AccountReply::Failed(reason), _) => reply.error(&format_args!("ERR {reason}")),
        }
    }
}

/// Rights of a user whose password was correct at `revision`. `None` if the user is disabled, or
/// was removed since then.
fn rights_at_login(accounts: &Accounts, user: &str, revision: Revision) -> Option<Arc<Rights>> {
    let is_disabled =
        |view: &access::View| view.users.contains_key(user) && accounts.rights(user).is_none();
    match accounts.view() {
        Some(view) if view.revision >= revision || is_disabled(view) => accounts.rights(user),
        // The store's view is older than the login, and may not contain the user yet. The login
        // still succeeds; `Store::set_access` sets the rights when the newer view arrives.
        Some(_) | None => accounts
            .rights(user)
            .or_else(|| Some(Arc::new(Rights { user: user.into(), ..Rights::default() }))),
    }
}
