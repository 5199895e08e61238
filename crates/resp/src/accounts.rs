//! Logins and rights of Redis clients.
//!
//! The store's thread never hashes a password. It sends an [`AccountRequest`] to the node, where a `LoginSession` checks
//! the password. A second `LoginSession` sends users and permissions to the store whenever they change.

use access::Denied;
use base::{Instant, Now, RequestId};
use cache::{ClientId, Rights, Use};
use edge::{PasswordCheck, PasswordVerdict, Request, SessionEvent, Unavailable, Views};
use std::{collections::VecDeque, fmt, sync::Arc};

/// Default user name. `AUTH` uses it when the client sends only a password.
pub const DEFAULT_USER: &str = "default";

/// Request to the node to check a password.
#[derive(Clone, PartialEq, Eq)]
pub struct AccountRequest {
    /// Connection of the client that wants to log in.
    pub client: ClientId,
    /// Address of the client with its port.
    pub address: Arc<str>,
    /// Name of the user.
    pub user: String,
    /// Plaintext password.
    pub password: String,
}

impl fmt::Debug for AccountRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AccountRequest")
            .field("client", &self.client)
            .field("user", &self.user)
            .finish_non_exhaustive()
    }
}

/// Answer to an [`AccountRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AccountReply {
    /// The password is correct. Contains the name of the user.
    Right(Arc<str>),
    /// The user is unknown or the password is wrong.
    Wrong,
    /// The node is starting and has not loaded the users yet. The client receives the error `LOADING`, which makes Redis
    /// client libraries retry.
    Starting,
    /// The node cannot check the password now.
    Unavailable(String),
}

/// Returns a user's rights to the keys and channels of the cache. `None` if the user does not exist.
pub(crate) fn rights(view: &access::View, user: &str) -> Option<Arc<Rights>> {
    let patterns = match view.cache_permissions(user) {
        Err(Denied::NotLoggedIn) => return None,
        Err(Denied::NotPermitted) => return Some(Arc::default()),
        Ok(None) => return Some(Rights::all()),
        Ok(Some(patterns)) => patterns,
    };
    let patterns = patterns
        .into_iter()
        .map(|(pattern, reads, writes)| (pattern.as_bytes().into(), Use { reads, writes }));
    Some(Arc::new(Rights { is_administrator: false, patterns: patterns.collect() }))
}

/// Input of a [`LoginSession`].
#[derive(Clone, Debug)]
pub enum LoginInput {
    /// A session event from the node. All client protocols share these events.
    Event(SessionEvent),
    /// Check a password. Each session checks only one password.
    Check(AccountRequest),
    /// Report users and permissions now and after each change.
    Watch,
}

impl From<SessionEvent> for LoginInput {
    fn from(event: SessionEvent) -> Self {
        Self::Event(event)
    }
}

/// Output of a [`LoginSession`].
#[derive(Debug)]
pub enum LoginOutput {
    /// A request for the node or the host.
    Request {
        /// Id that the reply to this request will carry.
        id: RequestId,
        /// The request.
        request: Box<Request>,
    },
    /// Result of the password check, with the connection that wants to log in.
    Reply(ClientId, AccountReply),
    /// Subscribes this session to `SessionEvent::AccessChanged`. The event is sent once immediately, and then after
    /// each change of users or permissions.
    WatchAccess,
    /// Users and permissions.
    Access(Arc<access::View>),
}

/// Session that the store opens on its node, either to check one password or to watch users and permissions.
#[derive(Debug, Default)]
pub struct LoginSession {
    check: Option<(ClientId, PasswordCheck)>,
    last_request: u64,
    outputs: VecDeque<LoginOutput>,
}

impl LoginSession {
    fn verdict(&mut self, client: ClientId, verdict: PasswordVerdict) {
        let reply = match verdict {
            PasswordVerdict::Ask(request) => {
                self.last_request += 1;
                return self.outputs.push_back(LoginOutput::Request {
                    id: RequestId(self.last_request),
                    request: request.into(),
                });
            }
            PasswordVerdict::Right(user) => AccountReply::Right(user),
            PasswordVerdict::Wrong => AccountReply::Wrong,
            PasswordVerdict::TooManyFailures { retry_after } => AccountReply::Unavailable(format!(
                "too many failed logins, try again in {} s",
                retry_after.as_secs() + 1
            )),
            PasswordVerdict::Failed(edge::Reply::Unavailable(Unavailable::Starting)) => {
                AccountReply::Starting
            }
            PasswordVerdict::Failed(_) => {
                AccountReply::Unavailable("the node is busy, try again".to_owned())
            }
        };
        self.outputs.push_back(LoginOutput::Reply(client, reply));
    }
}

impl edge::Session for LoginSession {
    type Input = LoginInput;
    type Output = LoginOutput;

    fn step(&mut self, _: Now, views: &impl Views, input: LoginInput) {
        match input {
            LoginInput::Check(AccountRequest { client, address, user, password }) => {
                let host = address.rsplit_once(':').map_or(&*address, |(host, _)| host);
                let check = PasswordCheck::new(views, host.into(), &user, &password);
                let Some(check) = check else {
                    return self.outputs.push_back(LoginOutput::Reply(client, AccountReply::Wrong));
                };
                let verdict = check.begin(views);
                self.check = Some((client, check));
                self.verdict(client, verdict);
            }
            LoginInput::Watch => self.outputs.push_back(LoginOutput::WatchAccess),
            LoginInput::Event(SessionEvent::AccessChanged) => {
                self.outputs.push_back(LoginOutput::Access(views.access()))
            }
            LoginInput::Event(SessionEvent::Reply { reply, .. }) => {
                if let Some((client, check)) = &mut self.check {
                    let (client, verdict) = (*client, check.resume(views, reply));
                    self.verdict(client, verdict);
                }
            }
            LoginInput::Event(_) => {}
        }
    }

    fn poll(&mut self) -> Option<LoginOutput> {
        self.outputs.pop_front()
    }

    fn deadline(&self) -> Option<Instant> {
        None
    }
}
