//! State of the plane, with `step` and `poll`.

use crate::{
    Change, Command, Input, LoginAttempt, Output, Reply, Request, View, api_token, check,
    format::rows,
    logins::{FAILURES_MAX, KnownAddresses, Logins, Verifier},
};
use base::{ConnectionId, Instant, Now, RequestId, Revision, Row};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

/// Settings that may differ between nodes. `apply` uses none of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Defaults to [`FAILURES_MAX`]. At least 1.
    pub failures_max: u32,
}

impl Default for Settings {
    fn default() -> Self {
        Self { failures_max: FAILURES_MAX }
    }
}

#[derive(Debug)]
pub struct Access {
    pub(crate) view: Arc<View>,
    pub(crate) logins: Logins,
    pub(crate) outputs: VecDeque<Output>,
}

impl Default for Access {
    fn default() -> Self {
        Self::new(Settings::default())
    }
}

impl Access {
    /// Creates a plane without users.
    #[must_use]
    pub fn new(settings: Settings) -> Self {
        Self {
            view: Arc::new(View::empty()),
            logins: Logins::new(settings.failures_max),
            outputs: VecDeque::new(),
        }
    }

    pub fn step(&mut self, now: Now, input: Input) {
        match input {
            Input::Request { from, id, request } => self.request(now, from, id, request),
            Input::Restore(piece) => self.restore(&piece),
            // The empty view is not published, so sessions keep using the old view until the first
            // rows are restored.
            Input::Reset => self.view = Arc::new(View::empty()),
            Input::Wake => {} // This plane has no timers.
        }
    }

    /// Next output to carry out, if any.
    pub fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Always `None`, because this plane has no timers.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        None
    }

    #[must_use]
    pub fn view(&self) -> &Arc<View> {
        &self.view
    }

    /// The addresses from which users have logged in at this node. The `Arc` is the same until they
    /// change.
    #[must_use]
    pub fn known_addresses(&self) -> Arc<KnownAddresses> {
        Arc::clone(self.logins.known_addresses())
    }

    /// Takes over the known addresses from before a restart.
    pub fn restore_known_addresses(&mut self, known: Arc<KnownAddresses>) {
        self.logins.restore(known);
    }

    fn request(&mut self, now: Now, to: ConnectionId, id: RequestId, request: Request) {
        let reply = match request {
            Request::Change(change) => match self.propose(now, change) {
                Ok(command) => {
                    self.make_room(now);
                    self.outputs.push_back(Output::Propose { to, id, command });
                    return;
                }
                Err(why) => Reply::Refused(why),
            },
            Request::Attempt(attempt) => {
                self.logins.begin(now, &self.view, &attempt, Verifier::Local)
            }
            Request::DirectoryAttempt(attempt) => {
                self.logins.begin(now, &self.view, &attempt, Verifier::Directory)
            }
            Request::Attempted { attempt, right } => {
                self.attempted(now, &attempt, right);
                Reply::Recorded
            }
        };
        self.outputs.push_back(Output::Reply { to, id, reply });
    }

    fn propose(&self, now: Now, change: Change) -> Result<Command, String> {
        check::change(&change)?;
        Ok(Command { change, at_ms: now.unix_ms })
    }

    /// Expired tokens count as users. Only a change can need their room, so no timer removes them.
    fn make_room(&mut self, now: Now) {
        if api_token::surplus(&self.view, now.unix_ms).next().is_some() {
            let command = Command { change: Change::PruneApiTokens, at_ms: now.unix_ms };
            self.outputs.push_back(Output::ProposeInternal(command));
        }
    }

    fn attempted(&mut self, now: Now, attempt: &LoginAttempt, right: bool) {
        if right {
            self.logins.succeed(now, &self.view, attempt);
        } else if self.logins.fail(now.instant, attempt) {
            let why = format!("too many failed logins from {}", attempt.address);
            let subject = journal::Subject::Access(attempt.user.clone());
            self.outputs.push_back(Output::Event(journal::Kind::Refused(why.into()), subject));
        }
    }

    fn restore(&mut self, piece: &[Row]) {
        let view = Arc::make_mut(&mut self.view);
        for row in piece {
            match rows::read(row) {
                Ok(edit) => edit.apply_to(view),
                Err(why) => {
                    self.outputs.push_back(Output::Halt(why));
                    return;
                }
            }
        }
        self.outputs.push_back(Output::Publish(Arc::clone(&self.view)));
    }
}

impl Default for View {
    fn default() -> Self {
        Self::empty()
    }
}

impl View {
    /// A view with neither users nor a token key. It refuses every token and every user.
    #[must_use]
    pub fn empty() -> Self {
        Self {
            revision: Revision(0),
            token_key: None,
            retired_keys: crate::RetiredKeys::default(),
            last_backup_ms: None,
            continuous_backup: crate::ContinuousBackup::default(),
            users: BTreeMap::new(),
            roles: BTreeMap::new(),
            permissions: BTreeMap::new(),
            namespaces: BTreeMap::new(),
            config_consistency: BTreeMap::new(),
            origins: BTreeMap::new(),
            ended_sessions: BTreeMap::new(),
            review: crate::ReviewTables::default(),
        }
    }
}
